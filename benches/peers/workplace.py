"""The time to switch conversations with 1,000 in the list, and an idle desk's CPU.

Usage: workplace.py PATH_OF_TIDEGATE [IDLE_SECONDS]
It needs Linux, chromedriver and chromium-headless-shell. It starts a node and a browser on loopback.
"""

import contextlib
import json
import os
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request
import uuid
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from node_setup import ONE_TENANT, TOKEN

CONVERSATIONS, OPEN_CHATS, MESSAGES, SWITCHES = 1000, 10, 20, 60
BROWSER = "/usr/bin/chromium-headless-shell"
CONFIG = f"""{ONE_TENANT}
agent = [{{ seat = 1, name = "Lin", skills = {{ help = 1 }}, units = {OPEN_CHATS} }}]
inbox = [{{ name = "shop", account = 1 }}]
"""
POLICY = """name = "bench"
default_class = "regular"
class = [{ name = "regular" }]
skills = ["help"]
default_queue = "inbox"
[[queue]]
name = "inbox"
async = true
[[queue.step]]
name = "all"
requires = { help = 1 }
"""
# From the click to the end of the first frame whose thread has the row's last message.
SWITCH = """const [place, done] = arguments;
const row = document.querySelectorAll('#inbox-list a.row')[place];
const [text, start] = [row.querySelector('.last').textContent, performance.now()];
const painted = () => setTimeout(() => done(performance.now() - start));
const look = () => document.querySelector('.desk-thread').textContent.includes(text) ? painted() : requestAnimationFrame(look);
row.click();
requestAnimationFrame(look);"""
WAIT = """const done = arguments[0];
const look = () => (%s) ? done() : setTimeout(look, 10);
look();"""


def request(url: str, body: object = None, headers: dict[str, str] | None = None) -> Any:
    data = None if body is None else json.dumps(body).encode()
    headers = {"content-type": "application/json", **(headers or {})}
    with urllib.request.urlopen(urllib.request.Request(url, data, headers)) as answer:
        return json.load(answer)


@contextlib.contextmanager
def started(*command: str, cwd: str) -> Iterator["subprocess.Popen[str]"]:
    """A process in a group of its own, which ends with the block."""
    process = subprocess.Popen(command, cwd=cwd, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True, process_group=0)
    try:
        yield process
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def cpu_s(group: int) -> float:
    """The CPU time of a process group's living processes."""
    ticks = 0
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            fields = stat.read_text().rpartition(")")[2].split()
            ticks += int(fields[11]) + int(fields[12]) if int(fields[2]) == group else 0
    return ticks / os.sysconf("SC_CLK_TCK")


