"""Plays each release's requests, validates the answers against its document, and compares the outcomes.

Arguments: the binary, a free SIP port, and `--own` to play only the release that the binary is.
docs/contributing/compatibility.md describes the `.requests` files.
"""

import json
import re
import sys
import time
from contextlib import ExitStack
from string import Template
from typing import Any

from releases import ADMIN, HERE, PATIENCE_S, RELEASES, UNPINNED, Node, document, document_of, serve, validate, validate_exchange

STEP = re.compile(r"(?:except (\w+) )?(?:as \$(\w+) )?([A-Z]+) (\S+)(.*?) -> (\d+)(.*)")


def matches(expected: Any, found: Any, names: dict[str, Any]) -> bool:
    """An object may have more fields. `">name"` stores a value. A list that begins with `"..."` may have more elements."""
    match expected:
        case dict():
            return isinstance(found, dict) and all(key in found and matches(expected[key], found[key], names) for key in expected)
        case ["...", *wanted] if isinstance(found, list):
            rest = iter(found)
            return all(any(matches(one, other, names) for other in rest) for one in wanted)
        case list() if isinstance(found, list) and len(found) == len(expected):
            return all(matches(one, other, names) for one, other in zip(expected, found, strict=True))
        case str() if expected.startswith(">"):
            names[expected[1:]] = found
            return found is not None
    return bool(expected == found)


def play_step(node: Node, commit: str, line: str, names: dict[str, Any]) -> None:
    step = STEP.fullmatch(line)
    assert step, "not a step"
    excepted, token, method, *parts = step.groups()
    if excepted == commit:
        return
    path, body, status, outcome = (Template(part).substitute(names) for part in parts)
    deadline = time.monotonic() + PATIENCE_S
    while True:
        response = node.send(method, path, json.loads(body or "null"), names[token] if token else ADMIN)
        validate_exchange(commit, response)
        if response.status_code == int(status) and matches(json.loads(outcome or "{}"), response.json(), names):
            return
        assert method == "GET" and time.monotonic() < deadline, f"got {response.status_code} {response.text}"
        time.sleep(0.05)


def play(node: Node, commit: str) -> None:
    """A release's requests include those of the releases before it."""
    commits = list(RELEASES)
    text = "".join((HERE / f"{one}.requests").read_text(encoding="utf-8") for one in commits[: commits.index(commit) + 1])
    lines = [line for line in re.sub(r"\n +", " ", text).splitlines() if line and not line.startswith("#")]
    # A report's default range, today, may end during the test.
    names = {"yesterday": time.strftime("%F", time.gmtime(time.time() - 86_400)), "node": node.base}
    with ExitStack() as call:
        for line in lines:
            try:
                if line == "CALL":
                    call.enter_context(node.call())
                elif line == "HANG UP":
                    call.close()
                else:
                    play_step(node, commit, line, names)
            except Exception as error:
                raise AssertionError(f"a program of {commit} breaks at: {line}") from error
    if schema := document(commit)["components"]["schemas"].get("Event"):
        for event in node.events():
            validate(commit, {"$ref": schema["discriminator"]["mapping"][event["type"]]}, event)
    print(f"{commit}: {len(lines)} steps")


def main(binary: str, sip_port: str, *flags: str) -> None:
    paths = document_of(binary)["paths"]
    commits = [commit for commit in RELEASES if "--own" not in flags or document(commit)["paths"] == paths]
    assert commits, f"{binary} is not a release"
    for commit in commits:
        with serve(binary, int(sip_port)) as node:
            if RELEASES[commit] != UNPINNED and "/v1/tokens/{id}/vocabulary" in paths:
                node.pin("config:ops", RELEASES[commit])
                node.pin("desk:1", RELEASES[commit])
            play(node, commit)


main(*sys.argv[1:])
