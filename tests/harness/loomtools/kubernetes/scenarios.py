"""The manual's procedures for Helm and Kustomize, and the mistakes that it says how to undo."""

import contextlib
import dataclasses
import json
import re
import time
from collections.abc import Callable
from functools import partial

from ..resp import Connection, ReplyError
from .clients import Client, Service
from .cluster import await_that
from .site import Allow, Site


def outage(profile: str) -> Allow:
    """A cache has no log, so it loses the keys whose copies all stop."""
    return Allow.ERRORS | Allow.MISSES if profile == "cache" else Allow.ERRORS


def deletion_in(advice: str) -> str:
    """The command that Helm prints for deleting claims."""
    (command,) = re.findall(r"^ *((?:kubectl .*&&\s+)*kubectl .* delete pvc .*)", advice, re.MULTILINE)
    return command


def flush(site: Site) -> None:
    with contextlib.closing(Client(site.service())) as client:
        client.call("FLUSHALL")
        assert client.call("DBSIZE") == 0


def lifecycle(profile: str, site: Site) -> None:
    site.install(f"profile={profile}")
    site.fill(1)
    for pods in (3, 5):
        with site.step(f"grow to {pods}", pods):
            site.upgrade(f"replicas={pods}")
    with site.step("shrink to 3", 3, Allow.RECONNECTS):
        notes = site.upgrade("replicas=3")
    with site.step("delete the claims as advised, and grow to 4", 4):
        site.upgrade("replicas=4", succeeds=False)
        site.shell(deletion_in(notes))
        site.upgrade("replicas=4")
    with site.step("lose the volume of pod 0", 4, Allow.RECONNECTS):
        site.delete("pvc/data-loomcache-0 pod/loomcache-0")
    site.helm("test", "--logs")


def upgrade(profile: str, site: Site) -> None:
    site.install(f"profile={profile}", "replicas=3", "cluster.bootstrapExpect=3", source=site.released)
    site.fill(3)
    with site.step("upgrade from the last release", 3, Allow.RECONNECTS):
        site.upgrade("replicas=3")


def rollback(profile: str, site: Site) -> None:
    site.install(f"profile={profile}")
    site.fill(1)
    with site.step("grow to 5", 5):
        site.upgrade("replicas=5")
    with site.step("roll back to 1, and undo that", 5, outage(profile)):
        site.helm("rollback")
        site.await_pods(1)
        site.upgrade("replicas=5")


def mistaken_upgrades(site: Site) -> None:
    site.install("replicas=3", "cluster.bootstrapExpect=3")
    site.fill(3)
    with site.step("forget the values, and ask for other volumes", 3):
        said = site.helm("upgrade", site.source / "k8s/chart", "--set", "settings.timeout=300", succeeds=False)
        assert "replicas is not set" in said
        assert "cannot change" in site.upgrade("profile=cache,persistence.size=20Gi", succeeds=False)
    with site.step("mistype a setting, lose another pod, and roll back", 3, Allow.ERRORS):
        site.upgrade("settings.maxmemory-policy=noevicton")
        await_that(lambda: "noevicton" in site.kubectl("logs loomcache-2", None), "pod 2 fails")
        site.kubectl("delete pod loomcache-0")
        await_that(lambda: '"has-majority":1' in site.admin("status --json", None), "pod 0 is back")
        site.helm("rollback")
        site.kubectl("delete pod loomcache-2 --ignore-not-found")


def advice(site: Site) -> None:
    site.install("replicas=3")
    site.fill(3)
    with site.step("shrink without hooks, follow all advice, and undo that", 3, Allow.ERRORS):
        site.shell(deletion_in(site.upgrade("replicas=1", "--no-hooks")), succeeds=False)
        site.shell(deletion_in(site.upgrade("replicas=3", succeeds=False)), succeeds=False)
        assert site.claims() == 3
        site.helm("rollback")
    with site.step("shrink to 1", 1, Allow.RECONNECTS):
        site.upgrade("replicas=1")
    with site.step("roll back onto the claims of removed nodes, and undo that", 1):
        site.helm("rollback")
        await_that(lambda: sum(pod["status"]["phase"] == "Running" for pod in site.pods()) == 3, "the pods run")
        site.kubectl("wait --for=condition=Ready pod/loomcache-2 --timeout 10s", succeeds=False)
        site.helm("rollback")
    with site.step("delete the claims as advised, and grow to 3", 3):
        site.shell(deletion_in(site.upgrade("replicas=3", succeeds=False)))
        site.upgrade("replicas=3")
    with site.step("shrink to 2, which is a warning, and grow again", 3, Allow.RECONNECTS):
        site.shell(deletion_in(site.upgrade("replicas=2")))
        site.upgrade("replicas=3")
    with site.step("install again with too few pods, and undo that", 3, Allow.ERRORS):
        site.helm("uninstall")
        site.await_pods(0)
        site.install()
        site.upgrade("replicas=3")


