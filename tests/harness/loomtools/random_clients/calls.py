"""Generates a random client's calls: for every data type, for its session, and for the server."""

import pathlib
import random
import sys
from typing import Any

from ..server import ROOT

sys.path.insert(0, str(pathlib.Path(ROOT) / "tests/compatibility/differential"))
import syntax  # noqa: E402
from calls import Calls  # noqa: E402
from wire import Connection  # noqa: E402
from words import Key, Words  # noqa: E402

USERS = ("guest1", "guest2", "guest3")
PASSWORD = "secret"
DATABASES = 4
LARGE_BYTES = (20_000, 300_000, 3_000_000)

# One pattern per call, as in tests/compatibility/differential: a|b is a choice, ?x is optional, <x> is generated.
SESSION = """
multi
multi
multi
exec
exec
exec
discard
watch <k> <k>
unwatch
select 0|1|2|3|99
client reply on|off|skip
client pause 1|20|100 ?write|all
client unpause
client kill id <client>
client kill id <client> skipme yes|no
client kill user <user>
client kill user <user> skipme no
client list
client info
client id
client tracking on|off
client tracking on bcast ?prefix ?str
client tracking on optin|optout|noloop
client tracking on redirect <client>
client caching yes|no
client trackinginfo
client unblock <client> ?timeout|error
client no-evict on|off
client setname joe|ann
hello 2|3
hello 2|3 auth <user> secret|wrong setname joe
auth <user> secret
auth <user> wrong
reset
quit
monitor
subscribe news|chat ?other
psubscribe n*|*|c?at
ssubscribe news|chat
unsubscribe ?news|chat
punsubscribe ?n*
sunsubscribe ?news|chat
publish news|chat <v>
publish news|chat <large>
spublish news|chat <v>
pubsub channels|numpat|shardchannels
wait 0|1|2 1|50
readonly
readwrite
asking
""".strip().splitlines()
SCRIPTS = """
eval <script> 1 <k> <v>
eval <script> 1 <k> <v>
eval_ro <script> 1 <k> <v>
evalsha <sha> 1 <k> <v>
script load <script>
script exists <sha>
script flush ?async|sync
script kill
function load ?replace <library>
function load replace <library>
function delete lib1|lib2
function flush ?async|sync
function list ?withcode
function stats
function dump
function kill
fcall f1 1 <k>
fcall f1 1 <k>
fcall_ro f2 1 <k>
""".strip().splitlines()
BLOCKING = """
blpop <k> <k> 0|0.01|0.3
brpop <k> 0.01|0.3
blmove <k> <k> left|right left|right 0|0.01|0.3
blmpop 0.01|0.3 2 <k> <k> left|right
bzpopmin <k> 0|0.01|0.3
bzmpop 0.01|0.3 1 <k> min|max
xread block 1|300 streams <k> $
xreadgroup group group ann block 1|300 streams <k> >
rpush <k> <v> <v>
zadd <k> 1 a 2 b
""".strip().splitlines()
LARGE = """
set large1|large2|large3 <large>
get large1|large2|large3
get large1|large2|large3
mget large1 large2 large3 large1
getrange large1|large2 0 -1
rpush largelist <large> <large>
lrange largelist 0 -1
del largelist
echo <large>
eval return\\x20string.rep('x',3000000) 0
keys *
command docs
""".strip().splitlines()
SERVER = """
info ?everything|clients|keyspace|commandstats
config get *
config resetstat
config set hz 1|10|100
config set appendfsync always|everysec|no
config set save ""|1\\x201
config set slowlog-log-slower-than 0|-1|10000
config set slowlog-max-len 0|1|128
config set latency-monitor-threshold 0|1
config set latency-tracking yes|no
config set tracking-table-max-keys 0|1|10|1000000
config set notify-keyspace-events KEA|Kg|""
config set maxmemory-clients 0|2mb|50%
config set client-output-buffer-limit normal\\x201mb\\x200\\x200|normal\\x200\\x200\\x200|pubsub\\x2032kb\\x200\\x200
config set client-query-buffer-limit 1mb|1gb
config set proto-max-bulk-len 1mb|512mb
config set hash-max-listpack-entries 0|1|512
config set list-max-listpack-size -2|1
config set set-max-intset-entries 0|512
config set active-expire-effort 1|10
config set checkpoint-wal-size 1mb|256mb
config set read-consistency lease|readindex
config set cluster-view forwarding|redis-cluster
config set foo bar
slowlog get|len|reset
latency latest|reset|doctor
memory stats|doctor|purge
dbsize
lastsave
bgsave
save
swapdb 1 2|3
acl whoami|list|log
acl setuser <user> on|off >secret
acl setuser <user> on >secret ~* &* +@all
acl setuser <user> resetkeys ~str* -@dangerous|+@all
acl setuser <user> resetchannels|allchannels
acl deluser <user>
cluster info|nodes|slots|shards
sentinel master|replicas|failover mymaster
command count
time
""".strip().splitlines()
KINDS = (SESSION, SCRIPTS, BLOCKING, LARGE, SERVER)
KIND_WEIGHTS = (40, 10, 8, 4, 10)

