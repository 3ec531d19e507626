"""tools/measure turns what its sections print into the tables of the manual. No server runs here."""

import contextlib
import io
import os
import re
import shlex
import tempfile
import unittest
from pathlib import Path

from loomtools.bench import table as printing
from loomtools.measurements import pages, results, summary, tables
from loomtools.measurements.sections import SECTIONS
from loomtools.server import ROOT
from loomtools.wait import wait_until

README, PERFORMANCE, RESULTS = (Path(ROOT, page).read_text()
                                for page in (pages.README, pages.PERFORMANCE, pages.RESULTS))
MEASURED = PERFORMANCE + RESULTS
PAGE = "Before.\n\n<!-- measured: applications -->\nold\n<!-- end -->\n\nAfter.\n"


def result_with(output: str) -> results.Result:
    return results.Result("tools/bench x", "loomcache 1.2.3", "2030-01-02", "2 cores", output)


def printed(*systems: tuple[str, float, float]) -> dict[str, list[results.Result]]:
    """As tools/bench prints it, among other text."""
    table = printing.Table()
    with contextlib.redirect_stdout(io.StringIO()) as output:
        table.line({"another table": "x", "system": "LoomCache"})
        for name, rate, cpu in systems:
            table.line({"work": "SET", "system": name, "ops/s": rate, "CPU us/op": cpu, "least": cpu / 2,
                        "most": cpu * 2, "goal": ""})
            print("a remark")
    return {"applications": [result_with(output.getvalue())]}


class Rendering(unittest.TestCase):
    def test_a_table_replaces_only_its_block_and_names_its_origin(self) -> None:
        found = printed(("LoomCache", 10_000, 1234), ("Redis 8.8", 1, 9.96), ("Valkey 9.1", 20_000, 617))
        page, faults = pages.render(PAGE, tables.TABLES, found)
        self.assertEqual(faults, [])
        self.assertEqual(page, PAGE.replace("old", """
| work | LoomCache | Redis 8.8 | Valkey 9.1 | ÷ Valkey | throughput ÷ Valkey |
| --- | --- | --- | --- | --- | --- |
| SET | 1,234 (617 to 2,468) | 10 (5.0 to 20) | 617 (308 to 1,234) | 2.0 | 0.50 |

<sub>loomcache 1.2.3, 2030-01-02, 2 cores: `tools/bench x`</sub>
"""))
        self.assertEqual(pages.render(page, tables.TABLES, found), (page, []))

    def test_several_runs_give_each_figure_its_median_and_range(self) -> None:
        table = pages.Table(lambda result: results.rows_of(result.output), ["x"])
        runs = [result_with(f"| 10{number} MB | a | b | c | d |\n| SET 1 | {row} |") for number, row in enumerate((
            "9.5 / 7 | 0 | 1.0 % | 2.5", "1,200 / 7 | 0 | 3.0 % | unfinished", "30 / 7 | 0 | 2.0 % | 1.5"))]
        text = table.markdown({"x": runs})
        self.assertIn("| 100 MB | a |", text)
        self.assertIn("| SET 1 | 30 (9.5 to 1,200) / 7 | 0 | 2.0 % (1.0 to 3.0 %) | 2.5 (1.5 to unfinished) |", text)
        self.assertIn("3 runs of `tools/bench x`", text)
        with self.assertRaises(ValueError):
            table.markdown({"x": [*runs, result_with("| a row is missing |")]})

    def test_a_table_without_a_result_stays(self) -> None:
        self.assertEqual(pages.render(PAGE, tables.TABLES, {}), (PAGE, []))

    def test_a_summary_is_not_written_from_results(self) -> None:
        self.assertEqual(pages.render(PERFORMANCE, tables.TABLES, {}), (PERFORMANCE, []))

    def test_a_result_that_lacks_a_system_is_a_fault_and_changes_nothing(self) -> None:
        page, [fault] = pages.render(PAGE, tables.TABLES, printed(("LoomCache", 1, 1), ("Redis 8.8", 1, 1)))
        self.assertEqual(page, PAGE)
        self.assertRegex(fault, "applications.*Valkey 9.1")

    def test_figures_have_two_digits_and_texts_stay(self) -> None:
        shown = {"1.31 (missed)": "1.3", "0.0456": "0.046", "1e+03": "1,000", "12,345": "12,345", "0": "0", "-": "",
                 "not in this run": "not in this run"}
        self.assertEqual({cell: tables.show(cell) for cell in shown}, shown)

    def test_the_pages_the_tables_and_the_sections_match(self) -> None:
        blocks = [name for _, name, _ in pages.BLOCK.findall(README + MEASURED)]
        self.assertCountEqual(blocks, [*tables.TABLES, *summary.SUMMARIES])
        self.assertCountEqual({name for table in tables.TABLES.values() for name in table.sections},
                              [section.name for section in SECTIONS])
        runs = {section.name: section.runs for section in SECTIONS}
        for name, table in tables.TABLES.items():
            self.assertEqual(len({runs[section] for section in table.sections}), 1, name)
        for section in SECTIONS:
            self.assertTrue(Path(ROOT, shlex.split(section.command.removeprefix("python3 "))[0]).exists(), section.name)


