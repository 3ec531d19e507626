"""What the chart renders is valid, and equals the overlays where both can express a deployment."""

import base64
import copy
import json
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any

import yaml

import helm
import image
import render
import rules
import schema
from helm import Thing
from test_manifests import FOLDERS

TLS = {"enabled": True, "existingSecret": "loomcache-tls"}
THREE = {"replicas": 3, "cluster": {"view": "redis-cluster", "bootstrapExpect": 3}}
HA = THREE | {"antiAffinity": "hard", "persistence": {"size": "50Gi"}, "settings": {"threads": 2},
              "resources": {"requests": {"cpu": "2", "memory": "8Gi"}, "limits": {"memory": "8Gi"}}}
ONE_REDIS = {"replicas": 3, "cluster": {"bootstrapExpect": 3}, "service": {"master": True}}
SENTINEL = ONE_REDIS | {"cluster": {"bootstrapExpect": 3, "sentinel": True}}
LIKE_OVERLAY: dict[str, Thing] = {
    "one-redis": ONE_REDIS,
    "single": {"cluster": {"enabled": False}},
    "growing": {},
    "ha": HA,
    "cache": {"replicas": 3, "profile": "cache", "cluster": {"view": "forwarding", "bootstrapExpect": 3}},
    "sentinel": SENTINEL,
    "sentinel-tls": SENTINEL | {"tls": TLS},
    "dev": ONE_REDIS | {
        "persistence": {"enabled": False, "size": "2Gi"},
        "settings": {"maxmemory": "128mb", "loglevel": "verbose", "http-data": True},
        "resources": {"requests": {"cpu": "50m", "memory": "128Mi"}, "limits": {"memory": "512Mi"}}},
}
MONITORED = {"metrics": {"serviceMonitor": True, "alerts": True, "dashboard": True}}
BACKUP = {"enabled": True, "s3": {"bucket": "b", "existingSecret": "s3"}}
EVERYTHING = MONITORED | {
    "replicas": 3, "tls": TLS | {"only": False}, "auth": {"users": {"shop": "on >a ~shop:* +@all"}},
    "external": {"enabled": True, "sourceRanges": ["192.0.2.0/24"], "annotations": {"a": "b"}},
    "backup": BACKUP, "image": {"pullSecrets": ["pull"]},
    "ingress": {"enabled": True, "host": "cache.example.com", "className": "nginx"},
    "nodeSelector": {"a": "b"}, "tolerations": [{"operator": "Exists"}], "priorityClassName": "high",
    "podLabels": {"team": "a"}, "podAnnotations": {"a": "b"}, "persistence": {"storageClass": "fast"},
    "networkPolicy": {"extraIngress": [{"ports": [{"port": 8080}]}], "extraEgress": [{"ports": [{"port": 1}]}]}}
JOBS = ("Pod", "Job", "CronJob", "Deployment")
MANUAL = Path(image.ROOT, "docs/operate/helm.md").read_text()
PRODUCTION: Thing = yaml.safe_load(re.findall(r"^```yaml\n(image:.*?)^```", MANUAL, re.M | re.S)[0])


def plain(value: Any) -> Any:
    """Without the labels and annotations that only Helm adds, and with named items in one order."""
    if isinstance(value, dict):
        return {key: plain(inner) for key, inner in value.items()
                if key not in ("app.kubernetes.io/instance", "annotations")}
    if isinstance(value, list):
        return sorted(map(plain, value), key=lambda item: item.get("name", "") if isinstance(item, dict) else "")
    return value


