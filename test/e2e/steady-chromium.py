#!/usr/bin/python3
"""Starts the program in $CHROMIUM without access to the kernel's reports of network changes (see seccomp(2)).

Chromium aborts its requests with ERR_NETWORK_CHANGED whenever an interface gets an address, as for each new container.
"""

import ctypes
import os
import socket
import struct
import sys

LOAD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
ALLOW, FAIL_WITH_EPERM = 0x7FFF0000, 0x00050001
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2
SYS_SOCKET = {"x86_64": 41, "aarch64": 198}[os.uname().machine]

# The offsets are those of the system call's number, and of its first and third arguments.
instructions = [
    (LOAD, 0, 0, 0),
    (JUMP_IF_EQUAL, 0, 5, SYS_SOCKET),
    (LOAD, 0, 0, 16),
    (JUMP_IF_EQUAL, 0, 3, socket.AF_NETLINK),
    (LOAD, 0, 0, 32),
    (JUMP_IF_EQUAL, 0, 1, socket.NETLINK_ROUTE),
    (RETURN, 0, 0, FAIL_WITH_EPERM),
    (RETURN, 0, 0, ALLOW),
]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *one) for one in instructions))
program = struct.pack("HP", len(instructions), ctypes.addressof(code))
prctl = ctypes.CDLL(None, use_errno=True).prctl
if prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) or prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, program, 0, 0):
    sys.exit(f"Cannot install a seccomp filter: {os.strerror(ctypes.get_errno())}")
os.execv(os.environ["CHROMIUM"], [os.environ["CHROMIUM"], *sys.argv[1:]])
