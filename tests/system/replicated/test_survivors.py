"""The nodes that are left keep serving, and one odd node does not change what the cluster is."""

from loomtools import case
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


if __name__ == "__main__":
    case.main()
