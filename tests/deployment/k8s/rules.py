"""What must agree across manifests, image and server, and no schema can know."""

import os
import re
from pathlib import Path

import schema
from image import ROOT
from render import containers, identity, pod_specs, references

# Made by hand before deploying (docs/operate/kubernetes.md), unless an overlay generates it.
EXTERNAL_SECRETS = {"loomcache-password": {"password"}, "loomcache-users": {"users.conf"},
                    "loomcache-tls": {"tls.crt", "tls.key", "ca.crt"}}
PROBE_PATHS = {"livenessProbe": "/livez", "startupProbe": "/livez", "readinessProbe": "/readyz?dns=required"}
SHUTDOWN_SECONDS = 25  # What the server may take after SIGTERM, with a margin.
PREFIX = "LOOMCACHE_"
MASTER_PORTS = {6379: 6381, 6380: 6382}  # Where the Services of one Redis lead.


def known_settings():
    """The names of the server's settings that take a value, from its own table."""
    table = "".join(path.read_text() for path in Path(ROOT).glob("server/platform/config/*_rows.cc"))
    rows = re.findall(r'\{"([a-z0-9-]+)",\s*When::\w+,\s*"[^"]*",\s*(\w+)', table)
    return {name for name, kind in rows if kind != "RefusedKind"}


class Manifests:
    """One overlay's objects, by what they are."""

    def __init__(self, things):
        self.things = things
        self.stateful_set = self.of_kind("StatefulSet")[0]
        self.template = self.stateful_set["spec"]["template"]
        self.pod = self.template["spec"]
        (self.container,) = self.pod["containers"]
        self.labels = self.template["metadata"]["labels"]
        self.ports = {port["name"]: port["containerPort"] for port in self.container["ports"]}

    def of_kind(self, kind):
        return [thing for thing in self.things if thing["kind"] == kind]

    def named(self, kind, name):
        return next((t for t in self.of_kind(kind) if t["metadata"]["name"] == name), None)

    def environment(self, pod_name="loomcache-0", namespace="test"):
        """What the container's process would find, as the kubelet puts it together."""
        result = {}
        for source in self.container.get("envFrom", ()):
            result.update(self.named("ConfigMap", source["configMapRef"]["name"])["data"])
        for variable in self.container.get("env", ()):
            source = variable.get("valueFrom", {})
            if "value" in variable:
                result[variable["name"]] = variable["value"].replace("$$", "$")
            elif "secretKeyRef" in source:
                is_for_peers = source["secretKeyRef"]["key"] == "cluster-secret"
                result[variable["name"]] = "a-secret-of-the-peers" if is_for_peers else "a-password"
            elif reference := source.get("configMapKeyRef"):
                data = self.named("ConfigMap", reference["name"])["data"]
                if reference["key"] in data:
                    result[variable["name"]] = data[reference["key"]]
            else:
                path = source["fieldRef"]["fieldPath"]
                result[variable["name"]] = {"metadata.name": pod_name,
                                            "metadata.namespace": namespace}.get(path, "")
        return result

    def secret_at(self, path):
        """(Secret, key) of which a container finds a file there; None without one."""
        for mount in self.container["volumeMounts"]:
            for volume in self.pod.get("volumes", ()):
                if volume["name"] != mount["name"] or "secret" not in volume:
                    continue
                folder, key = os.path.split(path)
                name = volume["secret"]["secretName"]
                if folder == mount["mountPath"] and key in EXTERNAL_SECRETS.get(name, ()):
                    return name, key
        return None

    def file_from_pod(self, path: str) -> str | None:
        """The container's resource that the downward API writes there."""
        volumes = {volume["name"]: volume for volume in self.pod.get("volumes", ())}
        for mount in self.container["volumeMounts"]:
            for item in volumes.get(mount["name"], {}).get("downwardAPI", {}).get("items", ()):
                if f"{mount['mountPath']}/{item['path']}" == path:
                    return item["resourceFieldRef"]["resource"]
        return None

    def settings(self):
        return {name.removeprefix(PREFIX).lower().replace("_", "-"): value
                for name, value in self.environment().items() if name.startswith(PREFIX)}

    def is_one_redis(self) -> bool:
        return self.settings().get("cluster-view") == "one-redis"


