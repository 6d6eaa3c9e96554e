"""Gives each item a short name in the generated file, imported from a path that users can write."""

from collections import defaultdict
from collections.abc import Iterable
from itertools import chain, count

from rustdoc import Crate, ItemPath

TYPE_KINDS = {"struct", "enum", "union", "trait", "type_alias"}

# Rustdoc gives the defining module of a foreign item, which is often private. The longest matching prefix maps it to a
# public module. Otherwise an item of the standard library is in its top-level module, and any other in its crate's root.
PUBLIC_MODULES = {
    "axum::extract": "axum::extract",
    "axum_core::extract": "axum::extract",
    "axum_core::response": "axum::response",
    "core::sync::atomic": "std::sync::atomic",
    "futures_core::future": "futures_util::future",
    "http": "axum::http",
    "http::request::Builder": "axum::http::request",
    "http::response::Parts": "axum::http::response",
    "hyper::body": "hyper::body",
    "jiff::civil": "jiff::civil",
    "jiff::tz": "jiff::tz",
    "opentelemetry::trace": "opentelemetry::trace",
    "prost::encoding": "prost::encoding",
    "quinn_proto": "quinn",
    "rustls_pki_types": "rustls::pki_types",
    "serde_core": "serde",
    "serde_core::de::DeserializeOwned": "serde::de",
    "tokio::io": "tokio::io",
    "tokio::runtime": "tokio::runtime",
    "tokio::sync": "tokio::sync",
    "tokio::sync::mpsc": "tokio::sync::mpsc",
    "tokio::sync::watch": "tokio::sync::watch",
    "tokio::time": "tokio::time",
    "toml::ser": "toml::ser",
    "utoipa::openapi": "utoipa::openapi",
    "utoipa::openapi::path::ParameterIn": "utoipa::openapi::path",
}


class UnnameableError(Exception):
    """Code outside the crate cannot write this type."""


def public_paths(crates: Iterable[Crate]) -> dict[ItemPath, ItemPath]:
    """Maps each definition of a type or trait to its main public path: in its own crate, and as short as possible."""
    found = defaultdict(list)
    for crate in crates:
        for export in crate.exports:
            if export.item and export.kind in TYPE_KINDS:
                found[export.definition].append(export.path)
        found.update({path: [path] for path in crate.from_hidden.values()})
    return {definition: min(paths, key=lambda path: (len(path), path)) for definition, paths in found.items()}


def _foreign_path(definition: ItemPath) -> ItemPath:
    for length in range(len(definition), 0, -1):
        if module := PUBLIC_MODULES.get("::".join(definition[:length])):
            return (*module.split("::"), definition[-1])
    if definition[0] in ("core", "alloc", "std"):
        return ("std", definition[1], definition[-1])
    return (definition[0], definition[-1])


class Names:
    """The names in one generated file."""

    def __init__(self, public: dict[ItemPath, ItemPath]) -> None:
        self._public = public
        self._imports: dict[ItemPath, str] = {}
        self._taken: set[str] = set()

    def of_type(self, definition: ItemPath | None) -> str:
        """The name of the type or trait that is defined at `definition`."""
        if definition in self._public:
            return self.of_path(self._public[definition])
        if definition is None or definition[0].startswith("tidegate"):
            raise UnnameableError("::".join(definition or ("a private type",)))
        return self.of_path(_foreign_path(definition))

    def of_path(self, path: ItemPath) -> str:
        """The name under which `path` is imported."""
        if path not in self._imports:
            # Single letters are left to parameters.
            free = len(path[-1]) > 1 and path[-1] not in self._taken
            self._imports[path] = self.fresh(path[-1] if free else f"{path[-2]}_{path[-1]}")
        return self._imports[path]

    def fresh(self, name: str) -> str:
        """`name`, or a variation of it that is not yet taken."""
        candidates = chain([name], (f"{name}_{number}" for number in count(2)))
        free = next(candidate for candidate in candidates if candidate not in self._taken)
        self._taken.add(free)
        return free

    def imports(self) -> dict[str, ItemPath]:
        """The path behind each imported name."""
        return {local: path for path, local in self._imports.items()}
