"""Planned changes to a running installation: grow, move, rotate, erase and upgrade."""

import json
import secrets

from audit import check_sessions, is_green
from installation import Node
from recovery import copy_keys
from waiting import wait_for
from world import World

# Each tenant has them from the set-up on, so they are in every backup.
PRIVATE_CUSTOMERS = ["private1", "private2"]


def grow(world: World) -> None:
    """A single node becomes three. A cluster gets two more nodes in a shard, or another shard."""
    installation = world.installation
    if not installation.is_cluster:
        grow_single_node(world)
    elif world.choices.whether("grow by a shard"):
        add_shard(world)
    else:
        add_voters(world, min(installation.shards(), key=lambda shard: len(installation.members(shard))))


def grow_single_node(world: World) -> None:
    installation = world.installation
    node = installation.nodes[0]
    installation.stop(node)
    installation.binary = world.new_binary
    installation.is_cluster = True
    installation.add_nodes(2, shard=1)
    installation.start(*installation.nodes)


def add_shard(world: World) -> None:
    installation = world.installation
    nodes = installation.add_nodes(1, installation.shards()[-1] + 1)
    installation.reload_all()
    installation.start(*nodes)


def add_voters(world: World, shard: int) -> None:
    installation = world.installation
    for _ in range(2):
        [new] = installation.add_nodes(1, shard)
        installation.reload_all()
        installation.start(new)
        wait_until_voter(world, new)


def wait_until_voter(world: World, node: Node) -> None:
    admin = world.installation.admin(node)
    count = len(world.installation.members(node.shard))
    wait_for(f"{node.name} to vote", lambda: len(admin.get("/v1/status").body.get("cluster", {}).get("voters", [])) == count)


def move(world: World) -> None:
    installation = world.installation
    if not installation.is_cluster:
        grow_single_node(world)
    if len(installation.shards()) == 1:
        add_shard(world)
    wait_for("a green status", lambda: is_green(world))
    tenant = world.pick_tenant("the tenant to move")
    source = tenant.shard()
    target = world.choices.pick("its new shard", [shard for shard in installation.shards() if shard != source])
    installation.run("cluster", "move", "--tenant", tenant.number, "--shard", target, at=installation.any_node())
    wait_for("the tenant to be listed in its new shard", tenant.shard, lambda shard: shard == target)


def rotate(world: World) -> None:
    """Replaces every secret that the installation has."""
    if world.installation.database:
        rotate_database_password(world)
    if world.installation.is_cluster:
        rotate_cluster_secret(world)
        rotate_node_key(world, world.pick_node("the node that gets a new key", world.installation.serving()))


def rotate_database_password(world: World) -> None:
    installation = world.installation
    assert installation.database
    password = secrets.token_hex(8)
    installation.database.set_password(password)
    installation.write("db.password", password)
    installation.database.drop_connections()


def rotate_cluster_secret(world: World) -> None:
    installation = world.installation
    old = installation.secret_files[0]
    new = installation.new_secret()
    for secret_files in [old, new], [new, old], [new]:
        installation.secret_files = secret_files
        apply = restart if world.choices.pick("apply the secrets by", ["reload", "reload", "restart"]) == "restart" else reload
        for node in installation.serving():
            apply(world, node)
            check_sessions(world)


def rotate_node_key(world: World, node: Node) -> None:
    installation = world.installation
    directory = f"node-keys-{secrets.token_hex(2)}"
    key = json.loads(installation.run("cluster", "keys", node.name, "--dir", directory, "--json"))["key"]
    node.keys.append(key)
    installation.reload_all()
    node.key_directory = directory
    installation.reload(node)
    node.keys = [key]
    installation.reload_all()


def erase(world: World) -> None:
    installation = world.installation
    for tenant in world.tenants:
        customer = next(name for name in PRIVATE_CUSTOMERS if name not in tenant.ledger.erased_customers)
        installation.run("erase", f"name:{customer}", "--tenant", tenant.number, at=installation.any_node())
        tenant.ledger.erased_customers.add(customer)
    copy_keys(world)


def upgrade(world: World) -> None:
    """Edges go first. Without an older release, this is a rolling restart."""
    installation = world.installation
    installation.binary = world.new_binary
    for node in sorted(installation.serving(), key=lambda node: node.shard is not None):
        restart(world, node)
        check_sessions(world)


def restart(world: World, node: Node) -> None:
    installation = world.installation
    # Nothing can stand in for a shard's only node.
    if node.shard and len(installation.members(node.shard)) > 1:
        installation.run("cluster", "upgrade", at=node)
    installation.stop(node)
    installation.start(node)


def reload(world: World, node: Node) -> None:
    world.installation.reload(node)
