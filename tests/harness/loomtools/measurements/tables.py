"""The tables of the manual. Each function picks and condenses what its sections have printed."""

import re
import statistics
from collections.abc import Iterable

from .pages import Rows, Table
from .results import Line, Result, number

OURS, REDIS, VALKEY = SYSTEMS = ("LoomCache", "Redis 8.8", "Valkey 9.1")
UNSPLIT, ONE_PARTITION, NO_URING = "--partitions auto", "--partitions 1", "--io-uring no"
CPU = "CPU us/op"
COMPRESSING = ("default", "compression no", VALKEY)


def show(figure: float | str) -> str:
    """Two digits, since the runs are too short for more. Whole digits are never cut, and a text stays as it is."""
    if isinstance(figure, str):
        if not re.match(r"\d", figure):
            return "" if figure == "-" else figure
        figure = number(figure)
    return f"{figure:,.0f}" if figure >= 9.95 or figure == 0 else f"{figure:#.2g}" if figure >= 0.01 else "< 0.01"


def ratio(ours: str, theirs: str) -> str:
    return show(number(ours) / number(theirs))


def by(lines: list[Line], column: str) -> dict[str, Line]:
    return {line[column]: line for line in lines}


def by_system(result: Result, column: str) -> dict[str, dict[str, Line]]:
    """By the cell of the first column, and then by system."""
    lines = result.lines(column)
    return {name: by([line for line in lines if line[column] == name], "system") for name in by(lines, column)}


def pick(lines: Iterable[Line], columns: dict[str, str]) -> Rows:
    """Takes printed columns by their new titles. The first one is text, and the others are figures."""
    first, *others = columns.values()
    return [list(columns), *([line[first], *(show(line[name]) for name in others)] for line in lines)]


def _with_range(line: Line) -> str:
    return f"{show(line[CPU])} ({show(line['least'])} to {show(line['most'])})"


def commands(result: Result) -> Rows:
    return [["command", "pipeline", *SYSTEMS, "÷ Valkey"],
            *([line[CPU].removesuffix(" unpipelined"), f"{number(line['pipeline']):.0f}",
               *(show(line[name]) for name in SYSTEMS), ratio(line[OURS], line[VALKEY])] for line in result.lines(CPU))]


def side_by_side(result: Result) -> Rows:
    rows = [["work", *SYSTEMS, "÷ Valkey", "throughput ÷ Valkey"]]
    for work, lines in by_system(result, "work").items():
        rows.append([work, *(_with_range(lines[name]) for name in SYSTEMS),
                     *(ratio(lines[OURS][figure], lines[VALKEY][figure]) for figure in (CPU, "ops/s"))])
    return rows


def with_and_without_io_uring(result: Result) -> Rows:
    return [["work", OURS, "without io_uring", REDIS, VALKEY, "÷ Valkey", "without ÷ Valkey"],
            *([work, *(_with_range(lines[name]) for name in (OURS, NO_URING, REDIS, VALKEY)),
               *(ratio(lines[name][CPU], lines[VALKEY][CPU]) for name in (OURS, NO_URING))]
              for work, lines in by_system(result, "work").items())]


def ceiling(result: Result) -> Rows:
    """Without the rows of three nodes, which need more cores than two."""
    lines = [line for line in result.lines("work")
             if "at the master" not in line["work"] and line["ratio"] != "cannot tell"]
    mean = statistics.geometric_mean(number(line["ratio"]) for line in lines)
    return [*pick(lines, {"serial time, µs": "work", OURS: "serial us", VALKEY: f"serial us of {VALKEY}",
                          "÷ Valkey": "ratio",
                          "total CPU ÷ Valkey with one thread": "total CPU against one thread of the peer"}),
            ["geometric mean", "", "", show(mean), ""]]


def http_keys(result: Result) -> Rows:
    return pick(result.lines("work"), {"CPU µs": "work", "RESP": "RESP CPU us/op", "HTTP": "HTTP CPU us/op",
                                       "ratio": "ratio"})


