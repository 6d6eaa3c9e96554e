"""Measures the AI agent on real chats, and compares versions blindly.

  dialogues.py replay PATH_OF_TIDEGATE 301-500 new.jsonl    plays $TIDEGATE_DATA/jd-chats against a node on loopback
  dialogues.py sheet old.jsonl new.jsonl sheet.jsonl        lists their answers for a labeller, without the version
  dialogues.py score old.jsonl new.jsonl labels.tsv         reads lines of an item's id and right, partly or wrong

The customers say what they said to a person, whatever the AI agent replies, so they never pick a choice.
The outputs quote the chats: keep them out of the repository.
"""

import argparse
import contextlib
import gzip
import hashlib
import http.client
import itertools
import json
import math
import os
import re
import subprocess
import sys
import tempfile
import time
import tomllib
import uuid
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from node_setup import ONE_TENANT, TOKEN

POLICY = """name = "shop"
default_queue = "bot"
default_class = "regular"
skills = ["ai"]
class = [{ name = "regular" }]
queue = [{ name = "bot", step = [{ name = "bot", who = "ai" }] }, { name = "people", step = [{ name = "people", who = "not ai" }] }]
"""
AGENT = """inbox = [{ name = "shop", account = 1 }]
[[tenant.ai]]
seat = 9
seats = 8
name = "Assistant"
faq = ["faq.toml"]
people = "people"
mode = "alone"
"""
CHATS_AT_ONCE = 50
BURST_GAP_SECONDS = 0.3
# The AI agent waits two seconds for the rest of a burst, so a longer silence ends its turn.
QUIET_SECONDS = 3
REPLY_SECONDS_MAX, START_SECONDS_MAX = 30, 600
CONTEXT_LINES = 6
LABELS = ["right", "partly", "wrong"]
# No customer types a mask, and its name would match the FAQ's words.
UNMASKED = {
    "[数字x]": "35",
    "[订单x]": "70012345678",
    "[金额x]": "59.90",
    "[日期x]": "2018-06-01",
    "[时间x]": "10:30:00",
    "[电话x]": "13800000000",
    "[身份证号x]": "000000000000000000",
    "[链接x]": "https://shop.example/100.html",
    "[邮箱x]": "wang@mail.example",
    "[姓名x]": "王明",
    "[地址x]": "长安路8号",
    "[站点x]": "城东",
    "[组织机构x]": "明远公司",
}
# The data set joins consecutive messages with one space. These spaces are taken to be inside a message: around punctuation that
# joins, between Latin words, and between the fields of an order's card.
BETWEEN_MESSAGES = re.compile(r"(?<![\s:,，;]) (?![\s,，;]|\[时间x\])(?!(?<=[A-Za-z] )[A-Za-z])(?!(?<=x\] )\w+:)")
# The AI agent's own sentences, by their ends.
SENTENCES = {"或输入“人工”转人工。": "miss", "都不是": "choices"} | dict.fromkeys(["可以帮您？", "再见！", "2. 转人工"], "courtesy")
# A turn has the first of these kinds that it contains.
KINDS = ["answer", "hand-over", "ended", "choices", "miss", "courtesy", "other"]


@dataclass
class Line:
    side: str
    text: str


@dataclass
class Turn:
    chat: int
    turn: int
    context: list[str]
    messages: list[str]
    replies: list[str]
    kind: str
    answers: dict[str, str]
    """The text by the entry's id. The ids of answers about the contact itself begin with `about:`."""
    hand_over: str | None
    """The reason. Like `exit`, it can come with an answer."""
    exit: str | None

    def items(self) -> dict[str, str]:
        """Its answers by an id that is the same for every version that gives them here."""
        return {hashlib.sha256(f"{self.chat} {self.turn} {text}".encode()).hexdigest()[:8]: text for text in self.answers.values()}


