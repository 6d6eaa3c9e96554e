"""Checks of structs and enums: patterns that name every public field and variant."""

from dataclasses import replace

from rustdoc import Json, variant
from syntax import Syntax


def struct(syntax: Syntax, name: str, item: Json) -> str | None:
    """Destructures a struct. Without `..`, that compiles exactly when callers can construct it from these fields."""
    kind = item["inner"]["struct"]["kind"]
    if kind == "unit" and _is_exhaustive(item):
        return f"const _: {name} = {name};"
    generics = syntax.generics(item["inner"]["struct"]["generics"])
    ty = name + generics.arguments()
    pattern, check = _fields(replace(syntax, self_type=ty), name, kind, item)
    if pattern == f"{name} {{ .. }}":
        return None
    head = f"pub fn {syntax.names.fresh(f'{name}_fields')}{generics.declaration()}(v: &{ty}){generics.where()}"
    return f"{head} {{ let {pattern} = v; {check} }}"


def enum(syntax: Syntax, name: str, item: Json) -> str:
    """Matches every variant, with a wildcard only where callers needed one, and checks the results of `as`."""
    inner = item["inner"]["enum"]
    generics = syntax.generics(inner["generics"])
    ty = name + generics.arguments()
    variants = [syntax.crate.item(item_id) for item_id in inner["variants"]]
    plain, arms = [], []
    for one in variants:
        path = f"{name}::{one['name']}"
        pattern, check = _fields(replace(syntax, self_type=ty), path, one["inner"]["variant"]["kind"], one)
        if check:
            arms.append(f"\n  {pattern} => {{ {check} }}")
        else:
            plain.append(pattern)
    is_closed = _is_exhaustive(item) and not inner["has_stripped_variants"]
    rest = (f" {' | '.join(plain)} => {{}}" if plain else "") + ("" if is_closed else " _ => {}")
    head = f"pub fn {syntax.names.fresh(f'{name}_variants')}{generics.declaration()}(v: &{ty}){generics.where()}"
    lines = [f"{head} {{ match {'v' if variants else '*v'} {{{''.join(arms)}{rest} }} }}"]
    if is_closed and variants and all(one["inner"]["variant"]["kind"] == "plain" for one in variants):
        lines.append(_discriminants(name, variants))
    return "\n".join(lines)


def _discriminants(name: str, variants: list[Json]) -> str:
    value, pairs = -1, []
    for one in variants:
        explicit = one["inner"]["variant"]["discriminant"]
        value = int(explicit["value"]) if explicit else value + 1
        pairs.append(f"{one['name']} = {value}")
    return f"discriminants!({name}: {', '.join(pairs)});"


def _fields(syntax: Syntax, path: str, kind: Json, item: Json) -> tuple[str, str]:
    """A pattern that binds the public fields, and a statement that checks their types."""
    tag, it = variant(kind)
    if it is None:
        return (path if _is_exhaustive(item) else f"{path} {{ .. }}"), ""
    ids, has_private = (it, None in it) if tag == "tuple" else (it["fields"], it["has_stripped_fields"])
    fields = [syntax.crate.item(item_id) for item_id in ids if item_id is not None]
    is_open = has_private or not _is_exhaustive(item)
    bindings = [f"f{field['name']}" if tag == "tuple" else field["name"] for field in fields]
    # A binding shadows an imported function of the same name, which is harmless.
    types = ", ".join(f"{b}: {syntax.type(f['inner']['struct_field'])}" for b, f in zip(bindings, fields, strict=True))
    if tag == "tuple" and not is_open:
        pattern = f"{path}({', '.join(bindings)})"
    else:
        parts = [f"{binding[1:]}: {binding}" for binding in bindings] if tag == "tuple" else bindings
        pattern = f"{path} {{ {', '.join(parts + ['..'] * is_open)} }}"
    return pattern, f"types!({types});" if types else ""


def _is_exhaustive(item: Json) -> bool:
    return "non_exhaustive" not in item["attrs"]
