"""An intended difference hides no other difference."""

import unittest

from findings import Difference, Findings


def encoding(in_redis: bytes) -> Difference:
    return Difference.of(["object", "encoding", "key"], (b"$", in_redis), (b"$", b"listpack"))


class Intended(unittest.TestCase):
    def test_only_an_intended_difference_repeats_an_intended_one(self) -> None:
        findings = Findings()
        findings.add(encoding(b"skiplist"), [], lambda steps: None, "a test")
        self.assertTrue(findings.is_known(encoding(b"skiplist")))
        self.assertFalse(findings.is_known(encoding(b"hashtable")))

    def test_a_name_may_be_cut_only_at_a_zero_byte(self) -> None:
        def is_intended(ours: bytes) -> bool:
            errors = ((b"-", b"NOGROUP No such key 'k' or consumer group '%s'" % name) for name in (b"a", ours))
            return Difference.of(["xclaim"], *errors).reason() is not None
        self.assertTrue(is_intended(b"a\0b"))
        self.assertFalse(is_intended(b"ab"))


if __name__ == "__main__":
    unittest.main()
