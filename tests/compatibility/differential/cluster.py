"""A cluster whose nodes keep the same values in different encodings."""

from collections.abc import Sequence

from loomtools.deployment import Deployment
from loomtools.wait import wait_until
from wire import PATIENT_S, Connection

NODES = 3
PARTITIONS = 4
ENCODINGS = [
    [],
    ["--hash-max-listpack-entries", "2", "--zset-max-listpack-entries", "2", "--set-max-intset-entries", "2",
     "--list-max-listpack-size", "2"],
    ["--hash-max-listpack-value", "1", "--zset-max-listpack-value", "1", "--list-max-listpack-size", "-1",
     "--set-max-intset-entries", "0"],
]


class Cluster(Deployment):
    def __init__(self, binary: str, settings: Sequence[str] = ()) -> None:
        super().__init__(binary, ["--checkpoint-wal-size", "8mb", "--wal-segment-size", "4mb", *settings],
                         view="redis-cluster", partitions=PARTITIONS, until="started")
        for node, encodings in zip(self.servers, ENCODINGS):
            node.command += encodings

    def client(self, number: int) -> Connection:
        return Connection(self.ports[number], timeout=PATIENT_S)

    def wait_ready(self) -> None:
        self.wait_for("answering")
        wait_until(lambda: self.total("loading") == 0 and self.total("partitions_leading") == PARTITIONS, 60,
                   "every partition has a leader")
