"""`tidegate doctor` on a machine of its own. The checks of mail, trunks, PostgreSQL, buckets and models are in tests/doctor.rs."""

import base64
import json
import re
import socket
import time

import manual
import pytest
from reader import Reader
from shell import Shell, isolate_network

PAGE = "operating/doctor"
NOBODY = "setpriv --reuid 65534 --regid 65534 --clear-groups"
AUTHORITY = """[ca]
default_ca = own
[own]
database = index
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = default
copy_extensions = copy
policy = any
[any]
commonName = supplied
"""


class Machine(Reader):
    def doctor(self, code, *expected, before="", flags="-c tidegate.toml"):
        """Each expected text is the start of a finding, and after `~` words from its rest."""
        printed = self.sh(f"code=0; {before} tidegate doctor --json {flags} >/mnt/report || code=$?; echo $code")
        text = self.sh("cat /mnt/report")
        assert int(printed.split()[-1]) == code, printed + text
        report = json.loads(text)
        assert report["ok"] == (code == 0)
        assert all(bool(one["remedy"]) == (one["status"] != "ok") for one in report["findings"])
        lines = ["{status} {check} {subject} {detail} {remedy}".format(**one) for one in report["findings"]]
        for head, _, words in (one.partition(" ~ ") for one in expected):
            assert any(line.startswith(head) and words in line for line in lines), "\n".join([head, words, *lines])
        return "\n".join(line for line in lines if line.startswith("failed"))

    def start(self, name="tidegate"):
        self.sh(f"tidegate serve --json -c {name}.toml >{name}.out 2>{name}.log &")
        self.until(f"test -s {name}.out")

    def refuses_start(self, words, before=""):
        assert words in self.sh(f"! {before} timeout 60 tidegate serve -c tidegate.toml")

    def contents(self):
        return self.sh("find data -printf '%p %T@\\n' -type f -exec cksum {} +")

    def issue(self, name, first_day, last_day):
        """Certifies the key NAME.key for shop.example."""
        start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + day * 86_400)) for day in (first_day, last_day))
        (self.home / "ca.conf").write_text(AUTHORITY)
        self.sh(f"""
            touch index
            test -e ca.crt || openssl req -x509 -newkey ed25519 -nodes -subj /CN=ca -keyout ca.key -out ca.crt
            openssl req -new -key {name}.key -subj /CN=shop -addext subjectAltName=DNS:shop.example -out request
            openssl ca -batch -notext -config ca.conf -cert ca.crt -keyfile ca.key -in request -out {name}.crt \
              -startdate {start} -enddate {end}""")


@pytest.fixture
def machine(tmp_path, tmp_path_factory):
    isolate_network()
    shell = Shell(tmp_path, tmp_path_factory.mktemp("shell"))
    shell.run("export TIDEGATE__SEGMENT_MIB=1 TIDEGATE__PREFAULT_MIB=0; tidegate init .")
    yield Machine(PAGE, tmp_path, shell)
    shell.close()


@pytest.mark.page("operating/doctor")
def test_the_page(reader):
    reader.sh("tidegate init .; ulimit -n 1024")
    for page, printed in [(PAGE, reader.run()), (f"{PAGE}.zh", reader.sh("tidegate doctor -c tidegate.toml --lang zh"))]:
        shown = next(block.text for block in manual.blocks(page) if block.kind == "text")
        assert set(shown.splitlines()) <= set(printed.splitlines()), printed
    assert not [line for line in printed.splitlines() if line and line.replace("→", ":").split(": ", 1)[-1].isascii()]
    reader.run("--json")
    assert set(json.loads(reader.sh("cat findings.json"))["findings"][0]) == {"check", "subject", "status", "detail", "remedy"}
    assert reader.sh("TIDEGATE__SEGMENT_MIB=0 tidegate doctor -c tidegate.toml || echo $?").endswith("\n3\n")


