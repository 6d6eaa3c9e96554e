"""Writes `tests/released/api`: Rust source that uses every public item of a release as a dependent crate would.

Usage: main.py DIRECTORY COMMIT, where DIRECTORY holds the rustdoc JSON of the release COMMIT. Checks that another release
already has are left out. See docs/contributing/compatibility.md.
"""

import sys
import tomllib
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import data
import functions
import traits
from baseline import Baseline, split_checks
from names import Names, UnnameableError, public_paths
from rustdoc import Crate, Export, ItemPath, Json, variant
from syntax import Generics, Syntax

PACKAGE = Path(__file__).resolve().parent.parent


class Checks:
    """The generated file of one crate."""

    def __init__(self, crate: Crate, crates: list[Crate]) -> None:
        self._public = public_paths(crates)
        self._names = Names(self._public)
        self._lines: list[str] = []
        self._bounds: defaultdict[tuple[Generics, str], set[str]] = defaultdict(set)
        self._owners = {(e.definition, e.kind): (c, e.item) for c in crates for e in c.exports if e.item}
        exports = [export for export in crate.exports if export.kind != "module" or not _has_members(crate, export.path)]
        # Main paths are imported first, so that they get the plain names.
        for export in sorted(exports, key=lambda export: self._public.get(export.definition) != export.path):
            self._names.of_path(export.path)
        for export in exports:
            self._lines.extend(self._export(export))
        syntax = Syntax(crate, self._names)
        for block in sorted(crate.impls(), key=lambda block: _order(crate, block)):
            self._impl(syntax, block)
        for (generics, ty), bounds in self._bounds.items():
            self._lines.append(traits.satisfies(syntax, generics, ty, " + ".join(sorted(bounds))))

    def baseline(self) -> Baseline:
        """All checks of the crate."""
        return Baseline(self._names.imports(), split_checks("\n".join(self._lines)))

    def _export(self, export: Export) -> Iterator[str]:
        if (export.definition, export.kind) not in self._owners:
            return
        owner, item = self._owners[export.definition, export.kind]
        syntax, name = Syntax(owner, self._names), self._names.of_path(export.path)
        tag, it = variant(item["inner"])
        is_main = self._public.get(export.definition) == export.path
        if tag == "function":
            yield functions.call(syntax, f"call_{name}", name, it, Generics())
        elif tag in ("constant", "static"):
            ty = it["type"]
            if tag == "static":
                ty = {"borrowed_ref": {"lifetime": None, "is_mutable": False, "type": ty}}
            yield functions.constant(syntax, f"read_{name}", f"&{name}" if tag == "static" else name, ty, Generics())
        elif tag == "type_alias" or (tag in ("struct", "enum") and not is_main):
            generics = syntax.generics(it["generics"])
            same = syntax.type(it["type"]) if tag == "type_alias" else self._names.of_type(export.definition) + generics.arguments()
            head = f"pub fn {self._names.fresh(f'{name}_is')}{generics.declaration()}(v: &{name}{generics.arguments()})"
            yield f"{head}{generics.where()} {{ types!(v: {same}); }}"
        elif tag == "struct":
            yield from filter(None, [data.struct(syntax, name, item)])
        elif tag == "enum":
            yield data.enum(syntax, name, item)
        elif tag == "trait" and is_main:
            yield from traits.definition(syntax, name, item)

    def _impl(self, syntax: Syntax, block: Json) -> None:
        try:
            ty = syntax.type(block["for"])
        except UnnameableError:
            return
        if block["trait"]:
            # An impl that names an `internal` trait or type is no promise.
            with suppress(UnnameableError):
                if found := traits.implemented(syntax, block):
                    self._bounds[found[0], found[1]].add(found[2])
            return
        named = replace(syntax, elided="'any").type(block["for"])
        syntax = replace(syntax, self_type=named)
        generics = syntax.generics(block["generics"]) + Generics(lifetimes=("'any",) if named != ty else ())
        for member in map(syntax.crate.item, block["items"]):
            tag, it = variant(member["inner"])
            name = f"{traits.stem(ty)}_{member['name']}"
            target = f"{ty if ty.isidentifier() else f'<{named}>'}::{member['name']}"
            if tag == "function":
                self._lines.append(functions.call(syntax, name, target, it, generics))
            else:
                self._lines.append(functions.constant(syntax, name, target, it["type"], generics))


def _has_members(crate: Crate, module: ItemPath) -> bool:
    return any(export.path[:-1] == module for export in crate.exports)


def _order(crate: Crate, block: Json) -> tuple[ItemPath, list[str]]:
    """Sorts impl blocks by name. Rustdoc's ids change from run to run."""
    types = [block["for"].get("resolved_path"), block["trait"]]
    path = tuple(part for ty in types if ty for part in crate.definition(ty["id"]) or ())
    return path, [crate.item(item_id)["name"] for item_id in block["items"]]


def main() -> None:
    """Writes one file for each Tidegate crate that `Cargo.toml` depends on, if it has anything new."""
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    dependencies = tomllib.loads((PACKAGE / "Cargo.toml").read_text(encoding="utf-8"))["dependencies"]
    names = [name.replace("-", "_") for name in dependencies if name.startswith("tidegate-")]
    release: dict[str, Crate] = {}
    crates = [Crate(Path(sys.argv[1]) / f"{name}.json", release) for name in names]
    directory = PACKAGE / "api" / sys.argv[2]
    directory.mkdir(exist_ok=True)
    older = [Baseline.parse(file.read_text(encoding="utf-8")) for file in PACKAGE.glob("api/**/*.in") if file.parent != directory]
    paths = {path for baseline in older for path in baseline.imports.values()}
    meanings = {baseline.meaning(check) for baseline in older for check in baseline.checks}
    for crate in crates:
        file = directory / f"{crate.name.removeprefix('tidegate_')}.in"
        added = Checks(crate, crates).baseline().without(paths, meanings)
        if added.imports:
            file.write_text(added.text(), encoding="utf-8")


if __name__ == "__main__":
    main()