def faults(things, definitions, dockerfile):
    """What is wrong with one overlay's objects. Each step builds on that the one before found nothing."""
    found = [f"{thing['kind']} {thing['metadata'].get('name')}: {fault}"
             for thing in things for fault in schema.faults_of(thing, definitions)]
    if found:
        return found
    manifests = Manifests(things)
    found = list(names(manifests))
    if found:
        return found
    for rule in (selectors, services, volumes, probes, settings, security, network, monitoring, rollout):
        found += rule(manifests)
    return found + list(user(manifests, dockerfile))


def names(m):
    seen = [identity(thing) for thing in m.things]
    for twice in sorted({name for name in seen if seen.count(name) > 1}):
        yield f"{twice} is there twice"
    for kind, place in references(m.things):
        target = m.named(kind, place["name"])
        external = kind == "Secret" and place["name"] in EXTERNAL_SECRETS
        if target is None and not external:
            yield f"there is no {kind} {place['name']}"
        keys = target["data"] if target else EXTERNAL_SECRETS.get(place["name"], ())
        if "key" in place and place["key"] not in keys and not place.get("optional"):
            yield f"{kind} {place['name']} has no key {place['key']}"
    for volume in m.pod.get("volumes", ()):
        secret = volume.get("secret", {}).get("secretName")
        if secret and m.named("Secret", secret) is None and secret not in EXTERNAL_SECRETS:
            yield f"there is no Secret {secret}"
    account = m.pod.get("serviceAccountName")
    if m.named("ServiceAccount", account) is None:
        yield f"there is no ServiceAccount {account}"
    images = {container["image"] for container in containers(m.things)}
    if len(images) != 1 or not re.fullmatch(r"\S+:(?!latest$)[\w.-]+", min(images)):
        yield f"images are not one with a fixed tag: {', '.join(sorted(images))}"


def pod_selectors(thing):
    """The labels by which an object selects pods that are its own."""
    spec = thing.get("spec", {})
    if thing["kind"] == "Service":
        yield spec["selector"]
    for key in ("selector", "podSelector"):
        if thing["kind"] != "ServiceMonitor" and "matchLabels" in spec.get(key, {}):
            yield spec[key]["matchLabels"]


def selectors(m):
    """Whatever selects pods selects ours."""
    def selects(selector):
        return selector and all(m.labels.get(key) == value for key, value in selector.items())

    spec = m.stateful_set["spec"]
    wanted = [("StatefulSet", spec["selector"]["matchLabels"])]
    wanted += [(f"Service {s['metadata']['name']}", s["spec"].get("selector"))
               for s in m.of_kind("Service")]
    for kind, key in (("PodDisruptionBudget", "selector"), ("NetworkPolicy", "podSelector")):
        wanted += [(f"{kind} {t['metadata']['name']}", t["spec"][key].get("matchLabels"))
                   for t in m.of_kind(kind)]
    wanted += [("topology spread", row["labelSelector"]["matchLabels"])
               for row in m.pod.get("topologySpreadConstraints", ())]
    wanted += [("anti-affinity", term["labelSelector"]["matchLabels"])
               for term in anti_affinity_terms(m)]
    for what, selector in wanted:
        if not selects(selector):
            yield f"{what}: does not select the pods: {selector}"


def anti_affinity_terms(m):
    rules = m.pod.get("affinity", {}).get("podAntiAffinity", {})
    yield from rules.get("requiredDuringSchedulingIgnoredDuringExecution", ())
    for row in rules.get("preferredDuringSchedulingIgnoredDuringExecution", ()):
        yield row["podAffinityTerm"]


