"""Generates the manual's references of settings, policies and commands from the binary's own schemas and help.

To renew the pages: python3 tests/guides/reference.py target/debug/tidegate
"""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Schema = dict[str, Any]

DIRECTORY = Path(__file__).resolve().parents[2] / "docs/reference"
RENEW = "cargo build && python3 tests/guides/reference.py target/debug/tidegate"
GLOBAL_OPTIONS = {"--lang <LANG>", "-h, --help", "-V, --version"}
# The bounds of an integer's type say nothing about a setting.
TYPE_MAXIMUM = {"int8": 2**7 - 1, "uint8": 2**8 - 1, "uint16": 2**16 - 1, "uint32": 2**32 - 1}


def output(binary: str, *arguments: str) -> str:
    """Runs without a terminal or the caller's environment, so that help is in English and is not wrapped."""
    command = [str(Path(binary).resolve()), *arguments]
    environment = {"COLUMNS": "100000"}
    return subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, check=True).stdout.decode()


def prose(text: str) -> str:
    """One line of Markdown that shows the text as it is, apart from its code spans."""
    parts = re.split(r"(`[^`]+`)", " ".join(text.split()))
    parts[::2] = [re.sub(r"[\\`*<\[~$&]|(?<!\w)_|_(?!\w)", r"\\\g<0>", part) for part in parts[::2]]
    return "".join(parts)


def table(header: list[str], rows: list[list[str]]) -> str:
    lines = ["| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |" for row in [header, *rows]]
    return "\n".join([lines[0], "|---" * len(header) + "|", *lines[1:]])


def link(label: str, heading: str) -> str:
    anchor = re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-")
    return f"[{label}](#{anchor})"


def page(title: str, source: str, parts: list[str]) -> str:
    notice = f"This page is generated from {source}. Do not edit it; renew it with\n`{RENEW}`."
    return "\n\n".join([f"# {title}", notice, *filter(None, parts)]) + "\n"


class Settings:
    """One section for each table of the configuration, named after the first key that holds it."""

    def __init__(self, root: Schema) -> None:
        self.root = root
        self.paths: dict[str, str] = {}

    def resolve(self, schema: Schema) -> Schema:
        """Follows references and drops null, which TOML lacks. The name of a definition becomes its `title`."""
        if "anyOf" in schema:
            present = [option for option in schema["anyOf"] if option != {"type": "null"}]
            return self.resolve(present[0]) if len(present) == 1 else {"type": [option["type"] for option in present]}
        if "$ref" in schema:
            name = schema["$ref"].removeprefix("#/$defs/")
            return {**self.resolve(self.root["$defs"][name]), "title": name}
        return schema

    def kind(self, schema: Schema, path: str, found: list[tuple[str, Schema]]) -> str:
        """Describes a type, and adds the tables that it is the first to mention to `found`."""
        schema = self.resolve(schema)
        if "properties" in schema:
            if schema["title"] not in self.paths:
                self.paths[schema["title"]] = path
                found.append((path, schema))
            return link("table", self.paths[schema["title"]])
        if "items" in schema:
            return f"list of {self.kind(schema['items'], path, found)}"
        if isinstance(schema.get("additionalProperties"), dict):
            return f"map of {self.kind(schema['additionalProperties'], f'{path}.NAME', found)}"
        if "oneOf" in schema:
            return "choice"
        names = schema.get("type", "any")
        name = names if isinstance(names, str) else " or ".join(name for name in names if name != "null")
        if "maximum" in schema and schema["maximum"] != TYPE_MAXIMUM.get(schema["format"]):
            return f"{name}, {schema['minimum']} to {schema['maximum']}"
        if "maxLength" in schema:
            return f"{name}, length {schema['minLength']} to {schema['maxLength']}"
        return f"{name}, from {schema['minimum']}" if schema.get("minimum", 0) > 0 else name

    def meaning(self, schema: Schema) -> str:
        inner = self.resolve(self.resolve(schema).get("items", schema))
        choices = [f"`{choice['const']}`: {prose(choice['description'])}" for choice in inner.get("oneOf", [])]
        text = schema.get("description") or inner.get("description", "")
        if choices and "description" in schema:
            # The first sentence about a choice's type repeats the key's description.
            text += " " + inner["description"].partition(". ")[2]
        return "<br>".join([prose(text), *choices])

    def default(self, schema: Schema) -> str:
        value = schema.get("default")
        if value in (None, [], {}) or (isinstance(value, dict) and "properties" in self.resolve(schema)):
            return ""
        return f"`{json.dumps(value, ensure_ascii=False)}`"

    def sections(self, path: str, schema: Schema) -> Iterator[str]:
        found: list[tuple[str, Schema]] = []
        rows = []
        for key, value in schema["properties"].items():
            kind = self.kind(value, f"{path}.{key}".lstrip("."), found)
            default = "required" if key in schema.get("required", []) else self.default(value)
            rows.append([f"`{key}`", kind, default, self.meaning(value)])
        yield f"## `{path}`" if path else "## Top level"
        yield prose(schema.get("description", ""))
        yield table(["Key", "Type", "Default", "Meaning"], rows)
        for child in found:
            yield from self.sections(*child)


