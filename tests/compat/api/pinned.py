"""Clients generated for each release read a call's transcript, and pins last. Arguments: the binary and a free SIP port."""

import importlib
import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

from releases import ADMIN, RELEASES, UNPINNED, Node, document, serve, until, validate_exchange

READS = [f"/v1/tenants/{{tenant}}/conversations/{{conversation}}/{name}" for name in ("messages", "transcript")]


def generate(commit: str, directory: Path) -> None:
    """Only the two operations and their schemas, unchanged: the whole client takes far longer."""
    whole = document(commit)
    schemas: dict[str, Any] = {}
    part = {"openapi": whole["openapi"], "info": whole["info"], "paths": {path: whole["paths"][path] for path in READS}}
    part["components"] = whole["components"] | {"schemas": schemas}
    while missing := set(re.findall(r"#/components/schemas/(\w+)", json.dumps(part))) - set(schemas):
        schemas.update({name: whole["components"]["schemas"][name] for name in sorted(missing)})
    (directory / "openapi.json").write_text(json.dumps(part))
    (directory / "c.yml").write_text("post_hooks: []")
    arguments = f"generate --path openapi.json --meta none --config c.yml --output-path client_{commit}".split()
    subprocess.run([Path(sys.executable).with_name("openapi-python-client"), *arguments], cwd=directory, check=True)


def kinds(node: Node, commit: str, token: str, conversation: str) -> set[str]:
    """The kinds of item that the release's client reads."""
    package = importlib.import_module(f"client_{commit}")
    client = package.AuthenticatedClient(node.base, token, httpx_args={"trust_env": False})
    operations = [importlib.import_module(f"client_{commit}.api.messages.read_{name}") for name in ("messages", "transcript")]
    pages = [operation.sync("1", conversation, client=client).items for operation in operations]
    assert all(row.n == n for page in pages for n, row in enumerate(page, 1))
    return {row.item.value for page in pages for row in page}


def take_a_call(node: Node) -> str:
    node.ok("PUT", "~/agents/7", {"name": "Ada", "skills": {"sales": 8}})
    for act in ("sign_in", "ready"):
        node.ok("POST", "~/seats/7/commands", {"act": act})
    with node.call():
        offer = until(lambda: node.ok("GET", "~/seats/7")["offers"])[0]
        node.ok("POST", "~/seats/7/commands", {"act": "accept", "offer": offer["offer"]})
    until(lambda: '"call_record"' in node.send("GET", "~/history?items=true").text)
    return str(offer["conversation"])


def new_token(node: Node, creator: str = ADMIN) -> Any:
    return node.ok("POST", "/v1/tokens", {"name": "crm", "role": "admin", "tenant": 1}, creator)


def generated_clients_read_the_call(node: Node, call: str) -> None:
    assert "call_record" in kinds(node, "d714a788", ADMIN, call)
    made = new_token(node)
    try:
        kinds(node, "101e0dad", made["token"], call)
        raise AssertionError("the call has nothing that needs a pin")
    except ValueError as error:
        assert "'call_record' is not a valid RowKind" in str(error)
    node.pin(made["id"], "0.2")
    assert {"call", "other"} <= kinds(node, "101e0dad", made["token"], call)
    child = new_token(node, made["token"])
    rotated = node.ok("POST", f"/v1/tokens/{made['id']}/rotate", {})
    node.kill()
    node.start()
    for token in (child, rotated):
        assert token["vocabulary"] == "0.2" and "other" in kinds(node, "101e0dad", token["token"], call)
    node.pin(made["id"], UNPINNED)
    for secret in (ADMIN, rotated["token"]):
        assert "call_record" in kinds(node, "d714a788", secret, call)


def every_list_is_pinned(node: Node, call: str) -> None:
    task = node.ok("POST", "~/contacts", {"account": 1, "start_in_ms": 3_600_000})["contact"]
    for commit, vocabulary in RELEASES.items():
        made = new_token(node)
        token = made["token"]
        node.pin(made["id"], vocabulary)
        is_pinned = vocabulary != UNPINNED
        paths = ["~/contacts", "~/conversations", f"~/conversations/{call}/transcript"]
        for path in paths + ([] if vocabulary == "0.1" else ["~/history?items=true"]):
            validate_exchange(commit, node.send("GET", path, token=token).raise_for_status())
        assert node.ok("GET", f"~/contacts/{task}", token=token)["state"] == ("waiting" if is_pinned else "scheduled")
        assert ("tidegate.contact.scheduled.v1" in {event["type"] for event in node.events(token)}) != is_pinned
        types = node.ok("POST", "~/webhooks", {"url": f"{node.base}/hook", "paused": True}, token)["types"]
        assert ("contact.ended" in types) == is_pinned and "contact.scheduled" not in types, types
    desk = node.ok("POST", "~/seats/7/token", {})["token"]
    assert '"call_record"' in node.send("GET", "/v1/desk/contacts", token=desk).text
    node.pin("desk:1", "0.2")
    validate_exchange("101e0dad", node.send("GET", "/v1/desk/contacts", token=desk).raise_for_status())


def only_tokens_within_reach_are_pinned(node: Node) -> None:
    node.ok("PUT", "/v1/tenants/2", {"size": "small"})
    owner = new_token(node)["token"]
    viewer = node.ok("POST", "/v1/tokens", {"name": "wall", "role": "viewer"})
    for token, target, vocabulary, status in [
        (owner, "desk:1", "0.2", 200),
        (owner, "desk:2", "0.2", 404),
        (owner, "config:ops", "0.2", 404),
        (owner, viewer["id"], "0.2", 404),
        (viewer["token"], viewer["id"], "0.2", 403),
        (ADMIN, "config:nobody", "0.2", 404),
        (ADMIN, "desk:3", "0.2", 404),
        (ADMIN, viewer["id"], "0.9", 422),
    ]:
        response = node.send("PUT", f"/v1/tokens/{target}/vocabulary", {"vocabulary": vocabulary}, token)
        assert response.status_code == status, (target, response.text)


def main(binary: str, sip_port: str) -> None:
    with serve(binary, int(sip_port)) as node:
        for commit in ("101e0dad", "d714a788"):
            generate(commit, node.directory)
        sys.path.append(str(node.directory))
        call = take_a_call(node)
        generated_clients_read_the_call(node, call)
        every_list_is_pinned(node, call)
        only_tokens_within_reach_are_pinned(node)


main(*sys.argv[1:])
