"""RedisVL's semantic cache, search index, router and message history. test_libraries.py describes the interface."""

import json
import math
import re
import sys
import traceback
from collections.abc import Iterable
from typing import Any

from redisvl.extensions.cache.llm import SemanticCache
from redisvl.extensions.message_history import SemanticMessageHistory
from redisvl.extensions.router import Route, SemanticRouter
from redisvl.index import SearchIndex
from redisvl.query import AggregateHybridQuery, CountQuery, FilterQuery, TextQuery, VectorQuery, VectorRangeQuery
from redisvl.query.filter import FilterExpression, Geo, GeoRadius, Num, Tag, Text
from redisvl.redis.utils import array_to_buffer
from redisvl.utils.vectorize import CustomVectorizer

ITEMS_PER_ROUND = 18
STEP_RADIANS = 0.05
COLORS = ("red", "dark green", "blue-grey")
TITLES = ("running shoes", "a shoe for the runner", "green apples", "apple pie")


def vector_at(position: float) -> list[float]:
    """Items lie on a circle, so the nearest vectors are those with the nearest numbers."""
    return [math.cos(position * STEP_RADIANS), math.sin(position * STEP_RADIANS)] * 4


def embed(text: str) -> list[float]:
    number = re.search(r"[\d.]+", text)
    return vector_at(float(number[0]) if number else 0)


def distance(steps: float) -> float:
    return 1 - math.cos(steps * STEP_RADIANS)


def nearest(position: float, numbers: Iterable[int], count: int) -> list[int]:
    return sorted(numbers, key=lambda number: abs(number - position))[:count]


def expect(actual: object, expected: object) -> None:
    if actual != expected:
        raise AssertionError(f"{actual!r} instead of {expected!r}")