class Node:
    def __init__(self, process: "subprocess.Popen[str]") -> None:
        assert process.stdout
        line = json.loads(process.stdout.readline())
        self.pid, self.base, self.desk_token = process.pid, line["address"], line["agents"][0]["token"]

    def call(self, path: str, body: object = None) -> Any:
        headers = {"authorization": f"Bearer {TOKEN}", "idempotency-key": uuid.uuid4().hex}
        return request(f"{self.base}/v1/tenants/1/{path}", body, headers)

    def customer_writes(self, number: int) -> str:
        conversation: str = self.call("conversations", {"account": 1, "customer": f"customer-{number}"})["conversation"]
        self.call(f"conversations/{conversation}/messages", {"text": f"Where is my order SF-{number:04}?"})
        return conversation

    def agent_serves(self, conversation: str, number: int) -> None:
        self.call("seats/1/commands", {"act": "pick", "conversation": conversation})
        claim = self.call(f"conversations/{conversation}")["contact"]["offer"]
        for turn in range(MESSAGES // 2):
            self.call(f"conversations/{conversation}/messages", {"text": f"Question {turn} about SF-{number:04}."})
            self.call("seats/1/commands", {"act": "send", "claim": claim, "text": f"Answer {turn} about SF-{number:04}."})


class Browser:
    def __init__(self, driver: "subprocess.Popen[str]") -> None:
        assert driver.stdout
        port = next(found[1] for line in driver.stdout if (found := re.search(r"successfully on port (\d+)", line)))
        switches = ["--disable-gpu", "--window-size=1440,900", *(["--no-sandbox"] if os.geteuid() == 0 else [])]
        wanted = {"alwaysMatch": {"goog:chromeOptions": {"binary": BROWSER, "args": switches}}}
        self.pid, self.url = driver.pid, f"http://127.0.0.1:{port}/session"
        self.url += "/" + request(self.url, {"capabilities": wanted})["value"]["sessionId"]

    def run(self, script: str, *arguments: object) -> Any:
        return request(f"{self.url}/execute/async", {"script": script, "args": arguments})["value"]

    def show(self, tab: str, rows: int) -> None:
        self.run(WAIT % f"document.querySelector('[data-list={tab}]')")
        # A real click, after which the page may play sounds.
        (element,) = request(f"{self.url}/element", {"using": "css selector", "value": f"[data-list={tab}]"})["value"].values()
        request(f"{self.url}/element/{element}/click", {})
        self.run(WAIT % f"document.querySelector('#inbox-list li[aria-setsize=\"{rows}\"]')")

    def switching(self, name: str) -> None:
        before = cpu_s(self.pid)
        times = [self.run(SWITCH, (turn + 1) % OPEN_CHATS) for turn in range(SWITCHES)]
        cpu_ms = (cpu_s(self.pid) - before) / SWITCHES * 1000
        median, p95 = statistics.median(times), statistics.quantiles(times, n=20)[-1]
        print(f"switch, {name}: median {median:.0f} ms, p95 {p95:.0f} ms; {cpu_ms:.0f} ms of the browser's CPU", flush=True)


def idle(name: str, browser: Browser, node: Node, seconds: float) -> None:
    # The garbage of what came before is collected first.
    time.sleep(seconds / 4)
    before = [cpu_s(browser.pid), cpu_s(node.pid)]
    time.sleep(seconds)
    ours, nodes = ((cpu_s(pid) - then) / seconds for pid, then in zip((browser.pid, node.pid), before, strict=True))
    print(f"idle, {name}: browser {ours:.2%} of a core, node {nodes:.2%}", flush=True)


def measure(node: Node, browser: Browser, idle_s: float) -> None:
    conversations = [node.customer_writes(number) for number in range(CONVERSATIONS)]
    request(f"{browser.url}/url", {"url": f"{node.base}/desk/?lang=en#token={node.desk_token}"})
    browser.run(WAIT % "document.querySelector('main')?.dataset.link === 'live'")
    start = time.monotonic()
    browser.show("unassigned", CONVERSATIONS)
    print(f"first load of {CONVERSATIONS} rows with previews: {time.monotonic() - start:.2f} s", flush=True)
    browser.switching("waiting conversations, read from the node")
    for number, conversation in enumerate(conversations[:OPEN_CHATS]):
        node.agent_serves(conversation, number)
    browser.show("all", CONVERSATIONS)
    browser.switching(f"open chats of {MESSAGES} messages")
    browser.show("mine", OPEN_CHATS)
    idle("Mine", browser, node, idle_s)
    browser.run("document.getElementById('field').focus(); arguments[0]()")
    idle("Mine, with a blinking caret", browser, node, idle_s)
    browser.show("all", CONVERSATIONS)
    idle("All", browser, node, idle_s)


def main() -> None:
    binary, idle_s = str(Path(sys.argv[1]).resolve()), float(sys.argv[2]) if len(sys.argv) > 2 else 120
    with tempfile.TemporaryDirectory() as directory:
        for name, text in {"tidegate.toml": CONFIG, "policy.toml": POLICY, "token": TOKEN}.items():
            Path(directory, name).write_text(text)
        with (
            started(binary, "serve", "--json", "-c", "tidegate.toml", cwd=directory) as node,
            started("chromedriver", "--port=0", cwd=directory) as driver,
        ):
            measure(Node(node), Browser(driver), idle_s)


if __name__ == "__main__":
    main()
