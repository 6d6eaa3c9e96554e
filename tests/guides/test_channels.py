"""The guides to e-mail, messaging providers and the widget, each followed until a customer has an answer."""

import base64
import hashlib
import hmac
import json
import queue
import re
import shlex
import smtplib
import ssl
import subprocess
import threading
import time
import tomllib
import uuid
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, unquote_plus, urlencode, urlsplit

import manual
import pytest

QUESTION, ANSWER = "Where is my parcel?", "It arrives tomorrow."
AGENT = '[[tenant.agent]]\nseat = 1\nname = "Lin"\nunits = 3\n'
EMAIL = "guides/channels/email"
HANG_S = 120
PROVIDERS = {
    "dingtalk": "api.dingtalk.com",
    "douyin": "open.douyin.com",
    "feishu": "open.feishu.cn",
    "messenger": "graph.facebook.com",
    "telegram": "api.telegram.org",
    "twilio": "api.twilio.com",
    "weibo": "m.api.weibo.com",
    "whatsapp": "graph.facebook.com",
}
ON_PROVIDERS_PAGE = [name for name in PROVIDERS if name != "twilio"]
# One response that every profile, and OAuth, reads as a success. The mail server takes its password as an access token too.
SUCCESS = {
    **dict.fromkeys(["access_token", "accessToken", "tenant_access_token"], "PASSWORD"),
    **dict.fromkeys(["processQueryKey", "message_id", "sid", "refresh_token"], "1"),
    **{"ok": True, "done": True, "code": 0, "data": {"error_code": 0}, "messages": [{"id": "1"}], "expires_in": 7200},
}


def eventually(probe):
    deadline = time.monotonic() + HANG_S
    while not (found := probe()):
        assert time.monotonic() < deadline
        time.sleep(0.2)
    return found


def http(method, path, body=None, headers=(), port=8080):
    connection = HTTPConnection("127.0.0.1", port, timeout=HANG_S)
    text = json.dumps(body) if isinstance(body, dict) else body
    connection.request(method, path, text and text.encode(), {"content-type": "application/json", **dict(headers)})
    response = connection.getresponse()
    text = response.read().decode()
    connection.close()
    assert response.status < 400, text
    return json.loads(text) if text.startswith("{") else text


class Node:
    """The node that writes to `node.out`. Lin's presses at the desk go through the API."""

    def __init__(self, reader):
        self.reader = reader
        self.claims = set()
        reader.sh("until grep -qs /console/ node.out; do kill -0 $PID || { cat node.out; false; }; sleep 0.1; done")
        self.printed = reader.sh("cat node.out")
        demonstration = re.search(r"Bearer (\w{64})", self.printed)
        self.token = demonstration[1] if demonstration else reader.sh("cat admin.token").strip()

    def api(self, method, path, body=None):
        headers = {"authorization": f"Bearer {self.token}", "idempotency-key": uuid.uuid4().hex}
        return http(method, path if path.startswith("/") else f"/v1/tenants/1/{path}", body, headers)

    def act(self, act, **fields):
        self.api("POST", "seats/1/commands", {"act": act, **fields})

    def accept(self, question=QUESTION):
        if self.api("GET", "seats/1")["presence"] != "ready":
            self.act("sign_in")
            self.act("ready")

        def arrived():
            seat = self.api("GET", "seats/1")
            assigned = [{"offer": one["claim"], **one} for one in seat["claims"] if one["claim"] not in self.claims]
            return seat["offers"] or assigned

        offer = eventually(arrived)[0]
        self.claims.add(offer["offer"])
        if "claim" not in offer:
            self.act("accept", offer=offer["offer"])
        eventually(lambda: question in self.transcript(offer))
        return offer

    def transcript(self, contact):
        return str(self.api("GET", f"conversations/{contact['conversation']}/messages"))

    def answer(self, question=QUESTION):
        offer = self.accept(question)
        self.act("send", claim=offer["offer"], text=ANSWER)
        return offer

    def passes_test(self, resource):
        result = self.api("POST", f"resources/{resource}/test", {})
        assert result["ok"], result

    def stop(self):
        self.reader.sh("kill $PID; wait $PID; rm node.out")


def serve(reader, command="tidegate serve -c tidegate.toml"):
    reader.sh(f"{command.strip()} >node.out 2>&1 & PID=$!")
    return Node(reader)


def install(reader, configuration):
    reader.sh("tidegate init team --allow-network 127.0.0.0/8; cd team")
    reader.append("tidegate.toml", configuration)


