"""The pages for operators. Mocks replace sudo, systemd, podman, Kubernetes, S3, a collector and an identity provider."""

import contextlib
import http.server
import json
import os
import re
import shlex
import socket
import ssl
import textwrap
import threading
import uuid

import manual
import pytest

NODE = "http://127.0.0.1:8080"
# Small log segments spare the disk. `systemctl start` runs the unit's command as its user, and waits until it is ready.
MACHINE = r"""
export TIDEGATE__SEGMENT_MIB=1
sudo() { if [ "$1" = -u ]; then setpriv --reuid="$2" --regid="$2" --init-groups "${@:3}"; else "$@"; fi; }
unit() { sed -n "s/^$1=//p" "$CLONE/packaging/systemd/tidegate.service"; }
journalctl() { tail "${@:3}" "/run/$2.log"; }
systemctl() {
  case "$*" in
    "start tidegate")
      setpriv --reuid="$(unit User)" --regid="$(unit Group)" --init-groups $(unit ExecStart) >/run/tidegate.log 2>&1 &
      MAINPID=$!
      ready 127.0.0.1:8080 $MAINPID || { cat /run/tidegate.log; return 1; } ;;
    "stop tidegate") kill $MAINPID; wait $MAINPID ;;
    "restart tidegate") systemctl stop tidegate; systemctl start tidegate ;;
    "reload tidegate") eval "$(unit ExecReload)" ;;
    *) return 1 ;;
  esac
}
ready() { until curl -so /dev/null "$1/readyz"; do kill -0 "${2:-$!}" || return; sleep 0.1; done; }
stop_all() { kill $(jobs -pr); wait; }
"""
PACKAGE = """
touch /usr/bin/tidegate
mount --bind "$(command -v tidegate)" /usr/bin/tidegate
mkdir /etc/tidegate
cd /etc/tidegate
install -m 644 "$CLONE/packaging/debian/tidegate.toml" "$CLONE/examples/serve/policy.toml" .
sh "$CLONE/packaging/debian/postinst" configure
openssl rand -hex 32 | install -m 0640 -g tidegate /dev/stdin admin.token
install -d -m 700 -o tidegate /var/lib/tidegate /mnt/backup /mnt/keys
"""
# Helm really renders the chart. `start_pods` plays the kubelet.
KUBERNETES = """
podman() { case $1 in build) test -f "$3"; IMAGE=$5 ;; push) test "$2" = "$IMAGE" ;; *) return 1 ;; esac; }
helm() {
  local word words=()
  for word in "${@:4}"; do
    case $word in --wait) ;; --reuse-values) words+=("${VALUES[@]}") ;; *) words+=("$word") ;; esac
  done
  VALUES=("${words[@]}")
  "$HELM" template "$2" "$3" "${VALUES[@]}" > ~/manifests.yaml
  grep -q "image: .$IMAGE" ~/manifests.yaml
}
kubectl() {
  case "$*" in
    "create secret generic tidegate --from-file="*) rm -rf /etc/tidegate; cp -r "${5#*=}" /etc/tidegate ;;
    "exec tidegate-0 -- "*) (cd /etc/tidegate; shift 3; "${@/#\\/tmp/\\/run/tidegate-0}") ;;
    "port-forward tidegate-0 "*) curl "http://127.0.0.1:$3/sign-in/" ;;
    *) return 1 ;;
  esac
}
"""
LINE = """
[[tenant.voice]]
name = "hotline"
account = 2
numbers = ["100"]
sip.listen = "127.0.0.1:5060"
trunk = [{ addresses = ["127.0.0.1"] }]
"""


def machine(reader, script=""):
    reader.sh(f"CLONE={shlex.quote(str(manual.ROOT))}\n{MACHINE}{script}")


def serve(reader):
    reader.sh(f"tidegate serve -c tidegate.toml & ready {NODE}")


def as_node(reader, script):
    return reader.sh(f"sudo -u tidegate bash -ec {shlex.quote(script)}")


def edit(reader, old, new, path="tidegate.toml"):
    text = reader.sh(f"cat {path}")
    assert old in text
    reader.sh(f"printf %s {shlex.quote(text.replace(old, new, 1))} >{path}")


def curl(path, body=None, token="$(cat admin.token)", at=NODE):
    data = "" if body is None else f"-H 'idempotency-key: {uuid.uuid4()}' --json {shlex.quote(json.dumps(body))}"
    return f"""curl --no-fail --fail-with-body '{at}/v1/{path}' -H "authorization: Bearer {token}" {data}"""


