"""Writes tables into a page, between `<!-- measured: NAME -->` and `<!-- end -->`. The rest is kept as it is."""

import dataclasses
import math
import re
from collections.abc import Callable, Mapping, Sequence

from .results import Result, number

PERFORMANCE, RESULTS, README = "docs/reference/performance.md", "tests/bench/results.md", "README.md"
BLOCK = re.compile(r"^(<!-- measured: (\S+) -->\n).*?^(<!-- end -->)$", re.MULTILINE | re.DOTALL)

Rows = list[list[str]]  # The first one names the columns.
Runs = Sequence[Result]  # Of one section.


@dataclasses.dataclass(frozen=True)
class Table:
    rows: Callable[..., Rows]  # Takes one run of each section.
    sections: Sequence[str]
    has_caption: bool = True

    def markdown(self, results: Mapping[str, Runs]) -> str:
        used = [results[name] for name in self.sections]
        text = markdown_of(_combine([self.rows(*run) for run in zip(*used, strict=True)]))
        return f"{text}\n{_caption(used)}\n" if self.has_caption else text


def _spread(figures: Sequence[str]) -> str:
    """The median, and the range unless all runs agree. A text such as "unfinished" counts as the highest figure."""
    ranked = sorted(figures, key=lambda figure: number(figure) if re.search(r"\d", figure) else math.inf)
    median = ranked[len(ranked) // 2]
    return median if ranked[0] == ranked[-1] else f"{median} ({ranked[0].removesuffix(' %')} to {ranked[-1]})"


def _combine(runs: Sequence[Rows]) -> Rows:
    """Titles are those of the first run. A cell may have several figures, as in "1.7 / 416"."""
    def cell(of_each_run: Sequence[str]) -> str:
        return " / ".join(map(_spread, zip(*(each.split(" / ") for each in of_each_run), strict=True)))

    head, *body = zip(*runs, strict=True)
    return [head[0], *([rows[0][0], *map(cell, zip(*(row[1:] for row in rows), strict=True))] for rows in body)]


def markdown_of(rows: Rows) -> str:
    head, *body = rows
    return "".join(f"| {' | '.join(row)} |\n" for row in (head, ["---"] * len(head), *body))


def _caption(sections: Sequence[Runs]) -> str:
    commands: dict[str, list[str]] = {}
    for runs in sections:
        first, count = runs[0], f"{len(runs)} runs of " if len(runs) > 1 else ""
        commands.setdefault(f"{first.version}, {first.date}, {first.machine}", []).append(f"{count}`{first.command}`")
    return "<sub>" + ". ".join(f"{origin}: {'; '.join(each)}" for origin, each in commands.items()) + "</sub>"


def render(page: str, tables: Mapping[str, Table], results: Mapping[str, Runs]) -> tuple[str, list[str]]:
    """Returns the new page, and the faults. A table stays as it is if a result is absent or does not fit.

    Blocks that `tables` does not name stay too, since summary.py writes them.
    """
    faults = []

    def replace(block: re.Match[str]) -> str:
        begin, name, end = block.groups()
        try:
            if name in tables and set(tables[name].sections) <= set(results):
                return f"{begin}\n{tables[name].markdown(results)}\n{end}"
        except (LookupError, ValueError, ZeroDivisionError) as error:
            faults.append(f"the table {name} cannot be written: {error!r}")
        return block[0]

    return BLOCK.sub(replace, page), faults