def bulk(result: Result) -> Rows:
    return [[f"{result.lines('work')[0]['data']}, in seconds", OURS, VALKEY, "÷ Valkey"],
            *([work, show(lines[OURS]["s"]), show(lines[VALKEY]["s"]), ratio(lines[OURS]["s"], lines[VALKEY]["s"])]
              for work, lines in by_system(result, "work").items())]


def crowds(result: Result) -> Rows:
    return pick(result.lines("work"), {name: name for name in ("work", *SYSTEMS)})


def grown(result: Result) -> Rows:
    systems = {"one partition": ONE_PARTITION, "split": OURS, "split, `keep-together no`": "--keep-together no"}
    return [["work", *systems, "split ÷ one partition"],
            *([work, *(_with_range(lines[name]) for name in systems.values()),
               ratio(lines[OURS][CPU], lines[ONE_PARTITION][CPU])]
              for work, lines in by_system(result, "work").items())]


def compressed_memory(result: Result) -> Rows:
    return [["values", "mean bytes", "keys", OURS, VALKEY, "÷ Valkey"],
            *([name, show(lines[VALKEY]["mean bytes"]), show(lines[VALKEY]["keys"]),
               *(show(lines[each]["resident MB"]) for each in (COMPRESSING[0], VALKEY)),
               ratio(*(lines[each]["resident MB"] for each in (COMPRESSING[0], VALKEY)))]
              for name, lines in by_system(result, "values").items())]


def compressed_cpu(result: Result) -> Rows:
    def against_plain(lines: dict[str, Line], figure: str) -> str:
        return ratio(*(lines[name][figure] for name in COMPRESSING[:2]))

    return [["work", *COMPRESSING, "throughput ÷ no", "p99 ÷ no", "keys ÷ no", "misses %, default / no"],
            *([work, *(_with_range(lines[name]) for name in COMPRESSING),
               *(against_plain(lines, figure) for figure in ("ops/s", "p99 ms", "keys")),
               " / ".join(show(lines[name]["misses %"]) for name in COMPRESSING[:2])]
              for work, lines in by_system(result, "work").items())]


def compressed_serial(result: Result) -> Rows:
    return [["work", *COMPRESSING],
            *([work, *(show(lines[name]["serial us"]) for name in COMPRESSING)]
              for work, lines in by_system(result, "serial work").items())]


def compressed_restarts(result: Result) -> Rows:
    systems = COMPRESSING[:2]
    return [["", "keys", *systems, "÷ no", "checkpoints in MB, default / no"],
            *([name, show(lines[systems[0]]["keys"]), *(show(lines[each]["seconds"]) for each in systems),
               ratio(*(lines[each]["seconds"] for each in systems)),
               " / ".join(show(lines[each]["checkpoints MB"]) for each in systems)]
              for name, lines in by_system(result, "restart").items())]


def compressed_misses(result: Result) -> Rows:
    systems = (*COMPRESSING[:2], REDIS, VALKEY)
    return [["trace", *systems, "with a database, ms: default / no / Valkey"],
            *([f"`{trace.split('.')[0]}`",
               *(f"{show(lines[name]['misses %'])} ({show(lines[name]['resident MB'])} MB)" for name in systems),
               " / ".join(show(lines[name]["with a database ms"]) for name in COMPRESSING)]
              for trace, lines in by_system(result, "trace").items())]


def one_redis(result: Result) -> Rows:
    rows = [["work", "one partition", "16 partitions", REDIS, VALKEY, "one ÷ Valkey", "16 ÷ Valkey"]]
    for work, lines in by_system(result, "work").items():
        rows.append([work, *(_with_range(lines[name]) for name in (UNSPLIT, *SYSTEMS)),
                     *(ratio(lines[name][CPU], lines[VALKEY][CPU]) for name in (UNSPLIT, OURS))])
    return rows


