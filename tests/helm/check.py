"""Checks the Helm chart without Kubernetes: check.py HELM TIDEGATE.

The manifests are linted and validated against Kubernetes' schemas. Then each pod's own command, environment and
files run as a process. Only the mount points and addresses are replaced, by directories and loopback ports.
"""

import itertools
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import kubernetes_validate
import yaml

ROOT = Path(__file__).resolve().parents[2]
CHART = str(ROOT / "packaging/helm/tidegate")
HELM, TIDEGATE = sys.argv[1:]
PATH = f"{Path(TIDEGATE).parent}:{os.environ['PATH']}"
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
OPTIONS = (
    "ingress.host=chat.example,ingress.tlsSecret=tls,ingress.className=proxy,antiAffinity=preferred,"
    "persistence.storageClass=fast,env[0].name=A,env[0].value=b,files.faq=text,podAnnotations.a=b,probeScheme=HTTPS"
)

Manifests = dict[tuple[str, str], Any]


def render(values: str, *more: str) -> Manifests:
    subprocess.run([HELM, "lint", "--strict", CHART, *more, "--set", values], check=True)
    manifests = list(yaml.safe_load_all(subprocess.check_output([HELM, "template", "tidegate", CHART, *more, "--set", values])))
    for manifest in manifests:
        kubernetes_validate.validate(manifest, "1.35", strict=True)
    return {(manifest["kind"], manifest["metadata"]["name"]): manifest for manifest in manifests}


def leased_addresses() -> Iterator[str]:
    """Addresses that no test takes meanwhile, by the rule in tests/harness/src/ports.rs."""
    with ExitStack() as locks:
        for first in range(10_000, 16_384, 16):
            with suppress(OSError):
                locks.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", first))
                for port, kind in itertools.product(range(first + 1, first + 16), (socket.SOCK_STREAM, socket.SOCK_DGRAM)):
                    with socket.socket(type=kind) as probe:
                        probe.bind(("127.0.0.1", port))
                yield from (f"127.0.0.1:{port}" for port in range(first + 1, first + 16))


ADDRESSES = leased_addresses()