def services(m):
    for service in m.of_kind("Service"):
        name = service["metadata"]["name"]
        is_moved = m.is_one_redis() and service["spec"].get("clusterIP") != "None"
        for port in service["spec"]["ports"]:
            expected = MASTER_PORTS.get(port["port"], port["port"]) if is_moved else port["port"]
            target = port.get("targetPort")
            if m.ports.get(target, target) != expected or expected not in m.ports.values():
                yield f"Service {name}: port {port['name']} is not the container's"
    headless = m.named("Service", m.stateful_set["spec"]["serviceName"])
    if headless is None:
        yield "the StatefulSet's serviceName names no Service"
        return
    if headless["spec"].get("clusterIP") != "None":
        yield "the StatefulSet's Service is not headless: pods would have no names"
    if headless["spec"].get("publishNotReadyAddresses") is not True:
        yield "publishNotReadyAddresses is not set: pods wait for each other to be ready"
    if "bus" not in {port["name"] for port in headless["spec"]["ports"]}:
        yield "the headless Service has no port named bus: there is no SRV record to ask for"
    if not any(s["spec"].get("type") == "ClusterIP" for s in m.of_kind("Service")):
        yield "there is no Service for clients"
    for ingress in m.of_kind("Ingress"):
        for rule in ingress["spec"]["rules"]:
            for path in rule["http"]["paths"]:
                if path["path"] not in ("/v1/keys", "/v1/tags", "/v1/leases"):
                    yield f"the Ingress's path {path['path']} exposes the console or the metrics"
                backend = path["backend"]["service"]
                service = m.named("Service", backend["name"])
                ports = {p["name"] for p in service["spec"]["ports"]} if service else set()
                if backend["port"].get("name") not in ports:
                    yield f"the Ingress's backend {backend} is not there"


def volumes(m):
    claims = m.stateful_set["spec"].get("volumeClaimTemplates", [])
    there = {claim["metadata"]["name"] for claim in claims}
    there |= {volume["name"] for volume in m.pod.get("volumes", ())}
    mounted = {mount["name"] for mount in m.container["volumeMounts"]}
    if there != mounted:
        yield f"volumes {sorted(there)} are not what is mounted: {sorted(mounted)}"
    if m.file_from_pod("/etc/loomcache/pod/memory-limit") != "limits.memory":
        yield "the server is not told the memory limit, so that it cannot shrink in place"
    for name, path in m.settings().items():
        if name.startswith("tls-") and name.endswith("-file") and m.secret_at(path) is None:
            yield f"{name}: no Secret has a file {path}"
    for path in m.container.get("args", ()):
        if m.secret_at(path) is None:
            yield f"args: no Secret has a file {path}"


def probes(m):
    for probe, path in PROBE_PATHS.items():
        action = m.container.get(probe, {}).get("httpGet", {})
        if action.get("port") != "http" or "http" not in m.ports:
            yield f"{probe}: not on the container's port named http"
        if action.get("path") != path:
            yield f"{probe}: asks {action.get('path')} instead of {path}"