def test_limits_and_the_system_clock(machine):
    good = [f"ok limits {name}" for name in ["open-files", "mappings", "memory", "address-space"]]
    machine.doctor(0, *good, "not_checked clock system", before="prlimit --nofile=100:16384")
    machine.doctor(1, "failed limits open-files", before="prlimit --nofile=110")
    machine.refuses_start("no room for connections", before="prlimit --nofile=110")
    machine.doctor(0, "warning limits address-space", before=f"prlimit --as={4 << 30}")
    for limit, name in [("as=3200000000", "address-space"), ("data=300000000", "address-space"), ("fsize=9000000", "file-size")]:
        machine.doctor(1, f"failed limits {name}", before=f"prlimit --{limit}")
    machine.sh("cp tidegate.toml many.toml")
    machine.append("many.toml", "".join(f"[[tenant]]\nid = {number}\npolicy = 'policy.toml'\n" for number in range(2, 10)))
    machine.doctor(1, "failed limits address-space", before=f"prlimit --as={4 << 30}", flags="-c many.toml")
    machine.sh("""
        echo 1000 >maps; mount --bind maps /proc/sys/vm/max_map_count
        echo 'MemAvailable: 65536 kB' >memory; mount --bind memory /proc/meminfo
        printf '#!/bin/sh\\necho $SYNCHRONISED' >/usr/local/bin/timedatectl; chmod +x /usr/local/bin/timedatectl""")
    machine.doctor(0, "warning limits mappings", "warning limits memory 64 MiB", "ok clock system", before="SYNCHRONISED=yes")
    machine.sh(f"""
        mount -t tmpfs tmpfs /sys/fs/cgroup; mkdir /sys/fs/cgroup/memory
        echo {32 << 20} | tee /sys/fs/cgroup/{{memory.max,memory/memory.limit_in_bytes}}""")
    machine.doctor(0, "warning limits memory 32 MiB", "warning clock system", before="SYNCHRONISED=no")


def test_the_disk(machine):
    flags = "-c tidegate.toml --dir /srv/new/data"
    machine.sh("mount -t tmpfs -o size=2g tmpfs /srv")
    machine.doctor(0, "ok disk permissions ~ create", "ok disk space", "warning disk file-system", flags=flags)
    assert machine.sh("ls -A /srv; mount -o remount,size=100m /srv") == ""
    machine.doctor(0, "warning disk space", flags=flags)
    machine.sh("mount -o remount,size=8m,nr_inodes=12 /srv")
    machine.doctor(1, "failed disk space", "failed disk inodes", flags=flags)
    machine.sh("mount -o remount,size=1m,ro /srv")
    machine.doctor(1, "failed disk permissions", "failed disk space", "failed disk flush", flags=flags)
    machine.doctor(1, "failed disk permissions", flags="-c tidegate.toml --dir policy.toml")
    machine.sh("""
        touch /usr/local/bin/tidegate; mount --bind $(which tidegate) /usr/local/bin/tidegate
        chown -R 65534 .; touch data/left-by-root""")
    machine.doctor(0, "not_checked disk permissions ~ root")
    machine.doctor(0, "warning disk permissions ~ left-by-root", before=NOBODY)
    assert "ulimit -u" in machine.sh(f"! {NOBODY} prlimit --nproc=1 tidegate doctor -c tidegate.toml")
    machine.sh("chown 0 data/lock; chmod 400 data/lock")
    machine.sh(machine.doctor(1, before=NOBODY).split("`")[1])
    machine.doctor(0, before=NOBODY)


def test_addresses_and_the_time_limit(machine):
    machine.doctor(1, "failed listen http ~ address of this machine", flags="-c tidegate.toml --listen 192.0.2.1:8080")
    machine.doctor(0, "warning listen sip/tcp ~ its own port", "ok listen sip/udp", before="TIDEGATE__LISTEN=127.0.0.1:5080")
    line = "name = 'l'\naccount = 50\nnumbers = ['100']\nsip.listen = '127.0.0.1:5070'"
    machine.append("tidegate.toml", f"[[tenant.voice]]\n{line}\ntrunk = [{{ name = 't', addresses = ['127.0.0.1'] }}]\n")
    machine.doctor(1, "failed listen sip/tcp ~ its own port", before="TIDEGATE__LISTEN=127.0.0.1:5070")
    mailbox = "name = 'm'\naccount = 25\naddress = 'a@shop.example'\nsmtp.listen = '127.0.0.1:25'"
    machine.append("tidegate.toml", f"[[tenant.email]]\n{mailbox}\nsend.server = 'smtp://127.0.0.1:8080'\n")
    with socket.create_server(("127.0.0.1", 8080)):
        machine.doctor(1, "failed mail 1/m/send ~ --timeout", "failed listen http", flags="-c tidegate.toml --timeout 3")


