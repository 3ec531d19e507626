"""Caches whose scripts use keys that they do not declare: script_rounds.py NAME"""

import contextlib
import os
import sys
import threading
import time
import zlib

import redis

import rounds
from rounds import PORTS, repeating

LOST = (redis.ConnectionError,)
CHUNK_KEYS = 1000

# Stores an entry. Above the limit it evicts the 40 oldest, so only one run in 40 uses undeclared keys.
PUT = """
redis.call('SET', KEYS[1], ARGV[2])
redis.call('ZADD', KEYS[2], ARGV[1], KEYS[1])
if redis.call('ZCARD', KEYS[2]) > tonumber(ARGV[3]) then
  local oldest = redis.call('ZRANGE', KEYS[2], 0, 39)
  redis.call('ZREM', KEYS[2], unpack(oldest))
  redis.call('DEL', unpack(oldest))
end
"""


def limited_cache() -> rounds.Round:
    """Writes through all nodes in turn. Meanwhile a reader competes for the entries that are evicted next."""
    clients = [redis.Redis("127.0.0.1", port) for port in PORTS]
    scripts = [client.register_script(PUT) for client in clients]
    limit, puts = 200, 50

    def read_oldest() -> None:
        while True:
            with contextlib.suppress(*LOST):
                clients[1].mget(clients[1].zrange("recent", 0, 39) or ["none"])
            time.sleep(0.005)
    threading.Thread(target=read_oldest, daemon=True).start()

    def put(number: int) -> None:
        scripts[number % len(scripts)]([f"entry:{number:064}", "recent"], [number, f"page {number}", limit])
    for number in range(limit):
        put(number)

    def play(number: int) -> str:
        for index in range(puts):
            put(limit + number * puts + index)
        names = clients[0].zrange("recent", 0, -1)
        values = clients[1].mget(names)
        return f"{len(names)} entries, {clients[2].dbsize()} keys, CRC {zlib.crc32(repr([names, values]).encode()):08x}"
    return play


def post_model() -> type:
    import django
    from django.apps import AppConfig
    from django.conf import settings
    # A repeated save reads its post from the cache, and unpickling needs the post's application.
    blog = AppConfig("blog", sys.modules[__name__])
    settings.configure(INSTALLED_APPS=["cacheops", blog], CACHEOPS_REDIS=f"redis://127.0.0.1:{PORTS[0]}",
                       CACHEOPS={"blog.*": {"ops": "all", "timeout": 3600}},
                       DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}})
    django.setup()
    from django.db import connection, models

    class Post(models.Model):
        author = models.IntegerField()
        title = models.TextField()

        class Meta:
            app_label = "blog"
    with connection.schema_editor() as editor:
        editor.create_model(Post)
    return Post


def cacheops() -> rounds.Round:
    """Saving one post invalidates all cached queries about its author, in one script."""
    posts = post_model().objects  # type: ignore[attr-defined]
    post = posts.create(author=1, title="draft")
    posts.create(author=2, title="other")
    other = redis.Redis("127.0.0.1", PORTS[1])
    queries = 20
    copies = [f"q:{index:032x}" for index in range(int(os.environ["KEYS"]) - queries)]
    sample = copies[::len(copies) // 100 + 1]

    def titles(author: int) -> set[str]:
        query = posts.filter(author=author).values_list("title", flat=True)
        return {title for count in range(queries) for title in query[:count + 1]}

    def fill() -> None:
        """Django would take minutes for all queries, so most entries are copies under the same dependency."""
        [dependency] = repeating(LOST, lambda: other.keys("conj:*author=1"))
        value = repeating(LOST, lambda: other.get(other.srandmember(dependency)))
        for first in range(0, len(copies), CHUNK_KEYS):
            chunk = copies[first:first + CHUNK_KEYS]
            repeating(LOST, lambda: other.mset(dict.fromkeys(chunk, value)) and other.sadd(dependency, *chunk))
        assert repeating(LOST, lambda: other.scard(dependency)) == len(copies) + queries

    def save() -> None:
        left = other.exists(*sample)
        assert left in (0, len(sample)), f"an interrupted invalidation has left {left} of {len(sample)} keys"
        post.save()

    def play(number: int) -> str:
        """Starts with the invalidation, because nodes are killed just after a round."""
        before = repeating(LOST, other.dbsize)
        post.title = f"title {number}"
        repeating(LOST, save)
        deleted = before - repeating(LOST, other.dbsize)
        seen = repeating(LOST, lambda: sorted(titles(1) | titles(2)))
        fill()
        return f"{deleted} keys deleted, then read {', '.join(seen)}"
    titles(1)
    titles(2)
    fill()
    return play


if __name__ == "__main__":
    rounds.main({"cacheops": cacheops, "limited-cache": limited_cache}, LOST)
