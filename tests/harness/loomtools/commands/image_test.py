"""Builds the container image without a registry or network, and runs three containers as a cluster.

  tests/run image-test [--programs FOLDER] [--mirror URL] [--rebuild-base] [--keep] [--ports 24100]

Needs root. The first run takes minutes: debootstrap creates a Debian 12 with the Dockerfile's packages, which is
imported under the name of the base image. buildah then builds the Dockerfile in an isolated network namespace. podman
and runc run the result as the image's own user, without privileges and with a read-only root filesystem. All files stay
under build/image, and the machine's own images are not touched.
"""

import argparse
import http.client
import json
import os
import resource
import subprocess
import sys
import time
from pathlib import Path

from loomtools.images import ROOT, STORE, WORK, build, make_base
from loomtools.resp import Connection, ReplyError

PODMAN = ["podman", *STORE, "--cgroup-manager", "cgroupfs", "--runtime", "runc"]
IMAGE = "localhost/loomcache:test"
KEYS = 300
READY_SECONDS = 60


def run(*command, **options):
    return subprocess.run(command, check=True, text=True, **options)


def output(*command):
    return run(*command, capture_output=True).stdout.strip()


def say(text):
    print(f"image-test: {text}", flush=True)


def expect(condition, what):
    if not condition:
        sys.exit(f"image-test: FAILED: {what}")
    say(f"ok: {what}")


def check_contents():
    image = json.loads(output(*PODMAN, "image", "inspect", IMAGE))[0]
    megabytes = image["Size"] / 1e6
    archive = os.path.join(WORK, "image.tar")
    if os.path.exists(archive):
        os.remove(archive)
    run(*PODMAN, "save", "--quiet", "--format", "oci-archive", "--output", archive, IMAGE)
    packed = os.path.getsize(archive) / 1e6
    os.remove(archive)
    say(f"the image's size: {megabytes:.1f} MB, {packed:.1f} MB to transfer")
    expect(megabytes < 55, "the image is small")

    config = image["Config"]
    expect(config["User"] == "65532:65532", "it runs as a numbered user")
    expect(config["Entrypoint"] == ["/usr/local/bin/loomcache"] and not config.get("Cmd"),
           "its process is the server itself")
    mount = output(*PODMAN, "image", "mount", IMAGE)
    try:
        programs = []
        for folder, _, names in os.walk(mount):
            for name in names:
                path = os.path.join(folder, name)
                is_library = ".so" in name
                if os.access(path, os.X_OK) and not os.path.islink(path) and not is_library:
                    programs.append(path.removeprefix(mount))
                mode = os.lstat(path).st_mode
                expect_quietly(not mode & 0o6000, f"{path} is setuid")
        expect(sorted(programs) == ["/usr/local/bin/loomcache", "/usr/local/bin/loomcache-admin"],
               "there is no other program in it, no shell")
    finally:
        run(*PODMAN, "image", "unmount", IMAGE, stdout=subprocess.DEVNULL)


def expect_quietly(condition, what):
    if not condition:
        sys.exit(f"image-test: FAILED: {what}")


class Containers:
    """Three nodes of a cluster. They have distinct ports, so they share the host's network."""

    def __init__(self, first_port):
        self.ports = [first_port + i for i in range(3)]
        seeds = ",".join(f"127.0.0.1:{port + 100}" for port in self.ports)
        self.settings = {"CLUSTER_ENABLED": "yes", "SEEDS": seeds, "BOOTSTRAP_EXPECT": "3",
                         "BIND": "127.0.0.1", "HTTP_BIND": "127.0.0.1",
                         "CLUSTER_ANNOUNCE_IP": "127.0.0.1"}
        # runc may not raise limits above its caller's.
        files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        self.limits = ["--ulimit", f"nofile={files}:{files}", "--ulimit", "nproc=4096:4096"]

    def name(self, i):
        return f"loomcache-image-test-{i}"

    def start(self, i):
        port = self.ports[i]
        own = {**self.settings, "PORT": port, "CLUSTER_PORT": port + 100,
               "HTTP_PORT": port + 200}
        variables = [word for key, value in own.items() for word in ("--env", f"LOOMCACHE_{key}={value}")]
        run(*PODMAN, "run", "--detach", "--name", self.name(i), "--pull=never", *self.limits,
            "--network", "host", "--read-only", "--read-only-tmpfs=false", "--cap-drop", "ALL",
            "--security-opt", "no-new-privileges", "--volume", f"{self.name(i)}:/var/lib/loomcache",
            *variables, IMAGE, stdout=subprocess.DEVNULL)

    def stop(self, i):
        """Sends SIGTERM, and returns the container's exit code."""
        run(*PODMAN, "stop", "--time", "30", self.name(i), stdout=subprocess.DEVNULL)
        return int(output(*PODMAN, "inspect", "--format", "{{.State.ExitCode}}", self.name(i)))

    def remove(self):
        for i in range(3):
            for command in (["rm", "--force", "--time", "0", self.name(i)],
                            ["volume", "rm", "--force", self.name(i)]):
                subprocess.run([*PODMAN, *command], capture_output=True, check=False)

    def logs(self):
        for i in range(3):
            subprocess.run([*PODMAN, "logs", "--tail", "30", self.name(i)], check=False)