def zones(result: Result) -> Rows:
    systems = {"one partition": f"{OURS}, default", "16 partitions": OURS, REDIS: REDIS, VALKEY: VALKEY}
    return [["request", *systems],
            *([request, *(f"{show(lines[name]['mean ms'])} / {show(lines[name]['bytes between zones'])}"
                          for name in systems.values())]
              for request, lines in by_system(result, "across zones").items())]


def any_node(result: Result) -> Rows:
    rows = pick(result.lines("through any node"), {"work": "through any node", "16 partitions": "16 partitions",
                                                   "one partition": "one partition", "ratio": "ratio"})
    return [[work.replace(CPU, "CPU µs").replace(", pipeline 1:", ":"), *figures] for work, *figures in rows]


def log(result: Result) -> Rows:
    lines = by(result.lines("keys"), "server")
    return pick([lines["without a log"], lines[OURS] | {"server": "with the default log"}],
                {"pipelined `SET`": "server", "a second": "ops/s", "CPU µs": CPU, "p99.9 ms": "p99.9 ms"})


def threads(result: Result) -> Rows:
    lines = by(result.lines("what"), "what")
    loads = {"20,000 a second": "20,000 ops/s", "full load": "pipeline 1", "full load, pipeline 16": "pipeline 16"}
    shapes = {"a single server with `threads 2`": f"{OURS}, 2 threads",
              "one node with a partition on each of two threads": "a partition for each of 2 threads"}
    return [["CPU of `SET` / `GET` ÷ one thread", *loads],
            *([title, *(" / ".join(show(lines[f"{shape} (against 1), {load}: {command} {CPU}"]["ratio"])
                                   for command in ("SET", "GET")) for load in loads.values())]
              for title, shape in shapes.items())]


def computing_script(result: Result) -> Rows:
    [line] = (line for line in result.lines("what") if "only computes" in line["what"])
    return [["calls a second", "one thread", "two threads", "ratio"],
            ["a script that only computes, on two partitions",
             *(show(line[name]) for name in ("Redis", OURS, "ratio"))]]


def memory(result: Result) -> Rows:
    return [["value", "keys", *SYSTEMS, "÷ Valkey"],
            *([line["bytes a key"], line["keys"], *(show(line[name]) for name in SYSTEMS),
               ratio(line[OURS], line[VALKEY])] for line in result.lines("bytes a key")
              if line["figure"] == "resident" or not line["bytes a key"].startswith("string"))]


def large_value(result: Result) -> Rows:
    lines = result.lines("type")
    return [[f"a {lines[0]['type']} of {lines[0]['MB']} MiB", *(line["step"] for line in lines)],
            ["extra memory, MiB", *(line["extra MB"] for line in lines)],
            ["pause, ms", *(show(line["pause ms"]) for line in lines)]]


ON_DISK = {"`tiering yes`": "tiering yes", "memcached with extstore": "memcached", "Kvrocks": "Kvrocks"}


def zipf(result: Result) -> Rows:
    [lines] = by_system(result, "zipf").values()
    figures = {"commands a second": "ops/s", "misses, %": "misses, %",
               "p99 of hot keys at one rate for all, ms": "of hot keys"}
    return [["Zipf 0.99, 10 % writes", *ON_DISK], ["CPU µs", *(_with_range(lines[name]) for name in ON_DISK.values())],
            *([title, *(show(lines[name][column]) for name in ON_DISK.values())] for title, column in figures.items())]


def tiering(result: Result) -> Rows:
    [(size, load)] = by_system(result, "load").items()
    cold = by_system(result, "cold")
    single, piped = cold["GET, pipeline 1"], cold["GET, pipeline 16"]
    figures = (("the container's limit, MB", load, "limit MB"), ("load, MB/s", load, "MB/s"),
               ("values missing after the load", load, "missing"), ("cold `GET`: CPU µs", single, CPU),
               ("cold `GET`: throughput ÷ `fio`", single, "of fio's rate"),
               ("cold `GET`, pipeline 16: CPU µs", piped, CPU))
    return [[f"{size} in values of 4 kB", *ON_DISK],
            *([title, *(show(lines[name][column]) if name in lines else "" for name in ON_DISK.values())]
              for title, lines, column in figures)]


