"""One pipeline, transaction, script or command does the same to each of many equal keys.

Redis runs it twice: with the keys, and without them. So both right outcomes of a key in a cache are known.
"""

import random
from collections.abc import Sequence
from typing import Any

from .. import resp
from .scene import DEADLINE_MS, Finding, Inconclusive, Scene, difference, exchange, first_error
from .servers import Role
from .values import KEY_BYTES, KINDS, MB, Command, Value, any_magnitude, often_large, promised_bytes

# The key is each command's first argument. Every change shows in `size` or `peek`.
COLUMNS = ("read", "size", "peek", "grow", "change")
COMMANDS = {
    "string": ("GET", "STRLEN", "GETRANGE 0 7", "APPEND more", "SETBIT 0 1"),
    "list": ("LRANGE 0 -1", "LLEN", "LPOS new MAXLEN 1", "RPUSH more", "LTRIM 1 -1"),
    "hash": ("HVALS", "HLEN", "HSTRLEN 1", "HSET more 1", "HDEL 1"),
    "set": ("SMEMBERS", "SCARD", "SISMEMBER 1", "SADD more", "SREM 1"),
    "zset": ("ZRANGE 0 -1 WITHSCORES", "ZCARD", "ZCOUNT 1 2", "ZADD 0 more", "ZREMRANGEBYRANK 0 0"),
    "stream": ("XRANGE - +", "XLEN", "XRANGE 0 0", "XADD 999999999 more 1", "XDEL 1"),
}
ANY_KIND = {"delete": "DEL", "expire": f"PEXPIREAT {DEADLINE_MS}", "deadline": "PEXPIRETIME"}
SHORT_REPLIES = (("peek",), ("grow",), ("change",), ("expire", "size"))
LONG_REPLIES = (("read",), ("read", "delete"), ("read", "delete"), ("grow", "read"))
STATE = ("size", "peek", "deadline")
KEYS_OF_SCRIPTS = {
    "script": "local keys = KEYS",
    "script with undeclared keys": "local keys = ARGV",
    "script that lists keys": "local keys = redis.call('KEYS', '*')",
}
FORMS = ("pipeline", "pipeline", "MULTI", "MULTI", *KEYS_OF_SCRIPTS)
WRITE_FORMS = ("COPY", "COPY", "COPY", "COPY", "pipeline", "MULTI")
KEYS_MAX = 10_000
READ_BACK_KEYS = 3


