"""A Kubernetes of one node. It runs in the namespaces of isolation.py, and ends with them."""

import contextlib
import json
import os
import secrets
import shutil
import signal
import ssl
import subprocess
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from ..wait import poll
from .isolation import CGROUP, DNS_ADDRESS, NODE_ADDRESS

API = f"https://{NODE_ADDRESS}:6443"
POD_NETWORK = "10.244.0.0/24"
PAUSE_IMAGE = "localhost/pause:1"
STATE = Path("/run/kubernetes")
KUBECONFIG = STATE / "kubeconfig"
PATIENCE_SECONDS = 300
Thing = dict[str, Any]

CONTAINERD = f"""version = 2
[plugins."io.containerd.internal.v1.opt"]
path = "{STATE}/opt"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE_IMAGE}"
restrict_oom_score_adj = true
disable_apparmor = true
cni = {{bin_dir = "/usr/lib/cni", conf_dir = "{STATE}"}}
"""
COREDNS = f"""cluster.local {{
  kubernetes cluster.local {{
    kubeconfig {KUBECONFIG} test
    ttl 30
  }}
}}
. {{
  template ANY ANY {{
    rcode NXDOMAIN
  }}
}}
"""
CNI = {"cniVersion": "1.0.0", "name": "pods", "plugins": [
    {"type": "ptp", "ipam": {"type": "host-local", "subnet": POD_NETWORK, "routes": [{"dst": "0.0.0.0/0"}]}}]}
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "address": NODE_ADDRESS,
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"}, "clusterDNS": [DNS_ADDRESS], "clusterDomain": "cluster.local",
    "resolvConf": "", "failSwapOn": False, "failCgroupV1": False, "volumePluginDir": f"{STATE}/plugins",
    "enforceNodeAllocatable": [], "oomScoreAdj": 0, "evictionHard": {"memory.available": "100Mi"},
    "imageGCHighThresholdPercent": 100, "localStorageCapacityIsolation": False, "makeIPTablesUtilChains": False}


def await_that(condition: Callable[[], object], what: str) -> None:
    """Polls slowly, because each question costs the API server time. An OSError counts as "not yet"."""
    def why_not() -> str | None:
        try:
            return None if condition() else what
        except OSError as error:
            return f"{what} ({error})"
    if (why := poll(why_not, lambda reason: reason is None, PATIENCE_SECONDS, pause_max=0.5)) is not None:
        raise TimeoutError(f"not within {PATIENCE_SECONDS} s: {why}")


def make_certificate(folder: Path, names: str) -> None:
    """Writes ca.crt, tls.crt and tls.key."""
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    for command in (f"{new} -keyout ca.key -out ca.crt -subj /CN=ca -addext keyUsage=critical,keyCertSign",
                    f"{new} -keyout tls.key -out tls.crt -subj /CN=server -CA ca.crt -CAkey ca.key "
                    f"-addext subjectAltName={names} -addext basicConstraints=CA:FALSE"):
        subprocess.run(command.split(), cwd=folder, check=True, capture_output=True)