class Pod:
    """One pod of a StatefulSet, in a directory of its name."""

    def __init__(self, name: str, template: dict[str, Any]) -> None:
        self.name = name
        self.labels = template["metadata"]["labels"]
        self.volumes = template["spec"]["volumes"]
        [self.container] = template["spec"]["containers"]
        self.process: subprocess.Popen[bytes] | None = None
        self.addresses: dict[str, str] = {}
        self.replacements: dict[str, str] = {}
        claims = {
            volume["name"]: volume["persistentVolumeClaim"]["claimName"]
            for volume in self.volumes
            if "persistentVolumeClaim" in volume
        }
        for port in self.container.get("ports", []):
            address = next(ADDRESSES)
            self.addresses[port["name"]] = self.replacements[f"0.0.0.0:{port['containerPort']}"] = address
        for mount in self.container["volumeMounts"]:
            directory = Path(claims.get(mount["name"]) or f"{name}/{mount['name']}").resolve()
            directory.mkdir(parents=True, exist_ok=True)
            self.replacements[mount["mountPath"]] = str(directory)

    def localise(self, text: str) -> str:
        text = re.sub("|".join(map(re.escape, self.replacements)), lambda found: self.replacements[found[0]], text)
        assert set(re.findall(r"([\w.-]+):\d{4}", text)) <= {"127.0.0.1"}, f"an address has no port or Service: {text}"
        return text

    def project(self, manifests: Manifests) -> None:
        """Writes the ConfigMap and the Secret, the checksum last: Kubernetes replaces them all at once."""
        for volume in self.volumes:
            directory = Path(self.name, volume["name"])
            for source in volume.get("projected", {}).get("sources", []):
                key = ("Secret", source["secret"]["name"]) if "secret" in source else ("ConfigMap", source["configMap"]["name"])
                for name, text in sorted(manifests[key]["data"].items(), key=lambda item: item[0] == "files.sha256"):
                    (directory / name).unlink(missing_ok=True)
                    (directory / name).write_text(text if "secret" in source else self.localise(text))
                    (directory / name).chmod(volume["projected"]["defaultMode"])

    def start(self, manifests: Manifests) -> None:
        """As in a new pod, only claimed volumes keep their files."""
        for volume in self.volumes:
            if "persistentVolumeClaim" not in volume:
                shutil.rmtree(Path(self.name, volume["name"]))
                Path(self.name, volume["name"]).mkdir()
        self.project(manifests)
        assert not any("$$" in word for word in self.container["command"]), "Kubernetes would shorten $$"
        self.process = self.execute(self.container["command"])

    def execute(self, command: list[str]) -> subprocess.Popen[bytes]:
        env = {entry["name"]: self.localise(entry.get("value", self.name)) for entry in self.container["env"]}
        return subprocess.Popen(
            [self.localise(word) for word in command], cwd=self.localise(self.container["workingDir"]), env={"PATH": PATH, **env}
        )

    def request(self, path: str, put: dict[str, Any] | None = None) -> Any:
        headers = {"content-type": "application/json"}
        if path.startswith("/v1"):
            headers["authorization"] = "Bearer " + Path("secrets/admin.token").read_text().strip()
        body, method = (json.dumps(put).encode(), "PUT") if put else (None, "GET")
        request = urllib.request.Request(f"http://{self.addresses['http']}{path}", body, headers, method=method)
        with HTTP.open(request, timeout=10) as response:
            return json.load(response)

    def eventually(self, attempt: Callable[[], Any]) -> Any:
        deadline = time.monotonic() + 120
        while True:
            assert self.process and self.process.poll() is None, f"{self.name} has ended"
            try:
                return attempt()
            except (OSError, json.JSONDecodeError):
                if time.monotonic() > deadline:
                    raise
            time.sleep(0.1)

    def wait_for_probes(self) -> None:
        probes = [self.container[f"{kind}Probe"]["httpGet"] for kind in ("startup", "liveness", "readiness")]
        assert all(probe["port"] == "http" for probe in probes)
        self.eventually(lambda: [self.request(probe["path"]) for probe in probes])

    def stop(self) -> None:
        assert self.process
        self.process.terminate()
        assert self.process.wait(120) == 0, f"{self.name} did not drain"


def create_pods(manifests: Manifests) -> list[Pod]:
    manifests["Secret", "tidegate"] = {"data": {file.name: file.read_text() for file in Path("secrets").iterdir()}}
    pods = {}
    for name, spec in ((name, manifest["spec"]) for (kind, name), manifest in manifests.items() if kind == "StatefulSet"):
        assert spec["podManagementPolicy"] == "Parallel", "the first pod would wait for the others for ever"
        pods |= {f"{name}-{n}": Pod(f"{name}-{n}", spec["template"]) for n in range(spec["replicas"])}
    for (kind, name), service in manifests.items():
        if kind == "Service" and (target := service["spec"]["selector"].get("statefulset.kubernetes.io/pod-name")):
            [port] = service["spec"]["ports"]
            assert service["spec"]["publishNotReadyAddresses"] and port["protocol"] == "UDP"
            for pod in pods.values():
                pod.replacements[f"{name}:{port['port']}"] = pods[target].addresses[port["targetPort"]]
    return list(pods.values())


def check_cluster(pods: list[Pod], manifests: Manifests, values: str) -> None:
    first, second, third = pods
    agent = "/v1/tenants/1/agents/7"
    for pod in pods:
        pod.start(manifests)
    for pod in pods:
        pod.wait_for_probes()
    assert first.eventually(lambda: json.loads(Path(first.name, "tmp/started.json").read_text()))["first_admin_link"]
    assert len(first.request("/v1/status")["cluster"]["nodes"]) == 3
    first.stop()
    second.eventually(lambda: second.request(agent, {"name": "Lin", "skills": {}, "units": 1}))
    second.stop()
    third.stop()
    # Two pods are enough, even if one of them missed the write.
    first.start(manifests)
    third.start(manifests)
    first.wait_for_probes()
    assert first.eventually(lambda: first.request(agent))["name"] == "Lin"
    second.start(manifests)
    second.wait_for_probes()
    assert first.container["lifecycle"]["preStop"]["exec"]["command"] == ["sleep", "5"]
    check_policy_edit(pods, manifests, values)
    check_restore(pods, manifests, values)


