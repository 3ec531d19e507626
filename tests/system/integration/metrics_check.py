"""Validates /metrics of a real server with python3-prometheus-client's parser, with the rules of the text format
(0.0.4) that the parser does not enforce, and with promtool's linter if it is installed.

  metrics_check.py --binary build/debug/loomcache
"""

import argparse
import http.client
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable

from prometheus_client.parser import text_string_to_metric_families

from loomtools import resp
from loomtools.deployment import Deployment
from loomtools.wait import wait_until

NAME = r"[a-zA-Z_:][a-zA-Z0-9_:]*"
LABEL = r'[a-zA-Z_][a-zA-Z0-9_]*="(?:[^"\\\n]|\\["\\n])*"'
SAMPLE = re.compile(rf"({NAME})(?:\{{({LABEL}(?:,{LABEL})*)\}})? (\S+)$")
NUMBER = re.compile(r"-?[0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?$")
WANTED = {
    "loomcache_info", "loomcache_ready", "process_cpu_seconds_total", "process_resident_memory_bytes",
    "loomcache_memory_dataset_bytes", "loomcache_clients_connected", "loomcache_commands_total",
    "loomcache_event_loop_busy_seconds_total", "loomcache_io_threads", "loomcache_io_threads_busy_seconds_total",
    "loomcache_keys", "loomcache_expired_keys_total", "loomcache_evicted_keys_total",
    "loomcache_command_duration_seconds", "loomcache_wal_sync_seconds", "loomcache_commit_wait_seconds",
    "loomcache_checkpoints_total", "loomcache_raft_term", "loomcache_raft_leader",
    "loomcache_raft_commit_index", "loomcache_raft_lag_entries", "loomcache_raft_elections_won_total",
    "loomcache_verify_mismatches_total", "loomcache_transactions_committed_total",
    "loomcache_transactions_oldest_lock_seconds",
}


def check_text(text):
    """Checks the format, and returns the values by name and labels."""
    assert text.endswith("\n")
    types, values, last_family, closed = {}, {}, None, set()
    helped = None
    for line in text.splitlines():
        if line.startswith("# HELP "):
            helped = line.split(" ")[2]
            assert helped not in types, f"begun twice: {line}"
            continue
        if line.startswith("# TYPE "):
            _, _, name, kind = line.split(" ")
            assert name == helped, f"no help just before: {line}"
            assert (kind == "counter") == name.endswith("_total"), line
            types[name] = kind
            continue
        match = SAMPLE.match(line)
        assert match, f"malformed: {line}"
        name, labels, value = match.groups()
        assert NUMBER.match(value), f"no number: {line}"
        family = next((name[: -len(suffix)] for suffix in ("_bucket", "_sum", "_count")
                       if name.endswith(suffix) and types.get(name[: -len(suffix)]) == "histogram"), name)
        assert family in types, f"without a type: {line}"
        if family != last_family:
            assert family not in closed, f"apart from its family: {line}"
            closed.add(last_family)
            last_family = family
        key = (name, labels)
        assert key not in values, f"twice: {line}"
        values[key] = float(value)
    check_histograms(types, values)
    return types, values


def check_histograms(types, values):
    series = {}
    for (name, labels), value in values.items():
        if name.endswith("_bucket"):
            rest, _, bound = (labels or "").rpartition('le="')
            series.setdefault((name[: -len("_bucket")], rest.rstrip(",")), []).append(
                (float(bound[:-1]), value))
    for (family, labels), buckets in series.items():
        assert types[family] == "histogram", family
        assert buckets == sorted(buckets), f"bounds out of order: {family}{labels}"
        counts = [count for _, count in buckets]
        assert counts == sorted(counts), f"not cumulative: {family}{labels}"
        assert buckets[-1][0] == float("inf"), f"no +Inf: {family}{labels}"
        assert values[(family + "_count", labels or None)] == counts[-1], f"{family}{labels}"
        assert (family + "_sum", labels or None) in values, f"{family}{labels}"


def scrape(port):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=10)
    connection.request("GET", "/metrics")
    answer = connection.getresponse()
    text = answer.read().decode("utf-8")
    assert answer.status == 200, answer.status
    assert answer.headers["Content-Type"] == "text/plain; version=0.0.4; charset=utf-8"
    return text


COMMANDS = [b"SET k v", b"GET k", b"GET none", b"INCR k", b"GET", b"SET gone x PX 1", b"NOSUCH"]
EVICTING = [b"CONFIG SET maxmemory-policy allkeys-random maxmemory 1"]


def scrape_when(port: int, holds: Callable[[str], bool], what: str) -> str:
    return wait_until(lambda: text if holds(text := scrape(port)) else None, 30, what)


def talk(port, commands):
    with resp.Connection(port) as client:
        for command in commands:
            client.send(*command.split())
            client.read_or_error()


