"""Takes one measurement that is no scenario of tools/bench.

  tests/run measure NAME [option ...]    runs tests/bench/measure_NAME.py, which describes its options
"""

import ast
import os
import sys
from pathlib import Path

from loomtools.server import ROOT

SCRIPTS = {file.stem.removeprefix("measure_").replace("_", "-"): file
           for file in sorted(Path(ROOT, "tests/bench").glob("measure_*.py"))}


def main() -> int:
    name, *arguments = sys.argv[1:] or [""]
    if name in SCRIPTS:
        os.execv(sys.executable, [sys.executable, str(SCRIPTS[name]), *arguments])
    print(__doc__)
    for each, file in SCRIPTS.items():
        print(f"  {each:<18}{ast.get_docstring(ast.parse(file.read_text())).splitlines()[0]}")
    return 0 if name == "--help" else 2


if __name__ == "__main__":
    sys.exit(main())
