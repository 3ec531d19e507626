"""Celery, RQ, Django and rspamd as tests/run applications drives them: python_apps.py NAME produce|work"""

import itertools
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable

PORT, JOBS = int(os.environ["PORT"]), int(os.environ["JOBS"])
URL = f"redis://127.0.0.1:{PORT}"


def report(line: str) -> None:
    with open(os.environ["REPORT"], "a", encoding="utf-8") as file:
        file.write(line + "\n")


def job(number: int) -> int:
    report(f"done {number}")
    return number


def produce(submit: Callable[[int], object]) -> None:
    number = 0
    while number < JOBS:
        try:
            submit(number)
            report(f"acknowledged {number}")
            number += 1
        except Exception as error:
            report(f"error {error!r}")
        time.sleep(0.005)
        # Stay close to the worker, so that both are busy when a node is killed.
        while number - pathlib.Path(os.environ["REPORT"]).read_text().count("done ") > JOBS / 4:
            time.sleep(0.005)


def follow(is_stored: Callable[[int], bool]) -> None:
    for number in itertools.count():
        while not is_stored(number):
            time.sleep(0.005)
        job(number)


def celery(works: bool) -> None:
    from celery import Celery
    app = Celery("jobs", broker=f"{URL}/0", backend=f"{URL}/2")
    task = app.task(name="job")(job)
    if works:
        return app.worker_main(["worker", "--concurrency", "2"])
    results = []
    produce(lambda number: results.append(task.delay(number)))
    assert [result.get(timeout=30) for result in results] == list(range(JOBS))


def rq(works: bool) -> None:
    from redis import Redis
    from rq import Queue, Worker
    connection = Redis.from_url(URL)
    if works:
        return Worker(["high", "default"], connection=connection).work()
    produce(lambda number: Queue(connection=connection).enqueue("python_apps.job", number))


def django(works: bool) -> None:
    from django.conf import settings
    from django.core.cache import cache
    settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"{URL}/1"}})

    def entries(number: int) -> dict[str, object]:
        return {f"page:{number}": [number], f"user:{number}": {"id": number}}
    if works:
        return follow(lambda number: cache.get_many(entries(number)) == entries(number))
    produce(lambda number: cache.set_many(entries(number)))


def start_rspamd(port: int) -> Callable[..., dict]:
    """Returns a function that asks its controller."""
    folder = tempfile.mkdtemp(dir=".")
    os.chmod(folder, 0o777)
    subprocess.Popen(["rspamd", "--no-fork", "--insecure", "-c", pathlib.Path(__file__).with_name("rspamd.conf"),
                      f"--var=DBDIR={folder}", f"--var=RUNDIR={folder}", f"--var=REDIS={PORT}", f"--var=HTTP={port}"])
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def ask(path: str, body: bytes | None = None) -> dict:
        return json.load(opener.open(f"http://127.0.0.1:{port}/{path}", body, timeout=20))
    while True:
        try:
            ask("auth")
            return ask
        except OSError:
            time.sleep(0.1)


def rspamd(works: bool) -> None:
    """One instance learns each message as spam, and the other must then classify it as spam."""
    ask = start_rspamd(int(os.environ["FREE_PORT"]))

    def mail(number: int) -> bytes:
        words = " ".join(f"{letter}word{number}" for letter in "abcdefghijklmnop")
        return f"Content-Type: text/plain\n\n{words}\n".encode()
    if works:
        return follow(lambda number: "BAYES_SPAM" in ask("checkv2", mail(number))["symbols"])
    ask("learnham", mail(JOBS))
    produce(lambda number: ask("learnspam", mail(number)))


if __name__ == "__main__":
    {"celery": celery, "rq": rq, "django": django, "rspamd": rspamd}[sys.argv[1]](sys.argv[2] == "work")
