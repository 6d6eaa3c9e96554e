"""Bridged calls beside rtpengine, call set-ups a second, and the time from a caller's BYE to the end of the offer.

It needs Linux, two cores, a C compiler, SIPp and rtpengine (Debian: sip-tester, rtpengine-daemon). Each server runs on
loopback, pinned to one core, and the load runs on another. rtpengine forwards in user space, with one worker thread.
"""

import argparse
import contextlib
import csv
import json
import os
import random
import re
import resource
import socket
import struct
import subprocess
import sys
import tempfile
import time
import urllib.request
import uuid
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

HOST, NUMBER = "127.0.0.1", "15550100"
TOKEN = uuid.uuid4().hex
CORES = sorted(os.sched_getaffinity(0))
PATIENCE_S = 20
# Larger loads test capacity, and are not compared with rtpengine.
COMPARED_CALLS_MAX = 400
SO_TIMESTAMPNS = 35
CONFIG = f"""listen = "{HOST}:0"
data_dir = "node"
admin = [{{ name = "bench", scope = "admin", token_file = "token" }}]
[[tenant]]
id = 1
policy = "policy.toml"
[[tenant.voice]]
name = "hotline"
account = 50
numbers = ["{NUMBER}"]
sip.listen = "{HOST}:0"
sip.calls_max = 4000
trunk = [{{ addresses = ["{HOST}"] }}]
"""
POLICY = """name = "voice"
default_queue = "phone"
default_class = "regular"
class = [{ name = "regular" }]
queue = [{ name = "phone", exclusive = true, offer_timeout = "60s" }]
"""

# A leg's socket, and the server's RTP port for it.
Leg = tuple[socket.socket, int]
# The server's process id, the callers, and their agents in the same order.
Bridges = tuple[int, list[Leg], list[Leg]]


@dataclass
class Audio:
    """What voice.c measured."""

    sent: int
    lost: int
    cores: float
    delay_ms_p50: float
    delay_ms_p99: float
    late_ms_max: float

    @property
    def jitter_ms(self) -> float:
        return self.delay_ms_p99 - self.delay_ms_p50


class Tidegate:
    """A new node with a line, and ready agents whose SIP phones share one address."""

    def __init__(self, stack: contextlib.ExitStack, binary: Path, agents: int = 0, phone_port: int = 0) -> None:
        self.directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        config, seats = CONFIG, range(1, agents + 1)
        for seat in seats:
            config += f'[[tenant.voice.phone]]\nseat = {seat}\naddress = "sip:agent{seat}@{HOST}:{phone_port}"\n'
            config += f'[[tenant.agent]]\nseat = {seat}\nname = "Agent {seat}"\n'
        for name, text in [("tidegate.toml", config), ("policy.toml", POLICY), ("token", TOKEN)]:
            (self.directory / name).write_text(text)
        server = start(stack, [binary, "serve", "--json", "-c", self.directory / "tidegate.toml"])
        assert server.stdout
        node = json.loads(server.stdout.readline() or sys.exit("Tidegate did not start"))
        self.pid, self.address, self.sip_port = server.pid, node["address"], int(node["sip"].rpartition(":")[2])
        for seat in seats:
            for act in ["sign_in", "ready"]:
                self.request(f"/v1/tenants/1/seats/{seat}/commands", {"act": act})

    def request(self, path: str, body: dict[str, str] | None = None) -> str:
        headers = {"authorization": f"Bearer {TOKEN}", "content-type": "application/json", "idempotency-key": uuid.uuid4().hex}
        request = urllib.request.Request(self.address + path, json.dumps(body).encode() if body else None, headers)
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
            return str(response.read().decode())

    def metric(self, start: str) -> int:
        return sum(int(line.split()[-1]) for line in self.request("/metrics").splitlines() if line.startswith(start))

    def has_offer(self) -> bool:
        return bool(json.loads(self.request("/v1/tenants/1/seats/1"))["offers"])