def essence(things: list[Thing]) -> Thing:
    """What a deployment does, however its objects spell it."""
    manifests = rules.Manifests(copy.deepcopy(things))
    settings = manifests.settings()
    settings.setdefault("cluster-view", "redis-cluster")
    if settings.get("threads") == "auto":  # Only the chart has this default.
        del settings["threads"]
    manifests.container.pop("envFrom", None)
    del manifests.container["env"]
    policies = [policy["spec"] for policy in manifests.of_kind("NetworkPolicy")
                if policy["metadata"]["name"] != "loomcache-ingress"]
    return {"settings": settings,
            "rights": [role["rules"] for role in manifests.of_kind("Role")],
            "specs": {render.identity(thing): plain(thing["spec"]) for thing in manifests.things
                      if thing["kind"] in ("StatefulSet", "Service", "PodDisruptionBudget")},
            "network": sorted({yaml.safe_dump([way, plain(rule.get("from") or rule.get("to")), each])
                               for spec in policies for way in ("ingress", "egress") for rule in spec.get(way, ())
                               for port in rule["ports"]
                               for each in (rules.admitted(manifests, port) if way == "ingress" else [port])})}


def password(things: list[Thing]) -> bytes:
    return base64.b64decode(helm.one(things, "Secret", "loomcache-password")["data"]["password"])


def claims(generation: str) -> list[Thing]:
    return [{"apiVersion": "v1", "kind": "PersistentVolumeClaim",
             "metadata": {"name": f"data-loomcache-{number}", "uid": f"{generation}-{number}"}} for number in range(5)]


def upgraded_from(replicas: int, earlier: list[Thing] | None = None, **values: Thing) -> list[Thing]:
    """What is in Kubernetes, with the marks by which Helm knows its objects."""
    things = [thing for thing in helm.template({"replicas": replicas} | values, earlier)
              if thing["kind"] in ("Secret", "StatefulSet")]
    for thing in things:
        thing["metadata"].setdefault("annotations", {}).update(
            {"meta.helm.sh/release-name": "loomcache", "meta.helm.sh/release-namespace": helm.NAMESPACE})
    return things


