"""The manifests of a kustomization, rendered without kustomize: just what k8s/ uses of it.

Debian's kubectl is too old for components, and many machines have none. Where there is a current
`kubectl kustomize`, test_manifests.py compares the two. What is not handled is refused by name.
"""

import base64
import copy
import hashlib
import json
import os
import re

import yaml

import schema

KNOWN = {"apiVersion", "kind", "resources", "components", "configMapGenerator", "secretGenerator",
         "images", "replicas", "patches", "configurations", "namePrefix", "labels"}
LOCAL = "config.kubernetes.io/local-config"


class StrictLoader(yaml.CSafeLoader):
    """Refuses a key that stands twice: YAML forbids it, PyYAML lets the last one win."""


def _mapping(loader, node):
    keys = [key.value for key, _ in node.value]
    for key in keys:
        if keys.count(key) > 1:
            raise yaml.constructor.ConstructorError(None, None, f"{key!r} twice", node.start_mark)
    return loader.construct_mapping(node, deep=True)


StrictLoader.add_constructor(yaml.resolver.BaseResolver.DEFAULT_MAPPING_TAG, _mapping)


def load(text):
    """All documents of a YAML text."""
    return [thing for thing in yaml.load_all(text, Loader=StrictLoader) if thing is not None]


def render(folder):
    """The objects that `kubectl kustomize folder` prints, in no order that matters."""
    renderer = _Renderer(schema.Definitions())
    things = [thing for thing in renderer.accumulate(folder, [])
              if LOCAL not in thing["metadata"].get("annotations", ())]
    # In this order, as kustomize: hashes are of what stands in ConfigMaps before names change there.
    return renderer.with_services(renderer.with_hashes(things))


def identity(thing):
    return thing["kind"], thing["metadata"]["name"]


def read(folder, name):
    with open(os.path.join(folder, name), encoding="utf-8") as file:
        return file.read()