def settings(m):
    given = m.settings()
    for name in sorted(set(given) - known_settings()):
        yield f"{name} is no setting of the server"
    own = "node" if m.is_one_redis() else "redis"
    for name, port in (("port", own), ("cluster-port", "bus"), ("http-port", "http"), ("tls-port", own + "-tls"),
                       ("sentinel-port", "sentinel"), ("master-port", "redis"), ("tls-master-port", "redis-tls")):
        value = given.get(name, "6379" if name == "port" else None)
        if value is not None and value != str(m.ports.get(port)):
            yield f"{name} is {value}, and the container's port {port} is {m.ports.get(port)}"
    for name, port in (("master-port", "redis"), ("tls-master-port", "redis-tls")):
        if m.is_one_redis() and port in m.ports and name not in given:
            yield f"{name} is not set, so that the Services lead to a closed port"
    if "master-service" in given and m.named("Service", given["master-service"]) is None:
        yield "master-service names no Service"
    if "tls-port" in given and "sentinel-port" in given and given.get("sentinel-tls") != "yes":
        yield "the Sentinel port sends clients to the port without TLS"
    if "http-port" not in given:
        yield "http-port is not set, so that no probe is answered"
    replicas = m.stateful_set["spec"]["replicas"]
    if given.get("cluster-enabled") == "yes":
        if given.get("discovery-dns-service") != m.stateful_set["spec"]["serviceName"]:
            yield "discovery-dns-service is not the StatefulSet's Service"
        grows = given.get("bootstrap-expect") == "0" and given.get("cluster-allow-join") == "yes"
        if not grows and given.get("bootstrap-expect") != str(replicas):
            yield f"bootstrap-expect is not the number of replicas, {replicas}"
        if not {"POD_NAME", "POD_NAMESPACE"} <= set(m.environment()):
            yield "pods do not know their names"
    elif replicas != 1:
        yield "pods that are no cluster have a Service in common"
    if given["maxmemory"] == "0":
        if "memory" not in m.container["resources"].get("limits", {}):
            yield "nothing limits the memory"
        return
    memory = {"mb": 2**20, "gb": 2**30}
    maximum = int(given["maxmemory"][:-2]) * memory[given["maxmemory"][-2:]]
    limit = m.container["resources"]["limits"]["memory"]
    limit_bytes = int(limit[:-2]) * {"Mi": 2**20, "Gi": 2**30}[limit[-2:]]
    if maximum * (1.3 if limit_bytes >= 2**30 else 2) > limit_bytes:
        yield f"maxmemory {given['maxmemory']} leaves too little of {limit} for the rest"


def security(m):
    """The restricted profile of the pod security standards, and what else a volume and a Service ask."""
    for pod in pod_specs(m.things):
        for field in ("automountServiceAccountToken", "enableServiceLinks"):
            if pod.get(field) is not False:
                yield f"{field} is not false"
        context = pod.get("securityContext", {})
        if context.get("runAsNonRoot") is not True:
            yield "runAsNonRoot is not set"
        if context.get("seccompProfile") != {"type": "RuntimeDefault"}:
            yield "the seccomp profile is not the runtime's default"
        for field in ("hostNetwork", "hostPID", "hostIPC", "shareProcessNamespace"):
            if pod.get(field):
                yield f"{field} is set"
    for container in containers(m.things):
        context = container.get("securityContext", {})
        if context.get("allowPrivilegeEscalation") is not False or context.get("privileged"):
            yield "privileges can be gained"
        if context.get("readOnlyRootFilesystem") is not True:
            yield "the root filesystem can be written"
        if context.get("capabilities") != {"drop": ["ALL"]}:
            yield "capabilities are not all dropped"
    for account in m.of_kind("ServiceAccount"):
        if account.get("automountServiceAccountToken") is not False:
            yield "the ServiceAccount's token is mounted"
    local = () if "master-service" in m.settings() else ("Role", "RoleBinding")
    for kind in (*local, "ClusterRole", "ClusterRoleBinding"):
        if m.of_kind(kind):
            yield f"there is a {kind}: the ServiceAccount is to have no rights"
    own_pod = re.compile(m.stateful_set["metadata"]["name"] + r"-\d+")
    for rule in (rule for role in m.of_kind("Role") for rule in role.get("rules", ())):
        names = rule.get("resourceNames") or ["any"]
        reads_pods = (rule["resources"], rule["verbs"]) == (["pods"], ["get"]) and all(map(own_pod.fullmatch, names))
        if not reads_pods and (rule["resources"], names) != (["services"], [m.settings().get("master-service")]):
            yield "a Role allows more than to read the cluster's own pods, and to change the master's Service"


