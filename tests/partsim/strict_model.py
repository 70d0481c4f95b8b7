#!/usr/bin/env python3
"""Random calls on a strict disk, and what a naive model expects after a cut.

    strict_model.py SEED    compare ./disk with ./expected, which the previous
                            run wrote; then make new calls, and write it again

The model follows no name: at each sync it lists the whole disk.
"""

import contextlib
import ctypes
import os
import random
import socket
import stat
import sys

NAMES = ["a", "b", "c", "d", "d/a", "d/b", "d/d", "d/d/a", "c/a"]
AT_FDCWD = -100
RENAME_NOREPLACE, RENAME_EXCHANGE = 1, 2

# For each path: its inode, its mode, and the target if it is a symbolic link.
Listing = dict[str, tuple[int, int, str]]


def list_disk() -> Listing:
    listing = {}
    for directory, directories, files in os.walk("."):
        for name in directories + files:
            path = os.path.join(directory, name)
            st = os.lstat(path)
            target = os.readlink(path) if os.path.islink(path) else ""
            listing[path] = (st.st_ino, st.st_mode, target)
    return listing


class Model:
    def __init__(self) -> None:
        self.fds: dict[int, int] = {}  # These also keep inodes from reuse.
        self.synced: dict[int, bytes] = {}
        self.renamed_over: dict[int, bytes] = {}
        self.names = list_disk()
        for path, (_, mode, _) in self.names.items():
            if stat.S_ISREG(mode):
                self.open(path, 0)

    def read(self, inode: int) -> bytes:
        return os.pread(self.fds[inode], 1 << 20, 0)

    def open(self, path: str, flags: int) -> int:
        fd = os.open(path, os.O_RDWR | flags, random.choice([0o600, 0o755]))
        inode = os.fstat(fd).st_ino
        self.fds[inode] = fd
        self.synced.setdefault(inode, self.read(inode))
        return inode

    def sync(self, inode: int | None) -> None:
        self.names = list_disk()
        self.synced.update(self.renamed_over)
        self.renamed_over.clear()
        if inode is not None:
            self.synced[inode] = self.read(inode)

    def rename(self, old: str, new: str) -> None:
        inode = os.lstat(old).st_ino
        replaces = os.path.lexists(new) and os.lstat(new).st_ino != inode
        os.rename(old, new)
        if replaces and inode in self.fds:
            self.renamed_over[inode] = self.read(inode)

    def write(self, inode: int) -> None:
        data = bytes([random.randrange(97, 123)]) * random.randrange(1, 5000)
        os.pwrite(self.fds[inode], data, random.randrange(5000))

    def describe(self) -> str:
        """Hard links show as the first of the paths that share an inode."""
        first_path: dict[int, str] = {}
        text = ""
        for path, (inode, mode, target) in sorted(self.names.items()):
            same_as = first_path.setdefault(inode, path)
            data = self.synced[inode] if stat.S_ISREG(mode) else b""
            text += f"{path} {same_as} {mode:o} {target} {data!r}\n"
        return text


def change_names(model: Model, one: str, other: str) -> None:
    match random.randrange(14):
        case 0 | 1 | 2:
            model.write(model.open(one, os.O_CREAT))
        case 3 | 4 | 5:
            model.rename(one, other)
        case 6:
            flags = random.choice([RENAME_NOREPLACE, RENAME_EXCHANGE])
            ctypes.CDLL(None).renameat2(
                AT_FDCWD, one.encode(), AT_FDCWD, other.encode(), flags
            )
        case 7:
            os.link(one, other, follow_symlinks=False)
        case 8 | 9:
            os.unlink(os.path.abspath(one))
        case 10:
            os.mkdir(one + "/", 0o750)
        case 11:
            os.rmdir(one)
        case 12:
            os.symlink(other, one)
        case 13:
            with socket.socket(socket.AF_UNIX) as listener:
                listener.bind(one)


def sync_somehow(model: Model, name: str) -> None:
    match random.randrange(4):
        case 0:
            os.fsync(os.open(".", os.O_RDONLY))
            model.sync(None)
        case 1:
            inode = model.open(name, 0)
            os.fdatasync(model.fds[inode])
            model.sync(inode)
        case 2:
            model.sync(model.open(name, os.O_TRUNC))
        case 3:
            inode = model.open(name, 0)
            old_size, size = len(model.read(inode)), random.randrange(5000)
            os.ftruncate(model.fds[inode], size)
            if size != old_size:
                model.sync(inode)


def main() -> None:
    random.seed(int(sys.argv[1]))
    os.chdir("disk")
    model = Model()
    with open("../expected", "a+") as file:
        file.seek(0)
        if file.read() != model.describe():
            sys.exit(f"before seed {sys.argv[1]}, the disk is not as expected")
        for _ in range(150):
            one, other = random.choices(NAMES, k=2)
            draw = random.randrange(100)
            # Many calls fail, and must then count for nothing.
            with contextlib.suppress(OSError):
                if draw < 6:
                    sync_somehow(model, one)
                elif draw < 25 and model.fds:
                    model.write(random.choice(list(model.fds)))
                else:
                    change_names(model, one, other)
        file.truncate(0)
        file.write(model.describe())


main()
