"""The nodes of one installation: their files, their processes and the command line."""

import json
import random
import re
import secrets
import shutil
import signal
import subprocess
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

from client import Client
from database import FIRST_PASSWORD, Database
from waiting import PATIENCE_S, Stuck, wait_for

RELOAD_OUTCOME = re.compile("reloaded:|reload refused|reload stopped")
COMMON_SETTINGS = """
segment_mib = 8
prefault_mib = 0
admission.enabled = false
webhooks.allow_inside = true
admin = [{ name = "operator", scope = "admin", token_file = "admin.token" }]

[[tenant]]
id = 1
policy = "policy.toml"
inbox = [{ name = "shop", account = 1, allow = {} }]
"""


@dataclass(eq=False)
class Node:
    """Its data directory has its name. An edge has no shard."""

    name: str
    shard: int | None
    port: int
    # The first digits of its first key.
    id: str
    keys: list[str]
    key_directory: str = "."
    process: subprocess.Popen[bytes] | None = None
    in_balancer: bool = False

    @property
    def url(self) -> str:
        return f"http://127.0.0.1:{self.port}"


class Installation:
    def __init__(
        self, home: Path, binary: Path, ports: Iterator[int], database: Database | None, log: Callable[[str], None]
    ) -> None:
        self.home = home
        self.binary = binary
        self.ports = ports
        self.database = database
        self.log = log
        self.nodes: list[Node] = []
        self.is_cluster = False
        self.admin_token = secrets.token_hex(32)
        # The first is `secret_file`, and the others are accepted beside it.
        self.secret_files = [self.new_secret()]
        self.write("admin.token", self.admin_token)
        self.write("db.password", FIRST_PASSWORD)
        shutil.copy(Path(__file__).with_name("policy.toml"), home)

    def add_nodes(self, count: int, shard: int | None) -> list[Node]:
        for _ in range(count):
            name = chr(ord("a") + len(self.nodes))
            key = json.loads(self.run("cluster", "keys", name, "--json"))["key"]
            self.nodes.append(Node(name, shard, next(self.ports), key[:16], [key]))
        return self.nodes[-count:]

    def shards(self) -> list[int]:
        return sorted({node.shard for node in self.nodes if node.shard})

    def members(self, shard: int | None) -> list[Node]:
        return [node for node in self.nodes if node.shard == shard]

    def serving(self) -> list[Node]:
        return [node for node in self.nodes if node.in_balancer]

    def any_node(self) -> Node:
        """As a load balancer chooses."""
        return random.choice(self.serving() or self.nodes)

    def admin(self, node: Node | None = None) -> Client:
        return Client((node or self.any_node()).port, self.admin_token)

    def new_secret(self) -> str:
        name = f"{secrets.token_hex(4)}.secret"
        self.write(name, secrets.token_hex(32))
        return name

    def write(self, name: str, text: str) -> None:
        (self.home / name).touch(0o600)
        (self.home / name).write_text(text)

    def configure(self, node: Node) -> None:
        lines = [f'listen = "127.0.0.1:{node.port}"', f'data_dir = "{node.name}"', COMMON_SETTINGS]
        if self.database:
            lines += [
                "[history]",
                f'url = "postgres://centre@127.0.0.1:{self.database.port}/centre"',
                'password_file = "db.password"',
            ]
        if self.is_cluster:
            lines += self.cluster_settings(node)
        self.write(f"{node.name}.toml", "\n".join(lines))

    def cluster_settings(self, own: Node) -> list[str]:
        key_path = f"{own.key_directory}/{own.name}"
        lines = ["[cluster]", 'name = "shop"', f'certificate = "{key_path}.crt"', f'private_key = "{key_path}.key"']
        lines.append(f'secret_file = "{self.secret_files[0]}"')
        if self.secret_files[1:]:
            lines.append(f"other_secret_files = {json.dumps(self.secret_files[1:])}")
        for shard in self.shards()[1:]:
            lines += ["[[cluster.shard]]", f"id = {shard}"]
        for node in self.nodes:
            lines += ["[[cluster.node]]", f'name = "{node.name}"', f'address = "127.0.0.1:{node.port}"']
            lines += [f"keys = {json.dumps(node.keys)}", f"shard = {node.shard}" if node.shard else 'role = "edge"']
            if not node.keys[0].startswith(node.id):
                lines.append(f'id = "{node.id}"')
        return lines

    def start(self, *nodes: Node) -> None:
        self.log(f"start {names(nodes)} with {self.binary}")
        for node in nodes:
            self.configure(node)
            with (self.home / f"{node.name}.log").open("a") as log:
                command = [str(self.binary), "serve", "-c", f"{node.name}.toml"]
                node.process = subprocess.Popen(command, cwd=self.home, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_for(f"{names(nodes)} to be ready", lambda: all([self.is_ready(node) for node in nodes]))
        for node in nodes:
            node.in_balancer = True

    def is_ready(self, node: Node) -> bool:
        if node.process and node.process.poll() is not None:
            raise Stuck(f"{node.name} exited with {node.process.returncode}: {self.output(node)[-600:]}")
        return self.admin(node).get("/readyz").is_ok

    def stop(self, *nodes: Node, how: signal.Signals = signal.SIGTERM) -> None:
        self.log(f"{how.name} to {names(nodes)}")
        for node in nodes:
            node.in_balancer = False
            if node.process:
                node.process.send_signal(how)
        for node in nodes:
            if node.process:
                wait_for(f"{node.name} to stop", node.process.poll, lambda code: code is not None)
                node.process = None

    def kill(self, *nodes: Node) -> None:
        self.stop(*nodes, how=signal.SIGKILL)

    def close(self) -> None:
        for node in self.nodes:
            if node.process:
                node.process.kill()
                node.process.wait()

    def reload_all(self) -> None:
        for node in self.serving():
            self.reload(node)

    def reload(self, node: Node) -> None:
        assert node.process
        self.log(f"reload {node.name}")
        self.configure(node)
        known = len(self.output(node))
        node.process.send_signal(signal.SIGHUP)
        said = wait_for(f"{node.name} to reload", lambda: self.output(node)[known:], RELOAD_OUTCOME.search)
        if "reloaded:" not in said:
            raise Stuck(f"{node.name} refused a reload: {said}")

    def move_data_away(self, node: Node) -> str:
        name = f"{node.name}-old-{secrets.token_hex(2)}"
        (self.home / node.name).rename(self.home / name)
        return name

    def output(self, node: Node) -> str:
        return (self.home / f"{node.name}.log").read_text(errors="replace")

    def run(self, *words: object, at: Node | None = None) -> str:
        """The standard output of a command that must succeed."""
        result = self.attempt(*words, at=at)
        if result.returncode:
            raise Stuck(f"`tidegate {' '.join(result.args[1:])}` exited with {result.returncode}: {result.stdout}{result.stderr}")
        return result.stdout

    def attempt(self, *words: object, at: Node | None = None) -> subprocess.CompletedProcess[str]:
        arguments = [*map(str, words), *(["--at", at.url] if at else [])]
        command = [str(self.binary), *arguments]
        try:
            result = subprocess.run(command, cwd=self.home, capture_output=True, text=True, timeout=2 * PATIENCE_S)
        except subprocess.TimeoutExpired as error:
            raise Stuck(str(error)) from error
        self.log(f"tidegate {' '.join(arguments)} -> {result.returncode} {' '.join((result.stdout + result.stderr).split())[:500]}")
        return result


def names(nodes: tuple[Node, ...]) -> str:
    return ", ".join(node.name for node in nodes)
