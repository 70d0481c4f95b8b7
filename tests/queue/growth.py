#!/usr/bin/env python3
"""Does a job cost more in an older queue?

Two queues are aged in the current directory, one ten times as much as the
other.  Each use of a queue runs on both, and its work for each job is counted:
bytes read, bytes written, lookups in the index and system calls.  The status is
1 if one of these has more than doubled.

The shape "resume" needs no ageing: its two queues get inputs of these sizes.
"""

import argparse
import itertools
import os
import random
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
# In so short a run, a job of a large index may have two pages to itself.
DRAWN_SLACK = (0, 2 * 4096, 3, 0)
WORKER = "sh -c 'while read -r job; do echo 0 >&3; done'"
# It answers all that it has read in one write.  Otherwise the scheduler would
# decide how many answers share a commit, and so how much is written.
JSON_WORKER = r"""perl -e 'open(OUT, ">&3");
    while (sysread(STDIN, $_, 1 << 20, length)) {
        my $answers = "";
        while (s/^(.*)\n//) {
            my $job = $1;
            $job =~ /"tag":([0-9]+)/ or $job =~ /"seq":([0-9]+)/;
            $answers .= "$1 0\n";
        }
        syswrite(OUT, $answers);
    }'"""
LINES = "".join(f"new{n}\n" for n in range(100))

SHAPES = {  # These are options of aged.py.
    "mixed": "--stuck 2500",
    "stuck": "--stuck 2500 --without delayed --without retry",
    "scattered": "--without stuck",
    "backlogs": "--without stuck --backlog 0",
}
# In the shape "backlogs" only these keys have work, too few to fill a batch.
BACKLOG_KEYS = ("ann", "bob", "cy", "di", "ed", "flo")
# There, these delayed messages give both indexes three levels of pages.  The
# step from two to three alone doubles the pages that a commit writes.
BALLAST = 12000

# A consumer is one of these, with one choice from each of the lists below.
TAKERS = ["Q", "-l 1h Q", "Q true", "-x Q true", f"--worker Q {WORKER}",
          f"--worker -J Q {JSON_WORKER}"]
CHOICES = [["", "-b 32", "-b 150"], ["", "-P 4"], ["", "-m"], ["", "-f"],
           ["", "-p 1/2"], ["", "-k"]]


class Use(NamedTuple):
    command: str
    runs: int = 1
    before: str = ""    # This command prepares the queue, and is not counted.
    after: str = ""     # This one completes the work, and is counted.
    job_slack: tuple[float, ...] = JOB_SLACK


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
    Use(f"qpop -n 200 --worker -J -b 50 Q {JSON_WORKER}"),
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
    # Without -q, it ends with a look at the queue like those below.
    Use("qpop -q -n 40 -k -P 4 Q cat",
        before="sh -c 'qpush $0 && qpop -k -n 1 $0' Q"),
]
# These read up to 200,000 messages that are not in the index; see qdepth(1).
# So they are bounded, but constant only after the last of the uses above.
LOOKS = [Use("qdepth -J Q"), Use("qdepth -S ready Q"), Use("qdepth -A 1d Q")]
STUCK_KEY_RESUMES = [
    Use(f"qpop -n 100 --worker Q {WORKER}", before="qctl kick Q 0"),
    # A pass may or may not be due in so short a run.  So leave it nothing that
    # earlier uses have finished, and always count the pass for its own jobs.
    Use("qpop -a Q", before="qctl compact Q", after="qctl compact Q"),
]
# A push of several batches reads each message once more than a shorter one.
RESUME_SLACK = (100, 0, 0, 0)
RESUME_USES = [
    Use("qpush -q --resume Q", job_slack=RESUME_SLACK),
    Use("qpop --into Q.out -b 1000 Q cat", job_slack=RESUME_SLACK),
    Use("qpush -q --resume Q", job_slack=RESUME_SLACK),
]


def split_command(command: str, queue: str) -> list[str]:
    return [re.sub(r"^Q\b", queue, word) for word in shlex.split(command)]


def run(command: str, queue: str = "", lines: str = LINES) -> str:
    return subprocess.run(split_command(command, queue), input=lines,
                          stdout=subprocess.PIPE, text=True, check=True).stdout


def run_and_end_leases(command: str, queue: str, lines: str) -> None:
    """A lease would block its key for all later consumers."""
    output = run(command, queue, lines)
    if " -l " in command and "qpop" in command:
        receipts = [line.split()[0] for line in output.splitlines()]
        run(f"qctl ack Q {shlex.join(receipts)}", queue)


def is_accepted(command: str) -> bool:
    """qpop itself knows which options exclude each other."""
    result = subprocess.run(split_command(command, "closed"), check=False,
                            stdin=subprocess.DEVNULL, capture_output=True)
    return result.returncode != os.EX_USAGE


def would_wait_for_itself(command: str, shape: str) -> bool:
    """Its own leases block the few keys before it has all of its jobs."""
    return shape == "backlogs" and " -f " in command and " -l " in command


