"""The filters of CLIENT LIST and CLIENT KILL, and CLIENT CAPA. Takes the program."""

from loomtools import case, resp
from loomtools.ports import free_ports
from loomtools.wait import wait_until


class ClientFilters(case.Case):
    def setUp(self) -> None:
        [self.node] = self.deploy(threads=2).servers
        self.asker = self.named("asker")

    def named(self, name: str, *commands: str) -> resp.Connection:
        client = self.connect(self.node)
        for command in (f"CLIENT SETNAME {name}", *commands):
            client.call(*command.split())
        return client

    def names(self, filters: str) -> list[str]:
        lines = self.asker.call("CLIENT", "LIST", *filters.split()).decode().splitlines()
        return sorted(name for line in lines if (name := line.split()[4].removeprefix("name=")))

    def test_filters_select_and_combine(self) -> None:
        first = self.named("a", "SELECT 3", "CLIENT SETINFO LIB-NAME lib", "CLIENT CAPA redirect unknown")
        self.named("b", "CLIENT SETINFO LIB-VER 2", "CLIENT NO-TOUCH ON", "SUBSCRIBE news")
        ids = f"{first.call('CLIENT', 'ID')} {self.asker.call('CLIENT', 'ID')}"
        for filters, expected in {
                "NAME a": "a", "not-name a": "asker b", "DB 3": "a", "NOT-DB 3 SKIPME yes": "b", "LIB-NAME lib": "a",
                "LIB-VER 2": "b", "CAPA r": "a", "NOT-CAPA r": "asker b", "FLAGS TP": "b", "FLAGS N": "a asker",
                "TYPE pubsub": "b", "NOT-TYPE normal": "b", "TYPE primary": "", f"ID {ids} DB 0": "asker",
                f"NOT-ID {ids}": "b", "IP 127.0.0.1 USER default": "a asker b", "NOT-IP 127.0.0.1": "",
                "MAXAGE 3600": "", "IDLE 3600": "", "NAME a NAME b": "b"}.items():
            self.assertEqual(self.names(filters), expected.split(), filters)
        wait_until(lambda: self.names("IDLE 1 MAXAGE 1 SKIPME yes") == ["a", "b"], 60, "idle clients")
        self.assertEqual(self.asker.call("CLIENT", "KILL", "MAXAGE", 1, "NOT-NAME", "a"), 1)
        self.assertEqual(self.names(""), ["a", "asker"])

    def test_a_wrong_filter_kills_nobody(self) -> None:
        self.named("a")
        for filters, error in {"MAXAGE 0": "greater than 0", "IDLE x": "not an integer", "DB 16": "between 0 and 15",
                               "FLAGS Z": "Unknown flags", "CAPA z": "Unknown capa", "NOT-USER x": "No such user",
                               "NOT-IDLE 1": "syntax", "NAME a DB": "syntax", "ID 0": "greater than 0"}.items():
            self.refused(error, self.asker, "CLIENT", "KILL", *filters.split())
        self.assertEqual(self.names(""), ["a", "asker"])

    def test_a_replica_redirects_the_clients_that_ask_for_it(self) -> None:
        client, master_port = self.named("a", "CLIENT CAPA redirect"), free_ports(1)
        self.assertEqual(client.call("SET", "a", 1), "OK")
        self.asker.call("REPLICAOF", "127.0.0.1", master_port)
        for command in (("SET", "a", 2), ("GET", "a")):
            self.refused(f"^REDIRECT 127.0.0.1:{master_port}$", client, *command)
        self.assertEqual((client.call("READONLY"), client.call("GET", "a")), ("OK", b"1"))
        self.assertEqual(self.asker.call("GET", "a"), b"1")


if __name__ == "__main__":
    case.main()
