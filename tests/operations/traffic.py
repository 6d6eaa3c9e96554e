"""Light, steady load on one tenant: new and returning customers, and tasks that time out."""

import random
import threading

from client import Refused
from ledger import Period
from tenant import Tenant
from waiting import now_ms, wait_for

PAUSE_S = 0.5


class Traffic(threading.Thread):
    def __init__(self, tenant: Tenant, seed: int) -> None:
        super().__init__(daemon=True)
        self.tenant = tenant
        self.random = random.Random(f"{seed}/{tenant.number}")
        self.customers: list[str] = []
        self.visits = 0
        # Failures that do not ask the client to retry, with the time of the visit.
        self.refusals: list[tuple[Period, Refused]] = []
        self.stopping = threading.Event()

    def run(self) -> None:
        while not self.stopping.wait(PAUSE_S):
            began_ms = now_ms()
            try:
                self.visit()
            except Refused as refusal:
                if not refusal.answer.says_retry:
                    self.refusals.append((Period(began_ms, now_ms()), refusal))

    def visit(self) -> None:
        client = self.tenant.client(patience_s=0)
        self.tenant.create_task(client)
        # A customer whose visit fails may still be waiting, and does not come again.
        returns = self.customers and self.random.random() < 0.5
        customer = self.customers.pop(self.random.randrange(len(self.customers))) if returns else self.tenant.unique("customer")
        self.tenant.chat(client, customer)
        self.customers.append(customer)
        self.visits += 1

    def wait_for_visits(self, count: int) -> None:
        goal = self.visits + count
        wait_for(f"tenant {self.tenant.number} to serve customers", lambda: self.visits >= goal)

    def stop(self) -> None:
        self.stopping.set()
        if self.is_alive():
            self.join()
