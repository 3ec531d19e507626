"""The chart's servers and jobs as processes, with the rendered arguments and environment.

  test_chart_running.py SERVER ADMIN [unittest's arguments]
"""

import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import helm
import image
import rules
import test_server
from helm import Thing
from loomtools import own_network
from loomtools.deployment import Deployment
from loomtools.ports import free_ports
from loomtools.resp import Connection, ReplyError
from loomtools.wait import wait_until
from mock_api import MockApi
from test_chart import MANUAL, PRODUCTION, TLS, upgraded_from
from test_server import PASSWORD, Certificates, Dns, Pod

ADMIN = ""
# Gives a program the cluster's names, in a mount namespace of its own.
WITH_HOSTS = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"']
PATIENT = {"election-timeout-ms": 3000, "heartbeat-interval-ms": 200, "partitions": 4}


def rclone_with_s3() -> str:
    """Returns the first rclone on PATH that can serve S3, which that of Debian 12 cannot."""
    for program in filter(None, (shutil.which("rclone", path=folder) for folder in os.get_exec_path())):
        if b"  s3 " in subprocess.run([program, "serve", "--help"], capture_output=True, check=False).stdout:
            return program
    return ""


class Release(unittest.TestCase):
    def install(self, values: Thing) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.secrets = {"password": PASSWORD, "access-key-id": "backups", "secret-access-key": "long-secret"}
        self.things = helm.template(values)
        manifests = rules.Manifests(self.things)
        addresses = {f"loomcache-{number}": f"127.24.0.{number + 1}" for number in range(values.get("replicas", 1))}
        (self.folder / "hosts").write_text("127.24.0.1 loomcache\n" + "".join(
            f"{address} {pod}.loomcache-headless {pod}.loomcache-headless.test.svc.cluster.local\n"
            for pod, address in addresses.items()))
        self.certificates = Certificates()
        self.addCleanup(self.certificates.directory.cleanup)
        dns = Dns(manifests.named("Service", "loomcache-headless"), addresses)
        self.addCleanup(dns.close)
        api = MockApi(addresses)
        self.addCleanup(api.close)
        self.pods = [self.enterContext(Pod.of_several(manifests, image.Dockerfile(), self.certificates, number,
                                                      address, dns, api.prefix(name)))
                     for number, (name, address) in enumerate(addresses.items())]
        for pod in self.pods:
            pod.await_status("/readyz", 200)

    def start_job(self, kind: str, name: str, *other_args: str) -> subprocess.Popen[str]:
        """Starts the container of that object. Its volumes are folders of this test."""
        (container,) = helm.pod_of(helm.one(self.things, kind, name))["spec"]["containers"]
        self.assertEqual(container["command"], ["/usr/local/bin/loomcache-admin"])

        def local(text: str) -> str:
            for mount in container.get("volumeMounts", ()):
                folder = Path(self.certificates.path("")) if mount["name"] == "tls" else self.folder / mount["name"]
                folder.mkdir(exist_ok=True)
                if text.startswith(mount["mountPath"]):
                    return str(folder) + text.removeprefix(mount["mountPath"])
            return text

        environment = {each["name"]: local(each["value"]) if "value" in each
                       else self.secrets[each["valueFrom"]["secretKeyRef"]["key"]] for each in container["env"]}
        host, port = environment["LOOMADMIN_ADDRESS"].split(":")
        if host == "loomcache":  # The Service has a target port.
            target = rules.Manifests(self.things).ports["redis" if port == "6379" else "redis-tls"]
            environment["LOOMADMIN_ADDRESS"] = f"{host}:{target}"
        arguments = map(local, other_args or container["args"])
        return subprocess.Popen([*WITH_HOSTS, str(self.folder / "hosts"), ADMIN, *arguments], text=True,
                                env={**image.Dockerfile().environment, **environment, "PATH": "/usr/bin:/bin"},
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def run_job(self, kind: str, name: str, *other_args: str) -> subprocess.CompletedProcess[str]:
        job = self.start_job(kind, name, *other_args)
        output, errors = job.communicate()
        return subprocess.CompletedProcess(job.args, job.returncode, output, errors)

    def succeed(self, kind: str, name: str, *other_args: str) -> str:
        result = self.run_job(kind, name, *other_args)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout

    def test_no_values_give_a_server_that_wants_its_password_and_passes_the_test(self) -> None:
        self.install({})
        with Connection(6379, self.pods[0].host) as connection, self.assertRaisesRegex(ReplyError, "NOAUTH"):
            connection.call("GET", "key")
        with self.pods[0].connect() as connection:
            self.assertEqual(connection.call("MSET", "a", 1, "b", 2), "OK")
        self.succeed("Pod", "loomcache-test")
        self.secrets["password"] = "wrong"
        self.assertEqual(self.run_job("Pod", "loomcache-test", "check").returncode, 3)

    def test_the_hooks_scale_in_over_tls_and_lose_nothing(self) -> None:
        values = {"tls": TLS, "settings": PATIENT}
        self.install(values | {"replicas": 4})
        self.succeed("Pod", "loomcache-test", "wait", "--nodes", "4", "--wait", "200")
        keys = [f"key:{number}" for number in range(50)]
        with self.pods[0].connect() as connection:
            for key in keys:
                connection.call("SET", key, key)
        self.things = helm.template(values | {"replicas": 3}, upgraded_from(4))
        self.succeed("Job", "loomcache-drain")
        self.pods[3].stop()
        for _ in range(2):  # Kubernetes may run a job twice.
            self.succeed("Job", "loomcache-remove")
        self.succeed("Pod", "loomcache-test")
        with self.pods[1].connect() as connection:
            self.assertEqual([connection.call("GET", key).decode() for key in keys], keys)

    def test_the_pods_know_the_users_of_the_values(self) -> None:
        self.install({"auth": {"users": {"shop": "on >other-password ~shop:* +@all"}}})
        with Connection(6379, self.pods[0].host) as connection:
            connection.call("AUTH", "shop", "other-password")
            self.assertEqual(connection.call("SET", "shop:1", "a"), "OK")
            with self.assertRaisesRegex(ReplyError, "NOPERM"):
                connection.call("GET", "other")

    def back_up_and_restore(self, *place: str) -> None:
        with self.pods[0].connect() as connection:
            connection.call("SET", "key", "value")
            self.succeed("CronJob", "loomcache-backup")
            wait_until(lambda: "\nloomcache_last_backup_timestamp_seconds " in self.pods[0].get("/metrics")[1], 60,
                       "the metrics have the time of the backup")
            connection.call("DEL", "key")
            self.succeed("CronJob", "loomcache-backup", "restore", "--name", "loomcache", "--latest", *place)
            self.assertEqual(connection.call("GET", "key"), b"value")

    def test_the_cron_job_backs_up_a_cluster_over_tls_to_its_volume(self) -> None:
        self.install({"replicas": 3, "cluster": {"view": "forwarding", "bootstrapExpect": 3}, "profile": "cache",
                      "tls": TLS, "settings": PATIENT, "backup": {"enabled": True}})
        self.back_up_and_restore("/backups")

    def test_the_manuals_values_pass_the_checks_for_production(self) -> None:
        self.install(PRODUCTION | {"settings": PATIENT | {"maxmemory-process": "2gb"}})  # No container limits it here.
        pod = ("Deployment", "loomcache-backup")
        backup = self.enterContext(self.start_job(*pod))
        self.addCleanup(backup.kill)
        wait_until(lambda: "\nloomcache_continuous_backup_timestamp_seconds " in self.pods[0].get("/metrics")[1], 200,
                   "the metrics have the time of the backup")
        checklist = Path(image.ROOT, "docs/operate/production.md").read_text()
        check, read_backup = map(shlex.split, re.findall("exec .* -- loomcache-admin (.*)", checklist))
        self.succeed(*pod, *check)
        self.succeed(*pod, *read_backup)

    def test_the_deployment_undoes_a_flush_as_the_manual_says(self) -> None:
        self.install({"replicas": 3, "cluster": {"bootstrapExpect": 3}, "tls": TLS, "settings": PATIENT,
                      "backup": {"enabled": True, "continuous": True}})
        pod = ("Deployment", "loomcache-backup")
        backup = self.enterContext(self.start_job(*pod))
        self.addCleanup(backup.kill)
        wait_until(lambda: "\nloomcache_continuous_backup_timestamp_seconds " in self.pods[0].get("/metrics")[1], 200,
                   "the metrics have the time of the backup")
        manual = MANUAL.replace("\\\n", "")
        audit, restore = map(shlex.split, re.findall("exec deploy/loomcache-backup -- loomcache-admin (.*)", manual))
        with self.pods[0].connect() as connection:
            connection.call("SET", "key", "value")
            connection.call("FLUSHALL")
            restore[restore.index("--until") + 1] = re.findall(r"^\S+ \S+", self.succeed(*pod, *audit), re.M)[-1]
            wait_until(lambda: "do not reach" not in self.run_job(*pod, *restore).stderr, 200, "the flush is stored")
            self.assertEqual(connection.call("GET", "key"), b"value")

    def test_the_deployment_follows_a_source_and_changes_places_with_it(self) -> None:
        source = self.enterContext(Deployment(test_server.BINARY, ["--appendonly", "yes"])).servers[0]
        source.call("ACL", "SETUSER", "standby", "on", f">{PASSWORD}", "+@all")
        source.call("SET", "key", "value")
        url = f"redis://standby@127.0.0.1:{source.port}"
        self.install({"tls": TLS, "standby": {"source": url, "existingSecret": "source"}})
        pod = ("Deployment", "loomcache-standby")
        relay = self.enterContext(self.start_job(*pod))
        self.addCleanup(relay.kill)
        wait_until(lambda: "\nloomcache_standby_following 1" in self.pods[0].get("/metrics")[1], 200, "it follows")
        self.assertIn("\nloomcache_standby_timestamp_seconds ", self.pods[0].get("/metrics")[1])
        self.succeed(*pod, "switchover", url, "--yes")
        with self.pods[0].connect() as connection:
            self.assertEqual(connection.call("APPEND", "key", "s"), len("values"))

    @unittest.skipUnless(rclone_with_s3(), "there is no rclone 1.65 or newer")
    def test_the_cron_job_backs_up_to_s3(self) -> None:
        port = free_ports(1)
        self.install({"backup": {"enabled": True, "s3": {"bucket": "bucket", "prefix": "a/b/", "existingSecret": "s3",
                                                         "endpoint": f"http://127.0.0.1:{port}"}}})
        (self.folder / "s3/bucket").mkdir(parents=True)
        (self.folder / "work").mkdir()
        (self.folder / "work/rclone").symlink_to(rclone_with_s3())  # As the init container does.
        s3 = self.enterContext(subprocess.Popen(
            [self.folder / "work/rclone", "serve", "s3", "--quiet", "--config=/dev/null",
             "--auth-key=backups,long-secret",
             f"--addr=127.0.0.1:{port}", self.folder / "s3"], env={"HOME": str(self.folder)}))
        self.addCleanup(s3.kill)

        def listens() -> bool:
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        wait_until(listens, 60, "the S3 server listens")
        self.back_up_and_restore("s3:bucket/a/b", "--rclone", "/work/rclone")
        self.assertEqual(len(list(self.folder.glob("s3/bucket/a/b/loomcache-*.rdb"))), 1)


if __name__ == "__main__":
    helm.skip_without_helm()
    own_network.enter()
    if not os.environ.get(own_network.MARK):
        print("skipped: this system allows no namespaces")
        sys.exit(77)
    test_server.BINARY, ADMIN = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main()
