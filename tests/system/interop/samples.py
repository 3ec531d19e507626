"""Data and traffic for the tests."""

import contextlib
import random
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from loomtools import dataset, resp
from loomtools.interop import WAIT_SECONDS, Node
from loomtools.wait import wait_until

FAR_MS = 4_000_000_000_123
ACCOUNTS = 2000


def load_library(name: str) -> str:
    """Returns the command that loads a library with the functions <name>_get and <name>_incr."""
    return f'''FUNCTION LOAD "#!lua name={name}
        redis.register_function('{name}_incr', function(keys) return redis.call('incr', keys[1]) end)
        redis.register_function{{function_name='{name}_get', flags={{'no-writes'}},
                                 callback=function(keys) return redis.call('get', keys[1]) end}}"'''


def fill(node: Node) -> None:
    """Writes every type in its small and large encoding, deadlines, several databases and a library."""
    members = " ".join(f"member{n}" for n in range(600))
    pairs = " ".join(f"{n} member{n}" for n in range(600))
    node.call("SET", b"binary\0\r\n\xff", bytes(range(256)))
    node.run("SET text hello", "SET number -70000", "SET '' ''", f"SET compressible {'ab' * 5000}",
             "SETBIT bits 1000 1", "PFADD visitors a b c", "GEOADD cities 13.36 38.11 Palermo",
             "RPUSH list a 1 b", f"RPUSH long-list {members} {pairs}", "HSET hash a 1 b x", f"HSET large-hash {pairs}",
             "SADD numbers 1 2 70000", "SADD set a b c", f"SADD large-set {members}",
             "ZADD zset 1.5 a -inf b", f"ZADD large-zset {pairs}", f"PEXPIREAT hash {FAR_MS}",
             *(f"XADD stream {n}-1 field{n % 3} {n}" for n in range(1, 130)), "XDEL stream 50-1",
             "XGROUP CREATE stream group 0", "XREADGROUP GROUP group ann COUNT 3 STREAMS stream >",
             "XGROUP CREATECONSUMER stream group idle", "XGROUP CREATE empty-stream group $ MKSTREAM",
             "SELECT 3", "SET text three EX 100000", "SELECT 15", "RPUSH list last",
             *([] if node.is_redis6 else [load_library("first")]))


def change(node: Node) -> None:
    """Changes the data of `fill`, mostly with commands that a master rewrites before it replicates them."""
    script = "redis.call('set', KEYS[1], redis.call('time')[2]) redis.call('spop', KEYS[2])"
    node.run("INCR counter", "APPEND text !", "INCRBYFLOAT float 0.1", "HINCRBYFLOAT hash a 0.5", "SPOP large-set 7",
             "SETEX session 100000 x", "EXPIRE list 100000", "GETEX text PX 100000000", "GETDEL number",
             "BLMOVE long-list list LEFT RIGHT 1", "BZPOPMIN large-zset 1", "SORT numbers STORE sorted",
             "XADD stream * a b", "XREADGROUP GROUP group bob COUNT 2 STREAMS stream >", "XACK stream group 1-1",
             "XCLAIM stream group bob 0 2-1", f'EVAL "{script}" 2 clock large-set', "COPY hash copy DB 5 REPLACE",
             "MULTI", "INCR counter", "SELECT 7", "INCR counter", "EXEC", "SWAPDB 3 4", "MOVE counter 8",
             "SELECT 15", "FLUSHDB", "RPUSH list again")


def write_bulk(node: Node, megabytes: int, keys: int = 8) -> None:
    """Writes incompressible values of 64 KiB to the keys in turn."""
    generator = random.Random(megabytes)
    with resp.Connection(node.port, timeout=WAIT_SECONDS) as client:
        for n in range(megabytes * 16):
            client.call("SET", f"bulk{n % keys}", generator.randbytes(1 << 16))


@contextlib.contextmanager
def repeating(step: Callable[[], object]) -> Iterator[None]:
    """Calls `step` on a thread, from before the context starts until it ends."""
    ended = threading.Event()

    def repeat() -> None:
        while not ended.wait(0.001):
            step()
    step()
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(repeat)
        try:
            yield
        finally:
            ended.set()
            running.result()  # Its failure is the likely cause of one in the context.


class Ledger:
    """Increments accounts in a fixed order, so that their sum determines each of them at any single moment."""

    def __init__(self, client: resp.Connection) -> None:
        self.client, self.total = client, 0

    def step(self) -> None:
        commands = [["INCR", f"account{n % ACCOUNTS}"] for n in range(self.total, self.total + 20)]
        replies = dataset.pipeline(self.client, [["MULTI"], *commands, ["INCRBY", "total", 20], ["EXEC"]])
        self.total += 20
        assert replies[-1][-1] == self.total, replies

    def wait_for_more(self, count: int = 200) -> None:
        goal = self.total + count
        wait_until(lambda: self.total >= goal, WAIT_SECONDS, "further writes")

    @staticmethod
    def audit(node: Node) -> int:
        """Requires that the accounts are those of one moment, and returns their sum."""
        names = [f"account{n}" for n in range(ACCOUNTS)]
        total, *accounts = (int(value or 0) for value in node.call("MGET", "total", *names))
        wrong = [(n, value) for n, value in enumerate(accounts) if value != len(range(n, total, ACCOUNTS))]
        assert not wrong, f"with a total of {total}, these accounts are from another moment: {wrong[:10]}"
        return total
