"""oracle.py FIRST COUNT: compare the power cuts of partsim with those of ext4.

For each seed, calls.py runs on a node whose disk is on a loop-mounted ext4, so
both see the very same calls.  A copy of the device's image is ext4's power cut:
it has all that was written, and nothing of the page cache.  Then partsim cuts.

1. partsim never loses what POSIX or partsim-start(1) promises to keep.
2. If ext4 loses file data that partsim keeps, partsim's log says so.  On a
   strict disk, the same holds for names.

The kinds of difference are counted, and the status is 1 if a rule was broken.
Run this as root, in an empty directory and under "unshare --mount".
"""

import contextlib
import os
import pickle
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import rules
from record import Listing, Promise, Step, is_on_disk, list_files

CALLS = str(Path(__file__).resolve().with_name("calls.py"))
BROKEN = "BROKEN"


@dataclass
class Trial:
    is_strict: bool
    steps: list[Step]
    ext4: Listing
    partsim: Listing
    log: str


def run(*command: str, cwd: str = ".") -> bytes:
    done = subprocess.run(command, capture_output=True, cwd=cwd)
    if done.returncode != 0:
        sys.exit(f"{' '.join(command)}: {done.stderr.decode()}")
    return done.stdout


@contextlib.contextmanager
def mounted(image: bytes, directory: str) -> Iterator[None]:
    """No timer commits the journal while the calls run."""
    path = Path(f"{directory}.img")
    path.unlink(missing_ok=True)
    path.write_bytes(image)
    os.makedirs(directory, exist_ok=True)
    run("mount", "-o", "loop,noatime,commit=600", str(path), directory)
    try:
        yield
    finally:
        run("umount", "--lazy", directory)


@contextlib.contextmanager
def net() -> Iterator[None]:
    with subprocess.Popen(["partsim", "up", "--hosts", "-n", "1"],
                          stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout and process.stdout.readline() == b"ready\n"
            yield
        finally:
            process.terminate()


def copy_image(path: Path) -> bytes:
    """Writes may be under way, and a power cut is the state of one moment."""
    image = path.read_bytes()
    while (again := path.read_bytes()) != image:
        image = again
    return image


def make_trial(seed: int, empty_image: bytes) -> Trial:
    is_strict = seed % 3 != 0
    options = ["--strict"] if is_strict else []
    with mounted(empty_image, "live"), net():
        run("partsim", "disk", *options, "n1", "live/disk")
        steps = pickle.loads(run("partsim", "exec", "n1", sys.executable, "-SB",
                                 CALLS, str(seed), cwd="live"))
        image = copy_image(Path("live.img"))
        run("partsim", "powercut", "n1")
        partsim, log = list_files("live"), run("partsim", "log").decode()
    with mounted(image, "crashed"):
        return Trial(is_strict, steps, list_files("crashed"), partsim, log)


def check_promises(trial: Trial) -> Iterator[str]:
    by_posix = [step.by_posix for step in trial.steps]
    by_page = [step.by_page for step in trial.steps]
    if not trial.is_strict:
        by_page = [Promise(promise.paths, names=True) for promise in by_page]
    for path in rules.Promises(trial.steps, by_page).find_broken(trial.partsim):
        yield f"{BROKEN}: rule 1, for {path}"
    for path in rules.Promises(trial.steps, by_posix).find_broken(trial.ext4):
        yield f"{BROKEN}: this test expects more than ext4 keeps of {path}"


def explain_differences(trial: Trial) -> Iterator[str]:
    steps, partsim, ext4 = trial.steps, trial.partsim, trial.ext4
    log = rules.Log(trial.log, partsim)
    paths = {file.inode: path for path, file in partsim.items()}
    for inode in rules.find_newer_data(steps, partsim, ext4):
        if reason := log.take_reason(inode):
            yield f"partsim keeps more data, and logs: {reason}"
        else:
            yield f"{BROKEN}: rule 2, for {paths[inode]}"
    if rules.has_newer_names(steps, partsim, ext4):
        if not trial.is_strict:
            yield "partsim keeps more names, without --strict"
        elif log.reason_for_names:
            yield f"partsim keeps more names, and logs: {log.reason_for_names}"
        else:
            yield f"{BROKEN}: rule 2, for names"
    if rules.find_newer_data(steps, ext4, partsim):
        yield "ext4 keeps more data"
    if rules.has_newer_names(steps, ext4, partsim):
        yield "ext4 keeps more names"


def read_disk(listing: Listing) -> dict[str, bytes]:
    return {path: f.data for path, f in listing.items() if is_on_disk(path)}


def judge(trial: Trial) -> set[str]:
    findings = {*check_promises(trial), *explain_differences(trial)}
    partsim, ext4 = read_disk(trial.partsim), read_disk(trial.ext4)
    if findings:
        return findings
    if partsim == ext4:
        return {"both leave the same files"}
    if partsim.keys() != ext4.keys():
        return {"they differ only in a name that came and went"}
    return {"they differ only in a truncation, a size or a hole"}


def main() -> None:
    first, count = map(int, sys.argv[1:])
    kinds: Counter[str] = Counter()
    os.mkdir("memory")
    run("mount", "-t", "tmpfs", "tmpfs", "memory")
    os.chdir("memory")
    os.environ.update(PARTSIM_NET=os.path.abspath("net"),
                      GIT_CONFIG_GLOBAL=os.devnull, GIT_CONFIG_NOSYSTEM="1")
    run("mkfs.ext4", "-b", "4096", "-E", "lazy_itable_init=0", "empty.img", "8M")
    empty_image = Path("empty.img").read_bytes()
    for seed in range(first, first + count):
        trial = make_trial(seed, empty_image)
        findings = judge(trial)
        kinds.update(findings)
        if broken := [text for text in findings if text.startswith(BROKEN)]:
            calls = [step.text for step in trial.steps]
            print(f"seed {seed}:", *broken, *calls, trial.log, sep="\n    ")
    print(f"{count} sequences were compared with ext4")
    for kind, times in sorted(kinds.items()):
        print(f"{times:6} {kind}")
    sys.exit(any(kind.startswith(BROKEN) for kind in kinds))


if __name__ == "__main__":
    main()
