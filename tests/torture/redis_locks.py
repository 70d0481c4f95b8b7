"""redis_locks.py PORT HOST ...: contend for one Lock of redis-py, by way of Sentinel.

Prints from when until when this process had the right to rely on the lock.
"""

import random
import sys
import time

import redis

LEASE = 1.5

sentinels = [(host, int(sys.argv[1])) for host in sys.argv[2:]]
r = redis.Sentinel(sentinels, socket_timeout=1).master_for("main")
while True:
    time.sleep(random.uniform(0.05, 0.2))
    lock, asked = r.lock("lock", timeout=LEASE), time.monotonic()
    try:
        if lock.acquire(blocking=False):
            since = time.monotonic()
            time.sleep(random.choice([0.02] * 19 + [LEASE]))
            until = min(time.monotonic(), asked + LEASE - 0.001)  # servers count in ms
            if since < until:
                print(since, until, flush=True)
            lock.release()
    except redis.RedisError as error:
        print(repr(error), file=sys.stderr)
