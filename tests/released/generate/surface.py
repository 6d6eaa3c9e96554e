"""Checks that every public item is released or on the reviewed list, and that new items leave room to change.

Usage: surface.py [--rewrite] FILE..., where each FILE is a library's rustdoc JSON with its hidden items.
`./verify rustdoc` and `cargo xtask public-api` run it. See docs/contributing/compatibility.md.
"""

import gc
import sys
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from released import released_paths
from rustdoc import Crate, ItemPath, Json, variant

PACKAGE = Path(__file__).resolve().parent.parent
STANDARD_LIBRARY = {"std", "core", "alloc"}
# Crates and modules of test rigs and mocks.
RIGS = {"tidegate_rig", "tidegate_harness", "rig", "standin", "plant", "planted", "phone", "mock", "testing"}
HIDDEN = "hidden outside `internal`"
REVIEWED_HEAD = "# Public items that no release has yet. `cargo xtask public-api` rewrites this list; review every added line."
EXEMPT_HEAD = "# Items that predate the rules for public items. `cargo xtask public-api` drops unused lines; do not add any."


@dataclass(frozen=True)
class Item:
    """An item of one of our crates."""

    crate: Crate
    id: int

    @property
    def json(self) -> Json:
        return self.crate.item(self.id)

    @property
    def inner(self) -> tuple[str, Json]:
        return variant(self.json["inner"])

    @property
    def is_hidden(self) -> bool:
        return {"other": "#[doc(hidden)]"} in self.json["attrs"]

    def at(self, ids: list[int | None]) -> list["Item"]:
        """Other items of the same crate. Private ones are left out."""
        return [Item(self.crate, item_id) for item_id in ids if str(item_id) in self.crate.json["index"]]


@dataclass
class Name:
    """One definition, re-export or member. Re-exports of the modules and types above it give it several paths."""

    # None for a re-export from a third-party crate.
    item: Item | None
    # Each path, and whether it is hidden.
    paths: dict[ItemPath, bool] = field(default_factory=dict)
    # The generics of a member's impl block.
    generics: Json = None

    @property
    def path(self) -> ItemPath:
        """The path that the lists use: visible, in the defining crate and short, as far as possible."""
        home = self.item.crate.name if self.item else None
        return min(self.paths, key=lambda path: (self.paths[path], path[0] != home, len(path), path))


class Surface:
    """Everything that other crates can name outside the hidden `internal` modules."""

    def __init__(self, files: list[Path], released: set[ItemPath]) -> None:
        self._released = released
        self._crates: dict[str, Crate] = {}
        crates = [Crate(file, self._crates) for file in files]
        self._defined = {
            (tuple(summary["path"]), summary["kind"]): Item(crate, int(item_id))
            for crate in crates
            for item_id, summary in crate.json["paths"].items()
            if summary["crate_id"] == 0 and item_id in crate.json["index"]
        }
        self._names: dict[tuple[Item, ...], Name] = {}
        for crate in crates:
            self._walk(Item(crate, crate.json["root"]), (crate.name,), False, (), ())
        self._paths: defaultdict[Item, dict[ItemPath, bool]] = defaultdict(dict)
        for name in self._names.values():
            for item in self._with_aliased(name.item):
                self._paths[item] |= name.paths

    def new_names(self) -> Iterator[Name]:
        """The names that no release has under any of their paths."""
        members = [member for owner, paths in self._paths.items() for member in _members(owner, paths)]
        return (name for name in [*self._names.values(), *members] if self._released.isdisjoint(name.paths))

    def faults(self, name: Name) -> set[str]:
        """The rules that a new name breaks."""
        if all(name.paths.values()):
            return {HIDDEN}
        if name.item is None:
            return {"re-export of a third-party item"}
        if not self._released.isdisjoint(self._paths.get(name.item, ())):
            return set()
        tag, it = name.item.inner
        faults = set(self._signature_faults(name.item.crate, [it, name.generics]))
        if RIGS.intersection(name.path[:-1]):
            faults.add("test rig")
        if tag == "struct" and name.item.at(_field_ids(it["kind"])):
            faults.add("struct with public fields")
        if tag == "enum" and "non_exhaustive" not in name.item.json["attrs"]:
            faults.add("exhaustive enum")
        return faults

    def _signature_faults(self, crate: Crate, node: Json) -> Iterator[str]:
        """Searches any part of rustdoc's JSON for types. Members appear there only as ids, and are judged by themselves."""
        if isinstance(node, dict):
            if "array" in node:
                yield "array length"
            if "id" in node and "path" in node:
                yield from self._type_faults(crate, node["id"])
            node = list(node.values())
        if isinstance(node, list):
            for child in node:
                yield from self._signature_faults(crate, child)

    def _type_faults(self, crate: Crate, type_id: int) -> Iterator[str]:
        path, item = crate.definition(type_id) or (crate.name, "that is private"), self._resolve(crate, type_id)
        if path[0] in STANDARD_LIBRARY:
            return
        if item is None and not path[0].startswith("tidegate"):
            yield f"third-party type from {path[0]}"
        elif RIGS.intersection(path[:-1]):
            yield "test rig"
        elif item and item.inner[0] == "type_alias":
            yield from self._signature_faults(item.crate, item.inner[1])
        elif item is None or all(self._paths.get(item, {}).values()):
            yield f"internal type {path[-1]}"

    def _resolve(self, crate: Crate, item_id: int | None) -> Item | None:
        """The item behind an id, in whichever of our crates defines it."""
        summary = crate.json["paths"].get(str(item_id))
        if summary and summary["crate_id"] != 0:
            return self._defined.get((tuple(summary["path"]), summary["kind"]))
        return Item(crate, item_id) if item_id is not None and str(item_id) in crate.json["index"] else None

    def _with_aliased(self, item: Item | None) -> Iterator[Item]:
        """The item, and for a type alias the types behind it, whose members it makes public."""
        if item:
            yield item
            tag, it = item.inner
            if tag == "type_alias" and (target := it["type"].get("resolved_path")):
                yield from self._with_aliased(self._resolve(item.crate, target["id"]))

    def _walk(self, parent: Item, prefix: ItemPath, hidden: bool, globs: tuple[Item, ...], above: tuple[Item, ...]) -> None:
        """Records the names in a module, or in an enum whose variants a glob imports."""
        if parent in above:
            return
        _, content = parent.inner
        for entry in parent.at(content.get("items") or content.get("variants") or []):
            tag, use = entry.inner
            item, name = (self._resolve(entry.crate, use["id"]), use["name"]) if tag == "use" else (entry, entry.json["name"])
            is_hidden = hidden or entry.is_hidden or bool(item and item.is_hidden)
            is_module = item is not None and item.inner[0] == "module"
            if tag == "use" and use["is_glob"] and item:
                self._walk(item, prefix, hidden or entry.is_hidden, (*globs, entry), (*above, parent))
            elif not (is_module and is_hidden and name == "internal"):
                self._names.setdefault((*globs, entry), Name(item)).paths[*prefix, name] = is_hidden
                if item and is_module:
                    self._walk(item, (*prefix, name), is_hidden, (), (*above, parent))