class Summary(unittest.TestCase):
    def test_the_summaries_have_the_figures_of_the_tables(self) -> None:
        for page in README, PERFORMANCE, RESULTS:
            self.assertEqual(summary.render(page, MEASURED), page, "run tools/measure --render")

    def test_a_cost_follows_the_median_of_its_table(self) -> None:
        changed = re.sub(r"^(\| restore into three nodes) .*", r"\1 | 77 (1 to 99) | 7.0 | 11 |", MEASURED,
                         flags=re.MULTILINE)
        self.assertRegex(summary.render(PERFORMANCE, changed), r"\| a restore, s \| .* \| 77 \| 7\.0 \|")

    def test_the_figure_decides_whether_a_row_is_a_saving_or_a_cost(self) -> None:
        for figure, verdict in ("0.11", "less"), ("0.91", "similar"), ("9.1", "more"):
            changed = re.sub(r"^(\| mixed .*) \S+ \|$", rf"\1 {figure} |", MEASURED, flags=re.MULTILINE)
            self.assertIn(f"| {verdict} memory | **{figure}** | mixed", summary.render(README, changed))

    def test_a_missing_row_is_named(self) -> None:
        with self.assertRaisesRegex(LookupError, "Celery"):
            summary.render(README, MEASURED.replace("| Celery |", "| other |"))


class Running(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_command(self, command: str, seconds: float = 60) -> str:
        return results.run(command, seconds, self.folder / "out", self.folder / "err")

    def test_a_saved_result_is_loaded_again(self) -> None:
        result = results.Result("echo", "version", "date", "machine", self.run_command("echo 'µs | 1'"))
        results.save([result], self.folder / "name.json")
        self.assertEqual(results.load(self.folder), {"name": [result]})
        self.assertEqual(result.output, "µs | 1\n")

    def test_a_command_fails_by_its_exit_code_its_absence_or_its_deadline(self) -> None:
        for command, seconds, reason in (("false", 60, "exit code is 1"), ("./absent", 60, "No such file"),
                                         ("sleep 1", 0.01, "not ended within 0.01 s")):
            with self.assertRaisesRegex(results.Failed, reason):
                self.run_command(command, seconds)

    def test_a_command_leaves_no_process_and_no_temporary_file(self) -> None:
        pid, temporary = self.run_command("sh -c 'sleep 600 & echo $!; mktemp'").split()
        self.assertFalse(os.path.exists(temporary))

        def has_ended() -> bool:
            with contextlib.suppress(OSError):
                return bool(re.search(r"State:\s+Z", Path(f"/proc/{pid}/status").read_text()))
            return True
        wait_until(has_ended, 60, "the child has ended")


if __name__ == "__main__":
    unittest.main()