def restore_both_ways(site: Site) -> None:
    """No clients write between a backup and its restore, so the backup must have every key."""
    site.admin("backup - >backup.rdb")
    flush(site)
    site.admin("restore - <backup.rdb")
    with site.step("after a restore from standard input", 3):
        pass
    site.kubectl("create job first --from cronjob/loomcache-backup")
    site.await_job("first")
    flush(site)
    patch = {"spec": {"template": {"spec": {"containers": [
        {"name": "admin", "args": ["restore", "--name", "loomcache", "--latest", "/backups"]}]}}}}
    site.kubectl("create job restore --from cronjob/loomcache-backup --dry-run=client --output yaml | "
                 f"kubectl patch --local --filename - --output yaml --patch '{json.dumps(patch)}' | "
                 f"kubectl --namespace {site.name} create --filename -")
    site.await_job("restore")
    with site.step("after a restore by the job", 3):
        pass


# No scheduled backup may become the latest while the keys are flushed: February has no 31st.
BACKUPS = ("replicas=3", "cluster.bootstrapExpect=3", "backup.enabled=true", "backup.schedule=0 0 31 2 *")


def restore(profile: str, site: Site) -> None:
    site.install(f"profile={profile}", *BACKUPS)
    site.fill(3)
    restore_both_ways(site)


def tls_only(site: Site) -> None:
    site.make_tls_secret()
    site.install("tls.enabled=true", "tls.only=true", "tls.existingSecret=loomcache-tls", *BACKUPS)
    site.fill(3)
    restore_both_ways(site)


def store_to_cache(pods: int, site: Site) -> None:
    site.install(f"replicas={pods}")
    site.fill(pods)
    with site.step("become a cache", pods, outage("store") if pods == 1 else Allow.RECONNECTS):
        site.upgrade("profile=cache")
    site.fill(pods)
    with site.step("roll back to a store", pods, outage("cache") if pods == 1 else Allow.RECONNECTS):
        site.helm("rollback")
    site.fill(pods)


def autoscaler(site: Site) -> None:
    site.install("profile=cache", "replicas=5", "cluster.bootstrapExpect=5")
    site.fill(5)
    with site.step("kubectl scale to 3", allow=Allow.RECONNECTS):
        site.kubectl("scale statefulset loomcache --replicas 3")
        site.await_pods(3)
        time.sleep(15)  # Clients write to the three pods.
    with site.step("kubectl scale back to 5", 5, Allow.RECONNECTS):
        site.kubectl("scale statefulset loomcache --replicas 5")


def mishaps(site: Site) -> None:
    site.install("replicas=3", "cluster.bootstrapExpect=3")
    site.fill(3)
    with site.step("delete a claim", 3, Allow.RECONNECTS):
        site.delete("pvc/data-loomcache-1 pod/loomcache-1")
    with site.step("delete all pods", 3, Allow.ERRORS):
        site.delete("pods --selector app.kubernetes.io/name=loomcache")
    with site.step("lower the memory limit", 3, Allow.RECONNECTS):
        site.upgrade("resources.limits.memory=256Mi")
    with site.step("restart without the headless Service, and restore it", 3, Allow.RECONNECTS):
        site.kubectl("delete service loomcache-headless")
        site.kubectl("rollout restart statefulset loomcache")
        time.sleep(60)  # A pod that finds no peer would be ready after 30 s.
        status = site.get("statefulsets/loomcache", "apis/apps/v1")["status"]
        assert (status["updatedReplicas"], status["readyReplicas"]) == (1, 2), f"the rollout went on: {status}"
        site.upgrade("replicas=3")


def new_password(site: Site) -> None:
    site.kubectl("create secret generic peers --from-literal=cluster-secret=$(openssl rand -hex 24)")
    site.install("replicas=3", "cluster.bootstrapExpect=3", "cluster.existingSecret=peers", "persistence.enabled=false")
    site.fill(3)
    old = site.service()
    with site.step("add a password", 3), contextlib.closing(Client(old)) as client:
        client.call("ACL", "SETUSER", "default", ">new-password")
    site.kubectl("""patch secret loomcache-password --patch '{"stringData": {"password": "new-password"}}'""")
    with site.step("restart with it, while the clients use it", 3, Allow.RECONNECTS):
        site.upgrade("auth.password=new-password")
    with Connection(6379, site.host) as connection, contextlib.suppress(ReplyError):
        connection.call("AUTH", old.password)
        site.fail("the old password still works")


