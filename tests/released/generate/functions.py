"""Checks of functions and constants: a wrapper with the released signature that calls the original."""

from dataclasses import replace
from string import ascii_lowercase

from names import UnnameableError
from rustdoc import Json
from syntax import Generics, Syntax

# Async functions whose future was not `Send` in the release, by the name of their wrapper.
NOT_SEND: set[str] = {"Drill_play"}


def call(syntax: Syntax, name: str, target: str, function: Json, outer: Generics) -> str:
    """Calls `target`. `outer` holds the generics of the impl block or trait around it."""
    header, inputs, output = function["header"], function["sig"]["inputs"], function["sig"]["output"]
    if header["is_unsafe"]:
        raise NotImplementedError(f"{target} is unsafe, and the checks may not call it")
    own = syntax.generics(function["generics"])
    generics = outer + own
    types = [syntax.type(ty) for _, ty in inputs]
    try:
        result, prefix, suffix = syntax.type(output) if output else "", "", ""
    except UnnameableError:
        output, result, prefix, suffix = None, "", "let _ = ", ";"
    # A method's result borrows from `&self`. The wrapper has no `self`, so it names that lifetime.
    if output and inputs and inputs[0][0] == "self" and (receiver := inputs[0][1].get("borrowed_ref")):
        lifetime = receiver["lifetime"] or "'this"
        borrowing = replace(syntax, elided=lifetime)
        if borrowing.type(output) != result:
            types[0], result = borrowing.type(inputs[0][1]), borrowing.type(output)
            generics += Generics(lifetimes=() if receiver["lifetime"] else (lifetime,))
    if header["is_async"]:
        is_generic = generics.passed or any("impl " in ty for ty in types)
        future, send = (syntax.names.of_path(path) for path in [("std", "future", "Future"), ("std", "marker", "Send")])
        result = f"impl {future}<Output = {result or '()'}>" + ("" if is_generic or name in NOT_SEND else f" + {send}")
    letters = ascii_lowercase[: len(types)]
    parameters = ", ".join(f"{letter}: {ty}" for letter, ty in zip(letters, types, strict=True))
    return (
        f"pub {'const ' if header['is_const'] else ''}fn {syntax.names.fresh(name)}{generics.declaration()}({parameters})"
        f"{f' -> {result}' if result else ''}{generics.where()} "
        f"{{ {prefix}{target}{own.turbofish()}({', '.join(letters)}){suffix} }}"
    )


def constant(syntax: Syntax, name: str, target: str, ty: Json, outer: Generics) -> str:
    """Reads the constant `target`."""
    result = replace(syntax, elided="'static").type(ty)
    return f"pub const fn {syntax.names.fresh(name)}{outer.declaration()}() -> {result}{outer.where()} {{ {target} }}"
