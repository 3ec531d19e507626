"""Greedy clients and long scans leave time for others. The tests count commands instead of measuring time."""

import socket
import time

from loomtools import forwarding, resp
from loomtools.case import WAIT_SECONDS, Case, main, measures_memory
from loomtools.deployment import STEADY
from loomtools.wait import wait_until


class Overload(Case):
    def test_pipelines_of_slow_commands_are_interleaved(self) -> None:
        [node] = self.deploy(threads=1).servers
        *greedy, light = [self.connect(node) for _ in range(11)]
        script = "for i = 1, 200000 do end return redis.call('incr', KEYS[1])"
        light.call("CLIENT", "PAUSE", 600_000, "WRITE")
        for client in greedy:
            client.send_all([("EVAL", script, 1, "count")] * 40)
        self.eventually(lambda: node.info()["blocked_clients"], "10")
        light.call("CLIENT", "UNPAUSE")
        counts = [[client.read() for _ in range(40)] for client in greedy]
        self.assertEqual(counts, [sorted(each) for each in counts])
        self.assertLess(max(each[0] for each in counts), 40)

    @measures_memory
    def test_forwarded_readers_that_have_quit_hold_no_memory(self) -> None:
        fleet = self.deploy("--maxmemory-process", "100mb", *STEADY, view="one-redis", profile="cache")
        writer, follower = self.connect(fleet.master()), fleet.replicas()[0]
        for first in range(0, 18_000, 100):
            writer.call_all([("SET", key, "x" * 4000) for key in range(first, first + 100)])
        writer.call("SET", "page", "x" * 100_000)
        keys = writer.call("DBSIZE")
        for _ in range(50):
            with resp.Connection(follower.port) as reader:
                reader.send_all([*[("GET", "page")] * 30, ("QUIT",)])
        self.eventually(lambda: int(follower.info()["connected_clients"]) < 5, True)
        self.assertGreater(writer.call("DBSIZE"), keys / 2)

    def test_the_output_limit_counts_a_collection_by_its_reply(self) -> None:
        [node] = self.deploy(threads=1).servers
        client = self.connect(node)
        client.call("ZADD", "set", *(each for i in range(100_000) for each in (i, i)))
        self.assertGreater(client.call("MEMORY", "USAGE", "set"), 1_100_000)
        client.call("CONFIG", "SET", "client-output-buffer-limit", "normal 1100000 0 0")
        self.assertEqual(len(client.call("ZRANGE", "set", 0, -1)), 100_000)
        client.send_all([("ZRANGE", "set", 0, -1, "WITHSCORES")])
        self.eventually(lambda: node.info()["client_output_buffer_limit_disconnections"], "1")

    def test_a_burst_of_small_messages_closes_no_subscriber_that_reads(self) -> None:
        wait_until(self.receive_burst, WAIT_SECONDS, "a burst during which the subscribers keep reading")

    def receive_burst(self) -> bool:
        """Returns False if the machine has stalled the subscribers. The server may then close them."""
        self.doCleanups()  # The server and the sockets of an earlier attempt.
        [node] = self.deploy(threads=2).servers
        node.call("CONFIG", "SET", "maxmemory-process", "256mb")  # Now, so that it limits the new sockets.
        publisher, *subscribers = [self.connect(node) for _ in range(101)]
        for client in subscribers:
            # Otherwise the kernel may buffer the whole burst.
            client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
            client.call("SUBSCRIBE", "news")
        texts = [b"%900d" % i for i in range(800)]
        began, has_stalled = time.monotonic(), False
        publisher.send_all([("PUBLISH", "news", text) for text in texts])
        for first in range(0, len(texts), 100):
            time.sleep(0.15)  # Slower than the publisher.
            sent = b"".join(resp.encode(("message", "news", text)) for text in texts[first:first + 100])
            received = [client.file.read(len(sent)) for client in subscribers]
            is_held_back = not node.info("commandstats")["cmdstat_publish"].startswith(f"calls={len(texts)},")
            has_stalled |= time.monotonic() - began > 1
            began = time.monotonic()
            self.assertTrue(all(sent.startswith(each) for each in received))
            # The buffers hold about 300 messages. Without a wait, all would be published within two rounds.
            outcome = {"complete": received.count(sent), "publisher waits": first > 100 or is_held_back}
            expected = {"complete": len(subscribers), "publisher waits": True}
            if has_stalled and outcome != expected:
                return False
            self.assertEqual(outcome, expected)
        return True

    def test_later_commands_do_not_overtake_the_scan_of_a_slot(self) -> None:
        [node] = self.deploy(*STEADY, view="redis-cluster", nodes=1, partitions=1).servers
        client, slot = self.connect(node), forwarding.slot_of("a")
        client.call_all([("SET", f"{{{tag}}}{i}", "") for tag in "ab" for i in range(2000)])
        self.assertEqual(len(set(client.call("CLUSTER", "GETKEYSINSLOT", slot, 700))), 700)
        count = ("CLUSTER", "COUNTKEYSINSLOT", slot)
        self.assertEqual(client.call_all([count, ("SET", "a", ""), ("CLUSTER", "SLOT-STATS", "SLOTSRANGE", slot, slot),
                                          ("CLUSTER", "FLUSHSLOT", slot), ("SET", "a", ""), count]),
                         [2000, "OK", [[slot, [b"key-count", 2001]]], "OK", "OK", 1])


if __name__ == "__main__":
    main()