def api(reader, *request, **options):
    return json.loads(reader.sh(curl(*request, **options)))


def chat(reader, customer="user-1"):
    """Has a customer write, and returns a function that says whether the message can be read."""
    conversation = api(reader, "tenants/1/conversations", {"account": 1, "customer": customer})["conversation"]
    path = f"tenants/1/conversations/{conversation}/messages"
    api(reader, path, {"text": "Where is my parcel?"})
    return lambda: "parcel" in reader.sh(f"{curl(path)} || [ $? = 22 ]")


@contextlib.contextmanager
def stopped(reader, emptied=False):
    reader.sh("systemctl stop tidegate")
    if emptied:
        reader.sh("find /var/lib/tidegate -mindepth 1 -delete")
    yield
    reader.sh("systemctl start tidegate")


def certify(reader, host):
    """Puts a host on loopback, with `~/host.pem` and `~/host.key`. Its certificate is also `/run/ca.pem`."""
    reader.sh(f"""echo 127.0.0.1 {host} >>/etc/hosts
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={host} -keyout ~/host.key -out ~/host.pem \
          -addext subjectAltName=DNS:{host} -addext basicConstraints=critical,CA:FALSE
        install -m 644 ~/host.pem /run/ca.pem""")


@pytest.fixture
def mock(reader):
    """Serves `answer(request, body)`, or 404 for None: on a port, or as an HTTPS host."""
    with contextlib.ExitStack() as servers:

        def start(answer, port=443, host=None):
            class Handler(http.server.BaseHTTPRequestHandler):
                def do_GET(self):
                    body = answer(self, self.rfile.read(int(self.headers.get("content-length", 0))))
                    self.send_response(404 if body is None else 200)
                    self.send_header("content-length", len(body or b""))
                    self.send_header("content-type", "application/json")
                    self.send_header("etag", '"1"')
                    self.end_headers()
                    self.wfile.write(body or b"")

                do_HEAD = do_POST = do_PUT = do_GET

            server = servers.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler))
            if host:
                certify(reader, host)
                reader.sh("export SSL_CERT_FILE=/run/ca.pem")
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                context.load_cert_chain(reader.home / "host.pem", reader.home / "host.key")
                server.socket = context.wrap_socket(server.socket, server_side=True)
            threading.Thread(target=server.serve_forever, args=[0.05]).start()
            servers.callback(server.shutdown)

        yield start


def start_postgres(reader):
    """The database that the history page names, with its two files. `sql` queries it."""
    certify(reader, "db.internal")
    reader.sh("""
        PG=$(dirname "$(ls /usr/lib/postgresql/*/bin/initdb | tail -1)")
        openssl rand -hex 16 >db.password
        cp /run/ca.pem db-ca.pem
        install -d -o postgres /run/postgresql
        install -m 600 -o postgres ~/host.key ~/host.pem db.password /run/postgresql
        postgres() { (cd /run/postgresql; sudo -u postgres "$PG/$1" -D data "${@:2}"); }
        postgres initdb --no-sync -U tidegate -E UTF8 --locale=C --auth-host=scram-sha-256 --pwfile db.password
        postgres pg_ctl -l log -o '-c fsync=off -c ssl=on -c ssl_cert_file=../host.pem -c ssl_key_file=../host.key' start
        "$PG/createdb" -U tidegate tidegate
        sql() { "$PG/psql" -AtX -U tidegate -c "$1"; }""")


def with_keys(reader, tables, printed=""):
    """Fills in each node's key, which is created unless `printed` has it, and gives this machine the node's address."""
    for name, address in re.findall(r'name = "(\w+)"\n(?:role.*\n)?address = "([\d.]+)', tables):
        entry = printed if f'"{name}"' in printed else reader.sh(f"tidegate cluster keys {name}; chown tidegate {name}.*")
        tables = tables.replace("…", re.search(r"\w{64}", entry)[0], 1)
        reader.sh(f"ip address add {address} dev lo")
    return tables


def start_peer(reader, name, port, config="tidegate.toml"):
    reader.sh(f"""TIDEGATE__CLUSTER__CERTIFICATE={name}.crt TIDEGATE__CLUSTER__PRIVATE_KEY={name}.key \
        tidegate serve -c {config} --dir ~/{name} --listen 127.0.0.1:{port} &""")


