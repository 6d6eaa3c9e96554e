"""The guides to voice, video and campaigns. The mock carrier has a network namespace of its own."""

import base64
import hmac
import json
import re
import socket
import sqlite3
import ssl
import subprocess
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace
from urllib.parse import parse_qs

import manual
import pytest
from shell import isolate_network

VOICE, OUTBOUND = "guides/channels/voice", "guides/outbound/"
NODE_HOST, CARRIER_HOST = "203.0.113.10", "192.0.2.1"
LOCAL_HOSTS = ["bot.example.net", "crm.example.net", "api.twilio.com", "turn.example.com"]
CARRIER_HOSTS = ["sip.example.net", "sip.telnyx.com", "acme.pstn.twilio.com"]
PROMPTS = manual.ROOT / "channels/voice/prompts/en"
PATIENCE_S = 90
ALWAYS = {"hours": {"mon-sun": "00:00-24:00"}}
AT_AUDIO_RATE = """
import os, time
while samples := os.read(0, 320):
    time.sleep(os.write(1, samples) / 16_000)
"""
MAILBOX = """[[tenant.email]]
name = "mail"
account = 25
address = "support@shop.example"
smtp.listen = "127.0.0.1:2525"
send.directory = "sent"
"""
SRTP_KEY = f"a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:{'A' * 40}\r\n"


def until(ask):
    deadline = time.monotonic() + PATIENCE_S
    while not (answer := ask()):
        assert time.monotonic() < deadline, "waited in vain"
        time.sleep(0.1)
    return answer


def block(page, excerpt):
    return next(found.text for found in manual.inputs(page) if excerpt in found.text)


def request(port, method, path, body=None, token=""):
    headers = {"authorization": f"Bearer {token}", "content-type": "application/json", "idempotency-key": uuid.uuid4().hex}
    with closing(HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)) as connection:
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        text = response.read()
    assert response.status < 300, text.decode()
    return json.loads(text or "null")


def header(message, name):
    return re.search(rf"^{name}: (.*)\r", message, re.MULTILINE)[1]


class Peer:
    """A carrier or a phone with one call at a time. It sends no audio."""

    def __init__(self, udp):
        self.udp, self.host, self.sequence = udp, udp.getsockname()[0], 0

    def expect(self, pattern):
        while not re.match(pattern, message := self.udp.recv(65535).decode(), re.DOTALL):
            print(message.partition("\r")[0])
        return message

    def send(self, head, body, kind="application/sdp"):
        tail = [f"Contact: <sip:peer@{self.host}>", f"Content-Type: {kind}", f"Content-Length: {len(body)}", "", body]
        self.udp.sendto("\r\n".join(head + tail).encode(), (NODE_HOST, 5060))

    def sdp(self, media="RTP/AVP 0 8\r\n"):
        return f"v=0\r\no=- 1 1 IN IP4 {self.host}\r\ns=-\r\nc=IN IP4 {self.host}\r\nt=0 0\r\nm=audio 4000 {media}"

    def request(self, method, body="", kind="application/sdp", headers=()):
        self.sequence += method != "ACK"
        via, cseq = f"Via: SIP/2.0/UDP {self.host};branch=z9hG4bK{uuid.uuid4().hex}", f"CSeq: {self.sequence} {method}"
        dialog = [f"From: {self.local}", f"To: {self.remote}", f"Call-ID: {self.call_id}", "Max-Forwards: 70"]
        self.send([f"{method} {self.uri} SIP/2.0", via, cseq, *dialog, *headers], body, kind)
        return method == "ACK" or self.expect(f"SIP/2.0 [2-6].*{cseq}")

    def call(self, number="+15550100", caller="+15550123", status=200, **offer):
        self.uri, self.call_id = f"sip:{number}@{NODE_HOST}", uuid.uuid4().hex
        self.local, self.remote = f"<sip:{caller}@{self.host}>;tag=peer", f"<{self.uri}>"
        response = self.request("INVITE", self.sdp(**offer))
        assert response.startswith(f"SIP/2.0 {status}"), response
        self.remote = header(response, "To")
        self.request("ACK")
        return response

    def answer(self, user):
        invite = self.expect(re.escape(f"INVITE sip:{user}@"))
        self.uri, self.call_id = f"sip:{NODE_HOST}", header(invite, "Call-ID")
        self.local, self.remote = header(invite, "To") + ";tag=peer", header(invite, "From")
        copied = [f"{name}: {header(invite, name)}" for name in ["Via", "From", "Call-ID", "CSeq"]]
        self.send(["SIP/2.0 200 OK", f"To: {self.local}", *copied], self.sdp())
        self.expect("ACK")

    def press(self, keys):
        for key in keys:
            self.request("INFO", f"Signal={key}\r\nDuration=100\r\n", "application/dtmf-relay")


