"""Renders k8s/chart with the real helm, against a mock of the API server that holds what `lookup` is to find."""

import http.server
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import image
import render

CHART = os.path.join(image.ROOT, "k8s", "chart")
NAMESPACE = "test"
KINDS = {"v1": "Secret PersistentVolumeClaim ConfigMap Service ServiceAccount Pod", "apps/v1": "StatefulSet",
         "batch/v1": "Job CronJob", "policy/v1": "PodDisruptionBudget", "networking.k8s.io/v1": "NetworkPolicy",
         "rbac.authorization.k8s.io/v1": "Role RoleBinding"}
Thing = dict[str, Any]


class Refused(Exception):
    """Helm's message."""


def skip_without_helm() -> None:
    if shutil.which("helm") is None:
        print("skipped: there is no helm; tests/run install test-programs installs it")
        sys.exit(77)


def api_paths(existing: Sequence[Thing]) -> dict[str, Thing]:
    def root(version: str) -> str:
        return "/api/v1" if version == "v1" else f"/apis/{version}"

    def plural(kind: str) -> str:
        return re.sub("y$", "ie", kind.lower()) + "s"

    groups = [{"name": name.split("/")[0], "versions": [{"groupVersion": name, "version": "v1"}]}
              for name in KINDS if name != "v1"]
    paths: dict[str, Thing] = {"/version": {"major": "1", "minor": "36", "gitVersion": "v1.36.2"},
                               "/api": {"versions": ["v1"]}, "/apis": {"groups": groups}}
    for version, kinds in KINDS.items():
        paths[root(version)] = {"groupVersion": version, "resources": [
            {"name": plural(kind), "kind": kind, "namespaced": True, "verbs": ["get"]} for kind in kinds.split()]}
    for thing in existing:
        kind, name = render.identity(thing)
        paths[f"{root(thing['apiVersion'])}/namespaces/{NAMESPACE}/{plural(kind)}/{name}"] = thing
    return paths


def template(values: Thing, existing: Sequence[Thing] | None = None, release: str = "loomcache",
             kubernetes: str = "") -> list[Thing]:
    """The objects of an installation, or with `existing` those of an upgrade. Hooks are among them."""
    paths = api_paths(existing or ())

    class Api(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            found = paths.get(self.path.split("?")[0])
            self.send_response(200 if found else 404)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            missing = {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404}
            self.wfile.write(json.dumps(found or missing).encode())

        def log_message(self, *_: Any) -> None:
            pass

    with tempfile.TemporaryDirectory() as home, http.server.ThreadingHTTPServer(("127.0.0.1", 0), Api) as api:
        threading.Thread(target=api.serve_forever, args=(0.01,), daemon=True).start()
        Path(home, "values.json").write_text(json.dumps(values))
        command = ["helm", "template", release, CHART, "--namespace", NAMESPACE, "--values", f"{home}/values.json",
                   "--kube-apiserver", f"http://127.0.0.1:{api.server_port}"]
        if kubernetes:
            command += ["--kube-version", kubernetes]
        if existing is not None:
            command += ["--is-upgrade", "--dry-run=server", "--disable-openapi-validation"]
        # Without the user's environment, helm cannot find a real cluster.
        result = subprocess.run(command, env={"PATH": os.environ["PATH"], "HOME": home}, capture_output=True, text=True)
        api.shutdown()
    if result.returncode != 0:
        raise Refused(result.stderr)
    return render.load(result.stdout)


def one(things: Sequence[Thing], kind: str, name: str) -> Thing:
    (found,) = [thing for thing in things if render.identity(thing) == (kind, name)]
    return found


def hook_of(thing: Thing) -> str:
    return thing["metadata"].get("annotations", {}).get("helm.sh/hook", "")


def pod_of(thing: Thing) -> Thing:
    """The pod of a Pod, Job, CronJob, Deployment or StatefulSet."""
    spec = thing["spec"].get("jobTemplate", thing)["spec"]
    return spec.get("template", thing)
