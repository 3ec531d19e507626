"""CONFIG SET appendonly yes, with which Redis's procedures end a restore."""

import concurrent.futures
import threading

import samples
from loomtools import resp
from loomtools.case import main
from loomtools.interop import Case, Node, replicaof

TURN_ON = "CONFIG SET appendonly yes"
LIBRARY = "#!lua name=shop\nredis.register_function('answer', function() return 42 end)"
WITHOUT_LOG = (["appendonly no"], ["appendonly no", 'save ""'], ["profile cache"], ["profile cache", "tiering yes"])


def add_setting(node: Node, line: str) -> None:
    node.configure(*node.configuration.read_text().splitlines(), line)


class LogStart(Case):
    def test_a_restored_file_and_later_writes_outlive_a_crash(self) -> None:
        redis = self.redis()
        samples.fill(redis)
        redis.run("SAVE")
        for settings in WITHOUT_LOG:
            with self.subTest(settings):
                folder = self.folder()
                (folder / "dump.rdb").write_bytes((redis.path / "dump.rdb").read_bytes())
                ours = self.loomcache(*settings, folder=folder)
                ours.run("SET before 1", TURN_ON + " timeout 500", TURN_ON, "CONFIG REWRITE", "INCR before")
                self.wait_info(ours, aof_enabled=1, aof_rewrite_in_progress=0, aof_last_bgrewrite_status="ok")
                self.assertEqual(ours.run("CONFIG GET timeout", "SET after 1", "WAITAOF 1 0 0"),
                                 [[b"timeout", b"500"], "OK", [1, 0]])
                ours.call("FUNCTION", "LOAD", LIBRARY)
                expected = ours.data()
                ours.crash_and_restart()
                self.assert_data(ours, expected)

    def test_clients_and_replicas_keep_working_and_lose_nothing(self) -> None:
        ours = self.loomcache("appendonly yes")
        ours.run("SET counter 0")
        ours.stop()
        add_setting(ours, "appendonly no")  # The old log must not return.
        ours.start().wait_ready()
        replica, waiter = self.redis(replicaof(ours)), self.connect(ours)
        self.wait_equal(ours, replica)
        ends = threading.Event()

        def count() -> int:
            with resp.Connection(ours.port, timeout=60) as client:
                total = 0
                while not ends.is_set():
                    total += 1
                    self.assertEqual(client.call("INCR", "counter"), total)
                return total
        with concurrent.futures.ThreadPoolExecutor() as pool:
            counted, popped = pool.submit(count), pool.submit(waiter.call, "BLPOP", "queue", 30)
            try:
                self.wait_info(ours, blocked_clients=1)
                self.assertEqual(list(pool.map(ours.run, [TURN_ON] * 2)), [["OK"]] * 2)
                ours.run("RPUSH queue job")
            finally:
                ends.set()
        self.assertEqual(popped.result(), [b"queue", b"job"])
        self.wait_equal(ours, replica)
        self.assertEqual(ours.synchronisations(), (1, 0))
        for setting in "appendonly no", "appendonly yes":  # The first is for an operator who forgets the file.
            add_setting(ours, setting)
            ours.crash_and_restart()
            self.assertEqual(ours.call("GET", "counter"), b"%d" % counted.result())

    def test_a_replica_of_redis_continues_its_stream_after_a_crash(self) -> None:
        redis = self.redis()
        ours = self.loomcache("appendonly no", replicaof(redis))
        redis.run("INCR counter")
        self.wait_equal(redis, ours)
        ours.run(TURN_ON, "CONFIG REWRITE")
        redis.run("INCR counter")
        self.wait_equal(redis, ours)
        ours.crash_and_restart()
        self.wait_equal(redis, ours)
        self.assertEqual(redis.synchronisations(), (1, 1))

    def test_a_crash_or_failure_at_any_checkpoint_leaves_a_server_that_starts_with_its_keys(self) -> None:
        # The keys and the definitions each take two checkpoints. The third is that of the keys beside the new log.
        for action in "crash", "fail":
            with self.subTest(action):
                ours = self.node(self.failpoints_program, "appendonly no", 'save ""')
                ours.start({"LOOMCACHE_FAILPOINTS": f"checkpoint.before_finish={action}@3,"
                                                    "checkpoint.after_ingest=sleep:200"}).wait_ready()
                ours.may_fail = True
                ours.run("SET key value")
                with concurrent.futures.ThreadPoolExecutor() as pool:
                    turning = pool.submit(ours.run, TURN_ON)
                    while not turning.done():  # So the first checkpoint does not reach the log.
                        ours.answers("INCR", "counter")
                if action == "fail":
                    self.assertRegex(str(turning.exception()), "try again: .*checkpoint.before_finish")
                    self.wait_info(ours, aof_enabled=0)
                    ours.run(TURN_ON, "SET key later")
                else:
                    self.assertIsInstance(turning.exception(), OSError)
                add_setting(ours, "appendonly yes")
                ours.crash_and_restart()
                self.assertEqual(ours.call("GET", "key"), b"later" if action == "fail" else b"value")

    def test_a_refusal_names_the_step_and_changes_nothing(self) -> None:
        self.refused("set 'appendonly no' in the configuration, and restart", self.loomcache(),
                     "CONFIG SET appendonly no")
        ours = self.loomcache("appendonly no")
        self.refused("timeout", ours, TURN_ON + " timeout never")
        self.wait_info(ours, aof_enabled=0)
        for view in "redis-cluster", "forwarding":
            nodes = self.prepare(self.program, "appendonly no", view=view, nodes=1)
            nodes.start()
            self.refused("configuration of each node, and restart the nodes one by one", nodes.servers[0], TURN_ON)
            self.wait_info(nodes.servers[0], aof_enabled=0)


if __name__ == "__main__":
    main()
