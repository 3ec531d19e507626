"""OVERVIEW and CLUSTER HANDOVER on real servers. Takes the program, then unittest's arguments."""

import pathlib
import shutil
import signal
from collections.abc import Callable
from typing import Any

from loomtools import case, resp, server
from loomtools.deployment import ELECTING
from loomtools.wait import wait_until

WAIT_SECONDS = 90
LISTS = {"findings", "nodes", "partitions", "replicas", "samples", "entries", "clients"}
MAPS = {"cluster", "rebalancing", "last-backup", "slot-move"}


def plain(value: Any) -> Any:
    if isinstance(value, list):
        return [plain(each) for each in value]
    return value.decode() if isinstance(value, bytes) else value


def as_map(flat: list[Any]) -> dict[str, Any]:
    fields = dict(zip(flat[::2], flat[1::2]))
    for name, value in fields.items():
        if isinstance(value, list) and name in MAPS:
            fields[name] = as_map(value)
        elif isinstance(value, list) and name in LISTS:
            fields[name] = [as_map(each) if isinstance(each, list) else each for each in value]
    return fields


def overview(node: server.Server, *arguments: object) -> dict[str, Any]:
    return as_map(plain(node.call("OVERVIEW", *arguments, timeout=WAIT_SECONDS)))


def codes(node: server.Server) -> list[str]:
    return [finding["code"] for finding in overview(node, "STATUS")["findings"]]


def events(node: server.Server) -> set[str]:
    return {as_map(event)["kind"] for event in plain(node.call("OVERVIEW", "EVENTS", timeout=WAIT_SECONDS))}


def row(asked: server.Server, node: server.Server) -> dict[str, Any]:
    return next(each for each in overview(asked, "STATUS", "BRIEF")["nodes"] if each["port"] == node.port)


def until(condition: Callable[[], bool], what: str) -> None:
    wait_until(condition, WAIT_SECONDS, what, pause_max=0.5)