def replace(path, old, new):
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


def host_locally(reader, *hosts):
    """Gives the names to the test's own loopback interface, with a certificate that its shell trusts."""
    reader.append("/etc/hosts", "".join(f"\n127.0.0.1 {host}\n" for host in hosts))
    reader.sh(f"""
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mock -keyout ~/key.pem \
          -out ~/certificate.pem -addext basicConstraints=critical,CA:FALSE -addext subjectAltName=DNS:{",DNS:".join(hosts)}
        export SSL_CERT_FILE=~/certificate.pem""")


@pytest.fixture
def provider(reader):
    """Starts a mock of HTTPS APIs under the given names, and returns a function that waits for a request with some text."""
    requests = queue.Queue()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers.get("content-length", 0))).decode()
            requests.put(f"{self.path}\n{self.headers}{unquote_plus(body)}")
            response = json.dumps(SUCCESS).encode()
            self.send_response(200)
            self.send_header("content-length", len(response))
            self.end_headers()
            self.wfile.write(response)

        do_GET = do_POST

    def start(*hosts):
        host_locally(reader, *hosts)
        tls.load_cert_chain(reader.home / "certificate.pem", reader.home / "key.pem")
        return lambda text: next(one for one in iter(lambda: requests.get(timeout=HANG_S), None) if text in one)

    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with ThreadingHTTPServer(("127.0.0.1", 443), Handler) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.05]).start()
        yield start
        server.shutdown()


def start_nginx(reader, locations):
    """Serves each host over HTTPS with the given directives."""
    host_locally(reader, *locations)
    servers = "".join(
        f"server {{ listen 127.0.0.1:443 ssl; server_name {host}; location / {{ {directives} }} }}"
        for host, directives in locations.items()
    )
    tls = "ssl_certificate certificate.pem; ssl_certificate_key key.pem;"
    reader.append("~/nginx.conf", f"user root; events {{}} http {{ {tls} {servers} }}")
    reader.sh("nginx -c ~/nginx.conf")


# E-mail


def start_mail_servers(reader):
    """Postfix and Dovecot on the standard ports, with TLS and logins."""
    values = {"DIR": "/srv/mail", "PASSWORD": "PASSWORD", "SMTP": 25, "SUBMISSION": 587, "IMAP": 143, "IMAPS": 993, "LMTP": 24}
    reader.sh("mkdir -p /srv/mail/queue; install -d -o nobody /srv/mail/homes; cp ~/*.pem /srv/mail; rm -f /etc/postfix/m*.cf")
    for path in ["/srv/mail/dovecot.conf", "/etc/postfix/main.cf", "/etc/postfix/master.cf"]:
        text = (manual.ROOT / "tests/support/mail" / path.split("/")[-1]).read_text()
        reader.append(path, re.sub("@([A-Z]+)", lambda found: str(values[found[1]]), text))
    reader.sh("""
        echo 'transport_maps = inline:{ example.com=lmtp:inet:127.0.0.1:24 }' >>/etc/postfix/main.cf
        echo '465 inet n - n - - smtpd -o smtpd_tls_wrappermode=yes -o smtpd_sasl_auth_enable=yes' >>/etc/postfix/master.cf
        touch -d @0 /etc/postfix/m*.cf  # Postfix waits while these look as if they are still being written.
        postfix post-install create-missing
        dovecot -c /srv/mail/dovecot.conf
        /usr/lib/postfix/sbin/master -w""")


def write_mail(sender, subject):
    with smtplib.SMTP("127.0.0.1", local_hostname="example.com") as smtp:
        headers = f"From: {sender}\nTo: support@shop.example\nSubject: {subject}\nMessage-ID: <{uuid.uuid4()}@example.com>"
        smtp.sendmail(sender, "support@shop.example", f"{headers}\n\n{QUESTION}")


def wait_for_mail(reader, address, text):
    return reader.until(f"grep -rhsz {shlex.quote(text)} /srv/mail/homes/{address}/Maildir/new")


def email_block(excerpt):
    return next(block.text for block in manual.inputs(EMAIL) if excerpt in block.text)


def connect_mailbox(reader, table):
    """Steps 1 to 4 of the e-mail guide."""
    reader.sh(email_block("tidegate init"))
    reader.append("tidegate.toml", table)
    reader.sh(email_block("mail check") + email_block("serve -c"))
    return Node(reader)


