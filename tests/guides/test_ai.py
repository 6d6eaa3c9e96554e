"""The guides to AI agents, the demo, drills and peaks. Models and the browser are mocks."""

import json
import os
import re
import runpy
import threading
import time
import tomllib
import urllib.error
import urllib.request
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import manual
import pytest

HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def eventually(probe):
    for _ in range(1_200):
        if found := probe():
            return found
        time.sleep(0.1)
    pytest.fail("the awaited event never came")


class Client:
    def __init__(self, base, token=""):
        self.base, self.token = base, token

    def __call__(self, path, body=None, method=None, media_type="application/json"):
        headers = {"authorization": f"Bearer {self.token}", "content-type": media_type, "idempotency-key": uuid.uuid4().hex}
        data = json.dumps(body).encode() if isinstance(body, dict) else body
        try:
            with HTTP.open(urllib.request.Request(f"{self.base}/{path}", data, headers, method=method), timeout=120) as response:
                return json.loads(response.read() or "null")
        except urllib.error.HTTPError as error:
            pytest.fail(f"{path}: {error.read().decode()}")


class Chat:
    """A customer in the web chat."""

    def __init__(self, inbox="support", **session):
        self.web = Client("http://127.0.0.1:8080/v1/web")
        opened = self.web("sessions", {"inbox": inbox, **session})
        self.web.token, self.conversation = opened["token"], opened["conversation"]
        self.send("begin")

    def send(self, route, **fields):
        return self.web(route, {"client_msg_id": uuid.uuid4().hex, **fields})

    def ask(self, text, expected):
        after = self.send("messages", text=text)["n"]
        eventually(lambda: any(expected in item.get("text", "") for item in self.web(f"transcript?after={after}")["items"]))


class Agent:
    """A ready agent at seat 7."""

    def __init__(self, api, **skills):
        self.api = api
        api("agents/7", {"name": "Lin", "skills": skills, "units": 1}, "PUT")
        self.token = api("seats/7/token", {})["token"]
        self.act("sign_in")
        self.act("ready")

    def act(self, action, **fields):
        self.api("seats/7/commands", {"act": action, **fields})

    def accept(self):
        offer = eventually(lambda: self.api("seats/7")["offers"])[0]["offer"]
        self.act("accept", offer=offer)
        return offer


class Model(BaseHTTPRequestHandler):
    """Cites its first source. Its embeddings tell only whether a text is about dispatch."""

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["content-length"])))
        self.server.requests.append((request["model"], self.headers["authorization"], request.get("temperature")))
        if self.path == "/v1/embeddings":
            dispatch = re.compile("sent out|order.* ship|send it out|寄出|发货")
            vectors = [[1, 0] if dispatch.search(text) else [0, 1] for text in request["input"]]
            kind, body = "application/json", json.dumps({"data": [{"index": n, "embedding": v} for n, v in enumerate(vectors)]})
        else:
            chunk = {"choices": [{"index": 0, "delta": {"content": "Three days. [1]"}, "finish_reason": "stop"}]}
            kind, body = "text/event-stream", f"data: {json.dumps(chunk)}\n\ndata: [DONE]\n\n"
        self.send_response_only(200)
        self.send_header("content-type", kind)
        self.end_headers()
        self.wfile.write(body.encode())


@pytest.fixture
def listen():
    servers = []

    def start(server):
        server.requests = []
        servers.append(server)
        threading.Thread(target=server.serve_forever, args=[0.05]).start()
        return server.requests

    yield start
    for server in servers:
        server.shutdown()
        server.server_close()


def serve(reader, command="tidegate serve --config tidegate.toml"):
    """Starts a node, and returns its tenant's API."""
    reader.sh(f"{command.strip()} --json >node.json & PID=$!\nuntil [ -s node.json ]; do kill -0 $PID; sleep 0.1; done")
    node = json.loads(reader.sh("cat node.json"))
    return Client(f"{node['address']}/v1/tenants/1", node["admin_token"] or reader.sh("cat admin.token").strip())


def install(reader):
    reader.sh("tidegate init .")
    return serve(reader)


def reload(reader, api, path, expected):
    reader.sh("kill -HUP $PID")
    eventually(lambda: expected in json.dumps(api(path)))