class Application:
    """Each constructor compares its schema with FT.INFO if the index exists."""

    def __init__(self, url: str) -> None:
        common = {"redis_url": url, "vectorizer": CustomVectorizer(embed)}
        self.cache = SemanticCache("answers", distance_threshold=distance(0.4), ttl=3600, **common,
                                   filterable_fields=[{"name": "user", "type": "tag"}])
        self.history = SemanticMessageHistory("chat", session_tag="chat-1", distance_threshold=distance(1.5), **common)
        routes = [Route(name=name, references=[f"topic {first}", f"topic {first + 1}"], distance_threshold=distance(6))
                  for name, first in (("low", 0), ("high", 8))]
        self.router = SemanticRouter("topics", routes, **common)
        self.indexes = [self.open_index(url, "hash", "flat"), self.open_index(url, "json", "hnsw")]

    @staticmethod
    def open_index(url: str, storage: str, algorithm: str) -> SearchIndex:
        name = f"products-{storage}"
        index = SearchIndex.from_dict({
            "index": {"name": name, "prefix": name, "storage_type": storage},
            "fields": [{"name": "number", "type": "numeric", "attrs": {"sortable": True}},
                       {"name": "color", "type": "tag"}, {"name": "title", "type": "text"},
                       {"name": "sale", "type": "tag", "attrs": {"index_missing": True}},
                       {"name": "place", "type": "geo"},
                       {"name": "vector", "type": "vector", "attrs": {"dims": 8, "algorithm": algorithm}}]},
            redis_url=url)
        index.create()
        expect(SearchIndex.from_existing(name, redis_url=url).schema.to_dict(), index.schema.to_dict())
        return index

    def add(self, numbers: range) -> None:
        for number in numbers:
            expect(self.cache.check(f"question {number}"), [])
            self.cache.store(f"question {number}", f"answer {number}", metadata={"number": number},
                             filters={"user": f"user-{number % 2}"})
            self.history.add_message({"role": "user", "content": f"message {number}"})
        for index, convert in zip(self.indexes, (lambda vector: array_to_buffer(vector, "float32"), list)):
            index.load([{"number": number, "color": COLORS[number % 3], "title": TITLES[number % 4],
                         "place": f"{number / 10},0", "vector": convert(vector_at(number)),
                         **({"sale": "yes"} if number % 5 else {})} for number in numbers],
                       keys=[index.key(str(number)) for number in numbers])

    def check_cache(self, numbers: range) -> None:
        for number in numbers:
            hits = self.cache.check(f"question {number + 0.25}")
            expect([(hit["response"], hit["metadata"]) for hit in hits], [(f"answer {number}", {"number": number})])
            expect(abs(hits[0]["vector_distance"] - distance(0.25)) < 1e-5, True)
        expect(self.cache.check("question 3.5"), [])
        expect(self.cache.check("question 3", filter_expression=Tag("user") == "user-0"), [])
        hits = self.cache.check("question 3.25", num_results=5, distance_threshold=distance(3),
                                filter_expression=Tag("user") == "user-1")
        expect([hit["response"] for hit in hits], ["answer 3", "answer 5", "answer 1"])

        key = self.cache.store("question 4.5", "wrong", filters={"user": "nobody"})
        self.cache.update(key, response="right")
        expect([hit["response"] for hit in self.cache.check("question 4.5")], ["right"])
        self.cache.drop(keys=[key])
        expect(self.cache.check("question 4.5"), [])

    def check_history(self, numbers: range) -> None:
        expect(self.history.count(), len(numbers))
        expect(self.history.get_recent(top_k=3, as_text=True), [f"message {number}" for number in numbers[-3:]])
        expect(self.history.get_relevant("about 7.25", as_text=True), ["message 7", "message 8", "message 6"])
        expect(self.history.get_relevant("about 7.25", session_tag="chat-2"), [])

    def check_router(self) -> None:
        expect([self.router(f"about {number}").name for number in (2, 7, 30)], ["low", "high", None])
        matches = self.router.route_many("about 5", max_k=2)
        expect([match.name for match in matches], ["high", "low"])
        expect(abs(matches[0].distance - (distance(3) + distance(4)) / 2) < 1e-5, True)
        expect(sorted(each["reference"] for each in self.router.get_route_references("low")), ["topic 0", "topic 1"])

    @staticmethod
    def check_index(index: SearchIndex, numbers: range) -> None:
        def found(query: Any) -> list[int]:
            return [int(result["number"]) for result in index.query(query)]

        expect(index.info()["num_docs"], len(numbers))
        position = numbers[-6] + 0.25
        filters: list[tuple[FilterExpression, list[int]]] = [
            (FilterExpression("*"), list(numbers)),
            (Tag("color") == ["dark green", "blue-grey"], [n for n in numbers if n % 3]),
            ((Tag("color") != "red") & (Num("number") > 4), [n for n in numbers if n % 3 and n > 4]),
            ((Num("number") <= 2) | (Tag("color") == "red"), [n for n in numbers if n <= 2 or n % 3 == 0]),
            (Tag("sale").is_missing(), [n for n in numbers if n % 5 == 0]),
            (Text("title") % "shoe", [n for n in numbers if n % 4 < 2]),
            (Text("title") % "app*", [n for n in numbers if n % 4 >= 2]),
            (Text("title") == "apple pie", [n for n in numbers if n % 4 == 3]),
            (Geo("place") == GeoRadius(1, 0, 25, "km"), [8, 9, 10, 11, 12])]
        for condition, matching in filters:
            common = {"filter_expression": condition, "return_fields": ["number"]}
            expect(index.query(CountQuery(condition)), len(matching))
            expect(found(FilterQuery(**common, num_results=100, sort_by="number")), matching)
            expect(found(VectorQuery(vector_at(position), "vector", **common, num_results=3)),
                   nearest(position, matching, 3))
            expect(found(VectorRangeQuery(vector_at(position), "vector", **common, distance_threshold=distance(3))),
                   nearest(position, (n for n in matching if abs(n - position) < 3), 10))

        pages = index.paginate(FilterQuery(return_fields=["number"]), page_size=7)
        expect(sorted(int(result["number"]) for page in pages for result in page), list(numbers))
        words = {"return_fields": ["number"], "stopwords": None}
        ranked = found(TextQuery("apple pie", "title", **words, num_results=100))
        expect([n % 4 for n in ranked], sorted((n % 4 for n in numbers if n % 4 >= 2), reverse=True))
        expect(found(AggregateHybridQuery("pie", "title", vector_at(6.25), "vector", **words, num_results=3)),
               [7, 6, 5])

    def play(self, number: int) -> None:
        numbers = range((number + 1) * ITEMS_PER_ROUND)
        self.add(numbers[-ITEMS_PER_ROUND:])
        self.check_cache(numbers)
        self.check_history(numbers)
        for index in self.indexes:
            self.check_index(index, numbers)
        self.check_router()

    def drop(self) -> None:
        index = self.indexes[0]
        index.clear()
        expect(index.query(CountQuery(FilterExpression("*"))), 0)
        for each in self.cache, self.history, self.router, *self.indexes:
            each.delete()
        expect([each.exists() for each in (self.cache.index, *self.indexes)], [False] * 3)
        expect([index.client.keys(f"{prefix}*") for prefix in ("answers", "chat", "products")], [[]] * 3)


def main() -> None:
    for line in sys.stdin:
        port, step = line.split()
        try:
            application = Application(f"redis://127.0.0.1:{port}")
            application.drop() if step == "drop" else application.play(int(step))
            print("ok", flush=True)
        except Exception:
            print(json.dumps(traceback.format_exc()), flush=True)


if __name__ == "__main__":
    main()
