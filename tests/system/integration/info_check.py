"""Checks that INFO has every field of redis-server 7.0, with the same type and a correct value."""

import argparse
import base64
import http.client
import os
import re
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from info_fields import READ_BY
from loomtools import resp
from loomtools.deployment import Deployment
from loomtools.ports import free_ports
from loomtools.reference import is_comparable
from loomtools.resp import Connection
from loomtools.wait import wait_until

Info = dict[str, str]
PATIENCE_S = 60
KINDS = {"integer": r"-?\d+", "fraction": r"-?\d+\.\d+", "percentage": r"\d+\.\d+%", "size": r"\d+(\.\d+)?[BKMGTP]"}


def kind_of(value: str) -> str:
    return next((kind for kind, pattern in KINDS.items() if re.fullmatch(pattern, value)), "word")


def info(connection: Connection) -> Info:
    return resp.parse_info(connection.call("INFO", "everything"))


def wait(what: str, holds: Callable[[], object]) -> None:
    wait_until(holds, PATIENCE_S, what)


@contextmanager
def started(binary: str, *arguments: str) -> Iterator[int]:
    """Starts a server and yields its port. The server must shut down cleanly."""
    with Deployment(binary, arguments) as fleet:
        yield fleet.first_port


def use(connection: Connection) -> None:
    """Runs commands, because some fields have a different form on an idle server."""
    connection.call("SET", "k", "v")
    connection.call("EVAL", "return 1", "0")
    before = int(info(connection)["rdb_saves"])
    connection.call("BGSAVE")
    wait("no BGSAVE", lambda: int(info(connection)["rdb_saves"]) > before
         and info(connection)["rdb_bgsave_in_progress"] == "0")


def check_fields(binary: str, appendonly: str) -> None:
    arguments = ["--appendonly", appendonly]
    with started("redis-server", *arguments) as reference, started(binary, *arguments) as port, \
            Connection(reference) as theirs, Connection(port) as ours:
        for state in ("idle", "used"):
            wanted, found = info(theirs), info(ours)
            fields = {name for name in wanted if not name.startswith(("cmdstat_", "latency_", "db", "errorstat_"))}
            assert not fields - set(found), f"missing with appendonly {appendonly}: {sorted(fields - set(found))}"
            other = {name: (wanted[name], found[name]) for name in fields
                     if kind_of(wanted[name]) != kind_of(found[name])}
            assert not other, f"of another kind, {state}: {other}"
            use(theirs)
            use(ours)
        for tool, names in READ_BY.items():
            missing = {name for name in names.split() if name not in found and not (
                name.startswith("aof_") and appendonly == "no")}
            assert not missing, f"{tool} reads {sorted(missing)}"
    print(f"appendonly {appendonly}: {len(fields)} fields")


