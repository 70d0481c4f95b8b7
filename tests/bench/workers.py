"""The peers of workers.sh: workers.py celery|rq|rate JOBS"""
import os
import sys
import time

import celery
import redis
import rq

SOCKET = os.path.abspath("sock")
app = celery.Celery(broker=f"redis+socket://{SOCKET}")
app.conf.update(task_acks_late=True, task_ignore_result=True,
                worker_prefetch_multiplier=100,
                worker_enable_remote_control=False)
server = redis.Redis(unix_socket_path=SOCKET)


def nothing(_number: int) -> None:
    """Do no work."""


task = app.task(nothing, name="nothing")


def fill(peer: str, jobs: int) -> None:
    """Queue the jobs."""
    if peer == "rq":
        rq.Queue(connection=server).enqueue_many([
            rq.Queue.prepare_data("workers.nothing", (i,), result_ttl=0)
            for i in range(jobs)])
        return
    with app.producer_or_acquire() as producer:
        for i in range(jobs):
            task.apply_async((i,), producer=producer)


def waiting() -> int:
    """Count the jobs that are not finished."""
    return int(server.llen("celery") + server.hlen("unacked") +
               server.llen("rq:queue:default"))


def rate(jobs: int) -> float:
    """Jobs a second, from the first one to the last, or for 10 seconds."""
    limit = time.monotonic() + 60
    while (before := waiting()) == jobs:
        if time.monotonic() > limit:
            sys.exit("no worker has started")
        time.sleep(0.01)
    begin = time.monotonic()
    while (left := waiting()) > 0 and time.monotonic() < begin + 10:
        time.sleep(0.05)
    return (before - left) / (time.monotonic() - begin)


if __name__ == "__main__":
    if sys.argv[1] == "rate":
        print(f"{rate(int(sys.argv[2])):.1f}")
    else:
        fill(sys.argv[1], int(sys.argv[2]))
