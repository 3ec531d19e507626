#!/usr/bin/env python3
"""As much of kubectl as k8s/scale calls, on processes instead of pods.

The folder LOOM_FAKE_CLUSTER holds what a Kubernetes cluster would: `spec.json` (binary, programs, first port,
replicas, password), and for each pod, by its number, a folder with its volume and its process id.
"""

import json
import os
import re
import shutil
import signal
import subprocess
import sys

from loomtools.wait import wait_until

STATE = os.environ["LOOM_FAKE_CLUSTER"]
BUS_OFFSET = 10000  # As free_ports reserves it.
PATIENCE_SECONDS = 120
# Runs a server and stays, to tell how it ended.
KEEPER = '"$@" & echo $! >pid.new; mv pid.new pid; wait $!; echo $? >exit.new; mv exit.new exit'
ENDINGS = (0, 128 + signal.SIGKILL)  # Tests may kill a pod before it is stopped.
VERBS = ("delete", "exec", "get", "rollout", "scale", "wait")


def spec():
    with open(os.path.join(STATE, "spec.json"), encoding="utf-8") as file:
        return json.load(file)


def save(content):
    with open(os.path.join(STATE, "spec.json"), "w", encoding="utf-8") as file:
        json.dump(content, file)


def pod_folder(number):
    return os.path.join(STATE, f"pod-{number}")


def volume(number):
    return os.path.join(STATE, f"data-loomcache-{number}")


def process_of(number):
    try:
        with open(os.path.join(pod_folder(number), "pid"), encoding="utf-8") as file:
            return int(file.read())
    except FileNotFoundError:
        return None


def is_gone(process):
    """Processes are adopted by whoever reaps orphans; one that has ended may still be a zombie."""
    try:
        with open(f"/proc/{process}/stat", encoding="utf-8") as file:
            return file.read().rsplit(")", 1)[1].split()[0] == "Z"
    except FileNotFoundError:
        return True


def exit_code(number):
    """How the pod's process ended, as a shell has it; None while it runs."""
    try:
        with open(os.path.join(pod_folder(number), "exit"), encoding="utf-8") as file:
            return int(file.read())
    except FileNotFoundError:
        return None


def start(number):
    content = spec()
    os.makedirs(pod_folder(number), exist_ok=True)
    os.makedirs(volume(number), exist_ok=True)
    port = content["port"] + number
    seeds = ",".join(f"127.0.0.1:{content['port'] + i + BUS_OFFSET}" for i in range(3))
    settings = {"port": port, "cluster-port": port + BUS_OFFSET, "dir": volume(number), "bind": "127.0.0.1",
                "cluster-enabled": "yes", "seeds": seeds, "bootstrap-expect": 3, "partitions": 8,
                "requirepass": content["password"]}
    arguments = [word for name, value in settings.items() for word in ("--" + name, str(value))]
    with open(os.path.join(pod_folder(number), "log"), "a", encoding="utf-8") as log:
        subprocess.Popen(["sh", "-c", KEEPER, "sh", content["binary"], *arguments], stdout=log, stderr=log,
                         stdin=subprocess.DEVNULL, start_new_session=True, cwd=pod_folder(number))
    await_that(lambda: process_of(number) is not None, f"pod {number} to begin")


def stop(number, how=signal.SIGTERM):
    process = process_of(number)
    if process is None:
        return
    if not is_gone(process):
        os.kill(process, how)
    await_that(lambda: exit_code(number) is not None, f"pod {number} to end")
    if exit_code(number) not in ENDINGS:
        sys.exit(f"fake kubectl: pod {number} ended with {exit_code(number)}")
    shutil.rmtree(pod_folder(number))


def await_that(condition, what):
    wait_until(condition, PATIENCE_SECONDS, what)


def answers(number):
    """Roughly what /readyz says: a member, and every slot has a leader."""
    content = spec()
    result = subprocess.run(["redis-cli", "-p", str(content["port"] + number), "CLUSTER", "INFO"],
                            capture_output=True, text=True, check=False,
                            env={**os.environ, "REDISCLI_AUTH": content["password"]})
    return "cluster_slots_ok:16384" in result.stdout


def number_in(word):
    return int(re.search(r"-(\d+)$", word).group(1))


def address(pod):
    return f"127.0.0.1:{spec()['port'] + number_in(pod)}"


def main():
    words = sys.argv[1:]
    line = " ".join(words)
    verb = next(i for i, word in enumerate(words) if word in VERBS)
    words = words[verb:]  # Before it stand options for all of them.
    command = words[:2]
    with open(os.path.join(STATE, "calls"), "a", encoding="utf-8") as calls:
        calls.write(line + "\n")
    content = spec()
    if command == ["get", "statefulset"]:
        print(content["replicas"], end="")
    elif command[0] == "exec":
        program, *arguments = words[words.index("--") + 1:]
        # These processes have no host names, so their addresses stand for the pods' names.
        arguments = [address(word) if word.startswith("loomcache-") else word for word in arguments]
        environment = {"LOOMCACHE_REQUIREPASS": content["password"], "LOOMADMIN_ADDRESS": address(words[1])}
        result = subprocess.run([content["programs"][program], *arguments], env=environment, text=True,
                                stdout=subprocess.PIPE, check=False)
        print(re.sub(r"127\.0\.0\.1:(\d+)", lambda port: f"loomcache-{int(port[1]) - content['port']}.headless",
                     result.stdout), end="")
        sys.exit(result.returncode)
    elif command == ["scale", "statefulset"]:
        wanted = int(re.search(r"--replicas=(\d+)", line).group(1))
        before = content["replicas"]
        save({**content, "replicas": wanted})
        for number in range(before, wanted):
            start(number)
        for number in range(wanted, before):
            stop(number)
    elif command == ["rollout", "status"]:
        await_that(lambda: all(answers(i) for i in range(content["replicas"])), "the rollout")
    elif command[0] == "wait":
        number = number_in(next(word for word in words if word.startswith("pod/")))
        await_that(lambda: process_of(number) is None, f"pod {number} to be deleted")
    elif command == ["delete", "persistentvolumeclaim"]:
        shutil.rmtree(volume(number_in(words[-1])))
    else:
        sys.exit(f"fake kubectl: unknown command: {line}")


if __name__ == "__main__":
    main()