class Servers(case.Case):
    def start(self, count: int, *arguments: str) -> list[server.Server]:
        if count == 1:
            return self.deploy(*arguments, serves=["http"]).servers
        return self.deploy(*arguments, *ELECTING, view="redis-cluster", nodes=count, partitions=6,
                           until="answering").servers

    def test_single_server(self) -> None:
        [node] = self.start(1, "--threads", "2", "--appendonly", "yes")
        node.call("SET", "secret-name", "1")
        node.call("MGET", "secret-name", "absent", "absent")
        status = overview(node, "STATUS")
        self.assertEqual((status["cluster"]["mode"], status["cluster"]["keys"]), ("single", 1))
        self.assertEqual([(each["slots"], each["state"]) for each in status["partitions"]], [([[0, 16383]], "ok")])
        self.assertEqual(status["nodes"][0]["http-port"], node.ports["http"])
        self.assertNotIn("secret-name", str(status))

        until(lambda: sum(each["misses"] for each in overview(node, "HISTORY")["samples"]) == 2, "the misses")
        last_ms = overview(node, "HISTORY")["samples"][-1]["time-ms"]
        self.assertTrue(all(each["time-ms"] > last_ms
                            for each in overview(node, "HISTORY", "SINCE", last_ms)["samples"]))

        self.assertNotIn("last_backup", node.page("/metrics"))
        self.assertIn("no-backup", codes(node))
        node.call("OVERVIEW", "BACKEDUP", 1234)
        node.stop()
        node.start().wait_ready()
        self.assertEqual(overview(node, "STATUS")["cluster"]["last-backup"]["bytes"], 1234)
        self.assertIn("loomcache_last_backup_size_bytes 1234", node.page("/metrics"))

        self.refused("number of bytes", node, "OVERVIEW", "BACKEDUP", -1)
        self.refused("SINCE must be an integer", node, "OVERVIEW", "HISTORY", "SINCE", "soon")
        self.refused("Try OVERVIEW HELP", node, "OVERVIEW", "STATUS", "LONG")
        self.refused("unknown command", node, "OVERVIEW.NODE", "x")
        self.refused("cluster support disabled", node, "CLUSTER", "HANDOVER", "x")

        node.call("ACL", "SETUSER", "watcher", "on", ">word", "+overview|status", "+slowlog|get")
        watcher = self.connect(node)
        watcher.call("AUTH", "watcher", "word")
        self.assertIn(b"verdict", watcher.call("OVERVIEW", "STATUS"))
        self.assertIn(b"entries", watcher.call("OVERVIEW", "SLOWLOG"))
        for command in (["CLIENTS"], ["EVENTS"], ["BACKEDUP", "1"]):
            self.refused("NOPERM", watcher, "OVERVIEW", *command)

    def test_latency_includes_waiting_unless_the_client_asks_to_wait(self) -> None:
        [node] = self.start(1)

        def requests(part: str) -> float:
            return float(node.page("/metrics").split(f"request_duration_seconds_{part} ")[1].split()[0])

        client = self.connect(node)
        node.call("CLIENT", "PAUSE", WAIT_SECONDS * 1000, "WRITE")
        client.socket.sendall(b"SET a 1\r\n" * 100)
        until(lambda: resp.info(node.port)["blocked_clients"] == "1", "the paused client")
        node.call("WAIT", 1, 300)
        node.call("CLIENT", "UNPAUSE")
        self.assertEqual([client.read() for _ in range(100)], ["OK"] * 100)
        until(lambda: any((each["p99-ns"] or 0) > 250e6 for each in overview(node, "HISTORY")["samples"]), "the pause")
        self.assertGreater(requests("sum"), 100 * 0.25)
        count = requests("count")
        client.call("BLPOP", "absent", 0.05)
        client.call("GET", "a")
        self.assertEqual(requests("count"), count + 1)

    def test_lost_keys_are_a_finding_until_they_are_acknowledged(self) -> None:
        first, second, third = nodes = self.start(3, "--cluster-view", "one-redis", "--replication-factor", "1")
        keys = [f"key{i}" for i in range(100)]
        for _ in range(2):
            until(lambda: all(first.answers("SET", key, 1) for key in keys), "the writes")
            third.kill()
            shutil.rmtree(third.directory)
            pathlib.Path(third.directory).mkdir()
            third.start().wait_ready()
            until(lambda: all("data-lost" in codes(node) for node in nodes), "the finding")
            until(lambda: None in (first.answers("MGET", *keys) or []), "the misses")
            second.stop()
            second.start().wait_ready()
            until(lambda: "data-lost" in codes(second) and "no-leader" not in codes(second), "the restart")
            until(lambda: "data-lost" in events(first), "the event")
            until(lambda: second.answers("OVERVIEW", "ACKNOWLEDGE") == "OK", "the acknowledgement")
            until(lambda: all("data-lost" not in codes(node) for node in nodes), "the end of the finding")

    def test_a_move_that_does_not_advance_is_a_finding(self) -> None:
        first, *_ = nodes = self.start(3, "--cluster-view", "one-redis", "--rebalance-bandwidth", "1")
        for key in range(400):
            until(lambda: first.answers("SET", key, "x" * 50_000) == "OK", "a write")
        until(lambda: first.answers("CLUSTER", "PARTITIONS", 8) is not None, "the request")
        until(lambda: all("rebalancing-stuck" in codes(node) for node in nodes), "the finding")
        for node in nodes:
            node.call("CONFIG", "SET", "rebalance-bandwidth", 0)
        until(lambda: not any(code.startswith("rebalancing") for code in codes(first)), "the end of the move")

    def test_memory_far_above_its_limit_is_a_finding(self) -> None:
        [node] = self.start(1, "--maxmemory-policy", "volatile-lru")
        node.call("SET", "without-deadline", "x" * (8 << 20))
        node.call("CONFIG", "SET", "maxmemory", "4mb")
        until(lambda: "memory-exceeded" in codes(node), "the finding")

    def test_an_index_that_has_no_memory_to_grow_is_a_finding(self) -> None:
        [node] = self.start(1, "--appendonly", "no", "--save", "")
        client = self.connect(node)
        for number in range(600):
            client.call("HSET", number, "text", "word", "padding", "x" * 100_000)
        client.call("FT.CREATE", "built", "SCHEMA", "text", "TEXT")
        client.call("CONFIG", "SET", "maxmemory-process", "48mb")
        until(lambda: "memory-exceeded" in codes(node), "the lack of memory")
        client.call("FT.CREATE", "paused", "SCHEMA", "padding", "TAG", "SORTABLE")
        until(lambda: "indexing-stuck" in codes(node), "the finding")
        client.call("CONFIG", "SET", "maxmemory-process", 0)
        until(lambda: "indexing-stuck" not in codes(node), "the end of the build")

    def check_whole_cluster(self, view: str) -> list[server.Server]:
        first, second, third = nodes = self.start(3, "--cluster-view", view)
        # The first replica is the preferred leader. One Redis leaves partition 0 where it is.
        until(lambda: all("not-formed" not in codes(node)
                          and all(each["leader"] == each["replicas"][0]["node"]
                                  for each in overview(node, "STATUS")["partitions"][1:])
                          for node in nodes), "the preferred leaders")
        until(lambda: all(each["state"] == "ok" for each in overview(first, "STATUS")["partitions"]), "replicas")
        third.call("CONFIG", "SETLOCAL", "slowlog-log-slower-than", 0)
        client = self.connect(third)
        client.call("CLIENT", "SETNAME", "far")
        client.call("ECHO", "slow")
        name = row(first, third)["name"]
        # A reply leaves out a node that answers late.
        until(lambda: any((each["node"], each["name"]) == (name, "far")
                          for each in overview(first, "CLIENTS")["clients"]), "the other node's client")
        until(lambda: any((each["node"], each["args"]) == (name, ["ECHO", "slow"])
                          for each in overview(first, "SLOWLOG")["entries"]), "the other node's slow command")
        second.call("OVERVIEW", "BACKEDUP", 7, timeout=WAIT_SECONDS)
        until(lambda: overview(third, "STATUS")["cluster"]["last-backup"] is not None, "the backup")
        return nodes

    def test_hand_over_in_the_view_as_one_redis(self) -> None:
        first, second, _ = self.check_whole_cluster("one-redis")
        # Events are differences between states, and the state that has this event knows all leaders.
        until(lambda: "backup" in events(first), "the event of the backup")
        node_id = row(first, second)["id"]
        self.refused("Unknown node", first, "CLUSTER", "HANDOVER", "nobody")
        self.refused("No such partition", first, "CLUSTER", "HANDOVER", node_id, "PARTITION", 6)
        self.assertGreater(first.call("CLUSTER", "HANDOVER", node_id, timeout=WAIT_SECONDS), 0)
        # The balancer would return a partition after two seconds, and two samples are five apart.
        since_ms = overview(first, "HISTORY")["time-ms"]
        until(lambda: [each["nodes"] for each in overview(first, "HISTORY", "SINCE", since_ms)["samples"]].count(3) > 1,
              "samples of all nodes")
        self.assertEqual(row(first, second)["leaders"], 0)
        self.assertLessEqual({"started", "election", "backup"}, events(first))
        first.call("CLUSTER", "HANDOVER", node_id, "HOLD", 0, timeout=WAIT_SECONDS)
        until(lambda: row(first, second)["leaders"] > 0, "the leaderships to return")

    def test_failures_in_the_view_as_redis_cluster(self) -> None:
        first, second, third = self.check_whole_cluster("redis-cluster")
        third.signal(signal.SIGSTOP)
        try:
            until(lambda: "node-silent" in codes(first), "the frozen node")
        finally:
            third.kill()
        until(lambda: row(first, third)["health"] == "down", "the dead node")
        until(lambda: overview(first, "HISTORY")["missing-nodes"] == [row(first, third)["name"]], "the missing node")
        until(lambda: "node-down" in events(first), "the event")
        second.kill()
        until(lambda: codes(first)[0] == "no-majority", "the lost majority")
        self.assertEqual(overview(first, "STATUS")["verdict"], "critical")


if __name__ == "__main__":
    case.main()