def cluster_of_one(reader):
    """The cluster page's set-up, with only its first node."""
    blocks = [block.text for block in manual.inputs("operating/cluster")]
    reader.sh(next(text for text in blocks if "openssl" in text))
    tables = next(text for text in blocks if "secret_file" in text).split("\n\n")[:2]
    reader.append("tidegate.toml", with_keys(reader, "\n".join(tables)) + "\n")


@contextlib.contextmanager
def telephone_call():
    """A call to `LINE`."""

    def send(method, number, to, sdp=""):
        head = f"""{method} sip:100@127.0.0.1 SIP/2.0
            Via: SIP/2.0/UDP 127.0.0.1:5070;branch=z9hG4bK{method}
            From: <sip:200@127.0.0.1>;tag=1
            To: {to}
            Call-ID: 1
            CSeq: {number} {method}
            Max-Forwards: 70
            Contact: <sip:200@127.0.0.1:5070>
            Content-Type: application/sdp
            Content-Length: {len(sdp)}"""
        phone.sendto("\r\n".join([*map(str.strip, head.splitlines()), "", sdp]).encode(), ("127.0.0.1", 5060))

    with socket.socket(type=socket.SOCK_DGRAM) as phone:
        phone.bind(("127.0.0.1", 5070))
        phone.settimeout(120)
        offer = "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\nm=audio 5072 RTP/AVP 0\r\n"
        send("INVITE", 1, "<sip:100@127.0.0.1>", offer)
        while not (response := phone.recv(4096).decode()).startswith("SIP/2.0 200"):
            assert response.startswith("SIP/2.0 1"), response
        to = re.search(r"\nTo: (.*)\r", response)[1]
        send("ACK", 1, to)
        yield
        send("BYE", 2, to)


@pytest.mark.page("operating/configuration")
def test_configuration(reader):
    machine(reader, "tidegate init .")
    serve(reader)
    reader.run("acme.toml")
    reader.append("tidegate.toml", reader.take("[[tenant]]") + reader.take("allow"))
    reader.sh("tidegate config check tidegate.toml; kill -HUP $!")
    reader.until(curl("tenants/7/agents/1") + " | grep north")
    reader.until(curl("web/inbox?inbox=acme"))
    token = api(reader, "web/sessions", {"inbox": "acme"})["token"]
    assert "forbidden" in reader.sh(curl("web/begin", {"client_msg_id": "1", "class": "gold"}, token) + " || true")
    api(reader, "web/begin", {"client_msg_id": "2", "queue": "support"}, token)


@pytest.mark.page("operating/troubleshooting")
def test_troubleshooting(reader, mock):
    batches = []
    mock(lambda request, body: batches.append((request.path, request.headers["x-key"], body)) or b"", port=4318)
    machine(reader, PACKAGE + "echo 'x-key: secret' | install -m 0640 -g tidegate /dev/stdin collector.headers")
    reader.append("tidegate.toml", reader.take("[traces]"))
    reader.sh("systemctl start tidegate")
    printed = reader.run("journalctl")
    assert all(f'"{key}"' in printed for key in ["version", "accounts", "clock_offset_ms"]), printed
    # Sampling depends only on the contact's number.
    for _ in range(20):
        api(reader, "web/begin", {"client_msg_id": "1"}, api(reader, "web/sessions", {"inbox": "shop"})["token"])
    reader.sh("systemctl stop tidegate")
    assert {batch[:2] for batch in batches} == {("/v1/traces", "secret")}
    assert b"tidegate.contact" in batches[0][2]


@pytest.mark.page("operating/backup")
def test_backup(reader):
    machine(reader, PACKAGE + "systemctl start tidegate")
    kept, erased = chat(reader), chat(reader, "user-2")
    as_node(reader, reader.take("backup --at"))
    later = chat(reader, "user-3")
    assert "2 readable" in as_node(reader, reader.take("--rehearse"))
    with stopped(reader, emptied=True):
        as_node(reader, reader.take("restore"))
    assert kept() and erased() and not later()
    as_node(reader, reader.take("* * *").split(maxsplit=5)[5].replace(r"\%", "%"))
    reader.sh("test -f /mnt/backup/????-??-??/manifest.b3")
    whole, keys = reader.take("--keys").splitlines()
    as_node(reader, f"{whole}\ntidegate erase name:user-2 --at {NODE}\n{keys}")
    with stopped(reader, emptied=True):
        as_node(reader, reader.take("restore"))
    assert kept() and not erased()


