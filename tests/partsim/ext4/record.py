"""The record of a sequence of calls: the files after each, and its promises."""

import fcntl
import os
from dataclasses import dataclass, field
from typing import NamedTuple

FS_IOC_GETVERSION = 0x80087601
SECTOR = 512

# The number and the generation of an inode: ext4 soon uses a number again.
Inode = tuple[int, bytes]


class File(NamedTuple):
    inode: Inode
    data: bytes


# The regular files of a file system, by their paths.
Listing = dict[str, File]


@dataclass
class Promise:
    """These files, and perhaps all names, must survive as they are now."""

    paths: list[str] = field(default_factory=list)
    names: bool = False


@dataclass
class Step:
    text: str
    listing: Listing
    by_posix: Promise
    by_page: Promise  # The promise of partsim-start(1) includes that of POSIX.


def list_files(root: str) -> Listing:
    listing = {}
    for directory, _, names in os.walk(root):
        for name in names:
            path = os.path.join(directory, name)
            with open(path, "rb") as file:
                number = os.fstat(file.fileno()).st_ino
                generation = fcntl.ioctl(file, FS_IOC_GETVERSION, bytes(8))
                found = File((number, generation), file.read())
            listing[os.path.relpath(path, root)] = found
    return listing


def is_on_disk(path: str) -> bool:
    return path.startswith("disk/")
