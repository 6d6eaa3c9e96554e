"""A platform's merchant from creation to deletion, with a client from openapi-python-client.

Each line of input names a step, and is echoed when that is done. `peers.json` has the nodes, the admin token and the addresses of
the mail server, WeChat and the phones; it is read again for each step.
"""

import itertools
import json
import sys
import time
import uuid
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tidegate_client import AuthenticatedClient, models
from tidegate_client.api.agents import put_agent
from tidegate_client.api.policies import put_policy
from tidegate_client.api.resources import list_resources, put_resource, remove_resource, test_resource
from tidegate_client.api.seats import command_seat, read_seat
from tidegate_client.api.tenants import delete_tenant, put_tenant, read_tenant_deletion

MERCHANT, NEIGHBOUR, SEAT = "7", "8", "1"
# An offer must outlast the start of the step that answers it.
POLICY = """
name = "merchant"
default_queue = "people"
default_class = "normal"
skills = ["ai"]
class = [{ name = "normal" }]
queue = [
  { name = "people", offer_timeout = "10min", wrap_up = "0s", step = [{ name = "all", who = "not ai" }] },
  { name = "bot", step = [{ name = "all", who = "ai" }] },
]
"""


def call(operation: Any, *path: str, **more: Any) -> Any:
    """Each request goes to the next node. One that a node is not ready for is repeated."""

    def attempt() -> Any:
        response = operation.sync_detailed(*path, client=next(turns), **more)
        return None if response.status_code in (404, 503) else response

    response = until(f"{operation.__name__} {path}", attempt)
    assert response.status_code < 300, response.content
    return response.parsed


def until(what: str, ask: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + 60
    while not (found := ask()):
        assert time.monotonic() < deadline, what
        time.sleep(0.05)
    return found


def line(number: str, phone: str) -> dict[str, Any]:
    settings = {"numbers": [number], "trunk": [{"addresses": ["127.0.0.1"]}], "phone": [{"seat": 1, "address": phone}]}
    return {"settings": settings}


def resources() -> dict[tuple[str, str], dict[str, Any]]:
    return {
        ("inbox", "acme"): {"settings": {}},
        ("inbox", "acme-bot"): {"settings": {"queue": "bot"}},
        ("email", "support"): PEERS["mailbox"],
        ("wechat", "service"): PEERS["wechat"],
        ("voice", "hotline"): line("15550100", PEERS["phone"]),
        ("ai", "helper"): {"settings": {"faq": ["faq.toml"], "people": "people"}, "files": {"faq.toml": {"text": PEERS["faq"]}}},
    }


def save(tenant: str, drafts: dict[tuple[str, str], dict[str, Any]]) -> None:
    """Returns once every node has them in force."""
    saved = [call(put_resource, tenant, *key, body=models.ResourceDraft.from_dict(draft)) for key, draft in drafts.items()]
    wanted = {(one.etag, None) for one in saved}
    for node in NODES:
        until("the change", lambda at=node: wanted == {(one.etag, one.error) for one in listed(tenant, at)})


def listed(tenant: str, node: AuthenticatedClient) -> list[Any]:
    return list_resources.sync(tenant, client=node).resources


def command(tenant: str, body: Any) -> None:
    call(command_seat, tenant, SEAT, body=body, idempotency_key=uuid.uuid4().hex)


def open_tenant(tenant: str) -> None:
    call(put_tenant, tenant, body=models.PutTenant(size=models.PutTenantSize.SMALL))
    call(put_policy, tenant, body=models.PolicySource(text=POLICY))
    call(put_agent, tenant, SEAT, body=models.PutAgent(name="Ada", units=1))
    for act in (models.SeatCommandPresenceAct.SIGN_IN, models.SeatCommandPresenceAct.READY):
        command(tenant, models.SeatCommandPresence(act=act))


def create() -> None:
    open_tenant(NEIGHBOUR)
    save(NEIGHBOUR, {("voice", "neighbour"): line("15550199", PEERS["neighbour_phone"])})
    open_tenant(MERCHANT)
    for key in [("email", "support"), ("wechat", "service"), ("ai", "helper")]:
        tried = call(test_resource, MERCHANT, *key, body=models.ResourceDraft.from_dict(resources()[key]))
        assert tried.ok and len(tried.steps) > 1, tried
    save(MERCHANT, resources())


def claim() -> str:
    return until("a claim", lambda: call(read_seat, MERCHANT, SEAT).claims)[0].claim


def answer() -> None:
    offer = until("an offer", lambda: call(read_seat, MERCHANT, SEAT).offers)[0].offer
    command(MERCHANT, models.SeatCommandAccept(offer=offer))
    command(MERCHANT, models.SeatCommandSend(claim=claim(), text="On its way"))
    end()


def end() -> None:
    command(MERCHANT, models.SeatCommandEnd(claim=claim()))


def change() -> None:
    drafts = {key: {"settings": draft["settings"]} for key, draft in resources().items()}
    drafts["inbox", "acme"]["settings"]["origins"] = ["https://acme.example"]
    drafts["inbox", "acme-bot"]["settings"]["face"] = {"title": {"en": "Ask Acme"}}
    drafts["email", "support"]["settings"]["signature"] = "Yours, Acme"
    drafts["wechat", "service"]["settings"]["per_second"] = 5
    drafts["voice", "hotline"]["settings"]["numbers"] = ["15550101"]
    drafts["ai", "helper"]["files"] = {"faq.toml": {"text": PEERS["faq"].replace("30 pounds", "45 pounds")}}
    save(MERCHANT, drafts)


def remove() -> None:
    for key in resources():
        call(remove_resource, MERCHANT, *key)
    for node in NODES:
        until("the removal", lambda at=node: not listed(MERCHANT, at))


def again() -> None:
    save(MERCHANT, resources())


def delete() -> None:
    call(delete_tenant, MERCHANT)


def deleted() -> None:
    for _ in NODES:
        until("the deletion", lambda: call(read_tenant_deletion, MERCHANT).state == "deleted")


STEPS = {step.__name__: step for step in (create, answer, end, change, remove, again, delete, deleted)}
for wanted in sys.stdin:
    PEERS = json.loads(Path("peers.json").read_text(encoding="utf-8"))
    NODES = [AuthenticatedClient(base, PEERS["token"], httpx_args={"trust_env": False}) for base in PEERS["nodes"]]
    turns = itertools.cycle(NODES)
    STEPS[wanted.strip()]()
    print(wanted.strip(), flush=True)