@pytest.mark.page("operating/upgrade")
def test_upgrade(reader):
    machine(reader, PACKAGE + "systemctl start tidegate; ln -s /usr/bin/tidegate .")
    earlier = chat(reader)
    for step in ["config check", "backup", "readyz"]:
        reader.run(step)
    later = chat(reader, "user-2")
    assert earlier() and later()
    with stopped(reader, emptied=True):
        reader.run("restore")
    assert earlier() and not later()


@pytest.mark.page("operating/data")
def test_data(reader):
    machine(reader, PACKAGE + "systemctl start tidegate")
    is_readable = chat(reader)
    as_node(reader, "tidegate backup /var/lib/tidegate --keys /mnt/keys/current")
    for remedy, recovers in [("cp ", True), ("accept-loss", False)]:
        with stopped(reader):
            assert "keys-0000" in reader.sh("rm /var/lib/tidegate/keys/keys-0000; ! systemctl start tidegate")
            as_node(reader, reader.take(remedy))
        assert is_readable() == recovers
    reader.until("test ! -e /var/lib/tidegate/accept-loss")


@pytest.mark.page("operating/keys")
def test_keys(reader):
    machine(reader, PACKAGE + "systemctl start tidegate")
    erased, other = chat(reader), chat(reader, "user-2")
    as_node(reader, "tidegate backup /var/lib/tidegate /mnt/backup/before")
    assert erased()
    as_node(reader, reader.take("--at"))
    assert other() and not erased()
    with stopped(reader, emptied=True):
        as_node(reader, "tidegate restore /mnt/backup/before /var/lib/tidegate\n" + reader.take("--dir"))
    assert other() and not erased()


@pytest.mark.page("operating/explain")
def test_explain(reader):
    reader.checked_by("tests/explain.rs", "console")


@pytest.mark.page("operating/peak")
def test_peak(reader):
    machine(reader, "tidegate init .")
    settings = "tidegate config explain tidegate.toml | grep -oE '^admission[^ ]+ = [^ ]+'"
    defaults = reader.sh(settings)
    serve(reader)
    reader.sh("stop_all")
    edit(reader, '[[tenant]]\nid = 1\npolicy = "policy.toml"\n', reader.take())
    assert reader.sh(settings) == defaults
    serve(reader)
    assert all(api(reader, "web/sessions", {"inbox": inbox})["token"] for inbox in ["support", "vip"])
    assert '"admission_weight":3' in reader.sh(curl("tenants/1/resources/quotas/default"))


@pytest.mark.page("operating/proxy")
def test_proxy(reader):
    machine(reader, "tidegate init .")
    certify(reader, "chat.shop.example")
    reader.sh("cp host.pem fullchain.pem; cp host.pem ca.pem; cp host.key privkey.pem; export CURL_CA_BUNDLE=ca.pem")
    listen, table = reader.take("listen").split("\n\n")
    edit(reader, 'listen = "127.0.0.1:8080"', listen)
    reader.append("tidegate.toml", table)
    at = "https://chat.shop.example:8443"
    reader.sh(f"tidegate serve -c tidegate.toml & ready {at}")
    reader.run("SSL_CERT_FILE")
    assert list((reader.home / "exported").glob("*.toml"))
    write = curl("users/ada", {"role": "viewer"}, at=at) + " -X PUT -H 'x-forwarded-for: 192.0.2.9, 10.0.8.1'"
    audited = f"{write}; {curl('audit', at=at)}"
    assert "192.0.2.9" not in reader.sh(audited)
    edit(reader, "\n[http]\n", "\n" + reader.take("trusted_proxies"))
    reader.sh("kill -HUP $!")
    reader.until(f"{audited} | grep 192.0.2.9")