@pytest.mark.page(EMAIL)
def test_email(reader, provider):
    assert "Lin: http://" in reader.run("--dir trial")
    Node(reader).answer()
    reader.until(f"grep -qs '{ANSWER}' trial/sent-mail/*.eml")
    assert "Subject: Re: Order 1042" in reader.run("sent-mail")

    hosts = re.findall(r"(?:imap|smtp)s?://([a-z][\w.]+)", "".join(block.text for block in reader.unused))
    requested = provider(*set(hosts), "login.microsoftonline.com", "oauth2.googleapis.com")
    start_mail_servers(reader)
    reader.run("tidegate init")
    table, configuration = reader.take("[[tenant.email]]"), reader.home / "team/tidegate.toml"
    reader.append("tidegate.toml", table)
    reader.run("mail check")
    wait_for_mail(reader, "you@example.com", "support@shop.example")
    assert "Lin: http://" in reader.run("serve -c")
    node = Node(reader)
    write_mail("you@example.com", "Order 1042")
    node.answer()
    wait_for_mail(reader, "you@example.com", "auto-replied")
    wait_for_mail(reader, "you@example.com", ANSWER)

    reader.sh("echo client-secret >support.secret; echo refresh-token >support.refresh")
    servers = "".join(table.splitlines(keepends=True)[-3:])
    for excerpt in ["office365", "imap.gmail.com", "imap.163.com", "smtp.listen"]:
        replace(configuration, servers, servers := reader.take(excerpt))
        reader.sh("tidegate mail check -c tidegate.toml")
    assert "client_credentials" in requested("/TENANT_ID/")
    assert "CLIENT_ID" in requested("refresh-token")

    replace(reader.home / "team/policy.toml", '["ai"]', '["ai", "english"]')
    reader.append("policy.toml", '[[queue]]\nname = "returns"\nasync = true\nstep = [{ name = "people", who = "not ai" }]\n')
    replace(configuration, 'name = "Lin"', 'name = "Lin"\nskills = { english = 5 }')
    replace(configuration, "networks = []", 'networks = ["127.0.0.1"]')
    reader.append("tidegate.toml", reader.take("tenant.email.route"))
    reader.sh("tidegate config check tidegate.toml; kill -HUP $PID")
    eventually(lambda: node.api("GET", "resources/email/support")["settings"]["route"])

    sales = {"address": "sales@shop.example", "password_file": "password"}
    sales |= {"imap": {"server": "imaps://imap.shop.example"}, "send": {"server": "smtp://smtp.shop.example"}}
    node.api("PUT", "resources/email/sales", {"settings": sales, "secrets": {"password": "PASSWORD"}})
    node.passes_test("email/sales")
    node.api("PUT", "resources/email/help", reader.take("help@shop.example"))
    link = dict(parse_qsl(urlsplit(node.api("POST", "resources/email/help/authorize", {})["url"]).query))
    assert link["redirect_uri"] == "http://127.0.0.1:8080/v1/auth/email/callback"
    http("GET", "/v1/auth/email/callback?" + urlencode({"state": link["state"], "code": "granted"}))
    node.passes_test("email/help")

    before_reload = reader.sh("pgrep -d, 'qmgr|trivial-rewrite|smtpd'").strip()
    reader.run("postconf")
    reader.until(f"! ps -p {before_reload}")
    write_mail("li@example.com", "A refund")
    assert node.answer()["queue"] == "returns"
    wait_for_mail(reader, "li@example.com", ANSWER)


@pytest.mark.page(f"{EMAIL}-test-server")
def test_email_test_server(reader):
    reader.run("mktemp")
    table = email_block("[[tenant.email]]").splitlines(keepends=True)
    node = connect_mailbox(reader, "".join(table[:-2]) + reader.take("imap.server"))
    reader.run("swaks")
    node.answer()
    reader.until("test $(ls $SERVER/mail/wei@example.com/Maildir/new | wc -l) = 2")
    received = reader.run("Maildir/new")
    assert ANSWER in received and "We have your message" in received

    reader.sh(r"sed -E 's,(imap|smtp)://,\1s://,' tidegate.toml >tls.toml")
    for language, remedy in [("en", "with imap:// or smtp://"), ("zh", "以 imap:// 或 smtp:// 开头")]:
        refusal = reader.sh(f"! tidegate --lang {language} mail check -c tls.toml 2>&1")
        assert refusal.count(remedy) == 2 and "InvalidContentType" not in refusal, refusal
    reader.sh("""
        openssl req -x509 -newkey ed25519 -nodes -keyout ca.key -out ca.pem -subj /CN=localhost
        openssl s_server -www -naccept 1 -accept 127.0.0.1:993 -key ca.key -cert ca.pem >tls.log &
        sed -E 's,^imap.server.*,imap.server = "imaps://127.0.0.1"\\nca_file = "ca.pem",' tidegate.toml >ca.toml
    """)
    reader.until("ss -Hltn | grep :993")
    refusal = reader.sh("! tidegate mail check -c ca.toml")
    assert "basicConstraints=CA:FALSE" in refusal and "tidegate doctor" in refusal, refusal
    reader.run("kill")
    reader.until('test -z "$(ss -Hltn)"')


