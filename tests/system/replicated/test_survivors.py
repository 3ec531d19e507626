"""The nodes that are left keep serving, and one odd node does not change what the cluster is."""

from loomtools import case, resp
from loomtools.server import Server


def may_stop(node: Server) -> bool:
    try:
        return bool(node.page("/stopz"))
    except OSError:
        return False


class Survivors(case.Case):
    def test_they_stay_ready_but_none_may_stop(self) -> None:
        nodes = self.deploy(view="one-redis", nodes=5, partitions=32, serves=["http"]).servers
        self.eventually(lambda: all(map(may_stop, nodes)), True)
        for node in nodes[3:]:
            node.kill()
        self.eventually(lambda: all(node.passes_readiness() for node in nodes[:3]) and
                        any("[~] leaders" in node.page("/readyz") for node in nodes[:3]), True)
        self.assertFalse(any(map(may_stop, nodes[:3])))

    def test_the_profile_changes_with_the_last_node(self) -> None:
        fleet = self.deploy(view="one-redis", partitions=1, serves=["http"])

        def policies() -> set[bytes]:
            return {node.call("CONFIG", "GET", "maxmemory-policy")[1] for node in fleet.servers}
        for number in range(3):
            node = fleet.make(number, "--profile", "cache").start()
            self.eventually(node.passes_readiness, True)
            self.eventually(policies, {b"noeviction" if number < 2 else b"allkeys-lhd"})
            self.eventually(lambda: "settings-differ" in str(fleet.servers[0].call("OVERVIEW", "STATUS")), number < 2)

    def test_a_dead_node_does_not_keep_the_old_profile(self) -> None:
        fleet = self.deploy("--profile", "cache", "--heal-after", "5", view="one-redis", nodes=4, partitions=1,
                            serves=["http"])
        fleet.servers[3].kill()
        for number in range(3):
            self.eventually(lambda: all(map(may_stop, fleet.servers[:3])), True)
            fleet.make(number, "--profile", "store").start()
        self.eventually(lambda: fleet.servers[0].call("CONFIG", "GET", "maxmemory-policy")[1], b"noeviction")

    def test_one_node_that_wants_misses_takes_no_write_of_a_store_alone(self) -> None:
        fleet = self.deploy(view="one-redis", partitions=1, serves=["http"])
        # The profile gives it another default. An edit of the setting itself would apply to all nodes.
        odd = fleet.make(0, "--profile", "cache", "--appendonly", "yes").start()
        self.eventually(lambda: may_stop(odd), True)
        for node in fleet.servers[1:]:
            node.stop()
        # One Redis closes the connection where the outcome is unknown.
        with self.assertRaises((resp.ReplyError, resp.Incomplete)):
            self.connect(odd).call("SET", "key", "value")

    def test_a_secret_that_differs_is_reported_but_not_shown(self) -> None:
        nodes = self.deploy("--cluster-secret", "the-first-long-secret", view="one-redis", partitions=1).servers
        nodes[0].call("CONFIG", "SET", "cluster-secret", "a-mistyped-long-secret")
        self.eventually(lambda: "cluster-secret is" in str(nodes[1].call("OVERVIEW", "STATUS")), True)
        self.assertNotIn("long-secret", str(nodes[1].call("OVERVIEW", "STATUS")))


if __name__ == "__main__":
    case.main()
