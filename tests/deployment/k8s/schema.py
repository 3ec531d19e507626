"""Strict validation of Kubernetes objects against the API's definitions.

What an API server does with `--validate=strict` and then some: unknown and repeated fields, wrong types
and missing fields are faults, and so are values outside of enumerations, which the definitions do not
list but the server knows.
"""

import json
import os
import re

HERE = os.path.dirname(os.path.abspath(__file__))
META = "io.k8s.apimachinery.pkg.apis.meta.v1."
CORE = "io.k8s.api.core.v1."

QUANTITY = re.compile(r"[+-]?(\d+(\.\d*)?|\.\d+)(([eE][+-]?\d+)|[numkMGTPE]|[KMGTPE]i)?")
DNS_LABEL = re.compile(r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?")
DNS_NAME = re.compile(r"(?=.{1,253}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*")
PORT_NAME = re.compile(r"(?=.{1,15}$)(?=.*[a-z])[a-z0-9]+(-[a-z0-9]+)*")
LABEL_VALUE = re.compile(r"([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?")

# Definition and field: what the API server takes.
ENUMERATIONS = {
    (CORE + "Container", "imagePullPolicy"): ("Always", "IfNotPresent", "Never"),
    (CORE + "ContainerPort", "protocol"): ("TCP", "UDP", "SCTP"),
    (CORE + "HTTPGetAction", "scheme"): ("HTTP", "HTTPS"),
    (CORE + "PodSecurityContext", "fsGroupChangePolicy"): ("OnRootMismatch", "Always"),
    (CORE + "PodSpec", "dnsPolicy"): ("ClusterFirst", "ClusterFirstWithHostNet", "Default", "None"),
    (CORE + "PodSpec", "restartPolicy"): ("Always", "Never"),
    ("io.k8s.api.batch.v1.CronJobSpec", "concurrencyPolicy"): ("Allow", "Forbid", "Replace"),
    (CORE + "SeccompProfile", "type"): ("RuntimeDefault", "Localhost", "Unconfined"),
    (CORE + "Secret", "type"): ("Opaque", "kubernetes.io/basic-auth", "kubernetes.io/tls"),
    (CORE + "ServicePort", "protocol"): ("TCP", "UDP", "SCTP"),
    (CORE + "ServiceSpec", "type"): ("ClusterIP", "NodePort", "LoadBalancer", "ExternalName"),
    (CORE + "TopologySpreadConstraint", "whenUnsatisfiable"): ("DoNotSchedule", "ScheduleAnyway"),
    ("io.k8s.api.apps.v1.StatefulSetPersistentVolumeClaimRetentionPolicy", "whenDeleted"):
        ("Retain", "Delete"),
    ("io.k8s.api.apps.v1.StatefulSetPersistentVolumeClaimRetentionPolicy", "whenScaled"):
        ("Retain", "Delete"),
    ("io.k8s.api.apps.v1.StatefulSetSpec", "podManagementPolicy"): ("OrderedReady", "Parallel"),
    ("io.k8s.api.apps.v1.StatefulSetUpdateStrategy", "type"): ("RollingUpdate", "OnDelete"),
    ("io.k8s.api.networking.v1.HTTPIngressPath", "pathType"):
        ("Exact", "Prefix", "ImplementationSpecific"),
    ("io.k8s.api.networking.v1.NetworkPolicyPort", "protocol"): ("TCP", "UDP", "SCTP"),
    ("io.k8s.api.policy.v1.PodDisruptionBudgetSpec", "unhealthyPodEvictionPolicy"):
        ("IfHealthyBudget", "AlwaysAllow"),
}
# Definition: of these fields exactly one.
EXACTLY_ONE = {
    CORE + "Probe": ("exec", "grpc", "httpGet", "tcpSocket"),
    CORE + "LifecycleHandler": ("exec", "httpGet", "sleep", "tcpSocket"),
    CORE + "EnvVarSource": ("configMapKeyRef", "fieldRef", "fileKeyRef", "resourceFieldRef",
                            "secretKeyRef"),
    "io.k8s.api.policy.v1.PodDisruptionBudgetSpec": ("maxUnavailable", "minAvailable"),
    "io.k8s.api.networking.v1.ServiceBackendPort": ("name", "number"),
}
FORMS = {
    (META + "ObjectMeta", "name"): DNS_NAME,
    (CORE + "Container", "name"): DNS_LABEL,
    (CORE + "ContainerPort", "name"): PORT_NAME,
    (CORE + "ServicePort", "name"): DNS_LABEL,
    (CORE + "Volume", "name"): DNS_LABEL,
}
PORTS = {(CORE + "ContainerPort", "containerPort"), (CORE + "ServicePort", "port")}


class Definitions:
    def __init__(self):
        self.schemas = {}
        self.sources = {}
        for name in ("definitions.json", "custom_definitions.json"):
            with open(os.path.join(HERE, name), encoding="utf-8") as file:
                content = json.load(file)
            self.schemas.update(content["definitions"])
            self.sources.update(content["source"])
        self.kinds = {}
        for name, schema in self.schemas.items():
            for row in schema.get("x-kubernetes-group-version-kind", ()):
                version = "/".join(part for part in (row["group"], row["version"]) if part)
                self.kinds[(version, row["kind"])] = name

    def of(self, thing):
        """The name of an object's definition, or None."""
        return self.kinds.get((thing.get("apiVersion"), thing.get("kind")))

    def resolve(self, schema):
        """(definition's name or None, schema) behind a reference."""
        if "$ref" not in schema:
            return None, schema
        name = schema["$ref"].removeprefix("#/definitions/")
        return name, self.schemas[name]


def faults_of(thing, definitions):
    """What is wrong with an object, each with its place; empty when nothing is."""
    if not isinstance(thing, dict):
        return ["not an object"]
    name = definitions.of(thing)
    if name is None:
        return [f"unknown kind {thing.get('apiVersion')} {thing.get('kind')}"]
    faults = list(_check(thing, {"$ref": "#/definitions/" + name}, "", definitions))
    if not thing.get("metadata", {}).get("name"):
        faults.append("metadata.name: missing")
    return faults


def _check(value, schema, path, definitions):
    name, schema = definitions.resolve(schema)
    where = path or "."
    if name is not None and name.endswith(".IntOrString"):
        if isinstance(value, bool) or not isinstance(value, (int, str)):
            yield f"{where}: neither a number nor a string"
        return
    if name is not None and name.endswith(".Quantity"):
        if isinstance(value, bool) or not QUANTITY.fullmatch(str(value)):
            yield f"{where}: not a quantity: {value!r}"
        return
    kind = schema.get("type")
    if kind == "object":
        yield from _check_object(value, name, schema, path, definitions)
    elif kind == "array":
        if not isinstance(value, list):
            yield f"{where}: not a list"
            return
        for index, item in enumerate(value):
            yield from _check(item, schema["items"], f"{path}[{index}]", definitions)
        yield from _check_keys(value, schema, where)
    elif kind == "string":
        if not isinstance(value, str):
            yield f"{where}: not a string: {value!r}"
    elif kind == "integer":
        if isinstance(value, bool) or not isinstance(value, int):
            yield f"{where}: not an integer: {value!r}"
        elif schema.get("format") == "int32" and not -2**31 <= value < 2**31:
            yield f"{where}: out of range: {value}"
    elif kind == "boolean":
        if not isinstance(value, bool):
            yield f"{where}: not a boolean: {value!r}"
    else:
        yield f"{where}: no check for type {kind}"


def _check_object(value, name, schema, path, definitions):
    if not isinstance(value, dict):
        yield f"{path or '.'}: not an object"
        return
    properties = schema.get("properties")
    others = schema.get("additionalProperties")
    for field in schema.get("required", ()):
        if field not in value:
            yield f"{path}.{field}: missing"
    for field, inner in value.items():
        place = f"{path}.{field}"
        if not isinstance(field, str):
            yield f"{place}: the field's name is no string"
        elif properties is not None and field in properties:
            if inner is None:
                yield f"{place}: empty"
                continue
            yield from _check(inner, properties[field], place, definitions)
            yield from _check_value(name, field, inner, place)
        elif others is not None:
            yield from _check(inner, others, place, definitions)
        elif properties is not None:
            yield f"{place}: unknown field"
    choice = EXACTLY_ONE.get(name)
    if choice and sum(field in value for field in choice) != 1:
        yield f"{path}: needs exactly one of {', '.join(choice)}"


def _check_value(name, field, value, place):
    allowed = ENUMERATIONS.get((name, field))
    if allowed and value not in allowed:
        yield f"{place}: {value!r} is none of {', '.join(allowed)}"
    form = FORMS.get((name, field))
    if form and not (isinstance(value, str) and form.fullmatch(value)):
        yield f"{place}: not a name that Kubernetes takes: {value!r}"
    if (name, field) in PORTS and not (isinstance(value, int) and 1 <= value <= 65535):
        yield f"{place}: not a port: {value!r}"
    if name == META + "ObjectMeta" and field == "labels" and isinstance(value, dict):
        for label, text in value.items():
            if not isinstance(text, str) or not LABEL_VALUE.fullmatch(text):
                yield f"{place}.{label}: not a label's value: {text!r}"


def _check_keys(items, schema, where):
    """Lists that are merged by a key may have each key once."""
    key = schema.get("x-kubernetes-patch-merge-key")
    if key is None or key in ("ip", "containerPort", "port"):
        return  # Ports repeat with another protocol.
    seen = [item.get(key) for item in items if isinstance(item, dict)]
    for name in sorted({str(name) for name in seen if name is not None and seen.count(name) > 1}):
        yield f"{where}: {key} {name!r} twice"