class _Renderer:
    def __init__(self, definitions):
        self.definitions = definitions
        self.hashed = set()  # Of generated objects: kind and name without the hash.
        self.services = {}  # New names by old ones.
        self.service_fields = []  # (kind, path) where ConfigMaps and the like name a Service.

    def accumulate(self, folder, things):
        (spec,) = load(read(folder, "kustomization.yaml"))
        if unknown := set(spec) - KNOWN:
            raise ValueError(f"{folder}: not handled: {', '.join(sorted(unknown))}")
        for name in spec.get("resources", ()):
            path = os.path.join(folder, name)
            found = self.accumulate(path, []) if os.path.isdir(path) else load(read(folder, name))
            for thing in (item for each in found for item in each.get("items", [each])):
                if identity(thing) in {identity(other) for other in things}:
                    raise ValueError(f"{path}: {identity(thing)} is there already")
                things.append(thing)
        for name in spec.get("components", ()):
            things = self.accumulate(os.path.join(folder, name), things)
        for generator in spec.get("configMapGenerator", ()):
            self.generate(folder, generator, "ConfigMap", things)
        for generator in spec.get("secretGenerator", ()):
            self.generate(folder, generator, "Secret", things)
        for patch in spec.get("patches", ()):
            self.patch(folder, patch, things)
        for replicas in spec.get("replicas", ()):
            self.find(things, ("StatefulSet", replicas["name"]))["spec"]["replicas"] = \
                replicas["count"]
        for image in spec.get("images", ()):
            for container in containers(things):
                self.set_image(container, image)
        for name in spec.get("configurations", ()):
            for reference in load(read(folder, name))[0].get("nameReference", ()):
                fields = [(field["kind"], field["path"]) for field in reference["fieldSpecs"]
                          if field != {"kind": "Role", "path": "rules/resourceNames"}]  # named_places has this one.
                assert reference["kind"] == "Service" or not fields, reference
                self.service_fields += fields
        for labels in spec.get("labels", ()):
            assert labels.get("includeSelectors"), "only labels for selectors are handled"
            for thing in things:
                add_labels(thing, labels["pairs"])
        if "namePrefix" in spec:
            self.add_prefix(things, spec["namePrefix"])
        return things

    def patch(self, folder, patch, things):
        if set(patch) - {"target"} != {"path"}:
            raise ValueError(f"{folder}: only patches by path are handled")
        for change in load(read(folder, patch["path"])):
            if isinstance(change, list):
                apply_operations(self.find(things, (patch["target"]["kind"], patch["target"]["name"])), change)
                continue
            if wanted := patch.get("target"):
                assert set(wanted) in ({"kind", "name"}, {"kind", "annotationSelector"}), wanted
                targets = [thing for thing in things if thing["kind"] == wanted["kind"]
                           and (re.fullmatch(wanted["name"], thing["metadata"]["name"]) if "name" in wanted
                                else wanted["annotationSelector"] in thing["metadata"].get("annotations", ()))]
            else:
                targets = [self.find(things, identity(change))]
            del change["metadata"]["name"]
            for target in targets:
                merged = self.merge(target, change, {"$ref": "#/definitions/" + self.definitions.of(target)})
                target.clear()
                target.update(merged)

    def add_prefix(self, things, prefix):
        there = {identity(thing) for thing in things}
        for kind, place, field in [*named_places(things),
                                   *((kind, place, "name") for kind, place in references(things))]:
            if (kind, place[field]) in there:
                place[field] = prefix + place[field]
        self.hashed = {(kind, prefix + name) for kind, name in self.hashed}
        self.services = {**{name: name for kind, name in there if kind == "Service"}, **self.services}
        self.services = {old: prefix + new for old, new in self.services.items()}
        for thing in things:
            thing["metadata"]["name"] = prefix + thing["metadata"]["name"]

    def with_services(self, things):
        for kind, path in self.service_fields:
            *parents, last = path.split("/")
            for thing in things:
                place = thing if thing["kind"] == kind else {}
                for parent in parents:
                    place = place.get(parent, {})
                if place.get(last) in self.services:
                    place[last] = self.services[place[last]]
        return things

    @staticmethod
    def find(things, wanted):
        (found,) = [thing for thing in things if identity(thing) == wanted]
        return found

    @staticmethod
    def set_image(container, image):
        name, _, tag = container["image"].partition(":")
        if name == image["name"]:
            tag = image.get("newTag", tag)
            container["image"] = image.get("newName", name) + (":" + tag if tag else "")

    def generate(self, folder, generator, kind, things):
        data = {}
        for name in generator.get("envs", ()):
            for line in read(folder, name).splitlines():
                if line and not line.startswith("#"):
                    key, _, value = line.partition("=")
                    data[key] = value
        for literal in generator.get("literals", ()):
            key, _, value = literal.partition("=")
            data[key] = value
        for name in generator.get("files", ()):
            key, _, path = name.rpartition("=")
            data[key or os.path.basename(path)] = read(folder, path)
        if kind == "Secret":
            data = {key: base64.b64encode(value.encode()).decode() for key, value in data.items()}

        name = (kind, generator["name"])
        behavior = generator.get("behavior", "create")
        if behavior == "create":
            thing = {"apiVersion": "v1", "kind": kind, "metadata": {"name": generator["name"]}}
            if kind == "Secret":
                thing["type"] = generator.get("type", "Opaque")
            things.append(thing)
        thing = self.find(things, name)
        thing["data"] = {**thing.get("data", {}), **data} if behavior == "merge" else data
        options = generator.get("options", {})
        if options.get("labels"):
            thing["metadata"].setdefault("labels", {}).update(options["labels"])
        if options.get("disableNameSuffixHash"):
            self.hashed.discard(name)
        elif behavior == "create":
            self.hashed.add(name)

    def merge(self, old, new, place):
        """A strategic merge: objects field by field, lists by the key that the API names."""
        if isinstance(old, dict) and isinstance(new, dict):
            _, described = self.definitions.resolve(place)
            properties = described.get("properties", {})
            result = dict(old)
            for field, value in new.items():
                if value is None:
                    result.pop(field, None)
                elif field in old:
                    result[field] = self.merge(old[field], value, properties.get(field, {}))
                else:
                    result[field] = copy.deepcopy(value)
            return result
        key = place.get("x-kubernetes-patch-merge-key")
        if isinstance(old, list) and isinstance(new, list) and key:
            items = list(old)
            added = []  # They come first.
            for item in new:
                same = [i for i, other in enumerate(items) if other.get(key) == item[key]]
                if same:
                    items[same[0]] = self.merge(items[same[0]], item, place["items"])
                else:
                    added.append(copy.deepcopy(item))
            return added + items
        return copy.deepcopy(new)

    def with_hashes(self, things):
        """Generated names get the hash of their content, here and wherever they are named."""
        renamed = {}
        for thing in things:
            if identity(thing) in self.hashed:
                old = identity(thing)
                thing["metadata"]["name"] += "-" + content_hash(thing)
                renamed[old] = thing["metadata"]["name"]
        for kind, place in references(things):
            if (kind, place.get("name")) in renamed:
                place["name"] = renamed[kind, place["name"]]
        return things


