"""Keeps the partitions of a cluster splitting and merging."""

import random
import re

from loomtools import resp

COUNTS = (1, 2, 3, 5, 8, 12)


class Moving:
    """It acts between rounds, because a connection of its own would show in their statistics."""

    def __init__(self, port: int, seed: int) -> None:
        self.port, self.random = port, random.Random(seed)
        self.counts: list[int] = []

    def keep_going(self) -> None:
        info = dict(re.findall(r"(\w+):(\d+)", resp.call_once(self.port, "CLUSTER", "STATUS").decode()))
        if info["cluster_slot_moves"] == "0":
            self.counts.append(self.random.choice([each for each in COUNTS if each != int(info["cluster_partitions"])]))
            resp.call_once(self.port, "CLUSTER", "PARTITIONS", self.counts[-1])

    def summary(self) -> str:
        return "partitions: " + " ".join(map(str, self.counts))