def keys_page(binary: str, title: str, command: str, introduction: str) -> str:
    root = json.loads(output(binary, *command.split()))
    introduction += (
        "\nWrite a table as `[name]`, and each entry in a list of tables as `[[name]]`. "
        "A key without a default is empty or unset unless its meaning says otherwise."
    )
    return page(title, f"`tidegate {command}`", [introduction, *Settings(root).sections("", root)])


def settings(binary: str) -> str:
    about = "These are the keys of `tidegate.toml`; see [configuration](../operating/configuration.md) for how to use the file."
    return keys_page(binary, "Settings", "config schema", about)


def policy(binary: str) -> str:
    about = "These are the keys of a policy file; [routing policies](../guides/policy.md) has examples."
    return keys_page(binary, "Policy keys", "config schema --policy", about)


def entries(section: str) -> list[tuple[str, str]]:
    """The names and descriptions in a list of commands, arguments or options."""
    items = [re.split(r"\s{2,}", item.strip(), maxsplit=1) for item in re.split(r"\n(?= {2,6}\S)", section) if item.strip()]
    return [(item[0], "".join(item[1:])) for item in items]


def lines(text: str) -> str:
    return "<br>".join(prose(line) for line in text.splitlines() if line.strip())


def command_sections(binary: str, words: list[str]) -> Iterator[str]:
    name = " ".join(["tidegate", *words])
    about, rest = output(binary, *words, "--help").split("Usage: ", 1)
    usage, rest = rest.split("\n\n", 1)
    yield f"## `{name}`"
    yield from map(prose, about.split("\n\n"))
    yield "```text\n" + re.sub(r"\n +", "\n", usage) + "\n```"
    children = []
    for section in re.split(r"\n\n(?=\S)", rest):
        heading, _, body = section.partition("\n")
        if not (heading.endswith(":") and re.match(r" +[-<\[]| +[a-z-]+  ", body)):
            yield f"```text\n{section.strip()}\n```"
            continue
        rows = []
        for item, text in entries(body):
            if item == "help" or (words and item in GLOBAL_OPTIONS):
                continue
            is_command = item[0].isalpha()
            if is_command:
                children.append(item)
            rows.append([link(f"`{item}`", f"{name} {item}") if is_command else f"`{item}`", lines(text)])
        if rows:
            yield table([heading.removesuffix(":"), "Meaning"], rows)
    for child in children:
        yield from command_sections(binary, [*words, child])


def commands(binary: str) -> str:
    introduction = "The options of `tidegate` itself apply to every command, and are listed only once."
    return page("Commands", "every command's `--help`", [introduction, *command_sections(binary, [])])


PAGES = {"settings.md": settings, "policy.md": policy, "commands.md": commands}

if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    for file_name, generate in PAGES.items():
        (DIRECTORY / file_name).write_text(generate(sys.argv[1]), encoding="utf-8")