class Phone:
    """Just enough SIP over UDP for callers and for agents. Loopback loses nothing, so it never retransmits."""

    def __init__(self, stack: contextlib.ExitStack) -> None:
        self.socket = stack.enter_context(udp())
        self.socket.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMPNS, 1)
        self.port = port(self.socket)
        self.server_port = self.arrived_ns = 0

    def send(self, lines: list[str], body: str = "") -> None:
        lines = [*lines, f"Contact: <sip:phone@{HOST}:{self.port}>", *(["Content-Type: application/sdp"] if body else [])]
        self.socket.sendto("\r\n".join([*lines, f"Content-Length: {len(body)}", "", body]).encode(), (HOST, self.server_port))

    def receive(self, start: str, containing: str) -> str:
        while True:
            data, control, _, _ = self.socket.recvmsg(65536, 64)
            message = data.decode()
            if re.match(r"SIP/2.0 [3-6]", message):
                sys.exit(f"Tidegate refused a request:\n{message}")
            if message.startswith(start) and containing in message:
                seconds, nanoseconds = struct.unpack("ll", control[0][2])
                self.arrived_ns = seconds * 10**9 + nanoseconds
                return message

    def request(self, method: str, sequence: int, uri: str, dialog: list[str], body: str = "") -> None:
        via = f"Via: SIP/2.0/UDP {HOST}:{self.port};branch=z9hG4bK{uuid.uuid4().hex}"
        self.send([f"{method} {uri} SIP/2.0", via, "Max-Forwards: 70", *dialog, f"CSeq: {sequence} {method}"], body)

    def follow_up(self, method: str, sequence: int, answer: str) -> None:
        self.request(method, sequence, find(r"(?m)^Contact:.*<(.*)>", answer), header_lines(answer, "From|To|Call-ID"))

    def call(self, number: str, rtp: socket.socket) -> str:
        uri, call_id = f"sip:{NUMBER}@{HOST}:{self.server_port}", uuid.uuid4().hex
        dialog = [f"From: <sip:{number}@{HOST}>;tag=caller", f"To: <{uri}>", f"Call-ID: {call_id}"]
        self.request("INVITE", 1, uri, dialog, sdp(rtp))
        answer = self.receive("SIP/2.0 200", call_id)
        self.follow_up("ACK", 1, answer)
        return answer

    def respond(self, request: str, status: str, body: str = "") -> None:
        to = header_lines(request, "To")[0] + ";tag=agent"
        self.send([f"SIP/2.0 {status}", *header_lines(request, "Via|From|Call-ID|CSeq"), to], body)


def header_lines(message: str, names: str) -> list[str]:
    return re.findall(rf"(?m)^(?:{names}):[^\r]*", message)


def find(pattern: str, text: str) -> str:
    return (re.search(pattern, text) or sys.exit(f"expected {pattern} in:\n{text}"))[1]


def sdp(rtp: socket.socket) -> str:
    return f"v=0\r\no=- 1 1 IN IP4 {HOST}\r\ns=-\r\nc=IN IP4 {HOST}\r\nt=0 0\r\nm=audio {port(rtp)} RTP/AVP 0\r\na=ptime:20\r\n"


def audio_port(description: str) -> int:
    return int(find(r"m=audio (\d+)", description))


def udp() -> socket.socket:
    bound = socket.socket(type=socket.SOCK_DGRAM)
    bound.bind((HOST, 0))
    bound.settimeout(PATIENCE_S)
    return bound


def port(bound: socket.socket) -> int:
    return int(bound.getsockname()[1])


def free_port() -> int:
    with udp() as probe:
        return port(probe)


def rtp_socket(stack: contextlib.ExitStack) -> socket.socket:
    """Also holds the next port, where the server sends RTCP."""
    while True:
        rtp, rtcp = stack.enter_context(udp()), stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
        with contextlib.suppress(OSError):
            rtcp.bind((HOST, port(rtp) + 1))
            return rtp


def start(stack: contextlib.ExitStack, command: list[str | Path]) -> subprocess.Popen[bytes]:
    server = stack.enter_context(subprocess.Popen(["taskset", "-c", str(CORES[-1]), *command], stdout=subprocess.PIPE))
    stack.callback(server.kill)
    return server


def until(what: str, is_done: Callable[[], bool], pause_s: float) -> None:
    deadline = time.monotonic() + PATIENCE_S
    while not is_done():
        if time.monotonic() > deadline:
            sys.exit(f"timed out waiting for {what}")
        time.sleep(pause_s)


def centre(stack: contextlib.ExitStack, binary: Path, agents: int) -> tuple[Tidegate, Phone, Phone]:
    """A node, the callers' phone and the agents' phone."""
    caller, agent = Phone(stack), Phone(stack)
    node = Tidegate(stack, binary, agents, agent.port)
    caller.server_port = agent.server_port = node.sip_port
    return node, caller, agent


def caller_numbers(count: int) -> Iterator[str]:
    return (f"+1556{call:07}" for call in range(count))


def tidegate_bridges(stack: contextlib.ExitStack, binary: Path, calls: int) -> Bridges:
    node, caller, agent = centre(stack, binary, calls)
    callers, agents = [], []
    for number in caller_numbers(calls):
        caller_rtp, agent_rtp = rtp_socket(stack), rtp_socket(stack)
        callers.append((caller_rtp, audio_port(caller.call(number, caller_rtp))))
        invite = agent.receive("INVITE", number)
        agent.respond(invite, "200 OK", sdp(agent_rtp))
        agent.receive("ACK", number)
        agents.append((agent_rtp, audio_port(invite)))
    return node.pid, callers, agents


