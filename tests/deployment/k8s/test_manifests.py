"""The manifests of k8s/, rendered and checked without a cluster and without a network."""

import copy
import os
import re
import runpy
import shutil
import subprocess
import unittest
from pathlib import Path

import dashboard
import image
import render
import rules
import schema

FOLDERS = {name: os.path.join(image.ROOT, "k8s", "overlays", name) for name in ("one-redis", "single", "ha")}
for FOLDER in ("cache", "dev", "growing", "sentinel", "sentinel-tls", "everything", "prefixed", "one-redis-prefixed"):
    FOLDERS[FOLDER] = os.path.join(os.path.dirname(os.path.abspath(__file__)), FOLDER)


def kustomized(folder):
    """What the real kustomize makes of it; None where there is none that knows components."""
    if shutil.which("kubectl") is None:
        return None
    result = subprocess.run(["kubectl", "kustomize", folder], capture_output=True, text=True,
                            check=False)
    too_old = "unknown field" in result.stderr
    if result.returncode != 0 and not too_old:
        raise AssertionError(result.stderr)
    return None if too_old else render.load(result.stdout)


def by_identity(things):
    return {render.identity(thing): thing for thing in things}


class Overlays(unittest.TestCase):
    def setUp(self):
        self.definitions = schema.Definitions()
        self.dockerfile = image.Dockerfile()

    def test_each_overlay_is_valid_and_agrees_with_image_and_server(self):
        for name, folder in FOLDERS.items():
            with self.subTest(name):
                self.assertEqual(
                    rules.faults(render.render(folder), self.definitions, self.dockerfile), [])

    def test_kubectl_renders_what_we_check(self):
        for name, folder in FOLDERS.items():
            with self.subTest(name):
                real = kustomized(folder)
                if real is None:
                    self.skipTest("no kubectl that knows kustomize's components")
                self.assertEqual(by_identity(real), by_identity(render.render(folder)))

    def test_each_overlay_has_what_it_is_for(self):
        kinds = {name: {thing["kind"] for thing in render.render(folder)}
                 for name, folder in FOLDERS.items()}
        always = {"StatefulSet", "Service", "PodDisruptionBudget", "NetworkPolicy", "ServiceAccount",
                  "ConfigMap"}
        self.assertEqual(kinds["single"], always)
        self.assertEqual(kinds["one-redis"], always | {"Role", "RoleBinding"})
        self.assertEqual(kinds["ha"], always)
        self.assertEqual(kinds["cache"], always)
        self.assertEqual(kinds["dev"], kinds["one-redis"] | {"Secret", "Ingress"})
        self.assertEqual(kinds["everything"], always | {"Ingress", "ServiceMonitor", "PrometheusRule"})

    def test_two_clusters_in_a_namespace_do_not_touch_each_other(self):
        one, other = (render.render(FOLDERS[name]) for name in ("everything", "prefixed"))
        self.assertEqual({render.identity(t) for t in one} & {render.identity(t) for t in other}, set())
        for mine, theirs in ((one, other), (other, one)):
            labels = rules.Manifests(theirs).labels.items()
            for thing in mine:
                for selector in rules.pod_selectors(thing):
                    self.assertFalse(selector.items() <= labels, (thing["kind"], selector))
        manifests = rules.Manifests(other)
        self.assertEqual(manifests.settings()["discovery-dns-service"], "second-loomcache-headless")

    def test_the_masters_service_and_rights_follow_a_prefix_and_other_components(self) -> None:
        things = by_identity(render.render(FOLDERS["one-redis-prefixed"]))
        name = "second-loomcache"
        for field in ("ports", "ipFamilyPolicy"):
            self.assertEqual(things["Service", f"{name}-master"]["spec"][field], things["Service", name]["spec"][field])
        self.assertEqual([rule["resourceNames"] for rule in things["Role", name]["rules"]],
                         [[f"{name}-master"], [f"{name}-{i}" for i in range(19)]])
        binding = things["RoleBinding", name]
        self.assertEqual((binding["roleRef"]["name"], binding["subjects"][0]["name"]), (name, name))

    def test_with_a_load_balancer_redis_cluster_forwards_and_one_redis_stays(self) -> None:
        for name, view in ("everything", "forwarding"), ("prefixed", "forwarding"), ("one-redis-prefixed", "one-redis"):
            manifests = rules.Manifests(render.render(FOLDERS[name]))
            self.assertIn("LoadBalancer", {service["spec"].get("type") for service in manifests.of_kind("Service")})
            self.assertEqual(manifests.settings()["cluster-view"], view)

    def admitted_after(self, folder: str, policy: str, rule: int, operation: dict[str, object]) -> set[int]:
        things = render.render(FOLDERS[folder])
        if policy == "loomcache-external":
            things += render.load(render.read(image.ROOT, "k8s/components/external/network-policy.yaml"))
        patched = by_identity(things)["NetworkPolicy", policy]["spec"]["ingress"][rule]
        render.apply_operations(patched, [operation])
        return {each for port in patched["ports"] for each in rules.admitted(rules.Manifests(things), port)}

    def test_with_tls_removing_port_6379_from_the_policy_closes_all_plaintext(self) -> None:
        self.assertEqual(self.admitted_after("sentinel-tls", "loomcache", 1, {"op": "remove", "path": "/ports/0"}),
                         {8080})

    def test_an_external_policy_that_is_patched_to_6380_admits_tls_and_only_tls(self) -> None:
        to_tls: dict[str, object] = {"op": "replace", "path": "/ports/0/port", "value": 6380}
        self.assertEqual(self.admitted_after("sentinel-tls", "loomcache-external", 0, to_tls), {6380, 6382})

    def test_kube_prometheus_stack_finds_the_service_monitor(self):
        (monitor,) = rules.Manifests(render.render(FOLDERS["everything"])).of_kind("ServiceMonitor")
        self.assertIn("release", monitor["metadata"]["labels"])

    def test_an_empty_password_leaves_no_server_open(self):
        for name, folder in FOLDERS.items():
            with self.subTest(name):
                settings = rules.Manifests(render.render(folder)).settings()
                self.assertEqual(settings["protected-mode"], "yes")

    def test_the_image_tag_is_the_version_of_the_server(self) -> None:
        tag = container(render.render(FOLDERS["ha"]))["image"].split(":")[1]
        self.assertIn(f'kVersion = "{tag}"', Path(image.ROOT, "server/platform/config/version.h").read_text())
        self.assertIn(f"\n## {tag}\n", Path(image.ROOT, "CHANGELOG.md").read_text())

    def test_every_component_and_example_is_checked(self) -> None:
        checked = "".join(render.read(folder, "kustomization.yaml") for folder in FOLDERS.values())
        checked = re.sub("#.*", "", checked)
        for folder in [*Path(image.ROOT).glob("k8s/components/*"), *Path(image.ROOT).glob("k8s/examples/*")]:
            self.assertIn(f"/{folder.parent.name}/{folder.name}\n", checked)

    def test_the_dashboard_is_what_its_generator_makes(self):
        generator = runpy.run_path(os.path.join(image.ROOT, "tools", "generate", "dashboard"))
        for output in generator["OUTPUTS"]:
            self.assertEqual(Path(output).read_text(), generator["text"]())
        for expression in dashboard.expressions():
            for bracket in ("()", "[]", "{}"):
                self.assertEqual(expression.count(bracket[0]), expression.count(bracket[1]), expression)

    def test_the_image_builds_with_any_builder_and_runs_without_root(self):
        self.assertEqual(list(self.dockerfile.faults()), [])


