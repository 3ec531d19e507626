"""What the campaign promises without a server: which shapes a night has, and how its runs end."""

import contextlib
import io
import itertools
import sys
import tempfile
import unittest
from pathlib import Path

from loomtools.campaign import shapes
from loomtools.campaign.pool import Pool
from loomtools.campaign.shapes import NIGHT_RUNS, Shape


class Nights(unittest.TestCase):
    def test_each_check_meets_every_pair_that_can_go_together(self) -> None:
        possible = shapes.pairs_of(shapes.fitting())
        for number in 0, 1, 2, 77, 9_999_999:
            drawn = [shapes.draw(number * NIGHT_RUNS + index) for index in range(NIGHT_RUNS)]
            self.assertTrue(all(shape.is_possible() for shape in drawn))
            self.assertEqual(possible - shapes.pairs_of(drawn), set())

    def test_only_pairs_that_make_no_sense_are_left_out(self) -> None:
        every = {(check, (one, a), (other, b)) for check, switches in shapes.SWITCHES.items()
                 for one, other in itertools.combinations(switches, 2) for a in switches[one] for b in switches[other]}
        for pair in every - shapes.pairs_of(shapes.fitting()):
            values = dict(pair[1:])
            is_alone = values.get("view") == "single" or values.get("nodes") == 1
            is_unsplit = values.get("partitions") == 1 and (values.get("moves") or values.get("transactions"))
            self.assertTrue(is_alone or is_unsplit or values == {"view": "redis-cluster", "transactions": True}, pair)

    def test_a_printed_shape_pins_only_itself(self) -> None:
        for shape in shapes.night(3):
            self.assertEqual(shapes.fitting(tuple(map(shapes.parse_pin, str(shape).split()))), [shape])

    def test_seeds_draw_the_switches_that_are_not_pinned(self) -> None:
        drawn = shapes.night(0, (("moves", True), ("nodes", 7)))
        self.assertEqual({(shape.moves, shape.nodes) for shape in drawn}, {(True, 7)})
        self.assertEqual({shape.check for shape in drawn}, {"replies", "faults"})

    def test_wrong_pins_are_refused(self) -> None:
        for word in "colour=red", "moves=maybe", "nodes=many":
            self.assertRaises(ValueError, shapes.parse_pin, word)
        self.assertEqual(shapes.fitting((("view", "single"), ("moves", True))), [])


class Runs(unittest.TestCase):
    """Each run exits with its seed, and that of the seed 9 never ends."""

    def play(self, *seeds: int, seconds_max: float = 600, stops: bool = False) -> tuple[int, str]:
        program = "import signal, sys; seed = int(sys.argv[2]); signal.pause() if seed == 9 else sys.exit(seed)"
        with tempfile.TemporaryDirectory() as logs, contextlib.redirect_stdout(io.StringIO()) as output:
            pool = Pool([sys.executable, "-c", program], Path(logs), lambda _: seconds_max, stops)
            return pool.run(dict.fromkeys(seeds, Shape("replies")), jobs=2), output.getvalue().splitlines()[-1]

    def test_a_failure_outweighs_a_skip_and_stops_no_other_run(self) -> None:
        self.assertEqual(self.play(1, 77, 0), (1, "1 runs passed; skipped: [77]; failed: [1]"))
        self.assertEqual(self.play(0, 77)[0], 77)
        self.assertEqual(self.play(0)[0], 0)

    def test_the_first_finding_ends_all_runs_on_request(self) -> None:
        self.assertEqual(self.play(9, 1, 2, stops=True), (1, "0 runs passed; skipped: none; failed: [1]"))

    def test_a_run_that_does_not_end_fails(self) -> None:
        self.assertEqual(self.play(9, seconds_max=0), (1, "0 runs passed; skipped: none; failed: [9]"))


if __name__ == "__main__":
    unittest.main()