class Centre:
    """The reader's installation, and the machines around it."""

    def __init__(self, reader, stack):
        self.reader, self.sh, self.stack = reader, reader.sh, stack
        # This thread's sockets are on the carrier's machine, so that both sides can have port 5060.
        self.outside = stack.enter_context(ThreadPoolExecutor(1, initializer=isolate_network))
        link = f"""ip link add name wan type veth peer name lan netns {threading.get_native_id()}; ip link set wan up
            for host in 1 7 10 21 40; do ip address add 192.0.2.$host dev wan; done; ip route add default dev wan"""
        self.outside.submit(subprocess.run, ["sh", "-ec", link], check=True).result()
        self.sh(f"""ip address add {NODE_HOST}/24 dev lan; ip link set lan up; ip route add default dev lan
            rm -f /etc/hosts /etc/resolv.conf; echo nameserver 127.0.0.1 >/etc/resolv.conf
            printf '%s\\n' '127.0.0.1 localhost {" ".join(LOCAL_HOSTS)}' '{CARRIER_HOST} {" ".join(CARRIER_HOSTS)}' >/etc/hosts""")

    def bind(self, host, port, kind):
        bound = self.stack.enter_context(self.outside.submit(socket.socket, type=kind).result())
        bound.bind((host, port))
        bound.settimeout(PATIENCE_S)
        return bound

    def peer(self, host=CARRIER_HOST):
        return Peer(self.bind(host, 5060, socket.SOCK_DGRAM))

    def certify(self):
        """A certificate for the mocks, which a node that starts later trusts."""
        names = ",".join(f"DNS:{host}" for host in LOCAL_HOSTS + CARRIER_HOSTS)
        self.sh(f"""openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem -out fullchain.pem \\
            -subj /CN=mock -addext subjectAltName={names} -addext basicConstraints=CA:FALSE
            export SSL_CERT_FILE=$PWD/fullchain.pem""")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.reader.home / "fullchain.pem", self.reader.home / "key.pem")
        return context

    def service(self, port, answer):
        """Gives every HTTP request the same answer. Returns the list that collects the requests."""
        requests = []

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers.get("content-length", 0)))
                requests.append(SimpleNamespace(path=self.path, headers=self.headers, body=body))
                self.send_response(200)
                self.send_header("content-length", len(answer))
                self.end_headers()
                self.wfile.write(answer)

            do_GET = do_POST

        server = self.stack.enter_context(ThreadingHTTPServer(("127.0.0.1", port), Handler))
        if port == 443:
            server.socket = self.certify().wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.05]).start()
        self.stack.callback(server.shutdown)
        return requests

    def read(self, name):
        return (self.reader.home / name).read_text(errors="replace")

    def append(self, *texts):
        self.reader.append("tidegate.toml", "\n".join(["", *texts]))

    def replace(self, pattern, text):
        changed, count = re.subn(pattern, text, self.read("tidegate.toml"), flags=re.MULTILINE)
        assert count == 1, pattern
        (self.reader.home / "tidegate.toml").write_text(changed)

    def add_keys(self, text):
        self.replace(r"^numbers = .*\n", rf"\g<0>{text}")

    def install(self, carrier=True):
        self.sh(block(VOICE, "tidegate init"))
        if carrier:
            self.add_carrier()

    def add_carrier(self):
        self.add_keys(block(VOICE, "callback_key"))
        self.append(block(VOICE, "sip.example.net"))

    def start(self, script=None):
        self.sh("tidegate config check tidegate.toml")
        printed = self.sh(f"{{ {script or block(VOICE, 'tidegate serve')} }} 2>node.log")
        self.desk_link = re.search(r"Lin: (\S+)", printed)[1]
        self.desk_token = self.desk_link.split("=")[1]

    def reload(self, script=None):
        before = len(self.read("node.log"))
        self.sh(script or block(VOICE, "kill -HUP"))
        result = until(lambda: re.search("^(the )?reload.*\n", self.read("node.log")[before:], re.MULTILINE))
        assert result[0].startswith("reloaded:"), result.string

    def api(self, path, body=None):
        return request(8080, "GET" if body is None else "POST", f"/v1/tenants/1/{path}", body, self.read("admin.token").strip())

    def desk(self, path, body=None):
        return request(8080, "GET" if body is None else "POST", f"/v1/desk/{path}", body, self.desk_token)

    def act(self, act, seat=1, **fields):
        return self.api(f"seats/{seat}/commands", {"act": act, **fields})

    def go_ready(self):
        self.act("sign_in")
        self.act("ready")

    def accept(self):
        offer = until(lambda: self.api("seats/1")["offers"])[0]
        self.act("accept", offer=offer["offer"])
        return offer

    def answer_mail(self):
        self.go_ready()
        self.sh("swaks --server 127.0.0.1:2525 --from wei@example.com --to support@shop.example --silent")
        self.act("send", claim=self.claim()["claim"], text="It is on its way.")

    def claim(self, seat=1):
        return until(lambda: self.api(f"seats/{seat}")["claims"])[0]

    def waiting_in(self, queue):
        return until(lambda: self.api(f"contacts?queue={queue}")["contacts"])[0]

    def record(self):
        return until(lambda: self.api("calls")["calls"])[0]

    def add_phone(self):
        self.append(block(f"{VOICE}-phones", "sip:lin"))
        return self.peer("192.0.2.21")

    def add_audio_files(self):
        for name in re.findall(r'"([\w-]+\.wav)"', self.read("tidegate.toml")):
            self.sh(f"cp '{PROMPTS}/1.wav' {name}")

    def add_speech(self, text):
        self.sh("echo speech-key >speech.key")
        self.append(text)
        return self.service(8000, (PROMPTS / "1.wav").read_bytes())

    def softphone(self, name, script):
        """Runs baresip in a terminal that reads NAME.keys. Its sound card plays into a pipe, and records from one."""
        self.sh(f"mkfifo {name}.keys {name}.mic")
        (self.reader.home / f"{name}.sh").write_text(script)
        (self.reader.home / f"{name}.py").write_text(AT_AUDIO_RATE)
        pace = f"python3 {name}.py"
        card = f'pcm.!default {{ type asym; playback.pcm {{ type file; slave.pcm {{ type null }} file "|{pace} >{name}.heard" }}'
        card += f' capture.pcm {{ type file; slave.pcm {{ type null }} file "/dev/null"; infile "{name}.mic" }} }}'
        (self.reader.home / f"{name}.alsa").write_text(card)
        self.sh(f"""{pace} </dev/urandom 1<>{name}.mic &
            touch {name}.log {name}.heard
            ALSA_CONFIG_PATH=$PWD/{name}.alsa script -qfc 'bash -e {name}.sh' /dev/null <>{name}.keys >{name}.log &""")


