"""A plugin for the last release's guide tests: it selects the pages in `TIDEGATE_PAGES`, and runs their transcripts too."""

import os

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
        for block in blocks:
            reader.sh("\n".join(release.commands(block.text)))
        reader.sh("cd")


Reader.checked_by = run_here
