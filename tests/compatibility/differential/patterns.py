"""Patterns for valid and invalid calls that cannot be derived from COMMAND DOCS. Add new ones here."""

import random

# One pattern a line. Words in angle brackets are generated, see Generator.word; "a|b" is a choice, "?x"
# comes in half of the calls, "+x" one to four times.
PATTERNS = """
set <k> <v> ?nx|xx ?get ?ex <far>|px <farms>|keepttl|pxat <farat>
set <k> <v> <setopt> <setopt> <setopt>
set <k> <i>
get <k>
getset <k> <v>
getdel <k>
getex <k> ?persist|ex <far>|px <farms>|pxat <farat>|exat <ttlsec>
setnx <k> <v>
setex <k> <ttlsec> <v>
psetex <k> <ttlsec> <v>
mset <k> <v> <k> <v> ?<k>
msetnx <k> <v> <k> <v> ?<k>
mget +<k>
append <k> <v>
strlen <k>
incr <k>
decr <k>
incrby <k> <n>
decrby <k> <n>
incrbyfloat <k> <f>
getrange <k> <n> <n>
substr <k> <i> <i>
setrange <k> <i> <v>
setrange <k> <n> <w>
del +<k>
unlink +<k>
exists +<k>
touch +<k>
type <k>
rename <k> <k>
renamenx <k> <k>
copy <k> <k> ?replace ?db ?<i>
object encoding <k>
object freq <k>
object idletime <k>
object help
memory usage none ?samples ?<n>
memory help|foo
slowlog help|foo
slowlog get <v>
latency help|foo
latency history|graph foo
latency reset foo
latency histogram foo
lolwut
object <v> <k>
expire <k> <past>|<far> ?nx|xx|gt|lt|foo ?nx|xx|gt|lt
pexpire <k> <past>|<farms> ?nx|xx|gt|lt
expireat <k> <past>|<farat> ?nx|xx|gt|lt
pexpireat <k> <past>|<farat> ?nx|xx|gt|lt
ttl <k>
pttl <k>
expiretime <k>
pexpiretime <k>
persist <k>
keys *|k*|[ab]*|k?y1
dbsize
randomkey
scan 0 ?count ?<big> ?match ?k* ?type ?string|hash|foo
scan foo
scan 1x
flushdb foo
flushall foo bar
hset <k> <m> <v> <m> <v> ?<m>
hmset <k> <m> <v> ?<m>
hsetnx <k> <m> <v>
hset <k> <m> <n>
hget <k> <m>
hmget <k> +<m>
hgetall <k>
hkeys <k>
hvals <k>
hlen <k>
hdel <k> +<m>
hexists <k> <m>
hstrlen <k> <m>
hincrby <k> <m> <n>
hincrbyfloat <k> <m> <f>
hscan <k> 0 ?count ?<big> ?match ?*|a*
hrandfield <k> ?<i>|<count> ?withvalues|foo
lpush <k> +<v>
rpush <k> +<v>
rpush <k> <v> <v> <v> <v> <v>
lpushx <k> +<v>
rpushx <k> +<v>
lpop <k> ?<i>|<n>
rpop <k> ?<i>|<n>
lpop <k> <i> <i>
llen <k>
lrange <k> <n> <n>
lrange <k> 0 -1
lindex <k> <n>
lset <k> <n> <v>
linsert <k> before|after|foo <v> <v>
lrem <k> <n> <v>
ltrim <k> <i> <i>
lpos <k> <v> ?rank ?<n> ?count ?<n> ?maxlen ?<n>
lpos <k> <v> rank <i> count <i>
lpos <k> <v> count 0 maxlen <i>
rpoplpush <k> <k>
lmove <k> <k> left|right|foo left|right
sadd <k> +<m>
sadd <k> +<i>
srem <k> +<m>
sismember <k> <m>
smismember <k> +<m>
scard <k>
smembers <k>
spop <k> ?<i>|<n> ?<i>
srandmember <k> ?<i>|<count> ?<i>
sscan <k> 0 ?count ?<big> ?match ?*|a*
smove <k> <k> <m>
sinter +<k>
sunion +<k>
sdiff +<k>
sinterstore <k> +<k>
sunionstore <k> +<k>
sdiffstore <k> +<k>
sintercard <i> +<k> ?limit ?<n>
sintercard 2 <k> <k> ?limit ?<i>
zadd <k> <s> <m> <s> <m> ?<s>
zadd <k> ?nx|xx ?gt|lt ?ch ?incr <s> <m>
zadd <k> ?nx|xx ?gt|lt ?ch <s> <m> <s> <m>
zincrby <k> <s> <m>
zrem <k> +<m>
zscore <k> <m>
zmscore <k> +<m>
zcard <k>
zcount <k> <sr> <sr>
zrank <k> <m>
zrevrank <k> <m>
zrange <k> <n> <n> ?withscores ?rev ?limit <i> <i>
zrange <k> 0 -1 ?rev ?withscores
zrange <k> <sr> <sr> byscore ?rev ?withscores ?limit <i> <i>
zrevrange <k> <n> <n> ?withscores
zrangebyscore <k> <sr> <sr> ?withscores ?limit <i> <n>
zrevrangebyscore <k> <sr> <sr> ?withscores ?limit <i> <n>
zrange flat <lr> <lr> bylex ?rev ?withscores ?limit <i> <n>
zrangebylex flat <lr> <lr> ?limit <i> <n>
zrevrangebylex flat <lr> <lr> ?limit <i> <n>
zlexcount flat <lr> <lr>
zadd flat 0 <m> 0 <m>
zrangestore <k> <k> <n> <n> ?rev
zrangestore <k> <k> <sr> <sr> byscore ?rev ?limit <i> <n>
zpopmin <k> ?<i>|<n> ?<i>
zpopmax <k> ?<i>|<n>
zscan <k> 0 ?count ?<big> ?match ?*|a*
zremrangebyrank <k> <n> <n>
zremrangebyscore <k> <sr> <sr>
zremrangebylex flat <lr> <lr>
zrandmember <k> ?<i>|<count> ?withscores|foo
getbit <k> <bit>
setbit <k> <bit> 0|1|1|2
bitcount <k> ?<n>
bitcount <k> <n> <n> ?bit|byte|foo
bitpos <k> 0|1|2 ?<n>
bitpos <k> 0|1 <n> <n> ?bit|byte|foo
bitop and|or|xor|foo <k> +<k>
bitop not <k> <k> ?<k>
bitfield <k> get <bt> <bit> set <bt> <bit> <n> ?get ?<bt> ?<bit>
bitfield <k> overflow wrap|sat|fail|foo incrby <bt> <bit> <n> set <bt> <bit> <n>
bitfield <k> incrby <bt> <bit> <i> overflow sat incrby <bt> <bit> <i>
bitfield_ro <k> get <bt> <bit> ?get ?<bt> ?<bit>
bitfield_ro <k> set <bt> <bit> 1
lcs <k> <k> ?len|idx ?withmatchlen ?minmatchlen ?<i>
pfadd <h> +<m>
pfadd <h> +<r> +<r> +<r>
pfadd <k>|<h> ?<m>
pfcount <h>
pfcount +<h> ?<k>
pfmerge <h> +<h>
pfdebug encoding|decode|getreg|foo <h>
pfdebug todense <h>
get <h>
geoadd <g> <lon> <lat> <m> ?<lon> ?<lat> ?<m>
geoadd <g> ?nx|xx ?ch <lon> <lat> <m> <lon> <lat> <m>
geodist <g>|<k> <m> <m> ?m|km|ft|mi|foo
geohash <g>|<k> +<m>
geopos <g>|<k> +<m>
georadius <g> <lon> <lat> <dist> m|km|mi ?withdist ?withcoord ?withhash ?asc|desc
georadius <g> <lon> <lat> <dist> km count <i> ?any ?store|storedist ?<k>
georadius_ro <g> <lon> <lat> <dist> km ?withdist ?store ?<k>
georadiusbymember <g> <m> <dist> km|ft ?withdist ?asc|desc ?store|storedist ?<k>
georadiusbymember_ro <g> <m> <dist> km ?withcoord ?count ?<i>
geosearch <g> frommember <m> byradius <dist> km ?asc|desc ?withdist ?count ?<i> ?any
geosearch <g> fromlonlat <lon> <lat> bybox <dist> <dist> km|mi ?asc|desc ?withcoord ?withhash
geosearch <g> fromlonlat <lon> <lat> frommember <m> byradius <dist> km
geosearchstore <k> <g> fromlonlat <lon> <lat> byradius <dist> km ?asc ?storedist ?withdist
geosearchstore <k> <g> frommember <m> bybox <dist> <dist> km ?count ?<i> ?storedist
restore <k> 1000000|0|-1|x <v> ?replace ?absttl ?idletime|freq ?<n>
xadd <x> <newid> a <v> b <v>
xadd <x> <newid> a <v> b <v>
xadd <x> <newid> a <v> b <v>
xadd <x> <newid> <m> <v> <m> <v>
xadd <x> <newid> <m> <v> ?<m>
xadd <x> maxlen ~|= <i> <newid> a <v> b <v>
xadd <x> minid ~|= <id> limit <i> <newid> a <v> b <v>
xadd <x> ?nomkstream maxlen|minid ?~|= <n>|<id> ?limit ?<i> <newid> a <v>
xadd <x> <id> a <v>
xlen <x>
xrange <x> <idr> <idr>
xrange <x> <idr> <idr> ?count ?<i>
xrange <x> - + count <i>
xrevrange <x> <idr> <idr>
xrevrange <x> <idr> <idr> ?count ?<i>
xrevrange <x> + - count <i>
xdel <x> +<id>
xtrim <x> maxlen ~|= <i>
xtrim <x> minid ~|= <id>
xtrim <x> maxlen|minid ?~|= <n>|<id> ?limit ?<i>
xsetid <x> <id>
xsetid <x> <id> ?entriesadded ?<i> ?maxdeletedid ?<id>
xread count <i> streams <x> <id>|$
xread streams <x> <x> <id> <id>
xread ?count ?<i> ?block ?1 streams <x> <x> <id> <id>
xreadgroup group <group> <c> streams <x> >
xreadgroup group <group> <c> noack streams <x> >
xreadgroup group <group> <c> count <i> streams <x> >
xreadgroup group <group> <c> count <i> streams <x> <id>
xreadgroup group <group> <c> count <i> streams <x> <x> > >
xreadgroup group <group> <c> ?count ?<i> ?noack streams <x> <x> > <id>
xreadgroup group <group> <c> streams <x> <id>|$|>
xack <x> <group> +<id>
xgroup create <x> group 0 mkstream
xgroup create <x> group 0 mkstream
xgroup create <x> <group> <id>|$ ?mkstream ?entriesread ?<i>
xgroup setid <x> <group> <id>|$
xgroup setid <x> <group> <id>|$ ?entriesread ?<i>
xgroup destroy <x> <group>
xgroup createconsumer <x> <group> <c>
xgroup delconsumer <x> <group> <c>
xpending <x> <group>
xpending <x> <group> - + 10 ?<c>
xpending <x> <group> idle 0|1000000 <idr> <idr> <i> ?<c>
xpending <x> <group> ?idle ?0|1000000 <idr> <idr> <i> ?<c>
xclaim <x> <group> <c> 0 +<id> ?force ?justid
xclaim <x> <group> <c> 0|1000000 <id> <id> retrycount <i> lastid <id> ?force
xclaim <x> <group> <c> 0|1000000 <id> <id> ?idle ?<i> ?time ?<n> ?retrycount ?<i> ?force ?lastid ?<id>
xautoclaim <x> <group> <c> 0|1000000 <idr> ?justid
xautoclaim <x> <group> <c> 0 <idr> count <i> ?justid
xinfo stream <x>
xinfo stream <x> full
xinfo stream <x> full ?count ?<i>
xinfo groups <x>
xinfo consumers <x> <group>
copy <x> <x> ?replace
del <x>
object encoding <x>
command getkeys xread count <i> streams <k> <k> <id> <id>
command getkeys xreadgroup group streams <c> streams <k> <id>
command count <i>
command getkeys set <k> <v>
command getkeys nosuch <k>
command getkeysandflags lmove <k> <k> left right
command getkeys sintercard <i> <k> <k>
command foo
eval return{KEYS[1],ARGV[1],1.5,true,false,{ok='x'}} 1 <k> <v>
eval return(redis.call('get',KEYS[1])) 1 <k>
eval return(redis.pcall('incrby',KEYS[1],ARGV[1])) 1 <k> <n>
eval redis.call('set',KEYS[1],ARGV[1]);return(redis.call('strlen',KEYS[1])) 1 <k> <v>
eval return(cjson.encode({ARGV[1],#ARGV[1]})) <i> <k> <v>
eval return(cmsgpack.pack(ARGV[1],tonumber(ARGV[2]))) 0 <v> <n>
eval return{struct.unpack('>I2',struct.pack('>I2',ARGV[1]))} 0 <i>
eval return(bit.bxor(ARGV[1],255)) 0 <i>
eval redis.setresp(3);return(redis.call('hgetall',KEYS[1])) 0 <k>
eval_ro return(redis.call('set',KEYS[1],1)) 1 <k>
evalsha <v> <i> <k>
fcall <v> <i> <k>
nosuchcommand <v>
""".strip().splitlines()