class Cluster:
    """Keeps its logs in `logs`, and its images and volumes in `disk`."""

    def __init__(self, logs: Path, disk: Path, images: list[Path]) -> None:
        self.logs = logs
        self.disk = disk
        self._token = secrets.token_hex(16)
        self._processes: dict[str, subprocess.Popen[bytes]] = {}
        self._configure()
        self._tls = ssl.create_default_context(cafile=STATE / "ca.crt")
        self._start("containerd --config containerd.toml --root", disk / "containerd")
        self._start_control_plane()
        self._start_node(images)
        threading.Thread(target=self._provide_volumes, daemon=True).start()

    def api(self, path: str, method: str = "GET", body: Thing | None = None) -> Thing:
        ended = [name for name, process in self._processes.items() if process.poll() is not None]
        assert not ended, f"{ended[0]} has ended; see {self.logs}/{ended[0]}.log"
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": "application/json"}
        data = json.dumps(body).encode() if body else None
        request = urllib.request.Request(API + path, data, headers, method=method)
        with urllib.request.urlopen(request, context=self._tls, timeout=60) as reply:
            return json.load(reply)

    @contextlib.contextmanager
    def frozen_api(self) -> Iterator[None]:
        """The API server answers nothing during the block, in any scenario."""
        self._processes["kube-apiserver"].send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self._processes["kube-apiserver"].send_signal(signal.SIGCONT)

    def _configure(self) -> None:
        STATE.mkdir()
        make_certificate(STATE, f"IP:{NODE_ADDRESS},IP:10.96.0.1")  # The second is that of the API's Service.
        access = {"apiVersion": "v1", "kind": "Config", "current-context": "test",
                  "clusters": [{"name": "test", "cluster": {"server": API, "certificate-authority": "ca.crt"}}],
                  "users": [{"name": "test", "user": {"token": self._token}}],
                  "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}
        files = {KUBECONFIG.name: json.dumps(access), "tokens.csv": f"{self._token},test,1,system:masters\n",
                 "containerd.toml": CONTAINERD, "Corefile": COREDNS, "pods.conflist": json.dumps(CNI),
                 "kubelet.yaml": json.dumps(KUBELET | {"cgroupRoot": "/" + os.environ[CGROUP]})}
        for name, text in files.items():
            (STATE / name).write_text(text)
        KUBECONFIG.chmod(0o600)

    def _start(self, line: str, *more: Path) -> None:
        words = line.split()
        with open(self.logs / f"{words[0]}.log", "wb") as log:
            self._processes[words[0]] = subprocess.Popen([*words, *more], cwd=STATE, stdout=log, stderr=log)

    def _start_control_plane(self) -> None:
        self._start("etcd")
        self._start(f"kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address {NODE_ADDRESS} "
                    "--tls-cert-file tls.crt --tls-private-key-file tls.key --token-auth-file tokens.csv "
                    "--service-account-issuer https://kubernetes.default.svc --service-account-key-file tls.crt "
                    "--service-account-signing-key-file tls.key --service-cluster-ip-range 10.96.0.0/16 "
                    "--authorization-mode RBAC --kubelet-preferred-address-types InternalIP")
        await_that(lambda: self.api("/api/v1/namespaces/default/services/kubernetes"), "the API server answers")
        for program in ("kube-controller-manager --root-ca-file ca.crt", "kube-scheduler"):
            self._start(f"{program} --kubeconfig {KUBECONFIG} --leader-elect=false --secure-port 0")

    def _start_node(self, images: list[Path]) -> None:
        await_that(Path("/run/containerd/containerd.sock").exists, "containerd listens")
        for image in images:
            subprocess.run(["ctr", "--namespace", "k8s.io", "images", "import", image], check=True,
                           stdout=subprocess.DEVNULL, timeout=PATIENCE_SECONDS)
        node = f"--kubeconfig {KUBECONFIG} --hostname-override node"
        self._start(f"kubelet {node} --config kubelet.yaml --node-ip {NODE_ADDRESS} --root-dir", self.disk / "kubelet")
        # With zeros, kube-proxy leaves the kernel's conntrack settings alone.
        self._start(f"kube-proxy {node} --cluster-cidr {POD_NETWORK} --oom-score-adj 0 --conntrack-max-per-core 0 "
                    "--conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0")
        self._start("coredns")
        await_that(lambda: not self.api("/api/v1/nodes/node")["spec"].get("taints"), "the node takes pods")

    def _provide_volumes(self) -> None:
        while True:
            time.sleep(1)
            try:
                self._match_volumes()
            except OSError as error:
                print(f"providing volumes: {error}", flush=True)

    def _match_volumes(self) -> None:
        """Each claim has a folder as its volume. The folder is deleted with the claim."""
        claims = {claim["metadata"]["uid"]: claim for claim in self.api("/api/v1/persistentvolumeclaims")["items"]}
        provided = {folder.name for folder in self.disk.glob("volumes/*")}
        anywhere = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}
        for uid in claims.keys() - provided:
            claim, folder = claims[uid], self.disk / "volumes" / uid
            self.api("/api/v1/persistentvolumes", "POST", {"metadata": {"name": uid}, "spec": {
                "capacity": claim["spec"]["resources"]["requests"], "accessModes": claim["spec"]["accessModes"],
                "claimRef": {key: claim["metadata"][key] for key in ("namespace", "name", "uid")},
                "local": {"path": str(folder)}, "nodeAffinity": {"required": {"nodeSelectorTerms": [anywhere]}}}})
            folder.mkdir(parents=True)
        for uid in provided - claims.keys():
            shutil.rmtree(self.disk / "volumes" / uid)
            self.api(f"/api/v1/persistentvolumes/{uid}", "DELETE")
