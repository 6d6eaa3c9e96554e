"""The guides for platform teams."""

import pytest


@pytest.mark.page("guides/tasks")
def test_tasks(reader):
    print(reader.sh("mkdir /var/lib/tidegate; ip -br a; ps ax"))
    reader.follow("start/platform", "TOKEN=")
    assert "order withdrawn" in reader.run("api POST contacts")