def copies(result: Result) -> Rows:
    systems = {"`tiering no`": "tiering no", "`tiering followers`": "tiering followers",
               f"{VALKEY}, two copies": VALKEY}
    [(size, held)], [killed] = by_system(result, "copies").items(), by_system(result, "failover").values()
    figures = (("resident memory ÷ data", held, "resident / data"),
               ("containers' memory ÷ data", held, "containers / data"),
               ("pause of reads after `kill -9` of a node, s", killed, "pause of reads, s"),
               ("time until the p99 is normal, s", killed, "s until p99 is normal"))
    return [[f"{size} in values of 1 kB", *systems],
            *([title, *(show(lines[name][column]) if name in lines else "" for name in systems.values())]
              for title, lines, column in figures)]


def failover(result: Result) -> Rows:
    return [["event", "longest pause of writes, s", "acknowledged writes lost or applied twice"],
            *([line["event"], show(line["in the worst round"]), line["writes lost or applied twice"]]
              for line in result.lines("event"))]


def sentinel(result: Result) -> Rows:
    return [["client", "longest pause of writes, s", "acknowledged writes lost"],
            *([line["client"], show(line["longest pause, s"]), line["lost"]] for line in result.lines("client"))]


def split(result: Result) -> Rows:
    lines = result.lines("MB")
    return pick(lines, {f"{lines[0]['MB']} MB": "phase", "s": "s", "MB before": "MB before", "peak MB": "peak MB",
                        "p99.9 of `GET`, ms": "GET p99.9 ms", "of `SET`": "SET p99.9 ms",
                        "longest pause, ms": "longest pause ms", "errors": "errors"})


def rdb(result: Result) -> Rows:
    [(size, found)] = by_system(result, "save").items()
    lines = [found[name] for name in SYSTEMS]
    return [[size, *SYSTEMS],
            ["from the start to the first read, s", *(show(line["s to the first read"]) for line in lines)],
            ["`BGSAVE`, s", *(show(line["s for BGSAVE"]) for line in lines)],
            *([f"p99.9 of `{command}` without / during a save, ms",
               *(" / ".join(show(line[f"{command} p99.9 ms {when}"]) for when in ("without", "during"))
                 for line in lines)] for command in ("GET", "SET")),
            ["memory before / during a save, MB",
             *(f"{show(line['MB before'])} / {show(line['peak MB'])}" for line in lines)]]


def backup(result: Result) -> Rows:
    return pick(result.lines("step"), {
        "step": "step", "s": "s", "largest node before, MB": "node MB before", "at its peak": "node MB at its peak",
        "`loomcache-admin`, MB": "tool MB", "the client sends": "client", "p99 ms": "p99 ms",
        "longest ms": "longest ms"})


def undo(result: Result) -> Rows:
    return pick(result.lines("way back"), {name: name for name in ("way back", "s", "÷ Valkey")})


def standby(result: Result) -> Rows:
    return pick(result.lines("standby"), {"figure": "standby", "result": "result"})


def background(result: Result) -> Rows:
    lines = result.lines("program")
    for line in lines:
        line["done"] = max((cell for column, cell in line.items() if column.endswith(", s")),
                           key=lambda cell: float("inf") if cell == "unfinished" else number(cell))
    return pick(lines, {"other clients": "other clients", "median ms": "GET, median ms", "p99 ms": "GET, p99 ms",
                        "worst ms": "GET, worst ms", "all work is done after, s": "done"})


def stampede(result: Result) -> Rows:
    return [["the hot key", "servers", "queries", f"queries, {REDIS}", "p99 ms", f"p99 ms, {REDIS}"],
            *([line["the hot key"], line["servers"], line["queries"], line[f"queries, {REDIS}"],
               show(line["p99 ms"]), show(line[f"p99 ms, {REDIS}"])] for line in result.lines("the hot key"))]