def check_policy_edit(pods: list[Pod], before: Manifests, values: str) -> None:
    def template(manifests: Manifests) -> Any:
        return manifests["StatefulSet", "tidegate"]["spec"]["template"]

    def has_new_policy() -> None:
        if pods[0].request("/v1/status")["tenants"][0]["policy"] == old:
            raise TimeoutError("the policy was not reloaded")

    old = pods[0].request("/v1/status")["tenants"][0]["policy"]
    Path("edited.toml").write_text(before["ConfigMap", "tidegate"]["data"]["policy.toml"] + '[[queue]]\nname = "sales"\n')
    after = render(values, "--set-file", "policy=edited.toml")
    assert template(after) == template(before), "a policy edit would restart the pods"
    assert template(render(f"{values},config=")) != template(before), "a new configuration must restart them"
    after["Secret", "tidegate"] = before["Secret", "tidegate"]
    for pod in pods:
        pod.project(after)
    pods[0].eventually(has_new_policy)


def check_restore(pods: list[Pod], manifests: Manifests, values: str) -> None:
    """Runs the CronJob, and then the guide's steps for a restore and for a rebuild."""
    job = Pod("backup", manifests["CronJob", "tidegate-backup"]["spec"]["jobTemplate"]["spec"]["template"])
    for (kind, name), service in manifests.items():
        assert kind != "Service" or not service["spec"]["selector"].items() <= job.labels.items(), f"{name} selects the job"
    [port] = manifests["Service", "tidegate-shard-1"]["spec"]["ports"]
    job.replacements[f"tidegate-shard-1:{port['port']}"] = pods[2].addresses[port["targetPort"]]
    job.start(manifests)
    assert job.process and job.process.wait(120) == 0, "the backup failed"
    [backup] = Path("backups").iterdir()

    stopped = render(values, "--set-json", "stoppedShards=[1]")
    assert stopped["CronJob", "tidegate-backup"]["spec"]["suspend"]
    idle = [Pod(pod.name, stopped["StatefulSet", "tidegate"]["spec"]["template"]) for pod in pods]
    assert idle[0].container["command"][0] == "sleep" and not {"startupProbe", "livenessProbe"} & idle[0].container.keys()
    guide = (ROOT / "docs/operating/kubernetes.md").read_text()
    [move_away] = re.findall(r"`kubectl exec POD -- (mv [^`]*)`", guide)
    [restore] = re.findall(r"`kubectl exec tidegate-0 -- (tidegate restore [^`]*)`", guide)
    [rebuild] = re.findall(r"`kubectl exec POD -- (tidegate cluster rebuild [^`]*)`", guide)
    for name, emptied, chosen, command in (("1", idle, idle[0], restore), ("2", idle[:2], idle[2], rebuild)):
        for pod in pods:
            assert pod.process
            pod.process.kill()
            pod.process.wait()
        for pod in emptied:
            assert pod.execute(move_away.replace("DATE", name).split()).wait() == 0
        assert chosen.execute(command.replace("BACKUP", backup.name).split()).wait() == 0, command
        for pod in pods:
            pod.start(manifests)
        for pod in pods:
            pod.wait_for_probes()
        assert pods[1].request("/v1/tenants/1/agents/7")["name"] == "Lin"


def check_shards(pods: list[Pod], manifests: Manifests) -> None:
    def selected(selector: dict[str, str]) -> list[str]:
        return [pod.name for pod in pods if selector.items() <= pod.labels.items()]

    for (kind, name), manifest in manifests.items():
        if kind in ("StatefulSet", "PodDisruptionBudget"):
            own = [pod.name for pod in pods if pod.name.rpartition("-")[0] == name]
            assert selected(manifest["spec"]["selector"]["matchLabels"]) == own, f"{kind} {name}"
    assert selected(manifests["Service", "tidegate"]["spec"]["selector"]) == ["tidegate-edge-0"]
    assert "volumeClaimTemplates" not in manifests["StatefulSet", "tidegate-edge"]["spec"]
    for pod in pods:
        pod.start(manifests)
    for pod in pods:
        pod.wait_for_probes()
    edge = pods[-1]
    edge.eventually(lambda: edge.request("/v1/tenants/2", {"size": "small", "shard": 2}))
    assert edge.eventually(lambda: edge.request("/v1/tenants/2"))["shard"] == 2


