"""A cluster of processes that stand for pods, started and stopped by fake_kubectl.py."""

import json
import os
import shutil
import signal
import subprocess
import tempfile
import time

import image
from loomtools.ports import free_ports
from loomtools.resp import Connection, ReplyError
from loomtools.wait import wait_until

KUBECTL = os.path.join(os.path.dirname(os.path.abspath(__file__)), "fake_kubectl.py")
PASSWORD = "a-password"
KEYS = 200
PATIENCE_SECONDS = 60


class Pods:
    """Pods by their numbers. `close` kills what is left of them."""

    def __init__(self, binary, admin=None):
        self.folder = tempfile.TemporaryDirectory(prefix="loomcache-k8s-")
        self.state = self.folder.name
        self.port = free_ports(5)
        programs = os.path.join(self.state, "bin")
        os.mkdir(programs)
        os.symlink(KUBECTL, os.path.join(programs, "kubectl"))
        self.environment = {**os.environ, "LOOM_FAKE_CLUSTER": self.state,
                            "PATH": programs + ":" + os.environ["PATH"]}
        with open(os.path.join(self.state, "spec.json"), "w", encoding="utf-8") as file:
            json.dump({"binary": binary, "port": self.port, "replicas": 0, "password": PASSWORD,
                       "programs": {"loomcache-admin": admin}}, file)

    def close(self):
        """Stops what is left; fails if any pod has ended otherwise than by SIGTERM, or killed by a test."""
        for process in self.processes():
            os.kill(process, signal.SIGCONT)
            os.kill(process, signal.SIGTERM)
        try:
            codes = [self.exit_code(name) for name in os.listdir(self.state) if name.startswith("pod-")]
        finally:
            self.folder.cleanup()
        assert set(codes) <= {0, 128 + signal.SIGKILL}, f"pods ended with {codes}"

    def exit_code(self, pod):
        """As fake_kubectl.py notes it."""
        path = os.path.join(self.state, pod, "exit")
        self.await_that(lambda: os.path.exists(path), f"{pod} to end")
        with open(path, encoding="utf-8") as file:
            return int(file.read())

    def start(self, count):
        self.kubectl("scale", "statefulset", "loomcache", f"--replicas={count}")
        self.kubectl("rollout", "status", "statefulset", "loomcache")

    def kubectl(self, *words):
        subprocess.run(["kubectl", *words], env=self.environment, check=True)

    def scale(self, *words):
        """k8s/scale; what came of it."""
        return subprocess.run([os.path.join(image.ROOT, "k8s", "scale"), *words], text=True,
                              env=self.environment, capture_output=True, check=False)

    def calls(self):
        """What kubectl was called with."""
        with open(os.path.join(self.state, "calls"), encoding="utf-8") as file:
            return file.read().splitlines()

    def process(self, number):
        with open(os.path.join(self.state, f"pod-{number}", "pid"), encoding="utf-8") as file:
            return int(file.read())

    def processes(self):
        """Of all pods that run."""
        numbers = [int(name[4:]) for name in os.listdir(self.state) if name.startswith("pod-")]
        found = [self.process(number) for number in numbers]
        return [process for process in found if os.path.exists(f"/proc/{process}")]

    def volume(self, number):
        return os.path.join(self.state, f"data-loomcache-{number}")

    def copy_volumes_of(self, other, count):
        for number in range(count):
            shutil.copytree(other.volume(number), self.volume(number))

    def call(self, number, *command):
        """On that pod, or where it points; again while it says that it cannot yet."""
        port = self.port + number
        until = time.monotonic() + PATIENCE_SECONDS
        while True:
            try:
                with Connection(port) as connection:
                    connection.call("AUTH", PASSWORD)
                    return connection.call(*command)
            except (ReplyError, OSError) as error:
                if str(error).startswith("MOVED"):
                    port = int(str(error).rsplit(":", 1)[1])
                    continue
                if time.monotonic() > until:
                    raise
                port = self.port + number  # Where it pointed may be gone by now.
                time.sleep(0.05)

    def write_keys(self):
        for key in range(KEYS):
            self.call(0, "SET", f"key:{key}", f"value:{key}")

    def missing_keys(self, number=0):
        return [key for key in range(KEYS)
                if self.call(number, "GET", f"key:{key}") != f"value:{key}".encode()]

    def leaders(self):
        """The numbers of the pods that lead anything."""
        return {row[2][1] - self.port for row in self.call(0, "CLUSTER", "SLOTS")}

    def await_that(self, condition, what):
        wait_until(condition, PATIENCE_SECONDS, what)
