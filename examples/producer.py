#!/usr/bin/env python3
"""Push through one qpush: python3 producer.py queue message ..."""
import json
import sys
from collections import Counter
from subprocess import PIPE, Popen


def push(qpush: "Popen[str]", job_id: str, message: str) -> int:
    """Return the message's number once it is on stable storage.

    The queue remembers job_id, so a push can be repeated after a crash.
    """
    record = {"id": job_id, "payload": message}
    print(json.dumps(record), file=qpush.stdin, flush=True)
    if not qpush.stdout or not (seq := qpush.stdout.readline()):
        raise OSError(f"qpush exited with {qpush.wait()}")
    return int(seq)


command = ["qpush", "-J", "-I", ".id", "--print-seq", sys.argv[1]]
seen: Counter[str] = Counter()
with Popen(command, stdin=PIPE, stdout=PIPE, text=True) as process:
    for argument in sys.argv[2:]:
        # An argument that is given twice is two jobs, with two ids.
        kind = f"repeat{seen[argument]}" if seen[argument] else "job"
        seen[argument] += 1
        print(push(process, f"{kind}-{argument}", argument))