class Node:
    def __init__(self, address: str) -> None:
        self.address = address.removeprefix("http://").rstrip("/")

    def call(self, path: str, token: str | None, body: object = None) -> bytes:
        headers = {"content-type": "application/json"} | ({"authorization": f"Bearer {token}"} if token else {})
        deadline = time.monotonic() + REPLY_SECONDS_MAX
        while True:
            with contextlib.closing(http.client.HTTPConnection(self.address, timeout=REPLY_SECONDS_MAX)) as connection:
                connection.request("GET" if body is None else "POST", path, None if body is None else json.dumps(body), headers)
                response = connection.getresponse()
                answer = response.read()
            if response.status < 300:
                return answer
            if response.status not in (429, 503) or time.monotonic() > deadline:
                raise RuntimeError(f"{path}: {response.status} {answer.decode()}")
            time.sleep(json.loads(answer).get("retry_after_ms", 1000) / 1000)

    def fallbacks(self) -> int:
        """Look-ups that had to do without embeddings."""
        lines = self.call("/metrics", TOKEN).decode().splitlines()
        return sum(int(line.split()[-1]) for line in lines if line.startswith("tidegate_ai_embedding_fallbacks_total"))

    def warm_up(self) -> None:
        """Waits until the AI agent replies, with its embeddings if it has any."""
        deadline = time.monotonic() + START_SECONDS_MAX
        while time.monotonic() < deadline:
            before = self.fallbacks()
            customer = Customer(self)
            customer.say(["请问仓库的屋顶是什么材料做的？"])
            customer.leave()
            if self.fallbacks() == before:
                return
        raise RuntimeError("the AI agent still has no embeddings")


class Customer:
    """A new visitor of the web chat."""

    def __init__(self, node: Node) -> None:
        session = json.loads(node.call("/v1/web/sessions", None, {"inbox": "shop"}))
        self.node = node
        self.token = session["token"]
        self.conversation = session["conversation"]
        self.seen = 0
        self.send("begin")

    def send(self, command: str, **fields: str) -> None:
        self.node.call(f"/v1/web/{command}", self.token, {"client_msg_id": uuid.uuid4().hex, **fields})

    def leave(self) -> None:
        self.send("leave")

    def say(self, messages: list[str]) -> list[dict[str, Any]]:
        """Sends a burst, waits for the replies, and returns the new items as a supervisor sees them."""
        for at, text in enumerate(messages):
            time.sleep(BURST_GAP_SECONDS if at else 0)
            self.send("messages", text=text)
        after = self.seen
        has_reply = False
        deadline = time.monotonic() + REPLY_SECONDS_MAX
        while True:
            page = json.loads(self.node.call(f"/v1/web/transcript?after={after}&wait_s={QUIET_SECONDS}", self.token))
            if has_reply and page["n"] == after:
                break
            if not has_reply and time.monotonic() > deadline:
                raise RuntimeError(f"the AI agent did not reply to {messages}")
            after = page["n"]
            has_reply |= any(item["kind"] in ("agent", "ai", "transferred", "ended") for item in page["items"])
        path = f"/v1/tenants/1/conversations/{self.conversation}/messages?after={self.seen}&limit=1000"
        items: list[dict[str, Any]] = json.loads(self.node.call(path, TOKEN))["items"]
        self.seen = items[-1]["n"]
        return items


@contextlib.contextmanager
def started(options: argparse.Namespace) -> Iterator[Node]:
    config = ONE_TENANT + AGENT
    if options.embeddings:
        config += f"[tenant.ai.embeddings]\naddress = {json.dumps(options.embeddings)}\nmodel = 'default'\ntimeout_s = 20\n"
    with tempfile.TemporaryDirectory() as temporary:
        directory = Path(temporary)
        files = {"tidegate.toml": config, "policy.toml": POLICY, "token": TOKEN, "faq.toml": options.faq.read_text()}
        for name, text in files.items():
            (directory / name).write_text(text)
        if options.model_folder:
            (directory / "node/models").mkdir(parents=True)
            (directory / "node/models/embeddings").symlink_to(options.model_folder.resolve(strict=True))
        command = [options.tidegate, "serve", "--json", "-c", str(directory / "tidegate.toml")]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as server:
            try:
                assert server.stdout
                yield Node(json.loads(server.stdout.readline() or sys.exit("the node did not start"))["address"])
            finally:
                server.terminate()