def ask(port, path):
    """Returns the HTTP status, or 0 without a response."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
    try:
        connection.request("GET", path)
        return connection.getresponse().status
    except OSError:
        return 0
    finally:
        connection.close()


def await_cluster(containers):
    """Seconds until every node says that it is ready."""
    begin = time.monotonic()
    while not all(ask(port + 200, "/readyz") == 200 for port in containers.ports):
        if time.monotonic() - begin > READY_SECONDS:
            containers.logs()
            sys.exit(f"image-test: FAILED: no cluster after {READY_SECONDS} s")
        time.sleep(0.05)
    return time.monotonic() - begin


def call_anywhere(port, *command):
    """Follows MOVED and retries during elections, like a cluster client."""
    until = time.monotonic() + 15
    failure: Exception
    while True:
        try:
            with Connection(port) as connection:
                return connection.call(*command)
        except ReplyError as error:
            if str(error).startswith("MOVED"):
                port = int(str(error).rsplit(":", 1)[1])
                continue
            failure = error
        except OSError as error:
            failure = error
        if time.monotonic() > until:
            raise failure
        time.sleep(0.1)


def check_cluster(first_port):
    containers = Containers(first_port)
    containers.remove()
    try:
        for i in range(3):
            containers.start(i)
        say(f"three containers are a cluster after {await_cluster(containers):.1f} s")
        process = output(*PODMAN, "inspect", "--format", "{{.State.Pid}}", containers.name(0))
        with open(f"/proc/{process}/status", encoding="utf-8") as file:
            status = dict(line.split(":", 1) for line in file.read().splitlines())
        expect(status["Uid"].split() == ["65532"] * 4, "the process is not root's")
        expect(int(status["CapEff"], 16) == 0, "it has no capabilities")
        endpoints = ("/livez", "/readyz", "/health", "/metrics")
        expect([ask(first_port + 200, path) for path in endpoints] == [200] * len(endpoints),
               "its HTTP port answers " + " ".join(endpoints))
        expect(os.path.isdir(f"/proc/{process}/root/var/lib/loomcache/wal"),
               "its log is in /var/lib/loomcache/wal")
        for key in range(KEYS):
            call_anywhere(containers.ports[key % 3], "SET", f"key:{key}", f"value:{key}")
        expect(read_back(containers.ports[0]) == KEYS, f"{KEYS} keys are read as they were written")
        status_text = output(*PODMAN, "exec", containers.name(0), "loomcache-admin", "--address",
                             f"127.0.0.1:{first_port}", "status")
        expect(all(str(port) in status_text for port in containers.ports), "loomcache-admin in it lists all nodes")
        expect(containers.stop(1) == 0, "a container told to stop exits with 0")
        expect(read_back(containers.ports[2]) == KEYS, "two of three serve every key")
        run(*PODMAN, "start", containers.name(1), stdout=subprocess.DEVNULL)
        say(f"the third is back after {await_cluster(containers):.1f} s")
        expect(read_back(containers.ports[1]) == KEYS, "all keys are there through the third")
        codes = [containers.stop(i) for i in range(3)]
        expect(codes == [0, 0, 0], "all exit with 0 on SIGTERM")
    finally:
        containers.remove()


def read_back(port):
    return sum(call_anywhere(port, "GET", f"key:{key}") == f"value:{key}".encode() for key in range(KEYS))


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--programs", type=lambda text: Path(text).resolve(), metavar="FOLDER",
                        help="has loomcache and loomcache-admin, built on Debian 12; otherwise the Dockerfile compiles")
    parser.add_argument("--mirror", help="of Debian, where this machine's apt has none of Debian 12")
    parser.add_argument("--rebuild-base", action="store_true", help="do not use the base of the last run")
    parser.add_argument("--keep", action="store_true", help="keep the image in build/image afterwards")
    parser.add_argument("--ports", type=int, default=24100, help="the first port; they go up to 202 above it")
    options = parser.parse_args()
    if os.geteuid() != 0:
        sys.exit("image-test: needs root, for debootstrap and for user ids of its own")
    run(os.path.join(ROOT, "tools", "setup"), "--image")
    make_base(options.mirror, options.rebuild_base)
    build(IMAGE, programs=options.programs)
    say("ok: built without a network")
    try:
        check_contents()
        check_cluster(options.ports)
    finally:
        if not options.keep:
            subprocess.run([*PODMAN, "rmi", "--force", IMAGE], capture_output=True, check=False)
    say("passed")


if __name__ == "__main__":
    main()
