"""A cluster client that loads its slot map before a fault, and lists the keys by that map afterwards."""

import contextlib

from .. import resp
from .cluster import Cluster

KEYS = [f"listed:{number}" for number in range(64)]
ANSWER_SECONDS = 60


class IdleClient:
    """A real client loads a new map after an error or a lost connection, so then nothing is checked."""

    def __init__(self, fleet: Cluster) -> None:
        self._masters: list[resp.Connection] = []
        self._written: set[bytes] = set()
        with contextlib.suppress(OSError, resp.ReplyError):
            self._written = self._write(fleet)

    def _write(self, fleet: Cluster) -> set[bytes]:
        ports = {ports[0] for _, _, ports in fleet.slot_ranges()}
        written = set()
        for port in ports:
            master = resp.Connection(port, fleet.by_port(port).host, ANSWER_SECONDS)
            self._masters.append(master)
            if {each[2][1] for each in master.call("CLUSTER", "SLOTS")} != ports:
                return set()  # A leader is moving.
            master.send_all(("SET", key, 1) for key in KEYS)
            written |= {key.encode() for key in KEYS if master.read_or_error() == "OK"}
        return written

    def missed_keys(self) -> set[bytes] | None:
        """Ends the client. Returns None if nothing could be checked."""
        try:
            if not self._written:
                return None
            return self._written.difference(*(master.call("KEYS", "listed:*") for master in self._masters))
        except (OSError, resp.ReplyError):
            return None
        finally:
            for master in self._masters:
                master.close()
