"""What the outside world knows of one tenant: acknowledged writes, received webhooks, and what may have been lost."""

from dataclasses import dataclass, field
from datetime import datetime

from client import Json


@dataclass(frozen=True)
class Period:
    from_ms: int
    to_ms: int

    def overlaps(self, other: "Period") -> bool:
        return self.from_ms <= other.to_ms and other.from_ms <= self.to_ms


@dataclass(frozen=True)
class Contact:
    """`written` lasts from the request to its acknowledgement."""

    id: str
    conversation: str
    written: Period
    is_task: bool = False


@dataclass(frozen=True)
class Message:
    customer: str
    conversation: str
    n: int
    text: str
    written: Period


@dataclass(frozen=True)
class Event:
    webhook_id: str
    kind: str
    at_ms: int
    conversation: str | None
    contact: str | None
    exit: str | None = None

    @staticmethod
    def parse(webhook_id: str, body: Json) -> "Event":
        kind = body["type"].removeprefix("tidegate.").removesuffix(".v1")
        at_ms = round(datetime.fromisoformat(body["time"]).timestamp() * 1000)
        data = body["data"]
        return Event(webhook_id, kind, at_ms, data.get("conversation_id"), data.get("contact"), data.get("exit"))


@dataclass
class Ledger:
    """The lists only grow, and other threads append to them."""

    contacts: list[Contact] = field(default_factory=list)
    messages: list[Message] = field(default_factory=list)
    events: list[Event] = field(default_factory=list)
    # When each contact's customer left.
    departures: dict[str, Period] = field(default_factory=dict)
    erased_customers: set[str] = field(default_factory=set)
    # Each lasts from a restored backup's stated time, or from when a rebuild's survivor was last current, to the disaster.
    losses: list[Period] = field(default_factory=list)
    # Acknowledged or not.
    contacts_requested: int = 0

    def may_have_lost(self, period: Period) -> bool:
        return any(loss.overlaps(period) for loss in self.losses)

    def kept_contacts(self) -> list[Contact]:
        return [contact for contact in self.contacts if not self.may_have_lost(contact.written)]

    def kept_messages(self) -> list[Message]:
        return [message for message in self.messages if not self.may_have_lost(message.written)]

    def distinct_events(self, kind: str) -> list[Event]:
        """Without repeated deliveries, and in the order of their times."""
        return sorted(dict.fromkeys(event for event in self.events if event.kind == kind), key=lambda event: event.at_ms)