class Chart(unittest.TestCase):
    maxDiff = None

    def check(self, things: list[Thing]) -> None:
        definitions = schema.Definitions()
        servers = [thing for thing in things if thing["kind"] not in JOBS]
        self.assertEqual(rules.faults(servers, definitions, image.Dockerfile()), [])
        for job in (thing for thing in things if thing["kind"] in JOBS):
            if job["kind"] == "Deployment":  # The definitions lack it. Its other fields are a StatefulSet's.
                self.assertEqual(job["spec"].pop("strategy"), {"type": "Recreate"})
                self.assertEqual(job["spec"]["selector"]["matchLabels"], job["spec"]["template"]["metadata"]["labels"])
                self.assertEqual(schema.faults_of(job | {"kind": "StatefulSet"}, definitions), [])
            else:
                self.assertEqual(schema.faults_of(job, definitions), [])
            manifests = rules.Manifests(servers)
            manifests.things = [{"kind": "Job", "spec": {"template": helm.pod_of(job)}}]
            self.assertEqual(list(rules.security(manifests)), [])
            labels = helm.pod_of(job)["metadata"]["labels"]
            self.assertEqual(labels["loomcache-client"], "true")
            for selector in (selector for thing in servers for selector in rules.pod_selectors(thing)):
                self.assertFalse(selector.items() <= labels.items())

    def test_each_overlay_has_values_that_give_the_same_deployment(self) -> None:
        self.assertLessEqual({path.name for path in Path(image.ROOT, "k8s/overlays").iterdir()}, set(LIKE_OVERLAY))
        for overlay, values in LIKE_OVERLAY.items():
            with self.subTest(overlay):
                things = helm.template({"service": {"master": False}} | values)
                self.check(things)
                self.assertEqual(essence(things), essence(render.render(FOLDERS[overlay])))

    def test_all_options_together_are_valid_and_two_releases_share_no_object(self) -> None:
        first, second = helm.template(EVERYTHING), helm.template(EVERYTHING, release="second")
        self.check(first)
        self.check(helm.template(EVERYTHING | {"backup": BACKUP | {"continuous": True}}))
        self.check(helm.template(EVERYTHING | {"standby": {"source": "rediss://other:6380", "existingSecret": "eu"}}))
        self.assertFalse(set(map(render.identity, first)) & set(map(render.identity, second)))

    def test_the_manuals_values_have_tls_users_alerts_and_a_backup_and_its_commands_make_their_secrets(self) -> None:
        things = helm.template(PRODUCTION)
        self.assertLessEqual({"port": "0", "tls-port": "6380", "tls-cluster": "yes"}.items(),
                             rules.Manifests(things).settings().items())
        self.assertLessEqual({("ServiceMonitor", "loomcache"), ("PrometheusRule", "loomcache"),
                              ("Deployment", "loomcache-backup")}, set(map(render.identity, things)))
        made = dict(re.findall(r"create secret generic (\S+) --from-\w+=([\w.-]+)", MANUAL))
        pod = helm.pod_of(helm.one(things, "StatefulSet", "loomcache"))["spec"]
        (container,) = pod["containers"]
        (users,) = [each["secret"]["secretName"] for each in pod["volumes"] if each["name"] == "users"]
        (peers,) = [each["valueFrom"]["secretKeyRef"] for each in container["env"]
                    if each["name"] == "LOOMCACHE_CLUSTER_SECRET"]
        self.assertEqual(made, {users: Path(container["args"][0]).name, peers["name"]: peers["key"]})
        issuer = yaml.safe_load(re.findall(r"<<END\n(.*?)^END", MANUAL, re.M | re.S)[0])
        certificate = helm.one(things, "Certificate", "loomcache")["spec"]
        self.assertEqual(certificate["issuerRef"], {"kind": issuer["kind"], "name": issuer["metadata"]["name"]})
        self.assertIn(f"create secret tls {issuer['spec']['ca']['secretName']} ", MANUAL)
        self.assertIn(f"loomcache-master.{helm.NAMESPACE}.svc", certificate["dnsNames"])

    def test_the_certificate_has_the_name_that_the_jobs_expect(self) -> None:
        things = helm.template({"tls": {"enabled": True, "issuerRef": {"name": "ca"}}})
        (container,) = helm.one(things, "Pod", "loomcache-test")["spec"]["containers"]
        (expected,) = [each["value"] for each in container["env"] if each["name"] == "LOOMADMIN_SNI"]
        self.assertIn(expected, helm.one(things, "Certificate", "loomcache")["spec"]["dnsNames"])

    def test_the_admin_tool_finds_an_open_port_and_a_folder_for_files_in_a_pod(self) -> None:
        manifests = rules.Manifests(helm.template({"tls": TLS | {"only": True}}))
        environment = image.Dockerfile().environment | manifests.environment()
        self.assertEqual(environment.get("LOOMADMIN_ADDRESS"), "127.0.0.1:" + manifests.settings()["tls-port"])
        self.assertEqual(manifests.secret_at(environment["LOOMADMIN_CACERT"]), ("loomcache-tls", "ca.crt"))
        self.assertIn({"name": "data", "mountPath": environment["TMPDIR"]}, manifests.container["volumeMounts"])

    def test_with_only_tls_the_ingress_leads_to_an_encrypted_port(self) -> None:
        things = helm.template({"tls": TLS | {"only": True}, "ingress": {"enabled": True, "host": "a.example.com"}})
        self.assertEqual(rules.Manifests(things).settings()["https-port"], "8443")
        paths = helm.one(things, "Ingress", "loomcache")["spec"]["rules"][0]["http"]["paths"]
        self.assertEqual({path["path"]: path["backend"]["service"]["port"]["name"] for path in paths},
                         {"/v1/keys": "https", "/v1/leases": "https", "/v1/tags": "https"})

    def test_further_rules_of_the_policy_admit_both_the_services_and_the_pods_own_ports(self) -> None:
        for given, expected in (6379, {6379, 6381}), (6380, {6380, 6382}), ("redis-tls", {6380, 6382}), (8080, {8080}):
            extra = [{"from": [{"podSelector": {}}]}, {"ports": [{"port": given, "protocol": "TCP"}]}]
            things = helm.template({"tls": TLS, "networkPolicy": {"extraIngress": extra}})
            *_, without_ports, rule = helm.one(things, "NetworkPolicy", "loomcache")["spec"]["ingress"]
            self.assertEqual(without_ports, extra[0])
            manifests = rules.Manifests(things)
            self.assertEqual({each for port in rule["ports"] for each in rules.admitted(manifests, port)}, expected)

    def test_the_services_of_one_redis_lead_to_ports_that_the_image_opens(self) -> None:
        cases: list[tuple[Thing, dict[str, int]]] = [
            ({}, {"redis": 6381}), ({"tls": TLS}, {"redis": 6381, "redis-tls": 6382}),
            ({"tls": TLS | {"only": True}}, {"redis-tls": 6382})]
        for values, expected in cases:
            ports = rules.Manifests(helm.template(values)).ports
            self.assertEqual({name: port for name, port in ports.items() if name.startswith("redis")}, expected)

    def test_settings_keep_their_text(self) -> None:
        given = {"maxmemory": 1500000000, "activedefrag": False, "save": "", "report-prefixes": 'a: "b" {{c}}'}
        settings = rules.Manifests(helm.template({"settings": given})).settings()
        self.assertEqual([settings[name] for name in given], ["1500000000", "no", "", 'a: "b" {{c}}'])

    def test_tiering_sets_nothing_while_it_is_off(self) -> None:
        default = rules.Manifests(helm.template({})).settings()
        self.assertNotIn("tiering", default)
        for tiering in (None, {"mode": False}, {"mode": "no", "maxDisk": "1Ti"}):
            self.assertEqual(rules.Manifests(helm.template({"tiering": tiering})).settings(), default)

    def test_the_disk_limit_of_tiering_follows_the_volume(self) -> None:
        cases: list[tuple[Thing, str, str]] = [
            ({"tiering": {"mode": "yes"}}, "yes", "4608mb"),
            ({"tiering": {"mode": True}, "profile": "cache"}, "yes", "5gb"),
            ({"tiering": {"mode": "followers"}, "persistence": {"size": "4T"}}, "followers", "1906836mb"),
            ({"tiering": {"mode": "yes"}, "persistence": {"size": str(3 << 30)}}, "yes", "1gb"),
            ({"tiering": {"mode": "yes", "maxDisk": "7Gi"}}, "yes", "7gb")]
        for values, mode, max_disk in cases:
            with self.subTest(values):
                settings = rules.Manifests(helm.template(values)).settings()
                self.assertEqual((settings["tiering"], settings["tiering-max-disk"]), (mode, max_disk))

    def test_the_save_points_of_a_store_with_tiering_write_no_rdb_file_unless_asked(self) -> None:
        for given, expected in (({}, "on-command"), ({"rdb-save": True}, "yes")):
            things = helm.template({"tiering": {"mode": "yes"}, "settings": given})
            self.assertEqual(rules.Manifests(things).settings()["rdb-save"], expected)

    def test_a_cache_with_tiering_has_a_volume_of_a_known_size(self) -> None:
        values = {"profile": "cache", "tiering": {"mode": "yes"}}
        claimed, temporary = helm.template(values), helm.template(values | {"persistence": {"enabled": False}})
        self.check(claimed)
        self.check(temporary)
        (claim,) = rules.Manifests(claimed).stateful_set["spec"]["volumeClaimTemplates"]
        self.assertEqual(claim["spec"]["resources"]["requests"], {"storage": "10Gi"})
        self.assertEqual([each for each in rules.Manifests(temporary).pod["volumes"] if each["name"] == "data"],
                         [{"name": "data", "emptyDir": {"sizeLimit": "10Gi"}}])

    def test_threads_are_automatic_unless_they_are_set(self) -> None:
        for given, expected in ({}, "auto"), ({"threads": 3}, "3"), ({"io-threads": 3}, "auto"):
            self.assertEqual(rules.Manifests(helm.template({"settings": given})).settings().get("threads"), expected)

    def test_the_service_prefers_the_zone_of_the_client_where_kubernetes_can(self) -> None:
        cases: list[tuple[Thing, str, str | None]] = [
            ({}, "1.31.2-eks-1", "PreferClose"), ({}, "1.30.9", None),
            ({"service": {"preferSameZone": False}}, "", None), ({"service": None}, "", None)]
        for values, version, expected in cases:
            service = helm.one(helm.template(values, kubernetes=version), "Service", "loomcache")
            self.assertEqual(service["spec"].get("trafficDistribution"), expected)

    def test_the_password_is_random_and_survives_an_upgrade(self) -> None:
        before = upgraded_from(1)
        self.assertEqual(len(password(before)), 32)
        self.assertNotEqual(password(helm.template({})), password(before))
        self.assertEqual(password(helm.template({}, before)), password(before))
        self.assertEqual(password(helm.template({"auth": {"password": "new"}}, before)), b"new")
        with self.assertRaisesRegex(helm.Refused, "cannot read the password"):
            helm.template({}, [])

    def test_only_scaling_in_has_hooks(self) -> None:
        before = upgraded_from(5)
        things = helm.template({"replicas": 3}, before)
        self.check(things)
        self.assertEqual({helm.hook_of(job): helm.pod_of(job)["spec"]["containers"][0]["args"][-3:]
                          for job in things if job["kind"] == "Job"},
                         dict.fromkeys(("pre-upgrade", "post-upgrade"), ["3600", "loomcache-3", "loomcache-4"]))
        self.assertNotIn("Job", {thing["kind"] for thing in helm.template({"replicas": 6}, before)})

    def test_an_upgrade_with_forgotten_values_or_other_volumes_changes_nothing(self) -> None:
        before = upgraded_from(3)
        orphan = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "loomcache-1"}}
        for existing in (before, [helm.one(before, "Secret", "loomcache-password"), orphan]):
            with self.assertRaisesRegex(helm.Refused, "replicas is not set"):
                helm.template({}, existing)
        for persistence in ({"size": "20Gi"}, {"enabled": False}, {"storageClass": "fast"}):
            with self.assertRaisesRegex(helm.Refused, "persistence cannot change"):
                helm.template({"replicas": 3, "persistence": persistence}, before)
        self.check(helm.template({"replicas": 1, "persistence": {"size": "10240Mi"}}, before))

    def test_an_upgrade_with_forgotten_values_brings_back_no_retired_password(self) -> None:
        retired = helm.one(upgraded_from(1), "Secret", "loomcache-password")
        before = [retired, *upgraded_from(1, auth={"existingSecret": "own"})]
        with self.assertRaisesRegex(helm.Refused, "auth.existingSecret is not set"):
            helm.template({}, before)
        for auth in ({"existingSecret": "own"}, {"existingSecret": "other"}, {"password": "new"}):
            helm.template({"auth": auth}, before)

    def test_an_upgrade_removes_the_cluster_secret_only_on_request(self) -> None:
        before = upgraded_from(3, cluster={"existingSecret": "peers"})
        with self.assertRaisesRegex(helm.Refused, "cluster.existingSecret is not set"):
            helm.template({"replicas": 3}, before)
        for secret in ("peers", ""):
            helm.template({"replicas": 3, "cluster": {"existingSecret": secret}}, before)

    def test_no_release_is_installed_where_an_overlay_would_select_its_pods(self) -> None:
        service = helm.one(helm.template({}), "Service", "loomcache")
        values = {"auth": {"existingSecret": "password"}, "cluster": {"existingSecret": "peers"}}
        helm.template(values, [service], release="sessions")
        del service["spec"]["selector"]["app.kubernetes.io/instance"]
        with self.assertRaisesRegex(helm.Refused, "use another namespace"):
            helm.template(values, [service], release="sessions")

    def test_a_pod_keeps_the_settings_of_its_own_revision(self) -> None:
        things = helm.template({"settings": {"masterauth": "$(POD_NAME)$$"}})
        self.assertNotIn("ConfigMap", {thing["kind"] for thing in things})
        self.assertEqual(rules.Manifests(things).settings()["masterauth"], "$(POD_NAME)$$")

    def test_only_the_claim_of_a_removed_node_stops_scaling_out(self) -> None:
        # A rollback leaves claims that no upgrade has drained.
        helm.template({"replicas": 5}, upgraded_from(1) + claims("old"))
        things = upgraded_from(5)
        for replicas in (4, 3, 3):
            things = upgraded_from(replicas, things + claims("old"))
        with self.assertRaisesRegex(helm.Refused, r"status.*&&\s+kubectl .* pvc data-loomcache-3 data-loomcache-4\n"):
            helm.template({"replicas": 6}, things + claims("old"))
        helm.template({"replicas": 6}, things + claims("new"))

    def test_the_job_that_the_manual_gives_for_a_restore_runs_once(self) -> None:
        (patch,) = re.findall(r"create job restore[^']*'([^']*)'", MANUAL)
        self.assertEqual(json.loads(patch)["spec"].get("backoffLimit"), 0)

    def test_wrong_values_are_refused_by_name(self) -> None:
        cases: list[tuple[Thing, str]] = [
            ({"replica": 3}, "'replica' not allowed"), ({"replicas": 0}, "replicas"), ({"profile": "fast"}, "profile"),
            ({"replicas": 3, "cluster": {"enabled": False}}, "need cluster.enabled"),
            ({"tls": {"enabled": True}}, "tls.existingSecret"), ({"settings": {"port": 1}}, "settings.port"),
            ({"auth": {"users": {"a": "on\nport 1"}}}, "users/a"),
            ({"tiering": {"mode": "all"}}, "tiering/mode"), ({"tiering": {"maxDisk": "5gb"}}, "tiering/maxDisk"),
            ({"tiering": {"mode": "yes", "maxDisk": "10Gi"}}, "below persistence.size"),
            ({"tiering": {"mode": "yes"}, "persistence": {"size": "1Gi"}}, "no room for values"),
            ({"settings": {"tiering": True}}, "use tiering.mode"),
            ({"settings": {"cluster-standalone": True}}, "use cluster.view"),
            ({"image": {"tag": "0.4.0"}}, "image.tag 0.4.0 is older"), ({"image": {"tag": "v0.3"}}, "is older"),
            ({"backup": {"continuous": True}}, "backup.enabled"),
            ({"profile": "cache", "standby": {"source": "redis://other"}}, "needs a log"),
            ({"standby": {"existingSecret": "eu"}}, "needs standby.source"),
            ({"profile": "cache", "backup": {"enabled": True, "continuous": True}}, "needs a log"),
            ({"backup": {"s3": {"bucket": "b"}}}, "backup.s3.existingSecret")]
        for values, said in cases:
            with self.subTest(values), self.assertRaisesRegex(helm.Refused, said):
                helm.template(values)

    @unittest.skipUnless(shutil.which("promtool"), "there is no promtool")
    def test_a_release_alerts_when_its_own_backups_are_old_or_never_came(self) -> None:
        things = helm.template(MONITORED | {"backup": {"enabled": True, "maxAgeHours": 2}})
        self.check(things)
        ours, backup = '{namespace="test",job="loomcache-headless"}', "loomcache_last_backup_timestamp_seconds"
        cases: list[tuple[dict[str, str], list[str]]] = [
            ({}, ["Missing"]), ({backup + ours: "0x40"}, ["Missing"]), ({backup + ours: "60x40"}, ["Old"]),
            ({backup + ours: "60+300x40"}, []), ({backup + '{namespace="test",job="b"}': "60x40"}, ["Missing"])]
        tests = [{"interval": "5m",
                  "input_series": [{"series": name, "values": values}
                                   for name, values in (series | {"loomcache_ready" + ours: "1x40"}).items()],
                  "promql_expr_test": [{
                      "expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "3h",
                      "exp_samples": [{"labels": f'{{alertname="LoomCacheBackup{name}"}}', "value": 1}
                                      for name in firing]}]} for series, firing in cases]
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "rules.yaml").write_text(yaml.safe_dump(helm.one(things, "PrometheusRule", "loomcache")["spec"]))
        (folder / "tests.yaml").write_text(
            yaml.safe_dump({"rule_files": ["rules.yaml"], "evaluation_interval": "5m", "tests": tests}))
        self.assertEqual(subprocess.call(["promtool", "test", "rules", "tests.yaml"], cwd=folder), 0)


if __name__ == "__main__":
    helm.skip_without_helm()
    unittest.main()