def admitted(m, port):
    """The container's ports that an entry of a NetworkPolicy admits."""
    first = m.ports.get(port["port"], port["port"])
    return {each for each in m.ports.values() if isinstance(first, int) and first <= each <= port.get("endPort", first)}


def network(m):
    policies = m.of_kind("NetworkPolicy")
    dns = {("UDP", 53), ("TCP", 53)}
    out, within = set(), set()
    for policy in policies:
        spec = policy["spec"]
        for rule in spec.get("ingress", ()):
            for port in rule["ports"]:
                within |= admitted(m, port)
                if not admitted(m, port) and port["port"] not in ("redis-tls", *MASTER_PORTS.values()):
                    yield f"NetworkPolicy: lets {port['port']} in, which is no port of the container"
        for rule in spec.get("egress", ()):
            for port in rule["ports"]:
                out.add((port.get("protocol", "TCP"), port["port"]))
    if any("Egress" in policy["spec"]["policyTypes"] for policy in policies):
        if not dns <= out:
            yield "NetworkPolicy: DNS is not let out over both UDP and TCP"
        if ("TCP", m.ports["bus"]) not in out:
            yield "NetworkPolicy: nodes are not let out to each other"
    if not set(m.ports.values()) <= within:
        yield "NetworkPolicy: a port of the container is closed to everybody"


def monitoring(m):
    for monitor in m.of_kind("ServiceMonitor"):
        wanted = monitor["spec"]["selector"]["matchLabels"].items()
        selected = [s for s in m.of_kind("Service") if wanted <= s["metadata"]["labels"].items()]
        if len(selected) != 1:
            yield f"the ServiceMonitor selects {len(selected)} Services: pods are counted so often"
        ports = {port["name"] for service in selected for port in service["spec"]["ports"]}
        for endpoint in monitor["spec"]["endpoints"]:
            if endpoint["port"] not in ports:
                yield f"the ServiceMonitor's port {endpoint['port']} is not there"


def rollout(m):
    spec = m.stateful_set["spec"]
    if m.pod.get("restartPolicy", "Always") != "Always":
        yield "the pods of a StatefulSet must always restart"
    if spec.get("podManagementPolicy") != "Parallel":
        yield "podManagementPolicy is not Parallel: the first pod waits for the others for ever"
    (budget,) = m.of_kind("PodDisruptionBudget")
    if budget["spec"].get("maxUnavailable") != 1:
        yield "the PodDisruptionBudget lets more than one pod go at a time"
    hook = m.container.get("lifecycle", {}).get("preStop", {}).get("sleep", {}).get("seconds", 0)
    if hook < 1:
        yield "no preStop: commands still sent here would find nobody"
    if m.pod.get("terminationGracePeriodSeconds", 30) < hook + SHUTDOWN_SECONDS:
        yield "terminationGracePeriodSeconds is too short for preStop and an orderly end"


def user(m, dockerfile):
    user_id, group_id = (dockerfile.last("USER") or ":").split(":")
    context = m.pod.get("securityContext", {})
    if str(context.get("runAsUser")) != user_id:
        yield f"runAsUser {context.get('runAsUser')} is not the image's USER {user_id}"
    for field in ("runAsGroup", "fsGroup"):
        if str(context.get(field)) != group_id:
            yield f"{field} {context.get(field)} is not the image's group {group_id}"
    directory = dockerfile.environment.get("LOOMCACHE_DIR")
    if directory != dockerfile.last("VOLUME") or directory != dockerfile.last("WORKDIR"):
        yield "the image's data directory is not its volume"
    mounts = [mount["mountPath"] for mount in m.container["volumeMounts"]]
    if directory not in mounts:
        yield f"no volume is mounted on {directory}"
    exposed = {int(port) for port in (dockerfile.last("EXPOSE") or "").split()}
    if not set(m.ports.values()) <= exposed:
        yield f"the image exposes {sorted(exposed)}, the container {sorted(m.ports.values())}"
