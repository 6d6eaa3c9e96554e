"""The guides for platform teams, and the examples of the API reference."""

import base64
import datetime
import hmac
import json
import os
import re
import shlex
import socketserver
import ssl
import threading
import time
import uuid
import zipfile
from contextlib import contextmanager

import manual
import pytest

SIGNED_IN = "NODE=http://127.0.0.1:8080 ADMIN=$(cat admin.token)"


def start(reader):
    reader.sh(f"tidegate serve --config tidegate.toml >node.log 2>&1 & PID=$!; {SIGNED_IN}")
    reader.sh("until curl -s $NODE/readyz; do kill -0 $PID || { cat node.log; false; }; sleep 0.05; done")


def stop(reader):
    reader.sh("kill $PID; wait $PID")


def install(reader):
    reader.sh("tidegate init .")
    start(reader)


def request(path, tenant=1):
    return f'curl --no-fail --fail-with-body "$NODE/v1/tenants/{tenant}/{path}" -H "authorization: Bearer $ADMIN"'


def get(reader, path, tenant=1):
    return json.loads(reader.sh(request(path, tenant)))


def send(reader, path, method="POST", tenant=1, **body):
    options = f"-X {method} -H 'idempotency-key: {uuid.uuid4()}' --json {shlex.quote(json.dumps(body))}"
    return json.loads(reader.sh(f"{request(path, tenant)} {options}"))


def command(reader, act, **fields):
    return send(reader, "seats/1/commands", act=act, **fields)


def responses(printed):
    """The JSON values that a block printed one after another."""
    values = []
    while printed := printed.lstrip():
        value, end = json.JSONDecoder().raw_decode(printed)
        values.append(value)
        printed = printed[end:]
    return values


def reload(reader):
    reader.sh("tidegate config check tidegate.toml; kill -HUP $PID")
    reader.until(f"{request('policy')} | cmp -s - policy.toml")


def accept_chat(reader, queue="support"):
    """Ann accepts a new customer's question. Returns the conversation and her claim."""
    send(reader, "accounts/1", "PUT", name="app", delivery="view")
    send(reader, "agents/1", "PUT", name="Ann", units=2)
    command(reader, "sign_in")
    command(reader, "ready")
    conversation = send(reader, "conversations", account=1, customer="wei", queue=queue)["conversation"]
    send(reader, f"conversations/{conversation}/messages", text="请为订单 A-1234 退款")
    claim = get(reader, "seats/1")["offers"][0]["offer"]
    command(reader, "accept", offer=claim)
    return conversation, claim


def finish_chat(reader, claim):
    command(reader, "send", claim=claim, text="Done.")
    command(reader, "end", claim=claim)


def run_around_today(reader, excerpt):
    """Runs a block as written, and then with dates on which the node had contacts."""
    script, today, days = reader.take(excerpt), datetime.date.today(), datetime.timedelta(2)
    reader.until(f"{request('history')} | grep '\"served\"'")
    reader.sh(script)
    return reader.sh(re.sub(r"--from \S+ --to \S+", f"--from {today - days} --to {today + days}", script))


@pytest.mark.page("guides/tasks")
def test_tasks(reader):
    reader.follow("start/platform", "TOKEN=")
    [task] = responses(reader.run("api POST contacts"))[-1]["contacts"]
    assert (task["reference"], task["class"], task["queue"]) == ("order-4711", "gold", "sales")
    reader.append("rules.toml", reader.take("[[route]]"))
    reader.run("rules.toml")
    for attributes, expected in [
        ({"type": "refund", "amount": 1000}, ("support", "gold", {"support": 8})),
        ({"type": "repair", "language": "english"}, ("support", "regular", {"english": 1})),
        ({"type": "repair", "customer": {"tier": "trial"}}, ("sales", "regular", None)),
    ]:
        task = get(reader, "contacts/" + send(reader, "contacts", account=1, attributes=attributes)["contact"])
        assert (task["queue"], task["class"], task.get("skills")) == expected
    reader.run("merge_attributes")
    assert get(reader, "contacts/1")["attributes"] == {"type": "refund", "amount": 55}
    reader.run("cancel")
    reader.until(f"{request('history?reference=order-4711')} | grep cancelled")


def mock_imap(line):
    tag, verb = line.split()[:2]
    data = {
        "CAPABILITY": "* CAPABILITY IMAP4rev1\r\n",
        **dict.fromkeys(["SELECT", "EXAMINE"], "* 0 EXISTS\r\n* OK [UIDVALIDITY 1] ok\r\n* OK [UIDNEXT 1] ok\r\n"),
    }
    return f"{data.get(verb, '')}{tag} OK done"


