"""The table of results: what was measured, the goal, both figures, and their ratio."""

Figure = float | str | None
Goal = tuple[str, float] | str | None

GOALS = {
    # (scenario, operation or None for all, figure): goal for ours / Redis's, and whether it is a ceiling.
    ("memory-p1", "set", "rps"): (">=", 1.0), ("memory-p1", "get", "rps"): (">=", 1.0),
    ("memory-p1", "set", "cpu_us"): ("<=", 1.0), ("memory-p1", "get", "cpu_us"): ("<=", 1.0),
    ("memory-p16", "set", "rps"): (">=", 1.2), ("memory-p16", "get", "rps"): (">=", 1.2),
    ("memory-p16", "set", "cpu_us"): ("<=", 0.75), ("memory-p16", "get", "cpu_us"): ("<=", 0.75),
    ("always-p1", "set", "rps"): (">=", 1.0), ("always-p1", "set", "p99"): ("<=", 1.0),
    ("always-p16", "set", "rps"): (">=", 1.2),
    ("types", None, "rps"): (">=", 1.0), ("types", None, "cpu_us"): ("<=", 1.0),
    ("cluster", "set", "rps"): (">=", 2.0), ("cluster", "set", "cpu_us"): ("<=", 0.6),
    ("standalone", None, "cpu_us"): ("<=", 1.03),
    ("partitions", "set", "rps"): (">=", 0.9),
    ("regression", None, "rps"): (">=", 0.98), ("regression", None, "cpu_us"): ("<=", 1.02),
}

UNITS = {"rps": "ops/s", "p50": "p50 ms", "p99": "p99 ms", "p999": "p99.9 ms",
         "cpu_us": "CPU us/op"}


class Table:
    def __init__(self) -> None:
        self._columns: list[str] = []

    def is_empty(self) -> bool:
        return not self._columns

    def line(self, cells: dict[str, Figure]) -> None:
        """Prints cells by the names of their columns. Other columns than the last line's start a new table."""
        if list(cells) != self._columns:
            print("\n" if self._columns else "", end="")
            self._columns = list(cells)
            print(f"| {' | '.join(cells)} |\n|{' --- |' * len(cells)}")
        print(f"| {' | '.join(map(show, cells.values()))} |", flush=True)

    def row(self, what, goal, ours, theirs, ratio=None):
        """Figures may be numbers or text; without a ratio it is that of the numbers."""
        if ratio is None and isinstance(ours, (int, float)) and isinstance(theirs, (int, float)):
            ratio = ours / theirs if theirs else None
        self.line({"what": what, "goal": show_goal(goal), "LoomCache": ours, "Redis": theirs,
                   "ratio": show_ratio(ratio, goal) if isinstance(ratio, (int, float)) else ""})

    def rows(self, scenario, operation, ours, theirs, label=None):
        """One row for each figure that both samples have."""
        for figure, unit in UNITS.items():
            if figure in ours and figure in theirs:
                goal = GOALS.get((scenario, operation, figure), GOALS.get((scenario, None, figure)))
                self.row(f"{label or scenario}: {operation.upper()} {unit}", goal, ours[figure], theirs[figure])


def show_goal(goal: Goal) -> str:
    return goal if isinstance(goal, str) else f"{goal[0]} {goal[1]:g} x" if goal else ""


def show_ratio(ratio: float, goal: Goal = None) -> str:
    is_met = not isinstance(goal, tuple) or (ratio >= goal[1] if goal[0] == ">=" else ratio <= goal[1])
    return f"{ratio:.2f}" + ("" if is_met else " (missed)")


def show(figure):
    if figure is None:
        return "-"
    if isinstance(figure, str):
        return figure
    return f"{figure:,.0f}" if figure >= 1000 else f"{figure:.3g}"
