"""Checks that a stream of replies is well-formed, without storing it."""

LINES = b"+-:_#,("  # The types that consist of one line.
SIZED = b"$=!"
AGGREGATES = b"*%~>|"
LINE_BYTES_MAX = 64 << 20  # MONITOR shows whole commands.


class Malformed(AssertionError):
    """The bytes are neither valid RESP2 nor RESP3."""


class ReplyStream:
    def __init__(self) -> None:
        self.replies = 0  # Includes incomplete and nested replies.
        self._rest = b""  # An incomplete line.
        self._skipped = 0  # Bytes of a string that are still to come, with its line end.
        self._recent = b""

    def feed(self, data: bytes) -> None:
        self._recent = (self._recent + data)[-200:]
        data, self._rest = self._rest + data, b""
        at = 0
        while at < len(data):
            if self._skipped > 0:
                taken = min(self._skipped, len(data) - at)
                self._skipped -= taken
                at += taken
                continue
            end = data.find(b"\r\n", at)
            if end < 0:
                self._rest = data[at:]
                if data[at] not in LINES + SIZED + AGGREGATES or len(self._rest) > LINE_BYTES_MAX:
                    raise Malformed(f"not a reply: {self._rest[:200]!r}")
                return
            self._begin(data[at:end])
            at = end + 2

    def _begin(self, line: bytes) -> None:
        self.replies += 1
        sign, rest = line[:1], line[1:]
        if sign and sign in SIZED + AGGREGATES:
            if not rest.removeprefix(b"-").isdigit():
                raise Malformed(f"not a length: {line[:200]!r}, received last: {self._recent!r}")
            if sign in SIZED and int(rest) >= 0:
                self._skipped = int(rest) + 2
        elif not sign or sign not in LINES:
            raise Malformed(f"not a reply: {line[:200]!r}, received last: {self._recent!r}")

    def ends_with(self, data: bytes) -> bool:
        """Whether the stream so far ends with `data`, which has at most 200 bytes."""
        return self._recent.endswith(data)