def mock_smtp(line):
    return {"EHLO": "250-mock\r\n250 AUTH PLAIN", "AUTH": "235 ok", "QUIT": "221 bye"}.get(line[:4], "250 ok")


@contextmanager
def mail_server(home, port, greeting, answer):
    """Answers line by line over TLS, and yields the lines received."""
    tls, received = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), []
    tls.load_cert_chain(home / "mail.pem", home / "mail.key")

    class Session(socketserver.BaseRequestHandler):
        def handle(self):
            with tls.wrap_socket(self.request, server_side=True) as peer:
                peer.sendall(f"{greeting}\r\n".encode())
                for line in peer.makefile():
                    received.append(line)
                    peer.sendall(f"{answer(line)}\r\n".encode())

    with socketserver.ThreadingTCPServer(("10.20.0.1", port), Session) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, args=[0.05], daemon=True).start()
        try:
            yield received
        finally:
            server.shutdown()


@pytest.mark.page("guides/resources")
def test_resources(reader):
    reader.sh("""
        tidegate init .
        ip address add 10.20.0.1/32 dev lo
        echo 10.20.0.1 imap.acme.example smtp.acme.example >>/etc/hosts
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout mail.key -out mail.pem -subj /CN=mail \
          -addext 'subjectAltName=DNS:*.acme.example' -addext basicConstraints=CA:FALSE
        export SSL_CERT_FILE=$PWD/mail.pem
    """)
    config = reader.home / "tidegate.toml"
    config.write_text(re.sub(r"(?s)\[resources\].*(?=\[\[admin\]\])", reader.take("[resources]"), config.read_text()))
    start(reader)
    [offer] = responses(reader.run("api()"))[-1]["offers"]
    assert offer["queue"] == "billing"
    reader.run("pause-reasons")
    assert get(reader, "policy/pause-reasons/lunch", 7)["zh"] == "午餐"
    assert get(reader, "policy/surveys", 7)["items"] == []
    task = send(reader, "contacts", tenant=7, account=1, attributes={"type": "refund"})
    assert get(reader, f"contacts/{task['contact']}", 7)["queue"] == "billing"
    with mail_server(reader.home, 993, "* OK hi", mock_imap) as imap, mail_server(reader.home, 465, "220 hi", mock_smtp) as smtp:
        _, tested, saved = responses(reader.run("MAILBOX="))
    assert tested["ok"], tested
    assert "correct horse" in "".join(imap)
    assert base64.b64encode(b"\0help@acme.example\0correct horse").decode() in "".join(smtp)
    assert saved["secrets"] == ["password"] and not saved.get("error")
    assert json.loads(reader.sh("curl $NODE/v1/web/inbox?inbox=acme -H 'origin: https://acme.example'"))["name"]["en"] == "acme"


