"""Measures the memory of JSON documents against their text, and the CPU time of changes in small and large ones.

    tests/run measure json build/release/loomcache
"""

import json
import random
import sys
from collections.abc import Sequence
from typing import Any

from loomtools import resp, server
from loomtools.deployment import Deployment

RANDOM = random.Random(31)
BATCH = 500
BATCHES = 40
REPEATS = 5


def text_of(document: Any) -> str:
    return json.dumps(document, separators=(",", ":"))


def record(number: int) -> dict[str, Any]:
    return {"id": number, "name": f"Customer {number}", "email": f"user{number}@example.com", "active": True,
            "balance": RANDOM.randrange(10**6) / 100, "tags": ["new", "retail"],
            "address": {"city": "Lisbon", "zip": "1100-148"}}


def records(count: int) -> list[Any]:
    return [record(number) for number in range(count)]


def chat(messages: int) -> list[Any]:
    return [{"role": "user", "content": "word " * RANDOM.randrange(10, 400)} for _ in range(messages)]


DOCUMENTS = {
    "one record": lambda: record(RANDOM.randrange(10**6)),
    "3 to 10 records": lambda: records(RANDOM.randint(3, 10)),
    "6,000 records": lambda: records(6000),
    "a chat of 2 to 40 messages": lambda: chat(RANDOM.randint(2, 40)),
    "an article, nearly all in one string": lambda: {**record(1), "body": "word " * RANDOM.randrange(400, 4000)},
    "a record with 768 floats": lambda: {**record(1), "vector": [RANDOM.gauss(0, 0.04) for _ in range(768)]},
    "an object of 10,000 counters": lambda: {f"user:{number}": RANDOM.randrange(1000) for number in range(10_000)}}


def measure_memory(node: server.Server) -> None:
    print("| document | bytes of text | document / text | with the key |\n| --- | --- | --- | --- |")
    with resp.Connection(node.port) as client:
        for name, make in DOCUMENTS.items():
            count = text = value = total = 0
            while count < 500 and text < 5_000_000:
                document = text_of(make())
                client.call("JSON.SET", "document:1", "$", document)
                count, text = count + 1, text + len(document)
                value += client.call("JSON.DEBUG", "MEMORY", "document:1")
                total += client.call("MEMORY", "USAGE", "document:1")
            print(f"| {name} | {text // count:,} | {value / text:.2f} | {total / text:.2f} |")


def cpu_us(node: server.Server, document: Any, paths: Sequence[str]) -> float:
    """For one JSON.SET. The new strings differ in size, so most changes move their neighbours."""
    batches = [b"".join(resp.encode(["JSON.SET", "k", RANDOM.choice(paths), text_of("x" * RANDOM.randint(5, 20))])
                        for _ in range(BATCH)) for _ in range(BATCHES)]
    with resp.Connection(node.port) as client:
        client.call("JSON.SET", "k", "$", text_of(document))
        before = node.cpu_seconds()
        for batch in batches * REPEATS:
            client.socket.sendall(batch)
            assert all(client.read() == "OK" for _ in range(BATCH))
        return (node.cpu_seconds() - before) * 1e6 / (BATCH * BATCHES * REPEATS)


def measure_changes(node: server.Server) -> None:
    print("\n| JSON.SET of a random | 1 kB | 1 MB |\n| --- | --- | --- |")
    shapes = {"$[i].name": lambda count: (records(count), [f"$[{number}].name" for number in range(count)]),
              "$.id.name": lambda count: ({f"id{each['id']}": each for each in records(count)},
                                          [f"$.id{number}.name" for number in range(count)])}
    for name, make in shapes.items():
        runs = [[cpu_us(node, *make(count)) for count in (6, 6000)] for _ in range(3)]
        small, large = map(min, zip(*runs))
        print(f"| {name} | {small:.1f} us | {large:.1f} us |")


def main() -> None:
    with Deployment(sys.argv[1], ["--appendonly", "no", "--save", ""]) as fleet:
        [node] = fleet.servers
        measure_memory(node)
        measure_changes(node)


if __name__ == "__main__":
    main()