def set_default_queue(reader, queue):
    reader.sh(f"""sed -i 's/^default_queue = .*/default_queue = "{queue}"/' policy.toml""")


def install_ai_agent(reader, blocks=None):
    """Follows the AI agent's guide in the reader's language. Returns the API and the FAQ's entry."""
    page = "guides/answers.zh" if reader.page.endswith(".zh") else "guides/answers"
    blocks = blocks or [block.text for block in manual.blocks(page) if block.kind == "toml"]
    reader.sh("tidegate init .")
    reader.copy_examples()
    set_default_queue(reader, "assistant")
    for path, text in zip(["faq.toml", "policy.toml", "tidegate.toml"], blocks, strict=True):
        reader.append(path, text)
    return serve(reader), tomllib.loads(blocks[0])["entry"][0]


def replay_on_node(reader, api, entry):
    chat = Chat()
    chat.ask(entry["questions"][0], entry["answer"])
    chat.send("leave")
    eventually(lambda: api("history")["contacts"] and not api("contacts")["contacts"])
    reader.append("new-faq.toml", reader.sh("cat faq.toml").replace(entry["answer"], "Within a week."))
    assert "Within a week." in reader.run("--at")


def replay_from_files(reader):
    assert "Within a week." in reader.run("--log data")
    reader.append("labelled.csv", reader.take("question,expected"))
    result = json.loads(reader.run("--questions"))
    assert result["accuracy"]["after"] == {"right": 1, "wrong": 0}
    assert (result["totals"]["changed"], result["totals"]["same"]) == (1, 1)


@pytest.mark.page("guides/answers")
def test_answers(reader):
    api, entry = install_ai_agent(reader, [reader.take(table) for table in ["[[entry]]", "[[queue]]", "[[tenant.ai]]"]])
    reader.run("answers check")
    replay_on_node(reader, api, entry)
    chat = Chat()
    chat.ask(entry["questions"][0], entry["answer"])
    chat.send("messages", text="agent")
    eventually(lambda: api("contacts")["contacts"][0]["queue"] == "support")
    reader.run("resources/ai/helper")
    assert entry["answer"] in json.dumps(api("resources/ai/helper/files"), ensure_ascii=False)
    reader.sh("kill $PID; wait $PID")
    replay_from_files(reader)
    assert all("/var/lib/tidegate" in block.text for block in reader.unused)
    reader.checked_by("tests/serve/answers.rs", "console")


@pytest.mark.page("guides/forms")
def test_forms(reader):
    reader.copy_examples()
    api = serve(reader, reader.take("forms check"))
    reader.append("examples/forms/repair.toml", reader.take("[[question]]"))
    reader.append("examples/forms/tidegate.toml", reader.take("[[tenant.form]]"))
    reload(reader, api, "resources", "repair")
    chat = Chat("shop")
    chat.ask("book a repair", "Does it still work?")
    chat.send("messages", text="no")
    eventually(lambda: [(one["queue"], one["class"]) for one in api("contacts")["contacts"]] == [("returns", "urgent")])


def pdf(text):
    stream = f"BT /F 12 Tf 50 700 Td ({text}) Tj ET"
    font = "<</Font<</F<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>>>>>"
    objects = [
        "<</Type/Catalog/Pages 2 0 R>>",
        "<</Type/Pages/Kids[3 0 R]/Count 1>>",
        f"<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Contents 4 0 R/Resources{font}>>",
        f"<</Length {len(stream)}>>\nstream\n{stream}\nendstream",
    ]
    body, table = "%PDF-1.4\n", "xref\n0 5\n0000000000 65535 f \n"
    for number, content in enumerate(objects, 1):
        table += f"{len(body):010} 00000 n \n"
        body += f"{number} 0 obj\n{content}\nendobj\n"
    return f"{body}{table}trailer\n<</Size 5/Root 1 0 R>>\nstartxref\n{len(body)}\n%%EOF\n"


