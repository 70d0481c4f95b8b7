"""calls.py SEED: make random calls in ./disk and ./outside, and print a record.

Each function here is one way to write, resize, copy, move or sync.  It notes
what it has done, and what POSIX and partsim-start(1) promise after that.
"""

import contextlib
import mmap
import os
import pickle
import random
import subprocess
import sys
from collections.abc import Callable, Iterator

import linux
from record import SECTOR, Promise, Step, is_on_disk, list_files

BLOCK = 4096
PATHS = ["disk/a", "disk/b", "disk/c", "disk/d/e", "outside/f"]
GIT = "git -c user.name=test -c user.email=test@example.org --git-dir=disk/git"

steps: list[Step] = []


def note(text: str, posix: Promise | None = None,
         page: Promise | None = None) -> None:
    posix = posix or Promise()
    steps.append(Step(text, list_files("."), posix, page or posix))


def note_spared(text: str, path: str) -> None:
    note(text, page=Promise([path], names=is_on_disk(path)))


def note_synced(text: str, path: str) -> None:
    note(text, Promise([path]), Promise([path], names=is_on_disk(path)))


def note_coming_truncation(path: str) -> None:
    """The next step will empty the file on its way, where no listing shows it."""
    if not os.path.exists(path):
        return
    note(f"(O_TRUNC {path})", page=Promise(names=is_on_disk(path)))
    listing = steps[-1].listing
    for name, file in listing.items():
        if file.inode == listing[path].inode:
            listing[name] = file._replace(data=b"")


def everything() -> Promise:
    return Promise(list(list_files(".")), names=True)


