"""Reads rustdoc's JSON and finds the public paths of every item."""

import json
import sys
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Any

# The format that the pinned toolchain writes. It changes with the compiler.
FORMAT_VERSION = 61

Json = Any
ItemPath = tuple[str, ...]


def variant(value: Json) -> tuple[str, Json]:
    """Splits one of rustdoc's enum values into its tag and its content."""
    if isinstance(value, str):
        return value, None
    ((tag, content),) = value.items()
    return tag, content


@dataclass(frozen=True)
class Export:
    """A public path, with the kind of item behind it and the path of its definition."""

    path: ItemPath
    kind: str
    definition: ItemPath
    # None when another crate defines the item.
    item: Json


class Crate:
    """One crate's documentation."""

    def __init__(self, file: Path, release: dict[str, "Crate"]) -> None:
        """Loads `file`, and adds the crate to `release` under its name."""
        self.json = json.loads(file.read_text(encoding="utf-8"))
        if self.json["format_version"] != FORMAT_VERSION:
            raise SystemExit(f"{file}: format {self.json['format_version']}; this generator reads {FORMAT_VERSION}")
        self.name: str = self.item(self.json["root"])["name"]
        # The public path of each item that comes from a hidden module, by its id. `exports` fills it.
        self.from_hidden: dict[int, ItemPath] = {}
        self._release = release
        release[self.name] = self

    @cached_property
    def exports(self) -> list[Export]:
        """Every public path of this crate. Read it only once all crates of the release are loaded."""
        found = self._exports(self.item(self.json["root"]), (self.name,))
        return sorted(found, key=lambda export: (export.path, export.kind))

    def item(self, item_id: int) -> Json:
        """The item with this id."""
        return self.json["index"][str(item_id)]

    def definition(self, item_id: int) -> ItemPath | None:
        """Where an item of any crate is defined. The path may lead through private modules."""
        summary = self.json["paths"].get(str(item_id))
        return tuple(summary["path"]) if summary else self.from_hidden.get(item_id)

    def impls(self) -> Iterator[Json]:
        """The crate's impl blocks and inferred auto traits, without copies of blanket impls."""
        for item in self.json["index"].values():
            block = item["inner"].get("impl")
            if block and item["crate_id"] == 0 and not block["blanket_impl"] and not block["is_negative"]:
                yield block

    def _exports(self, module: Json, prefix: ItemPath) -> Iterator[Export]:
        for item_id in module["inner"]["module"]["items"]:
            name = self.item(item_id)["name"]
            if use := self.item(item_id)["inner"].get("use"):
                item_id, name = use["id"], use["name"]
                if use["is_glob"]:
                    yield from self._members(item_id, prefix)
                    continue
            summary = self.json["paths"].get(str(item_id))
            if summary is None:
                print(f"{'::'.join(prefix)}::{name} comes from a hidden module: write its checks by hand", file=sys.stderr)
                self.from_hidden[item_id] = (*prefix, name)
                continue
            item = self.item(item_id) if summary["crate_id"] == 0 else None
            yield Export((*prefix, name), summary["kind"], tuple(summary["path"]), item)
            if summary["kind"] == "module":
                yield from self._members(item_id, (*prefix, name))

    def _members(self, module_id: int, prefix: ItemPath) -> Iterator[Export]:
        """The exports of a module, which may be a re-export from another crate of the release."""
        summary = self.json["paths"].get(str(module_id))
        if summary is None or summary["crate_id"] == 0:
            yield from self._exports(self.item(module_id), prefix)
        elif owner := self._release.get(summary["path"][0]):
            own_id = next(key for key, own in owner.json["paths"].items() if own == summary | {"crate_id": 0})
            yield from (replace(export, item=None) for export in owner._exports(owner.item(own_id), prefix))
