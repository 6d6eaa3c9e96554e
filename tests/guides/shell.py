"""One shell on a machine of its own, so that a guide's ports, paths and signals work as written and touch nothing else."""

import ctypes
import os
import select
import shlex
import subprocess

CLONE_NEWNET = 0x40000000
# Writes to these directories go to the test's own. Without the machine's /run, no command reaches its services.
ISOLATE = """
for path in /etc /var /mnt /srv /usr; do
  mkdir -p "$1/upper$path" "$1/work$path"
  mount -t overlay overlay -o "lowerdir=$path,upperdir=$1/upper$path,workdir=$1/work$path" "$path"
done
mount -t tmpfs tmpfs /run
exec bash -euo pipefail
"""
HANG_S = 900


def isolate_network():
    """Leaves this thread, and whatever it starts, with only a loopback interface."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "cannot create a network namespace")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


class Shell:
    def __init__(self, home, scratch):
        self.scratch, self.scripts = scratch, 0
        (scratch / "bin").mkdir()
        (scratch / "bin/tidegate").symlink_to(os.environ["TIDEGATE_BINARY"])
        # A refused request fails its script.
        (scratch / ".curlrc").write_text("fail\nno-progress-meter\n")
        env = {"PATH": f"{scratch}/bin:{os.environ['PATH']}", "HOME": home, "CURL_HOME": scratch, "LANG": "C.UTF-8"}
        command = ["unshare", "--mount", "--pid", "--mount-proc", "--kill-child", "bash", "-ec", ISOLATE, "bash", scratch]
        self.process = subprocess.Popen(command, cwd=home, env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def run(self, script):
        """Returns what the script printed. Variables, the directory and background jobs last until `close`."""
        self.scripts += 1
        source, log = (self.scratch / f"{self.scripts}.{ending}" for ending in ["sh", "log"])
        source.write_text(script)
        log.touch()
        print(f". {shlex.quote(str(source))} </dev/null >{shlex.quote(str(log))} 2>&1; echo", file=self.process.stdin, flush=True)
        succeeded = select.select([self.process.stdout], [], [], HANG_S)[0] and self.process.stdout.readline()
        printed = log.read_text(errors="replace")
        assert succeeded, f"{script}\nfailed or hung after printing\n{printed}"
        return printed

    def close(self):
        self.process.kill()
        self.process.communicate()