def pod(things):
    return rules.Manifests(things).pod


def container(things):
    return rules.Manifests(things).container


def spec(things, kind, name="loomcache"):
    return next(t for t in things if render.identity(t) == (kind, name))["spec"]


def configured(things):
    return next(thing for thing in things if thing["kind"] == "ConfigMap"
                and "LOOMCACHE_HTTP_PORT" in thing["data"])["data"]


def named(items, name):
    return next(item for item in items if item["name"] == name)


def without_bus(things):
    ports = spec(things, "Service", "loomcache-headless")["ports"]
    ports.remove(named(ports, "bus"))


def egress_without_tcp(things):
    rule = spec(things, "NetworkPolicy")["egress"][1]
    rule["ports"] = [port for port in rule["ports"] if port["protocol"] == "UDP"]


# A fault, what makes it out of sound manifests, and a part of what must be said about it.
MUTATIONS = (
    ("unknown field", lambda t: pod(t).update(enableServiceLink=False),
     "enableServiceLink: unknown field"),
    ("unknown field deep down", lambda t: container(t)["livenessProbe"].update(timeout=1),
     "livenessProbe.timeout: unknown field"),
    ("missing field", lambda t: spec(t, "StatefulSet").pop("selector"), ".spec.selector: missing"),
    ("missing name", lambda t: container(t)["ports"][0].pop("containerPort"),
     "ports[0].containerPort: missing"),
    ("number as text", lambda t: spec(t, "StatefulSet").update(replicas="3"),
     ".spec.replicas: not an integer"),
    ("boolean as text", lambda t: pod(t).update(automountServiceAccountToken="false"),
     "automountServiceAccountToken: not a boolean"),
    ("number in the environment", lambda t: configured(t).update(LOOMCACHE_HTTP_PORT=8080),
     "LOOMCACHE_HTTP_PORT: not a string"),
    ("misspelt enumeration", lambda t: spec(t, "StatefulSet").update(podManagementPolicy="parallel"),
     "'parallel' is none of"),
    ("two actions in a probe", lambda t: container(t)["livenessProbe"].update(
        tcpSocket={"port": "redis"}), "needs exactly one of"),
    ("no quantity", lambda t: container(t)["resources"]["requests"].update(cpu="2 cores"),
     "not a quantity"),
    ("name too long for a port", lambda t: container(t)["ports"].append(
        {"name": "a-name-that-is-too-long", "containerPort": 1}), "not a name that Kubernetes takes"),
    ("variable twice", lambda t: container(t)["env"].append({"name": "POD_NAME", "value": "x"}),
     "name 'POD_NAME' twice"),
    ("unknown kind", lambda t: t.append({"apiVersion": "v1", "kind": "Pods", "metadata": {"name": "x"}}),
     "unknown kind"),
    ("object twice", lambda t: t.append(copy.deepcopy(t[0])), "is there twice"),
    ("selector of a Service", lambda t: spec(t, "Service").update(selector={"app": "loomcache"}),
     "Service loomcache: does not select the pods"),
    ("selector of the budget", lambda t: spec(t, "PodDisruptionBudget")["selector"].update(
        matchLabels={"app.kubernetes.io/name": "loom"}), "PodDisruptionBudget loomcache: does not"),
    ("selector of the anti-affinity", lambda t: next(rules.anti_affinity_terms(
        rules.Manifests(t)))["labelSelector"].update(matchLabels={"a": "b"}), "anti-affinity: does not"),
    ("target port of a Service", lambda t: named(spec(t, "Service")["ports"], "redis").update(
        targetPort="resp"),
     "port redis is not the container's"),
    ("Service that is not headless", lambda t: spec(t, "Service", "loomcache-headless").pop("clusterIP"),
     "not headless"),
    ("peers wait for readiness", lambda t: spec(t, "Service", "loomcache-headless").update(
        publishNotReadyAddresses=False), "publishNotReadyAddresses"),
    ("no SRV record", without_bus, "no port named bus"),
    ("serviceName", lambda t: spec(t, "StatefulSet").update(serviceName="loomcache-nodes"),
     "names no Service"),
    ("probe's port", lambda t: container(t)["readinessProbe"]["httpGet"].update(port="web"),
     "readinessProbe: not on the container's port"),
    ("probe's path", lambda t: container(t)["livenessProbe"]["httpGet"].update(path="/readyz"),
     "livenessProbe: asks /readyz"),
    ("volume's name", lambda t: container(t)["volumeMounts"][0].update(name="disk"), "what is mounted"),
    ("mounted elsewhere", lambda t: named(container(t)["volumeMounts"], "data").update(
        mountPath="/data"),
     "no volume is mounted on /var/lib/loomcache"),
    ("unknown setting", lambda t: configured(t).update(LOOMCACHE_MAX_MEMORY="1gb"),
     "max-memory is no setting"),
    ("another port", lambda t: configured(t).update(LOOMCACHE_HTTP_PORT="8081"), "http-port is 8081"),
    ("no HTTP port", lambda t: configured(t).pop("LOOMCACHE_HTTP_PORT"), "no probe is answered"),
    ("expects more than come", lambda t: configured(t).update(LOOMCACHE_BOOTSTRAP_EXPECT="5"),
     "bootstrap-expect is not the number of replicas"),
    ("asks for another Service", lambda t: configured(t).update(LOOMCACHE_DISCOVERY_DNS_SERVICE="loomcache"),
     "discovery-dns-service is not"),
    ("no memory limit", lambda t: rules.Manifests(t).container["resources"].pop("limits"), "nothing limits the memory"),
    ("too much memory", lambda t: configured(t).update(LOOMCACHE_MAXMEMORY="7gb"), "maxmemory 7gb leaves"),
    ("service links", lambda t: pod(t).pop("enableServiceLinks"), "enableServiceLinks is not false"),
    ("token", lambda t: pod(t).pop("automountServiceAccountToken"), "automountServiceAccountToken"),
    ("root", lambda t: pod(t)["securityContext"].update(runAsUser=0), "is not the image's USER"),
    ("volume not writable", lambda t: pod(t)["securityContext"].pop("fsGroup"), "fsGroup None"),
    ("seccomp", lambda t: pod(t)["securityContext"].pop("seccompProfile"), "seccomp"),
    ("capabilities", lambda t: container(t)["securityContext"].update(capabilities={"drop": ["NET_RAW"]}),
     "capabilities are not all dropped"),
    ("writable root", lambda t: container(t)["securityContext"].pop("readOnlyRootFilesystem"),
     "root filesystem"),
    ("DNS over UDP only", egress_without_tcp, "DNS is not let out over both"),
    ("bus closed", lambda t: spec(t, "NetworkPolicy")["ingress"].pop(0), "closed to everybody"),
    ("unknown port let in", lambda t: spec(t, "NetworkPolicy")["ingress"][0]["ports"][0].update(port=1),
     "lets 1 in"),
    ("Ingress to nobody", lambda t: spec(t, "Ingress")["rules"][0]["http"]["paths"][0]["backend"][
        "service"].update(name="loomcache-http"), "the Ingress's backend"),
    ("Ingress to the console", lambda t: spec(t, "Ingress")["rules"][0]["http"]["paths"][0].update(path="/"),
     "exposes the console"),
    ("metrics twice", lambda t: spec(t, "ServiceMonitor")["selector"]["matchLabels"].pop(
        "app.kubernetes.io/component"), "selects 3 Services"),
    ("monitored port", lambda t: spec(t, "ServiceMonitor")["endpoints"][0].update(port="metrics"),
     "port metrics is not there"),
    ("one after the other", lambda t: spec(t, "StatefulSet").update(podManagementPolicy="OrderedReady"),
     "not Parallel"),
    ("two away at once", lambda t: spec(t, "PodDisruptionBudget").update(maxUnavailable=2), "more than one"),
    ("short grace", lambda t: pod(t).update(terminationGracePeriodSeconds=10), "too short"),
    ("no preStop", lambda t: container(t).pop("lifecycle"), "no preStop"),
    ("floating image", lambda t: container(t).update(image="loomcache:latest"), "fixed tag"),
    ("missing ConfigMap", lambda t: container(t)["envFrom"].append({"configMapRef": {"name": "x"}}),
     "there is no ConfigMap x"),
    ("missing key", lambda t: container(t)["env"][3]["valueFrom"]["secretKeyRef"].update(key="pass"),
     "has no key pass"),
    ("missing Secret in a volume", lambda t: named(pod(t)["volumes"], "tls")["secret"].update(
        secretName="tls"), "there is no Secret tls"),
    ("certificate elsewhere", lambda t: configured(t).update(LOOMCACHE_TLS_CERT_FILE="/tls/tls.crt"),
     "tls-cert-file: no Secret has a file /tls/tls.crt"),
    ("another TLS port", lambda t: configured(t).update(LOOMCACHE_TLS_PORT="6379"), "tls-port is 6379"),
    ("missing account", lambda t: pod(t).update(serviceAccountName="default"), "no ServiceAccount default"),
)


