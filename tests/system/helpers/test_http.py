"""Leases, stale values and tags over HTTP, on a server and through all nodes of a cluster."""

import base64
import http.client
import itertools
import unittest
import uuid
from typing import Any

import fleets
from fleets import WAIT_S, eventually
from loomtools import case
from loomtools.deployment import STEADY


class Response:
    def __init__(self, connection: http.client.HTTPConnection) -> None:
        response = connection.getresponse()
        self.status, self.headers, self.body = response.status, response.headers, response.read()
        self.lease = self.headers["X-Lease"]
        self.summary = (self.status, self.headers["X-Cache"], self.lease is not None)
        connection.close()


class Servers(unittest.TestCase):
    fleet: Any

    def setUp(self) -> None:
        self.name, self.tag = str(uuid.uuid4()), str(uuid.uuid4())
        self.key = f"/v1/keys/{self.name}"
        self.nodes = itertools.cycle(self.fleet.servers)

    def send(self, method: str, path: str, body: bytes | None = None, **headers: str) -> http.client.HTTPConnection:
        """Each request goes to the next node."""
        node = next(node for node in self.nodes if node.is_running())
        connection = http.client.HTTPConnection("127.0.0.1", node.ports["http"], timeout=WAIT_S)
        self.addCleanup(connection.close)
        connection.request(method, path, body, {name.replace("_", "-"): value for name, value in headers.items()})
        return connection

    def ask(self, method: str, path: str, body: bytes | None = None, **headers: str) -> Response:
        return Response(self.send(method, path, body, **headers))

    def lease(self, **headers: Any) -> Response:
        return self.ask("GET", f"{self.key}?lease=3600", **headers)

    def wait(self, count: int = 1) -> list[http.client.HTTPConnection]:
        waiters = [self.send("GET", f"{self.key}?lease=3600&wait=60") for _ in range(count)]
        eventually(lambda: fleets.blocked(self.fleet) == count, "the requests wait")
        return waiters

    def key_count(self) -> int:
        return sum(node.call("DBSIZE") for node in self.fleet.servers)