def draw_consumers(shape: str, seed: int, count: int) -> list[Use]:
    run("qctl create closed")
    run("qctl close closed")
    commands = [" ".join(filter(None, ("qpop -q -n 30", *options)))
                for options in itertools.product(*CHOICES, TAKERS)]
    random.Random(seed).shuffle(commands)
    usable = (command for command in commands if is_accepted(command)
              and not would_wait_for_itself(command, shape))
    drawn = list(itertools.islice(usable, count))
    # -k enters all blocked messages in the index, which would help the others.
    drawn.sort(key=lambda command: " -k " in command)
    # The first consumer of its kind may have to read the blocked messages.
    return [Use(command, before=command, job_slack=DRAWN_SLACK)
            for command in drawn]


def count_bytes(calls: str, verb: str) -> int:
    results = re.findall(rf"^p?{verb}(?:64|v)?\(.* = (0x\w+)$", calls, re.M)
    return sum(int(result, 16) for result in results)


def count_run(command: str, queue: str, lines: str) -> list[int]:
    """The commands that qpop starts are not counted."""
    strace = "strace -e raw=all -o calls -E DSUTILS_LOOKUP_LOG=lookups"
    run_and_end_leases(f"{strace} {command}", queue, lines)
    calls = Path("calls").read_text()
    lookups = sum(int(line) for line in Path("lookups").read_text().split())
    os.remove("lookups")
    return [count_bytes(calls, "read"), count_bytes(calls, "write"), lookups,
            calls.count("\n")]


def measure(use: Use, queue: str, lines: str) -> tuple[list[float], float]:
    """Return the counts for one job, and the jobs of a run: at least one."""
    if use.before:
        run_and_end_leases(use.before, queue, lines)
    depth = int(run("qdepth Q", queue))
    runs = [count_run(use.command, queue, lines) for _ in range(use.runs)]
    if use.after:
        runs.append(count_run(use.after, queue, lines))
    jobs = max(abs(depth - int(run("qdepth Q", queue))), use.runs)
    if "--resume" in use.command:
        jobs = lines.count("\n")
    return [sum(count) / jobs for count in zip(*runs)], jobs / use.runs


def compare(use: Use, inputs: tuple[str, str] = (LINES, LINES)) -> bool:
    small, _ = measure(use, "small", inputs[0])
    large, jobs = measure(use, "large", inputs[1])
    assert min(small) > 0 or "qpop" not in use.command
    line = f"{use.command.splitlines()[0][:50]:50}"
    for i, name in enumerate(COUNTS):
        line += f"  {name} {small[i]:.1f} to {large[i]:.1f}"
        slack = PROCESS_SLACK[i] / jobs + use.job_slack[i]
        if large[i] > 2 * small[i] + slack:
            line += " GROWS"
    print(line, flush=True)
    return "GROWS" not in line


def number_lines(count: int) -> str:
    return "".join(f"{number}\n" for number in range(count))


def age(queue: str, shape: str, seed: int, size: int) -> None:
    script = shlex.quote(str(SUPPORT / "aged.py"))
    run("qctl create Q segment=128k", queue)
    run(f"{script} --postpone --seed {seed} {SHAPES[shape]} Q {size}", queue)
    if shape == "backlogs":
        run("qpush -D 1d Q", queue, number_lines(BALLAST))
        for key in BACKLOG_KEYS:
            run(f"qpush -k {key} Q", queue, number_lines(size))
        # Read past every backlog once.  How far a first run with -P gets
        # depends on how many of its jobs overlap, and so on the scheduler.
        for part in ("-p 1/2", ""):
            run_and_end_leases(f"qpop -q -n 1000 -l 1h {part} Q", queue, "")
    # Now no pass over the segments falls into one of the short runs.
    run("qctl compact Q", queue)


def compare_resuming(size: int) -> list[bool]:
    run("qctl create small segment=128k")
    run("qctl create large segment=128k")
    inputs = (number_lines(size), number_lines(10 * size))
    return [compare(use, inputs) for use in RESUME_USES]


def compare_aged(options: argparse.Namespace) -> list[bool]:
    run("qctl create empty")
    age("small", options.shape, options.seed, options.size)
    age("large", options.shape, options.seed, 10 * options.size)
    if options.draw is not None:
        uses = draw_consumers(options.shape, options.seed, options.draw)
    elif options.shape == "scattered":
        uses = USES + LOOKS
    else:
        uses = USES + LOOKS + STUCK_KEY_RESUMES
    return [compare(use) for use in uses]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--draw", type=int, metavar="COUNT",
                        help="in place of the usual uses, draw consumers from "
                        "all combinations of options")
    parser.add_argument("shape", choices=[*SHAPES, "resume"])
    parser.add_argument("size", type=int)
    parser.add_argument("seed", type=int, nargs="?", default=1)
    options = parser.parse_args()
    if options.shape == "backlogs" and options.draw is None:
        parser.error("this shape needs --draw")
    return options


def main() -> None:
    options = parse_options()
    if options.shape == "resume":
        results = compare_resuming(options.size)
    else:
        results = compare_aged(options)
    for queue in ("small", "large"):
        run("qctl verify Q", queue)
    sys.exit(0 if results and all(results) else 1)


if __name__ == "__main__":
    main()
