"""Back up, restore and rebuild. Only these may add to a ledger's losses."""

import json
from dataclasses import replace

from checks import Fault
from installation import Node
from ledger import Period
from tenant import Tenant
from waiting import now_ms, wait_for
from world import Backup, ShardBackup, World

# A backup of serving nodes may not excuse a loss by stating a time long past.
STALENESS_MAX_MS = 15_000


def back_up(world: World) -> None:
    world.backups.append(take_backup(world))


def take_backup(world: World) -> Backup:
    installation = world.installation
    name = f"backup-{now_ms()}"
    placement = world.placement()
    if installation.database and installation.database.server:
        installation.database.dump(name)
    began_ms = now_ms()
    is_whole = world.backs_up_whole and installation.binary == world.new_binary
    shards = back_up_whole(world, name) if is_whole else back_up_directories(world, name)
    earliest_ms = began_ms - STALENESS_MAX_MS
    # A cluster node's directory is dated by its newest entry, which is old in an idle shard.
    may_be_old = installation.is_cluster and not is_whole
    for shard, part in shards.items():
        if part.as_of_ms > now_ms() or (part.as_of_ms < earliest_ms and not may_be_old):
            world.record([Fault("backup misdated", f"{part.directory} began at {began_ms}, and states {part.as_of_ms}")])
        shards[shard] = replace(part, as_of_ms=max(part.as_of_ms, earliest_ms))
    return Backup(name, is_whole, installation.is_cluster, installation.secret_files[0], shards, placement)


def back_up_whole(world: World, name: str) -> dict[int, ShardBackup]:
    installation = world.installation
    keys = "keys" if world.keeps_keys_apart else None
    asked = world.pick_node("the node to ask for a backup", installation.serving())
    summary = json.loads(installation.run("backup", name, *keys_option(keys), "--json", at=asked))
    nodes = {shard: world.pick_node("the node to restore on", installation.members(shard)) for shard in installation.shards()}
    return {shard: ShardBackup(node, name, keys, summary["as_of_ms"]) for shard, node in nodes.items()}


def back_up_directories(world: World, name: str) -> dict[int, ShardBackup]:
    shards = {}
    for shard in world.installation.shards():
        node = next(node for node in world.installation.members(shard) if node.in_balancer)
        keys = f"keys-{node.name}" if world.keeps_keys_apart else None
        directory = f"{name}-{node.name}"
        summary = json.loads(world.installation.run("backup", node.name, directory, *keys_option(keys), "--json"))
        shards[shard] = ShardBackup(node, directory, keys, summary["backups"][0]["began_ms"])
    return shards


def copy_keys(world: World) -> None:
    """So that an erasure reaches the earlier backups."""
    if world.keeps_keys_apart and world.backups:
        take_backup(world)


def rehearse(world: World) -> None:
    """Tries the newest backup beside the running installation."""
    backup = world.backups[-1]
    shard = world.choices.pick("the shard to rehearse", list(backup.shards))
    restore_directory(
        world, backup, shard, f"rehearsal-{backup.name}", "--rehearse", "-c", f"{backup.shards[shard].node.name}.toml"
    )


def restore(world: World) -> None:
    """One shard or all lose their data, and come back from the newest backup or an earlier one."""
    installation = world.installation
    backup = world.backups[world.choices.pick("the backup to restore", range(len(world.backups)))]
    shards = list(backup.shards)
    if world.choices.whether("restore one shard only"):
        shards = [world.choices.pick("the shard to restore", shards)]
    is_everything = shards == installation.shards()
    placement = world.placement()
    nodes = [node for node in installation.nodes if node.shard in shards or is_everything]
    installation.kill(*nodes)
    for tenant, shard in placement.items():
        if shard in shards:
            tenant.ledger.losses.append(Period(backup.shards[backup.placement[tenant]].as_of_ms, now_ms()))
    old_directories = [installation.move_data_away(node) for node in nodes if node.shard]

    # No node is left that has the data key under the present secret.
    if is_everything and backup.secret_file not in installation.secret_files:
        installation.secret_files.append(backup.secret_file)
    restores_database = is_everything and world.choices.whether("restore the database too")
    if installation.database and restores_database:
        installation.database.restore(backup.name)
    for shard in shards:
        node = backup.shards[shard].node
        # Without a later copy of the keys, only the old directories know of later erasures.
        removals = [] if world.keeps_keys_apart else [f"--removals-from={directory}" for directory in old_directories]
        restore_directory(world, backup, shard, node.name, *removals)
        if installation.database:
            installation.run("history", "rewind", "-c", f"{node.name}.toml")
    installation.start(*nodes)

    for tenant, shard in placement.items():
        if shard in shards and shard != backup.placement[tenant] and not is_everything:
            restore_tenant(world, backup, tenant)


def restore_directory(world: World, backup: Backup, shard: int, directory: str, *options: str) -> None:
    part = backup.shards[shard]
    which = ["--shard", shard, "--node", part.node.name] if backup.is_whole and backup.is_of_cluster else []
    world.installation.run("restore", part.directory, directory, *which, *keys_option(part.keys), *options)


def restore_tenant(world: World, backup: Backup, tenant: Tenant) -> None:
    """For a tenant that moved into a restored shard after the backup."""
    part = backup.shards[backup.placement[tenant]]
    installation = world.installation
    installation.run("restore", part.directory, "--tenant", tenant.number, *keys_option(part.keys), at=installation.any_node())


def keys_option(keys: str | None) -> list[str]:
    return ["--keys", keys] if keys else []


def rebuild(world: World) -> None:
    """A shard loses all nodes but one, which may have been down for a while."""
    installation = world.installation
    shard = world.choices.pick("the shard to rebuild", [s for s in installation.shards() if len(installation.members(s)) > 1])
    members = installation.members(shard)
    survivor = world.pick_node("the survivor", members)
    tenants = [tenant for tenant, place in world.placement().items() if place == shard]
    current_ms = now_ms()
    wait_until_current(world, survivor)
    if world.choices.pick("the survivor is behind", [False, True, True]):
        installation.kill(survivor)
        world.let_customers_come()
    installation.kill(*members)
    for tenant in tenants:
        tenant.ledger.losses.append(Period(current_ms, now_ms()))
    for node in members:
        if node != survivor:
            installation.move_data_away(node)
    installation.run("cluster", "rebuild", survivor.name)
    if installation.database:
        installation.run("history", "rewind", "-c", f"{survivor.name}.toml")
    installation.start(*members)


def wait_until_current(world: World, node: Node) -> None:
    """Until the node has applied all that any node of its shard has now."""

    def applied(asked: Node) -> int:
        cluster = world.installation.admin(asked).insist("GET", "/v1/status")["cluster"]
        return int(next(entry["applied"] for entry in cluster["nodes"] if entry["name"] == asked.name))

    goal = max(map(applied, world.installation.members(node.shard)))
    wait_for(f"{node.name} to catch up", lambda: applied(node) >= goal)
