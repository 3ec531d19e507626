"""A mock of Kubernetes' API on loopback, with one Service and some pods. test_real_api.py asks the real one."""

import http.server
import json
import ssl
import subprocess
import tempfile
import threading
from collections.abc import Iterable
from pathlib import Path
from typing import Any

POD_NAME = "statefulset.kubernetes.io/pod-name"
TERM = "loomcache/master-term"
ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"


def in_pod(account: Path, host: str, port: int) -> list[str]:
    """The start of a command whose program finds that API, and the files in `account`, as in a pod."""
    mount = f'mount -t tmpfs none /var/run && mkdir -p {ACCOUNT} && mount --bind "$0" {ACCOUNT} && exec "$@"'
    return ["/usr/bin/env", "PATH=/usr/bin:/bin", f"KUBERNETES_SERVICE_HOST={host}", f"KUBERNETES_SERVICE_PORT={port}",
            "unshare", "--mount", "sh", "-c", mount, str(account)]


class QuietServer(http.server.ThreadingHTTPServer):
    def handle_error(self, *_: Any) -> None:
        """Pods are killed, and give up requests."""


class MockApi:
    """Like some hosted clusters, it wants its name in the handshake, and pods get only an intermediate authority."""

    def __init__(self, pods: Iterable[str]) -> None:
        self._directory = tempfile.TemporaryDirectory(prefix="loomcache-api-")
        self._folder = Path(self._directory.name)
        self._lock = threading.Lock()
        self.pods = dict.fromkeys(pods, "ready")  # Or "unready", or "deleted".
        self.selected, self.term, self._version = "", 0, 1
        self.writes: list[tuple[str, int]] = []
        self.reads = dict.fromkeys(self.pods, 0)  # Of the Service, by the pod that asks.
        self.refused: dict[str, int | None] = {}  # The status that a pod gets. With None, it gets no answer.
        self.delays_write_of = ""  # The next write by that pod waits for `delivery`.
        self.delivery = threading.Event()
        self.delayed_status = 0
        self._tokens: dict[str, str] = {}
        self._closed = threading.Event()
        self._server = QuietServer(("127.0.0.1", 0), self._handler())
        self._server.socket = self._tls().wrap_socket(self._server.socket, True, do_handshake_on_connect=False)
        for pod in self.pods:
            (self._folder / pod).mkdir()
            (self._folder / pod / "ca.crt").write_bytes((self._folder / "intermediate.crt").read_bytes())
            self.renew_token(pod, "first")
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def close(self) -> None:
        self._closed.set()
        self.delivery.set()
        self._server.shutdown()
        self._server.server_close()
        self._directory.cleanup()

    def prefix(self, pod: str) -> list[str]:
        return in_pod(self._folder / pod, "localhost", self._server.server_port)

    def renew_token(self, pod: str, secret: str) -> None:
        (self._folder / "token").write_text(f"{pod}.{secret}\n")
        (self._folder / "token").rename(self._folder / pod / "token")
        self._tokens[pod] = secret

    def select(self, pod: str, term: int) -> None:
        with self._lock:
            self.selected, self.term, self._version = pod, term, self._version + 1

    def _tls(self) -> ssl.SSLContext:
        new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
        for name, more in (("root", ""), ("intermediate", "-CA root.crt -CAkey root.key"),
                           ("api", "-CA intermediate.crt -CAkey intermediate.key -addext subjectAltName=DNS:localhost "
                                   "-addext basicConstraints=CA:FALSE")):
            subprocess.run(f"{new} -keyout {name}.key -out {name}.crt -subj /CN={name} {more}".split(),
                           cwd=self._folder, check=True, capture_output=True)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self._folder / "api.crt", self._folder / "api.key")
        context.sni_callback = lambda _, name, __: None if name else ssl.ALERT_DESCRIPTION_UNRECOGNIZED_NAME
        return context

    def _answer(self, caller: str, kind: str, name: str, patch: Any) -> tuple[int, Any]:
        if kind == "pods":
            if patch or name not in self.pods:
                return 403 if patch else 404, {}
            return 200, {"metadata": {"deletionTimestamp": "now"} if self.pods[name] == "deleted" else {},
                         "status": {"conditions": [{"type": "Ready", "status": str(self.pods[name] != "unready")}]}}
        if not patch:
            self.reads[caller] += 1
        elif patch["metadata"].get("resourceVersion", str(self._version)) != str(self._version):
            return 409, {}
        else:
            self.selected = patch["spec"]["selector"][POD_NAME] or ""
            self.term, self._version = int(patch["metadata"]["annotations"][TERM]), self._version + 1
            self.writes.append((self.selected, self.term))
        return 200, {"metadata": {"resourceVersion": str(self._version), "annotations": {TERM: str(self.term)}},
                     "spec": {"selector": {POD_NAME: self.selected} if self.selected else {}}}

    def _serve(self, authorization: str, path: str, patch: Any) -> tuple[int, Any]:
        caller, _, secret = authorization.removeprefix("Bearer ").partition(".")
        if self._tokens.get(caller) != secret:
            return 401, {}
        if (status := self.refused.get(caller, 0)) is None:
            self._closed.wait()
        if status != 0:
            return status or 500, {"message": "not\ntoday"}
        if is_delayed := bool(patch) and caller == self.delays_write_of:
            self.delays_write_of = ""
            self.delivery.wait()
        kind, name = path.partition("?")[0].split("/")[-2:]
        with self._lock:
            status, body = self._answer(caller, kind, name, patch)
        if is_delayed:
            self.delayed_status = status
        return status, body

    def _handler(self) -> type[http.server.BaseHTTPRequestHandler]:
        serve = self._serve

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self) -> None:
                patch = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "null")
                status, body = serve(self.headers["Authorization"], self.path, patch)
                text = json.dumps(body).encode()
                self.send_response(status)
                self.send_header("Transfer-Encoding", "chunked")
                self.end_headers()
                self.wfile.write(b"%x\r\n%s\r\n0\r\n\r\n" % (len(text), text))

            do_PATCH = do_GET

            def log_message(self, *_: Any) -> None:
                pass

        return Handler
