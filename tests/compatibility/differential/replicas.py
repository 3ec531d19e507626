"""The campaign's check `replicas`: sends random calls to three nodes, and checks that all replicas end up equal.

The calls are valid and invalid, alone and in transactions, also on keys that expire soon. The nodes use different
encodings for collections, to expose any dependence on one. Between rounds, nodes are killed and recover from their
logs, from checkpoints, or after many writes from a peer's snapshot. CLUSTER VERIFY then compares the replicas,
and a follower must hide the expired data that it still holds.
"""

import collections
import time

from calls import Calls
from cluster import NODES, Cluster
from contents import READ, canonical, reading
from expired import TAG, ReplicaReads
from loomtools.campaign.run import Run
from replies import is_error
from syntax import read_commands
from wire import Connection, Lost, Silent, parse_all
from words import ANY_KEY, Key

TAGS = 12
BATCH = 40
ROUNDS_MIN = 6
REFUSED = (b"MOVED", b"CLUSTERDOWN", b"TRYAGAIN", b"EXECABORT")
SHORT_LIVED = """
set <k> <v> px <soon>
pexpire <k> <soon>
getex <k> px <soon>
hset <k> <m> <v>
pexpire <k> <soon> gt
sadd <k> <m> <m> <m> <m>
spop <k> 2
""".strip().splitlines()


class Sender:
    """Sends each call to the leader of its keys. After a lost connection, the call's outcome is unknown."""

    def __init__(self, cluster):
        self.cluster, self.clients, self.leader_of = cluster, {}, {}

    def send(self, tag, calls):
        """Sends the calls in one pipeline and returns how many were executed. Refused calls are not retried."""
        port = self.leader_of.get(tag, self.cluster.first_port)
        try:
            if port not in self.clients:
                self.clients[port] = Connection(port)
            client = self.clients[port]
            replies = parse_all(client.exchange(calls))
        except (OSError, Lost):
            self.clients.pop(port, None)
            self.leader_of[tag] = self.cluster.first_port + (port - self.cluster.first_port + 1) % NODES
            return 0
        for reply in replies:
            if is_error(reply) and reply[1].startswith(b"MOVED"):
                self.leader_of[tag] = int(reply[1].rsplit(b":", 1)[1])
        return sum(not is_error(reply) or not reply[1].startswith(REFUSED) for reply in replies)


class Batches:
    """Calls whose keys all carry one tag, so that they lie in one partition."""

    def __init__(self, seed, commands):
        self.calls = Calls(seed, commands)
        self.calls.builders += SHORT_LIVED
        self.random = self.calls.random

    def one(self, tag):
        words = self.calls.one()
        while self.calls.may_wait(words):
            words = self.calls.one()
        if self.random.random() < 0.1 and "eval" in self.calls.commands:
            words = self.calls.from_lua(words)
        return [f"{{t{tag}}}{word}" if isinstance(word, Key) else word for word in words]

    def batch(self, tag):
        calls = []
        while len(calls) < BATCH:
            chance = self.random.random()
            if chance < 0.05:
                calls += [["MULTI"], *(self.one(tag) for _ in range(self.random.randrange(6))), ["EXEC"]]
            elif chance < 0.002 + 0.05:
                calls.append(["FLUSHALL"])
            else:
                calls.append(self.one(tag))
        return calls


def verify(cluster):
    """Returns the number of partitions compared, and the lines of CLUSTER VERIFY that report a problem."""
    wrong, compared = [], 0
    for i in range(NODES):
        for _ in range(40):
            lines = [line.decode() for _, line in cluster.client(i).ask("CLUSTER", "VERIFY")[1]]
            if not any("error=" in line or "silent=" in line and "silent=0" not in line for line in lines):
                break
            time.sleep(0.5)  # A leader was handing over, or a node was still recovering.
        compared += sum(line.startswith("partition=") for line in lines)
        wrong += [line for line in lines if "differing=" in line and "differing=0" not in line
                  or "error=" in line or "silent=" in line and "silent=0" not in line]
    return compared, wrong