def invalidation(result: Result) -> Rows:
    return pick(result.lines("servers"), {
        "servers": "servers", "keys of the tag": "keys", "invalidation, s": "invalidation, s",
        "p99.9 of `GET` before, ms": "others before it, p99.9 ms", "during": "during it, p99.9 ms",
        "longest": "longest, ms"})


def _percent(cell: str) -> str:
    return f"{number(cell):.1f} %"


def eviction(result: Result) -> Rows:
    policies = {"Redis LRU": ("redis", "allkeys-lru"), "Redis LFU": ("redis", "allkeys-lfu"),
                **{f"`allkeys-{name}`": ("loomcache", f"allkeys-{name}") for name in ("lru", "lfu", "lhd")}}
    rows = [["keys that fit", "exact LRU", *policies]]
    for cached in by(result.lines("cached"), "cached"):
        lines = {(line["system"], line["policy"]): line for line in result.lines("cached") if line["cached"] == cached}
        rows.append([cached, _percent(lines["loomcache", "allkeys-lhd"]["exact LRU"]),
                     *(_percent(lines[each]["misses"]) for each in policies.values())])
    return rows


def eviction_in_equal_memory(result: Result) -> Rows:
    names = {"redis": REDIS, "loomcache": OURS}
    return [["cache", "resident MB", "keys", "misses"],
            *([f"{names[line['system']]}, `{line['policy']}`", show(line["resident MB"]), line["keys"],
               _percent(line["misses"])] for line in result.lines("cached"))]


def eviction_with_disk(result: Result) -> Rows:
    lines = by(result.lines("cached"), "system")
    tiered = lines["with disk"]
    return [["keys that fit into the tiered memory", "misses without disk", "misses with disk", "reads from disk",
             "estimated by `CACHE.REPORT DISK`"],
            [tiered["cached"], _percent(lines["no disk"]["misses"]),
             *(_percent(tiered[column]) for column in ("misses", "from disk", "estimated"))]]


def miss_curve(result: Result) -> Rows:
    lines = result.lines("misses in %")
    sizes = list(lines[0])[2:]
    rows = [["keys that fit", *sizes]]
    for policy in by(lines, "policy"):
        measured, *estimates = (line for line in lines if line["policy"] == policy)
        errors = (max(abs(number(line[size]) - number(measured[size])) for line in estimates if line[size] != "-")
                  for size in sizes)
        rows += [[f"`{policy}`: misses", *(_percent(measured[size]) for size in sizes)],
                 ["largest error of an estimate, points", *(f"{error:.1f}" for error in errors)]]
    return rows


def search(small: Result, large: Result) -> Rows:
    counts = [result.lines("documents")[0]["documents"] for result in (small, large)]
    rows = [["query", f"matches of {counts[1]}",
             *(f"{count}: {title}" for count in counts for title in ("ms", "added MB", "p99 of `GET`, ms"))]]
    for pair in zip(small.lines("query"), large.lines("query"), strict=True):
        query, share = pair[1]["query"], 100 * number(pair[1]["matches"]) / number(counts[1])
        rows.append([query if "page" in query else f"`{query}`", f"{show(share)} %",
                     *(cell for line in pair
                       for cell in (show(line["ms"]), f"{number(line['added MB']):.1f}", show(line["p99 ms of GET"])))])
    return rows


def indexing(*results: Result) -> Rows:
    lines = [result.lines("documents")[0] for result in results]
    lines[-1]["documents"] += ", with vectors"
    return pick(lines, {"documents": "documents", "CPU µs to index one": "CPU us to index one",
                        "its bytes in the index": "its bytes in the index"})


