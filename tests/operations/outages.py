"""The loss of a node or of the database. Each leaves its repair in `world.repairs`, so that the next procedure may meet it."""

from audit import GREEN_GRACE_S, is_green
from checks import Fault
from waiting import poll
from world import World


def lose_node(world: World) -> None:
    installation = world.installation
    node = world.pick_node("the node to lose", installation.serving())
    has_peers = node.shard is None or len(installation.members(node.shard)) > 1
    has_stranded_tenants = not has_peers and node.shard in world.placement().values()
    installation.kill(node)
    if has_peers:
        if node.shard and world.choices.whether("lose its disk too"):
            installation.move_data_away(node)
        world.repairs.append(lambda: installation.start(node))
        return
    if has_stranded_tenants and installation.serving() and poll(lambda: is_green(world), lambda green: not green, GREEN_GRACE_S):
        world.record([Fault("green without a shard", f"the status stays green without {node.name}")])
    installation.start(node)


def lose_database(world: World) -> None:
    """It crashes and comes back, or fails over to a standby that lacks the last writes."""
    database = world.installation.database
    assert database
    fails_over = world.choices.whether("fail over to a standby")
    if fails_over:
        database.copy_to_standby()
        world.let_customers_come()
    database.stop()
    if fails_over:
        database.promote_standby()
    world.repairs.append(database.start)
