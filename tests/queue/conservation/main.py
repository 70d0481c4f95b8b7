"""The test of conservation: every message is handled, or still in a queue.

Each trial is drawn from its seed, and types a line as a user would.  The
programs come from PATH, and the server of queue=nats from NATS_BIN.
"""

import argparse
import itertools
import shlex
import shutil
import signal
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path

from changes import CHANGE_CHOICES, ChangeTrial, make_story
from draws import FAULT_CHOICES, TERMINAL_FAULTS, Choices, draw, make_plan
from faults import FaultTrial
from lab import Finding, Lab, Shell
from losses import LOSSES
from terminal import TerminalTrial

ERROR_LINES = 12


def narrow_choices(choices: Choices, pins: list[str]) -> Choices:
    narrowed = dict(choices)
    for pin in pins:
        name, _, text = pin.partition("=")
        values = set(text.removeprefix("^").split(","))
        if not values <= set(choices.get(name, [])):
            sys.exit(f"{pin}: the choices are {choices}")
        narrowed[name] = [value for value in narrowed[name]
                          if (value in values) != text.startswith("^")]
    return narrowed


def report(finding: Finding, drawn: object, shell: Shell) -> None:
    print(f"{finding}\n    {drawn}")
    for line, _ in itertools.groupby(shell.typed):
        print(f"    $ {line}")
    for line in shell.read_errors().splitlines()[-ERROR_LINES:]:
        print(f"    {line[:200]}")


def draw_trial(lab: Lab, kind: str, pins: list[str],
               seed: int) -> tuple[object, FaultTrial | ChangeTrial]:
    if kind == "changes":
        story = draw(narrow_choices(CHANGE_CHOICES, pins), seed, make_story)
        return story, ChangeTrial(story, lab.open_shell(False))
    plan = draw(narrow_choices(FAULT_CHOICES, pins), seed, make_plan)
    if plan.fault in TERMINAL_FAULTS:
        return plan, TerminalTrial(plan, lab, lab.open_shell(False))
    return plan, FaultTrial(plan, lab, lab.open_shell(plan.fault == "powercut"))


def run_trial(lab: Lab, kind: str, pins: list[str], seed: int) -> list[str]:
    """Return words for the summary."""
    drawn, trial = draw_trial(lab, kind, pins, seed)
    shell = trial.shell
    try:
        return trial.run()
    except Finding as finding:
        report(finding, drawn, shell)
        again = ["python3", "-B", sys.argv[0], "-s", str(seed), kind, *pins]
        print(f"again: {shlex.join(again)}", flush=True)
        return ["FAILED"]
    finally:
        shell.close()
        shutil.rmtree(shell.directory, ignore_errors=True)
        shutil.rmtree(shell.notes, ignore_errors=True)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("-s", "--seed", type=int, default=1,
                        help="the seed of the first trial")
    parser.add_argument("-n", "--trials", type=int, default=1)
    parser.add_argument("-t", "--seconds", type=float, default=float("inf"),
                        help="begin no trial after this time")
    parser.add_argument("kind", choices=["faults", "changes", "table"],
                        help="the kind of trial; or print the exceptions")
    parser.add_argument("pins", nargs="*", metavar="choice=[^]value,...",
                        help="draw only these values, or with ^ the others")
    return parser.parse_args()


def main() -> int:
    arguments = parse_arguments()
    if arguments.kind == "table":
        for loss in LOSSES:
            print(f"{loss.when}\t{loss.what}")
        return 0
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    end = time.monotonic() + arguments.seconds
    tally: Counter[str] = Counter()
    trials = 0
    with tempfile.TemporaryDirectory() as directory:
        lab = Lab(Path(directory))
        try:
            while trials < arguments.trials and time.monotonic() < end:
                tally.update(run_trial(lab, arguments.kind, arguments.pins,
                                       arguments.seed + trials))
                trials += 1
        finally:
            lab.close()
    failed = tally.pop("FAILED", 0)
    seen = ", ".join(f"{name} {cnt}" for name, cnt in sorted(tally.items()))
    print(f"{trials} trials, {failed} failed; met: {seen or 'none'}")
    return 1 if failed > 0 else 0


if __name__ == "__main__":
    sys.exit(main())