@pytest.mark.page(f"{EMAIL}-threads")
def test_email_threads(reader):
    host_locally(reader, "imap.shop.example", "smtp.shop.example")
    start_mail_servers(reader)
    node = connect_mailbox(reader, email_block("[[tenant.email]]"))
    write_mail("wei@example.com", "Order 1042")
    first = node.accept()["conversation"]
    reader.sh(reader.take("forward") * 2)
    assert node.transcript({"conversation": first}).count("Do you have a spare?") == 1
    assert QUESTION in wait_for_mail(reader, "depot@example.com", "Do you have a spare?")

    write_mail("wei@example.com", "Still waiting")
    second = node.accept()["conversation"]
    body = json.dumps({"into": first})
    reader.sh(f'curl 127.0.0.1:8080/v1/desk/threads/{second}/merge -H "$AUTH" --json {shlex.quote(body)}')
    assert second in reader.sh(f'curl 127.0.0.1:8080/v1/desk/threads/{first} -H "$AUTH"')


# Messaging providers


def callback(profile):
    """A customer's question as (query, body, headers), for an account whose ids are 42 and whose secrets are their own names."""
    now = str(int(time.time()))

    def mac(key, text, digest="sha256"):
        return hmac.digest(key.encode(), text.encode(), digest)

    def meta(kind, entry):
        body = json.dumps({"object": kind, "entry": [{"id": "42", **entry}]})
        return {}, body, {"x-hub-signature-256": f"sha256={mac('app_secret', body).hex()}"}

    match profile:
        case "dingtalk":
            body = {"conversationId": "c", "conversationType": "1", "msgId": "m", "senderStaffId": "wei", "msgtype": "text"}
            sign = base64.b64encode(mac("app_secret", f"{now}000\napp_secret"))
            return {}, {**body, "text": {"content": QUESTION}}, {"timestamp": f"{now}000", "sign": sign}
        case "douyin":
            content = {"message_type": "text", "text": QUESTION, "server_message_id": "m", "conversation_short_id": "c"}
            body = json.dumps({"event": "im_receive_msg", "from_user_id": "wei", "to_user_id": "42", "content": content})
            return {}, body, {"x-douyin-signature": hashlib.sha1(f"client_secret{body}".encode()).hexdigest()}
        case "feishu":
            header = {"event_id": "e", "event_type": "im.message.receive_v1", "token": "verification_token"}
            message = {"message_id": "m", "chat_id": "c", "message_type": "text", "content": json.dumps({"text": QUESTION})}
            event = json.dumps({"header": header, "event": {"sender": {"sender_id": {"open_id": "wei"}}, "message": message}})
            encrypt = ["openssl", "aes-256-cbc", "-K", hashlib.sha256(b"encrypt_key").hexdigest(), "-iv", bytes(16).hex()]
            sealed = bytes(16) + subprocess.check_output(encrypt, input=event.encode())
            body = json.dumps({"encrypt": base64.b64encode(sealed).decode()})
            sign = hashlib.sha256(f"{now}1encrypt_key{body}".encode()).hexdigest()
            return {}, body, {"x-lark-request-timestamp": now, "x-lark-request-nonce": "1", "x-lark-signature": sign}
        case "messenger":
            message = {"sender": {"id": "wei"}, "recipient": {"id": "42"}, "message": {"mid": "m", "text": QUESTION}}
            return meta("page", {"messaging": [message]})
        case "telegram":
            message = {"message_id": 1, "from": {"id": 7}, "chat": {"id": 7, "type": "private"}, "text": QUESTION}
            return {}, {"update_id": 1, "message": message}, {"x-telegram-bot-api-secret-token": "secret_token"}
        case "twilio":
            form = {"Body": QUESTION, "From": "+15555550101", "MessageSid": "m", "NumMedia": "0", "To": "42"}
            sign = mac("auth_token", "https://YOUR-HOST/v1/callbacks/twilio" + "".join(map("".join, form.items())), "sha1")
            headers = {"x-twilio-signature": base64.b64encode(sign), "content-type": "application/x-www-form-urlencoded"}
            return {}, urlencode(form), headers
        case "weibo":
            query = {"timestamp": f"{now}000", "nonce": "1"}
            query["signature"] = hashlib.sha1("".join(sorted([*query.values(), "app_secret"])).encode()).hexdigest()
            return query, {"type": "text", "receiver_id": 42, "sender_id": 7, "created_at": now, "text": QUESTION}, {}
        case "whatsapp":
            message = {"from": "15555550101", "id": "m", "timestamp": now, "type": "text", "text": {"body": QUESTION}}
            value = {"metadata": {"phone_number_id": "42"}, "messages": [message]}
            return meta("whatsapp_business_account", {"changes": [{"field": "messages", "value": value}]})


