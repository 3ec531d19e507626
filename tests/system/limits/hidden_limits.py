"""A full cache follows a limit that its own control group does not have: a hidden parent's, or Kubernetes' next one."""

import argparse
import contextlib
import pathlib
import sys
import tempfile
from collections.abc import Iterator

import fixture
from fixture import MB
from loomtools.container import limit_file_of
from loomtools.deployment import Deployment
from loomtools.server import Server
from loomtools.wait import wait_until

VALUE = b"x" * 8000


def fill(node: Server, megabytes: int) -> None:
    for batch in range(megabytes):
        node.call("EVAL", "for i = 1, 128 do redis.call('SET', ARGV[1] .. ':' .. i, ARGV[2]) end", 0, batch, VALUE)


def start_after(fleet: Deployment, script: str, argument: pathlib.Path) -> Server:
    """Runs the script in the server's container, which has mounts of its own."""
    (node,) = fleet.servers
    at = node.command.index(str(limit_file_of(node).parent / "cgroup.procs")) + 1
    node.command[at:at] = ["unshare", "--mount", "sh", "-c", script + ' && exec "$@"', str(argument)]
    fixture.start(fleet)
    return node


@contextlib.contextmanager
def child_group(node: Server) -> Iterator[pathlib.Path]:
    child = limit_file_of(node).parent / "container"
    child.mkdir()
    try:
        yield child
    finally:
        node.kill()
        child.rmdir()


def hidden_parent(options: argparse.Namespace, fleet: Deployment) -> None:
    if limit_file_of(fleet.servers[0]).name == "memory.max":
        print("hidden_parent is skipped: version 2 does not tell a hidden limit")
        return
    with child_group(fleet.servers[0]) as child:
        node = start_after(fleet, 'echo $$ >"$0/cgroup.procs" && mount --bind "$0" /sys/fs/cgroup/memory', child)
        fill(node, 2 * options.limit_mb)
        if node.info("stats")["evicted_keys"] == "0":
            raise RuntimeError("the cache has evicted nothing")


def shrinking_pod(options: argparse.Namespace, fleet: Deployment) -> None:
    """Plays the kubelet, which counts the page cache as memory in use."""
    limit_file = limit_file_of(fleet.servers[0])
    usage = limit_file.with_name("memory.current" if limit_file.name == "memory.max" else "memory.usage_in_bytes")
    smaller = options.limit_mb * MB // 2
    with tempfile.TemporaryDirectory() as etc:
        wanted = pathlib.Path(etc, "loomcache/pod/memory-limit")
        wanted.parent.mkdir(parents=True)
        wanted.write_text(str(options.limit_mb * MB))
        file = f"{fleet.servers[0].directory}/cached"
        node = start_after(fleet, f'mkdir -p {fleet.servers[0].directory} && head -c {smaller // 2} /dev/zero >{file} '
                                  '&& mount --bind "$0" /etc', pathlib.Path(etc))
        fill(node, options.limit_mb * 6 // 10)
        wanted.write_text(str(smaller))
        wait_until(lambda: int(usage.read_text()) < smaller, options.timeout, "the container fits its next limit")
        limit_file.write_text(str(smaller))
        fill(node, options.limit_mb // 2)
        if node.call("DBSIZE") * len(VALUE) < smaller // 4:
            raise RuntimeError(f"only {node.call('DBSIZE')} keys are left")


def main() -> int:
    options = fixture.parser_of(__doc__).parse_args()
    fixture.enter()
    findings = fixture.Findings()
    for case in (hidden_parent, shrinking_pod):
        try:
            with fixture.contained(options, profile="cache") as fleet:
                if not limit_file_of(fleet.servers[0]).exists():
                    return fixture.SKIPPED
                case(options, fleet)
        except fixture.FAILURES as error:
            findings.add(case.__name__, error)
    return findings.exit_code()


if __name__ == "__main__":
    sys.exit(main())
