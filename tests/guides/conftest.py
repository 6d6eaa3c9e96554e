"""A test marked `page(NAME)` follows that page from an empty directory, and fails unless it has used every block."""

import manual
import pytest
from reader import Reader
from shell import Shell, isolate_network


def pytest_configure(config):
    config.addinivalue_line("markers", "page(*names): the pages under docs/ that the test follows, one at a time")
    config.addinivalue_line("markers", "nightly: too slow for every commit")


def pytest_generate_tests(metafunc):
    if marker := metafunc.definition.get_closest_marker("page"):
        translations = [f"{page}.zh" for page in marker.args if manual.translation_differs(page)]
        metafunc.parametrize("reader", [*marker.args, *translations], indirect=True)


@pytest.fixture
def reader(request, tmp_path, tmp_path_factory):
    isolate_network()
    shell = Shell(tmp_path, tmp_path_factory.mktemp("shell"))
    yield Reader(request.param, tmp_path, shell)
    shell.close()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    yield
    if followed := item.funcargs.get("reader"):
        assert not followed.unused, f"{followed.page}: no use of the blocks at lines {[block.line for block in followed.unused]}"
