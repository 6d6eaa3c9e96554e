"""A tenant's back end: it writes over the API with its own token, and keeps the ledger."""

import itertools
import threading

from client import Client, Json
from installation import Installation, Node
from ledger import Contact, Ledger, Message, Period
from waiting import PATIENCE_S, now_ms, wait_for

TASK_TIMEOUT_MS = 3_000


class Tenant:
    def __init__(self, number: int, installation: Installation) -> None:
        self.number = number
        self.installation = installation
        self.path = f"/v1/tenants/{number}"
        self.ledger = Ledger()
        self.token = ""
        self.serials = itertools.count()
        self.lock = threading.Lock()

    def set_up(self, webhook_url: str) -> None:
        admin = self.installation.admin()
        if self.number != 1:
            admin.insist(
                "PUT", self.path, {"name": f"Shop {self.number}", "size": "small", "copy_policy_from": 1} | self.placement()
            )
        wait_for("the tenant's policy", lambda: admin.get(f"{self.path}/policy").is_ok)
        admin.insist("PUT", f"{self.path}/agents/1", {"name": "Lin", "skills": {}, "units": 3})
        admin.insist("POST", f"{self.path}/webhooks", {"url": webhook_url, "types": ["contact.began", "contact.ended"]})
        self.token = admin.insist("POST", "/v1/tokens", {"name": "back end", "role": "operator", "tenant": self.number})["token"]

    def placement(self) -> Json:
        return {"shard": self.installation.shards()[-1]} if self.installation.is_cluster else {}

    def shard(self) -> int:
        return int(self.installation.admin().insist("GET", self.path).get("shard") or 1)

    def client(self, node: Node | None = None, patience_s: float = PATIENCE_S) -> Client:
        return Client((node or self.installation.any_node()).port, self.token, patience_s)

    def unique(self, word: str) -> str:
        return f"{word}{next(self.serials):05}"

    def begin(self, client: Client, request: Json) -> Contact:
        with self.lock:
            self.ledger.contacts_requested += 1
        is_task = "customer" not in request
        sent_ms = now_ms()
        body = client.insist("POST", f"{self.path}/{'contacts' if is_task else 'conversations'}", {"account": 1} | request)
        contact = Contact(body["contact"], body["conversation"], Period(sent_ms, now_ms()), is_task)
        self.ledger.contacts.append(contact)
        return contact

    def create_task(self, client: Client) -> None:
        """Nobody takes it, so a timer ends it wherever a copy of the tenant runs."""
        self.begin(client, {"reference": self.unique("task"), "timeout_ms": TASK_TIMEOUT_MS})

    def say(self, client: Client, customer: str, conversation: str) -> Message:
        text = self.unique("parcel")
        sent_ms = now_ms()
        body = client.insist("POST", f"{self.path}/conversations/{conversation}/messages", {"text": text})
        message = Message(customer, conversation, body["n"], text, Period(sent_ms, now_ms()))
        self.ledger.messages.append(message)
        return message

    def leave(self, client: Client, conversation: str) -> None:
        client.insist("POST", f"{self.path}/conversations/{conversation}/leave", {})

    def chat(self, client: Client, customer: str) -> None:
        contact = self.begin(client, {"customer": customer})
        self.say(client, customer, contact.conversation)
        sent_ms = now_ms()
        self.leave(client, contact.conversation)
        self.ledger.departures[contact.id] = Period(sent_ms, now_ms())
