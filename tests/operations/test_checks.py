"""The checks accept a sound ledger, and find each fault that is put into it."""

from collections.abc import Iterable
from dataclasses import replace

import checks
from checks import Fault
from client import Answer, Json
from ledger import Contact, Event, Ledger, Message, Period

CONTACT = Contact("7", "c1", Period(10_000, 10_010), is_task=True)
MESSAGE = Message("mei", "c1", 2, "parcel", Period(10_020, 10_030))
BEGAN = Event("msg_1", "contact.began", 10_005, "c1", "7")
ENDED = Event("msg_2", "contact.ended", 13_000, "c1", "7", "timed_out")
FIRST_ITEM = {"n": 1, "item": "began"}
SECOND_ITEM = {"n": 2, "item": "from_customer", "text": "parcel"}
BLANK_ITEM = {"n": 2, "item": "from_customer"}
ROW = {"contact": "7", "conversation": "c1", "ended_ms": 13_000, "exit": "timed_out"}
EVERYTHING = Period(0, 20_000)


def ledger(*more_events: Event, loss: Period | None = None) -> Ledger:
    return Ledger([CONTACT], [MESSAGE], [BEGAN, ENDED, *more_events], losses=[loss] if loss else [], contacts_requested=2)


def kinds(faults: Iterable[Fault]) -> list[str]:
    return [fault.kind for fault in faults]


def read(known: Ledger, *items: Json, status: int = 200) -> list[str]:
    return kinds(checks.transcript(known, "c1", [MESSAGE], Answer(status, {"items": items})))


def test_a_transcript_has_each_acknowledged_message_once_and_in_its_place() -> None:
    assert read(ledger(), FIRST_ITEM, SECOND_ITEM) == []
    assert read(ledger(), FIRST_ITEM) == ["message lost"]
    assert read(ledger(), SECOND_ITEM) == ["gap in a transcript"]
    assert read(ledger(), FIRST_ITEM, BLANK_ITEM) == ["message empty"]
    assert read(ledger(), FIRST_ITEM, BLANK_ITEM | {"erased": True}) == ["message empty"]
    assert read(ledger(), FIRST_ITEM, SECOND_ITEM | {"text": "lamp"}) == ["message lost"]
    assert read(ledger(), FIRST_ITEM, SECOND_ITEM, SECOND_ITEM | {"n": 3}) == ["message repeated"]


def test_what_cannot_be_read_must_say_so() -> None:
    assert read(ledger(), status=503) == []
    assert read(ledger(), FIRST_ITEM, {"n": 2, "item": "other", "unavailable": True}) == []
    assert read(ledger(), FIRST_ITEM | {"unavailable": True}) == ["message lost"]
    assert read(ledger()) == ["message lost"]
    assert read(ledger(), status=404) == ["message lost"]


def test_a_loss_excuses_only_what_was_acknowledged_during_it() -> None:
    assert read(ledger(loss=Period(10_025, 20_000)), FIRST_ITEM) == []
    assert read(ledger(loss=Period(10_031, 20_000)), FIRST_ITEM) == ["message lost"]
    assert read(ledger(loss=Period(0, 10_019)), FIRST_ITEM) == ["message lost"]
    assert read(ledger(loss=EVERYTHING), SECOND_ITEM) == ["gap in a transcript"]


def test_erased_stays_erased_through_any_loss() -> None:
    erased = replace(ledger(loss=EVERYTHING), erased_customers={"mei"})
    assert read(erased, FIRST_ITEM, BLANK_ITEM | {"erased": True}) == []
    assert read(erased, FIRST_ITEM, SECOND_ITEM) == ["erased message readable"]
    assert kinds(checks.search(erased, MESSAGE, Answer(200, {"contacts": [ROW]}))) == ["erased message found"]


def test_an_id_names_one_thing_through_any_loss() -> None:
    assert kinds(checks.identifiers(ledger(BEGAN, ENDED))) == []
    assert kinds(checks.identifiers(ledger(replace(ENDED, webhook_id="msg_1"), loss=EVERYTHING))) == ["webhook-id reused"]
    other = replace(BEGAN, webhook_id="msg_3", conversation="c2")
    assert kinds(checks.identifiers(ledger(other, loss=EVERYTHING))) == ["contact id reused"]


def test_a_contact_ends_again_only_if_its_end_was_lost() -> None:
    again = replace(ENDED, webhook_id="msg_3", at_ms=25_000)
    assert kinds(checks.endings(ledger(ENDED))) == []
    assert kinds(checks.endings(ledger(again))) == ["contact ended twice"]
    assert kinds(checks.endings(ledger(again, loss=Period(12_000, 20_000)))) == []
    assert kinds(checks.endings(ledger(again, loss=Period(15_000, 20_000)))) == ["contact ended twice"]


def test_each_contact_reaches_the_receiver() -> None:
    assert kinds(checks.deliveries(ledger(), [CONTACT])) == []
    for event in BEGAN, ENDED:
        assert kinds(checks.deliveries(Ledger(events=[event]), [CONTACT])) == ["webhook missing"]


def test_the_history_agrees_with_the_ledger() -> None:
    assert kinds(checks.history(ledger(), [CONTACT], [ENDED], [ROW])) == []
    assert kinds(checks.history(ledger(), [CONTACT], [], [])) == ["contact not in the history"]
    for row in ROW | {"exit": "served"}, ROW | {"ended_ms": 25_000}:
        assert kinds(checks.history(ledger(), [CONTACT], [ENDED], [row])) == ["end differs from the history"]
    assert kinds(checks.search(ledger(), MESSAGE, Answer(200, {"contacts": [ROW]}))) == []
    assert kinds(checks.search(ledger(), MESSAGE, Answer(200, {"contacts": []}))) == ["search misses a message"]


def test_a_report_counts_between_what_was_kept_and_what_was_requested() -> None:
    answers = [Answer(200, {"total": {"contacts": count, "open": 0}}) for count in range(4)]
    found = [kinds(checks.report(ledger(), [CONTACT], answer)) for answer in [*answers, Answer(503, {})]]
    assert found == [["report miscounts"], [], [], ["report miscounts"], ["no report"]]