def signed_identity(secret, **claims):
    def encode(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    signed = b".".join(encode(json.dumps(part).encode()) for part in [{"alg": "HS256", "kid": "k1"}, claims])
    return (signed + b"." + encode(hmac.digest(secret, signed, "sha256"))).decode()


def follow_verified_identities(reader):
    reader.run("api()")
    other = f"conversations/{send(reader, 'conversations', account=2, customer='other')['conversation']}/identities"
    send(reader, other, by="phone", value="+8613800138000")
    assert [link["conversation"] for link in get(reader, other)["linked"]] == [reader.sh("printf $CONVERSATION")]
    reader.sh("openssl rand -hex 32 > site.key")
    reader.append("tidegate.toml", reader.take("[[tenant.inbox]]"))
    reload(reader)
    reader.until("curl $NODE/v1/web/inbox?inbox=shop | jq -e .verified_only")
    identity = signed_identity(reader.sh("cat site.key").strip().encode(), aud="shop", sub="user-17", exp=int(time.time()) + 1800)
    body = json.dumps({"inbox": "shop", "identity": identity})
    assert json.loads(reader.sh(f"curl $NODE/v1/web/sessions --json '{body}'"))["verified"]
    reader.run("DELETE")
    assert get(reader, other)["linked"] == []


@pytest.mark.page("guides/customer-directory")
def test_customer_directory(reader):
    install(reader)
    saved, found, history = responses(reader.run("api()"))
    assert [customer["id"] for customer in found["customers"]] == [saved["id"]]
    assert (found["customers"][0]["emails"], history["contacts"]) == (["wei@example.com"], [])
    owners = []
    for line in reader.take("merge").splitlines():
        reader.sh(line)
        owners.append(get(reader, "customers/user-2")["id"])
    before, merged, undone = owners
    assert merged == saved["id"] != before == undone
    follow_verified_identities(reader)


@pytest.mark.page("guides/conversations")
def test_conversations(reader):
    install(reader)
    reader.append("policy.toml", reader.take("[[queue]]"))
    reload(reader)
    _, claim = accept_chat(reader, "inbox")
    command(reader, "snooze", claim=claim, for_ms=3_600_000)
    [row] = get(reader, "seats/1/conversations?list=mine")["conversations"]
    assignment = row["assignment"]
    assert (assignment["status"], assignment["assignee"], assignment["answer_owed"]) == ("snoozed", "1", True)
    assert assignment["until_ms"] - assignment["unanswered_since_ms"] >= 3_600_000


@pytest.mark.nightly
@pytest.mark.page("guides/policy")
def test_policy(reader):
    reader.checked_by("router/core/tests/core/guide.rs", "story")
    install(reader)
    while reader.unused:
        (reader.home / "policy.toml").write_text(reader.take())
        reload(reader)


@pytest.mark.page("guides/reports")
def test_reports(reader):
    install(reader)
    conversation, claim = accept_chat(reader)
    finish_chat(reader, claim)
    assert "support" in run_around_today(reader, "report queues")
    with zipfile.ZipFile(reader.home / "today.xlsx") as workbook:
        assert any(b">Ann<" in workbook.read(name) for name in workbook.namelist())
    run_around_today(reader, "report contacts")
    _, row = reader.sh("cat november.csv").splitlines()
    assert {"Ann", "served", "support"} <= set(row.split(","))
    reader.until(f"{reader.take('curl').strip()} | grep {conversation}")


@pytest.mark.page("guides/outcomes")
def test_outcomes(reader):
    install(reader)
    reader.append("policy.toml", reader.take("[[survey]]") + reader.take("[[order_kind]]"))
    reader.sh("""sed -i '/^async/a overdue_after = "10min"' policy.toml""")
    reload(reader)
    assert get(reader, "policy/surveys/support")["percent"] == 50
    _, claim = accept_chat(reader)
    command(reader, "order", claim=claim, kind="refund", urgency="normal")
    assert [(ticket["kind"], ticket["queue"]) for ticket in get(reader, "orders")["orders"]] == [("refund", "office")]
    finish_chat(reader, claim)
    from_history = run_around_today(reader, "--at")
    stop(reader)
    for report in from_history, reader.run("--within"):
        assert re.search(r"served +1\b", report), report


@pytest.mark.nightly
@pytest.mark.page("reference/api")
def test_api(reader):
    python, modules = (shlex.quote(os.environ[f"TIDEGATE_{name}_GENERATOR"]) for name in ["PYTHON", "TS"])
    reader.sh(f"PATH=$PATH:{python}; ln -s {modules} node_modules; export npm_config_offline=true")
    reader.run("openapi")
    assert list(reader.home.glob("*/*/models/seat_command_accept.py"))
    assert "SeatCommandAccept:" in (reader.home / "tidegate.ts").read_text()
    reader.follow("start/platform", "TOKEN=")
    [warning] = send(reader, "agents/9", "PUT", name="new", skills={"sale": 5})["warnings"]
    assert (warning["code"], warning["field"]) == ("unknown-skill", "/skills/sale")


@pytest.mark.nightly
@pytest.mark.page("reference/metrics")
def test_metrics(reader):
    install(reader)
    reader.append("prometheus.yml", reader.take("scrape_configs"))
    reader.sh(f"""
        cp {shlex.quote(str(manual.ROOT / "packaging/prometheus/alerts.yml"))} .
        curl $NODE/v1/tokens -H "authorization: Bearer $ADMIN" --json '{{"name":"p","role":"viewer"}}' |
          jq -r .token >tidegate.token
        {shlex.quote(os.environ["TIDEGATE_PROMETHEUS"])} --config.file prometheus.yml --storage.tsdb.path series \
          --web.listen-address 127.0.0.1:9090 &
    """)
    reader.until("curl 127.0.0.1:9090/api/v1/query?query=tidegate_contacts_open | jq -e '.data.result[0]'")
    assert json.loads(reader.sh("curl 127.0.0.1:9090/api/v1/rules"))["data"]["groups"]
