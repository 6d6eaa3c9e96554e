"""Reads the fenced blocks of the manual's pages."""

import re
import textwrap
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FENCE = re.compile(r"^( *)```(\w*)\n(.*?)^\1```$", re.MULTILINE | re.DOTALL)


@dataclass(frozen=True)
class Block:
    line: int
    kind: str
    text: str


def blocks(page):
    """The blocks of `docs/PAGE.md`, in order."""
    text = (ROOT / "docs" / f"{page}.md").read_text()
    return [Block(text.count("\n", 0, found.start()) + 1, found[2], textwrap.dedent(found[3])) for found in FENCE.finditer(text)]


def inputs(page):
    """The blocks that a reader would type or paste. A `text` block shows output or a diagram."""
    return [block for block in blocks(page) if block.kind != "text"]


def translation_differs(page):
    """Whether the Chinese page has other inputs than the English one, comments aside."""

    def bare(name):
        return [re.sub(r"(^|\s)# .*", "", block.text).split() for block in inputs(name)]

    return (ROOT / "docs" / f"{page}.zh.md").exists() and bare(page) != bare(f"{page}.zh")
