"""Compares a tenant's ledger with what the installation answers. Nothing here does I/O."""

from collections.abc import Iterator
from dataclasses import dataclass

from client import Answer, Json
from ledger import Contact, Event, Ledger, Message, Period

# An event's time is that of its input, which becomes durable a little later.
COMMIT_MS = 1_000


@dataclass(frozen=True)
class Fault:
    kind: str
    evidence: str


def admits_a_gap(answer: Answer) -> bool:
    """Whether an answer says that it is not the whole truth."""
    is_behind = answer.body.get("current") is False or answer.body.get("indexing")
    return answer.says_retry or bool(is_behind) or any(item.get("unavailable") for item in answer.body.get("items", []))


def transcript(ledger: Ledger, conversation: str, expected: list[Message], answer: Answer) -> Iterator[Fault]:
    """`expected` was acknowledged before the transcript was asked for."""
    if answer.says_retry:
        return
    items = answer.body.get("items", [])
    numbers = [item["n"] for item in items]
    if numbers != list(range(1, len(items) + 1)):
        yield Fault("gap in a transcript", f"{conversation} has the items {numbers}")
    texts = [item["text"] for item in items if item.get("text")]
    if len(texts) != len(set(texts)):
        yield Fault("message repeated", f"{conversation} has {texts}")
    for message in expected:
        item: Json = next((item for item in items if item["n"] == message.n), {})
        if message.customer in ledger.erased_customers:
            if message.text in texts:
                yield Fault("erased message readable", f"{message}")
        elif item.get("item") == "from_customer" and not item.get("text") and not item.get("unavailable"):
            yield Fault("message empty", f"{message} reads {item}")
        elif item.get("text") != message.text and not item.get("unavailable") and not ledger.may_have_lost(message.written):
            yield Fault("message lost", f"{message} reads {item or answer}")


def identifiers(ledger: Ledger) -> Iterator[Fault]:
    """No loss excuses these: whoever holds an id from before a restore must never reach something else with it."""
    events: dict[str, Event] = {}
    for event in ledger.events:
        if events.setdefault(event.webhook_id, event) != event:
            yield Fault("webhook-id reused", f"{events[event.webhook_id]} and {event}")
    uses = [(contact.id, contact.conversation) for contact in ledger.contacts]
    uses += [(str(event.contact), str(event.conversation)) for event in ledger.distinct_events("contact.began")]
    conversations: dict[str, str] = {}
    for contact, conversation in uses:
        if conversations.setdefault(contact, conversation) != conversation:
            yield Fault("contact id reused", f"{contact} is in {conversations[contact]} and in {conversation}")


def endings(ledger: Ledger) -> Iterator[Fault]:
    """A contact ends again only if a loss has undone its end. Otherwise its tenant runs in two places."""
    ends: dict[tuple[str | None, str | None], Event] = {}
    for event in ledger.distinct_events("contact.ended"):
        earlier = ends.get((event.contact, event.conversation))
        if earlier and not may_be_undone(ledger, earlier):
            yield Fault("contact ended twice", f"{earlier} and {event}")
        ends[event.contact, event.conversation] = event


def deliveries(ledger: Ledger, expected: list[Contact]) -> Iterator[Fault]:
    began = {(event.contact, event.conversation) for event in ledger.distinct_events("contact.began")}
    ended = {(event.contact, event.conversation) for event in ledger.distinct_events("contact.ended")}
    for contact in expected:
        if (contact.id, contact.conversation) not in began:
            yield Fault("webhook missing", f"no contact.began for {contact}")
        elif contact.is_task and (contact.id, contact.conversation) not in ended:
            yield Fault("webhook missing", f"no contact.ended for {contact}, which has a timeout")


def history(ledger: Ledger, expected: list[Contact], ends: list[Event], rows: list[Json]) -> Iterator[Fault]:
    """`expected` and `ends` were known before the rows were asked for."""
    stored = {(row["contact"], row["conversation"]): row for row in rows}
    for contact in expected:
        if (contact.id, contact.conversation) not in stored:
            yield Fault("contact not in the history", f"{contact}")
    for event in ends:
        row = stored.get((event.contact, event.conversation), {})
        end = (row.get("ended_ms"), row.get("exit"))
        if end != (event.at_ms, event.exit) and not may_be_undone(ledger, event):
            yield Fault("end differs from the history", f"{event}, but the history has {end}")


def report(ledger: Ledger, expected: list[Contact], answer: Answer) -> Iterator[Fault]:
    if not answer.is_ok:
        yield Fault("no report", f"{answer}")
        return
    count = answer.body["total"]["contacts"] + answer.body["total"]["open"]
    if not len(expected) <= count <= ledger.contacts_requested:
        yield Fault("report miscounts", f"{count} contacts, of {len(expected)} kept and {ledger.contacts_requested} requested")


def search(ledger: Ledger, message: Message, answer: Answer) -> Iterator[Fault]:
    found = [row["conversation"] for row in answer.body.get("contacts", [])]
    if message.customer in ledger.erased_customers:
        if message.conversation in found:
            yield Fault("erased message found", f"{message}")
    elif message.conversation not in found:
        yield Fault("search misses a message", f"{message}: {answer}")


def may_be_undone(ledger: Ledger, event: Event) -> bool:
    return ledger.may_have_lost(Period(event.at_ms, event.at_ms + COMMIT_MS))


def is_open_again(ledger: Ledger, answer: Answer) -> bool:
    """Whether a customer is refused because a loss has undone the end of their earlier contact."""
    if answer.body.get("type") != "/problems/already-open":
        return False
    left = ledger.departures.get(answer.body["contact"])
    return left is not None and ledger.may_have_lost(left)
