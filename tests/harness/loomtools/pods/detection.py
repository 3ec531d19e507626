"""Measures how soon the failure detector, the circuit breaker and an election react to a lost node."""

import time

from .. import resp
from .outages import formed
from .stateful_set import PORT

SIGNS = ("suspected", "breaker open", "others lead")


def signs(connection, name):
    """Returns the SIGNS that `connection`'s node shows for the named node."""
    rows = [dict(zip(row[::2], row[1::2])) for row in connection.call("CLUSTER", "HEALTH")]
    peer = next(row for row in rows if row[b"node"] == name)
    if peer[b"state"] == b"suspected":
        yield "suspected"
    if peer[b"breaker"] != b"closed":
        yield "breaker open"
    # A suspected leader is no longer listed, even before it has a successor.
    left = all(leader[2] != name for _, _, leader, *_ in connection.call("CLUSTER", "SLOTS"))
    if left and b"cluster_slots_ok:16384\r" in connection.call("CLUSTER", "INFO"):
        yield "others lead"


def until_noticed(pods, pod, act):
    """Seconds from `act` to each sign, as another pod shows them."""
    name = pod.call("CLUSTER", "MYID")
    other = next(one for one in pods.running() if one is not pod)
    took = {}
    with resp.Connection(PORT, host=other.address) as connection:
        begin = time.monotonic()
        act()
        while len(took) < len(SIGNS):
            for sign in signs(connection, name):
                took.setdefault(sign, time.monotonic() - begin)
            if time.monotonic() > begin + 20:
                raise TimeoutError(f"{pod.name} is gone, and only {list(took)} tells")
    return took


def noticed(scene, times=5):
    """Kills a leader or cuts its link, and times the suspicion, the circuit breaker and the election."""
    with formed(scene) as pods:
        for what in ("kill -9", "a cut link"):
            found = []
            for turn in range(times):
                pod = pods.pods[turn % 3]
                time.sleep(3)  # Lets leaderships return to their preferred nodes.
                if what == "kill -9":
                    found.append(until_noticed(pods, pod, pod.kill))
                    pod.start()
                else:
                    found.append(until_noticed(pods, pod, lambda: scene.network.cut(pod.place)))
                    scene.network.mend(pod.place)
                pods.wait_whole()
            scene.say(f"{what}, median and worst of {times}: " + ", ".join(
                f"{sign} after {sorted(took[sign] for took in found)[times // 2]:.2f} and "
                f"{max(took[sign] for took in found):.2f} s" for sign in SIGNS))
