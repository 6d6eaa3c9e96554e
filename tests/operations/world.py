"""All that one pair plays with: the installation, its tenants, its backups, the seed's choices and the faults found."""

import random
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TypeVar

from checks import Fault
from installation import Installation, Node
from tenant import Tenant
from traffic import Traffic

T = TypeVar("T")


class Choices:
    """Each question has its own random sequence, so a new question leaves the answers to the others as they were."""

    def __init__(self, seed: str, log: Callable[[str], None]) -> None:
        self.seed = seed
        self.log = log
        self.asked: Counter[str] = Counter()

    def pick(self, question: str, options: Sequence[T]) -> T:
        self.asked[question] += 1
        answer = random.Random(f"{self.seed}/{question}/{self.asked[question]}").choice(options)
        self.log(f"{question}? {answer}")
        return answer

    def whether(self, question: str) -> bool:
        return self.pick(question, [False, True])


@dataclass(frozen=True)
class ShardBackup:
    """`node` is where it is restored, and `as_of_ms` the time that the command stated."""

    node: Node
    directory: str
    keys: str | None
    as_of_ms: int


@dataclass(frozen=True)
class Backup:
    name: str
    is_whole: bool
    is_of_cluster: bool
    secret_file: str
    shards: dict[int, ShardBackup]
    # The shard that each tenant was in.
    placement: dict[Tenant, int]


class World:
    def __init__(self, installation: Installation, new_binary: Path, choices: Choices, seed: int) -> None:
        self.installation = installation
        self.new_binary = new_binary
        self.choices = choices
        # Tenant 1 is in the configuration file, and tenant 2 is created over the API.
        self.tenants = [Tenant(number, installation) for number in (1, 2)]
        self.traffic = [Traffic(tenant, seed) for tenant in self.tenants]
        self.backups: list[Backup] = []
        # An operator keeps to one way of backing up.
        self.backs_up_whole = choices.whether("back up with one command")
        self.keeps_keys_apart = choices.pick("keep the keys apart", [False, True, True])
        # What ends each outage that is still going on.
        self.repairs: list[Callable[[], None]] = []
        self.stage = "set-up"
        # Each with the stage that first showed it.
        self.faults: dict[Fault, str] = {}

    def record(self, faults: Iterable[Fault]) -> None:
        for fault in faults:
            self.faults.setdefault(fault, self.stage)

    def pick_node(self, question: str, nodes: Sequence[Node]) -> Node:
        by_name = {node.name: node for node in nodes}
        return by_name[self.choices.pick(question, list(by_name))]

    def pick_tenant(self, question: str) -> Tenant:
        return self.tenants[self.choices.pick(question, [tenant.number for tenant in self.tenants]) - 1]

    def placement(self) -> dict[Tenant, int]:
        return {tenant: tenant.shard() for tenant in self.tenants}

    def let_customers_come(self) -> None:
        for traffic in self.traffic:
            traffic.wait_for_visits(2)

    def repair(self) -> None:
        while self.repairs:
            self.repairs.pop()()
