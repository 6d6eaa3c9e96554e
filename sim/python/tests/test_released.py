"""Released names, signatures and defaults stay. The baselines have the format of tests/compat/facts.rs."""

import dataclasses
import inspect
import os
import re
from inspect import Parameter

import pytest
import tidegate


def parameters(name, function):
    facts = {name: {"callable"}}
    for place, parameter in enumerate(inspect.signature(function).parameters.values(), 1):
        own = facts[f"{name}({parameter.name})"] = set()
        if parameter.kind in (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD):
            own.add(parameter.kind.description)
            continue
        if parameter.kind != Parameter.KEYWORD_ONLY:
            own.add(f"position {place}")
        if parameter.kind != Parameter.POSITIONAL_ONLY:
            own.add("keyword")
        if parameter.default is Parameter.empty:
            facts[name].add(f"!requires {parameter.name}")
        else:
            own.add(f"default {parameter.default!r}")
    return facts


def describe(name, item):
    if inspect.isfunction(item):
        return parameters(name, item)
    if not inspect.isclass(item):
        return {name: {f"value of type {type(item).__name__}"}}
    facts = parameters(name, item) if dataclasses.is_dataclass(item) else {name: set()}
    facts[name] |= {f"subclass of {base.__name__}" for base in item.__mro__[1:]}
    if dataclasses.is_dataclass(item):
        facts[name] |= {f"attribute {field.name}" for field in dataclasses.fields(item)}
    facts[name] |= {f"attribute {member}" for member in vars(item) if not member.startswith("_")}
    for member, method in vars(item).items():
        if inspect.isfunction(method) and not member.startswith("_"):
            facts |= parameters(f"{name}.{member}", method)
    return facts


def breaks(now, released):
    found = []
    for subject, before in sorted(released.items()):
        if subject not in now:
            found.append(f"{subject}: gone")
            continue
        found += [f"{subject}: lost `{fact}`" for fact in sorted(before - now[subject]) if not fact.startswith("!")]
        found += [f"{subject}: now {fact[1:]}" for fact in sorted(now[subject] - before) if fact.startswith("!")]
    return found


def test_released_names_signatures_and_defaults_stay(root):
    now = {}
    for name in tidegate.__all__:
        now |= describe(name, getattr(tidegate, name))
    releases = re.search(r"const RELEASES.* = (.*);", (root / "tests/compat/facts.rs").read_text(encoding="utf-8"))[1]
    baselines = [root / "tests/compat/released" / release / "python.tsv" for release in re.findall(r'"(\w+)"', releases)]
    assert baselines
    if "TIDEGATE_RECORD_RELEASE" in os.environ and not baselines[-1].exists():
        lines = ["\t".join([subject, *sorted(facts)]) + "\n" for subject, facts in sorted(now.items())]
        baselines[-1].write_text("".join(lines), encoding="utf-8")
    for baseline in baselines:
        rows = [line.split("\t") for line in baseline.read_text(encoding="utf-8").splitlines()]
        assert rows, f"{baseline} is empty"
        assert breaks(now, {subject: set(facts) for subject, *facts in rows}) == [], "see docs/contributing/compatibility.md"


@pytest.mark.parametrize(
    ("changed", "expected"),
    [
        (lambda table, *, weeks=7: None, ["f(days): gone"]),
        (lambda table, *, days=14: None, ["f(days): lost `default 7`"]),
        (lambda *, table, days=7: None, ["f(table): lost `position 1`"]),
        (lambda table, /, *, days=7: None, ["f(table): lost `keyword`"]),
        (lambda table, *, zone, days=7: None, ["f: now requires zone"]),
        (lambda table=None, days=7, *, zone="UTC": None, []),
    ],
)
def test_planted_breaks_fail_and_additions_pass(changed, expected):
    assert breaks(describe("f", changed), describe("f", lambda table, *, days=7: None)) == expected