class Common(Servers):
    def test_one_request_gets_the_lease_and_the_others_its_value(self) -> None:
        first = self.lease()
        self.assertEqual((first.summary, first.headers["Cache-Control"]), ((404, "miss", True), "no-store"))
        self.assertEqual(self.lease().summary, (503, "miss", False))
        waiters = self.wait(3)
        self.assertEqual(self.ask("PUT", self.key, b"<p>", X_Lease=first.lease, Content_Type="text/html").status, 201)
        for response in map(Response, waiters):
            self.assertEqual((response.summary, response.body, response.headers["Content-Type"]),
                             ((200, "fresh", False), b"<p>", "text/html"))
        self.assertEqual(self.ask("PUT", self.key, b"again", X_Lease=first.lease).status, 412)

    def test_a_lease_is_renewed_and_released(self) -> None:
        token, path = self.lease().lease, f"/v1/leases/{self.name}"
        self.assertEqual(self.ask("PUT", f"{path}?lease=600", X_Lease=token).status, 204)
        self.assertEqual(self.ask("PUT", f"{path}?lease=600", X_Lease="other").status, 412)
        waiter, = self.wait()
        self.assertEqual(self.ask("DELETE", path, X_Lease=token).status, 204)
        self.assertEqual(Response(waiter).summary, (404, "miss", True))
        self.assertEqual(self.ask("DELETE", path, X_Lease=token).status, 412)

    def test_a_write_a_deletion_and_a_purge_overtake_a_lease(self) -> None:
        for method, path in (("DELETE", self.key), ("DELETE", f"/v1/tags/{self.tag}"), ("PUT", self.key)):
            token = self.lease().lease
            self.ask(method, path)
            self.assertEqual(self.ask("PUT", self.key, b"old", X_Lease=token, Surrogate_Key=self.tag).status, 412)
            self.assertNotEqual(self.ask("GET", self.key).body, b"old")

    def test_a_purge_deletes_the_values_with_their_content_types(self) -> None:
        before = self.key_count()
        for number in range(12):
            self.ask("PUT", f"{self.key}{number}", b"x", Content_Type="text/css", Surrogate_Key=f"{self.tag}  a%0Ab")
        for _ in self.fleet.servers:
            self.assertEqual(set(self.ask("HEAD", f"{self.key}0").headers["Surrogate-Key"].split()),
                             {self.tag, "a%0Ab"})
        self.ask("PUT", f"{self.key}0", b"untagged")
        purge = self.ask("DELETE", "/v1/tags/a%0Ab")
        self.assertEqual((purge.status, purge.body), (200, b"11\n"))
        self.assertEqual([self.ask("GET", f"{self.key}{number}").status for number in range(12)], [200] + [404] * 11)
        self.assertLessEqual(self.key_count(), before + 1)

    def check_stale(self, value: bytes) -> None:
        first, second = self.lease(), self.lease()
        self.assertEqual([first.summary, second.summary], [(200, "stale", True), (200, "stale", False)])
        self.assertEqual((first.body, first.headers["Content-Encoding"], first.headers["X-TTL"]), (value, "gzip", None))
        self.assertEqual(self.lease(If_None_Match=first.headers["ETag"]).summary, (304, "stale", False))
        self.assertEqual(self.lease(Cache_Control="no-cache").summary, (503, "miss", False))
        self.assertEqual(self.ask("PUT", self.key, b"new", X_Lease=first.lease).status, 201)
        self.assertIsNone(self.lease().headers["Content-Encoding"])

    def test_a_soft_purge_leaves_a_large_value_on_offer_as_stale(self) -> None:
        value = b"x" * 300_000
        self.ask("PUT", self.key, value, Content_Encoding="gzip", Surrogate_Key=self.tag)
        self.assertEqual(self.ask("DELETE", f"/v1/tags/{self.tag}?stale=600").body, b"1\n")
        self.assertEqual(self.ask("GET", self.key).status, 404)
        self.check_stale(value)

    def test_cache_control_gives_the_time_to_live(self) -> None:
        for query, control in (("", "max-age=9000"), ("", "max-age=5, S-MaxAge=9000"), ("?ttl=9000", "s-maxage=5"),
                               ("", "s-maxage=9000, max-age=0, stale-while-revalidate=5")):
            for lease in [{"X_Lease": self.lease().lease}, dict[str, Any]()]:
                self.ask("PUT", self.key + query, b"x", Cache_Control=control, **lease)
                self.assertIn(int(self.ask("GET", self.key).headers["X-TTL"] or 0), range(8000, 9001), control)
            self.ask("DELETE", self.key)
        for age, status in ("soon", 400), ("9" * 30, 201), ("0", 204):
            self.assertEqual(self.ask("PUT", self.key, b"x", Cache_Control=f"max-age={age}").status, status)
        eventually(lambda: self.ask("GET", self.key).status == 404, "the key expires")

    def test_an_expired_value_is_stale_while_it_is_revalidated(self) -> None:
        self.ask("PUT", self.key, b"old", Content_Encoding="gzip",
                 Cache_Control="max-age=1, stale-while-revalidate=600")
        eventually(lambda: self.ask("GET", self.key).status == 404, "the key expires")
        self.check_stale(b"old")

    def test_a_waiter_that_leaves_gets_no_lease(self) -> None:
        token = self.lease().lease
        self.wait()[0].close()
        # The waiter's node stops counting it one hop before the key's leader does.
        eventually(lambda: fleets.blocked(self.fleet) == self.fleet.total("total_blocking_keys") == 0, "the wait ends")
        self.ask("DELETE", f"/v1/leases/{self.name}", X_Lease=token)
        self.assertEqual(self.lease().summary, (404, "miss", True))