@pytest.mark.page("guides/knowledge")
def test_knowledge(reader):
    api = install(reader)
    reader.sh("mkdir manuals")
    reader.append("manuals/kettle.pdf", pdf("Descale the kettle with vinegar every month."))
    reader.append("tidegate.toml", reader.take("[[tenant.document]]"))
    reload(reader, api, "resources", "kettle")
    assert re.search("30 (days|天)", reader.run("knowledge/ask"))
    found = json.dumps(api("knowledge/ask", {"question": "How do I descale the kettle?", "audience": "agent"}))
    assert "vinegar" in found and "https://shop.example/kettle.pdf#page=1" in found


@pytest.mark.page("guides/models")
def test_models(reader, listen):
    api, _ = install_ai_agent(reader)
    servers = [ThreadingHTTPServer(("127.0.0.1", port), Model) for port in [8081, 8082, 8083, 8090]]
    first, second, vision, embeddings = map(listen, servers)
    # The long tier downloads the real model. The mock has none.
    install = reader.take("install-model").strip()
    refused = reader.sh(f"HF_ENDPOINT=http://127.0.0.1:8090 {install} 2>&1 || true")
    assert "127.0.0.1:8090/sentence-transformers/paraphrase-multilingual-MiniLM-L12-v2/" in refused and "--from" in refused

    assert "48" in reader.run("answers ask") and embeddings
    reader.append("model.key", "a-key-for-the-mock\n")
    for table in ["model", "embeddings", "vision"]:
        reader.append("tidegate.toml", reader.take(f"[tenant.ai.{table}]"))
    reload(reader, api, "resources/ai/Assistant", "qwen2.5-vl")
    tested = api("resources/ai/Assistant/test", {})
    assert tested["ok"], tested
    # A language model is tested with two turns.
    assert first == 2 * [("qwen2.5-7b-instruct", "Bearer a-key-for-the-mock", 0.2)]
    assert second == 2 * [("qwen2.5-3b-instruct", None, None)] and vision == [("qwen2.5-vl-7b-instruct", None, None)]
    assert any("MiniLM" in model for model, _, _ in embeddings)


@pytest.mark.page("guides/next-best-action")
def test_cards(reader):
    api = install(reader)
    reader.append("tidegate.toml", reader.take("[[tenant.card]]"))
    reader.append("policy.toml", reader.take("[[queue]]"))
    set_default_queue(reader, "sales")
    reload(reader, api, "resources", "repairs")
    eventually(lambda: "sales" in json.dumps(api("queues")))
    agent, chat = Agent(api), Chat()
    agent.accept()
    chat.send("messages", text="Do you repair laptops?")
    cards = Client(api.base, agent.token)(f"conversations/{chat.conversation}/cards")["cards"]
    assert [card["title"] for card in cards] == ["Repairs go to Support", "Offer the extended warranty"]


@pytest.mark.page("guides/tools")
def test_tools(reader, listen):
    reader.copy_examples()
    reader.sh("cd examples/tools; openssl rand -base64 32 >tools.key; openssl rand -hex 32 >site.key")
    home = reader.home / "examples/tools"
    config = (home / "tidegate.toml").read_text().rpartition("[[tenant.tool]]")[0]
    config = re.sub("mcp_tool = .*", "", config).replace("/mcp", "/order_status")
    (home / "tidegate.toml").write_text(config + reader.take("[[tenant.tool]]"))
    shop, storefront = (runpy.run_path(str(home / name)) for name in ["shop.py", "storefront.py"])

    class RecordingShop(shop["Shop"]):
        def refund(self, call, number):
            writes.append(call)
            return super().refund(call, number)

    writes = listen(shop["http_server"](RecordingShop(), shop["read_key"](home / "tools.key"), 8700))
    serve(reader)
    chat = Chat("shop", identity=storefront["identity"]((home / "site.key").read_bytes().strip(), "wei"))
    chat.ask("I want a refund", "Which order?")
    chat.ask("A1001", "for order A1001?")
    assert not writes
    chat.ask("yes", "Refunded. Reference: R1.")
    shown = json.loads(reader.take('"purpose"'))
    assert shown.keys() == writes[0].keys()
    assert writes == [shown | {"conversation": chat.conversation, "idempotency_key": writes[0]["idempotency_key"]}]


