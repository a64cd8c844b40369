"""Celery's tasks and events; see clients/run. The worker, the sender and the monitor use different nodes."""
import collections
import contextlib
import os
import subprocess
import sys
import threading
import time

from killed import while_killed

# This file would hide the package of the same name.
sys.path = [path for path in sys.path if os.path.abspath(path or ".") != os.path.dirname(os.path.abspath(__file__))]

from celery import Celery  # noqa: E402
from celery.exceptions import TimeoutError  # noqa: E402

STEPS = ["task-sent", "task-received", "task-started", "task-succeeded"]


def application(port):
    url = f"redis://127.0.0.1:{port}/0"
    app = Celery("events", broker=url, backend=url)
    app.conf.update(task_send_sent_event=True, worker_send_task_events=True,
                    task_default_queue=f"events-{os.environ['RUN']}")
    app.task(double, name="double")
    return app


def double(n):
    return 2 * n


@contextlib.contextmanager
def watched(ports):
    """Runs a worker at the first node. Yields a sender's application, and each task's events at the last node."""
    seen, begun = collections.defaultdict(list), threading.Event()

    def hear(event):
        if event["type"] == "worker-heartbeat":
            begun.set()
        if event["type"].startswith("task-"):
            seen[event["uuid"]].append(event["type"])

    def watch():
        app = application(ports[-1])
        with app.connection() as connection:
            app.events.Receiver(connection, handlers={"*": hear}).capture(limit=None, timeout=None, wakeup=True)

    threading.Thread(target=watch, daemon=True).start()
    environment = {**os.environ, "PORT": str(ports[0])}
    worker = subprocess.Popen([sys.executable, __file__, "worker"], env=environment, stdout=subprocess.DEVNULL)
    try:
        if not begun.wait(40):
            sys.exit("no event of the worker was seen")
        yield application(ports[len(ports) // 2]), seen
    finally:
        worker.terminate()
        worker.wait()


def finish(results, seen):
    """Waits for the results of tasks and for their events. Each task has each step once."""
    got = []
    for n, result in enumerate(results):
        try:
            got.append(result.get(timeout=30))
        except TimeoutError:
            kept = result.backend.get(result.backend.get_key_for_task(result.id))
            sys.exit(f"no result of task {n} of {len(results)} arrived; the store has {kept}, "
                     f"and its events are {seen[result.id]}")
    if got != [2 * n for n in range(len(results))]:
        sys.exit(f"the results are {got}")
    limit = time.monotonic() + 20
    while any(len(seen[result.id]) < len(STEPS) for result in results) and time.monotonic() < limit:
        time.sleep(0.01)
    for result in results:
        # The sender and the worker publish their events independently, in no fixed order.
        steps = seen[result.id]
        if sorted(steps) != sorted(STEPS) or [step for step in steps if step != "task-sent"] != STEPS[1:]:
            sys.exit(f"the events of a task are {steps}, want {STEPS}")
    return f"{len(results)} tasks with {len(STEPS)} events each"


def checks(ports):
    with watched(ports) as (sender, seen):
        done = finish([sender.tasks["double"].delay(n) for n in range(50)], seen)
    print(done)


def death(ports, state):
    """Runs tasks while the third node is killed. All programs use the others."""
    with watched(ports[:2]) as (sender, seen):
        done = finish([sender.tasks["double"].delay(n) for n in while_killed(state, pause=0.005)], seen)
    print(done)


os.environ.setdefault("RUN", str(os.getpid()))
if sys.argv[1] == "worker":
    options = ["-c", "2", "-E", "-l", "WARNING", "--without-mingle", "--without-gossip"]
    application(os.environ["PORT"]).worker_main(["worker", *options])
elif sys.argv[1] == "death":
    death([int(port) for port in sys.argv[3:]], os.environ["STATE"])
else:
    checks([int(port) for port in sys.argv[3:]])