@pytest.fixture
def centre(reader):
    with ExitStack() as stack:
        yield Centre(reader, stack)
        print(*(log.read_text(errors="replace")[-2000:] for log in reader.home.glob("*.log")))


class Browser:
    """Chromium with a fake microphone."""

    def __init__(self, centre):
        centre.sh("chromedriver --port=9515 &")
        centre.reader.until("curl http://127.0.0.1:9515/status")
        options = {"args": ["--headless", "--no-sandbox", "--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream"]}
        capabilities = {"alwaysMatch": {"goog:chromeOptions": options, "timeouts": {"implicit": 60_000}}}
        self.session = request(9515, "POST", "/session", {"capabilities": capabilities})["value"]["sessionId"]
        centre.stack.callback(request, 9515, "DELETE", f"/session/{self.session}")
        self.send("window/rect", width=1400, height=900)
        self.send("url", url=centre.desk_link)

    def send(self, path, **body):
        return request(9515, "POST", f"/session/{self.session}/{path}", body)["value"]

    def find(self, xpath):
        [element] = self.send("element", using="xpath", value=xpath).values()
        return element

    def press(self, label):
        button = self.find(f"//button[not(@disabled)][contains(., '{label}') or @aria-label='{label}']")
        self.send(f"element/{button}/click")


