"""What docs/operate/kubernetes.md says of backing up and restoring, on real processes.

  tests/run tests/deployment/k8s/test_backup.py BINARY [unittest's arguments]
"""

import os
import signal
import sys
import threading
import unittest

from pods import Pods

BINARY = None


class Backup(unittest.TestCase):
    def setUp(self):
        self.original = Pods(BINARY)
        self.addCleanup(self.original.close)
        self.original.start(3)
        self.original.write_keys()

    def restore(self):
        """The volumes' copies in pods with other addresses, while the original is no more."""
        copy = Pods(BINARY)
        self.addCleanup(copy.close)
        copy.copy_volumes_of(self.original, 3)
        for process in self.original.processes():
            os.kill(process, signal.SIGKILL)
        copy.start(3)
        return copy

    def test_volumes_of_one_moment_taken_under_load_are_a_cluster_with_all_that_was_acknowledged(self):
        acknowledged = []
        stop = threading.Event()

        def write():
            while not stop.is_set():
                key = f"load:{len(acknowledged)}"
                try:
                    self.original.call(0, "SET", key, key)
                except OSError:
                    return  # It was killed.
                acknowledged.append(key)

        writer = threading.Thread(target=write, daemon=True)
        writer.start()
        self.original.await_that(lambda: len(acknowledged) > 50, "some writes")
        # As a group snapshot does: nothing happens anywhere while it is taken.
        for process in self.original.processes():
            os.kill(process, signal.SIGSTOP)
        before = list(acknowledged)
        stop.set()
        copy = self.restore()
        self.assertEqual(copy.missing_keys(), [])
        self.assertEqual([key for key in before if copy.call(0, "GET", key) != key.encode()], [])
        self.assertEqual(copy.call(1, "SET", "after", "restore"), "OK")

    def test_volumes_of_a_cluster_that_was_stopped_are_that_cluster(self):
        identity = self.original.call(0, "CLUSTER", "MYID")
        self.original.kubectl("scale", "statefulset", "loomcache", "--replicas=0")
        copy = self.restore()
        self.assertEqual(copy.missing_keys(), [])
        self.assertEqual(copy.call(0, "CLUSTER", "MYID"), identity)


if __name__ == "__main__":
    BINARY = os.path.abspath(sys.argv.pop(1))
    unittest.main()