@pytest.mark.page("operating/roles")
def test_roles(reader, mock):
    issuer = "https://id.shop.example"
    discovery = {key: f"{issuer}/{key}" for key in ["authorization_endpoint", "token_endpoint", "jwks_uri"]} | {
        "issuer": issuer,
        "response_types_supported": ["code"],
        "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": ["RS256"],
    }
    mock(lambda request, _: json.dumps({"keys": []} if "jwks" in request.path else discovery).encode(), host="id.shop.example")
    machine(reader, "tidegate init .; openssl rand -hex 16 >oidc.secret")
    serve(reader)
    reader.run("TOKEN=")
    password = {"password": "harbour lantern quartz"}
    for block in ["/v1/users/ada", "/v1/tenants/7"]:
        api(reader, "auth/invitation", {"invitation": re.search(r'"invitation":"(.+?)"', reader.run(block))[1], **password})
    session = api(reader, "auth/password", {"login": "ada", **password})
    assert {"admin", "supervisor"} <= {membership["role"] for membership in session["memberships"]}
    reader.append("tidegate.toml", reader.take("[oidc]"))
    reader.sh("stop_all")
    serve(reader)
    redirect = reader.sh("curl -w '%{redirect_url}' $NODE/v1/auth/oidc/start")
    assert discovery["authorization_endpoint"] in redirect and "chat.shop.example%2Fv1%2Fauth%2Foidc%2Fcallback" in redirect


@pytest.mark.page("operating/storage")
def test_storage(reader, mock):
    objects, has_moved = {}, threading.Event()

    def bucket(request, body):
        assert re.search(r"Credential=AKIATEST/\d+/eu-west-1/", request.headers["authorization"])
        if request.command != "PUT":
            return objects.get(request.path)
        objects[request.path] = body
        if request.path.startswith("/contact-centre/production/files/1/"):
            has_moved.set()
        return b""

    mock(bucket, host="s3.eu-west-1.amazonaws.com")
    machine(reader, PACKAGE + "openssl rand -hex 20 >s3.secret")
    reader.append("tidegate.toml", reader.take("[storage]").replace("…", "TEST") + "local_seconds = 1\n")
    reader.sh("systemctl start tidegate")
    token = api(reader, "web/sessions", {"inbox": "shop"})["token"]
    upload = json.loads(reader.sh(curl("web/files?name=a.txt&media_type=text/plain", token=token) + " -d receipt"))
    api(reader, "web/messages", {"client_msg_id": "1", "file": upload["file"]}, token)
    assert has_moved.wait(120)
    is_readable = chat(reader)
    *variables, backup = reader.take("export").replace("…", "AKIATEST").splitlines()
    reader.sh("\n".join(variables))
    as_node(reader, backup)
    with stopped(reader, emptied=True):
        as_node(reader, reader.take("restore"))
    assert is_readable() and not any("wrap.key" in path for path in objects)


@pytest.mark.page("operating/history")
def test_history(reader):
    machine(reader, PACKAGE)
    cluster_of_one(reader)
    start_postgres(reader)
    edit(reader, "[[tenant]]\nid = 1\n", reader.take("retention"))
    reader.sh("systemctl start tidegate")
    assert '"records_days":1095' in reader.sh(curl("tenants/1/resources/retention/default"))
    is_readable = chat(reader)
    reader.append("tidegate.toml", reader.take("[history]"))
    with stopped(reader):
        as_node(reader, "tidegate config check tidegate.toml; tidegate history migrate -c tidegate.toml")
    as_node(reader, "tidegate backup /var/lib/tidegate /mnt/backup/monday")
    chat(reader, "user-2")
    count = "sql 'select count(*) from tidegate.contacts'"
    reader.until(f"{count} | grep -x 2")
    with stopped(reader, emptied=True):
        as_node(reader, reader.take("rewind"))
    assert reader.sh(count) == "1\n" and is_readable()


@pytest.mark.nightly
@pytest.mark.page("operating/cluster")
def test_cluster(reader):
    def start():
        start_peer(reader, "b", 8082)
        start_peer(reader, "c", 8083)
        reader.sh("systemctl start tidegate")

    machine(reader)
    assert "node3" in reader.run("cluster init")
    reader.sh("stop_all" + PACKAGE)
    printed = reader.run("cluster keys")
    reader.run("openssl")
    reader.append("tidegate.toml", with_keys(reader, reader.take("secret_file"), printed))
    edit(reader, "127.0.0.1:8080", "0.0.0.0:8080")
    start()
    is_readable, before = chat(reader), reader.sh("echo $MAINPID")
    reader.run("cluster upgrade")
    assert reader.sh("echo $MAINPID") != before and is_readable()
    reader.sh("stop_all")
    cells, tenant = reader.take("cells").split("\n\n")
    edit(reader, "[cluster]", cells)
    reader.append("tidegate.toml", tenant)
    start()
    reader.until(curl("tenants/2") + " | jq -e '.cell == 2'")
    reader.run("cluster move")
    assert api(reader, "tenants/2")["cell"] == 3


