"""A platform team's first day, with a client from openapi-python-client. Arguments: the node's URL and an admin token.

Generated classes check little, so every JSON response and every event is also validated against the document.
"""

import importlib
import io
import json
import pkgutil
import re
import ssl
import sys
import threading
import time
import uuid
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

import httpx
import tidegate_client
from jsonschema import Draft202012Validator
from tidegate_client import AuthenticatedClient, models
from tidegate_client.api.access import create_token, draw_seat_token, list_tokens, read_audit, revoke_token, rotate_token
from tidegate_client.api.agents import put_agent
from tidegate_client.api.contacts import cancel_contact, create_contact, update_contact
from tidegate_client.api.history import report_queues
from tidegate_client.api.policies import put_policy, read_policy, validate_policy
from tidegate_client.api.queues import put_queue
from tidegate_client.api.seats import command_seat, read_seat
from tidegate_client.api.web import open_session, web_download, web_message, web_upload
from tidegate_client.api.webhooks import create_webhook, list_dead_letters, list_webhooks, rotate_webhook, test_webhook
from tidegate_client.types import File

BASE, ADMIN = sys.argv[1:]
DOCUMENT = json.loads(Path("openapi.json").read_text(encoding="utf-8"))
TENANT, SEAT = "1", "7"
ORDER = {"amount": 129.5, "items": ["茶壶"], "customer": {"vip": True}}
PATIENCE_S = 60


def validate(schema: dict[str, Any], value: object) -> None:
    Draft202012Validator({**schema, "components": DOCUMENT["components"]}).validate(value)


def check_response(response: httpx.Response) -> None:
    path = str(response.url).removeprefix(BASE).split("?")[0]
    item = next(item for route, item in DOCUMENT["paths"].items() if re.fullmatch(re.sub(r"{\w+}", "[^/]+", route), path))
    declared = item[response.request.method.lower()]["responses"][str(response.status_code)]
    if (kind := response.headers["content-type"]).endswith("json"):
        validate(declared["content"][kind]["schema"], json.loads(response.read()))


def connect(token: str) -> AuthenticatedClient:
    tls = ssl.create_default_context(cafile="certificate.pem")
    options = {"event_hooks": {"response": [check_response]}, "trust_env": False}
    return AuthenticatedClient(BASE, token, verify_ssl=tls, timeout=httpx.Timeout(PATIENCE_S), httpx_args=options)


def ok(result: Any) -> Any:
    assert result is not None and not isinstance(result, models.Problem), result
    return result


def key() -> str:
    return uuid.uuid4().hex


def parse_event(text: str | bytes) -> Any:
    raw = json.loads(text)
    reference = DOCUMENT["components"]["schemas"]["Event"]["discriminator"]["mapping"][raw["type"]]
    validate({"$ref": reference}, raw)
    event = getattr(models, reference.split("/")[-1]).from_dict(raw)
    assert not event.additional_properties and not event.data.additional_properties, f"undeclared fields in {event}"
    return event


def stream(client: AuthenticatedClient) -> Iterator[Any]:
    deadline = time.monotonic() + PATIENCE_S
    with client.get_httpx_client().stream("GET", f"/v1/tenants/{TENANT}/events?after=0") as response:
        for line in response.iter_lines():
            assert time.monotonic() < deadline, "the event did not come"
            if line.startswith("data:"):
                yield parse_event(line.removeprefix("data:"))


def route_a_task(admin: AuthenticatedClient) -> None:
    events = stream(admin)

    def wait_for(kind: type) -> Any:
        return next(event.data for event in events if isinstance(event, kind))

    step = models.QueueStep(name="trained", requires=models.QueueStepRequires.from_dict({"refunds": 1}))
    ok(put_queue.sync(TENANT, "refunds", client=admin, body=models.QueueDefinition(wrap_up="5min", step=[step])))
    skills, team = models.PutAgentSkills.from_dict({"refunds": 5}), models.PutAgentAttributes.from_dict({"team": "north"})
    profile = models.PutAgent(name="Ada", units=1, skills=skills, login="ada@shop.example", attributes=team)
    ok(put_agent.sync(TENANT, SEAT, client=admin, body=profile))
    agent = connect(ok(draw_seat_token.sync(TENANT, SEAT, client=admin, body=models.DrawSeatToken())).token)

    def command(body: Any) -> None:
        ok(command_seat.sync(TENANT, SEAT, client=agent, body=body, idempotency_key=key()))

    def submit(reference: str) -> str:
        attributes = models.CreateContactAttributes.from_dict(ORDER)
        body = models.CreateContact(account=1, customer="wei", queue="refunds", reference=reference, attributes=attributes)
        return ok(create_contact.sync(TENANT, client=admin, body=body, idempotency_key=key())).contact

    earlier, urgent = submit("order-1"), submit("order-2")
    ok(update_contact.sync(TENANT, urgent, client=admin, body=models.UpdateContact(class_="gold")))
    assert wait_for(models.ContactUpdatedEvent).class_ == "gold"

    command(models.SeatCommandPresence(act=models.SeatCommandPresenceAct.SIGN_IN))
    command(models.SeatCommandPresence(act=models.SeatCommandPresenceAct.READY))
    offer = wait_for(models.ContactOfferedEvent)
    assert (offer.contact, offer.reference, offer.attributes.to_dict()) == (urgent, "order-2", ORDER), offer
    ok(cancel_contact.sync(TENANT, earlier, client=admin, body=models.CancelContact(reason="duplicate"), idempotency_key=key()))
    assert ok(read_seat.sync(TENANT, SEAT, client=agent)).offers[0].offer == offer.offer
    command(models.SeatCommandAccept(offer=offer.offer))
    claim = wait_for(models.ContactAssignedEvent).claim
    command(models.SeatCommandSend(claim=claim, text="已退款"))
    command(models.SeatCommandEnd(claim=claim))
    command(models.SeatCommandWrapUp(claim=claim, code="refunded"))
    assert wait_for(models.ClaimDispositionEvent).code == "refunded"
    wait_for(models.ClaimReleasedEvent)

    # The history follows the log. The range is explicit because the default, today, may end during the test.
    deadline, since = time.monotonic() + PATIENCE_S, time.strftime("%F", time.gmtime(time.time() - 86_400))
    while not (report := ok(report_queues.sync(TENANT, client=admin, from_=since))).total.dispositions.to_dict():
        assert time.monotonic() < deadline, report
        time.sleep(0.05)
    rows = [(row.queue, row.answered, row.abandoned, row.dispositions.to_dict()) for row in report.rows]
    assert rows == [("refunds", 1, 0, {"refunded": 1})], report