def rtpengine_bridges(stack: contextlib.ExitStack, calls: int) -> Bridges:
    config, control_port = Path(stack.enter_context(tempfile.TemporaryDirectory())) / "rtpengine.conf", free_port()
    settings = f"table=-1 interface={HOST} listen-ng={HOST}:{control_port} num-threads=1 port-min=16384 port-max=32767 log-level=3"
    config.write_text("\n".join(["[rtpengine]", *settings.split(), ""]))
    server = start(stack, ["rtpengine", "--foreground", "--log-stderr", f"--config-file={config}"])
    control = stack.enter_context(udp())
    control.connect((HOST, control_port))

    def command(fields: dict[str, str]) -> str:
        bencoded = "".join(f"{len(word)}:{word}" for field in sorted(fields.items()) for word in field)
        control.send(f"{uuid.uuid4().hex} d{bencoded}e".encode())
        return control.recv(65536).decode()

    def is_listening() -> bool:
        with contextlib.suppress(ConnectionRefusedError):
            return "pong" in command({"command": "ping"})
        return False

    until("rtpengine", is_listening, 0.1)
    callers, agents = [], []
    for number in caller_numbers(calls):
        caller_rtp, agent_rtp = rtp_socket(stack), rtp_socket(stack)
        call = {"call-id": number, "from-tag": "caller", "ICE": "remove"}
        agents.append((agent_rtp, audio_port(command({**call, "command": "offer", "sdp": sdp(caller_rtp)}))))
        callers.append((caller_rtp, audio_port(command({**call, "command": "answer", "to-tag": "agent", "sdp": sdp(agent_rtp)}))))
    return server.pid, callers, agents


def talk(name: str, generator: Path, bridges: Bridges, seconds: int) -> Audio:
    pid, callers, agents = bridges
    legs = {rtp.fileno(): server_port for rtp, server_port in callers + agents}
    command = [str(generator), str(pid), str(seconds), *(f"{fd}:{server_port}" for fd, server_port in legs.items())]
    audio = Audio(**json.loads(subprocess.run(command, pass_fds=list(legs), stdout=subprocess.PIPE).stdout or sys.exit(1)))
    print(
        f"{len(callers)} calls, {name}: {audio.cores:.1%} of a core, {audio.cores * 1000 / len(callers):.3f} CPU ms/s per call, "
        f"lost {audio.lost} of {audio.sent}, delay p50 {audio.delay_ms_p50:.2f} ms, added jitter p99 {audio.jitter_ms:.2f} ms "
        f"(load at most {audio.late_ms_max:.1f} ms late)"
    )
    return audio


def verdict(target: str, is_met: bool) -> None:
    print(f"  {target}: {'met' if is_met else 'MISSED'}")


def measure_audio(options: argparse.Namespace) -> None:
    with tempfile.TemporaryDirectory() as directory:
        generator = Path(directory) / "voice"
        subprocess.run(["cc", "-O2", "-Wall", "-Wextra", "-o", generator, Path(__file__).with_suffix(".c")], check=True)
        for calls in options.calls:
            with contextlib.ExitStack() as stack:
                ours = talk("Tidegate", generator, tidegate_bridges(stack, options.tidegate, calls), options.seconds)
            verdict("no loss, and added jitter at most 5 ms", ours.lost == 0 and ours.jitter_ms <= 5)
            verdict("the load kept its pace, within 100 ms", ours.late_ms_max <= 100)
            if calls > COMPARED_CALLS_MAX:
                continue
            with contextlib.ExitStack() as stack:
                theirs = talk("rtpengine", generator, rtpengine_bridges(stack, calls), options.seconds)
            # Per delivered packet, so that dropping packets saves nothing.
            ratio = ours.cores / (ours.sent - ours.lost) / (theirs.cores / (theirs.sent - theirs.lost))
            verdict(f"CPU ratio {ratio:.2f}, target at most 1", ratio <= 1)


