"""The server, started as a pod of each overlay would start it.

  tests/run tests/deployment/k8s/test_server.py BINARY [unittest's arguments]

It gets just the environment that the kubelet would give it, from the rendered manifests. What differs
is on the command line: the data directory, and for pods by themselves the ports. Pods that are to find
each other have the manifest's ports, each on a loopback address of its own, and a DNS server.
"""

import base64
import contextlib
import http.client
import os
import re
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from typing import Any

import dashboard
import image
import render
import rules
from loomtools import own_network, process
from loomtools.ports import free_ports
from loomtools.resp import Connection, ReplyError
from loomtools.wait import poll, wait_until
from test_manifests import FOLDERS

BINARY = ""
PATIENCE_SECONDS = 60
NAMESPACE = "test"
DOMAIN = "cluster.local"
PASSWORD = "a-password"
USERS = "user shop on >shop-password ~shop:* +@all -@dangerous\n"


class Dns:
    """The cluster's DNS, as far as it tells of a headless Service: dnsmasq with its records."""

    def __init__(self, headless, pod_addresses):
        service = f"{headless['metadata']['name']}.{NAMESPACE}.svc.{DOMAIN}"
        self.port = free_ports(1)
        arguments = ["--no-resolv", "--no-hosts", f"--local=/{DOMAIN}/", "--bind-interfaces",
                     "--listen-address=127.0.0.1", f"--port={self.port}",
                     "--conf-file=/dev/null", "--no-daemon"]
        for pod, address in pod_addresses.items():
            arguments += [f"--host-record={pod}.{service},{address}", f"--host-record={service},{address}"]
            arguments += [f"--srv-host=_{port['name']}._tcp.{service},{pod}.{service},{port['port']}"
                          for port in headless["spec"]["ports"]]
        self.process = subprocess.Popen(["dnsmasq", *arguments], stderr=subprocess.DEVNULL)

    def close(self):
        assert self.process.poll() is None, "dnsmasq has ended"
        self.process.kill()
        self.process.wait()


class Certificates:
    """What cert-manager would put into the Secret loomcache-tls."""

    def __init__(self):
        self.directory = tempfile.TemporaryDirectory(prefix="loomcache-k8s-tls-")
        new_key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        self.openssl("req", "-x509", *new_key, "-keyout", "ca.key", "-out", "ca.crt", "-subj", "/CN=ca",
                     "-addext", "keyUsage=critical,keyCertSign")
        self.openssl("req", *new_key, "-keyout", "tls.key", "-out", "tls.csr", "-subj", "/CN=loomcache",
                     "-addext", f"subjectAltName=DNS:loomcache.{NAMESPACE}.svc")
        self.openssl("x509", "-req", "-in", "tls.csr", "-CA", "ca.crt", "-CAkey", "ca.key",
                     "-CAcreateserial", "-copy_extensions", "copy", "-out", "tls.crt")

    def openssl(self, *arguments):
        subprocess.run(["openssl", *arguments], cwd=self.directory.name, check=True, capture_output=True)

    def path(self, name):
        return os.path.join(self.directory.name, name)

    def settings(self, manifests):
        """The files that a container would find in its volume."""
        return {name: self.path(manifests.secret_at(value)[1])
                for name, value in manifests.settings().items() if value.startswith("/etc/loomcache/tls/")}


