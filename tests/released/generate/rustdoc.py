"""Reads rustdoc's JSON and finds the public paths of every item."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# The format that the pinned toolchain writes. It changes with the compiler.
FORMAT_VERSION = 57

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

    def __init__(self, file: Path) -> None:
        self.json = json.loads(file.read_text(encoding="utf-8"))
        if self.json["format_version"] != FORMAT_VERSION:
            raise SystemExit(f"{file}: format {self.json['format_version']}; this generator reads {FORMAT_VERSION}")
        root = self.item(self.json["root"])
        self.name: str = root["name"]
        self.exports = sorted(self._exports(root, (self.name,)), key=lambda export: (export.path, export.kind))

    def item(self, item_id: int) -> Json:
        """The item with this id."""
        return self.json["index"][str(item_id)]

    def definition(self, item_id: int) -> ItemPath | None:
        """Where an item of any crate is defined. The path may lead through private modules."""
        summary = self.json["paths"].get(str(item_id))
        return tuple(summary["path"]) if summary else None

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
                    yield from self._exports(self.item(item_id), prefix)
                    continue
            summary = self.json["paths"][str(item_id)]
            item = self.item(item_id) if summary["crate_id"] == 0 else None
            yield Export((*prefix, name), summary["kind"], tuple(summary["path"]), item)
            if item and summary["kind"] == "module":
                yield from self._exports(item, (*prefix, name))