class Single(Common):
    @classmethod
    def setUpClass(cls) -> None:
        cls.fleet = cls.enterClassContext(fleets.single())

    def test_a_wait_times_out_and_a_value_is_refreshed_early(self) -> None:
        self.lease()
        self.assertEqual(self.ask("GET", f"{self.key}?lease=10&wait=1").summary, (503, "miss", False))
        self.ask("PUT", f"{self.key}?ttl=600", b"x")
        self.assertEqual([self.ask("GET", f"{self.key}?lease=600&early=700").summary for _ in range(2)],
                         [(200, "fresh", True), (200, "fresh", False)])

    def test_waiters_leave_room_for_the_holder(self) -> None:
        token = self.lease().lease
        waiters = self.wait(128)
        self.assertEqual(self.ask("GET", f"{self.key}?lease=10&wait=60").summary, (503, "miss", False))
        self.assertEqual(fleets.blocked(self.fleet), 128)
        self.assertEqual(self.ask("PUT", self.key, b"x", X_Lease=token).status, 201)
        self.assertEqual({Response(waiter).body for waiter in waiters}, {b"x"})

    def test_rights_are_those_of_the_commands(self) -> None:
        def statuses(*rules: str) -> list[int]:
            self.fleet.servers[0].call("ACL", "SETUSER", "web", "reset", "on", ">secret", *rules)
            login = "Basic " + base64.b64encode(b"web:secret").decode()
            self.ask("PUT", self.key, b"x", Surrogate_Key=self.tag, Content_Type="text/css")
            return [self.ask("GET", self.key, Authorization=login).status,
                    self.lease(Authorization=login).status,
                    self.ask("PUT", self.key, b"x", Surrogate_Key=self.tag, Content_Type="text/css",
                             Authorization=login).status,
                    self.ask("DELETE", f"/v1/leases/{self.name}", X_Lease="1", Authorization=login).status,
                    self.ask("DELETE", f"/v1/tags/{self.tag}", Authorization=login).status,
                    self.fleet.servers[0].call("EXISTS", self.name, f"http-type/{{{self.name}}}")]
        cache = [f"+cache.{name}" for name in ("get", "set", "renew", "invalidate")]
        self.assertEqual(statuses("~*", "+get", "+set", "+del"), [200, 403, 403, 403, 403, 2])
        self.assertEqual(statuses(f"~{self.name}", *cache), [403, 200, 204, 412, 200, 0])
        self.assertEqual(statuses("~other", "+@all"), [403, 403, 403, 403, 200, 2])


class Cluster(Common):
    @classmethod
    def setUpClass(cls) -> None:
        cls.fleet = cls.enterClassContext(fleets.cluster(STEADY))


class Failover(Servers):
    def test_a_lease_and_its_waiters_outlive_the_leader(self) -> None:
        leader = self.fleet.leader_of(self.name)
        self.nodes = itertools.cycle(node for node in self.fleet.servers if node is not leader)
        token = self.lease().lease
        waiters = self.wait(2)
        leader.kill()
        eventually(lambda: self.ask("PUT", f"/v1/leases/{self.name}?lease=600", X_Lease=token).status == 204,
                   "the new leader renews the lease")
        self.assertEqual(self.ask("PUT", self.key, b"x", X_Lease=token, Surrogate_Key=self.tag).status, 201)
        for response in map(Response, waiters):
            self.assertIsNone(response.lease)
            self.assertIn(response.status, (200, 503, 504))
        self.assertEqual(self.lease().summary, (200, "fresh", False))
        eventually(lambda: self.ask("DELETE", f"/v1/tags/{self.tag}").status == 200, "a purge succeeds")
        self.assertEqual(self.ask("GET", self.key).status, 404)

    def setUp(self) -> None:
        self.fleet = self.enterContext(fleets.cluster(fleets.ELECTING))
        super().setUp()


del Common  # Only its subclasses have servers.

if __name__ == "__main__":
    case.main()