def draw_data(unit: int = SECTOR) -> bytes:
    return random.randbytes(unit * random.randint(1, 2 * BLOCK // unit))


def draw_offset(unit: int = SECTOR) -> int:
    return random.randrange(0, 3 * BLOCK, unit)


@contextlib.contextmanager
def opened(path: str, flags: int = os.O_RDWR) -> Iterator[int]:
    fd = os.open(path, flags, 0o600)
    try:
        yield fd
    finally:
        os.close(fd)


def shell(command: str) -> None:
    subprocess.run(command, shell=True, check=True, stdout=subprocess.DEVNULL)


# --- Each way gets an existing file, and another path that may be free. ---


def create(path: str, other: str) -> None:
    note_coming_truncation(other)
    with open(other, "wb") as file:
        file.write(draw_data())
    note(f"create {other}")


def create_nameless(path: str, other: str) -> None:
    syncs = random.random() < 0.5
    with opened(os.path.dirname(path), os.O_TMPFILE | os.O_RDWR) as fd:
        os.write(fd, draw_data())
        if syncs:
            os.fsync(fd)
        with opened("/proc/self/fd", os.O_RDONLY) as fds:
            os.link(str(fd), other, src_dir_fd=fds)
    note(f"O_TMPFILE {other} {syncs=}", Promise([other] if syncs else []))


def write(path: str, other: str) -> None:
    data, offset = draw_data(), draw_offset()
    halves = [data[:100], data[100:]]
    with opened(path) as fd, opened(path, os.O_RDWR | os.O_APPEND) as appender:
        os.lseek(fd, offset, os.SEEK_SET)
        ways: dict[str, Callable[[], int]] = {
            "write": lambda: os.write(fd, data),
            "pwrite": lambda: os.pwrite(fd, data, offset),
            "writev": lambda: os.writev(fd, halves),
            "pwritev": lambda: os.pwritev(fd, halves, offset),
            "O_APPEND": lambda: os.write(appender, data),
            "RWF_APPEND": lambda: os.pwritev(fd, halves, 0, os.RWF_APPEND),
        }
        way = random.choice(list(ways))
        ways[way]()
    note(f"{way} {path} {offset}+{len(data)}")


def write_unseen(path: str, other: str) -> None:
    data, offset = draw_data(BLOCK), draw_offset(BLOCK)
    way = random.choice(["O_SYNC", "O_DSYNC", "O_DIRECT", "RWF_DSYNC", "AIO",
                         "AIO|O_DIRECT", "AIO|O_DSYNC"])
    flags = sum(getattr(os, flag) for flag in way.split("|") if flag[0] == "O")
    with opened(path, os.O_RDWR | flags) as fd:
        if "AIO" in way:
            linux.aio(linux.AIO_PWRITE, fd, data, offset)
        elif way == "RWF_DSYNC":
            os.pwritev(fd, [data], offset, os.RWF_DSYNC)
        else:
            os.pwrite(fd, linux.aligned(data), offset)
    keeps_names = is_on_disk(path) and way != "O_DIRECT"
    note(f"{way} {path} {offset}+{len(data)}", page=Promise([path], keeps_names))


def write_mapping(path: str, other: str) -> None:
    if os.path.getsize(path) == 0:
        return
    way = random.choice(["mmap", "MS_ASYNC", "MS_SYNC"])
    with opened(path) as fd, mmap.mmap(fd, 0) as memory:
        memory[:SECTOR] = random.randbytes(SECTOR)
        if way != "mmap":
            linux.msync(memory, getattr(linux, way))
    if way == "MS_SYNC":
        note(f"{way} {path}", Promise([path]), everything())
    else:
        note(f"{way} {path}", page=Promise([path]))


def truncate(path: str, other: str) -> None:
    size = os.path.getsize(path)
    length = random.choice([0, size, draw_offset(), draw_offset()])
    if random.random() < 0.4:
        os.truncate(path, length)
        note(f"truncate {path} {length}", page=Promise(names=is_on_disk(path)))
        return
    with opened(path) as fd:
        os.ftruncate(fd, length)
    if length == size:
        note(f"ftruncate {path} to its size")
    else:
        note_spared(f"ftruncate {path} {length}", path)


def fallocate(path: str, other: str) -> None:
    offset = draw_offset(BLOCK)
    modes = [0, linux.KEEP_SIZE, linux.KEEP_SIZE | linux.PUNCH_HOLE,
             linux.ZERO_RANGE]
    if offset + BLOCK < os.path.getsize(path):
        modes += [linux.COLLAPSE_RANGE, linux.INSERT_RANGE]
    mode = random.choice(modes)
    with opened(path) as fd:
        linux.call("fallocate", fd, mode, offset, BLOCK)
    note_spared(f"fallocate {path} {mode=} {offset}", path)


def copy_by_call(path: str, other: str) -> None:
    way = random.choice(["sendfile", "copy_file_range", "splice"])
    with opened(path) as source, opened(other, os.O_RDWR | os.O_CREAT) as fd:
        if way == "sendfile":
            os.sendfile(fd, source, 0, BLOCK)
        elif way == "copy_file_range":
            os.copy_file_range(source, fd, BLOCK, 0, draw_offset())
        else:
            reader, writer = os.pipe()
            count = os.write(writer, os.read(source, BLOCK))
            os.lseek(fd, draw_offset(), os.SEEK_SET)
            linux.call("splice", reader, 0, fd, 0, count, 0)
    note(f"{way} {path} {other}")


def copy_by_tool(path: str, other: str) -> None:
    tool = random.choice(["cp {} {}", "cp --sparse=always {} {}", "cat {} >{}",
                          "dd if={} of={} conv=fsync status=none",
                          "rsync -I {} {}", "rsync -I --inplace {} {}",
                          "rsync -I --fsync {} {}"])
    command = tool.format(path, other)
    if not tool.startswith("rsync"):
        note_coming_truncation(other)
    shell(command)
    note(command, Promise([other] if "fsync" in tool else []))


def move(path: str, other: str) -> None:
    way = random.choice(["rename", "rename", "mv", "exchange", "link", "unlink"])
    if way == "mv":
        shell(f"mv {path} {other}")
    elif way == "exchange":
        linux.call("renameat2", linux.AT_FDCWD, path.encode(), linux.AT_FDCWD,
                   other.encode(), linux.RENAME_EXCHANGE)
    elif way == "unlink":
        os.unlink(path)
    else:
        getattr(os, way)(path, other)
    note(f"{way} {path} {other}")


def move_directory(path: str, other: str) -> None:
    old, new = random.choice(["disk/d", "outside"]), f"disk/moved{len(steps)}"
    os.rename(old, new)
    os.mkdir(old)
    note(f"rename {old} {new}")


def commit(path: str, other: str) -> None:
    setting = random.choice(["none", "all"])
    git = f"{GIT} -c core.fsync={setting} --work-tree=."
    if not os.path.exists("disk/git"):
        shell(f"{git} init -q --template=")
        note("git init")
    shell(f"{git} add {path}")
    note(f"git add {path}")
    note_coming_truncation("disk/git/COMMIT_EDITMSG")
    shell(f"{git} commit -q --allow-empty -m {len(steps)}")
    refs = [name for name in list_files(".") if name.startswith("disk/git/refs")]
    note(f"git commit {setting}", Promise(refs if setting == "all" else []))


def sync_file(path: str, other: str) -> None:
    way = random.choice(3 * ["fsync", "fdatasync"] + ["AIO_FSYNC", "AIO_FDSYNC"])
    with opened(path, random.choice([os.O_RDONLY, os.O_RDWR])) as fd:
        if way.startswith("AIO"):
            linux.aio(getattr(linux, way), fd)
        else:
            getattr(os, way)(fd)
    note_synced(f"{way} {path}", path)


def flush_range(path: str, other: str) -> None:
    flags = random.choice([2, 7])  # SYNC_FILE_RANGE_WRITE, with waits or not.
    with opened(path) as fd:
        linux.call("sync_file_range", fd, 0, random.choice([0, BLOCK]), flags)
    note_spared(f"sync_file_range {path} {flags=}", path)


def sync_directories(path: str, other: str) -> None:
    way = random.choice(["fsync", "fsync", "AIO_FSYNC"])
    for directory, _, _ in os.walk("."):
        with opened(directory, os.O_RDONLY) as fd:
            if way == "fsync":
                os.fsync(fd)
            else:
                linux.aio(linux.AIO_FSYNC, fd)
    note(f"{way} directories", Promise(names=True))


def sync_file_system(path: str, other: str) -> None:
    # sync(2) is rare, because it waits for all disks of the machine.
    command = random.choice(["sync"] + 5 * [f"sync -f {path}", "sync -f /proc"])
    shell(command)
    note(command, None if "/proc" in command else everything(), everything())


WEIGHTS = {
    create: 5, create_nameless: 2, write: 10, write_unseen: 2, write_mapping: 2,
    truncate: 5, fallocate: 2, copy_by_call: 3, copy_by_tool: 4, move: 9,
    move_directory: 1, commit: 1, sync_file: 6, flush_range: 2,
    sync_directories: 3, sync_file_system: 1,
}


def make_one_call() -> None:
    (way,) = random.choices(list(WEIGHTS), list(WEIGHTS.values()))
    path, other = random.sample(PATHS, 2)
    if not os.path.exists(path):
        create(other, path)
    if os.path.exists(other) and os.path.samefile(path, other):
        return
    with contextlib.suppress(FileExistsError, FileNotFoundError):
        way(path, other)


def main() -> None:
    random.seed(int(sys.argv[1]))
    os.mkdir("disk/d")
    os.mkdir("outside")
    for path in random.sample(PATHS, 3):
        create(path, path)
    shell("sync -f disk")
    note("sync -f disk", everything())
    # In a short sequence, one warning seldom excuses the loss of another file.
    for _ in range(random.choice([2, 4, 8, 16])):
        make_one_call()
    pickle.dump(steps, sys.stdout.buffer)


if __name__ == "__main__":
    main()