def test_damage_that_a_start_survives_and_the_loss_of_the_log(machine):
    machine.start()
    machine.sh("kill $!; wait $!; rm tidegate.out; : >data/keys/keys-0000; echo x >data/events/wal-00000001.seg")
    machine.doctor(0, "warning data ~ keys-0000 is damaged", "warning data ~ events is damaged")
    assert "days ago" not in machine.sh("rm data/wal-*; touch data/accept-loss; ! tidegate doctor -c tidegate.toml")
    recipe = re.search(r"the whole log \| move (.*) away", (manual.ROOT / "docs/operating/data.md").read_text())[1]
    machine.sh(f"(cd data; rm -r {' '.join(re.findall('`(.*?)`', recipe))})")
    machine.doctor(0)
    machine.start()


@pytest.mark.parametrize("paths", ["node1/keys", pytest.param("$(find node1 -not -name '*.note')", marks=pytest.mark.nightly)])
def test_the_unreadable_is_not_called_missing(machine, paths):
    machine.sh("rm policy.toml admin.token; tidegate cluster init . --nodes 1; export TIDEGATE__CLUSTER__CELLS=2")
    machine.start("node1")
    machine.until("curl 127.0.0.1:8081/readyz")
    machine.sh("""
        kill $!; wait $!; chown -R 65534 .; cp -a node1 good
        touch /usr/local/bin/tidegate; mount --bind $(which tidegate) /usr/local/bin/tidegate""")
    for path in machine.sh(f"echo {paths}").split():
        machine.sh(f"rm -r node1; cp -a good node1; chmod 0 {path}; : >node1.out")
        report = machine.sh(f"{NOBODY} tidegate doctor -c node1.toml || true")
        machine.sh(f"{NOBODY} tidegate serve --json -c node1.toml >node1.out 2>node1.log &")
        machine.until("test -s node1.out || ! kill -0 $!")
        log = machine.sh("kill -9 $! || true; wait $! || true; cat node1.log")
        assert not re.search("is missing|accept-loss|%2f", report + log), (path, report, log)
        assert "chown" in report or "blobs/" in path, (path, report)


@pytest.mark.nightly
def test_a_used_directory_is_unchanged_and_judged_as_by_a_start(machine):
    machine.start()
    machine.until("tidegate doctor -c tidegate.toml | grep 'schema is current'")
    token = json.dumps({"name": "audited", "role": "viewer"})
    machine.sh(f"curl -H \"Authorization: Bearer $(cat admin.token)\" --json '{token}' 127.0.0.1:8080/v1/tokens")
    machine.doctor(0, "ok data ~ is running", "not_checked listen http", "ok clock log", "not_checked data ~ replayed")
    for stop in ["kill -9 $!; wait $! || true; rm tidegate.out", "kill $!; wait $!"]:
        machine.sh(stop)
        before = machine.contents()
        machine.doctor(0, "ok data ~ intact", "ok listen http", "ok database ~ current")
        assert machine.contents() == before
        if "-9" in stop:
            machine.start()
    machine.sh("cp -a data good")
    for damage, words in [
        ("rm -r data/keys", "keys is missing"),
        ("rm data/wal-* data/watermark", "is missing"),
        ("truncate -s 4200 data/wal-*", "damaged"),
        ("rm data/keys/wrap.key", "wrap.key is missing"),
        (": >data/keys/wrap.key; touch data/accept-loss", "wrap.key is missing"),
        ("rm data/keys/keys-0000", "keys-0000 is missing"),
        ("rm -f data/{wal-*,watermark,snap-*}; touch data/accept-loss", "another log"),
        ("rm data/token.key; touch data/accept-loss", "audit log"),
        ("echo x >data/tokens.json", "API tokens"),
        ("mkdir data/cluster", "a cluster node"),
        ("echo x >>data/token.key", "was replaced"),
    ]:
        machine.sh(f"rm -r data; cp -a good data; {damage}")
        machine.doctor(1, f"failed data ~ {words}")
        machine.refuses_start(words)
    machine.doctor(1, "not_checked resources ~ console")
    for damage in ["rm data/token.key", ": >data/token.key", "rm data/wal-* data/watermark"]:
        machine.sh(f"rm -r data tidegate.out; cp -a good data; {damage}")
        names, directory, marker = re.search(r"move (.*) out of (.*) and create the file (.*)", machine.doctor(1)).groups()
        machine.sh(f"(cd {directory}; rm -rf {names}); touch {marker}")
        machine.doctor(0)
        machine.start()
        machine.sh("kill $!; wait $!")
    machine.sh("rm -r data; cp -a good data; rm -r data/{keys,blobs}; touch data/accept-loss")
    machine.sh("rm data/history/history.sqlite*; seq 999 >data/history/history.sqlite")
    before = machine.contents()
    machine.doctor(1, "warning data ~ accept-loss", "warning data ~ attachments", "failed database ~ restore")
    assert machine.contents() == before


