"""A campaign's results, by kind of fault."""

import collections
import dataclasses

WRONG = ("lost", "applied_twice", "refused_yet_applied", "torn", "stale_reads", "not_linearizable",
         "undecided", "unreadable", "clients_lost", "anomalies")


@dataclasses.dataclass
class Row:
    times: int = 0
    operations: int = 0
    acknowledged: int = 0
    unknown: int = 0
    refused: int = 0
    wrong: dict = dataclasses.field(default_factory=lambda: dict.fromkeys(WRONG, 0))
    longest_gap: float = 0.0  # Seconds without an acknowledged write to some partition.
    longest_recovery: float = 0.0  # From the repair until every partition has acknowledged a write.
    transactions: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)
    oldest_lock: float = 0.0  # Seconds.

    def add(self, other):
        self.transactions += other.transactions
        self.oldest_lock = max(self.oldest_lock, other.oldest_lock)
        for field in ("times", "operations", "acknowledged", "unknown", "refused"):
            setattr(self, field, getattr(self, field) + getattr(other, field))
        for name, count in other.wrong.items():
            self.wrong[name] += count
        self.longest_gap = max(self.longest_gap, other.longest_gap)
        self.longest_recovery = max(self.longest_recovery, other.longest_recovery)

    def count(self, answers):
        for name in WRONG:
            self.wrong[name] += answers.get(name, 0)

    def faults(self):
        return {name: count for name, count in self.wrong.items() if count}


def gaps_of(load, mended):
    """Returns the longest pause of any partition, overall and after the repair."""
    longest = recovery = 0.0
    for pauses in load["pauses"]:
        for pause in pauses:
            longest = max(longest, pause["seconds"])
            end = pause["since"] + pause["seconds"]
            if pause["since"] <= mended < end:
                recovery = max(recovery, end - mended)
    return longest, recovery


HEADINGS = ("fault", "times", "operations", "acked", "unknown", "refused", "lost", "twice",
            "not lin.", "other", "gap s", "recovery s")


def _cells(name, row):
    wrong = dict(row.wrong)
    lost = wrong.pop("lost") + wrong.pop("clients_lost")
    twice = wrong.pop("applied_twice")
    not_linearizable = wrong.pop("not_linearizable") + wrong.pop("undecided")
    return [name, str(row.times), str(row.operations), str(row.acknowledged), str(row.unknown),
            str(row.refused), str(lost), str(twice), str(not_linearizable), str(sum(wrong.values())),
            f"{row.longest_gap:.2f}", f"{row.longest_recovery:.2f}"]


def transactions(rows: dict[str, Row]) -> str:
    counts = sum((row.transactions for row in rows.values()), collections.Counter[str]())
    anomalies = sum(row.wrong["anomalies"] for row in rows.values())
    oldest = max((row.oldest_lock for row in rows.values()), default=0.0)
    return (f"transactions: done {counts['done']} ({counts['across']} across partitions), "
            f"not executed {counts['not_executed']}, unknown {counts['unknown']}; "
            f"operations on chains {counts['on_chains']}; anomalies {anomalies}; oldest lock {oldest:.2f} s")


def table(rows):
    """Formats one line per kind of fault, and a total."""
    total = Row()
    for row in rows.values():
        total.add(row)
    lines = [list(HEADINGS)] + [_cells(name, row) for name, row in sorted(rows.items())]
    lines.append(_cells("all", total))
    widths = [max(len(line[i]) for line in lines) for i in range(len(HEADINGS))]
    return "\n".join("  ".join(cell.ljust(width) if i == 0 else cell.rjust(width)
                               for i, (cell, width) in enumerate(zip(line, widths)))
                     for line in lines)