SCRIPT_TEXTS = (
    "return redis.call('get', KEYS[1])",
    "return redis.call('set', KEYS[1], ARGV[1])",
    "for i = 1, 1000 do redis.call('rpush', KEYS[1], i) end return redis.call('lrange', KEYS[1], 0, -1)",
    "redis.call('publish', 'news', ARGV[1]) return redis.pcall('incr', KEYS[1])",
    "redis.setresp(3) return {map = {a = 1}, double = 1}",
    "redis.call('del', KEYS[1]) return redis.error_reply('ERR as asked')",
    "local t = {} for i = 1, 100000 do t[i] = i end return #t",
    "return redis.call('nosuch')",
    "this is no Lua",
)
SHAS = ("a" * 40, "4e6d8fc8bb01276962cce5371fa795a7763657ae")  # An unknown digest, and that of the first script.


def read_commands(port: int) -> dict[str, Any]:
    """Returns the server's commands by name."""
    return syntax.read_commands(Connection(port, 3))


class RandomWords(Words):
    """Also names clients, users, scripts and large values."""

    def __init__(self, clients: list[int]) -> None:
        super().__init__(0)
        self.clients = clients

    def word(self, kind: str) -> str:
        choose = self.random.choice
        if kind == "client":
            return str(choose(self.clients[-20:] or [0]))
        if kind == "user":
            return choose(USERS)
        if kind == "script":
            return choose(SCRIPT_TEXTS)
        if kind == "sha":
            return choose(SHAS)
        if kind == "large":
            return "x" * choose(LARGE_BYTES)
        return super().word(kind)


class RandomCalls(Calls):
    """Generates one client's calls. `clients` holds the ids of the connections that may be killed."""

    def __init__(self, commands: dict[str, Any], clients: list[int], tags: int) -> None:
        super().__init__(0, commands, words=RandomWords(clients))
        self.tags = tags  # The number of hash tags, which keep a call's keys in one partition; 0 for none.

    def seed(self, seed: str) -> random.Random:
        """Resets the generator, so that equal seeds produce equal calls."""
        self.words.newest = 1
        self.random.seed(seed)
        return self.random

    def next(self) -> list[str]:
        if self.random.random() < 0.5:
            words = self.one()
        else:
            (kind,) = self.random.choices(KINDS, KIND_WEIGHTS)
            words = self.from_pattern(self.random.choice(kind))
        if self.tags and self.random.random() < 0.95:
            tag = self.random.randrange(self.tags)
            words = [f"{{t{tag}}}{word}" if isinstance(word, Key) else word for word in words]
        return words

    def may_wait_forever(self, words: list[str]) -> bool:
        return self.may_wait(words) and "0" in words
