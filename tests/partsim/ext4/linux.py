"""The system calls that Python lacks."""

import ctypes
import mmap
import os
import struct
from ctypes import c_long

AT_FDCWD = -100
RENAME_EXCHANGE = 2
MS_ASYNC, MS_SYNC = 1, 4
AIO_PWRITE, AIO_FSYNC, AIO_FDSYNC = 1, 2, 3
KEEP_SIZE, PUNCH_HOLE, COLLAPSE_RANGE, ZERO_RANGE, INSERT_RANGE = 1, 2, 8, 16, 32

libc = ctypes.CDLL(None, use_errno=True)
libseccomp = ctypes.CDLL("libseccomp.so.2")


def call(function: str, *arguments: int | bytes) -> None:
    """Call a function of the C library, and raise its error."""
    words = [c_long(a) if isinstance(a, int) else a for a in arguments]
    if libc[function](*words) == -1:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def syscall(name: str, *arguments: int | bytes) -> None:
    number = libseccomp.seccomp_syscall_resolve_name(name.encode())
    call("syscall", number, *arguments)


def aligned(data: bytes) -> mmap.mmap:
    """Copy data to the start of a page, as O_DIRECT needs."""
    memory = mmap.mmap(-1, len(data))
    memory[:] = data
    return memory


def address_of(memory: mmap.mmap) -> int:
    return ctypes.addressof(ctypes.c_char.from_buffer(memory))


def msync(memory: mmap.mmap, flags: int) -> None:
    call("msync", address_of(memory), len(memory), flags)


def aio(opcode: int, fd: int, data: bytes = b"", offset: int = 0) -> None:
    """Submit one request, and wait for it."""
    payload = aligned(data or b"\0")
    address = address_of(payload) if data else 0
    iocb = aligned(struct.pack("16xHhIQQq16x", opcode, 0, fd, address,
                               len(data), offset))
    event = aligned(bytes(32))
    context = c_long()
    syscall("io_setup", 1, ctypes.addressof(context))
    syscall("io_submit", context.value, 1, struct.pack("P", address_of(iocb)))
    syscall("io_getevents", context.value, 1, 1, address_of(event), 0)
    assert struct.unpack("16xq8x", event) == (len(data),)