class Unit:
    """A wide unit has a short request and reply, but its values exceed a tenth of the memory.

    Redis gets only as many of its keys as fit in the tenth. An atomic unit may be refused whole if it is wide, or if it
    exceeds the promised size on a server without tiering.
    """

    def __init__(self, chance: random.Random, memory: int, role: Role) -> None:
        kind = chance.choice(("string", *KINDS))
        self.commands = dict(zip(COLUMNS, COMMANDS[kind])) | ANY_KIND
        self.is_cold = chance.random() < 0.5 and role.is_tiered
        self.is_wide = chance.random() < 0.3 and self.is_cold and kind != "stream"
        if self.is_wide:  # These values must be able to leave memory.
            total, size = often_large(chance, memory // 8, 2 * memory), any_magnitude(chance, MB // 16, MB * 5 // 8)
        else:
            total = often_large(chance, 2 * KEY_BYTES, memory // 10)
            size = total // any_magnitude(chance, 1, min(KEYS_MAX, total // (2 * KEY_BYTES))) - KEY_BYTES
        self.sure_bytes = memory // 10 if role.is_tiered else promised_bytes(memory)
        size = min(size, self.sure_bytes)
        self.value = Value.draw(chance, kind, size)
        self.prefix = chance.choice(["key:", "{key}:"])
        self.keys = [f"{self.prefix}{number + 1}" for number in range(max(1, total // self.value.size()))]
        self.their_keys = self.keys[:max(1, memory // 10 // self.value.size())]
        self.steps: Sequence[str] = chance.choice(SHORT_REPLIES + (() if self.is_wide else LONG_REPLIES))
        # The replies for listed keys could not be assigned to them if some were evicted.
        self.form = chance.choice(FORMS[:-1] if role.may_evict else FORMS)
        if kind == "string" and not self.is_wide and chance.random() < 0.25:
            self.form, self.steps = "MGET", ("read",)
        self.elements_each = often_large(chance, 1, self.value.count)
        self.write_form = chance.choice(["COPY"] if self.is_wide else WRITE_FORMS)

    def __str__(self) -> str:
        names = "+".join(self.commands[step].split()[0] for step in self.steps)
        return (f"{self.form} of {names} over {len(self.keys)} {'cold' if self.is_cold else 'hot'} {self.prefix}*"
                f" ({self.value}, {len(self.keys) * self.value.size() / MB:.2f} MB in all)")

    def _may_be_refused(self, scene: Scene) -> bool:
        """Each command counts like a key, and work across partitions counts twice."""
        size = len(self.keys) * (self.value.size() + len(self.steps) * KEY_BYTES)
        may_span = scene.fleet.is_partitioned and not scene.fleet.role.is_tiered
        return self.is_wide or (not scene.fleet.role.is_tiered and size * (2 if may_span else 1) > self.sure_bytes)

    def _calls(self, keys: list[str], steps: Sequence[str]) -> list[Command]:
        forms = [self.commands[step].split() for step in steps]
        return [(form[0], key, *form[1:]) for key in keys for form in forms]

    def _by_key(self, replies: list[Any], steps: Sequence[str]) -> list[list[Any]]:
        if self.value.kind in ("hash", "set"):
            replies = [sorted(reply) if isinstance(reply, list) else reply for reply in replies]
        return [replies[at:at + len(steps)] for at in range(0, len(replies), len(steps))]

    def _create(self, client: resp.Connection, keys: list[str]) -> resp.ReplyError | None:
        writes = self.value.writes(keys[0], self.elements_each)
        if self.write_form == "COPY":
            copies = [("COPY", keys[0], key) for key in keys[1:]]
            return first_error(exchange(client, writes) + exchange(client, copies, max(1, MB // self.value.size())))
        writes = [(write[0], key, *write[2:]) for key in keys for write in writes]
        return first_error(exchange(client, [("MULTI",), *writes, ("EXEC",)] if self.write_form == "MULTI" else writes))

    def _send(self, client: resp.Connection, keys: list[str]) -> Any:
        """Returns the replies of all commands, or one error for the whole."""
        calls = self._calls(keys, self.steps)
        if self.form == "pipeline":
            return exchange(client, calls)
        if self.form == "MULTI":
            *queued, reply = exchange(client, [("MULTI",), *calls, ("EXEC",)])
            return first_error(queued) or reply
        if self.form == "MGET":
            return exchange(client, [("MGET", *keys)])[0]
        body = " ".join(f"out[#out + 1] = redis.call({', '.join([repr(name), 'key', *map(repr, rest)])})"
                        for name, _, *rest in calls[:len(self.steps)])
        script = f"{KEYS_OF_SCRIPTS[self.form]} local out = {{}} for _, key in ipairs(keys) do {body} end return out"
        return exchange(client, [("EVAL", script, len(keys) if self.form == "script" else 0, *keys)])[0]

    def _look(self, client: resp.Connection, keys: list[str], steps: Sequence[str] = STATE) -> list[list[Any]]:
        replies = exchange(client, self._calls(keys, steps), max(1, MB // self.value.size()))
        if error := first_error(replies):
            raise Finding(f"error in a plain read of the keys: {error}")
        return self._by_key(replies, steps)

    def _outcome_in_redis(self, client: resp.Connection, keys: list[str]) -> dict[str, list[Any]]:
        before = self._look(client, keys[:1])[0]
        if error := first_error(replies := self._send(client, keys)):
            raise Inconclusive(f"Redis answers {error}")
        outcome = {"before": before, "replies": next(iter(self._by_key(replies, self.steps)), []),
                   "after": self._look(client, keys[:1])[0], "content": self._look(client, keys[:1], ["read"])[0]}
        client.call("FLUSHDB")
        return outcome

    def _prepare(self, scene: Scene, whole: list[Any]) -> None:
        """Writes the keys. The unit leaves out those that were refused, or evicted between their writes."""
        error = self._create(scene.ours, self.keys)
        if self.write_form == "MULTI" and "OOM" in str(error).split() and self._may_be_refused(scene):
            if scene.ours.call("DBSIZE") != 0:
                raise Finding(f"error in writing the keys, yet some exist: {error}")
            self.write_form = "pipeline"
            error = self._create(scene.ours, self.keys)
        if error:
            scene.report(f"error in writing the keys by {self.write_form}: {error}")
        if error or scene.fleet.may_evict:
            self._delete_incomplete(scene, whole, was_refused=bool(error))
        if self.is_cold:
            scene.fleet.displace()
        grows = not {"grow", "expire"}.isdisjoint(self.steps)
        scene.fleet.fill_up(free_bytes=len(self.keys) * self.value.size() if grows else 0)

    def _delete_incomplete(self, scene: Scene, whole: list[Any], was_refused: bool) -> None:
        sizes = self._look(scene.ours, self.keys, STATE[:1])
        short = [key for key, size in zip(self.keys, sizes) if size != whole[:1]]
        if not was_refused:
            scene.excuse_by_eviction(min(1, len(short)), f"{len(short)} keys are incomplete")
        if len(short) == len(self.keys):
            raise Inconclusive("no key is complete")
        scene.ours.call_all([("DEL", key) for key in short])
        self.keys = sorted(set(self.keys) - set(short))

    def run(self, scene: Scene) -> None:
        missing = self._outcome_in_redis(scene.theirs, self.keys[:1])
        if error := self._create(scene.theirs, self.their_keys):
            raise Inconclusive(f"Redis answers {error}")
        present = self._outcome_in_redis(scene.theirs, self.their_keys)
        self._prepare(scene, present["before"])
        replies = self._send(scene.ours, self.keys)
        if first_error(replies):
            self._judge_error(scene, replies, present)
        else:
            self._judge(scene, self._by_key(replies, self.steps), present, missing)

    def _judge_error(self, scene: Scene, replies: Any, present: dict[str, Any]) -> None:
        error = first_error(replies)
        if self.form == "pipeline":
            raise Finding(f"error for {sum(1 for each in replies if first_error(each))} commands: {error}")
        states = self._look(scene.ours, self.keys)
        changed = states.count(present["after"])
        if changed and present["after"] != present["before"]:
            raise Finding(f"error, yet {changed} keys are changed or gone: {error}")
        if not (self._may_be_refused(scene) and replies is error and "OOM" in str(error).split()):
            raise Finding(f"error: {error}")
        self._check_lost(scene, len(states) - states.count(present["before"]))

    def _judge(self, scene: Scene, replies: list[list[Any]], present: dict[str, Any], missing: dict[str, Any]) -> None:
        if len(replies) != len(self.keys):
            raise Finding(f"replies for {len(replies)} keys")
        nothing = self._look(scene.theirs, self.keys[:1], self.steps[-1:])[0] if self.form == "pipeline" else []
        scene.theirs.call("FLUSHDB")
        intact = []
        for key, reply, state in zip(self.keys, replies, self._look(scene.ours, self.keys)):
            if reply == present["replies"] and state == present["after"]:
                intact.append(key)
            # The key was there or not when the unit began. It may be evicted between commands that are not atomic.
            elif not any((reply == each["replies"] or nothing and reply == each["replies"][:-1] + nothing)
                         and any(state == each["after"][:at] + missing["before"][at:] for at in range(len(STATE) + 1))
                         for each in (present, missing)):
                raise Finding(f"{key} gives {difference([reply, state], [present['replies'], present['after']])}")
        lost, sample = len(self.keys) - len(intact), intact[::len(intact) // READ_BACK_KEYS + 1]
        for key, content in zip(sample, self._look(scene.ours, sample, ["read"])):
            if content != present["content"]:
                if content[0]:
                    raise Finding(f"{key} holds {difference(content, present['content'])}")
                lost += 1
        self._check_lost(scene, lost)
        if not intact:
            raise Inconclusive("all keys were evicted")

    def _check_lost(self, scene: Scene, count: int) -> None:
        scene.excuse_by_eviction(count, f"{count} keys are lost")
