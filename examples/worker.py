#!/usr/bin/env python3
"""Print the size of each file: qpop -f --worker jobs python3 worker.py"""
import os
import sys

# Load models and open connections here, once.
for line in sys.stdin.buffer:
    if not line.endswith(b"\n"):
        break  # qpop was killed in the middle of a message
    try:
        print(os.path.getsize(line[:-1]), flush=True)
        answer = "0"
    except OSError as error:
        answer = f"1 {error.strerror}"
    os.write(3, f"{answer}\n".encode())