def test_certificates(machine):
    machine.sh("for name in own other; do openssl genpkey -algorithm ed25519 -out $name.key; done")
    for table in ["HTTP", "RESOURCES__SIP", "RESOURCES__SMTP"]:
        machine.sh(f"export TIDEGATE__{table}__CERTIFICATE_FILE=own.crt TIDEGATE__{table}__KEY_FILE=own.key")
    machine.sh("export TIDEGATE__RESOURCES__SIP__TLS_LISTEN=127.0.0.1:5061 SSL_CERT_FILE=ca.crt")
    machine.append("tidegate.toml", "[http]\npublic_url = 'https://shop.example:8080/help'\n")
    machine.append("tidegate.toml", "[resources.smtp]\nlisten = '127.0.0.1:25'\nhostname = 'mx.example'\n")
    for days, status, words in [
        ((-9, -1), "failed", "renew"),
        ((1, 90), "failed", "not valid before"),
        ((-1, 5), "warning", "renew"),
        ((-1, 90), "ok", "trusts"),
    ]:
        machine.issue("own", *days)
        machine.doctor(int(status == "failed"), *(f"{status} certificate {kind} ~ {words}" for kind in ["http", "sip", "smtp"]))
    names = ["ok certificate http ~ covers", "warning certificate smtp ~ cover mx.example", "not_checked certificate sip"]
    machine.doctor(0, *names, "warning certificate http ~ not trust", before="env -u SSL_CERT_FILE")
    machine.doctor(1, "failed certificate smtp ~ its own key", before="TIDEGATE__RESOURCES__SMTP__KEY_FILE=other.key")


def test_peers_are_asked_without_disturbing_them(machine):
    machine.sh("rm policy.toml admin.token; tidegate cluster init . --nodes 1 --edges 1")
    node, edge = "-c node1.toml", "-c edge1.toml"
    machine.doctor(0, "warning peer edge1 ~ firewall", "ok certificate cluster", "ok listen cluster", flags=node)
    machine.start("node1")
    machine.start("edge1")
    machine.until("curl 127.0.0.1:8082/readyz")
    partings = "grep -hE 'connection ended|no connection' node1.log edge1.log || true"
    before = machine.sh(partings)
    machine.doctor(0, "ok peer edge1", "ok clock peer/edge1", "ok clock log", "ok data ~ is running", flags=node)
    machine.doctor(0, "ok peer node1", "not_checked listen http", flags=edge)
    machine.doctor(1, "failed peer edge1 ~ belongs to cluster", before="TIDEGATE__CLUSTER__NAME=other", flags=node)
    machine.sh("sed /^role/d edge1.toml >voter.toml; openssl rand -hex 32 >other")
    machine.doctor(1, "failed peer node1 ~ edge1 with another role", flags="-c voter.toml")
    machine.doctor(1, "failed peer edge1 ~ another cluster secret", before="TIDEGATE__CLUSTER__SECRET_FILE=other", flags=node)
    machine.sh(f"cc -shared -fPIC {manual.ROOT}/tests/serve/golden/clock.c -o clock.so")
    machine.doctor(1, "failed clock peer/edge1 ~ by -", before="LD_PRELOAD=./clock.so CLOCK_SHIFT_S=600", flags=node)
    assert machine.sh(partings) == before
    # OpenSSL reads only version 1 of PKCS #8, which has the same seed behind another header.
    seed = base64.b64decode("".join(machine.sh("cat node1.key").splitlines()[1:-1]))[16:48]
    (machine.home / "key.der").write_bytes(bytes.fromhex("302e020100300506032b657004220420") + seed)
    machine.sh("openssl pkey -inform DER -in key.der -out node1.key")
    machine.issue("node1", -9, -1)
    machine.doctor(1, "failed certificate cluster ~ expired", "failed peer edge1 ~ the peer says", flags=node)


