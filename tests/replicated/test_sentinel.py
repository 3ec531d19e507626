"""The Sentinel protocol."""

from fixture import ThreeNodes, main, replicated, resp

NAME = replicated.NAME


def events_until(subscriber: resp.Connection, last: str) -> list[str]:
    heard: list[str] = []
    while not heard or not heard[-1].startswith(last):
        heard.append(b" ".join(subscriber.read()[-2:]).decode())
    return heard


class Sentinel(ThreeNodes):
    def test_replies_have_the_shape_of_a_real_sentinel(self) -> None:
        self.start()
        ours = self.sentinel(self.follower)
        with replicated.Redis() as real:
            theirs = real.servers[-1]
            for question in (["MASTERS"], ["REPLICAS", NAME], ["SLAVES", NAME], ["SENTINELS", NAME]):
                mine, reference = ([each[::2] for each in one.call("SENTINEL", *question)] for one in (ours, theirs))
                self.assertEqual(mine, reference)
            for command in ("ROLE", f"SENTINEL CKQUORUM {NAME}", "SENTINEL GET-MASTER-ADDR-BY-NAME other",
                            "SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 0 *", "SENTINEL PENDING-SCRIPTS"):
                self.assertEqual(ours.call(*command.split()), theirs.call(*command.split()))
        self.refused("No such master with that name", ours, "SENTINEL", "MASTER", "other")
        self.refused("election-timeout-ms", ours, "SENTINEL", "SET", NAME, "quorum", 1)
        self.assertEqual(ours.call("SENTINEL", "MYID"), self.follower.call("CLUSTER", "MYID"))
        self.assertIn(b"status=ok,address=127.0.0.1:%d,slaves=2,sentinels=3" % self.leader.port, ours.call("INFO"))

    def test_a_client_is_sent_to_ports_of_the_kind_that_it_uses(self) -> None:
        self.start()
        first = self.fleet.servers[0]
        for client, ports in ((first, self.fleet.ports), (self.sentinel(first), self.fleet.sentinel_ports)):
            others = map(replicated.fields, client.call("SENTINEL", "SENTINELS", NAME))
            self.assertCountEqual([int(other["port"]) for other in others], ports[1:])

    def test_events_follow_a_killed_leader_and_its_return(self) -> None:
        self.start()
        everything, switches = self.sentinel(self.follower), self.connect(self.other)
        everything.call("PSUBSCRIBE", "*")
        switches.call("SUBSCRIBE", "+switch-master")
        self.assertEqual(self.follower.call("PUBLISH", "private", "message"), 0)
        self.leader.kill()
        old = f"127.0.0.1 {self.leader.port}"
        self.assertEqual(events_until(everything, "+sdown master"), [f"+sdown master {NAME} {old}"])
        new = b" ".join(self.follower.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)).decode()
        self.assertEqual(new, f"127.0.0.1 {self.fleet.master().port}")
        for subscriber in (everything, switches):
            self.assertEqual(events_until(subscriber, "+switch-master")[-1], f"+switch-master {NAME} {old} {new}")
        self.leader.start()
        self.assertEqual(events_until(everything, "-sdown slave")[-1],
                         f"-sdown slave 127.0.0.1:{self.leader.port} {old} @ {NAME} {new}")

    def test_failover_moves_the_leadership_from_any_node(self) -> None:
        self.start()
        for node in self.fleet.servers * 2:
            before = self.fleet.master()
            self.assertEqual(self.sentinel(node).call("SENTINEL", "FAILOVER", NAME), "OK")
            self.assertIsNot(self.fleet.master(), before)
            self.fleet.wait_complete()

    def test_a_minority_names_no_master(self) -> None:
        self.start()
        self.other.kill()
        self.leader.kill()
        client = self.sentinel(self.follower)
        self.eventually(lambda: client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME), None)
        self.assertIn("s_down", replicated.fields(client.call("SENTINEL", "MASTER", NAME))["flags"])
        self.assertEqual(client.call("SENTINEL", "IS-MASTER-DOWN-BY-ADDR", "127.0.0.1", self.leader.port, 0, "*")[0], 1)
        self.refused("^NOQUORUM 1 usable", client, "SENTINEL", "CKQUORUM", NAME)
        self.refused("^NOGOODSLAVE", client, "SENTINEL", "FAILOVER", NAME)

    def test_the_port_needs_no_data_password_and_gives_no_access(self) -> None:
        self.start()
        before = self.sentinel(self.leader)
        self.leader.call("ACL", "SETUSER", "default", ">secret")
        for client in (before, self.sentinel(self.leader)):
            self.assertEqual(len(client.call("SENTINEL", "MASTERS")), 1)
            self.assertIn(b"sentinel", client.call("HELLO", 2, "AUTH", "default", "anything"))
            self.refused("^NOPERM", client, "SENTINEL", "FAILOVER", NAME)
            self.refused("64 subscriptions", client, "SUBSCRIBE", "x" * 129)
            for command in ("RESET", "GET a", "CONFIG GET *", "MULTI", "CLIENT LIST", "PUBLISH a b", "SHUTDOWN"):
                self.refused("unknown command", client, *command.split())

    def test_the_port_has_its_own_password(self) -> None:
        self.start("--sentinel-requirepass", "secret")
        client = self.sentinel(self.follower)
        self.refused("^NOAUTH", client, "SENTINEL", "MASTERS")
        self.refused("^WRONGPASS", client, "AUTH", "wrong")
        client.call("AUTH", "secret")
        self.assertEqual(client.call("SENTINEL", "FAILOVER", NAME), "OK")
        self.refused("unknown command", client, "GET", "a")


if __name__ == "__main__":
    main()
