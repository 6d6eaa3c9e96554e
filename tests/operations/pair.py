"""Plays two procedures in a row on a new installation, and audits it after each."""

import traceback
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import audit
import changes
import outages
import ports
import recovery
from checks import Fault
from database import Database
from desk import REGULAR_CUSTOMER
from installation import Installation
from receiver import receive
from waiting import Stuck, now_ms, wait_for
from world import Choices, World


def back_up(world: World) -> None:
    recovery.back_up(world)
    if world.backs_up_whole and world.installation.binary == world.new_binary:
        recovery.rehearse(world)


def rebuild(world: World) -> None:
    if not world.installation.is_cluster:
        changes.grow_single_node(world)
        audit.audit(world)
    recovery.rebuild(world)


PROCEDURES: dict[str, Callable[[World], None]] = {
    "grow": changes.grow,
    "move": changes.move,
    "back-up": back_up,
    "restore": recovery.restore,
    "rebuild": rebuild,
    "rotate": changes.rotate,
    "erase": changes.erase,
    "upgrade": changes.upgrade,
    "lose-node": outages.lose_node,
    "lose-database": outages.lose_database,
}

# What may be done before an outage is repaired.
DURING_OUTAGE = {"lose-node": {"move", "back-up", "erase", "lose-database"}, "lose-database": {"upgrade", "lose-node", "rebuild"}}

# What an older release does before its upgrade. Before any other procedure, the set-up upgrades it.
ON_OLD_RELEASE = {"grow", "move", "back-up", "erase", "upgrade", "lose-node"}


@dataclass(frozen=True)
class Pair:
    first: str
    second: str
    seed: int

    def has(self, *procedures: str) -> bool:
        return self.first in procedures or self.second in procedures

    def __str__(self) -> str:
        return f"{self.first},{self.second},{self.seed}"


@dataclass(frozen=True)
class Tools:
    binary: Path
    old_release: Path | None
    database_template: Database


def play(pair: Pair, tools: Tools, home: Path) -> dict[Fault, str]:
    """Returns the faults, each with the stage that showed it. `home` gets the nodes' files, and the log `steps`."""
    with ExitStack() as stack:
        steps = stack.enter_context((home / "steps").open("w"))

        def log(line: str) -> None:
            print(now_ms(), line, file=steps, flush=True)

        choices = Choices(str(pair), log)
        leased = stack.enter_context(ports.lease())
        has_moved = not pair.has("grow") and choices.whether("a tenant has moved before")
        database = None
        if has_moved or pair.has("move", "rotate", "lose-database") or choices.pick("use PostgreSQL", [False, True, True]):
            database = Database(home / "postgres", next(leased))
            stack.callback(database.stop)
        binary = tools.old_release if tools.old_release and pair.has("upgrade") else tools.binary
        world = World(Installation(home, binary, leased, database, log), tools.binary, choices, pair.seed)
        webhook_url = stack.enter_context(receive({tenant.number: tenant.ledger for tenant in world.tenants}))
        for traffic in world.traffic:
            stack.callback(traffic.stop)
        stack.callback(world.installation.close)
        try:
            if database:
                database.copy_from(tools.database_template)
                database.start()
            lay_out(world, pair, has_moved)
            set_up(world, pair, has_moved, webhook_url)
            run_procedures(world, pair)
        except Stuck as error:
            world.record([Fault("stuck", str(error))])
        except Exception:
            world.record([Fault("error in the driver", traceback.format_exc())])
        audit.check_ledgers(world)
        return world.faults


def lay_out(world: World, pair: Pair, has_moved: bool) -> None:
    """A layout is the number of nodes in each shard, or empty for a single node."""
    layouts: list[list[int]] = [[3, 1], [1, 3]]
    if not pair.has("rebuild", "lose-node"):
        layouts += [[1, 1], [1, 1]]
    if not has_moved and not pair.has("move"):
        layouts += [[3]] if pair.has("rebuild", "rotate") else [[3], []]
    layout = [] if pair.has("grow") else world.choices.pick("the nodes of each shard", layouts)
    installation = world.installation
    installation.is_cluster = bool(layout)
    for shard, count in enumerate(layout or [1], start=1):
        installation.add_nodes(count, shard)
    has_edge = world.choices.pick("add an edge", [False, False, True])
    if layout and has_edge:
        installation.add_nodes(1, shard=None)


def set_up(world: World, pair: Pair, has_moved: bool, webhook_url: str) -> None:
    """Gives the installation a past: customers, perhaps a nightly backup, and perhaps a move before or after that."""
    world.installation.start(*world.installation.nodes)
    wait_for("a green status", lambda: audit.is_green(world))
    for tenant in world.tenants:
        tenant.set_up(webhook_url)
        for customer in [*changes.PRIVATE_CUSTOMERS, REGULAR_CUSTOMER]:
            tenant.chat(tenant.client(), customer)
    for traffic in world.traffic:
        traffic.start()
    past: list[Callable[[World], None]] = []
    if pair.has("restore") or world.choices.whether("there is a nightly backup"):
        past.append(recovery.back_up)
    if has_moved:
        past.insert(world.choices.pick("the move's place in the past", [0, 1, 1]), changes.move)
    if world.installation.binary != world.new_binary and pair.first not in ON_OLD_RELEASE:
        past.append(changes.upgrade)
    for step in past:
        world.let_customers_come()
        step(world)


def run_procedures(world: World, pair: Pair) -> None:
    for number, name in enumerate([pair.first, pair.second], start=1):
        world.let_customers_come()
        world.stage = f"{number}. {name}"
        world.installation.log(world.stage)
        PROCEDURES[name](world)
        if world.repairs:
            audit.audit_during_outage(world)
            if number == 1 and pair.second in DURING_OUTAGE[name] and world.choices.whether("go on during the outage"):
                continue
            world.repair()
        audit.audit(world)
    world.stage = "end"
    world.let_customers_come()
    for traffic in world.traffic:
        traffic.stop()
    audit.wait_for_webhooks(world)
    audit.audit(world)
