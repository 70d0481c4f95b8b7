"""client.py uses PORT | follow PORT ...: redis-py; see redis_clients.bats."""

import sys
import time

import redis


def uses(port: int) -> None:
    r, other = (redis.Redis("127.0.0.1", port, password="sesame") for _ in range(2))
    assert r.ping() and r.set("a", b"\0\xff") and r.mget("a", "b") == [b"\0\xff", None]
    assert r.setex("a", 600, 1) and not r.setnx("a", 2) and 0 < r.ttl("a") <= 600
    for atomic in True, False:
        p = r.pipeline(transaction=atomic)
        assert p.set("a", 1).incr("a").get("a").execute() == [True, 2, b"2"]
    p = r.pipeline()
    p.watch("a")
    other.set("a", 5)
    p.multi()
    try:
        sys.exit(f"no conflict: {p.set('a', 3).execute()}")
    except redis.WatchError:
        assert r.get("a") == b"5"
    r.mset({f"k{i}": 1 for i in range(50)})
    assert sum(r.delete(key) for key in r.scan_iter("k*")) == 50
    with r.lock("lock", timeout=600) as lock:
        assert not other.lock("lock").acquire(blocking=False)
        assert lock.extend(6000) and r.ttl("lock") > 6000
        assert lock.reacquire() and r.ttl("lock") <= 600
    assert other.lock("lock").acquire(blocking=False)


def follow(*ports: int) -> None:
    options = {"password": "sesame"}
    r = redis.Sentinel([("127.0.0.1", port) for port in ports], sentinel_kwargs=options,
                       **options).master_for("main")
    lock = r.lock("held", timeout=600)
    assert lock.acquire()
    while True:
        try:
            lock.reacquire()
            print(r.info()["id"], flush=True)
        except redis.RedisError as error:
            print(error, file=sys.stderr)
        time.sleep(0.1)


globals()[sys.argv[1]](*map(int, sys.argv[2:]))