def edit_the_policy(admin: AuthenticatedClient) -> None:
    before = read_policy.sync_detailed(TENANT, client=admin)
    source = models.PolicySource(text=ok(before.parsed) + "# 双十一\n")
    assert not ok(validate_policy.sync(TENANT, client=admin, body=models.PolicySource(text="name ="))).valid
    assert ok(put_policy.sync(TENANT, client=admin, body=source, if_match=before.headers["etag"])).activated
    assert put_policy.sync(TENANT, client=admin, body=source, if_match=before.headers["etag"]).type_ == "/problems/policy-changed"
    after = read_policy.sync_detailed(TENANT, client=connect(ADMIN).with_headers({"accept": "text/plain"}))
    assert after.parsed == source.text and after.headers["content-type"].startswith("text/plain")


def exchange_a_file(admin: AuthenticatedClient) -> None:
    customer = connect(ok(open_session.sync(client=admin, body=models.OpenSession(inbox="shop"))).token)
    # Larger than nginx's default limit.
    content = b"%PDF-1.7\n" + bytes(range(256)) * 5_000
    assert web_upload.sync(client=customer, body=File(io.BytesIO(content[:99])), media_type="image/png").status == 415
    stored = ok(web_upload.sync(client=customer, body=File(io.BytesIO(content)), name="发票.pdf", media_type="application/pdf"))
    assert (stored.name, stored.bytes_) == ("发票.pdf", len(content))
    ok(web_message.sync(client=customer, body=models.WebMessageFile(client_msg_id="1", file=stored.file)))
    assert ok(web_download.sync(stored.file, client=customer)).payload.read() == content


def manage_tokens(admin: AuthenticatedClient) -> None:
    made = ok(create_token.sync(client=admin, body=models.CreateStaffToken(name="crm", role=models.CreateStaffTokenRole.ADMIN)))
    rotated = ok(rotate_token.sync(made.id, client=connect(made.token), body=models.RotateToken()))
    assert made.id in [token.id for token in ok(list_tokens.sync(client=connect(rotated.token))).tokens]
    assert ok(revoke_token.sync(made.id, client=admin)).revoked_ms and not made.additional_properties
    assert "crm" in [record.actor.name for record in ok(read_audit.sync(client=admin, limit=1000)).records]


def receive_a_webhook(admin: AuthenticatedClient) -> None:
    received = []

    class Receiver(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            received.append((self.headers, self.rfile.read(int(self.headers["content-length"]))))
            self.send_response(204)
            self.end_headers()

    server = HTTPServer(("127.0.0.1", 0), Receiver)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    hook = ok(create_webhook.sync(TENANT, client=admin, body=models.CreateWebhook(url=f"http://127.0.0.1:{server.server_port}/")))
    assert hook.secret.startswith("whsec_") and not hook.additional_properties, hook
    assert ok(rotate_webhook.sync(TENANT, hook.id, client=admin)).secret != hook.secret
    assert len(ok(list_webhooks.sync(TENANT, client=admin)).webhooks[0].secrets) == 2
    assert ok(test_webhook.sync(TENANT, hook.id, client=admin)).delivered
    assert ok(list_dead_letters.sync(TENANT, hook.id, client=admin)).dead_letters == []
    headers = next(headers for headers, body in received if isinstance(parse_event(body), models.WebhookPingEvent))
    declared = DOCUMENT["webhooks"]["event"]["post"]
    assert headers["content-type"] in declared["requestBody"]["content"]
    assert all(header["name"] in headers for header in declared["parameters"])


def import_every_operation() -> None:
    modules = [importlib.import_module(one.name) for one in pkgutil.walk_packages(tidegate_client.__path__, "tidegate_client.")]
    assert sum(hasattr(module, "sync_detailed") for module in modules) == sum(map(len, DOCUMENT["paths"].values()))


import_every_operation()
for part in (route_a_task, edit_the_policy, exchange_a_file, manage_tokens, receive_a_webhook):
    part(connect(ADMIN))
