"""Paces a Python client while clients/run kills a node."""
import os
import sys
import time


def while_killed(state, pause=0.001):
    """Numbers the steps of a client, from 0 until some seconds after a node has been killed. It rests between them."""
    step, end, limit = 0, None, time.monotonic() + 40
    while end is None or time.monotonic() < end:
        yield step
        if step == 20:
            open(f"{state}/begun", "w").close()
        if end is None and os.path.exists(f"{state}/killed"):
            end = time.monotonic() + 3
        if time.monotonic() > limit:
            sys.exit("nobody killed a node")
        time.sleep(pause)
        step += 1