def _field_ids(kind: Json) -> list[int | None]:
    tag, it = variant(kind)
    return [] if it is None else it if tag == "tuple" else it["fields"]


def _members(parent: Item, paths: dict[ItemPath, bool]) -> Iterator[Name]:
    """The fields, variants and associated items of a type or trait. Those of trait impls belong to the trait."""
    tag, it = parent.inner
    if tag not in ("struct", "enum", "union", "variant", "trait"):
        return
    ids = _field_ids(it["kind"]) if "kind" in it else it.get("variants") or it.get("items") or it.get("fields") or []
    groups = [(ids, False, None)]
    for block in parent.at(it.get("impls", [])):
        _, impl = block.inner
        if impl["trait"] is None:
            groups.append((impl["items"], block.is_hidden, impl["generics"]))
    for ids, is_block_hidden, generics in groups:
        for member in parent.at(ids):
            own = {(*path, member.json["name"]): hidden or is_block_hidden or member.is_hidden for path, hidden in paths.items()}
            yield Name(member, own, generics)
            yield from _members(member, own)


def _read(file: Path) -> set[str]:
    return {line for line in file.read_text(encoding="utf-8").splitlines() if line and not line.startswith("#")}


def _write(file: Path, head: str, lines: set[str]) -> None:
    file.write_text("\n".join([head, *sorted(lines)]) + "\n", encoding="utf-8")


def check(surface: Surface, directory: Path, rewrite: bool) -> list[str]:
    """Compares the surface with the two lists in `directory`, and returns what is wrong."""
    reviewed_file, exempt_file = directory / "unreleased.txt", directory / "exempt.txt"
    exempt = _read(exempt_file)
    listed, used, errors = set(), set(), set()
    for name in surface.new_names():
        faults = surface.faults(name)
        if HIDDEN not in faults:
            listed.add("::".join(name.path))
        for fault in faults:
            lines = exempt & {f"{'::'.join(path)}: {fault}" for path in name.paths}
            used |= lines
            if not lines:
                errors.add(f"{'::'.join(name.path)}: {fault}")
    if rewrite:
        _write(reviewed_file, REVIEWED_HEAD, listed)
        _write(exempt_file, EXEMPT_HEAD, used)
    else:
        reviewed = _read(reviewed_file)
        errors |= {f"{path}: public, but not in {reviewed_file.name}" for path in listed - reviewed}
        errors |= {f"{path}: in {reviewed_file.name}, but not a new public item" for path in reviewed - listed}
        errors |= {f"{line}: in {exempt_file.name}, but no longer true" for line in exempt - used}
    return sorted(errors)


def main() -> None:
    """Checks the repository's lists, or rewrites them."""
    files = [Path(argument) for argument in sys.argv[1:] if argument != "--rewrite"]
    if not files:
        raise SystemExit(__doc__)
    # The JSON is millions of objects without cycles; searching them for garbage would take most of the time.
    gc.disable()
    if errors := check(Surface(files, released_paths(PACKAGE / "api")), PACKAGE, "--rewrite" in sys.argv):
        print("\n".join(errors))
        raise SystemExit(
            "Make new items `pub(crate)`, or move them to the crate's hidden `internal` module. If embedders need them, follow "
            "the rules in docs/contributing/compatibility.md and run `cargo xtask public-api`, which also drops outdated lines."
        )


if __name__ == "__main__":
    main()