def apply_operations(thing, operations):
    """A JSON patch that adds, tests, replaces or removes."""
    for operation in operations:
        *parents, last = (int(step) if step.isdigit() else step for step in operation["path"].split("/")[1:])
        place = thing
        for parent in parents:
            place = place[parent]
        if operation["op"] == "test":
            assert place[last] == operation["value"], operation
        elif operation["op"] == "remove":
            del place[last]
        elif operation["op"] == "add" and isinstance(last, int):
            place.insert(last, operation["value"])
        else:
            assert operation["op"] in ("add", "replace"), operation
            place[last] = operation["value"]


def named_places(things):
    """(kind, object, field) wherever another object than a ConfigMap or a Secret is named."""
    for thing in things:
        if "serviceName" in thing.get("spec", {}):
            yield "Service", thing["spec"], "serviceName"
        if thing["kind"] == "Role":
            for rule in thing["rules"]:
                kind, names = {"pods": "Pod", "services": "Service"}[rule["resources"][0]], rule["resourceNames"]
                yield from ((kind, names, index) for index in range(len(names)))
        if thing["kind"] == "RoleBinding":
            yield from ((place["kind"], place, "name") for place in (thing["roleRef"], *thing["subjects"]))
        if thing["kind"] == "Ingress":
            for rule in thing["spec"]["rules"]:
                for path in rule["http"]["paths"]:
                    yield "Service", path["backend"]["service"], "name"
    for pod in pod_specs(things):
        yield "ServiceAccount", pod, "serviceAccountName"


def add_labels(thing, pairs):
    """On an object, on the pods and claims that it makes, and wherever pods are selected by labels."""
    thing["metadata"].setdefault("labels", {}).update(pairs)
    if thing["kind"] == "Service":
        thing["spec"]["selector"].update(pairs)

    def visit(place):
        if isinstance(place, list):
            for item in place:
                visit(item)
        elif isinstance(place, dict):
            for field, value in place.items():
                if field == "matchLabels" or (field == "labels" and "name" not in place):
                    value.update(pairs)
                elif field not in ("namespaceSelector", "groups"):
                    visit(value)

    visit(thing.get("spec", {}))
    for claim in thing.get("spec", {}).get("volumeClaimTemplates", ()):
        claim["metadata"].setdefault("labels", {}).update(pairs)


def content_hash(thing):
    """As kustomize does it, so that names agree: SHA-256 of JSON, ten digits without vowels."""
    keys = ("kind", "data") if thing["kind"] == "ConfigMap" else ("kind", "type", "data")
    content = {key: thing[key] for key in keys}
    content["name"] = ""  # It means to put the name here, and looks in the wrong place.
    text = json.dumps(content, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    for char in "<>&\u2028\u2029":  # As Go's encoder escapes.
        text = text.replace(char, f"\\u{ord(char):04x}")
    digits = hashlib.sha256(text.encode()).hexdigest()[:10]
    return digits.translate(str.maketrans("013ae", "ghkmt"))


def pod_specs(things):
    for thing in things:
        if "template" in thing.get("spec", {}):
            yield thing["spec"]["template"]["spec"]


def containers(things):
    for pod in pod_specs(things):
        yield from pod.get("initContainers", ())
        yield from pod["containers"]


def references(things):
    """(kind, object with `name`) for each ConfigMap and Secret that a pod names."""
    for container in containers(things):
        for source in container.get("envFrom", ()):
            if "configMapRef" in source:
                yield "ConfigMap", source["configMapRef"]
            if "secretRef" in source:
                yield "Secret", source["secretRef"]
        for variable in container.get("env", ()):
            source = variable.get("valueFrom", {})
            if "configMapKeyRef" in source:
                yield "ConfigMap", source["configMapKeyRef"]
            if "secretKeyRef" in source:
                yield "Secret", source["secretKeyRef"]
    for pod in pod_specs(things):
        for volume in pod.get("volumes", ()):
            if "configMap" in volume:
                yield "ConfigMap", volume["configMap"]


if __name__ == "__main__":
    import sys
    yaml.safe_dump_all(render(sys.argv[1]), sys.stdout, sort_keys=True)
