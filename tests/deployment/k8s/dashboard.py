"""The Grafana dashboard: what it asks of Prometheus."""

import json
import os
import re

import image

FILE = os.path.join(image.ROOT, "k8s", "components", "dashboard", "loomcache.json")


def read():
    with open(FILE, encoding="utf-8") as file:
        return json.load(file)


def expressions():
    return [target["expr"] for panel in read()["panels"] for target in panel.get("targets", ())]


def metrics():
    """The names of all metrics that it shows."""
    return {name for expression in expressions()
            for name in re.findall(r"\b(?:loomcache|process)_[a-z_]+", expression)}


def exposed(text):
    """The names that /metrics gives, in Prometheus's format."""
    return {re.match(r"[a-z_]+", line).group(0) for line in text.splitlines()
            if line and not line.startswith("#")}
