"""Follows one page of the manual, and knows which of its blocks are still to be used."""

import re
import shlex

import manual


class Reader:
    def __init__(self, page, home, shell):
        self.page, self.home, self.sh, self.unused = page, home, shell.run, manual.inputs(page)

    def take(self, excerpt=""):
        """The text of the first unused block that contains the excerpt."""
        block = next((block for block in self.unused if excerpt in block.text), None)
        assert block, f"{self.page} has no unused block with {excerpt!r}"
        self.unused.remove(block)
        return block.text

    def run(self, excerpt=""):
        """Runs a block. After `$ `, each command must print the lines below it; `[…]` stands for lines left out."""
        text = self.take(excerpt)
        if not text.startswith("$ "):
            return self.sh(text)
        outputs = []
        for part in f"\n{text}".replace("\\\n", "").split("\n$ ")[1:]:
            command, *shown = part.splitlines()
            outputs.append(self.sh(command))
            rest = iter(outputs[-1].splitlines())
            for line in filter(lambda line: line != "[…]", shown):
                assert line in rest, f"{outputs[-1]}\nlacks, in its place,\n{line}"
        return "".join(outputs)

    def append(self, path, text):
        self.sh(f"printf %s {shlex.quote(text)} >>{path}")

    def prepend(self, path, text):
        self.sh(f"printf %s {shlex.quote(text + self.sh(f'cat {path}'))} >{path}")

    def until(self, command):
        """Repeats a command until it succeeds."""
        return self.sh(f"attempts=0; until ({command}); do ((++attempts < 600)); sleep 0.2; done")

    def copy_examples(self):
        self.sh(f"cp -r {shlex.quote(str(manual.ROOT / 'examples'))} .")

    def follow(self, page, last):
        """Runs another page's `sh` blocks, up to the one that contains `last`."""
        scripts = [block.text for block in manual.blocks(page) if block.kind == "sh"]
        return self.sh("".join(scripts[: [last in script for script in scripts].index(True) + 1]))

    def checked_by(self, test, kind):
        """Leaves the blocks of one kind to a test file that reads this page itself."""
        name = re.sub(r"\.zh$", "", self.page).split("/")[-1]
        assert f"{name}.md" in (manual.ROOT / test).read_text(), f"{test} does not read {self.page}"
        self.unused = [block for block in self.unused if block.kind != kind]
