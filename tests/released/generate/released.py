"""Reads the names of the releases' public items back from the checks in `tests/released`."""

import re
from collections.abc import Iterator
from pathlib import Path

from baseline import Baseline
from rustdoc import ItemPath

# What `src/server.rs` checks by hand.
SERVER = {
    "Builder": "config_file data_dir listen admin_token environment rates channel on_log_level start",
    "Server": "builder cells authority base public_url listener first_admin_link agent_token reload drain_requested "
    "finish_calls drain",
    "Error": "",
    "ReloadError": "Refused Refused::0 Halfway Halfway::0",
}

# `Type::member`, `<Type<T>>::member` or `<This as Trait>::member`.
MEMBER = re.compile(r"(?<![\w:])(\w+)::(\w+)")
QUALIFIED_MEMBER = re.compile(r"[{=] <(?:This as |dyn )?(\w+).*?>::(\w+)")
# A pattern of a struct or a variant: `Type { a, b } = v` or `Type::Variant(f0) =>`.
PATTERN = re.compile(r"(\w+)(?:::(\w+))?(?: \{([^{}]*)\}|\(([^()]*)\)) (?:= v;|=>)")
IMPLEMENTATION = re.compile(r"(\w+)(?:<[^{]*>)? for \w+_user")
ASSOCIATED_TYPE = re.compile(r"\btype (\w+) =")


def released_paths(api: Path) -> set[ItemPath]:
    """Every path that a release made public, with the modules above it."""
    paths = {("tidegate_server", owner, *name.split("::")) for owner, names in SERVER.items() for name in names.split()}
    paths |= {("tidegate_server", owner) for owner in SERVER}
    for file in api.glob("**/*.in"):
        baseline = Baseline.parse(file.read_text(encoding="utf-8"))
        paths.update(baseline.imports.values())
        for check in baseline.checks:
            paths.update((*baseline.imports[owner], *rest) for owner, *rest in _members(check) if owner in baseline.imports)
    return {path[:length] for path in paths for length in range(1, len(path) + 1)}


def _members(check: str) -> Iterator[ItemPath]:
    """The members that a check uses, each below the imported name of its type."""
    yield from MEMBER.findall(check)
    yield from QUALIFIED_MEMBER.findall(check)
    for owner, variant, named, numbered in PATTERN.findall(check):
        # A numbered field is bound as `f0`, or as `0: f0` beside private fields.
        fields = re.findall(r"\w+", re.sub(r": f\d+", "", named)) + re.findall(r"\d+", numbered)
        yield from ((owner, variant, field) if variant else (owner, field) for field in fields)
    if trait := IMPLEMENTATION.search(check):
        yield from ((trait[1], name) for name in ASSOCIATED_TYPE.findall(check))
