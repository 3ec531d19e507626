"""k8s/scale on real processes, with a kubectl that starts and stops those.

  tests/run tests/deployment/k8s/test_scale.py BINARY ADMIN [unittest's arguments]
"""

import os
import signal
import sys
import unittest

from pods import Pods

BINARY = ADMIN = None


class Scale(unittest.TestCase):
    def setUp(self):
        self.pods = Pods(BINARY, ADMIN)
        self.addCleanup(self.pods.close)
        self.pods.start(3)
        self.pods.write_keys()

    def test_three_become_five_and_three_again_and_lose_nothing(self):
        pods = self.pods
        out = pods.scale("5", "--namespace", "cache")
        self.assertEqual(out.returncode, 0, out.stdout + out.stderr)
        pods.await_that(lambda: {3, 4} <= pods.leaders(), "the new pods lead something")

        inward = pods.scale("3", "--namespace", "cache")
        self.assertEqual(inward.returncode, 0, inward.stdout + inward.stderr)
        self.assertEqual(pods.missing_keys(), [])
        self.assertLessEqual(pods.leaders(), {0, 1, 2})
        pods.await_that(lambda: b"cluster_known_nodes:3" in pods.call(0, "CLUSTER", "INFO"),
                        "the nodes are forgotten")
        self.assertFalse(os.path.exists(pods.volume(3)) or os.path.exists(pods.volume(4)))
        self.assertTrue(all(os.path.exists(pods.volume(number)) for number in range(3)))

        own = [line for line in pods.calls() if "--namespace" in line]
        self.assertEqual(own, pods.calls()[2:], "a command forgot the namespace")

    def test_only_a_volume_that_was_drained_is_deleted(self) -> None:
        pods = self.pods
        pods.kubectl("scale", "statefulset", "loomcache", "--replicas=2")
        pods.await_that(lambda: pods.leaders() == {0, 1}, "the others lead")
        pods.kubectl("exec", "loomcache-0", "--", "loomcache-admin", "recover", "--yes", "loomcache-2")
        pods.kubectl("scale", "statefulset", "loomcache", "--replicas=3")
        self.assertIn("data-loomcache-2 is kept", pods.scale("2").stderr)
        self.assertTrue(os.path.exists(pods.volume(2)))

    def test_nobody_is_taken_away_whom_the_others_cannot_do_without(self):
        pods = self.pods
        os.kill(pods.process(1), signal.SIGKILL)
        refused = pods.scale("2")
        self.assertNotEqual(refused.returncode, 0, refused.stdout)
        self.assertIn("nothing was scaled", refused.stderr)
        self.assertNotIn("scale statefulset loomcache --replicas=2", pods.calls())
        self.assertEqual(pods.missing_keys(2), [])


if __name__ == "__main__":
    BINARY, ADMIN = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main()
