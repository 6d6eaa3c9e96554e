"""Leases of loopback ports, by the rule in tests/harness/src/ports.rs: a block belongs to whoever holds its first UDP port."""

import random
import socket
from collections.abc import Iterator
from contextlib import contextmanager

BLOCK = 16
FIRST_PORTS = range(10_000, 16_384, BLOCK)


@contextmanager
def lease() -> Iterator[Iterator[int]]:
    for first in random.sample(FIRST_PORTS, len(FIRST_PORTS)):
        ports = range(first + 1, first + BLOCK)
        with socket.socket(type=socket.SOCK_DGRAM) as lock:
            if binds(lock, first) and all(map(is_free, ports)):
                yield iter(ports)
                return
    raise OSError("no block of ports is free")


def is_free(port: int) -> bool:
    with socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
        return binds(tcp, port) and binds(udp, port)


def binds(candidate: socket.socket, port: int) -> bool:
    try:
        candidate.bind(("127.0.0.1", port))
    except OSError:
        return False
    return True