def sustains(binary: Path, rate: int, seconds: int) -> bool:
    """Each call enters the queue and leaves it. No agent is signed in."""
    with contextlib.ExitStack() as stack:
        node, calls = Tidegate(stack, binary), rate * seconds
        # The offer names a socket of ours, because SIPp holds no port for RTCP.
        scenario = subprocess.run(["sipp", "-sd", "uac"], capture_output=True, text=True).stdout
        (node.directory / "calls.xml").write_text(scenario.replace("[media_port]", str(port(rtp_socket(stack)))))
        own = f"-i {HOST} -p {free_port()} -mi {HOST} -mp {free_port()} -ci {HOST} -cp {free_port()} -buff_size {4 << 20}"
        load = f"-s {NUMBER} -r {rate} -m {calls} -l {calls} -recv_timeout 3000 -timeout {seconds + PATIENCE_S}"
        command = f"sipp -sf calls.xml {own} {load} -nostdin -trace_stat -stf stats.csv {HOST}:{node.sip_port}"
        began = time.monotonic()
        sipp = subprocess.run(command.split(), cwd=node.directory, capture_output=True, text=True)
        if sipp.returncode not in (0, 1):
            sys.exit(f"SIPp failed:\n{sipp.stderr}")
        # The node's work after the last response counts too, or a backlog would pass for speed.
        # A call that SIPp gave up has no BYE, and ends only at the media timeout.
        if sipp.returncode == 0:
            until("the end of every call", lambda: node.metric('tidegate_queue_length{queue="voice_actors"') == 0, 0.05)
        elapsed_s = time.monotonic() - began
        stats = list(csv.DictReader((node.directory / "stats.csv").read_text().splitlines(), delimiter=";"))[-1]
        failed, retransmitted = calls - int(stats["SuccessfulCall(C)"]), int(stats["Retransmissions(C)"])
        contacts = node.metric("tidegate_contacts_exited_total")
    print(f"{rate} set-ups/s: {calls} calls in {elapsed_s:.1f} s, {failed} failed, {retransmitted} resent, {contacts} contacts")
    return failed == retransmitted == 0 and contacts == calls and elapsed_s <= seconds + 0.5


def measure_setups(options: argparse.Namespace) -> None:
    best = 0
    for rate in sorted(options.rates):
        if not sustains(options.tidegate, rate, options.rate_seconds):
            break
        best = rate
    verdict(f"{best} set-ups/s sustained, target at least 500", best >= 500)


def measure_rescind(options: argparse.Namespace) -> None:
    cancel_ms, offer_ms = [], []
    with contextlib.ExitStack() as stack:
        node, caller, agent = centre(stack, options.tidegate, 1)
        rtp = rtp_socket(stack)
        for number in caller_numbers(options.hang_ups):
            answer = caller.call(number, rtp)
            invite = agent.receive("INVITE", number)
            agent.respond(invite, "180 Ringing")
            until("the offer", node.has_offer, 0.001)
            # A random pause, so that the BYE is not in step with a timer of the node.
            time.sleep(random.uniform(0.01, 0.03))
            began_ns = time.time_ns()
            caller.follow_up("BYE", 2, answer)
            cancel = agent.receive("CANCEL", number)
            cancel_ms.append((agent.arrived_ns - began_ns) / 1e6)
            agent.respond(cancel, "200 OK")
            agent.respond(invite, "487 Request Terminated")
            # The node cancels before it logs the end, so the offer is timed too. Polling makes this an upper bound.
            until("the end of the offer", lambda: not node.has_offer(), 0)
            offer_ms.append((time.time_ns() - began_ns) / 1e6)
    for name, times in [("CANCEL at the ringing phone", sorted(cancel_ms)), ("no offer in the API", sorted(offer_ms))]:
        p50, p99 = (times[len(times) * percent // 100] for percent in (50, 99))
        print(f"BYE to {name}, {len(times)} calls: p50 {p50:.2f} ms, p99 {p99:.2f} ms")
        verdict("p99 at most 20 ms", p99 <= 20)


def main() -> None:
    parts = {"audio": measure_audio, "setups": measure_setups, "rescind": measure_rescind}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("tidegate", type=Path, help="the binary, built with --release")
    parser.add_argument("--parts", nargs="+", choices=parts, default=list(parts), help="what to measure")
    parser.add_argument("--calls", nargs="+", type=int, default=[100, 400, 1000], help="audio: concurrent bridged calls")
    parser.add_argument("--seconds", type=int, default=10, help="audio: length of one measurement")
    parser.add_argument("--rates", nargs="+", type=int, default=[250, 400, 500, 750, 1000, 1500], help="setups: calls/s")
    parser.add_argument("--rate-seconds", type=int, default=5, help="setups: time at each rate")
    parser.add_argument("--hang-ups", type=int, default=300, help="rescind: calls")
    options = parser.parse_args()
    options.tidegate = options.tidegate.resolve()
    if len(CORES) < 2:
        sys.exit("two cores are needed: one for the server and one for the load")
    os.sched_setaffinity(0, CORES[:1])
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    for part in options.parts:
        parts[part](options)


main()