@pytest.mark.page(VOICE)
@pytest.mark.parametrize("answered", [False, pytest.param(True, marks=pytest.mark.nightly)])
def test_first_call(reader, centre, answered):
    assert "warning" not in reader.run("tidegate init")
    centre.start(reader.take("tidegate serve"))
    reader.run("mkdir caller")
    if answered:
        browser = Browser(centre)
        browser.press("Go ready")
    centre.softphone("caller", reader.take("baresip -f"))
    until(lambda: len(set(centre.read("caller.heard"))) > 20)
    if answered:
        browser.press("Accept")
        browser.find("//*[text()='In call']")
        browser.press("Keypad")
        browser.find("//*[@class='phone-tones']")
        browser.send("actions", actions=[{"type": "key", "id": "keys", "actions": [{"type": "keyDown", "value": "\ue00c"}]}])
        browser.find("//body[not(.//*[@class='phone-tones'])]")
        browser.press("Hang up")
        assert centre.record()["talk_ms"] > 0 and centre.record()["agent_name"] == "Lin"
    reader.sh("printf q >caller.keys")
    centre.record()
    [record] = json.loads(reader.run("/calls"))["calls"]
    assert (record["from"], record["queue"]) == ("+15550123", "phone") and record["packets_received"] > 0

    carrier = centre.peer()
    carrier.call(status=403)
    centre.add_keys(reader.take("callback_key"))
    centre.append(reader.take("sip.example.net"))
    centre.append(MAILBOX)
    reader.sh("kill $PID; wait $PID; rm node.out")
    centre.start()
    if not answered:
        centre.answer_mail()
    assert f"c=IN IP4 {NODE_HOST}" in carrier.call()
    assert answered or centre.accept()["queue"] == "phone", "an answered mail gives way to a call"
    centre.add_keys('block = ["+1900*"]\n')
    centre.reload(reader.take("kill -HUP"))
    carrier.call(caller="+19005550100", status=603)
    assert "sip:100@" not in centre.read("node.out"), "the line does not have that number"


@pytest.mark.page(f"{VOICE}-phones")
def test_phones(reader, centre):
    phone_registers_and_answers(reader, centre)
    reader.sh("kill $PID; wait $PID")
    transfer_to_an_extension(reader, centre)


def phone_registers_and_answers(reader, centre):
    centre.install(carrier=False)
    centre.start()
    reader.sh(block(VOICE, "mkdir caller"))
    reader.run("openssl")
    centre.append(reader.take("voice.phone"))
    centre.reload()
    centre.softphone("lin", reader.take("baresip"))
    until(lambda: "200 OK" in centre.read("lin.log"))
    centre.go_ready()
    centre.softphone("caller", block(VOICE, "baresip -f"))
    until(lambda: "Incoming call" in centre.read("lin.log"))
    reader.sh("printf a >lin.keys")
    centre.claim()
    until(lambda: "incoming rtp" in centre.read("lin.log"))
    reader.sh("printf q >caller.keys")
    assert centre.record()["agent_name"] == "Lin"


def transfer_to_an_extension(reader, centre):
    reader.sh("rm -r data node.out")
    centre.replace(r"^\[\[tenant.voice.phone\]\]\n(.+\n)*", reader.take("sip:lin"))
    centre.add_carrier()
    centre.add_keys(reader.take("extensions"))
    phone = centre.peer("192.0.2.21")
    centre.start()
    centre.go_ready()
    centre.peer().call()
    phone.answer("lin")
    conversation = centre.claim()["conversation"]
    assert phone.request("REFER", headers=[f"Refer-To: <sip:700@{NODE_HOST}>"]).startswith("SIP/2.0 202")
    assert centre.waiting_in("billing")["conversation"] == conversation


