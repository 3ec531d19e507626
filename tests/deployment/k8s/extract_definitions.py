"""Cuts definitions.json, by which the manifests are checked, out of the Kubernetes OpenAPI description.

  tests/deployment/k8s/extract_definitions.py openapi-definitions-1.36.2.json

Keeps the kinds that the manifests use and all that these refer to, without the descriptions, which are
most of the text. The same input gives the same bytes. A manifest of a further kind needs a row here.
"""

import hashlib
import json
import os
import sys

KINDS = (
    "io.k8s.api.apps.v1.StatefulSet",
    "io.k8s.api.batch.v1.CronJob",
    "io.k8s.api.batch.v1.Job",
    "io.k8s.api.core.v1.ConfigMap",
    "io.k8s.api.core.v1.Namespace",
    "io.k8s.api.core.v1.Pod",
    "io.k8s.api.core.v1.Secret",
    "io.k8s.api.core.v1.Service",
    "io.k8s.api.core.v1.ServiceAccount",
    "io.k8s.api.networking.v1.Ingress",
    "io.k8s.api.networking.v1.NetworkPolicy",
    "io.k8s.api.policy.v1.PodDisruptionBudget",
)
KEPT = ("$ref", "type", "format", "required", "properties", "additionalProperties", "items",
        "x-kubernetes-group-version-kind", "x-kubernetes-patch-merge-key",
        "x-kubernetes-patch-strategy", "x-kubernetes-unions")
OUTPUT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "definitions.json")


def reduced(schema):
    """A schema without what only people read. Names of properties are not keywords."""
    result = {}
    for keyword in KEPT:
        if keyword not in schema:
            continue
        value = schema[keyword]
        if keyword == "properties":
            value = {name: reduced(inner) for name, inner in value.items()}
        elif keyword in ("items", "additionalProperties") and isinstance(value, dict):
            value = reduced(value)
        result[keyword] = value
    return result


def references(schema):
    if isinstance(schema, dict):
        for key, value in schema.items():
            if key == "$ref":
                yield value.removeprefix("#/definitions/")
            else:
                yield from references(value)
    elif isinstance(schema, list):
        for item in schema:
            yield from references(item)


def compact(value):
    return json.dumps(value, sort_keys=True, separators=(",", ":"))


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with open(sys.argv[1], "rb") as source:
        text = source.read()
    whole = json.loads(text)
    kept = {}
    waiting = list(KINDS)
    while waiting:
        name = waiting.pop()
        if name not in kept:
            kept[name] = reduced(whole["definitions"][name])
            waiting += references(kept[name])
    origin = {"kubernetes": whole["info"]["version"], "sha256": hashlib.sha256(text).hexdigest()}
    lines = [f"{compact(name)}:{compact(schema)}" for name, schema in sorted(kept.items())]
    with open(OUTPUT, "w", encoding="utf-8") as output:
        output.write(f'{{"source":{compact(origin)},"definitions":{{\n')
        output.write(",\n".join(lines) + "\n}}\n")
    print(f"{OUTPUT}: {len(kept)} definitions, {os.path.getsize(OUTPUT)} bytes")


if __name__ == "__main__":
    main()
