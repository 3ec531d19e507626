"""The manual's checker names each kind of mistake, and accepts its correction."""

import unittest
from pathlib import Path

from loomtools.docs import Manual

ROOT = Path(__file__).resolve().parents[3]
# A text with a gap, what is right there, and what is wrong.
CASES = [
    ("[a](docs/reference/{}.md)", "limits", "limitz"),
    ("[a](docs/reference/limits.md#{})", "not-supported", "unsupported"),
    ("`tools/{}`", "run", "walk"),
    ("`{} key`", "HGETALL", "HGETAL"),
    ("`CLUSTER {}`", "DRAIN", "KILL"),
    ("```sh\nredis-cli -c -p 1 {} a\n```", "GET", "PUT"),
    ("`{}`", "cluster-view", "cluster-views"),
    ("`{} no`", "appendonly", "apendonly"),
    ("`CONFIG SET {} 1`", "hz", "hertz"),
    ("```sh\nloomcache --port 1 \\\n  --{} 2\n```", "threads", "thread"),
    ("```yaml\n- LOOMCACHE_{}=1\n```", "MAXMEMORY", "MEMORY"),
    ("```conf\n{} 1\n```", "tls-port", "ssl-port"),
    ("`loomcache_{}`", "ready", "steady"),
    ("| message | cause |\n| `cannot {} on` | |", "listen", "hear"),
]


class Checker(unittest.TestCase):
    def test_each_mistake_is_named(self) -> None:
        manual = Manual(ROOT)
        for text, right, wrong in CASES:
            with self.subTest(text):
                self.assertEqual(list(manual.missing_in(ROOT / "README.md", text.format(right))), [])
                ((_, missing),) = manual.missing_in(ROOT / "README.md", text.format(wrong))
                self.assertIn(wrong.lower(), missing.lower())

    def test_a_users_page_names_installed_programs(self) -> None:
        manual = Manual(ROOT)
        users, developers = ROOT / "docs/cache/cache.md", ROOT / "docs/internals/storage.md"
        ((_, missing),) = manual.missing_in(users, "`tools/cluster start`")
        self.assertIn("loomcache-cluster", missing)
        self.assertEqual(list(manual.missing_in(users, "`loomcache-cluster`, or `tools/cluster` in a checkout")), [])
        self.assertEqual(list(manual.missing_in(users, "`tools/inspector`")), [])
        self.assertEqual(list(manual.missing_in(developers, "`tools/cluster start`")), [])


if __name__ == "__main__":
    unittest.main()