class Checks(unittest.TestCase):
    """A check that finds nothing wrong with anything would be worth nothing."""

    def test_each_fault_is_found_and_named(self):
        sound = render.render(FOLDERS["everything"])
        definitions = schema.Definitions()
        dockerfile = image.Dockerfile()
        for name, mutate, said in MUTATIONS:
            with self.subTest(name):
                broken = copy.deepcopy(sound)
                mutate(broken)
                self.assertIn(said, "\n".join(rules.faults(broken, definitions, dockerfile)))

    def test_a_key_that_stands_twice_is_refused(self):
        with self.assertRaises(Exception):
            render.load("a: 1\nb: 2\na: 3\n")

    def test_a_kustomization_beyond_the_renderer_is_refused(self):
        self.assertIn("patches", render.KNOWN)
        self.assertNotIn("helmCharts", render.KNOWN)

    def test_faults_of_a_dockerfile_are_found(self):
        sound = image.Dockerfile().text
        for old, new in (("USER 65532:65532", "USER loomcache"), ("USER 65532:65532", "USER 0:0"),
                         ('ENTRYPOINT ["/usr/local/bin/loomcache"]', "ENTRYPOINT loomcache"),
                         ("RUN tools/setup", "RUN --mount=type=cache,target=/x tools/setup"),
                         ("COPY LICENSE", "COPY --link LICENSE"),
                         ("FROM scratch", "HEALTHCHECK NONE\nFROM scratch"),
                         ("FROM debian:12", "# syntax=docker/dockerfile:1\nFROM debian:12")):
            with self.subTest(new):
                self.assertIn(old, sound)
                self.assertTrue(list(image.Dockerfile(sound.replace(old, new, 1)).faults()))


if __name__ == "__main__":
    unittest.main()
