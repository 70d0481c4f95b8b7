"""Judge the files that a power cut has left, by the record of the calls."""

import re
from collections.abc import Iterator, Sequence
from typing import TypeVar

from record import SECTOR, Inode, Listing, Promise, Step, is_on_disk

State = TypeVar("State")


def find_data(listing: Listing, inode: Inode) -> bytes | None:
    return next((f.data for f in listing.values() if f.inode == inode), None)


def find_inode(listing: Listing, path: str) -> Inode | None:
    return listing[path].inode if path in listing else None


def sector_at(data: bytes | None, offset: int) -> bytes:
    return (data or b"")[offset:offset + SECTOR]


# --- Rule 1: nothing is lost that was promised. ---


class Promises:
    """A cut may leave any state since the last promise, and none before it."""

    def __init__(self, steps: list[Step], promises: list[Promise]) -> None:
        self.listings: list[Listing] = []
        self.versions: dict[Inode, list[bytes]] = {}
        self.all_paths = {path for step in steps for path in step.listing}
        for step, promise in zip(steps, promises):
            if promise.names:
                self.listings = []
            self.listings.append(step.listing)
            for path in promise.paths:
                self.versions[step.listing[path].inode] = []
            for file in step.listing.values():
                self.versions.setdefault(file.inode, [b""]).append(file.data)

    def allows_data(self, inode: Inode, data: bytes) -> bool:
        versions = self.versions[inode]
        return all(
            sector_at(data, offset) in [sector_at(v, offset) for v in versions]
            for offset in range(0, min(map(len, versions)), SECTOR))

    def allows_path(self, path: str, left: Listing) -> bool:
        """A deleted file comes back as a copy, so its inode may be unknown."""
        inodes = {find_inode(listing, path) for listing in self.listings}
        if path not in left:
            return None in inodes
        if left[path].inode in self.versions:
            inodes &= {left[path].inode}
        return any(inode and self.allows_data(inode, left[path].data)
                   for inode in inodes)

    def find_broken(self, left: Listing) -> Iterator[str]:
        for path in sorted(self.all_paths):
            if not self.allows_path(path, left):
                yield path
        # A file that was only renamed must have one of its names.
        for path, file in self.listings[0].items():
            found = [find_data(listing, file.inode) for listing in self.listings]
            if None not in found and find_data(left, file.inode) is None:
                yield path


# --- Rule 2: the log tells where partsim keeps more than ext4. ---


def is_newer(history: Sequence[State], one: State, other: State) -> bool:
    last_seen = {state: index for index, state in enumerate(history)}
    return last_seen.get(one, -1) > last_seen.get(other, -1)


def find_newer_data(steps: list[Step], ours: Listing,
                    theirs: Listing) -> set[Inode]:
    """Find the files of the disk in which we have data that they have lost."""
    newer = set()
    for path, (inode, data) in ours.items():
        their_data = find_data(theirs, inode)
        if not is_on_disk(path):
            continue
        # They may have lost no more than the name of a synced file.
        if their_data is None:
            their_data = find_synced_data(steps, inode)
        versions = [find_data(step.listing, inode) for step in steps]
        for offset in range(0, len(data), SECTOR):
            history = [sector_at(version, offset) for version in versions]
            sector = sector_at(data, offset)
            if any(sector) and is_newer(history, sector,
                                        sector_at(their_data, offset)):
                newer.add(inode)
    return newer


def find_synced_data(steps: list[Step], inode: Inode) -> bytes | None:
    for step in reversed(steps):
        for path in step.by_posix.paths:
            if step.listing[path].inode == inode:
                return step.listing[path].data
    return None


def has_newer_names(steps: list[Step], ours: Listing, theirs: Listing) -> bool:
    for path in filter(is_on_disk, ours.keys() | theirs.keys()):
        history = [find_inode(step.listing, path) for step in steps]
        our_inode, their_inode = find_inode(ours, path), find_inode(theirs, path)
        # A name may come and go, so ours must be newer whenever it was there.
        if our_inode in history and their_inode in history:
            if their_inode not in history[history.index(our_inode):]:
                return True
    return False


class Log:
    """The comments "spared" and "kept" of partsim-log(5)."""

    def __init__(self, text: str, left: Listing) -> None:
        self.reasons: dict[Inode, str] = {}
        self.unnamed: list[str] = []  # A reason for each file of "and 2 more".
        self.reason_for_names: str | None = None
        pattern = r" (?:spared|kept) n1 # (.*?)(?: and (\d+) more)?: (.*)"
        for name, more, reason in re.findall(pattern, text):
            self.unnamed += [reason] * int(more or 0)
            if "changes of names" in name:
                self.reason_for_names = reason
            elif inode := find_inode(left, f"disk/{name}"):
                self.reasons[inode] = reason
            elif "outside the disk" in reason:
                # This is the name by which the file was opened.
                self.unnamed.append(reason)

    def take_reason(self, inode: Inode) -> str | None:
        if inode in self.reasons:
            return self.reasons[inode]
        return self.unnamed.pop() if self.unnamed else None
