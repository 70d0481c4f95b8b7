#!/usr/bin/python3
"""redis-driver.py HOST: a client of "lincheck run set" that uses redis-py as an
application would.  It asks the Sentinel on HOST for the primary."""
import os, sys
from redis.sentinel import Sentinel

primary = Sentinel([(sys.argv[1], 26379)]).master_for("db")
for function, key, item in map(str.split, sys.stdin):
    if function == "add":
        primary.sadd(key, item)
        os.write(3, b"ok\n")
    else:
        os.write(3, b"ok " + b" ".join(primary.smembers(key)) + b"\n")
