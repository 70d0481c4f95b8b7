"""Judge one save of data/f by the order of its system calls, without partsim.

The input is the output of "strace -fyz -s 0".  The output is "safe", or "unsafe"
with the reason.  Files are known by the last component of their paths.

Data is durable once its file is synced, and a name once its directory is.  Either
may reach the disk sooner.  So f must exist and have synced content after every
call, and nothing that it depends on may be unsynced at the end.  An append harms
no old content.  Neither does an overwrite while a synced f-journal exists.
"""

import os
import re
import sys

DIRECTORY, TARGET, JOURNAL = "data", "f", "f-journal"


class Unsafe(Exception):
    pass


class Save:
    def __init__(self) -> None:
        self.unsynced_data: set[str] = set()
        self.unsynced_names: set[str] = set()
        self.has_journal = False
        self.is_appending = False
        self.has_changed_target = False

    def open(self, name: str, arguments: str) -> None:
        if name == TARGET:
            if "O_TRUNC" in arguments:
                raise Unsafe("the file is empty for a moment")
            self.is_appending = "O_APPEND" in arguments
        elif name == JOURNAL and "O_CREAT" in arguments:
            self.has_journal = True
            self.unsynced_names.add(name)

    def is_synced(self, name: str) -> bool:
        return name not in self.unsynced_data | self.unsynced_names

    def write(self, name: str) -> None:
        self.unsynced_data.add(name)
        if name != TARGET:
            return
        self.has_changed_target = True
        can_roll_back = self.has_journal and self.is_synced(JOURNAL)
        if not self.is_appending and not can_roll_back:
            raise Unsafe("an overwrite can be left half done")

    def sync(self, name: str) -> None:
        self.unsynced_data.discard(name)
        if name == DIRECTORY:
            self.unsynced_names.clear()

    def delete(self, name: str) -> None:
        if name == TARGET:
            raise Unsafe("the file is missing for a moment")
        if name == JOURNAL:
            if not self.is_synced(TARGET):
                raise Unsafe("the journal is deleted before the file is synced")
            self.has_journal = False
        self.unsynced_names.add(name)

    def rename(self, old: str, new: str) -> None:
        self.delete(old)
        self.unsynced_names.add(new)
        if old in self.unsynced_data:
            self.unsynced_data.add(new)
        if new == TARGET:
            self.has_changed_target = True
            if new in self.unsynced_data:
                raise Unsafe("unsynced data replaces the file")

    def follow_call(self, call: str, arguments: str) -> None:
        paths = find_names(r'"([^"]+)"', arguments)
        open_files = find_names(r"\d<([^>]+)>", arguments)
        if call in ("open", "openat"):
            self.open(paths[0], arguments)
        elif call in ("write", "writev", "pwrite64", "copy_file_range"):
            self.write(open_files[-1])
        elif call in ("fsync", "fdatasync"):
            self.sync(open_files[0])
        elif call.startswith("unlink"):
            self.delete(paths[0])
        elif call.startswith("rename"):
            self.rename(paths[0], paths[1])

    def finish(self) -> None:
        assert self.has_changed_target, "the trace shows no save"
        for name in (TARGET, JOURNAL):
            if not self.is_synced(name):
                raise Unsafe(f"a change of {name} is unsynced at the end")


def find_names(pattern: str, arguments: str) -> list[str]:
    return [os.path.basename(path) for path in re.findall(pattern, arguments)]


def main() -> None:
    save = Save()
    try:
        for call, arguments in re.findall(r"(?m)^\d+ +(\w+)\((.*)", sys.stdin.read()):
            save.follow_call(call, arguments)
        save.finish()
        print("safe")
    except Unsafe as reason:
        print(f"unsafe: {reason}")


main()