def chat_through_provider(reader, provider, table):
    table = table.replace("…", "42")
    [account] = tomllib.loads(table)["tenant"]["channel"]
    requested = provider(PROVIDERS[account["profile"]])
    install(reader, AGENT + table)
    for name, path in account["secret_files"].items():
        reader.sh(f"echo {name} | install -D -m 600 /dev/stdin {path}")
    node = serve(reader)
    query, body, headers = callback(account["profile"])
    http("POST", f"/v1/callbacks/{account['name']}?{urlencode(query)}".rstrip("?"), body, headers)
    node.answer()
    requested(ANSWER)
    eventually(lambda: node.api("GET", "/v1/status")["accounts"][0]["replies"]["sent"] == 1)


@pytest.mark.page("guides/channels/providers")
@pytest.mark.parametrize("profile", ON_PROVIDERS_PAGE)
def test_provider(reader, provider, profile):
    tables = {name: reader.take(f'profile = "{name}"') for name in ON_PROVIDERS_PAGE}
    chat_through_provider(reader, provider, tables[profile])


@pytest.mark.page("guides/channels/twilio")
def test_twilio(reader, provider):
    chat_through_provider(reader, provider, reader.take())


@pytest.mark.page("guides/channels/webhooks")
def test_own_profile(reader, provider):
    requested = provider("api.lockers.example", "api.telegram.org")
    install(reader, AGENT + reader.take("[[tenant.channel]]"))
    reader.append("lockers.toml", reader.take("[signature]"))
    reader.append("key", "any text\n")
    node = serve(reader)
    assert reader.run("X-Box-Sign") == "ok"
    node.answer("柜门打不开")
    assert "13800138000" in requested(ANSWER)

    bot = {"profile": "telegram", "secret_files": {"secret_token": "callback", "bot_token": "bot"}}
    node.api("PUT", "resources/channel/bot", {"settings": bot, "secrets": {"callback": "SECRET-TOKEN", "bot": "BOT-TOKEN"}})
    node.passes_test("channel/bot")
    requested("/botBOT-TOKEN/")

    replace(reader.home / "team/lockers.toml", '\nkey = "{secret.key}"', '\nkey = "{secret.kay}"')
    assert manual.blocks(reader.page)[-1].text.strip() in reader.sh("! tidegate config check tidegate.toml")


WECHAT_KEY = "A" * 43
SIMULATORS = {"api.weixin.qq.com": 8090, "qyapi.weixin.qq.com": 8091}


def chat_through_simulator(node, port):
    http("POST", "/sim/say", {"from": "wang", "text": QUESTION}, port=port)
    node.answer()
    eventually(lambda: ANSWER in str(http("GET", "/sim/phone/wang", port=port)))


def start_simulator(reader, host, name, options):
    reader.sh("cat *.secret *.keys >~/secrets")
    options += f" --listen 127.0.0.1:{SIMULATORS[host]}"
    reader.sh(f"tidegate wechat-sim --secrets ~/secrets --callback http://127.0.0.1:8080/v1/callbacks/{name} {options} &")
    reader.until(f"curl --cacert ~/certificate.pem https://{host}/sim/report")


