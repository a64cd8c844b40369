"""redis-py with nodes as its Sentinels; see clients/run."""

import os
import sys
import time

import redis
from killed import while_killed
from redis.sentinel import Sentinel

NAME = "mymaster"


def same(got, want, what):
    if got != want:
        sys.exit(f"{what}: got {got!r}, want {want!r}")


def checks(sentinel):
    same(sentinel.master_for(NAME).set("sentinel:py", "v"), True, "SET at the master")
    same(sentinel.slave_for(NAME).get("sentinel:py"), b"v", "GET where a replica is preferred")
    for one in sentinel.sentinels:
        same(one.sentinel_get_master_addr_by_name(NAME)[1], sentinel.discover_master(NAME)[1], "the master's port")
        same(one.sentinel_master(NAME)["num-other-sentinels"], len(one.sentinel_sentinels(NAME)), "other Sentinels")
    print("ok")


def retried(call):
    """Repeats a command that may run twice, while the client looks for a live node."""
    for _ in range(50):
        try:
            return call()
        except (redis.ConnectionError, redis.TimeoutError):
            pass
        except redis.ResponseError as e:
            if not str(e).startswith(("CLUSTERDOWN", "NOQUORUM")):
                raise
        time.sleep(0.1)
    return call()


def death(sentinel, state):
    first, r, acked = sentinel.discover_master(NAME), sentinel.master_for(NAME), {}
    for i in while_killed(state):
        key, value = f"py:sentinel:{i}", f"v{i}"
        same(retried(lambda: r.set(key, value)), True, f"SET {key}")
        acked[key] = value
    if sentinel.discover_master(NAME) == first:
        sys.exit("the master is still the same")
    with open(f"{state}/acked", "w") as f:
        f.writelines(f"{key} {value}\n" for key, value in acked.items())
    print(f"{len(acked)} writes")


def main():
    what, _, *ports = sys.argv[1:]
    sentinel = Sentinel([("127.0.0.1", int(p)) for p in ports], socket_timeout=5)
    if what == "checks":
        checks(sentinel)
    else:
        death(sentinel, os.environ["STATE"])


main()
