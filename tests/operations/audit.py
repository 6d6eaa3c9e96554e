"""Asks the installation what an operator, a customer and an agent would ask, and records what the checks find."""

import itertools
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from datetime import date, timedelta
from functools import partial

import checks
from checks import Fault
from client import Client, Json, Refused
from desk import serve_regular_customer
from installation import Node
from ledger import Contact, Message
from tenant import Tenant
from waiting import PATIENCE_S, Stuck, poll, wait_for
from world import World

# For how long a green installation may ask a customer to retry, as during a change of leader.
GREEN_GRACE_S = 15.0


def audit(world: World) -> None:
    """Everything that must hold when no outage is going on."""
    wait_for("a green status", lambda: is_green(world))
    check_service(world)
    for tenant in world.tenants:
        contacts = tenant.ledger.kept_contacts()
        check_transcripts(world, tenant, PATIENCE_S)
        eventually(world, partial(history_faults, tenant, contacts))
        eventually(world, partial(report_faults, tenant, contacts))
        eventually(world, partial(search_faults, tenant))


def audit_during_outage(world: World) -> None:
    """Chats go on. What cannot be read now must say so."""
    check_service(world)
    for tenant in world.tenants:
        has_database = not world.installation.database or world.installation.database.server
        check_transcripts(world, tenant, PATIENCE_S if has_database else 0)
        if not has_database:
            message = tenant.ledger.kept_messages()[0]
            found = tenant.client().get(f"{tenant.path}/history?q={message.text}&{days()}")
            world.record([] if checks.admits_a_gap(found) else checks.search(tenant.ledger, message, found))
            report = tenant.client().get(f"{tenant.path}/reports/queues?{days()}")
            world.record([] if checks.admits_a_gap(report) else [Fault("report without a database", f"{report}")])


def wait_for_webhooks(world: World) -> None:
    """The traffic has stopped. This lasts until the last task has timed out, and so have those of any stale copy."""
    for tenant in world.tenants:
        eventually(world, partial(checks.deliveries, tenant.ledger, tenant.ledger.kept_contacts()))


def check_ledgers(world: World) -> None:
    """Needs no node, so it also follows a failed step."""
    for traffic in world.traffic:
        ledger = traffic.tenant.ledger
        world.record(checks.identifiers(ledger))
        world.record(checks.endings(ledger))
        for visit, refusal in traffic.refusals:
            # A visit that began before a loss may find its conversation gone.
            has_met_loss = any(visit.from_ms <= loss.to_ms <= visit.to_ms for loss in ledger.losses)
            if not has_met_loss and not checks.is_open_again(ledger, refusal.answer):
                world.record([Fault("customer refused", f"at {visit.to_ms}: {refusal}")])


def is_green(world: World) -> bool:
    installation = world.installation
    if not all(installation.is_ready(node) for node in installation.serving()):
        return False
    return not installation.is_cluster or installation.attempt("cluster", "status", at=installation.any_node()).returncode == 0


def check_service(world: World) -> None:
    """Every node serves every tenant, with the API token from the set-up."""
    serving = world.installation.serving()
    for tenant, node in itertools.product(world.tenants, serving):
        try:
            tenant.chat(tenant.client(node, GREEN_GRACE_S), tenant.unique("visitor"))
        except Refused as refusal:
            raise Stuck(f"{node.name} is ready, but does not serve tenant {tenant.number}: {refusal}") from refusal
    check_sessions(world)
    for tenant in world.tenants:
        try:
            serve_regular_customer(tenant, world.pick_node("the desk's node", serving))
        except (Stuck, OSError) as error:
            world.record([Fault("desk fails", f"tenant {tenant.number}: {error}")])


def check_sessions(world: World) -> None:
    """A web customer's session from one node is good at the others."""
    serving = world.installation.serving()
    for issuer in serving:
        token = world.installation.admin(issuer).insist("POST", "/v1/web/sessions", {"inbox": "shop"})["token"]
        for node in serving:
            world.record(session_faults(token, issuer, node))


def session_faults(token: str, issuer: Node, node: Node) -> Iterator[Fault]:
    try:
        Client(node.port, token).insist("GET", "/v1/web/conversations")
    except Refused as refusal:
        yield Fault("session refused", f"from {issuer.name}, at {node.name}: {refusal}")


def check_transcripts(world: World, tenant: Tenant, patience_s: float) -> None:
    """The first answer that claims to be whole is judged. With patience, one must come."""
    conversations: dict[str, list[Message]] = defaultdict(list)
    for message in list(tenant.ledger.messages):
        conversations[message.conversation].append(message)
    for conversation, messages in conversations.items():
        read = partial(tenant.client().get, f"{tenant.path}/conversations/{conversation}/messages?limit=1000")
        answer = poll(read, lambda answer: not checks.admits_a_gap(answer), patience_s)
        world.record(checks.transcript(tenant.ledger, conversation, messages, answer))
        if patience_s and checks.admits_a_gap(answer):
            raise Stuck(f"the transcript of {conversation} stays unavailable: {answer}")


def eventually(world: World, find: Callable[[], Iterable[Fault]]) -> None:
    """For what may lag behind. A pair that has already failed waits less."""
    world.record(poll(lambda: list(find()), lambda faults: not faults, 5 if world.faults else PATIENCE_S))


def history_faults(tenant: Tenant, contacts: list[Contact]) -> Iterable[Fault]:
    ends = tenant.ledger.distinct_events("contact.ended")
    rows: list[Json] = []
    after = ""
    while True:
        answer = tenant.client().get(f"{tenant.path}/history?limit=1000&{days()}{after}")
        if not answer.is_ok:
            return [Fault("no history", f"tenant {tenant.number}: {answer}")]
        rows += answer.body["contacts"]
        if not answer.body["next_cursor"]:
            return checks.history(tenant.ledger, contacts, ends, rows)
        after = f"&cursor={answer.body['next_cursor']}"


def report_faults(tenant: Tenant, contacts: list[Contact]) -> Iterable[Fault]:
    return checks.report(tenant.ledger, contacts, tenant.client().get(f"{tenant.path}/reports/queues?{days()}"))


def search_faults(tenant: Tenant) -> Iterator[Fault]:
    """The oldest messages include those that may be erased."""
    messages = tenant.ledger.kept_messages()
    for message in [*messages[:4], messages[len(messages) // 2]]:
        yield from checks.search(tenant.ledger, message, tenant.client().get(f"{tenant.path}/history?q={message.text}&{days()}"))


def days() -> str:
    return f"from={date.today() - timedelta(2)}&to={date.today() + timedelta(2)}"
