"""One namespace with one LoomCache: an operator's commands, and the verdict on each step."""

import base64
import contextlib
import enum
import json
import os
import shlex
import subprocess
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from .clients import CLOSED, Client, Ledger, Service
from .cluster import PATIENCE_SECONDS, Cluster, Thing, await_that, make_certificate

# All pods of all scenarios share one machine.
REQUESTS = {"cpu": "20m", "memory": "64Mi"}
WAIT = f"--wait={PATIENCE_SECONDS}"


class Allow(enum.Flag):
    """What clients may notice of a step."""
    NOTHING = 0
    RECONNECTS = enum.auto()
    ERRORS = enum.auto()
    MISSES = enum.auto()


class Site:
    def __init__(self, cluster: Cluster, name: str, source: Path, released: Path) -> None:
        self.name = name
        self.source = source
        self.released = released
        self.folder = cluster.disk / "sites" / name
        self.log = cluster.logs / f"{name}.log"
        self.host = f"loomcache.{name}.svc.cluster.local"
        self.ledger = Ledger()
        self.faults: list[str] = []
        self.cluster = cluster
        self._authority: Path | None = None
        self.folder.mkdir(parents=True)
        cluster.api("/api/v1/namespaces", "POST", {
            "metadata": {"name": name, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})

    def say(self, text: str) -> None:
        print(f"{self.name}: {text}\n", end="", flush=True)

    def fail(self, text: str) -> None:
        self.faults.append(text)
        self.say("FAILED: " + text)

    def run(self, *command: str | Path, succeeds: bool | None = True) -> str:
        """Returns all that the command prints. With `succeeds` None, any exit code will do."""
        line = shlex.join(map(str, command))
        with self.log.open("a", buffering=1) as log:
            log.write(f"{time.strftime('%T')} $ {line}\n")
            result = subprocess.run(command, cwd=self.folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                    errors="replace", timeout=3 * PATIENCE_SECONDS, check=False)
            log.write(result.stdout)
        assert succeeds in (None, result.returncode == 0), \
            f"exit code {result.returncode} from {line}\n{result.stdout[-1500:]}"
        return result.stdout

    def shell(self, line: str, succeeds: bool | None = True) -> str:
        return self.run("bash", "-o", "pipefail", "-c", line, succeeds=succeeds)

    def kubectl(self, line: str, succeeds: bool | None = True) -> str:
        return self.shell(f"kubectl --namespace {self.name} {line}", succeeds)

    def admin(self, line: str, succeeds: bool | None = True) -> str:
        return self.kubectl(f"exec --stdin loomcache-0 -- loomcache-admin {line}", succeeds)

    def helm(self, verb: str, *arguments: str | Path, succeeds: bool = True) -> str:
        return self.run("helm", "--namespace", self.name, verb, "loomcache", *arguments, succeeds=succeeds)

    def install(self, *values: str, source: Path | None = None) -> None:
        requests = [f"resources.requests.{name}={amount}" for name, amount in REQUESTS.items()]
        self.helm("install", (source or self.source) / "k8s/chart", "--set", ",".join([*requests, *values]))

    def upgrade(self, values: str, *options: str, succeeds: bool = True) -> str:
        return self.helm("upgrade", self.source / "k8s/chart", "--reuse-values", "--set", values, *options,
                         succeeds=succeeds)

    def apply(self, overlay: str, components: Sequence[str] = (), options: str = "", succeeds: bool = True,
              source: Path | None = None) -> str:
        """Applies the overlay, changed only so that its pods fit on one machine."""
        k8s = os.path.relpath((source or self.source) / "k8s", self.folder)
        patch = [{"op": "remove", "path": "/spec/template/spec/affinity"},
                 {"op": "replace", "path": "/spec/template/spec/containers/0/resources/requests", "value": REQUESTS}]
        (self.folder / "kustomization.yaml").write_text(json.dumps({
            "resources": [f"{k8s}/overlays/{overlay}"], "components": [f"{k8s}/components/{c}" for c in components],
            "patches": [{"target": {"kind": "StatefulSet"}, "patch": json.dumps(patch)}]}))
        return self.kubectl(f"apply --kustomize . {options}", succeeds)

    def scale(self, pods: int, succeeds: bool = True) -> str:
        return self.run(self.source / "k8s/scale", str(pods), "--namespace", self.name, succeeds=succeeds)

    def make_tls_secret(self) -> None:
        make_certificate(self.folder, f"DNS:loomcache.{self.name}.svc,DNS:{self.host}")
        self.kubectl("create secret generic loomcache-tls --from-file=tls.crt,tls.key,ca.crt")
        self._authority = self.folder / "ca.crt"

    def get(self, path: str, group: str = "api/v1") -> Thing:
        return self.cluster.api(f"/{group}/namespaces/{self.name}/{path}")

    def pods(self) -> list[Thing]:
        return self.get("pods?labelSelector=app.kubernetes.io/name=loomcache")["items"]

    def claims(self) -> int:
        return len(self.get("persistentvolumeclaims?labelSelector=app.kubernetes.io/name=loomcache")["items"])

    def service(self) -> Service:
        secrets = self.get("secrets?fieldSelector=type=Opaque")["items"]
        (secret,) = [each for each in secrets if "password" in each["data"]]
        return Service(self.host, base64.b64decode(secret["data"]["password"]).decode(), self._authority)

    def delete(self, things: str) -> None:
        """Waits by their UIDs. With several things, kubectl may wait for ever for a new pod of the same name."""
        list_uids = "--output jsonpath='{.items[*].metadata.uid}'"
        old = set(self.kubectl(f"get {things} {list_uids}").split())
        assert old, f"there are no {things}"
        self.kubectl(f"delete {things} --wait=false")
        await_that(lambda: old.isdisjoint(self.kubectl(f"get pods,pvc {list_uids}").split()), f"{things} are gone")

    def kill(self, pod: str) -> None:
        """Ends its server with SIGKILL, and has the pod replaced."""
        container = self.get(f"pods/{pod}")["status"]["containerStatuses"][0]["containerID"].partition("//")[2]
        self.run("ctr", "--namespace", "k8s.io", "task", "kill", "--signal", "SIGKILL", container)
        self.kubectl(f"delete pod {pod}")

    def await_pods(self, count: int) -> None:
        await_that(lambda: len(self.pods()) == count, f"there are {count} pods")

    def await_job(self, name: str) -> None:
        await_that(lambda: self.get(f"jobs/{name}", "apis/batch/v1")["status"].get("conditions"), f"job {name} ends")
        said = self.kubectl(f"logs job/{name}")
        assert self.get(f"jobs/{name}", "apis/batch/v1")["status"].get("succeeded"), said

    def _is_rolled_out(self, count: int) -> bool:
        for pod in self.pods():
            for container in pod["status"].get("containerStatuses", ()):
                assert container["restartCount"] == 0, f"the server of {pod['metadata']['name']} has ended by itself"
        found = self.get("statefulsets/loomcache", "apis/apps/v1")
        return (found["status"].get("observedGeneration") == found["metadata"]["generation"] and
                all(found["status"].get(key) == count for key in ("replicas", "updatedReplicas", "availableReplicas")))

    def _is_well_but_for_losses(self) -> bool:
        self.admin("acknowledge", None)
        return self.admin("check", None).startswith("OK")

    def settle(self, count: int, may_have_lost: bool = False) -> None:
        """Waits until so many pods are ready and are the only members, no data moves, and all is well."""
        await_that(lambda: self._is_rolled_out(count), f"{count} pods are up to date and ready")
        if count > 1:
            self.admin(f"wait --nodes {count} {WAIT}")
        if may_have_lost:
            await_that(self._is_well_but_for_losses, "all is well once the losses are acknowledged")
        members = len(json.loads(self.admin(f"check --json {WAIT}").splitlines()[-1])["nodes"])
        assert members == count, f"{count} pods have a cluster of {members} nodes"
        service = self.service()
        await_that(lambda: service.connect(self.host).close() is None, "the Service answers")

    def fill(self, pods: int) -> None:
        """Waits for the pods, and writes enough keys to reach every partition."""
        self.settle(pods)
        with self.step("write keys"), contextlib.closing(Client(self.service())) as client:
            for _ in range(200):
                self.ledger.write(client)

    @contextlib.contextmanager
    def step(self, what: str, pods: int = 0, allow: Allow = Allow.NOTHING) -> Iterator[None]:
        """Clients write during the block, and until `pods` have settled. Then every write so far is read back."""
        began = time.monotonic()
        with self.ledger.writing(self.service()) as tally:
            yield
            if pods:
                self.settle(pods, Allow.MISSES in allow)
        total, lost = len(self.ledger.keys), self.ledger.take_lost(self.service())
        unexpected = set(tally.errors) - ({CLOSED} if Allow.RECONNECTS in allow else set())
        failed = (lost and Allow.MISSES not in allow) or (unexpected and Allow.ERRORS not in allow)
        report = self.fail if failed else self.say
        report(f"{what}: {time.monotonic() - began:.0f} s, lost {lost} of {total}, {tally}")

    def close(self) -> None:
        if self.faults:
            self.kubectl("get pods,pvc,jobs,events --output wide", None)
            self.admin("status --partitions", None)
            for previous in ("true", "false"):
                self.kubectl("logs --selector app.kubernetes.io/name --prefix --tail 500 --ignore-errors "
                             f"--previous={previous}", None)
        self.cluster.api(f"/api/v1/namespaces/{self.name}", "DELETE")
        self.await_pods(0)