def read_chats(path: Path, first: int, last: int) -> dict[int, list[Line]]:
    """Chats are numbered from 1, in the file's order."""
    with gzip.open(path, "rt", encoding="utf-8") as file:
        rows = (line.rstrip("\n").split("\t", 2) for line in itertools.islice(file, 1, None))
        chats = itertools.islice(enumerate(itertools.groupby(rows, key=lambda row: row[0]), 1), first - 1, last)
        return {number: [Line(side, text.strip()) for _, side, text in lines] for number, (_, lines) in chats}


def unmasked(text: str) -> str:
    for mask, value in UNMASKED.items():
        text = text.replace(mask, value)
    return text


def play(node: Node, chat: int, lines: list[Line], entries: dict[str, str], splits: bool) -> list[Turn]:
    turns: list[Turn] = []
    customer = None
    before: list[str] = []
    for side, group in itertools.groupby(lines, key=lambda line: line.side):
        texts = [line.text for line in group if line.text]
        if side == "customer" and texts:
            customer = customer or Customer(node)
            messages = [unmasked(part) for text in texts for part in (BETWEEN_MESSAGES.split(text) if splits else [text])]
            items = customer.say(messages)
            turns.append(classified(chat, len(turns) + 1, before[-CONTEXT_LINES:], messages, items, entries))
            if turns[-1].exit:
                customer = None
            elif turns[-1].hand_over:
                customer.leave()
                customer = None
        before += [f"{side}: {unmasked(text)}" for text in texts]
    if customer:
        customer.leave()
    return turns


def classified(
    chat: int, turn: int, context: list[str], messages: list[str], items: list[dict[str, Any]], entries: dict[str, str]
) -> Turn:
    replies = [item["text"] for item in items if item["item"] in ("from_seat", "explained")]
    answers = {name: text for name, text in entries.items() if any(text in reply for reply in replies)}
    answers |= {f"about:{item['why']}": item["text"] for item in items if item["item"] == "explained"}
    hand_over = next((item["why"] for item in items if item["item"] == "handed_over"), None)
    exit = next((item["exit"] for item in items if item["item"] == "ended"), None)
    kinds = {kind for end, kind in SENTENCES.items() if any(reply.endswith(end) for reply in replies)}
    kinds |= {kind for kind, found in [("answer", answers), ("hand-over", hand_over), ("ended", exit)] if found}
    return Turn(chat, turn, context, messages, replies, min(kinds or {"other"}, key=KINDS.index), answers, hand_over, exit)


def write_lines(path: Path, rows: list[dict[str, Any]]) -> None:
    path.write_text("".join(json.dumps(row, ensure_ascii=False) + "\n" for row in rows))


def replay(options: argparse.Namespace) -> None:
    if "TIDEGATE_DATA" not in os.environ:
        sys.exit("set TIDEGATE_DATA to the directory that holds jd-chats/chats.tsv.gz")
    first, last = map(int, options.chats.split("-"))
    chats = read_chats(Path(os.environ["TIDEGATE_DATA"], "jd-chats/chats.tsv.gz"), first, last)
    entries = {entry["id"]: entry["answer"] for entry in tomllib.loads(options.faq.read_text())["entry"]}
    with started(options) as node, ThreadPoolExecutor(CHATS_AT_ONCE) as pool:
        node.warm_up()
        before = node.fallbacks()
        played = pool.map(lambda chat: play(node, chat, chats[chat], entries, not options.whole_lines), chats)
        turns = [turn for chat in played for turn in chat]
        fallbacks = node.fallbacks() - before
    write_lines(options.output, [asdict(turn) for turn in turns])
    print(f"{len(chats)} chats, {len(turns)} turns: {dict(Counter(turn.kind for turn in turns).most_common())}")
    if fallbacks:
        sys.exit(f"{fallbacks} look-ups had to do without embeddings, so this run does not measure them")