def use_master(site: Site) -> None:
    site.host = site.host.replace("loomcache", "loomcache-master", 1)


def role(service: Service, host: str) -> bytes:
    with contextlib.closing(service.connect(host)) as connection:
        return bytes(connection.call("ROLE")[0])


def true_role(site: Site, pod: str) -> bytes:
    return role(site.service(), site.get(f"pods/{pod}")["status"]["podIP"])


def await_master(site: Site) -> str:
    def selected() -> str:
        selector = site.get("services/loomcache-master")["spec"]["selector"]
        return str(selector.get("statefulset.kubernetes.io/pod-name", ""))

    await_that(lambda: (pod := selected()) and true_role(site, pod) == b"master", "the Service leads to the master")
    return selected()


def master(site: Site) -> None:
    site.install("replicas=3", "cluster.bootstrapExpect=3", "profile=cache")
    use_master(site)
    site.fill(3)
    await_master(site)
    with site.step("restart", 3, Allow.RECONNECTS):
        site.kubectl("rollout restart statefulset loomcache")
    victim = await_master(site)
    with site.step("kill the master", 3, Allow.ERRORS):
        site.kill(victim)
    victim = await_master(site)
    site.kubectl("delete rolebinding loomcache")
    with site.step("delete the master while the API refuses the pods", allow=Allow.ERRORS):
        site.delete(f"pods --selector statefulset.kubernetes.io/pod-name={victim}")
        site.kubectl("rollout status statefulset loomcache")
        service = site.service()
        await_that(lambda: role(service, service.host) == b"master", "the Service leads to the new pod")
    assert "API answers 403" in site.kubectl("logs --selector app.kubernetes.io/name --tail 100")
    assert "cannot keep Kubernetes' Service" in site.admin("check", succeeds=False)
    with site.step("give the rights back", 3):
        site.upgrade("replicas=3")
    await_master(site)


def resize(site: Site) -> None:
    site.install("profile=cache", "resources.limits.memory=512Mi")
    site.settle(1)
    site.run("redis-benchmark", "-h", site.host, "-a", site.service().password, "-q", "-t", "set", "-d", "10000",
             "-n", "60000", "-r", "100000000")
    patch = {"spec": {"containers": [{"name": "loomcache", "resources": {"limits": {"memory": "256Mi"}}}]}}
    site.kubectl(f"patch pod loomcache-0 --subresource resize --patch '{json.dumps(patch)}'")
    await_that(lambda: site.get("pods/loomcache-0")["status"]["containerStatuses"][0]["resources"]["limits"]["memory"]
               == "256Mi", "the full cache has shrunk in place")
    site.settle(1)


def template_twice(site: Site) -> None:
    line = (f"helm --namespace {site.name} template loomcache {site.source}/k8s/chart --skip-tests "
            f"--set resources.requests.cpu=20m,resources.requests.memory=64Mi | kubectl apply --filename -")
    site.shell(line)
    site.fill(1)
    before = site.service().password
    with site.step("apply another rendering", 1):
        assert "immutable" in site.shell(line, succeeds=False)
    assert site.service().password == before


def make_password(site: Site) -> None:
    site.kubectl('create secret generic loomcache-password --from-literal=password="$(openssl rand -hex 24)"')


def deploy(site: Site, name: str, pods: int, *components: str) -> None:
    if "dev" not in components:
        make_password(site)
    site.apply(name, components)
    site.fill(pods)


def overlay(name: str, site: Site, *components: str) -> None:
    deploy(site, name, 3, *components)
    with site.step("restart", 3, Allow.RECONNECTS):
        site.kubectl("rollout restart statefulset loomcache")


def overlay_dev(site: Site) -> None:
    overlay("one-redis", site, "dev", "ingress")


def overlay_sentinel(site: Site) -> None:
    site.make_tls_secret()
    site.kubectl("create secret generic loomcache-users --from-literal=users.conf='user shop on >secret ~* +@read'")
    overlay("one-redis", site, "sentinel", "tls", "users", "dashboard")
    with Connection(6379, site.host) as connection:
        connection.call("AUTH", "shop", "secret")


