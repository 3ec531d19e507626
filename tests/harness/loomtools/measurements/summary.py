"""The tables that sum up others. They are read from the written tables, so the pages cannot disagree."""

import re
import statistics

from . import pages
from .results import Line, number, rows_of
from .tables import OURS, VALKEY, show

NOISE = 0.2  # Ratios vary this much between runs.
APPLICATIONS = ("Celery", "Sidekiq", "BullMQ", "Django's cache", "PHP sessions")


def _tables(page: str) -> dict[str, dict[str, Line]]:
    """By the name of the table, and then by the first cell of the row."""
    tables = {}
    for block in pages.BLOCK.finditer(page):
        if rows := rows_of(block[0]):
            tables[block[2]] = {row[0]: dict(zip(rows[0], row, strict=True)) for row in rows[2:]}
    return tables


def _figures(measured: str) -> list[tuple[str, str, str, float]]:
    """Each has the resource, the work, the setup, and LoomCache's figure divided by Valkey's."""
    tables = _tables(measured)

    def cpu(table: str, work: str) -> float:
        """Without io_uring, because README recommends containers, and most of them forbid it."""
        return number(tables[table][work]["without ÷ Valkey"])

    def compressed(values: str) -> float:
        return number(tables["compressed-memory"][values]["÷ Valkey"])

    def resident(column: str) -> float:
        row = tables["copies"]["resident memory ÷ data"]
        return number(row[column]) / number(row[f"{VALKEY}, two copies"])

    write = tables["zones"]["SET"]
    copies, logged = "three copies; Valkey has two", "one server with its log; Valkey has none"
    cache = "a cache of three nodes"
    return [
        ("memory", "mixed text, by default", "a full cache of one server", compressed("mixed")),
        ("memory", "mixed text, by default", f"a full cache of {copies}", compressed("copies")),
        ("memory", "values of 1 kB, with `tiering followers`", copies, resident("`tiering followers`")),
        ("memory", "values of 1 kB that do not shrink", copies, resident("`tiering no`")),
        ("CPU", "all of `redis-benchmark`", logged, cpu("one-server", "all of redis-benchmark")),
        ("CPU", "`SET` of 30 kB", logged, cpu("one-server", "SET of 30 kB, one server")),
        ("CPU", "`GET` at full load", cache, cpu("defaults", "GET of 100 bytes")),
        ("CPU", "`GET` at light load", cache, cpu("defaults", "GET, 3,000 a second")),
        ("CPU", "five applications, such as Sidekiq: the median", "three nodes that sync each write",
         statistics.median(cpu("defaults", name) for name in APPLICATIONS)),
        ("latency", "`SET`", "three zones; Valkey waits for no replica",
         number(write["one partition"]) / number(write[VALKEY]))]


def _savings_and_costs(measured: str) -> pages.Rows:
    rows = [["LoomCache needs", "÷ Valkey", "for", "on"]]
    for resource, work, setup, ratio in sorted(_figures(measured), key=lambda figure: figure[-1]):
        verdict = "less" if ratio <= 1 - NOISE else "more" if ratio >= 1 + NOISE else "similar"
        rows.append([f"{verdict} {resource}", f"**{show(ratio)}**", work, setup])
    return rows


def _costs(measured: str) -> pages.Rows:
    """Large costs whose tables are not on the performance page. A reader of only that page must still see them."""
    tables = _tables(measured)

    def medians(table: str, row: str, ours: str = OURS, theirs: str = VALKEY) -> list[str]:
        return [tables[table][row][column].partition(" (")[0] for column in (ours, theirs)]

    spread, split, full = "clients on all three nodes", "the same, with 16 partitions", "a full cache that compresses"
    limiter = "limiter, 500 a second"
    return [
        ["work", "on", OURS, VALKEY],
        ["a Sidekiq job, CPU µs", spread, *medians("applications", "Sidekiq")],
        ["a BullMQ job without a hash tag, CPU µs", split, *medians("applications", "BullMQ without a hash tag")],
        ["a rate limiter's script, CPU µs", f"{spread}; Valkey has no log",
         *medians("one-redis", limiter, "one partition")],
        ["that script, CPU µs", split, *medians("one-redis", limiter, "16 partitions")],
        ["`SET` of 30 kB, CPU µs", "one server with its log; Valkey has none",
         *medians("one-server", "SET of 30 kB, one server")],
        ["`SET` of 4 kB, CPU µs", "a sharded store; Valkey syncs only once a second",
         *medians("sharded", "cluster SET of 4 kB, store")],
        ["`SET` of a new key, CPU µs", full, *medians("compressed-cpu", "SET of new keys", "default")],
        ["reads and writes, serial time in µs", full, *medians("compressed-serial", "Zipf", "default")],
        ["`ACL SETUSER` among 1,000 users, CPU µs", "three nodes",
         *medians("crowds", "ACL SETUSER among 1,000 users: CPU us")],
        ["memory ÷ data that does not compress", "three copies; Valkey has two",
         *medians("copies", "resident memory ÷ data", "`tiering no`", f"{VALKEY}, two copies")],
        ["a restore, s", "three nodes; one Valkey loads the file", *medians("bulk", "restore into three nodes")]]


SUMMARIES = {"summary": _savings_and_costs, "costs": _costs}


def render(page: str, measured: str) -> str:
    """Returns the page with new summaries of the tables in `measured`. Raises LookupError if those lack a figure."""
    def replace(block: re.Match[str]) -> str:
        begin, name, end = block.groups()
        return f"{begin}\n{pages.markdown_of(SUMMARIES[name](measured))}\n{end}" if name in SUMMARIES else block[0]

    return pages.BLOCK.sub(replace, page)