def read_runs(paths: list[Path]) -> list[list[Turn]]:
    runs = [[Turn(**json.loads(line)) for line in path.read_bytes().splitlines()] for path in paths]
    if len({tuple((turn.chat, turn.turn) for turn in run) for run in runs}) > 1:
        sys.exit("the runs have different turns; replay the same chats for each")
    return runs


def sheet(options: argparse.Namespace) -> None:
    rows = {
        item: {"id": item, "before": turn.context, "customer": " ".join(turn.messages), "answer": answer}
        for run in read_runs(options.runs)
        for turn in run
        for item, answer in turn.items().items()
    }
    # The ids are hashes, so their order is a shuffle.
    write_lines(options.output, [rows[item] for item in sorted(rows)])
    print(f"{len(rows)} answers to label")


def share(count: int, total: int) -> str:
    """With Wilson's 95% interval, which takes the answers as independent."""
    if total == 0:
        return "none"
    z = 1.96
    middle = (count + z * z / 2) / (total + z * z)
    half = z * math.sqrt(count * (total - count) / total + z * z / 4) / (total + z * z)
    return f"{count / total:.1%} ({max(middle - half, 0):.1%} to {middle + half:.1%})"


def score(options: argparse.Namespace) -> None:
    labels: dict[str, str] = {}
    for number, line in enumerate(options.labels.read_text().splitlines(), 1):
        match line.split():
            case [item, label, *_] if label in LABELS and labels.get(item, label) == label:
                labels[item] = label
            case [_, *_]:
                sys.exit(f"{options.labels}:{number}: give each id one label: {', '.join(LABELS)}")
    runs = read_runs(options.runs)
    if missing := {item for run in runs for turn in run for item in turn.items()} - labels.keys():
        sys.exit(f"these answers have no label: {' '.join(sorted(missing))}")
    print("| Run | Turns | Answers | Right | Partly | Wrong | Share wrong (95% interval) | Hand-overs | Ended as solved |")
    print("|---" * 9 + "|")
    for path, run in zip(options.runs, runs, strict=True):
        counts = Counter(labels[item] for turn in run for item in turn.items())
        cells = [path.stem, len(run), counts.total(), *(counts[label] for label in LABELS), share(counts["wrong"], counts.total())]
        cells += [sum(turn.hand_over is not None for turn in run), sum(turn.exit == "served" for turn in run)]
        print("|", " | ".join(map(str, cells)), "|")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(required=True)
    command = commands.add_parser("replay")
    command.add_argument("tidegate")
    command.add_argument("chats", help="FIRST-LAST, from 1")
    command.add_argument("output", type=Path)
    command.add_argument("--faq", type=Path, default=Path(__file__).with_name("dialogues-faq.toml"))
    command.add_argument("--embeddings", metavar="URL", help="an embeddings server: the URL before /embeddings")
    command.add_argument("--model-folder", type=Path, help="a folder to link as models/embeddings in the data directory")
    command.add_argument("--whole-lines", action="store_true", help="send each line as one message, without splitting it at spaces")
    command.set_defaults(run=replay)
    for run, last in [(sheet, "output"), (score, "labels")]:
        command = commands.add_parser(run.__name__)
        command.add_argument("runs", type=Path, nargs="+", help="outputs of replay")
        command.add_argument(last, type=Path)
        command.set_defaults(run=run)
    options = parser.parse_args()
    options.run(options)


if __name__ == "__main__":
    main()
