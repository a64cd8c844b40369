"""RQ jobs with retries, delays and ordered queues; see clients/run. Workers and sender use different nodes."""
import contextlib
import datetime
import os
import subprocess
import sys
import time

import redis
import rq

from killed import while_killed

RUN = os.environ.setdefault("RUN", str(os.getpid()))
HIGH, LOW, DONE = (f"{name}-{RUN}" for name in ("high", "low", "done"))


def note(n, failures=0):
    """The job. It fails a given number of times before it succeeds."""
    job = rq.get_current_job()
    if job.connection.hincrby(f"tries-{RUN}", n) <= failures:
        raise RuntimeError("once more")
    job.connection.rpush(DONE, n)


@contextlib.contextmanager
def workers(ports):
    """Runs a worker at each port."""
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    started = [subprocess.Popen([sys.executable, __file__, "worker", str(port)], **quiet) for port in ports]
    try:
        yield
    finally:
        for worker in started:
            worker.terminate()
        for worker in started:
            worker.wait()


def done(connection, count):
    """Waits for some jobs, and takes their numbers in the order in which they were done."""
    limit = time.monotonic() + 40
    while connection.llen(DONE) < count and time.monotonic() < limit:
        time.sleep(0.02)
    return [int(n) for n in connection.pipeline().lrange(DONE, 0, -1).delete(DONE).execute()[0]]


def same(got, want, what):
    if got != want:
        sys.exit(f"{what}: {got}, want {want}")


def checks(ports):
    connection = redis.Redis(port=ports[-1])
    high, low = rq.Queue(HIGH, connection=connection), rq.Queue(LOW, connection=connection)
    for n, queue in enumerate([low, high, low, high]):
        queue.enqueue("rq_jobs.note", n)
    with workers(ports[:1]):
        same(done(connection, 4), [1, 3, 0, 2], "jobs by their queues")
        with workers(ports[:2]):
            numbers = list(range(10, 50))
            for n in numbers:
                high.enqueue("rq_jobs.note", n, n % 3, retry=rq.Retry(max=2))
            same(sorted(done(connection, len(numbers))), numbers, "jobs that fail at first")
            began = time.monotonic()
            low.enqueue_in(datetime.timedelta(seconds=2), "rq_jobs.note", 99)
            same((done(connection, 1), time.monotonic() - began > 1), ([99], True), "a job with a delay")
    print(f"{len(numbers) + 5} jobs")


def death(ports, state):
    """Runs jobs while the third node is killed. All programs use the others."""
    connection = redis.Redis(port=ports[1])
    queue = rq.Queue(HIGH, connection=connection)
    with workers(ports[:2]):
        numbers = [queue.enqueue("rq_jobs.note", n).args[0] for n in while_killed(state, pause=0.02)]
        same(sorted(done(connection, len(numbers))), numbers, "jobs that were done")
    print(f"{len(numbers)} jobs, each once")


if __name__ == "__main__":
    if sys.argv[1] == "worker":
        rq.SimpleWorker([HIGH, LOW], connection=redis.Redis(port=int(sys.argv[2]))).work(with_scheduler=True)
    elif sys.argv[1] == "death":
        death([int(port) for port in sys.argv[3:]], os.environ["STATE"])
    else:
        checks([int(port) for port in sys.argv[3:]])