class Pod:
    """One process with a pod's environment; `with` ends it."""

    def __init__(self, manifests, dockerfile, certificates, extra_environment=()):
        self.port, bus_port, self.http_port = (free_ports(1) for _ in range(3))
        self.host = "127.0.0.1"
        self.start({**dockerfile.environment, **manifests.environment(), **dict(extra_environment)},
                   {"port": self.port, "cluster-port": bus_port, "http-port": self.http_port,
                    **certificates.settings(manifests)}, manifests)

    @classmethod
    def of_several(cls, manifests, dockerfile, certificates, number, address, dns, prefix=()):
        pod = cls.__new__(cls)
        pod.host, pod.port, pod.http_port = address, 6379, manifests.ports["http"]
        pod.start({**dockerfile.environment, **manifests.environment(f"loomcache-{number}", NAMESPACE)},
                  {"bind": address, "http-bind": address, "cluster-announce-ip": address,
                   "discovery-dns-servers": f"127.0.0.1:{dns.port}", "discovery-dns-domain": DOMAIN,
                   "election-timeout-ms": 3000,  # A busy machine stalls a pod for longer than the default.
                   **certificates.settings(manifests)}, manifests, prefix)
        return pod

    def start(self, environment, settings, manifests, prefix=()):
        self.directory = tempfile.TemporaryDirectory(prefix="loomcache-k8s-")
        settings["dir"] = self.directory.name
        arguments = [str(word) for name, value in settings.items() for word in ("--" + name, value)]
        for path in manifests.container.get("args", ()):
            assert manifests.secret_at(path) == ("loomcache-users", "users.conf")
            secret = manifests.named("Secret", "loomcache-users")  # The chart renders it.
            users = base64.b64decode(secret["data"]["users.conf"]).decode() if secret else USERS
            Path(self.directory.name, "users.conf").write_text(users)
            arguments.insert(0, "users.conf")
        self.log = tempfile.TemporaryFile(mode="w+", encoding="utf-8")
        self.process = subprocess.Popen([*prefix, BINARY, *arguments], env=environment, stdout=self.log,
                                        stderr=subprocess.STDOUT, cwd=self.directory.name)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        try:
            if self.process.poll() is None:
                self.stop()
        finally:
            self.log.close()
            self.directory.cleanup()

    def text(self):
        """The server shares the file's offset, so a seek would make it overwrite its log."""
        return os.pread(self.log.fileno(), os.fstat(self.log.fileno()).st_size, 0).decode(errors="replace")

    def request(self, method, path, body=None, headers=()):
        """The status and body of a request."""
        connection = http.client.HTTPConnection(self.host, self.http_port, timeout=10)
        with contextlib.closing(connection):
            connection.request(method, path, body, dict(headers))
            response = connection.getresponse()
            return response.status, response.read().decode()

    def get(self, path):
        """The same, once the port answers at all."""
        until = time.monotonic() + PATIENCE_SECONDS
        while True:
            try:
                return self.request("GET", path)
            except OSError:
                if self.process.poll() is not None or time.monotonic() > until:
                    raise AssertionError(f"nobody answers:\n{self.text()}") from None
                time.sleep(0.05)

    def await_status(self, path, status):
        def has_status(answer: Any) -> bool:
            return answer[0] == status
        answer = poll(lambda: self.get(path), has_status, PATIENCE_SECONDS)
        assert answer[0] == status, f"{path} answers {answer}, not {status}:\n{self.text()}"
        return answer

    def connect(self):
        """A connection that has given the password."""
        connection = Connection(self.port, self.host)
        connection.call("AUTH", PASSWORD)
        return connection

    def stop(self):
        """SIGTERM, which must end it in order."""
        try:
            process.stop(self.process)
        except process.WrongExit as wrong:
            raise AssertionError(f"{wrong}:\n{self.text()}") from None


class Started(unittest.TestCase):
    certificates: Certificates

    @classmethod
    def setUpClass(cls):
        cls.certificates = Certificates()
        cls.addClassCleanup(cls.certificates.directory.cleanup)

    def pod(self, overlay, extra_environment=()):
        manifests = rules.Manifests(render.render(FOLDERS[overlay]))
        return Pod(manifests, image.Dockerfile(), self.certificates, extra_environment)

    def test_the_server_takes_the_settings_of_each_overlay_and_is_alive(self):
        for overlay in FOLDERS:
            with self.subTest(overlay), self.pod(overlay) as pod:
                pod.await_status("/livez", 200)
                pod.stop()

    def test_a_single_pod_becomes_ready_and_asks_for_the_password(self):
        with self.pod("single") as pod:
            pod.await_status("/readyz", 200)
            with Connection(pod.port) as connection:
                with self.assertRaisesRegex(ReplyError, "NOAUTH"):
                    connection.call("GET", "key")
                connection.call("AUTH", PASSWORD)
                self.assertEqual(connection.call("SET", "key", "value"), "OK")
                self.assertEqual(connection.call("CONFIG", "GET", "appendfsync")[1], b"always")
            self.assertTrue(os.path.isdir(os.path.join(pod.directory.name, "wal")))
            pod.stop()

    def test_a_pod_alone_of_three_is_alive_and_not_ready(self):
        with self.pod("ha") as pod:
            self.assertEqual(pod.get("/livez")[0], 200)
            self.assertEqual(pod.get("/readyz")[0], 503)
            pod.stop()

    def test_a_pod_of_a_cluster_is_told_its_name(self):
        with self.pod("ha") as pod:
            wait_until(lambda: "Ready to accept connections" in pod.text(), PATIENCE_SECONDS, "the pod lets clients in")
            with pod.connect() as connection:
                told = connection.call("CONFIG", "GET", "cluster-announce-hostname")[1].decode()
            self.assertRegex(told, r"^loomcache-0\.loomcache-headless\.test\.svc")

    def test_service_links_are_no_settings_and_the_remedy_is_named(self):
        links = {"LOOMCACHE_PORT": "tcp://10.96.0.10:6379", "LOOMCACHE_SERVICE_HOST": "10.96.0.10"}
        with self.pod("single", links) as pod:
            pod.await_status("/readyz", 200)
            self.assertIn("LOOMCACHE_PORT is ignored", pod.text())
            self.assertIn("enableServiceLinks: false", pod.text())

    def test_an_empty_password_is_spoken_of(self):
        with self.pod("single", {"LOOMCACHE_REQUIREPASS": ""}) as pod:
            pod.await_status("/readyz", 200)
            self.assertIn("LOOMCACHE_REQUIREPASS is empty", pod.text())


