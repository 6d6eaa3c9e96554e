"""Checks of traits: that types keep their impls, and that users can still call and implement our traits."""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace

import functions
from names import UnnameableError
from rustdoc import Json, variant
from syntax import Generics, Syntax, angled

# Unstable, hidden or not usable as a bound.
IGNORED = {"StructuralPartialEq", "TrivialClone", "Freeze", "UnsafeUnpin", "Drop", "ComposeSchema"}
# Of the traits that the compiler infers, these are promised.
AUTO_TRAITS = {"Send", "Sync"}


def implemented(syntax: Syntax, block: Json) -> tuple[Generics, str, str] | None:
    """The generics, type and bound that an `impl Trait for Type` block establishes."""
    definition = syntax.crate.definition(block["trait"]["id"])
    trait = definition[-1] if definition else ""
    if trait in IGNORED or (block["is_synthetic"] and trait not in AUTO_TRAITS):
        return None
    ty = syntax.type(block["for"])
    syntax = replace(syntax, self_type=ty)
    generics = syntax.generics(block["generics"])
    if block["is_synthetic"]:
        # An inferred impl leaves out the bounds that the type itself declares.
        _, declared = variant(syntax.crate.item(block["for"]["resolved_path"]["id"])["inner"])
        generics = syntax.generics(declared["generics"]) + Generics(predicates=generics.predicates)
    if trait == "Deserialize" and generics == Generics(lifetimes=("'de",)) and "'" not in ty:
        return Generics(), ty, "serde::de::DeserializeOwned"
    types = []
    for member in map(syntax.crate.item, block["items"]):
        associated = member["inner"].get("assoc_type")
        if associated and not associated["generics"]["params"]:
            with suppress(UnnameableError):
                types.append(f"{member['name']} = {syntax.type(associated['type'])}")
    return generics, ty, syntax.path(block["trait"], types)


def satisfies(syntax: Syntax, generics: Generics, ty: str, bounds: str) -> str:
    """Compiles when `ty` meets `bounds` for all arguments that `generics` allows."""
    if generics == Generics() and not any(mark in ty + bounds for mark in "'&"):
        return f"implements!({ty}: {bounds});"
    # A `where` clause may not elide lifetimes.
    ty, bounds = (text.replace("'_", "'any").replace("&", "&'any ").replace("&'any '", "&'") for text in (ty, bounds))
    generics += Generics(lifetimes=("'any",) if "'any" in ty + bounds else ())
    needed = generics + Generics(predicates=(f"{ty}: {bounds}",))
    return (
        f"pub fn {syntax.names.fresh(f'{stem(ty)}_impl')}{generics.declaration()}(){generics.where()} "
        f"{{ fn need{needed.declaration()}(){needed.where()} {{}} need{generics.turbofish()}() }}"
    )


def stem(ty: str) -> str:
    """An identifier that says which type a check is about."""
    return "".join(filter(str.isidentifier, ty.split("<", maxsplit=1)[0])) or "type"


def definition(syntax: Syntax, name: str, item: Json) -> Iterator[str]:
    """Uses a trait as a bound and as an object, calls its methods, and implements it."""
    trait = item["inner"]["trait"]
    members = [syntax.crate.item(item_id) for item_id in trait["items"]]
    yield from _use(replace(syntax, self_type="This"), name, trait, members)
    required = [member for member in members if not _has_default(member)]
    yield _implement(syntax, name, trait, required)
    if required != members:
        yield _implement(syntax, name, trait, members)


def _use(syntax: Syntax, name: str, trait: Json, members: list[Json]) -> Iterator[str]:
    own = syntax.generics(trait["generics"])
    bound = name + own.arguments()
    generics = own + Generics(declared=(f"This: {bound}",), passed=("This",))
    if trait["bounds"]:
        yield satisfies(syntax, generics, "This", syntax.bounds(trait["bounds"]))
    associated, object_generics = [], own
    for member in members:
        (tag, it), target = variant(member["inner"]), f"<This as {bound}>::{member['name']}"
        if tag == "function":
            yield functions.call(syntax, f"{name}_{member['name']}", target, it, generics)
        elif tag == "assoc_const":
            yield functions.constant(syntax, f"{name}_{member['name']}", target, it["type"], generics)
        else:
            associated.append(f"{member['name']} = Any{member['name']}")
            object_generics += _any_type(syntax, member)
            if it["bounds"]:
                yield satisfies(syntax, generics, target, syntax.bounds(it["bounds"]))
    if trait["is_dyn_compatible"]:
        arguments = angled([*own.passed, *associated])
        head = f"pub fn {syntax.names.fresh(f'{name}_object')}{object_generics.declaration()}"
        yield f"{head}(_: &dyn {name}{arguments}){own.where()} {{}}"


def _implement(syntax: Syntax, name: str, trait: Json, members: list[Json]) -> str:
    """Implements `members` for a type about which nothing is known but the released supertraits."""
    own = syntax.generics(trait["generics"])
    unknown = Generics(declared=("Unknown",), passed=("Unknown",))
    body = []
    for member in members:
        tag, it = variant(member["inner"])
        if tag == "function":
            body.append(_method(syntax, member["name"], it))
        elif tag == "assoc_const":
            body.append(f"const {member['name']}: {syntax.type(it['type'])} = panic!();")
        else:
            unknown += _any_type(syntax, member)
            body.append(f"type {member['name']} = Any{member['name']};")
    supertraits = (f"Self: {syntax.bounds(trait['bounds'])}",) if trait["bounds"] else ()
    generics = own + unknown + Generics(predicates=supertraits)
    user = syntax.names.fresh(f"{name}_user")
    head = f"impl{generics.declaration()} {name}{own.arguments()} for {user}<({', '.join(unknown.passed)},)>{generics.where()}"
    return "\n  ".join([f"pub struct {user}<T>(pub T); {head} {{", *body]) + " }"


def _any_type(syntax: Syntax, associated: Json) -> Generics:
    """A parameter that stands for any choice of an associated type."""
    name = f"Any{associated['name']}"
    return Generics(declared=(f"{name}: {syntax.bounds(associated['inner']['assoc_type']['bounds'])}",), passed=(name,))


def _method(syntax: Syntax, name: str, function: Json) -> str:
    generics, output = syntax.generics(function["generics"]), function["sig"]["output"]
    inputs = ", ".join(f"{'self' if n == 'self' else '_'}: {syntax.type(ty)}" for n, ty in function["sig"]["inputs"])
    result = f" -> {syntax.type(output)}" if output else ""
    keyword = "async fn" if function["header"]["is_async"] else "fn"
    body = "async { panic!() }" if result.startswith(" -> impl Future<") else "panic!()"
    return f"{keyword} {name}{generics.declaration()}({inputs}){result}{generics.where()} {{ {body} }}"


def _has_default(member: Json) -> bool:
    tag, it = variant(member["inner"])
    return bool(it[{"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[tag]])
