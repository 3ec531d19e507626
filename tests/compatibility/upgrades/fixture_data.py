"""What a fixture holds: each kind of stored data, with reads whose replies have a defined order."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

PERIODS = 3
FAR_MS = 4102444800000  # The year 2100.


@dataclass
class Kind:
    """Each period repeats `writes` `count` times, with a new number for `#`. `%` stands for 2 kB of text."""
    writes: Sequence[str]
    reads: Sequence[str]
    setup: Sequence[Sequence[str]] = ()
    count: int = 3
    in_cluster: bool = True

    def commands(self, period: int) -> Iterator[Sequence[str]]:
        if period == 0:
            yield from self.setup
        for number in range(period * self.count + 1, (period + 1) * self.count + 1):
            for write in self.writes:
                yield write.replace("#", str(number)).replace("%", "café-" * 340).split()


def for_each(word: str, count: int = 3) -> list[str]:
    return [word.replace("#", str(number + 1)) for number in range(PERIODS * count)]


def joined(word: str, count: int = 3) -> str:
    return " ".join(for_each(word, count))


def collections(name: str, element: str, count: int) -> Kind:
    return Kind([f"RPUSH list:{name} {element}", f"SADD set:{name} {element}", f"HSET hash:{name} f# {element}",
                 f"ZADD zset:{name} -#.5 {element}"],
                [f"LRANGE list:{name} 0 -1", f"SORT set:{name} ALPHA", f"HMGET hash:{name} {joined('f#', count)}",
                 f"ZRANGE zset:{name} 0 -1 WITHSCORES"], count=count)


LIBRARY = "#!lua name=kept\nredis.register_function('answer', function() return 42 end)"
KINDS = [
    Kind(["SET text:# #%", f"SET dying:# \x00ÿ# PXAT {FAR_MS}", "INCRBY number -#", "INCRBYFLOAT float #.25",
          "SETBIT bits #000000 1", "PFADD unique #é"],
         [*for_each("GET text:#"), *for_each("GET dying:#"), *for_each("PEXPIRETIME dying:#"), "GET number",
          "GET float", "GET bits", "PFCOUNT unique"]),
    Kind(["DEL gone:#"], for_each("EXISTS gone:#"), [["SET", key, "x"] for key in for_each("gone:#")]),
    collections("numbers", "#", 3),
    collections("small", "é#", 3),
    collections("chunked", "#%%%%%", 60),
    Kind([f"HPEXPIREAT hash:small {FAR_MS} FIELDS 1 f#"], [f"HPEXPIRETIME hash:small FIELDS 9 {joined('f#')}"],
         count=1),
    Kind(["GEOADD places #.1 -#.7 p#"], [f"GEOHASH places {joined('p#')}"]),
    Kind(["XADD stream #-1 n #", "XADD stream #-2 n %", "XREADGROUP GROUP group reader# STREAMS stream >",
          "XACK stream group #-1"],
         ["XRANGE stream - +", "XPENDING stream group"], ["XGROUP CREATE stream group 0 MKSTREAM".split()]),
    Kind(["SELECT 9", "APPEND other #", "SELECT 0"], ["SELECT 9", "GET other", "SELECT 0"], in_cluster=False),
    Kind(["FCALL answer 0"], ["FCALL answer 0"], [["FUNCTION", "LOAD", LIBRARY]], in_cluster=False),
    Kind(['JSON.SET doc:# $ {"name":"café#","n":#,"a":[1.5,null,{}]}'],
         [*for_each("JSON.GET doc:#"), "FT.SEARCH docs * NOCONTENT SORTBY n", "FT.SEARCH docs café7 NOCONTENT"],
         ["FT.CREATE docs ON JSON PREFIX 1 doc: SCHEMA $.name AS name TEXT $.n AS n NUMERIC".split()],
         in_cluster=False),
    Kind(["BF.ADD bloom é#", "CF.ADD cuckoo é#", "CMS.INCRBY counts é# #", "TOPK.INCRBY top é# #",
          "TDIGEST.ADD digest #", 'VADD vectors VALUES 2 # 5 v# SETATTR {"n":#}'],
         [*(f"{read} {joined('é#', 4)}" for read in ("BF.MEXISTS bloom", "CF.MEXISTS cuckoo", "CMS.QUERY counts")),
          "TOPK.LIST top", "TDIGEST.RANK digest 4.5 100", "VSIM vectors VALUES 2 0 5 TRUTH", "VGETATTR vectors v2"],
         ["CMS.INITBYDIM counts 50 4".split(), "TOPK.RESERVE top 3 100 4 0.9".split(), ["TDIGEST.CREATE", "digest"]],
         in_cluster=False),
    Kind(["CACHE.SET page:# #% TAGS 1 group:#"], for_each("CACHE.TAGS page:#"), in_cluster=False),
    Kind(["FT.SUGADD words word# #"], ["FT.SUGGET words wo MAX 20"], in_cluster=False),
]
