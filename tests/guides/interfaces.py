"""Turns a tree's generated references into facts, and finds those that a program of an earlier tree would miss.

A fact is a subject and a statement about it. A plain fact is a promise, and must stay. A statement that starts with `!` is a
burden on the program, such as a required field: it may go, but a subject that was there may not gain one. Prose and numeric limits
are ignored.
"""

import json
import re

EXISTS = "exists"


class Schemas:
    """Adds the facts of the schemas in one document, with one subject for each field. Renaming a definition changes nothing."""

    def __init__(self, document, facts):
        self.document = document
        self.facts = facts

    def resolve(self, value):
        if "$ref" not in value:
            return value
        found = self.document
        for name in value["$ref"].split("/")[1:]:
            found = found[name]
        return found

    def add(self, subject, schema, is_input, is_alone=True, references=()):
        """`is_alone` is false if other variants share the subject, because this one's required fields do not bind them."""
        if not isinstance(schema, dict):
            return
        self.facts.add((subject, EXISTS))
        self.facts.update((subject, statement) for statement in statements(schema, is_input))
        if "$ref" in schema and schema["$ref"] not in references:
            self.add(subject, self.resolve(schema), is_input, is_alone, (*references, schema["$ref"]))
        for name in schema.get("required", []) if is_alone else []:
            self.facts.add((subject, f"!requires {name}") if is_input else (f"{subject}.{name}", "always"))
        parts = [(f".{name}", field) for name, field in schema.get("properties", {}).items()]
        parts += [("[]", schema.get("items")), (".*", schema.get("additionalProperties"))]
        parts += [("", part) for part in schema.get("allOf", [])]
        for suffix, part in parts:
            self.add(subject + suffix, part, is_input, is_alone, references)
        variants = schema.get("oneOf", []) + schema.get("anyOf", [])
        objects = sum("properties" in self.resolve(variant) for variant in variants)
        for variant in variants:
            self.add(subject, variant, is_input, is_alone and objects < 2, references)


def statements(schema, is_input):
    values = schema.get("enum", []) + ([schema["const"]] if "const" in schema else [])
    for value in values:
        yield f"= {value}"
        if not is_input:
            # A generated client refuses a value that it does not know.
            yield f"!may be {value}"
    kinds = schema.get("type", [])
    for kind in [kinds] if isinstance(kinds, str) else kinds:
        yield "!may be null" if kind == "null" and not is_input else kind
        if is_input and kind == "number":
            yield "integer"
    if "default" in schema and not isinstance(schema["default"], dict):
        yield f"default {json.dumps(schema['default'])}"


def routes(document):
    facts = set()
    schemas = Schemas(document, facts)
    for path, item in document["paths"].items():
        for method, operation in item.items():
            if "responses" in operation:
                add_operation(schemas, f"{method.upper()} {path}", operation)
    return facts


def add_operation(schemas, route, operation):
    schemas.facts.update([(route, EXISTS), (route, f"id {operation['operationId']}")])
    for parameter in map(schemas.resolve, operation.get("parameters", [])):
        name = f"{parameter['in']} {parameter['name']}"
        schemas.add(f"{route} {name}", parameter["schema"], is_input=True)
        if parameter.get("required"):
            schemas.facts.add((route, f"!requires {name}"))
    body = schemas.resolve(operation.get("requestBody", {}))
    if body.get("required"):
        schemas.facts.add((route, "!requires a body"))
    for content in body.get("content", {}).values():
        schemas.add(f"{route} body", content.get("schema"), is_input=True)
    for status, response in operation["responses"].items():
        for media_type, content in schemas.resolve(response).get("content", {}).items():
            # Every error has the same body.
            subject = "problem" if media_type == "application/problem+json" else f"{route} {status}"
            schemas.add(subject, content.get("schema"), is_input=False)


def rows(page):
    """The cells of each table row that starts with a name in code, with the heading above it."""
    heading = ""
    for line in page.read_text().splitlines():
        if line.startswith("## "):
            heading = line[3:].strip("`")
        elif re.match(r"\| \[?`", line):
            yield heading, [cell.strip() for cell in re.split(r"(?<!\\)\|", line)[1:]]


def name_in(cell):
    return cell.split("`")[1]


def commands(page):
    for command, [cell, meaning, *_] in rows(page):
        # The name of a flag's value is only for people, and so is that of an argument.
        names = re.findall(r"(?<![\w<-])--?\w[\w-]*", name_in(cell)) or [re.sub(r"^[<\[].*", "ARGUMENT", name_in(cell))]
        for name in names:
            yield f"{command} {name}", EXISTS
            for label, values in re.findall(r"\[(default|env|possible values): ([^\]]*)\]", meaning):
                yield from ((f"{command} {name}", f"{label} {value}") for value in values.split(", "))


def policy_keys(page):
    for table, [cell, _, default, meaning, *_] in rows(page):
        key = f"policy {table}.{name_in(cell)}"
        yield key, EXISTS
        yield from ((key, f"= {choice}") for choice in re.findall(r"<br>`([^`]+)`: ", meaning))
        if default:
            yield key, "!required" if default == "required" else f"default {default}"


def metrics(page):
    for _, [cell, kind, labels, *_] in rows(page):
        yield from ((f"metric {name_in(cell)}", statement) for statement in [EXISTS, kind, *re.findall(r"\w+", labels)])


def problems(page):
    for _, [cell, status, *_] in rows(page):
        yield from ((f"problem {name_in(cell)}", statement) for statement in [EXISTS, status])


def facts_of(root):
    docs = root / "docs"
    facts = routes(json.loads((docs / "api/openapi.json").read_text()))
    configuration = json.loads((docs / "config.schema.json").read_text())
    Schemas(configuration, facts).add("configuration", configuration, is_input=True)
    for name, read in {"commands": commands, "policy": policy_keys, "metrics": metrics, "problems": problems}.items():
        found = set(read(docs / f"reference/{name}.md"))
        assert found, f"{name}.md has no rows"
        facts |= found
    return facts


def breaks(released, today):
    """One line for each thing that a program of the release would find broken."""
    found = set()
    for subject, statement in released - today:
        if (subject, EXISTS) not in today:
            found.add(f"{subject}: gone")
        elif not statement.startswith("!"):
            found.add(f"{subject}: lost {statement}")
    for subject, statement in today - released:
        if statement.startswith("!") and (subject, EXISTS) in released:
            found.add(f"{subject}: now {statement[1:]}")
    return sorted(found)
