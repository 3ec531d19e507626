"""Celery's jobs and requests to Django's cache, as tools/bench drives them: python_cost.py NAME COUNT PORT...

tests/harness/loomtools/bench/real_programs.py describes the interface.
"""

import functools
import multiprocessing
import multiprocessing.connection
import os
import random
import signal
import sys
import traceback
from collections.abc import Callable

NAME, COUNT, PORTS = sys.argv[1], int(sys.argv[2]), [int(port) for port in sys.argv[3:]]
WARM_UP = 10
WAIT_SECONDS = 300
PAGES, ROWS = 100, 1000
forking = multiprocessing.get_context("fork")

# Prepares a process for a port, and returns the function that does a number of jobs or requests there.
Client = Callable[[int], Callable[[int], None]]


def celery() -> Client:
    """Each port has a worker with two processes, and a client that submits its jobs and then collects the results."""
    from celery import Celery, signals

    def mail(number: int, text: str) -> int:
        return number

    def application(port: int) -> Celery:
        app = Celery("jobs", broker=f"redis://127.0.0.1:{port}/0", backend=f"redis://127.0.0.1:{port}/0")
        app.task(name="mail")(mail)
        return app

    def work(port: int, starter: multiprocessing.connection.Connection) -> None:
        os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
        signals.worker_ready.connect(lambda **_: starter.send("ready"), weak=False)
        application(port).worker_main(["worker", "--concurrency", "2", "--hostname", f"{os.getpid()}@bench",
                                       "--without-mingle"])

    def client(port: int) -> Callable[[int], None]:
        task = application(port).tasks["mail"]

        def submit(count: int) -> None:
            results = [task.delay(number, "x" * 100) for number in range(count)]
            assert [result.get(timeout=WAIT_SECONDS) for result in results] == list(range(count))
        return submit

    def start(port: int) -> multiprocessing.connection.Connection:
        reader, writer = forking.Pipe(duplex=False)
        with writer:
            forking.Process(target=work, args=[port, writer]).start()
        return reader

    for worker in list(map(start, PORTS)):
        worker.recv()  # Raises EOFError if the worker has failed.
    return client


def django() -> Client:
    """A request gets a page of 10 kB and five rows of 200 bytes. Every tenth request also replaces them."""
    from django.conf import settings
    from django.core.cache import cache

    def page(number: int) -> str:
        return f"{number:10}" * 1000

    def rows(numbers: list[int]) -> dict[str, object]:
        return {f"row:{number}": {"id": number, "text": "x" * 170} for number in numbers}

    def client(port: int) -> Callable[[int], None]:
        settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "TIMEOUT": 3600,
                                               "LOCATION": f"redis://127.0.0.1:{port}/0"}})
        chance = random.Random()
        for number in range(PAGES):
            cache.set(f"page:{number}", page(number))
        cache.set_many(rows(list(range(ROWS))))

        def serve(count: int) -> None:
            for request in range(count):
                number, wanted = chance.randrange(PAGES), rows(chance.sample(range(ROWS), 5))
                assert cache.get(f"page:{number}") == page(number)
                assert cache.get_many(list(wanted)) == wanted
                if request % 10 == 0:
                    cache.set(f"page:{number}", page(number))
                    cache.set_many(wanted)
        return serve
    return client


def main() -> None:
    client = {"celery": celery, "django": django}[NAME]()
    marks = [forking.Barrier(len(PORTS), functools.partial(print, mark, flush=True)) for mark in ("start", "end")]

    def run(port: int) -> None:
        perform = client(port)
        for count, mark in zip((WARM_UP, COUNT), marks):
            perform(count)
            mark.wait()

    clients = [forking.Process(target=run, args=[port]) for port in PORTS]
    for process in clients:
        process.start()
    multiprocessing.connection.wait([process.sentinel for process in clients])


if __name__ == "__main__":
    try:
        main()
    except Exception:
        traceback.print_exc()
    # The first client ends after "end", or because it has failed. The other processes would keep the output open.
    if os.getpgrp() == os.getpid():
        os.killpg(os.getpid(), signal.SIGKILL)
