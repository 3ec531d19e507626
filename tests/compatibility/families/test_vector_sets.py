"""Compares vector sets with those of Redis 8.8, and exchanges DUMP payloads with it in both directions."""

import random
import re
import shlex
import subprocess
import sys
from typing import Any

from loomtools import case, interop, resp

SKIPPED = 77
REFERENCES = [peer for peer in interop.PEERS[1:]
              if " v=8.8." in subprocess.check_output([peer, "--version"], text=True)]

COMMANDS = """
vadd q values 3 1 2 3 a; vadd q values 3 -1 0.5 3 bb setattr '{"x":1}'; vadd q values 3 4 0 0 c; vadd q values 3 1 2 3 a
vadd n values 3 1 2 3 a noquant m 8; vadd n values 3 3 2 1 b noquant m 8; vadd n values 3 3 2 1 b
vadd n values 3 3 2 1 b noquant; vadd b values 3 1 -2 3 a bin; vadd b values 3 0 2 3 b bin cas; vadd z values 2 0 0 ''
vadd r reduce 2 values 4 1 2 3 4 a noquant; vadd r values 4 1 2 3 5 b noquant; vadd r values 2 1 2 c noquant
vadd r reduce 2 values 3 1 2 3 b noquant; vadd q reduce 3 values 3 1 2 3 e; vadd x reduce 5 values 2 1 2 a
vadd r3 reduce 3 values 5 1 2 3 4 5 a; vemb r3 a; vsim r values 2 1 2; vsim r values 4 1 2 3 4; vsim r values 3 1 2 3
vdim r; vdim no; vcard q; vcard no; vinfo no; type q; vemb q a; vemb q a raw; vemb z '' raw; vemb n a; vemb n a raw
vemb b a; vemb b a raw; vemb r a; vemb q no; vemb no a; vemb no a x; vlinks q no; vlinks q a x
vsim q ele a withscores; vsim q ele a withattribs; vsim q ele a withscores withattribs; vsim b ele a withscores
vsim n values 3 1 1 2 withscores; vsim no ele a x; vsim q ele a withscores filter 0; vsim q ele a epsilon 0.3
vsim q ele a truth nothread count 2; vsim q ele no; vsim q values 2 1 2; vsim q fp32 abc; vsim q ele a count 0
vsim q ele a count; vsim q ele a ef 0; vsim q ele a epsilon 0; vsim q ele a filter-ef 0
vgetattr q a; vgetattr q bb; vsetattr q a x; vgetattr q a; vsetattr q a ''; vgetattr q a; vsetattr q no x
vadd q values 3 1 2 4 bb; vgetattr q bb; vadd q values 3 1 2 4 bb setattr ''; vgetattr q bb
vismember q a; vismember no a; vrandmember no; vrandmember no 2; vrandmember q 0; vrandmember r -3; vrandmember r 3
vrandmember r; vrandmember q x; vrange q - +; vrange no - +; vrange q [a (c 5; vrange q (a [c; vrange q - + 2
vrange q - + 0; vrange q a b; vrange q [a b; vrange q + -; vrange q - + x; vrange q [c [a
vadd q values 2 1 2 a; vadd q values 3 1 2 x a; vadd q values 3 1 2 3; vadd q values 3 1 2 3 a x
vadd q values 3 1 2 3 a ef 0; vadd q values 3 1 2 3 a m 3; set s x; vcard s; vsim s x a; vadd s values 1 1 a
vrem q no; vrem no a; vrem q a; vrange q - +; vrem r a; exists r
vadd f values 1 1 none; vadd f values 1 1 a setattr '{"n":5,"s":"abc","t":true,"z":null,"a":[1,"x"],"o":{},"d":"5"}'
"""
FILTERS = """
1; .s; !.z; .z == null; .z == 0; .a; .o; 1 or .absent; .d == 5; .d > 4; .s < "abd"; "b" in .s; 'x' in .a; 2 in .a
.n in [1, 5]; .n in ["5"]; .n in []; .t == 1; 2 ** 3 ** 2 == 512; -2 ** 2 == 4; .n -1 == 4; .n % 3 == 2; not .n == 4
1 < 2 == 1; 1 or 0 and 0; (1 || 0) && 0; .n / 2 >= 2.5; .n != 5; 1 +; (1; foo; 1 2; [1,[2]]; .n in [1+4]
"""


def split(text: str) -> list[str]:
    return [part.strip() for line in text.strip().splitlines() for part in line.split(";")]


def rounded(reply: bytes) -> bytes:
    """Numbers may differ in their last bits, and so in the length of their text."""
    return re.sub(rb"(?m)^(\$\d+\r\n|,)(-?\d+(\.\d+)?(e-\d+)?)(?=\r)",
                  lambda found: b"%s%.4f" % (found[1][:1], float(found[2])), reply)


def wire_reply(node: interop.Node, protocol: int, command: list[str]) -> list[bytes]:
    """Returns the lines of the reply as they were sent."""
    with resp.Connection(node.port, timeout=interop.WAIT_SECONDS) as client:
        client.send_all([("HELLO", protocol), ("ECHO", "begin"), command, ("QUIT",)])
        return rounded(client.file.read().partition(b"begin\r\n")[2]).split(b"\r\n")


class VectorSets(interop.Case):
    def test_replies_are_those_of_redis(self) -> None:
        nodes = self.loomcache(), self.redis(peer=REFERENCES[0])
        commands = list(map(shlex.split, split(COMMANDS)))
        commands += [["vsim", "f", "ele", "a", "filter", text] for text in split(FILTERS)]
        for protocol in 2, 3:
            for command in [["flushall"], *commands]:
                with self.subTest(protocol=protocol, command=command):
                    self.assertEqual(*(wire_reply(node, protocol, command) for node in nodes))

    def test_each_restores_and_changes_the_payload_of_the_other(self) -> None:
        ours, theirs = self.connect(self.loomcache()), self.connect(self.redis(peer=REFERENCES[0]))
        generator = random.Random(31)

        def change(client: resp.Connection, reduce: list[Any], options: list[Any]) -> None:
            for index in range(120):
                vector = [generator.gauss(0, 1) for _ in range(20)]
                client.call("VADD", "k", *reduce, "VALUES", 20, *vector, generator.randrange(150), "EF", 20, *options)
                if index % 4 == 0:
                    client.call("VREM", "k", generator.randrange(150))

        def contents(client: resp.Connection) -> list[Any]:
            return [client.call("VINFO", "k")[:14]] + [
                (name, client.call("VEMB", "k", name, "RAW")[:2],
                 [*map(float, client.call("VEMB", "k", name, "RAW")[2:])],
                 client.call("VGETATTR", "k", name), list(map(sorted, client.call("VLINKS", "k", name))))
                for name in client.call("VRANGE", "k", "-", "+")]

        shapes: list[tuple[list[Any], list[Any]]] = [
            ([], ["SETATTR", '{"a":1}']), ([], ["BIN", "M", 4]), (["REDUCE", 9], ["NOQUANT", "M", 6])]
        for reduce, options in shapes:
            ours.call("DEL", "k")
            for source, target in [(ours, theirs), (theirs, ours), (ours, theirs)]:
                change(source, reduce, options)
                target.call("RESTORE", "k", 0, source.call("DUMP", "k"), "REPLACE")
                self.assertEqual(contents(target), contents(source))


if __name__ == "__main__":
    if not REFERENCES:
        print("skipped: REDIS_PEERS names no Redis 8.8")
        sys.exit(SKIPPED)
    case.main()
