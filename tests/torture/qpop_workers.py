"""The worker of qpop_workers.sh: logs each job under a lock on its key."""
import fcntl
import json
import os
import random
import signal
import sys
import time

signal.signal(signal.SIGTERM, signal.SIG_IGN)  # outlive a killed qpop
for line in sys.stdin:
    job = json.loads(line)
    luck = random.Random(f"{sys.argv[1]} {job['seq']} {job['attempt']}")
    fate = luck.randrange(2000)
    with open(f"keys/{job['key']}", "a", 1, encoding="ascii") as log:
        try:
            fcntl.flock(log, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print(job["seq"], "overlap", file=log)
        print(job["seq"], "begin", file=log)
        if fate == 0:
            fcntl.flock(log, fcntl.LOCK_UN)
            os.kill(os.getpid(), signal.SIGKILL)
        if fate < 3:
            time.sleep(0.3)  # long enough to be orphaned
        status = 1 if fate < 100 else 0
        if status == 0:
            print(job["seq"], "done", file=log)
    os.write(3, f"{job['seq']} {status}\n".encode())
