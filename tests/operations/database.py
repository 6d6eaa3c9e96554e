"""A PostgreSQL server of one pair's own."""

import os
import shutil
import signal
import subprocess
from pathlib import Path

from waiting import Stuck, wait_for

# PostgreSQL refuses to run as root.
USER = "postgres" if os.getuid() == 0 else None
SETTINGS = ["fsync=off", "shared_buffers=16MB", "autovacuum=off", "jit=off", "listen_addresses=127.0.0.1"]
FIRST_PASSWORD = "first-password"


def program(name: str) -> str:
    debian = sorted(Path("/usr/lib/postgresql").glob(f"*/bin/{name}"))
    return str(debian[-1]) if debian else name


class Database:
    """`home` holds the data, the socket, the log and the dumps."""

    def __init__(self, home: Path, port: int) -> None:
        self.home = home
        self.port = port
        self.server: subprocess.Popen[bytes] | None = None
        self.environment = os.environ | {"PGHOST": str(home), "PGPORT": str(port), "PGUSER": "postgres", "PGDATA": f"{home}/data"}
        home.mkdir()
        if USER:
            shutil.chown(home, USER)

    def create(self) -> None:
        self.run(
            "initdb", "--no-sync", "-U", "postgres", "-E", "UTF8", "--no-locale", "--wal-segsize=1", "--auth-host=scram-sha-256"
        )
        self.start()
        self.run("psql", "-c", f"CREATE USER centre PASSWORD '{FIRST_PASSWORD}'", "-c", "CREATE DATABASE centre OWNER centre")
        self.stop(signal.SIGINT)

    def copy_from(self, template: "Database") -> None:
        subprocess.run(["cp", "-a", template.home / "data", self.home], check=True)

    def start(self) -> None:
        command = [program("postgres"), "-k", str(self.home), *(f"--{setting}" for setting in SETTINGS)]
        with (self.home / "log").open("a") as log:
            self.server = subprocess.Popen(command, cwd=self.home, env=self.environment, user=USER, stdout=log, stderr=log)
        wait_for("PostgreSQL", lambda: self.attempt("pg_isready").returncode == 0)

    def stop(self, how: signal.Signals = signal.SIGQUIT) -> None:
        """By default, as in a crash."""
        if self.server:
            self.server.send_signal(how)
            self.server.wait()
            self.server = None

    def dump(self, name: str) -> None:
        self.run("pg_dump", "--format=custom", "--file", name, "centre")

    def restore(self, name: str) -> None:
        self.run("dropdb", "--force", "centre")
        self.run("pg_restore", "--create", "--dbname=postgres", name)

    def copy_to_standby(self) -> None:
        self.run("pg_basebackup", "--pgdata=standby", "--checkpoint=fast", "--no-sync", "--no-manifest")

    def promote_standby(self) -> None:
        shutil.rmtree(self.home / "data")
        (self.home / "standby").rename(self.home / "data")

    def set_password(self, password: str) -> None:
        self.run("psql", "-c", f"ALTER USER centre PASSWORD '{password}'")

    def drop_connections(self) -> None:
        self.run("psql", "-c", "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'centre'")

    def run(self, name: str, *arguments: str) -> None:
        result = self.attempt(name, *arguments)
        if result.returncode:
            raise Stuck(f"{name} failed: {result.stderr}")

    def attempt(self, name: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        command = [program(name), *arguments]
        return subprocess.run(command, cwd=self.home, env=self.environment, user=USER, capture_output=True, text=True)