class Formed(unittest.TestCase):
    """Three pods with nothing but the manifests and DNS."""

    ADDRESSES = {f"loomcache-{number}": f"127.24.0.{number + 1}" for number in range(3)}

    def form(self, overlay):
        """Pods of that overlay, which are ready."""
        manifests = rules.Manifests(render.render(FOLDERS[overlay]))
        self.certificates = Certificates()
        self.addCleanup(self.certificates.directory.cleanup)
        dns = Dns(manifests.named("Service", manifests.stateful_set["spec"]["serviceName"]),
                  self.ADDRESSES)
        self.addCleanup(dns.close)
        pods = []
        for number in (2, 0, 1):
            pods.append(Pod.of_several(manifests, image.Dockerfile(), self.certificates, number,
                                       self.ADDRESSES[f"loomcache-{number}"], dns))
            self.addCleanup(pods[-1].__exit__)
        for pod in pods:
            pod.await_status("/readyz", 200)
        if manifests.is_one_redis():
            return pods
        # cluster_size counts the nodes that lead, and pods can be ready before leadership has spread.
        with pods[0].connect() as connection:
            wait_until(lambda: b"cluster_size:3" in connection.call("CLUSTER", "INFO"), PATIENCE_SECONDS,
                       "every pod leads a partition")
        return pods

    def metrics_with_tiering(self, pod: Pod) -> set[str]:
        """The names of the pod's metrics. Those of tiering exist only while it is on."""
        with pod.connect() as connection:
            connection.call("CONFIG", "SET", "tiering", "yes")
        status, metrics = pod.get("/metrics")
        self.assertEqual(status, 200)
        return dashboard.exposed(metrics)

    def test_pods_are_a_cluster_that_sends_clients_to_pods_by_their_names(self):
        pods = self.form("ha")
        with pods[0].connect() as connection:
            rows = connection.call("CLUSTER", "SLOTS")
            hosts = {node[0].decode() for row in rows for node in row[2:]}
            self.assertEqual(hosts, {f"{pod}.loomcache-headless.{NAMESPACE}.svc.{DOMAIN}"
                                     for pod in self.ADDRESSES})
            self.assertEqual({node[1] for row in rows for node in row[2:]}, {6379})
            self.assertIn(b"cluster_size:3", connection.call("CLUSTER", "INFO"))
        self.assertEqual(dashboard.metrics() - self.metrics_with_tiering(pods[0]), set())
        for pod in pods:
            pod.stop()

    def test_cache_pods_evict_within_their_memory_and_answer_for_each_other(self) -> None:
        pods = self.form("cache")
        for count, pod in enumerate(pods, 1):
            with pod.connect() as connection:
                self.assertEqual(connection.call("CONFIG", "GET", "maxmemory-policy")[1], b"allkeys-lhd")
                self.assertNotIn(b"maxmemory_process:0\r", connection.call("INFO", "memory"))
                self.assertEqual(connection.call("INCR", "visits"), count)

    def test_with_the_sentinel_component_pods_are_one_redis_and_name_a_pod(self) -> None:
        pods = self.form("sentinel")
        for count, pod in enumerate(pods, 1):
            with pod.connect() as connection, Connection(26379, pod.host) as sentinel:
                connection.call("SELECT", 1)
                connection.call("RPUSH", "a", "job")
                connection.call("RPOPLPUSH", "a", "b")
                self.assertEqual(connection.call("LLEN", "b"), count)
                self.assertRegex(b":".join(sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")),
                                 rb"^loomcache-\d\.loomcache-headless\..*:6379$")

    def test_with_the_tls_component_sentinel_names_the_tls_port(self) -> None:
        pods = self.form("sentinel-tls")
        trusted = ssl.create_default_context(cafile=self.certificates.path("ca.crt"))
        trusted.check_hostname = False
        with trusted.wrap_socket(socket.create_connection((pods[0].host, 26379), PATIENCE_SECONDS)) as secured:
            secured.sendall(b"SENTINEL GET-MASTER-ADDR-BY-NAME mymaster\r\n")
            with secured.makefile("rb") as replies:
                self.assertEqual([replies.readline() for _ in range(5)][-1], b"6380\r\n")

    def test_with_the_tls_component_nodes_and_clients_speak_tls(self):
        pods = self.form("everything")
        trusted = ssl.create_default_context(cafile=self.certificates.path("ca.crt"))
        trusted.check_hostname = False
        with socket.create_connection((pods[0].host, 6380), PATIENCE_SECONDS) as plain:
            with trusted.wrap_socket(plain) as secured:
                secured.sendall(f"AUTH {PASSWORD}\r\nCLUSTER INFO\r\n".encode())
                received = b""
                while b"cluster_size:3" not in received and (more := secured.recv(65536)):
                    received += more
                self.assertIn(b"cluster_size:3", received)
        with socket.create_connection((pods[0].host, 16379)) as plain:
            # Without a certificate of one's own nobody gets in between the nodes.
            with self.assertRaises(OSError):
                with trusted.wrap_socket(plain) as secured:
                    secured.sendall(b"x")
                    if not secured.recv(1):
                        raise ConnectionError("closed")
        for pod in pods:
            pod.stop()

    def test_a_user_of_the_secret_reaches_its_keys_through_any_pod_of_the_load_balancer(self) -> None:
        for visits, pod in enumerate(self.form("everything"), 1):
            with Connection(pod.port, pod.host) as connection:
                with self.assertRaisesRegex(ReplyError, "NOAUTH"):
                    connection.call("GET", "shop:0")
                connection.call("AUTH", "shop", "shop-password")
                self.assertEqual({connection.call("INCR", f"shop:{key}") for key in range(20)}, {visits})
                with self.assertRaisesRegex(ReplyError, "NOPERM"):
                    connection.call("GET", "other")

    def test_the_alerts_use_metrics_that_pods_have(self) -> None:
        used = set(re.findall(r"loomcache_\w+", render.read(image.ROOT, "k8s/components/alerts/rules.yaml")))
        self.assertTrue(used)
        # These times are absent without a backup or a source; test_chart_running.py has all three.
        self.assertEqual(used - self.metrics_with_tiering(self.form("everything")[0]),
                         {"loomcache_last_backup_timestamp_seconds", "loomcache_continuous_backup_timestamp_seconds",
                          "loomcache_standby_timestamp_seconds"})

    def test_what_the_ingress_lets_in_reads_and_writes_any_key_on_any_pod(self):
        pods = self.form("dev")
        path = rules.Manifests(render.render(FOLDERS["dev"])).of_kind("Ingress")[0]["spec"]["rules"][0][
            "http"]["paths"][0]["path"]
        user = base64.b64encode(f"default:{PASSWORD}".encode()).decode()
        for number in range(10):
            key = f"{path}/key-{number}"
            status, _ = pods[number % 3].request("PUT", key, "value", {"Authorization": f"Basic {user}"})
            self.assertIn(status, (200, 201, 204))
            self.assertEqual(pods[(number + 1) % 3].request("GET", key, None,
                                                            {"Authorization": f"Basic {user}"}),
                             (200, "value"))
            self.assertEqual(pods[0].request("GET", key)[0], 401)


if __name__ == "__main__":
    own_network.enter()
    BINARY = os.path.abspath(sys.argv.pop(1))
    unittest.main()
