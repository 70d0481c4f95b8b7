#!/usr/bin/env python3
"""growth.py SHAPE SIZE [SEED]: does a job cost more in an older queue?

Two queues are aged in the current directory, one ten times as much as the
other.  Each use of a queue runs on both, and its work for each job is counted:
bytes read, bytes written, lookups in the index and system calls.  The status is
1 if one of these has more than doubled.
"""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

SUPPORT = Path(__file__).resolve().parent.parent / "support"
COUNTS = ("read", "written", "lookups", "calls")
# A process may need this much more in all: a window of the log, or one more
# level of pages in the index.
PROCESS_SLACK = (192 << 10, 32 << 10, 20, 10)
# Five jobs pass about one entry for a delayed message.  Such entries go to
# random pages of the index, and only in a small index do they share them.
# A pass that frees segments may just miss the smaller run, with its lookups.
JOB_SLACK = (0, 4096 / 5, 3, 0)
WORKER = "sh -c 'while read -r job; do echo 0 >&3; done'"
BATCH_WORKER = ("""perl -ne 'BEGIN { open(OUT, ">&3") } """
                """/"tag":([0-9]+)/; syswrite(OUT, "$1 0\\n")'""")
LINES = "".join(f"new{n}\n" for n in range(100))

SHAPES = {  # These are options of aged.py.
    "mixed": "--stuck 2500",
    "stuck": "--stuck 2500 --without delayed --without retry",
    "scattered": "--without stuck",
}


class Use(NamedTuple):
    command: str
    runs: int = 1
    before: str = ""    # This command prepares the queue, and is not counted.


USES = [
    Use("qpop Q", runs=4),
    Use("qpop Q true", runs=4),
    Use("qpop -n 200 Q"),
    Use("qpop -f -n 200 Q"),
    Use("qpop -m -n 200 Q"),
    Use("qpop -n 20 -P 4 Q true"),
    Use("qpop -n 100 -b 10 Q true"),
    Use("qpop -n 150 -x -b 150 Q true"),
    Use("qpop -n 20 --first Q empty true"),
    Use(f"qpop -n 100 --worker Q {WORKER}"),
    Use(f"qpop -n 200 --worker -J -b 50 Q {BATCH_WORKER}"),
    # The first consumer of a part has to read the blocked messages once.
    Use("qpop -n 200 -p 1/2 Q", before="qpop -p 1/2 Q"),
    Use("qpush Q"),
    Use("qpush -k stuck Q"),
    Use("qpush -D 1d Q"),
    Use("qpush -I 1 Q"),
    Use("qdepth Q"),
    Use("qdepth -g main Q"),
    # This one also makes the queue free its segments.
    Use("qpop -a Q"),
    Use("qpop -n 100 -l 1h Q", before="qpush Q"),
    Use("qpop -a Q", before="qctl dead requeue -a Q"),
    # The first consumer with -k enters all blocked messages in the index.
    Use("qpop -n 40 -k -P 4 Q cat",
        before="sh -c 'qpush $0 && qpop -k -n 1 $0' Q"),
]
# These read up to 200,000 messages that are not in the index; see qdepth(1).
# So they are bounded, but constant only after the last of the uses above.
LOOKS = [Use("qdepth -J Q"), Use("qdepth -S ready Q"), Use("qdepth -A 1d Q")]
STUCK_KEY_RESUMES = [
    Use(f"qpop -n 100 --worker Q {WORKER}", before="qctl kick Q 0"),
    Use("qpop -a Q"),
]


def run(command: str, queue: str = "") -> str:
    words = [queue if word == "Q" else word for word in shlex.split(command)]
    return subprocess.run(words, input=LINES, stdout=subprocess.PIPE,
                          text=True, check=True).stdout


def count_bytes(calls: str, verb: str) -> int:
    results = re.findall(rf"^p?{verb}(?:64|v)?\(.* = (0x\w+)$", calls, re.M)
    return sum(int(result, 16) for result in results)


def count_run(command: str, queue: str) -> list[int]:
    """The commands that qpop starts are not counted."""
    run(f"strace -e raw=all -o calls -E DSUTILS_LOOKUP_LOG=lookups {command}",
        queue)
    calls = Path("calls").read_text()
    lookups = sum(int(line) for line in Path("lookups").read_text().split())
    os.remove("lookups")
    return [count_bytes(calls, "read"), count_bytes(calls, "write"), lookups,
            calls.count("\n")]


def measure(use: Use, queue: str) -> tuple[list[float], float]:
    """Return the counts for one job, and the jobs of a run: at least one."""
    if use.before:
        run(use.before, queue)
    depth = int(run("qdepth Q", queue))
    runs = [count_run(use.command, queue) for _ in range(use.runs)]
    jobs = max(abs(depth - int(run("qdepth Q", queue))), use.runs)
    return [sum(count) / jobs for count in zip(*runs)], jobs / use.runs


def compare(use: Use) -> bool:
    small, _ = measure(use, "small")
    large, jobs = measure(use, "large")
    assert min(small) > 0 or "qpop" not in use.command
    line = f"{use.command[:26]:26}"
    for i, name in enumerate(COUNTS):
        line += f"  {name} {small[i]:.1f} to {large[i]:.1f}"
        if large[i] > 2 * small[i] + PROCESS_SLACK[i] / jobs + JOB_SLACK[i]:
            line += " GROWS"
    print(line, flush=True)
    return "GROWS" not in line


def age(queue: str, options: str, size: int) -> None:
    script = shlex.quote(str(SUPPORT / "aged.py"))
    run("qctl create Q segment=128k", queue)
    run(f"{script} --postpone {options} Q {size}", queue)
    # Now no pass over the segments falls into one of the short runs.
    run("qctl compact Q", queue)


def main() -> None:
    shape, size = sys.argv[1], int(sys.argv[2])
    seed = int(sys.argv[3]) if len(sys.argv) > 3 else 1
    run("qctl create empty")
    age("small", f"--seed {seed} {SHAPES[shape]}", size)
    age("large", f"--seed {seed} {SHAPES[shape]}", 10 * size)
    results = [compare(use) for use in USES]
    results += [compare(use) for use in LOOKS]
    if shape != "scattered":
        results += [compare(use) for use in STUCK_KEY_RESUMES]
    for queue in ("small", "large"):
        run("qctl verify Q", queue)
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
