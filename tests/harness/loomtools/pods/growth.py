"""A StatefulSet that begins with one pod, as with the component `growing`."""

from typing import Any

from .. import growing
from ..wait import wait_until
from . import formation
from .stateful_set import StatefulSet


def wait_at_rest(pods: StatefulSet) -> None:
    wait_until(lambda: growing.is_at_rest([pod.node for pod in pods.running()]), 120, "the pods are at rest")


def from_one_pod(scene: Any) -> None:
    """One pod, then three. Pod 0 loses its volume, first beside the others, and then while they are gone."""
    with StatefulSet(scene.folder(), scene.network, scene.dns, scene.preset, expect=0, partitions="auto",
                     extra=["--cluster-allow-join", "yes"]) as pods:
        first = pods.scale(1)[0].start()
        wait_at_rest(pods)
        first.node.call("SET", "key", "kept")
        others = pods.scale(3)[1:]
        pods.start_all(others)
        wait_at_rest(pods)

        first.stop()
        first.empty_volume()
        first.start()
        wait_at_rest(pods)
        formation.one_cluster(pods)

        for pod in pods.pods:
            pod.stop()
        first.empty_volume()
        first.start()  # It cannot tell this from the first start of the set.
        wait_at_rest(pods)
        first.node.may_fail = True
        pods.start_all(others)
        wait_until(lambda: not first.node.is_running(), 120, "pod 0 gives way to the older cluster")
        if "another cluster of this StatefulSet" not in first.log():
            raise AssertionError(first.node.tail())
        first.node.process = None
        first.stop()
        first.empty_volume()
        first.start()
        wait_at_rest(pods)
        formation.one_cluster(pods)
        if first.node.call("GET", "key") != b"kept":
            raise AssertionError("the key is lost")
