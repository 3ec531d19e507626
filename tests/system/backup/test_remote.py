"""The command of the systemd service backs up to SeaweedFS's S3 server on loopback."""

import json
import os
import pathlib
import re
import shlex
import shutil
import socket
import subprocess
import unittest.mock

import fixture
from loomtools import case, server
from loomtools.ports import free_ports
from loomtools.wait import wait_until

SERVICE = pathlib.Path(server.ROOT, "tools/backup/systemd/loomcache-backup.service")


def rclone(*arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(["rclone", "--retries", "1", "--low-level-retries", "1", *arguments], capture_output=True,
                          text=True, timeout=fixture.WAIT_SECONDS, check=False)


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@unittest.skipUnless(shutil.which("weed") and shutil.which("rclone"), "needs weed and rclone")
class Remote(fixture.Backups):
    def start_s3(self) -> None:
        first = free_ports(4)  # Each service also takes its port + 10000.
        identities = self.folder / "identities.json"
        identities.write_text(json.dumps({"identities": [{
            "name": "test", "credentials": [{"accessKey": "test", "secretKey": "secret"}], "actions": ["Admin"]}, {
            "name": "job", "credentials": [{"accessKey": "job", "secretKey": "secret"}],
            "actions": ["Read:backups", "Write:backups", "List:backups"]}]}))
        ports = [f"-{name}.port={first + index}" for index, name in enumerate(("s3", "master", "volume", "filer"))]
        weed = self.enterContext(subprocess.Popen(
            ["weed", "server", "-s3", f"-dir={self.folder}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1",
             "-s3.ip.bind=127.0.0.1", "-master.telemetry=false", "-s3.port.iceberg=0", f"-s3.config={identities}",
             "-master.volumeSizeLimitMB=8", "-volume.max=32", "-volume.minFreeSpace=0", *ports],
            cwd=self.folder, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(weed.kill)
        self.enterContext(unittest.mock.patch.dict(
            os.environ, RCLONE_CONFIG="/dev/null", RCLONE_CONFIG_S3_TYPE="s3", RCLONE_CONFIG_S3_PROVIDER="SeaweedFS",
            RCLONE_CONFIG_S3_ENDPOINT=f"http://127.0.0.1:{first}", RCLONE_CONFIG_S3_ACCESS_KEY_ID="test",
            RCLONE_CONFIG_S3_SECRET_ACCESS_KEY="secret"))
        os.environ.pop("AWS_CA_BUNDLE", None)  # The rclone of Debian 12 cannot start with it.
        wait_until(lambda: listens(first) and rclone("mkdir", "s3:backups").returncode == 0,
                   fixture.WAIT_SECONDS, "S3 answers")

    def test_a_scheduled_backup_is_kept_and_restored(self) -> None:
        self.start_s3()
        folder = "s3:backups/my shop;$(false)"
        for name in ("shop-20200101T000000Z.rdb", "notes.txt"):
            self.assertEqual(rclone("touch", f"{folder}/{name}").returncode, 0)
        settings = {"${BACKUP_INTO}": folder, "${BACKUP_KEEP}": "1", "${BACKUP_NAME}": "shop",
                    "$BACKUP_OPTIONS": "--rclone=rclone"}
        words = shlex.split(re.findall("^ExecStart=(.*)", SERVICE.read_text(), re.MULTILINE)[0])[1:]
        command = [settings.get(word, word) for word in words]
        source, target = self.single(), self.single()
        fixture.fill(source, 100)
        # The manual's options must suffice for a key that may not create buckets.
        manual = pathlib.Path(server.ROOT, "docs/operate/backups.md").read_text()
        os.environ.update(re.findall(r"(RCLONE_CONFIG_S3_\w+)=(true)", manual), RCLONE_CONFIG_S3_ACCESS_KEY_ID="job")

        with unittest.mock.patch.dict(os.environ, RCLONE_CONFIG_S3_SECRET_ACCESS_KEY="wrong", RCLONE_RETRIES="1"):
            self.fails("rclone rcat failed", source, *command)
        self.assertIn("shop-20200101T000000Z.rdb", rclone("lsf", folder).stdout)
        name = os.path.basename(self.succeeds(source, *command)["file"])
        self.assertCountEqual(rclone("lsf", folder).stdout.split(), [name, "notes.txt"])
        self.succeeds(target, "restore", "--latest", folder, "--name", "shop")
        self.assertEqual(target.call("DBSIZE"), 100)


if __name__ == "__main__":
    case.main(programs=2)