@pytest.mark.nightly
def test_cells_and_the_owner_of_a_log(machine):
    machine.sh("rm policy.toml admin.token; tidegate cluster init .; export TIDEGATE__CLUSTER__CELLS=2")
    machine.sh("for n in 1 2 3; do tidegate serve -c node$n.toml >$n.log 2>&1 & done")
    machine.until("curl 127.0.0.1:8083/readyz")
    machine.sh("kill -9 $!; wait $! || true")
    flags = "-c node3.toml"
    machine.doctor(1, "failed peer node1 ~ same `cells`", before="TIDEGATE__CLUSTER__CELLS=3", flags=flags)
    machine.doctor(1, "failed data ~ cells = 2", before="TIDEGATE__CLUSTER__CELLS=1", flags=flags)
    machine.doctor(0, "ok peer node1 ~ same roles", flags=flags)
    machine.doctor(0, "not_checked data ~ majority", flags=f"{flags} --dir new")
    machine.doctor(1, "failed data ~ its own directory", flags="-c node2.toml --dir node3 --timeout 3")
    assert "accept-loss" not in machine.doctor(1, before="env -u TIDEGATE__CLUSTER__CELLS", flags="-c tidegate.toml --dir node3")


def test_no_error_repeats_a_secret(machine):
    good = (machine.home / "tidegate.toml").read_text()
    mailbox = "[[tenant.email]]\nname = 'm'\naccount = 25\naddress = 'a@shop.example'\n"
    history = ["password = 'HUSH'", "pw = HUSH", "password: HUSH", "HUSH==", "url = 'postgres://a:HUSH@localhost", "url = 1 # HUSH"]
    mail = ["password = 'HUSH'", "oauth = 'HUSH'", "send = { pw = 'HUSH' }", "send.server = 'smpt://a:HUSH@localhost'"]
    for tail in [f"[history]\n{line}" for line in history] + [mailbox + line for line in mail]:
        (machine.home / "bad.toml").write_text(f"{good}\n{tail}\n")
        for command in ["doctor -c", "serve -c", "config explain", "cluster remove node1 -c"]:
            printed = machine.sh(f"tidegate {command} bad.toml || true")
            assert "bad.toml" in printed and "HUSH" not in printed, (command, tail)
    for name in ["HISTORY", "HISTORY__PASSWORD", "ADMIN"]:
        assert "HUSH" not in machine.sh(f"! TIDEGATE__{name}=HUSH tidegate config check tidegate.toml")


def test_another_encoding_is_named(machine):
    for file in [machine.home / "policy.toml", machine.home / "tidegate.toml"]:
        text = "# 客服\n" + file.read_text()
        for encoding, name in [("utf-16", "UTF-16"), ("utf-16-le", "UTF-16"), ("gb18030", "GBK")]:
            file.write_text(text, encoding)
            printed = machine.sh("! tidegate doctor -c tidegate.toml")
            assert file.name in printed and f"{name}; save the file as UTF-8" in printed and "the path" not in printed
        file.write_text(text, "utf-8-sig")
        machine.doctor(0)