@pytest.mark.page("guides/channels/wechat")
def test_wechat(reader):
    node = serve(reader, reader.take("serve --wechat-sim"))
    chat_through_simulator(node, int(re.search(r":(\d+)/\?who=", node.printed)[1]))
    callback_url = "http://127.0.0.1:8080/v1/callbacks/wechat"
    reader.sh(f"tidegate wechat-sim --callback {callback_url} --duplicates 5 --reorder 1 --load 10x5@100 --json")
    assert len(node.api("GET", "contacts")["contacts"]) == 1 + 10
    node.stop()

    start_nginx(reader, {host: f"proxy_pass http://127.0.0.1:{port};" for host, port in SIMULATORS.items()})
    table = reader.take("[[tenant.wechat]]")
    install(reader, AGENT + table)
    reader.sh(reader.take("umask").replace("ENCODING-AES-KEY", WECHAT_KEY))
    start_simulator(reader, "api.weixin.qq.com", "service", "--id wx1234567890abcdef")
    node = serve(reader)
    chat_through_simulator(node, 8090)
    node.stop()

    replace(reader.home / "team/tidegate.toml", table, "")
    node = serve(reader)
    settings = {"app_id": "wx1234567890abcdef", "app_secret_file": "secret", "callback_keys_file": "keys"}
    secrets = {"secret": "APP-SECRET", "keys": f"TOKEN {WECHAT_KEY}"}
    node.api("PUT", "resources/wechat/service", {"settings": settings, "secrets": secrets})
    node.passes_test("wechat/service")
    node.stop()

    reader.sh("mkdir ~/wecom; cd ~/wecom")
    install(reader, AGENT + reader.take("[[tenant.wecom]]"))
    reader.sh(f"echo SECRET >wecom.secret; echo TOKEN {WECHAT_KEY} >wecom.keys")
    start_simulator(reader, "qyapi.weixin.qq.com", "kefu", "--kind kefu --id ww1234567890abcdef --open-kfid wkAJ2GCAAA...")
    chat_through_simulator(serve(reader), 8091)


# The widget


@pytest.mark.nightly
@pytest.mark.page("guides/widget")
def test_widget(reader):
    proxy = """proxy_pass http://127.0.0.1:8080; proxy_http_version 1.1; proxy_set_header Host $host;
        proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $http_connection;"""
    start_nginx(reader, {"shop.example": f"root {reader.home};", "chat.shop.example": proxy})
    script = reader.take("identify")
    reader.append("index.html", f"<!doctype html><meta charset=utf-8><body>{reader.take('<script')}<script>{script}</script>")
    mailbox = email_block("[[tenant.email]]").split("password_file")[0]
    mailbox += 'smtp.listen = "127.0.0.1:2525"\nsend.directory = "sent"\n'
    install(reader, mailbox + reader.take("[[tenant.inbox]]") + reader.take("mailbox ="))
    node = serve(reader)
    store = {"origins": ["https://store.example"], "face": {"display": {"en": "Corner Store"}}}
    store["identity_key_files"] = {"k1": "site"}
    node.api("PUT", "resources/inbox/store", {"settings": store, "secrets": {"site": "A SECRET OF YOUR SITE, 32 BYTES OR MORE"}})
    assert "Corner Store" in str(http("GET", "/v1/web/inbox?inbox=store", headers={"origin": "https://store.example"}))
    assert http("GET", "/v1/web/inbox?inbox=shop")["email_replies"]

    reader.sh("TMPDIR=/run chromedriver --port=9515 &")
    reader.until("curl 127.0.0.1:9515/status")
    capabilities = {
        "acceptInsecureCerts": True,
        "timeouts": {"implicit": HANG_S * 1000},
        "goog:chromeOptions": {"binary": "/usr/bin/chromium-headless-shell", "args": ["--no-sandbox"]},
        "goog:loggingPrefs": {"browser": "INFO"},
    }
    session = http("POST", "/session", {"capabilities": {"alwaysMatch": capabilities}}, port=9515)["value"]["sessionId"]

    def browser(command, **body):
        return http("POST", f"/session/{session}/{command}", body, port=9515)["value"]

    def evaluate(expression):
        return browser("execute/sync", script=f"return {expression}", args=[])

    browser("url", url="https://shop.example/")
    evaluate("tidegate.open()")
    browser("frame", id=evaluate("document.querySelector('tidegate-widget').shadowRoot.querySelector('iframe')"))
    [field] = browser("element", using="css selector", value="#field").values()
    browser(f"element/{field}/value", text=f"{QUESTION}\n")
    offer = node.accept()
    eventually(lambda: "mei@example.com" in node.transcript(offer))
    browser("frame", id=None)
    evaluate("tidegate.close()")
    node.act("send", claim=offer["offer"], text=ANSWER)
    eventually(lambda: any(entry["message"].endswith(" 1") for entry in browser("se/log", type="browser")))