@pytest.mark.page("guides/trainee")
def test_trainee(reader):
    api, table = install(reader), reader.take("[[tenant.exercise]]")
    reader.append("tidegate.toml", table)
    reload(reader, api, "exercises", '"id": "invoice"')
    exercise = tomllib.loads(table)["tenant"]["exercise"][0]
    turns = [{"at_ms": 1_000, "text": text} for text in [exercise["facts"][0]["question"], exercise["solution"]]]
    state = api("exercises/invoice/attempt", {"id": "a", "turns": turns, "now_ms": 2_000, "finished": True})
    assert (state["score"]["points"], state["lines"][-1]["text"]) == (100, exercise["closing"])


@pytest.mark.page("guides/peak-plans")
def test_peak_plans(reader):
    api = install(reader)
    reader.append("policy.toml", reader.take("wait_over"))
    reload(reader, api, "peak-plans", "double-11")
    assert re.findall(r'"on":(\w+)', reader.run("lasts_s")) == ["true", "true", "false"]
    reader.append("sale.toml", reader.take("[[demand]]"))
    assert re.search(r"callbacks accepted +[1-9]", reader.run("simulate"))


# A forecast needs a minute of traffic.
@pytest.mark.nightly
@pytest.mark.page("guides/look-ahead")
def test_look_ahead(reader):
    reader.follow("start/platform", "TOKEN=")
    api = Client(*reader.sh('echo "$NODE/v1/tenants/1" "$TOKEN"').split())
    agent = Agent(api, sales=8)

    def finish(count):
        for _ in range(count):
            api("conversations", {"account": 1, "customer": uuid.uuid4().hex, "queue": "sales"})
            claim = agent.accept()
            agent.act("end", claim=claim)
            agent.act("wrap_up", claim=claim, code="done")

    finish(12)
    request, shown = reader.take("what-if"), json.loads(reader.take("too-little-history"))
    eventually(lambda: api("what-if", {}) == shown)
    assert json.loads(reader.sh(request))["detail"] == shown["detail"]
    finish(18)
    eventually(lambda: api("what-if", {})["forecast"])
    result = json.loads(reader.sh(request))
    assert result["current"]["contacts"]["median"] > api("what-if", {})["forecast"]["current"]["total"]["contacts"]["median"]
    assert result["change"]["mean_wait_s"]["median"] <= 0


@pytest.mark.nightly
@pytest.mark.page("guides/demo")
def test_demo(reader):
    if "TIDEGATE_DATA" not in os.environ:
        pytest.skip("TIDEGATE_DATA is not set")
    reader.append("xdg-open", '#!/bin/sh\necho "$1" >~/opened\n')
    reader.sh(f"chmod +x xdg-open; PATH=$PWD:$PATH {reader.take('--open').strip()} & PID=$!")
    reader.sh("until [ -s opened ]; do kill -0 $PID; sleep 0.2; done")
    assert "<!doctype html" in reader.sh('curl -L "$(cat opened)"').lower()
    reader.sh("kill -INT $PID; wait $PID")
    reader.sh(f"zcat '{os.environ['TIDEGATE_DATA']}/anonymous-bank/may.txt.gz' >may.txt")
    # The exit code is the verdict of the demo's own checks.
    for excerpt in ["tidegate demo\n", "--trace"]:
        print(reader.run(excerpt))
        assert "<svg" in reader.sh("cat tidegate-demo.svg; rm tidegate-demo.svg")


@pytest.mark.nightly
@pytest.mark.page("guides/drill")
def test_drill(reader):
    reader.copy_examples()
    # A drill exits with 1 if its ledger differs from the node's.
    for excerpt in ["--kill-leader", "--rush", "--find-limit", "--prepare"]:
        print(reader.run(excerpt))
    reader.sh(f"NODE=http://127.0.0.1:8180 START=$(date -d '1 minute' +%s); play() {{ {reader.take('--shard')} }}")
    reader.sh("PART=1/2 play >1.json & FIRST=$!; PART=2/2 play >2.json; wait $FIRST")
    ledgers = [json.loads(reader.sh(f"cat {part}.json"))["ledger"] for part in [1, 2]]
    contacts = [sum(channel["contacts"] for channel in ledger["drill"].values()) for ledger in ledgers]
    assert all(contacts) and [ledger["counter"] for ledger in ledgers] == [sum(contacts)] * 2
    assert all("<svg" in reader.sh(f"cat {report}.html") for report in ["drill", "limit"])
