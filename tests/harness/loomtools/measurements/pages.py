"""Writes tables into a page, between `<!-- measured: NAME -->` and `<!-- end -->`. The rest is kept as it is."""

import dataclasses
import re
from collections.abc import Callable, Mapping, Sequence

from .results import Result

PERFORMANCE, README = "docs/reference/performance.md", "README.md"
BLOCK = re.compile(r"^(<!-- measured: (\S+) -->\n).*?^(<!-- end -->)$", re.MULTILINE | re.DOTALL)

Rows = list[list[str]]  # The first one names the columns.


@dataclasses.dataclass(frozen=True)
class Table:
    rows: Callable[..., Rows]  # Takes the result of each section.
    sections: Sequence[str]
    has_caption: bool = True

    def markdown(self, results: Mapping[str, Result]) -> str:
        used = [results[name] for name in self.sections]
        text = markdown_of(self.rows(*used))
        return f"{text}\n{_caption(used)}\n" if self.has_caption else text


def markdown_of(rows: Rows) -> str:
    head, *body = rows
    return "".join(f"| {' | '.join(row)} |\n" for row in (head, ["---"] * len(head), *body))


def _caption(results: Sequence[Result]) -> str:
    commands: dict[str, list[str]] = {}
    for result in results:
        commands.setdefault(f"{result.version}, {result.date}, {result.machine}", []).append(f"`{result.command}`")
    return "<sub>" + ". ".join(f"{origin}: {'; '.join(each)}" for origin, each in commands.items()) + "</sub>"


def render(page: str, tables: Mapping[str, Table], results: Mapping[str, Result]) -> tuple[str, list[str]]:
    """Returns the new page, and the faults. A table stays as it is if a result is absent or does not fit."""
    faults = []

    def replace(block: re.Match[str]) -> str:
        begin, name, end = block.groups()
        try:
            if set(tables[name].sections) <= set(results):
                return f"{begin}\n{tables[name].markdown(results)}\n{end}"
        except (LookupError, ValueError, ZeroDivisionError) as error:
            faults.append(f"the table {name} cannot be written: {error!r}")
        return block[0]

    return BLOCK.sub(replace, page), faults
