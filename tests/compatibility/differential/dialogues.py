"""Runs the dialogues of dialogues.txt against redis-server and loomcache, and compares what each client receives."""

import argparse
import contextlib
import pathlib
import re
import shlex
import sys

from loomtools import reference, tiering
from servers import TIERING, running
from wire import Connection, Lost, parse_all

FILE = pathlib.Path(__file__).with_name("dialogues.txt")
SKIPPED = 77
IDLE_FLUSH = ("DEBUG", "SLEEP", "0")  # Redis gets as many commands as ours, because dialogues count them.
TIMES = re.compile(r"usec(_per_call)?=[\d.]+,")
VERSIONS = re.compile(r"  # (since|before) (\d+)\.(\d+).*")


def is_compared(line: str, series: reference.Series | None) -> bool:
    found = VERSIONS.search(line)
    return not found or not series or (series[1:] >= (int(found[2]), int(found[3]))) == (found[1] == "since")


def read(text: str) -> dict[str, list[str]]:
    """The lines of each dialogue, by its title."""
    dialogues: dict[str, list[str]] = {}
    lines: list[str] = []
    for line in text.splitlines():
        if line.startswith("= "):
            lines = dialogues[line[2:]] = []
        elif line and not line.startswith("#"):
            lines.append(line)
    return dialogues


class Dialogue:
    """The clients of one dialogue with one server."""

    def __init__(self, port: int) -> None:
        self.port, self.clients, self.ids = port, {}, {}
        self.queueing: set[str] = set()  # Clients within MULTI, where PING would be queued.
        self.named: set[str] = set()  # Clients whose ids were sent to the server.

    def client(self, name: str) -> Connection:
        if name not in self.clients:
            self.clients[name] = client = Connection(self.port, 3 if name.isupper() else 2)
            self.ids[name] = int(client.ask("CLIENT", "ID")[1])
        return self.clients[name]

    def say(self, line: str) -> str:
        """Sends the line and returns its client's reply, unless the line does not wait for one."""
        name, how, rest = line[0], line[1], line[2:]
        rest, _, wanted = rest.partition(" | ")
        client = self.client(name)
        for other, number in self.ids.items():
            if f"${other}" in rest:
                rest = rest.replace(f"${other}", str(number))
                self.named.add(other)
        words = [word.replace("\\n", "\n") for word in shlex.split(rest)]
        calls = [words] if words else []
        try:
            if words and (words[0] == "multi" or name in self.queueing):
                client.send_all(calls)
                self.queueing.add(name)
                if words[0] in ("exec", "discard"):
                    self.queueing.remove(name)
                return self.show(read_reply(client), wanted)
            if how == ">":
                client.send_all([*calls, ["PING", "=end="]])
                return ""
            heard = client.read_until("=end=") if how == "<" else client.exchange(calls)
        except Lost as lost:
            del self.clients[name]
            return self.show(lost.data, wanted) + f" ({lost})"
        return self.show(heard, wanted)

    def show(self, data: bytes, wanted: str) -> str:
        if wanted:
            lines = data.decode("latin-1").splitlines()
            return " ".join(TIMES.sub("", line) for line in sorted(lines) if line.startswith(tuple(wanted.split())))
        text = repr(parse_all(data))
        for name in self.named:
            text = text.replace(f"(b':', b'{self.ids[name]}')", f"${name}")
        return text

    def close(self) -> None:
        for client in self.clients.values():
            client.close()


def read_reply(client: Connection) -> bytes:
    """One whole reply, with the messages that came before it."""
    data = client.unread
    while not any(reply[0] != b">" for reply in parse_all(data)):
        more = client.socket.recv(1 << 20)
        if not more:
            raise Lost("closed the connection", data)
        data += more
    client.unread = b""
    return data


def hold(port: int, lines: list[str]) -> list[str]:
    dialogue = Dialogue(port)
    try:
        return [dialogue.say(VERSIONS.sub("", line)) for line in lines]
    finally:
        dialogue.close()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    parser.add_argument("--reference", default=reference.choose())
    parser.add_argument("--only", default="", help="a part of the title")
    parser.add_argument("--threads", help="of loomcache")
    parser.add_argument("--tiering", action="store_true", help="all values go to disk before each line")
    parser.add_argument("--show", action="store_true", help="all that redis-server answers")
    options = parser.parse_args()
    if not reference.is_comparable(options.reference):
        return SKIPPED
    more = ["--threads", options.threads] if options.threads else []
    more += TIERING if options.tiering else []
    different, series = 0, reference.series(options.reference)
    for title, lines in read(FILE.read_text()).items():
        if options.only not in title:
            continue
        heard = []
        for binary, *arguments in ((options.reference, "--enable-debug-command", "yes"), (options.binary, *more)):
            with running(binary, *arguments) as server:
                flush = tiering.FORCE if TIERING[0] in arguments else IDLE_FLUSH
                with server.forcing_to_disk(flush) if options.tiering else contextlib.nullcontext():
                    heard.append(hold(server.port, lines))
        for line, theirs, ours in zip(lines, *heard):
            if options.show:
                print(f"{title[:20]:20} {line}\n        {theirs}")
            if theirs == ours or not is_compared(line, series):
                continue
            print(f"{title}\n  {line}\n    redis: {theirs}\n    here:  {ours}", flush=True)
            different += 1
    print(f"{different} lines differ")
    return min(different, 1)


if __name__ == "__main__":
    sys.exit(main())
