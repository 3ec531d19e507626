"""An intended difference hides no other difference of the same command and kind."""

import unittest

from findings import Difference, Findings


def encoding(in_redis: bytes) -> Difference:
    return Difference.of(["object", "encoding", "key"], (b"$", in_redis), (b"$", b"listpack"))


class Duplicates(unittest.TestCase):
    def test_only_an_intended_difference_repeats_an_intended_one(self) -> None:
        findings = Findings()
        findings.add(encoding(b"skiplist"), [], lambda steps: None, "a test")
        self.assertTrue(findings.is_known(encoding(b"skiplist")))
        self.assertFalse(findings.is_known(encoding(b"hashtable")))


if __name__ == "__main__":
    unittest.main()