@pytest.mark.page(f"{VOICE}-trunks")
def test_trunks(reader, centre):
    centre.install(carrier=False)
    carrier, ims, national = centre.peer(), centre.peer("192.0.2.40"), centre.peer("192.0.2.7")
    reader.sh("echo from-the-carrier >trunk.password")
    centre.append(*map(reader.take, ["twilio", "telnyx", "ims", "rewrite"]))
    centre.start()
    assert "sip:acme@sip.telnyx.com" in header(carrier.expect("REGISTER"), "From")
    assert "sip:+861055500142@ims.carrier.example" in header(ims.expect("REGISTER"), "From")
    assert "a=crypto" in carrier.call(media=f"RTP/SAVP 0\r\n{SRTP_KEY}")
    centre.peer("192.0.2.10").call(caller="+15550124")
    national.call(caller="02079460000")
    national.request("BYE")
    assert centre.record()["from"] == "+442079460000"


@pytest.mark.page(f"{VOICE}-sip")
def test_audio(reader, centre):
    centre.install(carrier=False)
    centre.append(reader.take())
    centre.start()
    carrier = centre.peer()
    carrier.call(status=488)
    assert "RTP/SAVP 9" in carrier.call(media=f"RTP/SAVP 0 8 9\r\n{SRTP_KEY}")


@pytest.mark.page(f"{VOICE}-api")
def test_line_over_the_api(reader, centre):
    centre.install(carrier=False)
    centre.replace(r"^\[resources.sip\]\n(.+\n)*", reader.take("resources.sip"))
    centre.replace(r"^networks = .*", f'networks = ["{CARRIER_HOST}"]')
    tls, listener = centre.certify(), centre.bind(CARRIER_HOST, 5061, socket.SOCK_STREAM)
    listener.listen()
    centre.start()
    reader.run("curl")
    connection = listener.accept()[0]
    connection.settimeout(PATIENCE_S)
    with tls.wrap_socket(connection, server_side=True) as secured:
        message = secured.recv(65535).decode()
    assert message.startswith("REGISTER") and "15550102@" in header(message, "From") and NODE_HOST in header(message, "Contact")


@pytest.mark.page(f"{VOICE}-ai")
def test_speech_and_bot(reader, centre):
    centre.install()
    bot, speech = centre.service(443, b""), centre.add_speech(reader.take("voice.speech"))
    reader.sh("echo bot-token >bot.token")
    centre.append(reader.take("voice.bot"), '[tenant.voice.route]\n"+15550100" = { say = "Welcome" }')
    centre.start()
    centre.peer().call()
    synthesis, stream = until(lambda: speech)[0], until(lambda: bot)[0]
    assert (synthesis.path, synthesis.headers["authorization"]) == ("/v1/audio/speech", "Bearer speech-key")
    assert (stream.path, stream.headers["authorization"], stream.headers["upgrade"]) == ("/stream", "Bearer bot-token", "websocket")


@pytest.mark.page(f"{VOICE}-menus")
def test_menus(reader, centre):
    centre.install()
    lookups = centre.service(443, reader.take('"attributes"').encode())
    reader.sh("openssl rand -base64 32 > lookup.key")
    centre.append(*map(reader.take, ["menu.main", "menu.account", "voice.lookup", "voice.overflow"]))
    centre.replace(r"^keys.3.*\n", r'\g<0>keys.4 = { menu = "account" }\n')
    centre.add_audio_files()
    centre.start()
    carrier = centre.peer()
    carrier.call()
    carrier.press("4471100#2580")
    conversation = centre.waiting_in("billing")["conversation"]
    assert json.loads(lookups[0].body) == json.loads(reader.take('"digits"')) | {"conversation": conversation}
    centre.replace("after_s = 120", "after_s = 1")
    centre.reload()
    carrier.call(caller="+15550124")
    carrier.press("91")
    carrier.answer("+15550199")