def show_differences(cluster):
    dumps = []
    for i in range(NODES):
        contents = {}
        client = cluster.client(i)
        client.ask("READONLY")
        for key in (f"{{t{tag}}}{name}" for tag in range(TAGS) for name in (*ANY_KEY, "flat")):
            _, kind = client.ask("TYPE", key)
            if kind in READ:
                value = canonical(kind, client.ask(*reading(kind, key)))
                contents[key] = (kind, value, client.ask("PEXPIRETIME", key))
        dumps.append(contents)
    for key in sorted(set().union(*dumps)):
        values = [contents.get(key) for contents in dumps]
        if any(value != values[0] for value in values):
            print(key, *values, sep="\n    ")


def disturb(cluster, sender, calls):
    """Kills a node, writes while it is down, and restarts it, so that it has to catch up."""
    kind = calls.random.choice(["nothing", "log", "log", "checkpoint", "snapshot", "all"])
    victims = range(NODES) if kind == "all" else [calls.random.randrange(NODES)]
    if kind == "nothing":
        return kind
    if kind == "checkpoint":
        for i in range(NODES):
            cluster.client(i).ask("BGSAVE")
    for i in victims:
        cluster.servers[i].kill()
    if kind != "all":
        for _ in range(20):
            tag = calls.random.randrange(TAGS)
            sender.send(tag, calls.batch(tag))
    if kind == "snapshot":
        # More than the tail of the log that is kept for slow followers.
        for n in range(24):
            for tag in range(TAGS):
                sender.send(tag, [["SET", f"{{t{tag}}}big{n % 4}", "x" * (512 << 10)]] * 2)
        for i in set(range(NODES)) - set(victims):
            cluster.client(i).ask("BGSAVE")
        time.sleep(1)
    for i in victims:
        cluster.servers[i].start()
    return kind


def seen_by_follower(cluster: Cluster, calls: Calls, reads: ReplicaReads) -> str | None:
    try:
        with cluster.client(0) as client:
            reply = client.ask("EXISTS", TAG)
        is_moved = is_error(reply) and reply[1].startswith(b"MOVED")
        leader = int(reply[1].rsplit(b":", 1)[1]) if is_moved else cluster.ports[0]
        return reads.difference(calls, leader, calls.random.choice([port for port in cluster.ports if port != leader]))
    except (Silent, TimeoutError) as error:
        return f"a wait has not ended: {error}"
    except (Lost, OSError):  # A leader that steps down closes the connections whose writes are in doubt.
        for node in cluster.servers:
            node.check_ended()
        return None


def check(run: Run) -> int:
    run.force_features()
    sent = done = compared = 0
    reads = ReplicaReads(is_cluster=True)
    kinds: collections.Counter[str] = collections.Counter()
    with Cluster(run.binary, run.settings) as cluster:
        cluster.wait_ready()
        sender = Sender(cluster)
        calls = Batches(run.seed, read_commands(Connection(cluster.first_port, 3)))
        for number in run.rounds(ROUNDS_MIN):
            for _ in range(100):
                tag = calls.random.randrange(TAGS)
                batch = calls.batch(tag)
                sent += len(batch)
                done += sender.send(tag, batch)
            kind = disturb(cluster, sender, calls)
            kinds[kind] += 1
            cluster.wait_ready()
            more, wrong = verify(cluster)
            compared += more
            if wrong:
                print(f"after round {number} ({kind}):", *wrong, sep="\n")
                show_differences(cluster)
                return 1
            if seen := seen_by_follower(cluster, Calls(f"{run.seed}/{number}", calls.calls.commands), reads):
                print(f"after round {number}, on a follower: {seen}")
                return 1
        snapshots = sum(node.log().count("receives a snapshot") for node in cluster.servers)
    print(f"rounds {dict(kinds)}, calls {sent}, done {done}, snapshots {snapshots},"
          f" partitions compared {compared}, reads of expired data compared {reads.compared}, differing 0")
    return 0
