#!/usr/bin/env python3
"""Age a queue, in a directory or on NATS, with the programs in PATH.

A worker handles a history of SIZE messages, and leaves some of them behind.
Then comes a backlog that no consumer has seen.  Each message is the line
"KIND KEY NUMBER", with "-" for no key, and is also printed.  The kinds are:

    done     acknowledged
    dead     a dead letter
    retry    has failed once, and waits for its backoff
    delayed  is due in a day or two; a queue on NATS has none
    stuck    has the key "stuck", whose first message is a retry
    ready    in the backlog; half of these belong to a few deep keys

So `qpop -a` delivers exactly the ready ones.  On NATS, however, the stuck key
also holds up the other keys of its partition.
"""

import argparse
import json
import os
import random
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import NamedTuple

HISTORY = {"done": 72, "dead": 2, "retry": 1, "delayed": 10, "stuck": 15}
BACKLOG = {"ready": 75, "delayed": 10, "stuck": 15}
STATUS = {"done": 0, "dead": 65, "retry": 1}
DEEP_KEYS = 20
DAY = 86400


class Message(NamedTuple):
    kind: str
    key: str
    number: int


def choose_key(dice: random.Random, kind: str, number: int) -> str:
    if kind == "stuck":
        return "stuck"
    if kind == "retry" or dice.random() < 0.5:
        return "-"
    if kind == "delayed":
        return f"own{number}"
    return f"deep{dice.randrange(DEEP_KEYS)}"


def draw_messages(dice: random.Random, shares: dict[str, int],
                  without: list[str], numbers: range) -> Iterator[Message]:
    """Every hundred messages have each kind as often as its share says."""
    kinds: list[str] = []
    for number in numbers:
        if not kinds:
            kinds = [kind for kind, share in shares.items()
                     if kind not in without for _ in range(share)]
            dice.shuffle(kinds)
        kind = kinds.pop()
        yield Message(kind, choose_key(dice, kind, number), number)


def push(dice: random.Random, options: argparse.Namespace,
         messages: Iterator[Message]) -> None:
    records = []
    for kind, key, number in messages:
        payload = f"{kind} {key} {number}".ljust(options.bytes)
        print(payload)
        record = {"payload": payload}
        if key != "-":
            record["key"] = key
        if kind == "delayed":
            due = time.gmtime(time.time() + DAY + dice.randrange(DAY))
            record["due"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", due)
        records.append(json.dumps(record) + "\n")
    subprocess.run(["qpush", "-J", options.queue], input="".join(records),
                   text=True, check=True)


def answer_as_worker() -> None:
    for line in sys.stdin:
        record = json.loads(line)
        status = STATUS[record["payload"].split()[0]]
        os.write(3, f"{record['tag']} {status}\n".encode())


def work_off(options: argparse.Namespace) -> None:
    command = ["qpop", "-q", "-a", "-B", options.backoff, "--worker", "-J",
               "-b", "200", options.queue, sys.executable, __file__, "--worker"]
    result = subprocess.run(command, stderr=subprocess.PIPE, text=True,
                            check=False)
    if result.returncode not in (0, 1, 123):
        sys.exit(f"qpop exited with {result.returncode}: {result.stderr}")


def postpone_retries(queue: str) -> None:
    """A backoff ends within minutes, but the delay of a nack can be longer."""
    script = """
        qctl ls -a -m ^retry "$0" | cut -f 1 | xargs -r qctl kick -q "$0" &&
        qpop -q -a -l 1h "$0" | cut -f 1 | xargs -r qctl nack -D 1d "$0"
    """
    subprocess.run(["sh", "-c", script, queue], check=True)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--backlog", type=int, help="default: SIZE")
    parser.add_argument("--backoff", default="10m", help="as for qpop -B")
    parser.add_argument("--postpone", action="store_true",
                        help="let the retries wait for a day; not on NATS")
    parser.add_argument("--stuck", type=int, default=0,
                        help="begin with this many more stuck messages")
    parser.add_argument("--bytes", type=int, default=0,
                        help="pad each message with spaces to this length")
    parser.add_argument("--without", action="append", default=[],
                        choices=["dead", "retry", "delayed", "stuck"])
    parser.add_argument("queue", metavar="QUEUE")
    parser.add_argument("size", metavar="SIZE", type=int)
    options = parser.parse_args()
    if options.backlog is None:
        options.backlog = options.size
    if "://" in options.queue or os.environ.get("DSQUEUE_AT"):
        options.without.append("delayed")
    return options


def main() -> None:
    options = parse_options()
    dice = random.Random(options.seed)
    stuck = range(1, options.stuck + 1)
    history = range(stuck.stop, stuck.stop + options.size)
    backlog = range(history.stop, history.stop + options.backlog)
    if "stuck" not in options.without:
        push(dice, options, iter([Message("retry", "stuck", 0)]))
        push(dice, options, (Message("stuck", "stuck", n) for n in stuck))
    push(dice, options, draw_messages(dice, HISTORY, options.without, history))
    work_off(options)
    if options.postpone:
        postpone_retries(options.queue)
    push(dice, options, draw_messages(dice, BACKLOG, options.without, backlog))


if __name__ == "__main__":
    if sys.argv[1:] == ["--worker"]:
        answer_as_worker()
    else:
        main()