def run(check: Callable[[list[Pod], Manifests], None], manifests: Manifests) -> None:
    pods = create_pods(manifests)
    version = subprocess.check_output([TIDEGATE, "--version"], text=True).split()[1]
    assert pods[0].container["image"].endswith(f":{version}"), "update appVersion in Chart.yaml"
    try:
        check(pods, manifests)
    finally:
        for process in filter(None, (pod.process for pod in pods)):
            process.kill()
            process.wait()


def main() -> None:
    guide = (ROOT / "docs/operating/kubernetes.md").read_text()
    [script] = [block for block in re.findall(r"```sh\n(.*?)```", guide, re.DOTALL) if "cluster keys" in block]
    subprocess.run(["bash", "-euo", "pipefail", "-c", script], check=True, env={"PATH": PATH})
    keys = Path("keys.txt").read_text().split()
    values = f"image.repository=registry.example/tidegate,nodeKeys={{{','.join(keys)}}}"

    subprocess.run([HELM, "lint", CHART], check=True)
    for mistake in ("image.repository=", f"nodeKeys={{{keys[0]}}}", "nodeKeys={a,b,c}", "replicas=4", "edges.exclusive=true"):
        ran = subprocess.run([HELM, "template", CHART, "--set", values, "--set", mistake], capture_output=True, check=False)
        assert ran.returncode != 0 and mistake.split("=")[0] in ran.stderr.decode(), mistake
    assert ("Ingress", "tidegate") in render(f"{values},{OPTIONS}")

    ran = subprocess.run([HELM, "template", CHART, "--set", f"{values},backup.schedule=@daily"], capture_output=True, check=False)
    assert ran.returncode != 0 and "backup.claim" in ran.stderr.decode()
    render(f"{values},backup.schedule=@daily,backup.destination=s3://backups/a,backup.envSecret=s3")
    render(f"{values},backup.envSecret=s3", "--set-json", "stoppedShards=[1]")

    values += ",backup.schedule=@daily,backup.claim=backups,backup.keysClaim=keys"
    run(lambda pods, manifests: check_cluster(pods, manifests, values), render(values))
    print("the chart's three nodes formed a cluster, kept their data through a restart, reloaded a policy, and were restored")

    subprocess.run([TIDEGATE, "cluster", "init", "sharded", "--helm", "--shards", "2", "--edges", "1"], check=True)
    os.chdir("sharded")
    image = "image.repository=registry.example/tidegate"
    regions = "region=cn,publicUrl=https://cn.example,shards[0].region=eu,shards[0].publicUrl=https://eu.example,edges.region=eu"
    config = render(f"{image},{regions}", "-f", "values.yaml")["ConfigMap", "tidegate"]["data"]["tidegate.toml"]
    assert re.findall(r'region = "(\w+)"', config) == ["cn", "eu", "eu"] and config.count("public_url") == 2
    for mistake, hint in (("region=eu", "publicUrl"), ("shards[0].region=eu", "publicUrl"), ("edges.region=mars", "edges.region")):
        template = [HELM, "template", CHART, "-f", "values.yaml", "--set", f"{image},{mistake}"]
        ran = subprocess.run(template, capture_output=True, check=False)
        assert ran.returncode != 0 and hint in ran.stderr.decode(), mistake
    # Seven nodes would each fill segments of the default size with zeroes.
    run(check_shards, render(f"{image},env[0].name=TIDEGATE__SEGMENT_MIB", "-f", "values.yaml", "--set-string", "env[0].value=1"))
    print("two shards and an edge formed a cluster, and the edge passed requests to the second shard")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        os.chdir(scratch)
        main()