class Generator:
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.newest = 1  # The time of the last stream entry.

    def expand(self, token, words):
        if token.startswith("?"):
            if self.random.random() < 0.5:
                self.expand(token[1:], words)
        elif token.startswith("+"):
            for _ in range(self.random.randint(1, 4)):
                self.expand(token[1:], words)
        elif "|" in token:
            self.expand(self.random.choice(token.split("|")), words)
        elif token.startswith("<"):
            words.append(self.word(token[1:-1]))
        else:
            words.append(token)

    def spoil(self, words):
        """Drops, adds or corrupts one argument."""
        at = self.random.randrange(1, len(words) + 1)
        kind = self.random.randrange(3)
        if kind == 0 and at < len(words):
            del words[at]
        elif kind == 1:
            words.insert(at, self.word(self.random.choice("kvinfm")))
        elif at < len(words):
            words[at] = self.random.choice(["", "foo", "-0", "+1", " 1", "1 ", "0x10", "nan", "1e400"])

    def word(self, kind):
        choose = self.random.choice
        if kind == "v":
            return choose(["a", "b", "c", "", "hello", "10", "3.5", "-7", "x" * 70, "a\r\nb"])
        if kind == "w":
            return choose(["a", "bc"])
        if kind == "m":
            return choose(list("abcdefgh") + ["1", "2", "30", "m" * 80])
        if kind == "i":
            return str(self.random.randrange(-3, 8))
        if kind == "count":
            # Redis 7.0 runs out of memory on a huge negative count, because it returns that many members.
            return choose([str(self.random.randrange(-6, 12)), str(2**62), str(2**63), str(-(2**63))])
        if kind == "n":
            edges = [2**63 - 1, -(2**63), 2**63, 2**62, -(2**62) - 1, 2**31, -(2**63) + 1, 2**29]
            small = self.random.randrange(-6, 12)
            return str(choose(edges) if self.random.random() < 0.1 else small)
        if kind == "f":
            return choose(["1.5", "-0.25", "3", "1e3", "0.1", "5.0e-5", "inf", "-inf", "1e308", "nan", "x"])
        if kind == "s":
            return choose(["1", "2", "0", "-1", "1.5", "0.1", "1e10", "inf", "-inf", "3.0", "1e-7", "x"])
        if kind == "sr":
            return choose(["-inf", "+inf", "0", "1", "(1", "(0", "2.5", "(inf", "5", "(", "", "x", "-1"])
        if kind == "lr":
            return choose(["-", "+", "[a", "(a", "[c", "(f", "[", "(", "x", "[zz"])
        if kind == "bit":
            return choose(["0", "7", "8", "#1", "#0", "-1", "4294967296", "x", str(self.random.randrange(200))])
        if kind == "bt":
            return choose(["i", "u", "i", "u", "u", "x"]) + choose(["8", str(self.random.randrange(66))])
        if kind == "r":
            return str(self.random.randrange(1000000))
        if kind == "lon":
            return choose(["180", "-180", "0", "x", "190"] + ["%.4f" % self.random.uniform(-180, 180)] * 9)
        if kind == "lat":
            return choose(["85.05112878", "-86", "0"] + ["%.4f" % self.random.uniform(-85, 85)] * 9)
        if kind == "dist":
            return choose(["0", "-1", "x", "100", "1000.5", "5000", "10000", "20000", "40000"])
        if kind == "group":
            return choose(["group", "group", "group", "others"])
        if kind == "c":
            return choose(["ann", "bob", "cy"])
        if kind == "newid":
            self.newest += self.random.choice([0, 1, 1, 2, 3000])
            return choose([str(self.newest), f"{self.newest}-*", f"{self.newest}-{self.random.randrange(9)}"])
        if kind in ("id", "idr"):
            near = max(0, self.newest - self.random.randrange(40))
            if self.random.random() < 0.04:
                return choose(["5-*", "x", "-", "+", "(5", "", f"{2**64 - 1}-{2**64 - 1}", f"{2**64}"])
            if kind == "idr" and self.random.random() < 0.4:
                return choose(["-", "+", f"({near}", f"({near}-1", "(0", "(", f"({2**64 - 1}-{2**64 - 1}"])
            return choose([str(near), f"{near}-0", f"{near}-1", "0"])
        if kind == "far":
            return str(self.random.randrange(10000, 20000))
        if kind == "farms":
            return str(self.random.randrange(10000000, 20000000))
        if kind == "farat":
            return str(self.random.randrange(4000000000000, 5000000000000))
        if kind == "ttlsec":
            return choose(["1000000", "0", "-1", "x", "9223372036854775807", "9223372036854775", "4000000000"])
        if kind == "past":
            return choose(["0", "-1", "-5", str(2**63 - 1), str(-(2**63)), str(2**63), "9223372036854775", "x"])
        if kind == "big":
            return choose(["1000", "0", "x", "10000"])
        if kind == "setopt":
            return choose(["nx", "xx", "get", "keepttl", "ex", "px", "exat", "persist", "5000000", "x"])
        raise ValueError(kind)