@pytest.mark.nightly
@pytest.mark.page("operating/scale-out")
def test_scale_out(reader):
    machine(reader)
    reader.run("cluster init")
    assert '"shard":2' in reader.run("curl")
    reader.sh("stop_all" + PACKAGE)
    cluster_of_one(reader)
    start_postgres(reader)
    reader.append("tidegate.toml", LINE + manual.inputs("operating/history")[0].text)
    reader.sh("systemctl start tidegate")
    reader.append("tidegate.toml", with_keys(reader, reader.take('"edge"') + reader.take("cells")))
    edit(reader, "[[cluster.shard]]\nid = 2", reader.take("region").rstrip())
    reader.sh("tidegate config check tidegate.toml; systemctl reload tidegate")
    # On one machine, the other shard needs a SIP port of its own.
    reader.sh("sed s/:5060/:5062/ tidegate.toml >peer.toml")
    start_peer(reader, "d", 8082, "peer.toml")
    start_peer(reader, "e1", 8083, "peer.toml")
    edge = "http://127.0.0.1:8083"
    reader.until(f"tidegate cluster status --at {edge} && {curl('tenants/2', at=edge)}")
    reader.sh(curl("tenants/3", {"region": "eu"}) + " -X PUT")
    reader.until(f"({curl('tenants/3/agents')} || true) | grep https://eu.example.com")

    is_readable, move = chat(reader), reader.take("--shard 2").strip()
    # A call holds the move in its first phase.
    with telephone_call():
        reader.sh(f"{move} & until {curl('tenants/1/move')} | grep calls; do kill -0 $!; sleep 0.1; done")
        reader.run("--cancel")
        reader.until(curl("tenants/1/move") + " | grep settled")
    assert api(reader, "tenants/1")["shard"] == 1
    reader.sh(move)
    assert api(reader, "tenants/1")["shard"] == 2 and is_readable()
    assert "shard 2" in reader.run("rebalance")


def literal(yaml, key):
    """The text of a YAML block scalar."""
    return textwrap.dedent(re.search(rf"^( *){key} \|\d?\n((?:\1 .*\n| *\n)+)", yaml, re.MULTILINE)[2])


def mount_config(reader):
    manifests = (reader.home / "manifests.yaml").read_text()
    for name in ["tidegate.toml", "policy.toml"]:
        reader.sh(f"printf %s {shlex.quote(literal(manifests, f'{name}:'))} >/etc/tidegate/{name}")
    return manifests


def start_pods(reader):
    command = literal(mount_config(reader), "-").replace("/tmp", "/run/$POD_NAME")
    reader.sh(f"""for n in 0 1 2; do
        host=127.0.0.$((n + 1))
        echo $host tidegate-peer-$n >>/etc/hosts
        mkdir -p /run/tidegate-$n
        POD_NAME=tidegate-$n TIDEGATE__DATA_DIR=~/data-$n TIDEGATE__LISTEN=$host:8080 TIDEGATE__CLUSTER__LISTEN=$host:7400 \
          sh -c {shlex.quote(command)} &
        done
        ready {NODE}""")
    reader.until("test -s /run/tidegate-0/started.json")


@pytest.mark.nightly
@pytest.mark.page("operating/kubernetes")
def test_kubernetes(reader):
    helm = os.environ.get("TIDEGATE_HELM") or pytest.skip("TIDEGATE_HELM is not set")
    machine(reader, f'HELM={shlex.quote(helm)}{KUBERNETES}cd "$CLONE"')
    reader.run("podman")
    reader.sh("cd")
    reader.run("cluster keys")
    install, status = reader.take("helm install").rstrip().rsplit("\n", 1)
    reader.sh(install)
    start_pods(reader)
    assert "tidegate-2" in reader.sh(status)
    assert "/sign-in/#invitation=" in reader.run("first_admin_link")
    values = reader.sh('cat "$CHART/values.yaml"')
    reader.append("tidegate.toml", literal(values, "config:").replace('"shop"', '"help"'))
    reader.append("policy.toml", literal(values, "policy:"))
    reader.run("helm upgrade")
    reader.sh("stop_all")
    start_pods(reader)
    reader.until(f"curl {NODE}/v1/web/inbox?inbox=help")
    reader.sh("stop_all")
    reader.run("--shards")
    assert mount_config(reader).count("kind: StatefulSet") == 3
    reader.sh("TIDEGATE__DATA_DIR=~/data tidegate config check /etc/tidegate/tidegate.toml")
