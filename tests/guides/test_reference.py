"""The generated references say what the binary says."""

import os

import pytest
import reference


@pytest.mark.parametrize("name", reference.PAGES)
def test_the_page_is_up_to_date(name: str) -> None:
    committed = (reference.DIRECTORY / name).read_text(encoding="utf-8")
    generated = reference.PAGES[name](os.environ["TIDEGATE_BINARY"])
    assert committed.split("\n") == generated.split("\n"), f"docs/reference/{name} is out of date; run: {reference.RENEW}"


def test_markup_in_a_description_is_shown_as_text() -> None:
    cell = reference.prose("<a> or *b*|[c],\n  _d_ in snake_case: `<e>|*`")
    assert reference.table(["A"], [[cell]]).splitlines()[-1] == r"| \<a> or \*b\*\|\[c], \_d\_ in snake_case: `<e>\|*` |"