def nearest(result: Result) -> Rows:
    return [["`KNN 10` of", "effort", "CPU ms", "recall, %", "p99 of `GET`, ms"],
            *([f"`{line['KNN 10 of']}`", line["effort"], show(line["CPU ms"]), f"{number(line['recall, %']):.1f}",
               show(line["p99 ms of GET"])] for line in result.lines("KNN 10 of") if line["effort"] != "EF_RUNTIME 50")]


def vector_sets(result: Result) -> Rows:
    return [["", OURS, REDIS],
            *([what, *(f"{number(cell):.1f}" if "recall" in what else show(cell) for cell in cells)]
              for what, _, *cells in (line.values() for line in result.lines("figure"))
              if not what.startswith("resident") and "PING" not in what)]


def json_memory(result: Result) -> Rows:
    return pick(result.lines("document"), {"document": "document", "bytes of text": "bytes of text",
                                           "memory ÷ text": "document / text", "with the key": "with the key"})


def json_changes(result: Result) -> Rows:
    return [["`JSON.SET` of", "CPU µs in a document of 1 kB", "of 1 MB"],
            *([f"`{line['JSON.SET of a random']}`", show(line["1 kB"]), show(line["1 MB"])]
              for line in result.lines("JSON.SET of a random"))]


TABLES = {
    "commands": Table(commands, ["commands"]),
    "ceiling": Table(ceiling, ["ceiling"]),
    "http": Table(http_keys, ["http"]),
    "bulk": Table(bulk, ["bulk"]),
    "crowds": Table(crowds, ["crowds"]),
    "one-server": Table(with_and_without_io_uring, ["one-server"]),
    "defaults": Table(with_and_without_io_uring, ["defaults"]),
    "grown": Table(grown, ["grown"]),
    "applications": Table(side_by_side, ["applications"]),
    "one-redis": Table(one_redis, ["one-redis"]),
    "sharded": Table(with_and_without_io_uring, ["sharded"]),
    "zones": Table(zones, ["zones"]),
    "any-node": Table(any_node, ["any-node"]),
    "log": Table(log, ["log"]),
    "threads": Table(threads, ["threads"], has_caption=False),
    "computing-script": Table(computing_script, ["threads"]),
    "memory": Table(memory, ["memory"]),
    "compressed-memory": Table(compressed_memory, ["compressed-memory"]),
    "compressed-cpu": Table(compressed_cpu, ["compressed-cpu"]),
    "compressed-serial": Table(compressed_serial, ["compressed-serial"]),
    "compressed-restarts": Table(compressed_restarts, ["compressed-restarts"]),
    "compressed-misses": Table(compressed_misses, ["compressed-misses"]),
    "large-value": Table(large_value, ["large-value"]),
    "tiering": Table(tiering, ["tiering"]),
    "zipf": Table(zipf, ["zipf"]),
    "copies": Table(copies, ["copies"]),
    "failover": Table(failover, ["failover"]),
    "sentinel": Table(sentinel, ["sentinel"]),
    "split": Table(split, ["split"]),
    "rdb": Table(rdb, ["rdb"]),
    "backup": Table(backup, ["backup"]),
    "undo": Table(undo, ["undo"]),
    "standby": Table(standby, ["standby"]),
    "background": Table(background, ["background"]),
    "stampede": Table(stampede, ["stampede"], has_caption=False),
    "invalidation": Table(invalidation, ["stampede"]),
    "eviction": Table(eviction, ["eviction"]),
    "eviction-memory": Table(eviction_in_equal_memory, ["eviction-memory"]),
    "eviction-disk": Table(eviction_with_disk, ["eviction-disk"]),
    "miss-curve": Table(miss_curve, ["miss-curve"]),
    "search": Table(search, ["search", "search-million"], has_caption=False),
    "nearest": Table(nearest, ["search-vectors"], has_caption=False),
    "indexing": Table(indexing, ["search", "search-million", "search-vectors"]),
    "vector-sets": Table(vector_sets, ["vector-sets"]),
    "json-memory": Table(json_memory, ["json"], has_caption=False),
    "json-changes": Table(json_changes, ["json"]),
}
