"""Values of several kinds, made of Debian's package index and packages. No value repeats."""

import email
import gzip
import json
import pathlib
import subprocess
import tempfile
from collections.abc import Iterable, Iterator

HTML_PACKAGES = ("postgresql-doc-[0-9]+", "cmake-doc", "sqlite3-doc")
VALUE_BYTES_MAX = 200_000


def _output(*command: str, folder: str = ".") -> str:
    return subprocess.run(command, cwd=folder, check=True, capture_output=True, text=True).stdout


def _distinct(values: Iterable[bytes]) -> list[bytes]:
    return [each for each in dict.fromkeys(values) if len(each) <= VALUE_BYTES_MAX]


def _as_php_sessions(record: dict[str, str]) -> Iterator[bytes]:
    """One of about 200 bytes for each dependency of the package."""
    for dependency in record.get("Depends", "").split(", "):
        fields = {name: record.get(name, "") for name in ("Package", "Version", "Maintainer", "Size")}
        fields["Depends"] = dependency
        yield "".join(f'{name}|s:{len(text)}:"{text}";' for name, text in fields.items()).encode()


def _pages() -> list[bytes]:
    with tempfile.TemporaryDirectory() as folder:
        _output("apt-get", "download", *(f"^{name}$" for name in HTML_PACKAGES), folder=folder)
        for package in list(pathlib.Path(folder).glob("*.deb")):
            _output("dpkg-deb", "--extract", str(package), folder)
        return _distinct(_files(folder, "*.html"))


def _files(folder: str, pattern: str) -> list[bytes]:
    return [path.read_bytes() for path in sorted(pathlib.Path(folder).rglob(pattern)) if path.is_file()]


def _packages() -> list[dict[str, str]]:
    return [dict(email.message_from_string(text)) for text in _output("apt-cache", "dumpavail").split("\n\n")]


def short_values() -> list[bytes]:
    """JSON of 50 to 127 bytes."""
    values = (json.dumps({name: each.get(name) for name in ("Package", "Version", "Section", "Size")}).encode()
              for each in _packages())
    return _distinct(each for each in values if 50 <= len(each) < 128)


def kinds() -> dict[str, list[bytes]]:
    """It downloads the packages with the HTML, and takes the other files from those that are installed."""
    records = _packages()
    return {"sessions": _distinct(session for each in records for session in _as_php_sessions(each)),
            "JSON": _distinct(json.dumps(each).encode() for each in records),
            "HTML": _pages(),
            "headers": _distinct(_files("/usr/include", "*.h")),
            "manuals": _distinct(map(gzip.decompress, _files("/usr/share/man/man1", "*.gz")[:5000]))}