@pytest.mark.page(f"{VOICE}-agents")
def test_phone_relay_and_supervisor(reader, centre):
    centre.install()
    centre.certify()
    reader.sh("openssl rand -hex 32 > turn.secret; mkdir -p /etc/coturn; cp *.pem /etc/coturn; rm -f /etc/turnserver.conf")
    secret = centre.read("turn.secret").strip()
    reader.append("/etc/turnserver.conf", reader.take("realm=").replace("THE_FIRST_LINE_OF_TURN_SECRET", secret))
    reader.sh("turnserver -l stdout >turn.out &")
    phone = centre.add_phone()
    centre.append(reader.take("voice.ice"), '[[tenant.agent]]\nseat = 7\nname = "Supervisor"')
    centre.start()
    centre.go_ready()
    centre.peer().call()
    phone.answer("lin")
    conversation = centre.claim()["conversation"]
    centre.act("sign_in", seat=7)
    reader.run("join")
    assert centre.claim(seat=7)["conversation"] == conversation

    [server] = centre.desk(f"calls/{conversation}")["ice_servers"]
    reader.until("ss -ltn | grep 127.0.0.1:443")
    client = f"turnutils_uclient -t -S -p 443 -c -n 1 -u '{server['username']}' -w '{server['credential']}'"
    assert "403" in reader.sh(f"{client} -e {CARRIER_HOST} 127.0.0.1 || true")
    with socket.socket(type=socket.SOCK_DGRAM) as audio:
        audio.bind((NODE_HOST, 3480))
        audio.settimeout(PATIENCE_S)
        reader.sh(f"{client} -e {NODE_HOST} 127.0.0.1 &")
        assert audio.recv(2000)


@pytest.mark.page(f"{VOICE}-records")
def test_records_and_trace(reader, centre):
    centre.install()
    centre.start()
    reader.run("-X PUT")
    carrier = centre.peer()
    carrier.call()
    carrier.request("BYE")
    centre.record()
    assert carrier.call_id in reader.run("calls?")
    assert "INVITE sip:+15550100@" in reader.run("-X DELETE")
    with closing(sqlite3.connect(f"file:{reader.home}/data/history/history.sqlite?mode=ro", uri=True)) as history:
        assert history.execute(reader.take("SELECT")).fetchall() == [("trunk2", 1, None, None)]


@pytest.mark.page("guides/channels/video")
def test_video(reader, centre):
    reader.sh("tidegate init .; openssl rand -hex 32 > turn.secret")
    centre.append(reader.take("video.enabled"), reader.take("video.ice"), '[[tenant.agent]]\nseat = 1\nname = "Lin"')
    centre.start()
    centre.go_ready()
    session = request(8080, "POST", "/v1/web/sessions", {"inbox": "shop"})
    with socket.create_connection(("127.0.0.1", 8080), PATIENCE_S) as chat:
        upgrade = f"Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {'A' * 22}=="
        chat.sendall(f"GET /v1/web/ws HTTP/1.1\r\nHost: 127.0.0.1:8080\r\n{upgrade}\r\n\r\n".encode())
        assert b" 101 " in chat.recv(4096)
        for frame in [{"type": "hello", "token": session["token"]}, {"type": "message", "client_msg_id": "1", "text": "Hello"}]:
            text = json.dumps(frame).ljust(126).encode()
            chat.sendall(b"\x81\xfe" + len(text).to_bytes(2) + bytes(4) + text)
        centre.accept()
        video = request(8080, "POST", "/v1/web/video", {"action": "request", "client": "customer"}, session["token"])["video"]
        accept = {"action": "accept", "client": "the-desk", "video": video, "conversation": session["conversation"]}
        ice = centre.desk("video", accept)["ice"]
    [server] = ice["ice_servers"]
    signature = hmac.digest(centre.read("turn.secret").strip().encode(), server["username"].encode(), "sha1")
    assert ice["relay_only"] and base64.b64decode(server["credential"]) == signature


def install_for_campaigns(centre, keys=None):
    centre.install()
    centre.replace(r"^dial = .*\n", keys or block(f"{OUTBOUND}calls", "recordings"))
    centre.add_audio_files()


def run_campaign(centre, settings, **row):
    centre.api("campaigns", settings)
    centre.api("campaigns/1/rows", {"rows": [{"addresses": ["+12125550123"], **row}]})
    centre.api("campaigns/1/start", {})


def rows(centre, query=""):
    return centre.api(f"campaigns/1/rows?{query}")["rows"]


