"""No closed list in a response grows, and no new one appears. Argument: the binary.

A closed list is an `enum`, a `const`, the variants of a `oneOf` or `anyOf`, a field's types, or the fields of a closed object.
"""

import json
import sys
from collections import defaultdict
from typing import Any

from releases import RELEASES, UNPINNED, document, document_of

# For each field of each response: what it may be, by kind of list.
Lists = dict[str, dict[str, set[str]]]
PROBLEM = {"$ref": "#/components/schemas/Problem"}


def closed_lists(api: Any, withheld: dict[str, list[str]]) -> Lists:
    found: Lists = defaultdict(lambda: defaultdict(set))

    def resolve(schema: Any) -> Any:
        return api["components"]["schemas"][schema["$ref"].split("/")[-1]] if "$ref" in schema else schema

    def walk(subject: str, schema: Any, names: tuple[str, ...]) -> None:
        if not isinstance(schema, dict):
            return
        lists = found[subject]
        name = schema.get("$ref", "").split("/")[-1]
        if name and name in names:
            return
        names = (*names, name)
        schema = resolve(schema)
        hidden = withheld.get(name, [])
        values = [schema["const"]] if "const" in schema else schema.get("enum", [])
        types = schema.get("type", [])
        lists["value"].update(json.dumps(value) for value in values if value not in hidden)
        lists["type"].update([types] if isinstance(types, str) else types)
        if not values and "string" in types:
            lists["type"].add("any string")
        if schema.get("additionalProperties") is False:
            lists["field"].update(schema.get("properties", {}))
        for field, part in schema.get("properties", {}).items():
            walk(f"{subject}.{field}", part, names)
        for part in [schema.get("items"), *schema.get("prefixItems", [])]:
            walk(f"{subject}[]", part, names)
        walk(f"{subject}.*", schema.get("additionalProperties"), names)
        for part in schema.get("allOf", []):
            walk(subject, part, names)
        tags = {reference: tag for tag, reference in schema.get("discriminator", {}).get("mapping", {}).items()}
        variants = [one for one in schema.get("oneOf", []) + schema.get("anyOf", []) if tags.get(one.get("$ref")) not in hidden]
        objects = [variant for variant in variants if "properties" in resolve(variant)]
        for variant in variants:
            if len(objects) > 1 and variant in objects:
                label = tags.get(variant.get("$ref"), str(objects.index(variant)))
                lists["variant"].add(label)
                walk(f"{subject}{{{label}}}", variant, names)
            else:
                walk(subject, variant, names)

    messages = {f"webhook {name}": item["post"]["requestBody"] for name, item in api.get("webhooks", {}).items()}
    for path, item in api["paths"].items():
        for method, operation in item.items():
            messages |= {f"{method} {path} {status}": response for status, response in operation["responses"].items()}
    for subject, message in messages.items():
        for media_type, body in message.get("content", {}).items():
            if body.get("schema") != PROBLEM:
                walk(f"{subject} {media_type}", body.get("schema"), ())
            elif "problem" not in found:
                walk("problem", PROBLEM, ())
    return found


def grown(released: Lists, now: Lists) -> list[str]:
    return [
        f"{subject}: new {kind} {added}"
        for subject, lists in released.items()
        for kind, before in lists.items()
        for added in sorted(now.get(subject, {}).get(kind, set()) - before)
        if before
    ]


def newly_closed(released: Lists, now: Lists) -> list[str]:
    """A released list may be used again, since it cannot grow."""
    return [
        f"{subject}: a new list must be open"
        for kind in ("value", "variant", "field")
        for known in [{frozenset(lists[kind]) for lists in released.values()}]
        for subject, lists in now.items()
        if lists[kind] and frozenset(lists[kind]) not in known
    ]


def planted_breaks_fail_and_additions_pass() -> None:
    variant: Any = {"properties": {}}
    fields = {"a": {"type": "string", "enum": ["x"]}, "b": {"oneOf": [variant, {**variant, "title": "2"}]}}

    def lists(change: Any) -> Lists:
        response = {"content": {"json": {"schema": {"properties": fields | change}}}}
        return closed_lists({"paths": {"/": {"get": {"responses": {"200": response}}}}}, {})

    for change, expected in [
        ({"a": {"type": "string", "enum": ["x", "y"]}}, 'a: new value "y"'),
        ({"a": {"type": "string"}}, "a: new type any string"),
        ({"a": {"type": ["string", "null"], "enum": ["x"]}}, "a: new type null"),
        ({"b": {"oneOf": [{**variant, "title": title} for title in "123"]}}, "b: new variant 2"),
        ({"c": {"items": {"enum": ["z"]}}}, "c[]: a new list must be open"),
        ({"c": {"type": "string"}, "d": fields["a"]}, None),
    ]:
        breaks = grown(lists({}), lists(change)) or newly_closed(lists({}), lists(change))
        assert breaks == ([f"get / 200 json.{expected}"] if expected else []), breaks


def main(binary: str) -> None:
    today = document_of(binary)
    breaks = []
    for commit, vocabulary in RELEASES.items():
        withheld = {} if vocabulary == UNPINNED else today.get("x-vocabularies", {}).get(vocabulary, {})
        released = closed_lists(document(commit), {})
        now = closed_lists(today, withheld)
        breaks += [f"{commit}: {line}" for line in grown(released, now)]
        assert closed_lists(document(commit), withheld) == released, f"a pin withholds a value that {commit} had"
    breaks += newly_closed(released, now)
    assert not breaks, "Put new values in a new field of plain strings (docs/contributing/compatibility.md):\n" + "\n".join(breaks)


planted_breaks_fail_and_additions_pass()
main(sys.argv[1])
