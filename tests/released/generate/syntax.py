"""Writes rustdoc's types, bounds and generics as Rust source."""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from names import Names
from rustdoc import Crate, Json, variant


def angled(parts: Iterable[str], prefix: str = "") -> str:
    """`<a, b>` after `prefix`, or nothing when there are no parts."""
    joined = ", ".join(parts)
    return f"{prefix}<{joined}>" if joined else ""


@dataclass(frozen=True)
class Generics:
    """Generic parameters: as declared, as passed on, and their `where` predicates."""

    lifetimes: tuple[str, ...] = ()
    declared: tuple[str, ...] = ()
    passed: tuple[str, ...] = ()
    predicates: tuple[str, ...] = ()

    def __add__(self, other: "Generics") -> "Generics":
        """The parameters of both."""
        return Generics(
            self.lifetimes + other.lifetimes,
            self.declared + other.declared,
            self.passed + other.passed,
            self.predicates + other.predicates,
        )

    def declaration(self) -> str:
        """What follows the name of a function or the keyword `impl`."""
        return angled(self.lifetimes + self.declared)

    def arguments(self) -> str:
        """What follows the name of a type or trait that has these parameters."""
        return angled((*(lifetime.split(":")[0] for lifetime in self.lifetimes), *self.passed))

    def turbofish(self) -> str:
        """What follows the name of a function in a call."""
        return angled(self.passed, "::")

    def where(self) -> str:
        """The `where` clause, with a leading space."""
        return f" where {', '.join(self.predicates)}" if self.predicates else ""


@dataclass(frozen=True)
class Syntax:
    """Writes the types of one crate."""

    crate: Crate
    names: Names
    # What `Self` and an elided lifetime stand for. The generated code is outside the block that gave them their meaning.
    self_type: str = "Self"
    elided: str | None = None

    def type(self, ty: Json) -> str:
        """Any type."""
        tag, it = variant(ty)
        match tag:
            case "resolved_path":
                return self.path(it)
            case "generic":
                return self.self_type if it == "Self" else str(it)
            case "primitive":
                return "!" if it == "never" else str(it)
            case "tuple":
                return f"({', '.join(map(self.type, it))}{',' if len(it) == 1 else ''})"
            case "slice":
                return f"[{self.type(it)}]"
            case "array":
                return f"[{self.type(it['type'])}; {it['len']}]"
            case "borrowed_ref":
                lifetime = self._lifetime(it["lifetime"] or "'_")
                prefix = ("" if lifetime == "'_" else f"{lifetime} ") + ("mut " if it["is_mutable"] else "")
                return f"&{prefix}{self._pointee(it['type'])}"
            case "raw_pointer":
                return f"*{'mut' if it['is_mutable'] else 'const'} {self._pointee(it['type'])}"
            case "impl_trait":
                return f"impl {self.bounds(it)}"
            case "dyn_trait":
                traits = [self._binder(one["generic_params"]) + self.path(one["trait"]) for one in it["traits"]]
                return "dyn " + " + ".join(traits + ([self._lifetime(it["lifetime"])] if it["lifetime"] else []))
            case "function_pointer":
                inputs = [ty for _, ty in it["sig"]["inputs"]]
                return f"{self._binder(it['generic_params'])}fn{self._call(inputs, it['sig']['output'])}"
            case "qualified_path":
                owner = self.type(it["self_type"])
                if it["trait"] and it["trait"]["path"]:
                    owner = f"<{owner} as {self.path(it['trait'])}>"
                return f"{owner}::{it['name']}{self._arguments(it['args'])}"
        raise NotImplementedError(ty)

    def path(self, path: Json, constraints: Iterable[str] = ()) -> str:
        """A named type or trait with its arguments, and further constraints such as `Item = u8`."""
        return self.names.of_type(self.crate.definition(path["id"])) + self._arguments(path["args"], constraints)

    def bounds(self, bounds: Json) -> str:
        """Bounds joined by `+`."""
        return " + ".join(map(self._bound, bounds))

    def generics(self, generics: Json) -> Generics:
        """Parameters and predicates, without defaults."""
        result = Generics()
        for param in generics["params"]:
            name, (tag, it) = param["name"], variant(param["kind"])
            if tag == "lifetime" and name != "'_":
                result += Generics(lifetimes=(_bounded(name, " + ".join(it["outlives"])),))
            elif tag == "const":
                result += Generics(declared=(f"const {name}: {self.type(it['type'])}",), passed=(name,))
            elif tag == "type" and not it["is_synthetic"]:
                result += Generics(declared=(_bounded(name, self.bounds(it["bounds"])),), passed=(name,))
        return result + Generics(predicates=tuple(map(self._predicate, generics["where_predicates"])))

    def _predicate(self, predicate: Json) -> str:
        tag, it = variant(predicate)
        if tag == "lifetime_predicate":
            return f"{it['lifetime']}: {' + '.join(it['outlives'])}"
        return f"{self._binder(it['generic_params'])}{self.type(it['type'])}: {self.bounds(it['bounds'])}"

    def _bound(self, bound: Json) -> str:
        tag, it = variant(bound)
        if tag == "outlives":
            return self._lifetime(it)
        if tag == "use":
            return f"use<{', '.join(self._lifetime(variant(captured)[1]) for captured in it)}>"
        return self._binder(it["generic_params"]) + ("?" if it["modifier"] == "maybe" else "") + self.path(it["trait"])

    def _arguments(self, arguments: Json, constraints: Iterable[str] = ()) -> str:
        if arguments is None:
            return angled(constraints)
        tag, it = variant(arguments)
        if tag == "parenthesized":
            return self._call(it["inputs"], it["output"])
        return angled([*map(self._argument, it["args"]), *map(self._constraint, it["constraints"]), *constraints])

    def _argument(self, argument: Json) -> str:
        tag, it = variant(argument)
        if tag == "const":
            return str(it["value"] or it["expr"])
        return self._lifetime(it) if tag == "lifetime" else self.type(it)

    def _constraint(self, constraint: Json) -> str:
        tag, it = variant(constraint["binding"])
        return str(constraint["name"]) + (f" = {self._argument(it)}" if tag == "equality" else f": {self.bounds(it)}")

    def _call(self, inputs: Json, output: Json) -> str:
        # `Fn(&T) -> &U` has elision rules of its own.
        inner = replace(self, elided=None)
        return f"({', '.join(map(inner.type, inputs))})" + (f" -> {inner.type(output)}" if output else "")

    def _pointee(self, ty: Json) -> str:
        text = self.type(ty)
        return f"({text})" if text.startswith(("dyn ", "impl ")) and " + " in text else text

    def _lifetime(self, name: str) -> str:
        return self.elided if name == "'_" and self.elided else name

    @staticmethod
    def _binder(params: Json) -> str:
        return f"for{angled(param['name'] for param in params)} " if params else ""


def _bounded(name: str, bounds: str) -> str:
    return f"{name}: {bounds}" if bounds else name
