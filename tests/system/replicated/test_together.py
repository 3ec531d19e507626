"""Keys that scripts use together stay together when one Redis splits."""

import os
import sys

from loomtools import case, growing, resp
from loomtools.deployment import STEADY, Deployment

ADD_JOB = """local id = redis.call('INCR', KEYS[1])
redis.call('HSET', 'app:jobs:' .. id % 100, 'id', id)
return redis.call('LPUSH', KEYS[2], id)"""
PAGES = 2000


class Together(case.Case):
    def start(self, *arguments: str, nodes: int = 3) -> None:
        self.fleet = self.enterContext(Deployment(sys.argv[1], [*STEADY, "--appendfsync", "everysec", *arguments],
                                                  view="one-redis", nodes=nodes, until="healed"))
        self.client = self.connect(self.fleet.master())
        self.jobs = 0

    def fill(self, prefix: str, size: int) -> None:
        for first in range(0, PAGES, 100):
            self.client.call_all([("SET", f"{prefix}{n}", os.urandom(size)) for n in range(first, first + 100)])

    def add_jobs(self) -> dict[bytes, bytes]:
        """Returns the state of each pattern."""
        for _ in range(50):
            self.jobs += 1
            self.assertEqual(self.client.call("EVAL", ADD_JOB, 2, "app:jobs:id", "waiting"), self.jobs)
        rows = map(resp.fields, resp.fields(self.client.call("CACHE.REPORT", "SPANNING"))["together"])
        return {row["pattern"]: row["state"] for row in rows}

    def jobs_span(self) -> bool:
        def spanning() -> str:
            return resp.parse_info(self.client.call("INFO", "everything"))["transactions_committed"]
        before = spanning()
        self.add_jobs()
        return spanning() != before

    def test_a_queue_is_learned_and_spreads_again_when_it_has_become_the_bulk(self) -> None:
        self.start("--partition-size-max", "2mb", nodes=4)
        self.fill("app:page:", 2000)
        self.eventually(lambda: self.client.call("CONFIG", "GET", "partitions")[1], b"4")
        self.eventually(lambda: growing.is_at_rest(self.fleet.servers), True)
        self.assertTrue(self.jobs_span())
        self.eventually(lambda: self.add_jobs().get(b"app:jobs:*"), b"together")
        self.eventually(self.jobs_span, False)
        self.assertNotIn(b"app:*", self.add_jobs())
        self.fill("app:jobs:result:", 2000)
        self.eventually(lambda: b"app:jobs:*" in self.add_jobs(), False)
        self.assertEqual(self.client.call("DBSIZE"), 2 * PAGES + 102)

    def test_named_keys_outlast_a_kill_and_spread_for_cluster_clients(self) -> None:
        self.start("--partitions", "3")
        self.refused("prefix followed by", self.client, "CONFIG", "SET", "keep-together", "*:jobs")
        self.client.call("CONFIG", "SET", "keep-together", "app:jobs:* waiting")
        self.eventually(self.add_jobs, {b"app:jobs:*": b"together", b"waiting": b"together"})
        for view, spans in ("one-redis", False), ("forwarding", True):
            for number, node in enumerate(list(self.fleet.servers)):
                node.kill()
                self.fleet.make(number, "--cluster-view", view)
            self.fleet.start()
            self.client = self.connect(self.fleet.servers[0])
            self.eventually(lambda: len(self.add_jobs()), 0 if spans else 2)
            self.assertEqual(self.jobs_span(), spans)


if __name__ == "__main__":
    case.main()
