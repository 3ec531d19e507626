"""The pods of the overlay one-redis keep their Service on the master, against a mock of the API.

  test_master_service.py SERVER ADMIN [unittest's arguments]
"""

import os
import signal
import subprocess
import sys
import unittest
from collections.abc import Callable
from typing import Any

import image
import render
import rules
import test_server
from loomtools import own_network
from loomtools.resp import Connection, ReplyError, parse_info
from loomtools.wait import wait_until
from mock_api import MockApi
from test_manifests import FOLDERS
from test_server import PASSWORD, PATIENCE_SECONDS, Certificates, Dns, Pod

ADMIN = ""
ADDRESSES = test_server.Formed.ADDRESSES


class ThreePods(unittest.TestCase):
    def start(self, manifests: rules.Manifests, prefix: Callable[[str], list[str]]) -> None:
        certificates = Certificates()
        self.addCleanup(certificates.directory.cleanup)
        dns = Dns(manifests.named("Service", "loomcache-headless"), ADDRESSES)
        self.addCleanup(dns.close)
        self.pods = {name: self.enterContext(Pod.of_several(manifests, image.Dockerfile(), certificates, number,
                                                            address, dns, prefix(name)))
                     for number, (name, address) in enumerate(ADDRESSES.items())}
        for pod in self.pods.values():
            pod.await_status("/readyz", 200)

    def wait(self, condition: Callable[[], Any], what: str) -> Any:
        return wait_until(condition, PATIENCE_SECONDS, what)

    def info(self, name: str, port: int = 6379) -> dict[str, str]:
        with Connection(port, ADDRESSES[name]) as connection:
            connection.call("AUTH", PASSWORD)
            return parse_info(connection.call("INFO", "replication"))

    def master(self, but: str = "") -> str:
        return self.wait(lambda: next((name for name in self.pods
                                       if name != but and self.info(name)["role"] == "master"), ""), "a master")

    def hand_over(self) -> str:
        old = self.master()

        def is_accepted() -> bool:
            with self.pods[old].connect() as connection:
                connection.send("SENTINEL", "FAILOVER", "mymaster")
                return not isinstance(connection.read_or_error(), ReplyError)
        self.wait(is_accepted, "a follower can take over")
        return self.master(but=old)


class MasterService(ThreePods):
    def setUp(self) -> None:
        self.api = MockApi(ADDRESSES)
        self.addCleanup(self.api.close)
        self.start(rules.Manifests(render.render(FOLDERS["one-redis"])), self.api.prefix)
        self.await_selected(self.master())

    def await_selected(self, name: str) -> None:
        self.wait(lambda: self.api.selected == name, f"the Service leads to {name or 'all pods'}")

    def await_reviews(self, name: str, count: int) -> None:
        """The next read shows that a review has ended."""
        goal = self.api.reads[name] + count + 1
        self.wait(lambda: self.api.reads[name] >= goal, f"{name} reads the Service")

    def check(self) -> str:
        environment = {"LOOMADMIN_ADDRESS": f"{ADDRESSES['loomcache-0']}:6381", "LOOMADMIN_PASSWORD": PASSWORD}
        return subprocess.run([ADMIN, "check"], env=environment, capture_output=True, text=True).stdout

    def test_it_follows_the_master_with_one_write_for_each_change(self) -> None:
        self.assertEqual({self.info(name, 6381)["role"] for name in self.pods}, {"master"})
        for _ in range(2):
            self.await_selected(master := self.hand_over())
        self.await_reviews(master, 1)
        terms = [term for _, term in self.api.writes]
        self.assertEqual(terms, sorted(set(terms)))
        self.api.select("", self.api.term)  # As an upgrade does.
        self.await_selected(master)

    def test_it_leads_to_all_pods_while_the_master_is_not_ready(self) -> None:
        master = self.master()
        for state in ("deleted", "unready"):
            self.api.pods[master] = state
            self.await_selected("")
            self.api.pods[master] = "ready"
            self.await_selected(master)

    def test_a_delayed_write_changes_nothing(self) -> None:
        old = self.api.delays_write_of = self.master()
        self.api.refused = {name: 503 for name in self.pods if name != old}
        self.api.select("", self.api.term)
        self.wait(lambda: not self.api.delays_write_of, "the master writes")
        self.api.refused = {}
        self.await_selected(new := self.hand_over())
        self.api.delivery.set()
        self.assertEqual(self.wait(lambda: self.api.delayed_status, "the write arrives"), 409)
        self.assertEqual(self.api.selected, new)

    def test_a_stalled_master_does_not_take_it_back(self) -> None:
        old = self.master()
        self.pods[old].process.send_signal(signal.SIGSTOP)
        try:
            self.await_selected(self.master(but=old))
        finally:
            self.api.writes.clear()
            self.pods[old].process.send_signal(signal.SIGCONT)
        term = self.api.term
        self.await_reviews(old, 0)
        self.wait(lambda: self.info(old)["role"] == "slave", "the old master follows")
        self.await_reviews(self.master(), 1)
        self.assertEqual([write for write in self.api.writes if write[1] <= term], [])

    def test_a_higher_term_fences_the_master_until_it_proves_to_be_of_an_earlier_cluster(self) -> None:
        master = self.master()
        other = next(name for name in self.pods if name != master)
        self.api.select(other, 1000)
        before = self.api.reads[master]
        self.await_selected(master)
        self.assertGreater(self.api.reads[master] - before, 4)

    def test_any_pod_removes_a_dead_master_even_without_a_majority(self) -> None:
        master = self.master()
        for name in (master, next(name for name in self.pods if name != master)):
            self.pods[name].process.kill()
            self.pods[name].process.wait()
            del self.api.pods[name]
        self.await_selected("")

    def test_a_follower_acts_for_a_master_that_cannot(self) -> None:
        old = self.master()
        self.api.refused = {name: 403 for name in self.pods if name != old}
        self.await_selected(self.hand_over())

    def test_failures_are_reported_until_they_end(self) -> None:
        master = self.master()
        pod = self.pods[master]
        for status, said in ((403, r'answers 403 to GET \S+: "not\\ntoday"'), (None, "cannot be reached: .*timed out")):
            self.api.refused[master] = status
            self.wait(lambda: self.info(master)["master_service_status"] == "err", "INFO has the failure")
            self.assertRegex(pod.text(), said)
            self.assertIn("\nloomcache_master_service_failing 1\n", pod.get("/metrics")[1])
            self.assertIn("cannot keep Kubernetes' Service on the master", self.check())
            self.api.renew_token(master, f"after-{status}")
            del self.api.refused[master]
            self.wait(lambda: "All is well" in self.check(), "the check passes")


def enter_namespaces() -> None:
    own_network.enter()
    if not os.environ.get(own_network.MARK):
        print("skipped: this system allows no namespaces")
        sys.exit(77)


if __name__ == "__main__":
    enter_namespaces()
    test_server.BINARY, ADMIN = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main()
