"""README's figures. They are read from the tables of the performance page, so the two pages cannot disagree."""

import statistics

from . import pages
from .results import Line, number, rows_of
from .tables import VALKEY, show

NOISE = 0.2  # Ratios vary this much between runs.
APPLICATIONS = ("Celery", "Sidekiq", "BullMQ", "Django's cache", "PHP sessions")


def _tables(page: str) -> dict[str, dict[str, Line]]:
    """By the name of the table, and then by the first cell of the row."""
    tables = {}
    for block in pages.BLOCK.finditer(page):
        if rows := rows_of(block[0]):
            tables[block[2]] = {row[0]: dict(zip(rows[0], row, strict=True)) for row in rows[2:]}
    return tables


def _figures(performance: str) -> list[tuple[str, str, str, float]]:
    """Each has the resource, the work, the setup, and LoomCache's figure divided by Valkey's."""
    tables = _tables(performance)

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


def render(readme: str, performance: str) -> str:
    """Returns README with a new table. Raises LookupError if the performance page lacks a figure."""
    rows = [["LoomCache needs", "÷ Valkey", "for", "on"]]
    for resource, work, setup, ratio in sorted(_figures(performance), key=lambda figure: figure[-1]):
        verdict = "less" if ratio <= 1 - NOISE else "more" if ratio >= 1 + NOISE else "similar"
        rows.append([f"{verdict} {resource}", f"**{show(ratio)}**", work, setup])
    return pages.BLOCK.sub(lambda block: f"{block[1]}\n{pages.markdown_of(rows)}\n{block[3]}", readme)