def check_values(binary: str) -> None:
    with started(binary, "--appendonly", "yes", "--save", "") as port, Connection(port) as client, \
            Connection(port) as other, Connection(port) as waiting:
        def number(name: str) -> float:
            return float(info(client)[name].rstrip("%"))

        assert number("rdb_last_bgsave_time_sec") == -1 and number("rdb_current_bgsave_time_sec") == -1
        assert number("used_memory_lua") == 0 and number("used_memory_scripts_eval") == 0
        client.call("EVAL", "return 1", "0")
        assert number("used_memory_lua") > 10_000 and number("used_memory_scripts_eval") >= len("return 1")
        size = number("aof_current_size")
        client.call("SET", "large", "x" * 100_000)
        assert 100_000 <= number("aof_current_size") - size < 110_000
        client.call("GET", "large")
        client.call("GET", "none")
        client.call("GET", "none")
        assert (number("keyspace_hits"), number("keyspace_misses")) == (1, 2)
        reads = number("total_reads_processed")
        assert number("total_reads_processed") == reads + 1
        client.call("BGSAVE")
        wait("no BGSAVE", lambda: number("rdb_last_bgsave_time_sec") >= 0)
        wait("the log was not released", lambda: number("aof_current_size") < 100_000)

        assert other.call("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "a", "PREFIX", "b") == "OK"
        assert number("tracking_total_prefixes") == 2
        waiting.send("BLPOP", "list", "0")
        wait("nobody waits", lambda: number("blocked_clients") == 1)
        assert number("clients_in_timeout_table") == 0
        client.call("RPUSH", "list", "x")
        waiting.read()
        waiting.send("BLPOP", "list", "1000")
        wait("nobody waits", lambda: number("clients_in_timeout_table") == 1)

        client.call("CONFIG", "SET", "maxmemory", "1")
        wait("it has enough memory", lambda: number("current_eviction_exceeded_time") > 0)
        client.call("CONFIG", "SET", "maxmemory", "0")
        wait("it has not enough memory", lambda: number("current_eviction_exceeded_time") == 0)
        assert number("total_eviction_exceeded_time") > 0
        freed = number("lazyfreed_objects")
        client.call("FLUSHALL")
        wait("nothing is freed", lambda: number("lazyfreed_objects") == freed + 1)
        client.call("CONFIG", "RESETSTAT")
        wait("statistics are not reset", lambda: number("keyspace_misses") == 0)
        assert number("total_eviction_exceeded_time") == 0
        # The kernel estimates the split into user and system time for each on its own. Only the sums are exact.
        thread, process = info(client), info(client)
        assert (0 < float(thread["used_cpu_user_main_thread"]) + float(thread["used_cpu_sys_main_thread"])
                <= float(process["used_cpu_user"]) + float(process["used_cpu_sys"]))
    print("values agree with what was done")


def check_newer_values(binary: str) -> None:
    """The fields that Redis 7.2 and 7.4 have added."""
    with started(binary, "--appendonly", "yes", "--appendfsync", "no") as port, \
            Connection(port) as client, Connection(port) as listener, Connection(port) as waiting:
        def numbers(names: str) -> list[int]:
            shown = info(client)
            return [int(shown[name]) for name in names.split()]

        assert info(client)["listener0"].endswith(f",port={port}")
        listener.call("SUBSCRIBE", "news")
        client.call("WATCH", "a", "b")
        waiting.call("WATCH", "b")
        assert numbers("pubsub_clients watching_clients total_watched_keys") == [1, 2, 2]
        client.call("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM")
        waiting.send("XREADGROUP", "GROUP", "group", "one", "BLOCK", "0", "STREAMS", "stream", ">")
        wait("nobody waits", lambda: numbers("total_blocking_keys total_blocking_keys_on_nokey") == [1, 1])

        client.call("HSET", "hash", "a", "1", "b", "2", "c", "3")
        client.call("HEXPIRE", "hash", "1000", "FIELDS", "1", "c")
        client.call("HPEXPIRE", "hash", "1", "FIELDS", "2", "a", "b")
        wait("no field expires", lambda: numbers("expired_subkeys") == [2])
        assert info(client)["db0"].endswith(",subexpiry=1")

        client.send("AUTH", "nobody", "wrong")
        client.read_or_error()
        assert numbers("acl_access_denied_auth acl_access_denied_key") == [1, 0]
        client.call("CONFIG", "SET", "client-output-buffer-limit", "pubsub 1000 0 0")
        client.call("PUBLISH", "news", "x" * 30_000_000)  # More than a socket takes.
        wait("no subscriber is closed", lambda: numbers("client_output_buffer_limit_disconnections") == [1])
        assert min(numbers("eventloop_cycles eventloop_duration_sum eventloop_duration_cmd_sum")) > 0
        client.call("CONFIG", "RESETSTAT")
        wait("statistics are not reset", lambda: numbers("expired_subkeys acl_access_denied_auth") == [0, 0])
    print("newer values agree with what was done")


def check_background(binary: str, threads: str) -> None:
    """Each kind of background work counts under its own name."""
    arguments = ("--save", "", "--activedefrag", "no", "--threads", threads)
    with started(binary, *arguments) as port, Connection(port) as client:
        def number(name: str) -> int:
            return int(info(client)[name])

        def counted() -> set[str]:
            """Indexing is left out, because it looks for work in every tick."""
            tasks = "expiry defrag checkpoints digests census queries tags moves".split()
            return {task for task in tasks if number(f"background_{task}_usec") > 0}

        for i in range(200):
            client.call("HSET", f"doc:{i}", "n", i)
            client.call("CACHE.TAG", f"doc:{i}", "t")
        assert not counted()
        client.call("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC")
        wait("no index is built", lambda: client.call("FT.SEARCH", "i", "*", "NOCONTENT")[0] == 200)
        assert counted() == {"queries"} and number("background_indexing_usec") > 0
        client.call("SAVE")
        assert counted() == {"queries", "checkpoints"}
        assert client.call("CACHE.INVALIDATE", "t") == 200
        assert counted() == {"queries", "checkpoints", "tags"}
        for i in range(200):
            client.call("SET", i, "v", "PX", 10)
        wait("no key expires", lambda: number("expired_keys") == 200)
        assert counted() == {"queries", "checkpoints", "tags", "expiry"}
        assert number("expire_cycle_cpu_milliseconds") == number("background_expiry_usec") // 1000
        assert number("background_slices") >= 4 and number("background_longest_slice_usec") > 0
        client.call("CONFIG", "RESETSTAT")
        wait("statistics are not reset", lambda: not counted())
    print(f"threads {threads}: background work is counted by task")


def check_full_cache(binary: str) -> None:
    """A cache that evicts as fast as it is written to does not count as being over its limit."""
    with started(binary, "--save", "", "--maxmemory", "2mb", "--maxmemory-policy", "allkeys-lru") as port:
        with Connection(port) as client:
            for i in range(300):
                client.call("SET", i, os.urandom(10_000))
            excesses = []
            for i in range(300, 500):
                client.call("SET", i, os.urandom(10_000))
                client.call("BLPOP", "absent", 0.003)  # Lets ticks happen between the writes.
                excesses.append(info(client)["current_eviction_exceeded_time"] != "0")
            assert int(info(client)["evicted_keys"]) > 200 and sum(excesses) < len(excesses) / 2, excesses
    print("a full cache is not over its limit")


def check_waitaof(binary: str) -> None:
    """Only a replica with a log counts."""
    with started(binary, "--appendonly", "yes", "--appendfsync", "no") as port, Connection(port) as client:
        client.call("SET", "k", "1")
        assert client.call("WAITAOF", "1", "0", "0") == [1, 0]
        follow = ["--replicaof", "127.0.0.1", str(port), "--appendfsync", "always", "--appendonly"]
        client.call("CONFIG", "SET", "repl-diskless-sync-delay", "0")
        with started(binary, *follow, "yes"), started(binary, *follow, "no"):
            client.socket.settimeout(PATIENCE_S)
            assert client.call("WAIT", "2", "0") == 2
            client.call("SET", "k", "2")
            assert client.call("WAITAOF", "1", "1", "0") == [1, 1]
            assert client.call("WAITAOF", "0", "2", "100")[1] <= 1
    print("WAITAOF counts the replicas that have synced")


def ask_http(port: int, method: str, key: str, body: bytes | None = None) -> tuple[int, str]:
    """As the user alice."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
    headers = {"Authorization": "Basic " + base64.b64encode(b"alice:secret").decode()}
    connection.request(method, f"/v1/keys/{key}", body, headers)
    answer = connection.getresponse()
    return answer.status, answer.read().decode()


def check_http_users(binary: str) -> None:
    """Internal HTTP commands must not appear as client commands, and must use the names that ACL rules know."""
    http_port = free_ports(1)
    arguments = ["--http-port", str(http_port), "--http-data", "yes", "--slowlog-log-slower-than", "0",
                 "--rename-command", "AUTH", "other"]
    with started(binary, *arguments) as port, Connection(port) as client:
        client.call("ACL", "SETUSER", "alice", "on", ">secret", "~*", "+get")
        client.call("SET", "k", "v")
        assert ask_http(http_port, "GET", "k") == (200, "v")
        status, reason = ask_http(http_port, "PUT", "k", b"x")
        assert status == 403 and "run the 'set' command" in reason, reason
        assert b"set" in client.call("ACL", "LOG")[0], "ACL LOG does not name the command"
        shown = {word.lower() for entry in client.call("SLOWLOG", "GET", "-1") for word in entry[3]}
        assert b"set" in shown and not {b"auth", b"http.auth", b"http.get"} & shown, shown
        counted = info(client).keys() - {"acl_access_denied_auth"}
        assert "cmdstat_set" in counted and not [name for name in counted if "auth" in name], counted
    print("users of HTTP leave no commands behind")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    binary = os.path.abspath(parser.parse_args().binary)
    if is_comparable():
        for appendonly in ("no", "yes"):
            check_fields(binary, appendonly)
    check_values(binary)
    check_newer_values(binary)
    for threads in ("1", "2"):
        check_background(binary, threads)
    check_full_cache(binary)
    check_waitaof(binary)
    check_http_users(binary)
    return 0


if __name__ == "__main__":
    sys.exit(main())
