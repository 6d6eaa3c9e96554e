"""A generated file as imports and checks, so that a new release can leave out what an older one has."""

import re
from collections import defaultdict
from dataclasses import dataclass

from rustdoc import ItemPath

HEAD = "// Generated from the release by generate/main.py. If this fails to compile, restore the item that it uses."
IMPORT = re.compile(r"^pub use ::(.+)::\{(.+)\};\n", re.MULTILINE)
# A name that may be imported: a type or constant, or a function that is called. What follows `::` is a member.
NAME = re.compile(r"(?<![\w'])(?<!::)(?:\w*[A-Z]\w*|\w+(?=\(|::<))")
# The names that a check gives to its own wrapper or implementing type.
OWN_NAME = re.compile(r"^pub (const )?fn \w+|\b\w+_user(?:_\d+)?(?=<)")


def split_checks(text: str) -> list[str]:
    """Splits source into checks. An indented line continues the check before it."""
    return [check for check in re.split(r"\n(?! )", text) if check and not check.startswith("//")]


@dataclass(frozen=True)
class Baseline:
    """The content of one generated file."""

    imports: dict[str, ItemPath]
    checks: list[str]

    @classmethod
    def parse(cls, text: str) -> "Baseline":
        """Reads what `text` wrote."""
        imports = {}
        for module, names in IMPORT.findall(text):
            for name in names.split(", "):
                original, _, alias = name.partition(" as ")
                imports[alias or original] = (*module.split("::"), original)
        return cls(imports, split_checks(IMPORT.sub("", text)))

    def meaning(self, check: str) -> str:
        """The check with full paths. Equal text proves nothing, because a short name may stand for another item in another file."""
        return NAME.sub(lambda name: "::".join(self.imports.get(name[0], (name[0],))), OWN_NAME.sub(r"\1_", check))

    def without(self, paths: set[ItemPath], meanings: set[str]) -> "Baseline":
        """The checks that have none of these meanings, with the imports that they use and those that are not among `paths`."""
        checks = [check for check in self.checks if self.meaning(check) not in meanings]
        used = {word for check in checks for word in re.findall(r"\w+", check)}
        return Baseline({name: path for name, path in self.imports.items() if name in used or path not in paths}, checks)

    def text(self) -> str:
        """The file's content, with one `use` line per module."""
        modules = defaultdict(list)
        for local, (*module, name) in sorted(self.imports.items(), key=lambda entry: entry[1]):
            modules["::".join(module)].append(name if name == local else f"{name} as {local}")
        uses = [f"pub use ::{module}::{{{', '.join(names)}}};" for module, names in sorted(modules.items())]
        return "\n".join([HEAD, *uses, *self.checks]) + "\n"