@pytest.mark.page(f"{OUTBOUND}campaigns")
def test_first_campaign(reader, centre):
    install_for_campaigns(centre)
    carrier, phone = centre.peer(), centre.add_phone()
    centre.start()
    centre.go_ready()
    reader.run("list.csv")
    assert "Ada" in centre.read("results.csv")
    reader.run("api PUT")
    phone.answer("lin")
    carrier.answer("+12125550123")
    reader.run("order-17")
    assert rows(centre)[1]["key"] == "order-17"
    mapped = json.loads(reader.run("leads.csv"))
    assert [column["used_as"] for column in mapped["columns"]] == ["status", "country", "address"], mapped
    assert '"listed":true' in reader.run("registry.csv")
    listed = [centre.api("do-not-call/check", {"address": number})["listed"] for number in ["+12125550198", "+12125550199"]]
    assert listed == [True, False]


@pytest.mark.nightly
@pytest.mark.page(f"{OUTBOUND}calls")
def test_survey_call(reader, centre):
    install_for_campaigns(centre, reader.take("recordings"))
    carrier, speech = centre.peer(), centre.add_speech(block(f"{VOICE}-ai", "voice.speech"))
    centre.append(reader.take("tenant.form"))
    reader.append("survey.toml", reader.take("[[rule]]"))
    centre.start()
    call = {"caller": {"recording": "acme"}, "form": "survey", "on_machine": "connect"}
    run_campaign(centre, {"name": "Survey", "account": "hotline", "mode": "ai", "call": call, "rules": ALWAYS})
    carrier.answer("+12125550123")
    # A key counts only once its question has begun.
    until(lambda: carrier.press("2") or "solved" in str(rows(centre)))
    until(lambda: carrier.press("4#") or "score" in str(rows(centre)))
    centre.waiting_in("billing")
    assert re.search('ask = "(.*?)"', centre.read("survey.toml"))[1] in [json.loads(each.body)["input"] for each in speech]


@pytest.mark.page(f"{OUTBOUND}rules")
def test_rules_and_triggers(reader, centre):
    install_for_campaigns(centre)
    reader.append("policy.toml", '[[order_kind]]\nname = "repair"\nqueue = "support"\nclass = "normal"\ndue = "24h"\n')
    centre.start()
    settings = {"rules": json.loads(reader.take("preset")), "triggers": json.loads(reader.take("ticket_closed"))}
    run_campaign(centre, {"name": "Repairs", "account": "hotline", "queue": "phone", **settings})
    centre.go_ready()
    until(lambda: rows(centre, "result=no_consent"))
    [account] = {each["account"] for each in centre.api("accounts")["accounts"]} - {50}
    centre.api("contacts", {"account": account, "customer": "bo", "attributes": {"phone": "+12125550124"}})
    claim = centre.accept()["offer"]
    centre.act("order", claim=claim, kind="repair", urgency="normal")
    centre.act("end", claim=claim)
    centre.act("end", claim=centre.accept()["offer"])
    assert until(lambda: rows(centre)[1:])[0]["consent"]["source"] == "repair form"


@pytest.mark.page(f"{OUTBOUND}messages")
def test_sms_campaign(reader, centre):
    centre.install(carrier=False)
    twilio = centre.service(443, b'{"sid": "SM1"}')
    reader.sh("mkdir twilio; openssl rand -hex 16 >twilio/auth_token")
    centre.append(block("guides/channels/twilio", "[[tenant.channel]]"))
    centre.start()
    run_campaign(centre, json.loads(reader.take()) | {"rules": ALWAYS}, attributes={"amount": "$40"})
    until(lambda: rows(centre, "result=sent"))
    assert parse_qs(twilio[-1].body.decode())["Body"] == ["Acme: Hi there, your bill of $40 is due. Reply STOP to opt out."]


@pytest.mark.page(f"{OUTBOUND}pacing")
def test_pacing(reader, centre):
    install_for_campaigns(centre)
    reader.append("policy.toml", reader.take("outbound_reserve"))
    centre.start()
    centre.go_ready()
    run_campaign(centre, {"name": "Renewals", "account": "hotline", "queue": "phone", "rules": ALWAYS})
    assert until(lambda: (centre.api("campaigns/1").get("live") or {}).get("idle"))["reason"] == "no_agents"
    occupancy = re.search(r"occupancy while it runs +([\d.]+)", reader.run("pacing.toml"))[1]
    assert float(occupancy) == pytest.approx(83.3, abs=0.1)
    assert "reminders (outbound campaign)" in reader.run("example reminders")
    assert "reminders" in (reader.home / "reminders.html").read_text()
