"""The chart, its rights and the master's Service with a real API server and its controller of endpoints.

  test_real_api.py SERVER [unittest's arguments]

There is no kubelet: the pods are local processes, and this test reports their state. It needs etcd, and the programs of
`tests/run install test-programs --kubernetes` on PATH.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import helm
import image
import render
import rules
import test_server
from loomtools.kubernetes.cluster import make_certificate
from loomtools.wait import wait_until
from mock_api import POD_NAME, in_pod
from test_master_service import ADDRESSES, ThreePods, enter_namespaces

PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "helm")
LAST_CHART_WITH_LABELS = "6f168ac"
VALUES = "--set replicas=3,cluster.bootstrapExpect=3"


class RealApi(ThreePods):
    def run_as(self, user: str, line: str, text: str = "") -> subprocess.CompletedProcess[str]:
        program, *words = line.split()
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "KUBECONFIG": f"{self.folder}/{user}.json"}
        return subprocess.run([program, "--namespace", helm.NAMESPACE, *words], env=environment, input=text,
                              capture_output=True, text=True, cwd=self.folder, timeout=300)

    def succeed(self, user: str, line: str, text: str = "") -> str:
        result = self.run_as(user, line, text)
        self.assertEqual(result.returncode, 0, f"{line}: {result.stderr}")
        return result.stdout

    def add_user(self, name: str, token: str) -> None:
        cluster = {"server": "https://127.0.0.1:6443", "certificate-authority": "ca.crt"}
        (self.folder / f"{name}.json").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "c",
            "clusters": [{"name": "c", "cluster": cluster}], "users": [{"name": "c", "user": {"token": token}}],
            "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}]}))

    def serve(self, line: str) -> None:
        process = self.enterContext(subprocess.Popen(line.split(), cwd=self.folder, stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        make_certificate(self.folder, "IP:127.0.0.1")
        (self.folder / "tokens.csv").write_text("root,root,1,system:masters\nowner,owner,2\n")
        for user in ("root", "owner"):
            self.add_user(user, user)
        self.serve("etcd --unsafe-no-fsync")
        self.serve("kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 "
                   "--advertise-address 192.0.2.1 --tls-cert-file tls.crt --tls-private-key-file tls.key "
                   "--token-auth-file tokens.csv --service-account-issuer https://kubernetes.default.svc "
                   "--service-account-key-file tls.crt --service-account-signing-key-file tls.key "
                   "--service-cluster-ip-range 10.96.0.0/24 --authorization-mode RBAC")
        wait_until(lambda: self.run_as("root", "kubectl get --raw /readyz").returncode == 0, 600, "the API", 2)
        self.serve("kube-controller-manager --kubeconfig root.json --leader-elect=false --secure-port 0 "
                   "--controllers endpointslice,clusterrole-aggregation")
        self.succeed("root", f"kubectl create namespace {helm.NAMESPACE}")
        self.succeed("root", "kubectl create --filename -",
                     json.dumps({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node"}}))
        self.succeed("root", "kubectl create rolebinding owner --clusterrole admin --user owner")
        wait_until(lambda: self.run_as("owner", "kubectl auth can-i patch services").returncode == 0, 600, "rights", 2)

    def manifests(self) -> rules.Manifests:
        return rules.Manifests(render.load(self.succeed("owner", "helm get manifest loomcache")))

    def replace_pod(self, name: str) -> None:
        """As the StatefulSet's controller and the kubelet would."""
        manifests = self.manifests()
        pod = {"apiVersion": "v1", "kind": "Pod",
               "metadata": {"name": name, "labels": manifests.labels | {POD_NAME: name}},
               "spec": manifests.pod | {"nodeName": "node", "volumes": [*manifests.pod["volumes"], {"name": "data"}]}}
        self.succeed("root", f"kubectl delete pod {name} --ignore-not-found --force")
        self.succeed("root", "kubectl create --filename -", json.dumps(pod))
        status = {"phase": "Running", "podIP": f"192.0.2.1{name[-1]}", "podIPs": [{"ip": f"192.0.2.1{name[-1]}"}],
                  "conditions": [{"type": "Ready", "status": "True"}]}
        self.succeed("root", f"kubectl patch pod {name} --subresource status --patch-file /dev/stdin",
                     json.dumps({"status": status}))

    def await_endpoints(self, expected: dict[str, int]) -> None:
        def endpoints() -> dict[str, int]:
            slices = json.loads(self.succeed("root", "kubectl get endpointslices --output json "
                                                     "--selector kubernetes.io/service-name=loomcache-master"))
            return {endpoint["targetRef"]["name"]: port["port"] for each in slices["items"]
                    for port in each["ports"] or () if port["name"] == "redis"
                    for endpoint in each["endpoints"] or () if endpoint["conditions"]["ready"]}
        wait_until(lambda: endpoints() == expected, 120, f"the Service leads to {expected}", 1)

    def await_master(self) -> str:
        master = self.master()
        self.await_endpoints({master: 6381})
        wait_until(lambda: '"manager": "loomcache"' not in self.succeed(
            "root", "kubectl get service loomcache-master --show-managed-fields --output json"), 120, "no owner", 1)
        return master

    def upgrade_from_labels(self) -> None:
        archive = subprocess.check_output(["git", "-C", image.ROOT, "archive", LAST_CHART_WITH_LABELS, "k8s/chart"])
        subprocess.run(["tar", "-x", "-C", self.folder], input=archive, check=True)
        self.succeed("owner", f"helm install loomcache k8s/chart {VALUES}")
        for name in ADDRESSES:
            self.replace_pod(name)
        for name in ("loomcache-0", "loomcache-1"):
            self.succeed("root", f"kubectl label pod {name} --overwrite loomcache/master=false")
        self.await_endpoints({"loomcache-2": 6379})
        self.succeed("owner", f"helm upgrade loomcache {helm.CHART} --reuse-values")
        expected = dict.fromkeys(ADDRESSES, 6379)
        for name in reversed(ADDRESSES):
            self.await_endpoints(expected)
            self.replace_pod(name)
            expected[name] = 6381
        self.await_endpoints(expected)

    def test_the_service_has_endpoints_through_upgrades_and_pods_can_change_nothing_else(self) -> None:
        self.upgrade_from_labels()
        token = self.succeed("root", "kubectl create token loomcache")
        self.add_user("pod", token)
        (self.folder / "token").write_text(token)
        service = json.loads(self.succeed("pod", "kubectl get service loomcache-master --output json"))
        self.start(self.manifests(), lambda _: in_pod(self.folder, "127.0.0.1", 6443))
        self.await_master()
        late = {"metadata": {"resourceVersion": service["metadata"]["resourceVersion"]},
                "spec": {"selector": {POD_NAME: "loomcache-9"}}}
        self.assertIn("Conflict", self.run_as("pod", "kubectl patch service loomcache-master --type merge "
                                                     "--patch-file /dev/stdin", json.dumps(late)).stderr)
        for change in ("set image pod/loomcache-0 loomcache=other", "label pod loomcache-0 a=b",
                       "label service loomcache a=b", "delete service loomcache-master", "get secrets", "get pods"):
            self.assertIn("forbidden", self.run_as("pod", f"kubectl {change}").stderr)

        for line in (f"helm upgrade loomcache {helm.CHART} --reuse-values --server-side=true",
                     "helm rollback loomcache 2",
                     f"helm upgrade loomcache {helm.CHART} --reuse-values --server-side=false"):
            self.succeed("owner", line)
            self.await_master()
            self.hand_over()
            master = self.await_master()

        self.succeed("root", f"kubectl delete pod {master} --wait=false")
        self.await_endpoints({name: 6381 for name in ADDRESSES if name != master})
        self.pods.pop(master).stop()
        master = self.await_master()
        self.assertNotIn("may not lead", self.pods[master].text())
        self.succeed("root", "kubectl delete rolebinding loomcache")
        self.wait(lambda: "answers 403" in self.pods[master].text(), "the log has the refusal")


if __name__ == "__main__":
    if missing := [program for program in PROGRAMS if shutil.which(program) is None]:
        print(f"skipped: there is no {missing[0]}")
        sys.exit(77)
    enter_namespaces()
    test_server.BINARY = os.path.abspath(sys.argv.pop(1))
    unittest.main()
