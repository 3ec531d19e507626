"""Tools that read LoomCache's replication stream."""

import subprocess

import samples
from loomtools import resp
from loomtools.case import main
from loomtools.interop import Case, Node


def read_line(client: resp.Connection) -> str:
    """Skips the newlines that a master sends while it prepares the file."""
    while (line := client.file.readline()) == b"\n":
        pass
    return line.decode().strip()


def read_command(client: resp.Connection) -> str:
    return b" ".join(client.read()).decode().lower()


class Stream(Case):
    def psync(self, node: Node, replication_id: str = "?", offset: int = -1) -> tuple[resp.Connection, list[str]]:
        """Returns the connection, positioned at the first command, and the words of the reply."""
        client = self.connect(node)
        client.send("PSYNC", replication_id, offset)
        reply = read_line(client).split()
        if reply[0] == "+FULLRESYNC":
            self.assertEqual(client.file.read(int(read_line(client)[1:]))[:9], b"REDIS0010")
        return client, reply

    def test_redis_cli_rdb(self) -> None:
        for settings in (["appendonly yes"], ["appendonly no", 'save ""', "threads 2"]):
            ours = self.loomcache(*settings)
            for write in (samples.fill, samples.change):
                write(ours)
                self.assert_data(self.redis_with(self.download(ours)), ours.data())
            self.wait_info(ours, connected_slaves=0)

    def test_redis_cli_functions_rdb(self) -> None:
        ours = self.loomcache()
        samples.fill(ours)
        redis = self.redis_with(self.download(ours, "--functions-rdb"))
        self.assertEqual(redis.run("DBSIZE", "FCALL first_incr 1 a"), [0, 1])

    def test_redis_cli_replica(self) -> None:
        ours = self.loomcache()
        output = self.folder() / "output"
        with open(output, "wb") as file:
            cli = self.enterContext(subprocess.Popen(["stdbuf", "-oL", "redis-cli", "-p", str(ours.port), "--replica"],
                                                     stdout=file, stderr=file))
        self.addCleanup(cli.kill)
        self.eventually(lambda: "Logging commands from master" in output.read_text())
        ours.run("SET a b")
        self.eventually(lambda: '"set","a","b"' in output.read_text().lower())

    def test_the_stream_has_only_effects_in_order(self) -> None:
        ours = self.loomcache("repl-ping-replica-period 3600")
        ours.run("SADD set x y", "SREM set y")
        client, _ = self.psync(ours)
        ours.run("GET a", "DEL none", "MULTI", "RPUSH a 1", "RPUSH b 2", "EXEC",
                 "EVAL \"redis.call('rpush', 'c', 3)\" 0", f"EXPIREAT c {samples.FAR_MS}", "SPOP set", "RPUSH end 1")
        self.assertRegex("; ".join(iter(lambda: read_command(client), "rpush end 1")),
                         "^(select 0; )?multi; rpush a 1; rpush b 2; exec; rpush c 3;"
                         f" pexpireat c {samples.FAR_MS}000; (srem set x|del set)$")

    def test_a_message_follows_the_writes_before_it_and_notifications_stay_out(self) -> None:
        ours = self.loomcache("repl-ping-replica-period 3600", "appendfsync always", "notify-keyspace-events KEA",
                              "rename-command PUBLISH tell")
        self.connect(ours).call("PSUBSCRIBE", "*")
        client, _ = self.psync(ours)
        ours.run("MULTI", "RPUSH a 1", "tell news 1", "EXEC", "tell news 2")
        self.assertRegex("; ".join(iter(lambda: read_command(client), "tell news 2")),
                         "^(select 0; )?rpush a 1; tell news 1$")

    def test_psync_resumes_at_any_byte_and_only_within_the_stream(self) -> None:
        ours = self.loomcache("repl-ping-replica-period 3600")
        client, (_, replication_id, start) = self.psync(ours)
        ours.run("SELECT 1", "RPUSH a 1", "SELECT 0", "RPUSH a last")
        stream = b""
        while b"last" not in stream:
            stream += resp.encode(client.read())
        self.wait_info(ours, master_repl_offset=int(start) + len(stream))
        for skipped in range(len(stream) + 1):
            client, reply = self.psync(ours, replication_id, int(start) + skipped + 1)
            self.assertEqual((reply[0], client.file.read(len(stream) - skipped)), ("+CONTINUE", stream[skipped:]))
            client.close()
        for position in ((replication_id, int(start) + len(stream) + 2), (replication_id, -5), ("f" * 40, 1)):
            self.assertEqual(self.psync(ours, *position)[1][0], "+FULLRESYNC")

    def test_an_idle_stream_has_pings_and_a_silent_replica_times_out(self) -> None:
        ours = self.loomcache("repl-ping-replica-period 1")
        client, _ = self.psync(ours)
        self.eventually(lambda: read_command(client), "ping")
        ours.run("CONFIG SET repl-timeout 1")
        self.wait_info(ours, connected_slaves=0)

    def test_a_reader_that_stalls_in_the_transfer_is_disconnected(self) -> None:
        ours = self.loomcache("client-output-buffer-limit replica 2mb 0 0")
        samples.write_bulk(ours, 32, keys=512)
        client = self.connect(ours)
        client.send("PSYNC", "?", -1)
        self.assertRegex(read_line(client), "FULLRESYNC")
        self.wait_info(ours, connected_slaves=1)
        samples.write_bulk(ours, 8)
        self.wait_info(ours, connected_slaves=0)
        self.assertEqual(self.redis_with(self.download(ours)).call("DBSIZE"), 512)  # The file may exceed the limit.

    def test_invalid_requests_are_refused(self) -> None:
        ours = self.loomcache()
        for commands in (["PSYNC ? x"], ["REPLCONF unknown 1"], ["REPLCONF listening-port"], ["MULTI", "SYNC"],
                         ["EVAL \"return redis.call('sync')\" 0"]):
            with self.subTest(commands):
                self.refused("^ERR", ours, *commands)
        ours.run("CONFIG SET requirepass secret")
        self.refused("^NOAUTH", ours, "SYNC")


if __name__ == "__main__":
    main()