def lint(text):
    promtool = shutil.which("promtool")
    if promtool:
        linted = subprocess.run([promtool, "check", "metrics"], input=text, text=True, capture_output=True)
        assert linted.returncode == 0, linted.stdout + linted.stderr
    return "no complaint" if promtool else "not installed"


CLUSTER_WANTED = {
    "loomcache_cluster_member", "loomcache_cluster_nodes_connected", "loomcache_lost_replicas",
    "loomcache_peer_connected", "loomcache_peer_sent_bytes_total", "loomcache_peer_queued_bytes",
    "loomcache_peer_phi", "loomcache_peer_suspected", "loomcache_peer_breaker_open",
    "loomcache_rebalance_partitions_moving",
}


def check_never_back(before, after):
    """Checks that counters and histograms never decrease."""
    types, earlier = check_text(before)
    _, later = check_text(after)
    for (name, labels), value in earlier.items():
        family = re.sub("_(bucket|sum|count)$", "", name)
        if types.get(name) == "counter" or types.get(family) == "histogram":
            assert later.get((name, labels), -1) >= value, f"went back: {name} {labels}"


def wait_connected(port, peers):
    scrape_when(port, lambda text: len(re.findall(r"\nloomcache_peer_connected{.*} 1\b", text)) == peers,
                f"connected to {peers} nodes")


def scrape_when_complete(port: int) -> str:
    """A node is ready with a majority, so it may not have reached the third node yet."""
    return scrape_when(port, lambda text: "\nloomcache_cluster_nodes_connected 3\n" in text, "connected to all nodes")


def check_cluster(binary):
    """Each of three nodes reports both peers, and each group once. Its traffic counters survive a lost link."""
    with Deployment(binary, view="redis-cluster", partitions=4, serves=["cluster", "http"], until="answering") as fleet:
        first, *_ = http_ports = fleet.ports_of("http")
        for node in fleet.servers:
            wait_until(node.passes_readiness, 60, "the node is ready")
        texts = [scrape_when_complete(http_port) for http_port in http_ports]
        fleet.servers[2].kill()
        wait_connected(first, 1)
        without = scrape(first)
        check_never_back(texts[0], without)
        fleet.servers[2].start()
        wait_connected(first, 2)
        check_never_back(without, scrape(first))
    for text in texts:
        types, values = check_text(text)
        list(text_string_to_metric_families(text))
        lint(text)
        assert not CLUSTER_WANTED - set(types), CLUSTER_WANTED - set(types)
        assert values[("loomcache_cluster_nodes_connected", None)] == 3
        for name in CLUSTER_WANTED:
            if name.startswith("loomcache_peer_"):
                assert sum(key[0] == name for key in values) == 2, name
        groups = {labels for name, labels in values if name == "loomcache_raft_term"}
        assert {f'partition="{i}"' for i in range(4)} <= groups, groups
    print(f"a cluster of 3: {len(types)} families, {len(values)} samples a node")


def check(binary):
    with Deployment(binary, ["--appendfsync", "always"], threads=1, serves=["http"], until="started") as fleet:
        [port], [http_port] = fleet.ports, fleet.ports_of("http")
        wait_until(fleet.servers[0].passes_readiness, 60, "the node is ready")  # A PING would count as a command.
        talk(port, COMMANDS)
        text = scrape(http_port)
        again = scrape(http_port)
        talk(port, EVICTING)
        busy = scrape_when(http_port, lambda page: "\nloomcache_evicted_keys_total 0\n" not in page, "an eviction")
        talk(port, [b"CONFIG RESETSTAT"])
        check_never_back(busy, scrape(http_port))
    types, values = check_text(text)
    families = {family.name: family for family in text_string_to_metric_families(text)}
    for name in WANTED:
        assert name in types, f"missing: {name}"
        assert re.sub("_total$", "", name) in families or name in families, f"not parsed: {name}"

    def value(name, labels=None):
        return values[(name, labels)]

    assert value("loomcache_command_duration_seconds_count", 'command="get"') == 2
    assert value("loomcache_commands_rejected_total", 'command="get"') == 1
    assert value("loomcache_commands_failed_total", 'command="incr"') == 1
    assert value("loomcache_commands_total") == 5  # Two of them did not run.
    assert value("loomcache_raft_leader", 'partition="0"') == 1
    assert value("loomcache_wal_sync_seconds_count") >= 2
    assert value("loomcache_commit_wait_seconds_count") >= 2
    assert value("loomcache_ready") == 1
    assert check_text(again)[0] == types
    check_never_back(text, again)
    print(f"{len(types)} families, {len(values)} samples; promtool: {lint(text)}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    binary = os.path.abspath(parser.parse_args().binary)
    check(binary)
    check_cluster(binary)
    if shutil.which("promtool") is None:
        print("skipped: the other checks passed, but there is no promtool; tools/setup installs it")
        return 77  # ctest's SKIP_RETURN_CODE.
    return 0


if __name__ == "__main__":
    sys.exit(main())
