"""Runs newer_commands.txt on Redis and Valkey: next to us, as our master, as our replica, and into an AOF."""

import pathlib
import re
import shutil
from typing import Any

from loomtools import case, dataset, interop, resp
from loomtools.interop import Node


def paragraphs() -> list[tuple[set[str], list[str]]]:
    """Returns the tags and the commands of each paragraph."""
    texts = pathlib.Path(__file__).with_name("newer_commands.txt").read_text().split("\n\n")[1:]
    return [(set(tags.split()), ";".join(lines).split(";")) for tags, *lines in map(str.splitlines, texts)]


def known_to(peer: Node) -> list[tuple[set[str], list[str]]]:
    info = peer.info()
    name, tag, needed = ("valkey", "valkey9", [9, 1]) if "valkey_version" in info else ("redis", "redis8", [8, 8])
    recent = list(map(int, info[f"{name}_version"].split("."))) >= needed
    return [(tags, commands) for tags, commands in paragraphs() if "any" in tags or (recent and tag in tags)]


def reply(node: Node, command: str) -> Any:
    try:
        return node.run(command)[0]
    except resp.ReplyError as error:
        return f"-{error}"


def has_deadlines(node: Node) -> bool:
    return bool(node.call("COMMAND", "INFO", "hsetex")[0])


def contents(node: Node, peer: Node) -> dataset.Dataset:
    """Returns the data that `peer` can report too, including the deadlines of hash fields."""
    data: dataset.Dataset = node.data(redis6=peer.is_redis6)
    del data[dataset.DIGEST]  # Redis and Valkey hash field deadlines differently.
    for (_, key), (kind, _, value) in data.items():
        if kind == "hash" and has_deadlines(peer):
            value.append(node.call("HPEXPIRETIME", key, "FIELDS", len(value), *dict(value)))
        for group in value[b"groups"] if kind == "stream" else []:
            group["consumers"] = list(filter(None, group["consumers"]))  # The empty name owns released entries here.
    return data