def kill_master(site: Site) -> None:
    victim = await_master(site)
    address = next(pod["status"]["podIP"] for pod in site.pods() if pod["metadata"]["name"] != victim)
    with (site.step("kill the master", allow=Allow.ERRORS),
          site.ledger.writing(site.service(), reconnects=True) as new,
          site.ledger.writing(dataclasses.replace(site.service(), host=address)) as at_follower):
        site.kill(victim)
        site.settle(3)
    site.say(f"new connections: {new}")
    site.say(f"old connections to a follower: {at_follower}")


def fail_over_without_api(site: Site) -> None:
    address = site.get(f"pods/{await_master(site)}")["status"]["podIP"]
    service = site.service()
    with (site.step("change the master while the API is down", 3, Allow.RECONNECTS), site.cluster.frozen_api(),
          site.ledger.writing(service, reconnects=True) as new, contextlib.closing(Client(service)) as client):
        client.call("SENTINEL", "FAILOVER", "mymaster")
        await_that(lambda: role(service, address) == b"slave", "the selected pod is a follower")
        assert role(service, service.host) == b"master"
        time.sleep(15)  # Clients write while the new master's requests to the API time out.
    report = site.fail if new.errors or not new.gaps else site.say
    report(f"new connections: {new}")
    await_master(site)


def overlay_one_redis(site: Site) -> None:
    use_master(site)
    overlay("one-redis", site)
    kill_master(site)
    fail_over_without_api(site)
    run_benchmark(site)


def upgrade_overlay(site: Site) -> None:
    use_master(site)
    site.make_tls_secret()
    make_password(site)
    site.apply("one-redis", ("cache", "tls"), source=site.released)
    site.fill(3)
    with site.step("upgrade from the last release", 3, Allow.RECONNECTS):
        site.apply("one-redis", ("cache", "tls"))
    await_master(site)


def overlay_single(site: Site) -> None:
    deploy(site, "single", 1)
    assert "nothing was scaled" in site.scale(3, succeeds=False)
    with site.step("become a cluster", 1, Allow.ERRORS):
        site.apply("one-redis", ["growing"])
    with site.step("grow to 3", 3):
        site.scale(3)


def overlay_growing(site: Site) -> None:
    deploy(site, "one-redis", 1, "growing")
    with site.step("grow to 5", 5):
        site.scale(5)
    with site.step("apply on the server's side, which is refused", 5):
        assert ".spec.replicas" in site.apply("one-redis", ["growing"], "--server-side", succeeds=False)
    with site.step("apply again, and undo that by scaling to 3", 3, Allow.ERRORS):
        site.apply("one-redis", ["growing"])
        site.await_pods(1)
        site.scale(3)
    assert site.claims() == 3


def benchmark(site: Site) -> None:
    site.install("replicas=3", "cluster.bootstrapExpect=3")
    site.fill(3)
    run_benchmark(site)


def run_benchmark(site: Site) -> None:
    with site.step("redis-benchmark through the Service", 3):
        table = site.run("redis-benchmark", "-h", site.host, "-a", site.service().password, "--csv", "-n", "10000",
                         "-r", "10000", "-t", "ping,set,get,incr,lpush,rpop,sadd,hset,zadd,lrange_100,mset")
        assert all(line.startswith('"') for line in table.splitlines()) and "MSET" in table, table
        site.say("\n" + table.strip())


SCENARIOS: dict[str, Callable[[Site], None]] = {
    **{f"{play.__name__}-{profile}": partial(play, profile)
       for play in (lifecycle, upgrade, rollback, restore) for profile in ("store", "cache")},
    "advice": advice,
    "autoscaler": autoscaler,
    "master": master,
    "mishaps": mishaps,
    "mistaken-upgrades": mistaken_upgrades,
    "new-password": new_password,
    "resize": resize,
    "template-twice": template_twice,
    "tls-only": tls_only,
    **{f"store-to-cache-{pods}": partial(store_to_cache, pods) for pods in (1, 3)},
    "overlay-dev": overlay_dev,
    "overlay-ha": partial(overlay, "ha"),
    "overlay-growing": overlay_growing,
    "overlay-sentinel": overlay_sentinel,
    "overlay-single": overlay_single,
    "overlay-one-redis": overlay_one_redis,
    "upgrade-overlay": upgrade_overlay,
    "benchmark": benchmark,
}
# These stop the API server or need the processors, so they run last, one at a time.
ALONE = ("overlay-one-redis", "benchmark")
