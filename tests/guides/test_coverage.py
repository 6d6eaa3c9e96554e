"""No guide has commands or configuration without a test that follows it."""

import importlib
from pathlib import Path

import manual


def test_every_page_with_a_block_is_followed():
    modules = [importlib.import_module(path.stem) for path in Path(__file__).parent.glob("test_*.py")]
    tests = [value for module in modules for name, value in vars(module).items() if name.startswith("test_")]
    followed = {page for test in tests for mark in getattr(test, "pytestmark", []) if mark.name == "page" for page in mark.args}
    docs = manual.ROOT / "docs"
    paths = [path for section in ["guides", "operating", "reference"] for path in (docs / section).rglob("*.md")]
    pages = [str(path.relative_to(docs).with_suffix("")) for path in paths]
    assert {page.removesuffix(".zh") for page in pages if manual.inputs(page)} == followed
