"""The manual's HAProxy in front of three nodes on loopback."""

import contextlib
import os
import pathlib
import re
import socket
import subprocess
from collections.abc import Iterator

from .ports import free_ports
from .server import ROOT, Fleet
from .wait import wait_until

PROGRAM = "/usr/sbin/haproxy"
EXAMPLE = pathlib.Path(ROOT, "tools/haproxy.cfg")


def wait_listening(port: int) -> None:
    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    wait_until(listens, 60, "HAProxy listens")


@contextlib.contextmanager
def running(fleet: Fleet, targets: list[int], dns_port: int = 0, **variables: str) -> Iterator[int]:
    """Leads to the ports `targets`, and yields its own. `variables` are the example's, such as NODE_1."""
    text = re.sub(r"^  (user|group|maxconn) .*\n", "", EXAMPLE.read_text(), flags=re.M)
    text = text.replace("parse-resolv-conf", f"nameserver own 127.0.0.1:{dns_port or free_ports(1)}")
    port = free_ports(1)
    environment = {**os.environ, "LISTEN_ON": f"127.0.0.1:{port}"}
    for number, (node, target) in enumerate(zip(fleet.servers, targets), 1):
        # On one machine, the nodes differ in their ports.
        text = text.replace(f'{{NODE_{number}}}:${{MASTER_PORT}}"',
                            f'{{NODE_{number}}}:{target}" port {node.ports["http"]}')
        environment[f"NODE_{number}"] = "127.0.0.1"
    path = pathlib.Path(fleet.directory, "haproxy.cfg")
    path.write_text(text)
    with (path.with_suffix(".log").open("w") as log,
          subprocess.Popen([PROGRAM, "-n", "200", "-f", path], env=environment | variables, stdout=log,
                           stderr=log) as process):
        try:
            yield port
        finally:
            process.kill()