class NewerMasters(interop.Case):
    def assert_same(self, ours: Node, peer: Node) -> None:
        self.assertEqual(dataset.differences(contents(peer, peer), contents(ours, peer)), {})

    def follow(self, master: Node, replica: Node) -> None:
        replica.run(interop.replicaof(master))
        self.wait_info(replica, master_link_status="up")

    def replicate(self, master: Node, replica: Node, commands: list[str]) -> None:
        for command in commands:
            reply(master, command)
        mark = repr(commands).encode()
        master.call("SET", "mark", mark)
        self.eventually(lambda: replica.call("GET", "mark"), mark)
        errors = re.findall(".*(?:== CRITICAL ==|cannot apply).*", replica.log())
        if not has_deadlines(replica):
            errors = [error for error in errors if not re.search("unknown command '(hpexpireat|hpersist)'", error)]
        if not replica.call("COMMAND", "INFO", "xidmprecord")[0]:
            errors = [error for error in errors if not re.search("unknown command '(xidmprecord|xcfgset)'", error)]
        self.assertEqual(errors, [])
        self.assertEqual(master.info()["sync_full"], "1")

    def test_clients_get_the_same_replies_and_data(self) -> None:
        ours = self.loomcache()
        for program in interop.PEERS:
            peer = self.redis(peer=program)
            for tags, commands in known_to(peer):
                for command in [] if "master" in tags else ["flushall", *commands]:
                    with self.subTest(peer=program, command=command):
                        self.assertEqual(reply(ours, command), reply(peer, command))
                        self.assert_same(ours, peer)

    def test_the_same_commands_fail_a_watch(self) -> None:
        ours = self.loomcache()
        for program in interop.PEERS:
            peer = self.redis(peer=program)
            watchers = [self.connect(ours), self.connect(peer)]
            for tags, commands in known_to(peer):
                for command in [] if "master" in tags else ["flushall", *commands]:
                    keys, outcomes = peer.call("KEYS", "*"), []
                    for node, watcher in zip((ours, peer), watchers):
                        watcher.call("WATCH", "none", *keys)
                        reply(node, command)
                        outcomes.append(dataset.pipeline(watcher, [["MULTI"], ["PING"], ["EXEC"]])[-1])
                    with self.subTest(peer=program, command=command):
                        self.assertEqual(*outcomes)

    def test_waitaof_on_a_master_counts_a_replica_with_a_log(self) -> None:
        capable = [peer for peer in (self.redis(peer=program) for program in interop.PEERS)
                   if peer.call("COMMAND", "INFO", "waitaof")[0]]
        if not capable:
            self.skipTest("no peer has WAITAOF")
        for peer in capable:
            for settings in (["appendfsync always"], ["appendfsync everysec"], ["appendonly no"]):
                self.follow(peer, self.loomcache(*settings))
            self.assertEqual(peer.run("SET a 1", "WAIT 3 0", "WAITAOF 0 2 0", "WAITAOF 0 3 1")[1:], [3, [0, 2], [0, 2]])

    def test_the_stream_of_a_master_applies(self) -> None:
        for program in interop.PEERS:
            ours, peer = self.loomcache(), self.redis(peer=program)
            self.follow(peer, ours)
            for _, commands in known_to(peer):
                with self.subTest(peer=program, first=commands[0]):
                    self.replicate(peer, ours, ["flushall", *commands])
                    self.assert_same(ours, peer)

    def test_append_only_files_load_before_and_after_a_rewrite(self) -> None:
        for program in interop.PEERS:
            peer = self.redis("appendonly yes", "appendfsync always", "aof-use-rdb-preamble no", peer=program)
            for _, commands in known_to(peer):
                for steps in ["flushall", *commands], ["bgrewriteaof"]:
                    for command in steps:
                        reply(peer, command)
                    self.wait_info(peer, aof_rewrite_in_progress=0, aof_rewrite_scheduled=0)
                    with self.subTest(peer=program, first=commands[0], after=steps[-1]):
                        folder = shutil.copytree(peer.path, self.folder(), dirs_exist_ok=True)
                        ours = self.loomcache("appendonly yes", folder=folder)
                        self.assert_same(ours, peer)
                        ours.kill()

    def test_replicas_apply_our_effects(self) -> None:
        for program in interop.targets():
            ours, peer = self.loomcache(), self.redis("stream-node-max-entries 2", peer=program)
            self.follow(ours, peer)
            below_deleted = ["xadd s 5 f v", "xdel s 5", "xsetid s 1", "xadd s 2 f v"]
            for _, commands in [*paragraphs(), ({"any"}, below_deleted)]:
                with self.subTest(peer=program, first=commands[0]):
                    self.replicate(ours, peer, ["flushall", *commands])
                    self.assert_same(ours, peer)

    def test_producers_travel_to_and_from_redis(self) -> None:
        adds = ("XADD s IDMP p m * f v", "XADD s IDMPAUTO p * a b c d")
        capable = [each for each in interop.PEERS if self.redis(peer=each).call("COMMAND", "INFO", "xidmprecord")[0]]
        if not capable:
            self.skipTest("no peer has producers of streams")
        for program in capable:
            for source, replica in (self.loomcache(), self.redis(peer=program)), (self.redis(peer=program),
                                                                                  self.loomcache()):
                ids = source.run("XADD s 1 f v", "XCFGSET s IDMP-DURATION 9000", adds[0])[2:]  # Goes by file.
                self.follow(source, replica)
                self.replicate(source, replica, [adds[1]])
                ids += source.run(adds[1])
                replica.run("REPLICAOF NO ONE")
                self.assertEqual(replica.run(*adds), ids)
                replica.call("RESTORE", "s", 0, source.call("DUMP", "s"), "REPLACE")
                self.assertEqual(replica.run(*adds), ids)

    def test_producers_survive_a_restart_and_only_live_ones_raise_the_file_version(self) -> None:
        ours, add = self.loomcache("appendonly yes", "appendfsync always"), "XADD s IDMP p m * f v"
        ours.run("XADD old 1 f v", "XIDMPRECORD old p m 1", "SAVE")
        self.assertEqual((ours.path / "dump.rdb").read_bytes()[:9], b"REDIS0010")
        added = ours.run("XADD s 1 f v", "XCFGSET s IDMP-DURATION 9000", add)[2:]
        for _ in "from the log", "from a checkpoint":
            ours.crash_and_restart()
            self.assertEqual(ours.run(add), added)
            ours.run("SAVE")
        self.assertEqual((ours.path / "dump.rdb").read_bytes()[:9], b"REDIS0013")

    def test_replicas_restore_the_payloads_of_all_peers(self) -> None:
        sources = [self.redis(peer=program) for program in interop.PEERS]
        for source in sources:
            source.run("sadd set a b", "xadd stream 1 f v", "hset hash a 1 b 2")
            reply(source, "hexpire hash 1000 fields 1 a")
        for program in interop.targets():
            ours, peer = self.loomcache(), self.redis(peer=program)
            self.follow(ours, peer)
            for source in sources:
                for key in ["set", "stream"] + (["hash"] if has_deadlines(peer) else []):
                    ours.call("RESTORE", f"{key}{source.port}", 1_000_000, source.call("DUMP", key))
            self.replicate(ours, peer, [])
            self.assert_same(ours, peer)


if __name__ == "__main__":
    case.main()
