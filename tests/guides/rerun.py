"""A plugin for the last release's guide tests: it selects the pages in `TIDEGATE_PAGES`, and runs their transcripts too."""

import os
import shlex

import manual
import release
from reader import Reader


def pytest_collection_modifyitems(items):
    pages = os.environ["TIDEGATE_PAGES"].split()

    def is_selected(item):
        return hasattr(item, "callspec") and item.callspec.params.get("reader", "").removesuffix(".zh") in pages

    items[:] = filter(is_selected, items)


def run_here(reader, _test, kind):
    """The release left these blocks to a Rust test, which now reads today's page."""
    blocks = [block for block in reader.unused if block.kind == kind]
    reader.unused = [block for block in reader.unused if block.kind != kind]
    if kind == "console" and reader.page.removesuffix(".zh") in os.environ["TIDEGATE_TRANSCRIPTS"].split():
        reader.sh("cd $(mktemp -d -p $HOME)")
        reader.copy_examples()
        # The pages name examples without their directory, and a stopped node's data.
        log = shlex.quote(str(manual.ROOT / "tests/golden/v1/node"))
        reader.sh(f"cp examples/intervals/*.csv examples/scenarios/* .; cp -rT {log} node; gunzip node/*.gz")
        for block in blocks:
            reader.sh("\n".join(release.commands(block.text)).replace("/var/lib/tidegate", "node"))
        reader.sh("cd")


Reader.checked_by = run_here
