"""The manual's HAProxy leads clients of one Redis to the master. GLIDE accepts no other node."""

import pathlib
import subprocess
import sys

from loomtools import case, resp
from loomtools.deployment import ELECTING
from loomtools.ports import free_ports
from test_libraries import FOLDER, has_node_libraries, install

EXAMPLE = pathlib.Path(__file__).resolve().parents[3] / "tools/haproxy.cfg"


class Balancer(case.Case):
    def test_glide_writes_through_a_failover(self) -> None:
        if not has_node_libraries():
            self.skipTest("Node.js 20 with npm is not installed")
        fleet = self.deploy(*ELECTING, view="one-redis", partitions=1, serves=["http"])
        port = free_ports(1)
        text = EXAMPLE.read_text().replace("bind :6379", f"bind 127.0.0.1:{port}")
        for number, node in enumerate(fleet.servers, 1):
            text = text.replace(f"cache-{number}:6379 port 8080", f"127.0.0.1:{node.port} port {node.ports['http']}")
        path = pathlib.Path(fleet.servers[0].directory, "haproxy.cfg")
        path.write_text(text)
        self.addCleanup(self.enterContext(subprocess.Popen(["/usr/sbin/haproxy", "-n", "100", "-f", path])).kill)

        def roles() -> set[bytes]:
            try:
                return {resp.call_once(port, "ROLE")[0] for _ in range(6)}
            except OSError as error:
                print(error, file=sys.stderr)
                return set()
        self.eventually(roles, {b"master"})
        glide = self.enterContext(subprocess.Popen(["node", "counting_client.mjs", str(port)], cwd=FOLDER, text=True,
                                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(glide.kill)

        def count() -> str:
            assert glide.stdout
            print(file=glide.stdin, flush=True)
            return str(glide.stdout.readline().strip())
        self.assertEqual(count(), "1")
        fleet.by_port(int(resp.info(port)["tcp_port"])).kill()
        self.eventually(roles, {b"master"})
        self.eventually(count, "2")  # GLIDE fails the calls that it gets while it reconnects.


if __name__ == "__main__":
    install()
    case.main()
