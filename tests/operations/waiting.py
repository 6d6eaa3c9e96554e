"""Waiting for an event, and giving up."""

import threading
import time
from collections.abc import Callable
from typing import TypeVar

T = TypeVar("T")

# A guard against hangs, far above what a busy machine needs.
PATIENCE_S = 60.0

# Set when the whole run is to end.
cancelled = threading.Event()


class Stuck(Exception):
    """A step failed, so the pair cannot go on."""


def poll(look: Callable[[], T], is_good: Callable[[T], object] = bool, patience_s: float = PATIENCE_S) -> T:
    """Returns the first good result, or the last one when the time is up."""
    deadline = time.monotonic() + patience_s
    pause_s = 0.05
    while not is_good(result := look()) and time.monotonic() < deadline:
        if cancelled.wait(pause_s):
            raise Stuck("cancelled")
        pause_s = min(pause_s * 1.5, 1.0)
    return result


def wait_for(what: str, look: Callable[[], T], is_good: Callable[[T], object] = bool) -> T:
    result = poll(look, is_good)
    if not is_good(result):
        raise Stuck(f"waited in vain for {what}; last seen: {result}")
    return result


def now_ms() -> int:
    return time.time_ns() // 1_000_000
