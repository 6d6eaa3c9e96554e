"""Durable SMTP intake beside Postfix, and the time from IMAP arrival to an offer. Run as root: mail.py PATH_OF_TIDEGATE

It needs the mail servers that `./verify tools` installs, and starts them on loopback with the tests' configuration.
"""

import contextlib
import json
import os
import shutil
import smtplib
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
import uuid
from pathlib import Path
from typing import Any

from node_setup import ONE_TENANT, TOKEN

ROOT = Path(__file__).resolve().parents[2]
PORTS = {"@SMTP": 11025, "@SUBMISSION": 11587, "@IMAPS": 11993, "@IMAP": 11143, "@LMTP": 11024}
MESSAGES, ROUNDS, OFFERS = 2000, 3, 20
CONFIG = f"""{ONE_TENANT}
agent = [{{ seat = 1, name = "Lin", units = {OFFERS} }}]
[[tenant.email]]
name = "support"
account = 25
address = "support@shop.example"
password_file = "token"
imap.server = "imap://127.0.0.1:{PORTS["@IMAP"]}"
smtp.listen = "127.0.0.1:0"
send.directory = "sent"
"""
POLICY = """name = "mail"
default_queue = "mail"
default_class = "regular"
class = [{ name = "regular" }]
queue = [{ name = "mail", offer_timeout = "10min" }]
"""


def prepare(directory: Path) -> None:
    directory.chmod(0o755)
    for name in ["postfix", "queue", "homes"]:
        (directory / name).mkdir()
    (directory / "homes").chmod(0o777)
    request = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=mail -keyout key.pem -out certificate.pem"
    subprocess.run(request.split(), cwd=directory, check=True, capture_output=True)
    for name in ["postfix/main.cf", "postfix/master.cf", "dovecot.conf"]:
        text = (ROOT / "tests/support/mail" / Path(name).name).read_text()
        for key, value in {"@DIR": directory, "@PASSWORD": TOKEN, **PORTS}.items():
            text = text.replace(key, str(value))
        # Postfix only fills its queue.
        (directory / name).write_text(text + ("smtpd_sender_restrictions = static:HOLD\n" if "main" in name else ""))
        os.utime(directory / name, (0, 0))
    for name, text in [("tidegate.toml", CONFIG), ("policy.toml", POLICY), ("token", TOKEN)]:
        (directory / name).write_text(text)
    subprocess.run(["/usr/sbin/postfix", "-c", directory / "postfix", "post-install", "create-missing"], check=True)


def call(base: str, path: str, body: dict[str, str] | None = None) -> Any:
    headers = {"authorization": f"Bearer {TOKEN}", "content-type": "application/json", "idempotency-key": uuid.uuid4().hex}
    with urllib.request.urlopen(urllib.request.Request(base + path, body and json.dumps(body).encode() or None, headers)) as answer:
        return json.load(answer)


def offer_ms(base: str, number: int) -> float:
    """From Dovecot's 250 until the API shows the offer."""
    with smtplib.LMTP("127.0.0.1", PORTS["@LMTP"], "customer.example") as server:
        server.sendmail("a@customer.example", "support@shop.example", f"From: {number}@customer.example\n\nHello\n")
        began = time.monotonic()
    while sum(bool(contact.get("offer")) for contact in call(base, "/v1/tenants/1/contacts")["contacts"]) <= number:
        time.sleep(0.02)
    return (time.monotonic() - began) * 1000


def rate(address: str) -> float:
    options = f"-d -s 20 -m {MESSAGES} -l 5000 -M customer.example -f {uuid.uuid4().hex}@customer.example -t support@shop.example"
    began = time.monotonic()
    subprocess.run(["/usr/sbin/smtp-source", *options.split(), address], check=True)
    return MESSAGES / (time.monotonic() - began)


def main(tidegate: str) -> None:
    with contextlib.ExitStack() as stack:
        directory = Path(tempfile.mkdtemp())
        stack.callback(shutil.rmtree, directory)
        prepare(directory)
        commands: list[list[str | Path]] = [
            ["/usr/sbin/dovecot", "-Fc", directory / "dovecot.conf"],
            ["/usr/lib/postfix/sbin/master", "-c", directory / "postfix"],
            [tidegate, "serve", "--json", "-c", directory / "tidegate.toml"],
        ]
        for command in commands:
            server = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE))
            stack.callback(server.terminate)
            time.sleep(1)
        assert server.stdout
        node = json.loads(server.stdout.readline())
        for act in ["sign_in", "ready"]:
            call(node["address"], "/v1/tenants/1/seats/1/commands", {"act": act})
        times = [offer_ms(node["address"], number) for number in range(OFFERS)]
        print(f"IMAP arrival to offer: median {statistics.median(times):.0f} ms, most {max(times):.0f} ms")
        for _ in range(ROUNDS):
            theirs, ours = rate(f"127.0.0.1:{PORTS['@SMTP']}"), rate(node["smtp"])
            print(f"Postfix {theirs:.0f}/s, Tidegate {ours:.0f}/s, ratio {ours / theirs:.2f}", flush=True)
        assert call(node["address"], "/v1/status")["accounts"][0]["inbound"]["stored"] == OFFERS + ROUNDS * MESSAGES


main(sys.argv[1])
