"""The ports at which every node presents itself as the master."""

import tempfile

from fixture import own_hits
from loomtools import case, certificates, replicated, resp
from loomtools.deployment import STEADY, Deployment


def roles(client: resp.Connection) -> list[str]:
    """The role by each command that libraries read it from."""
    return [client.call("ROLE")[0].decode(), resp.fields(client.call("HELLO"))["role"].decode(),
            resp.parse_info(client.call("INFO"))["role"], resp.parse_info(client.call("INFO", "replication"))["role"]]


class MasterPort(case.Case):
    def start(self, *arguments: str, port: str = "master") -> Deployment:
        return self.deploy(*STEADY, *arguments, view="one-redis", partitions=1, serves=["sentinel", port])

    def test_every_node_is_the_master_there_and_has_its_true_role_elsewhere(self) -> None:
        fleet = self.start()
        master = fleet.master()
        for node in fleet.servers:
            client = self.connect(node, "master")
            self.assertEqual(roles(client), ["master"] * 4)
            shown = resp.parse_info(client.call("INFO", "replication"))
            self.assertEqual((shown["connected_slaves"], "master_host" in shown), ("2", False))
            self.assertEqual(client.call("REPLICAOF", "NO", "ONE"), "OK")
            self.assertEqual(int(client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", replicated.NAME)[1]), master.port)
            self.assertEqual(roles(self.connect(node)),
                             ["master"] * 4 if node is master else ["slave", "replica", "slave", "slave"])

    def test_a_connection_keeps_its_master_through_handovers(self) -> None:
        fleet = self.start()
        clients = [self.connect(node, "master") for node in fleet.servers]
        count = 0
        for _ in range(3):
            for client in clients:
                self.assertEqual(roles(client), ["master"] * 4)
                self.assertEqual(client.call("INCR", "count"), count := count + 1)
            self.assertEqual(fleet.master().call("SENTINEL", "FAILOVER", replicated.NAME), "OK")
            fleet.wait_for("complete")

    def test_a_follower_neither_redirects_nor_answers_from_its_replica(self) -> None:
        follower = self.start("--cluster-follower-reads", "yes").replicas()[0]
        self.assertEqual(self.connect(follower, "master").call_all(
            [("CLIENT", "CAPA", "redirect"), ("SET", "key", "value")]), ["OK", "OK"])
        self.assertEqual(self.connect(follower, "master").call("GET", "key"), b"value")
        self.assertEqual(own_hits(follower), 0)

    def test_with_tls(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for node in self.start(*certificates.make(folder), port="tls-master").servers:
            with certificates.connect(node.ports["tls-master"], folder) as client:
                self.assertEqual(roles(client), ["master"] * 4)

    def test_a_single_server_serves_there_too(self) -> None:
        client = self.connect(self.deploy(serves=["master"]).servers[0], "master")
        self.assertEqual((roles(client), client.call("INCR", "count")), (["master"] * 4, 1))


if __name__ == "__main__":
    case.main()
