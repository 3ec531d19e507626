"""What the console shows of the stored data: every type, JSON documents, indexes and tags."""

import json
import pathlib
import re
import struct
import unittest
from collections.abc import Iterable
from typing import Any, NamedTuple

from console_case import MARKUP, ClusterTest
from fixture import WAIT_SECONDS
from loomtools import resp
from loomtools.case import main
from loomtools.wait import wait_until

SERVER = pathlib.Path(__file__).resolve().parents[3] / "server"
CHANGED = "has changed since it was loaded"


class Sample(NamedTuple):
    """In all texts, K stands for the key and M for markup."""

    commands: str
    shows: str
    answers: tuple[tuple[str, str], ...] = ()  # What a user types into the view, and then sees.


MEMBERSHIP = (("M", "M is probably in"), ("other", "other is not in"))
SAMPLES = {
    "string": Sample("SET K M", "M"),
    "hash": Sample("HSET K name M", "name M"),
    "list": Sample("RPUSH K M", "0 M"),
    "set": Sample("SADD K M", "M"),
    "zset": Sample("ZADD K 1.5 M", "M 1.5"),
    "stream": Sample("XADD K 1-1 name M", "1-1 name: M"),
    "ReJSON-RL": Sample('JSON.SET K $ {"M":"M"}', 'M "M"'),
    "vectorset": Sample('VADD K VALUES 2 1 0 M SETATTR {"a":"M"}; VADD K VALUES 2 0 1 7', 'M {"a":"M"}',
                        (("other", "other is not in"), ("M", "[1, 0] Similar element Score M 1.0000 7 0.5000"))),
    "MBbloom--": Sample("BF.RESERVE K 0.001 5000 NONSCALING; BF.ADD K M", "Items 1 Capacity 5,000", MEMBERSHIP),
    "MBbloomCF": Sample("CF.ADD K M", "Items 1 Deleted 0", MEMBERSHIP),
    "CMSk-TYPE": Sample("CMS.INITBYDIM K 200 4; CMS.INCRBY K M 7 b 2", "Total count 9", (("M", "at most 7 times"),)),
    "TopK-TYPE": Sample("TOPK.RESERVE K 3 200 4 0.9; TOPK.INCRBY K M 30 b 12", "M 30 b 12", (("b", "about 12"),)),
    "TDIS-TYPE": Sample("TDIGEST.CREATE K; TDIGEST.ADD K 1 2 3 50", "Maximum 50", (("99", "About 100%"),)),
    "trietype0": Sample("FT.SUGADD K M 2; FT.SUGADD K shoe 1", "M", (("x", "No suggestion"), ("sh", "score shoe"))),
}


def registered_types() -> set[str]:
    """No command lists the replies of TYPE, so they come from the sources."""
    sources = "".join(path.read_text() for path in (SERVER / "families").rglob("*") if path.suffix in (".h", ".cc"))
    families = re.findall(r'FamilyType\s+[\w:]+\s*=?\s*\{\s*(?:\.name\s*=\s*)?"([^"]+)"', sources)
    registered = "".join(re.findall(r"FamilyType\*\s+\w+\[\]\s*=\s*\{([^}]*)", sources)).count("&")
    core = re.findall(r'case [\w:]+\s+return "(\w+)"', (SERVER / "commands/type_name.h").read_text())
    assert core and families and len(families) == registered, f"the patterns miss a type: {core} {families}"
    return {*core, *families}


def filled(text: str, key: str) -> str:
    return re.sub(r"\b[KM]\b", lambda match: key if match[0] == "K" else MARKUP, text)


class Samples(unittest.TestCase):
    def test_every_type_has_a_sample(self) -> None:
        self.assertEqual(registered_types() - SAMPLES.keys(), set(), "add a sample here, and a view to families.js")


class Data(ClusterTest):
    def call_all(self, commands: Iterable[tuple[object, ...]]) -> None:
        with resp.Connection(self.node.port, timeout=WAIT_SECONDS) as client:
            client.call_all(list(commands))

    def see_in(self, selector: str, words: str) -> None:
        """Any white space between the words will do."""
        self.browser.wait(f"[...document.querySelectorAll('{selector}')].some((each) => "
                          f"(each.value ?? each.innerText).replace(/\\s+/g, ' ').includes({json.dumps(words)}))")

    def submit(self, selector: str, text: str) -> None:
        self.browser.enter(selector, text)
        self.browser.press("Enter")
        self.browser.settle()

    def open_document(self, document: object) -> None:
        self.call("JSON.SET", "doc", "$", document if isinstance(document, str) else json.dumps(document))
        self.open_key("doc")

    def document(self, path: str = ".") -> Any:
        self.browser.settle()
        return json.loads(self.call("JSON.GET", "doc", path))

    def act(self, name: str, label: str) -> None:
        """Presses a button in the tree's first row of this name."""
        self.browser.settle()
        self.browser.wait("[...document.querySelectorAll('.member button')].some((each) => "
                          f"each.closest('.member').querySelector('.name').textContent === {json.dumps(name)} && "
                          f"each.textContent === {json.dumps(label)} && (each.click(), true))")

    def edit(self, name: str, text: str) -> None:
        self.act(name, "Edit")
        self.browser.enter("textarea", text)
        self.browser.click("Save")

    def add(self, parent: str, name: str | None, text: str) -> None:
        self.act(parent, "Add")
        if name is not None:
            self.browser.enter("input", name)
        self.browser.enter("textarea", text)
        self.browser.click("Add")

    def refused(self, why: str) -> None:
        self.see_in("dialog [role=alert]", why)
        self.browser.click("Cancel")

    def test_every_type_has_a_view(self) -> None:
        self.call("ACL", "SETUSER", "reader", "on", ">password", "~*", "+@read")
        self.log_in("reader")
        for kind in sorted(registered_types()):
            with self.subTest(kind):
                sample, key = SAMPLES[kind], f"sample:{kind}"
                for command in filled(sample.commands, key).split(";"):
                    self.call(*command.split())
                self.open_key(key)
                self.see_in(".value, .value textarea", filled(sample.shows, key))
                for typed, answer in sample.answers:
                    self.submit(".lookup input", filled(typed, key))
                    self.see_in(".lookup", filled(answer, key))
                self.assertNotRegex(self.browser.text(), r"undefined|NaN|\[object")
                self.picture(f"type-{kind}")
                self.browser.choose("Type", kind)
                self.browser.see("Page 1: 1 key")
                self.see_in(".keys", key)

    def before_the_next_write(self, *command: object) -> None:
        """Runs the command just before the page's next request that can write, and so after any check of its own."""
        self.browser.evaluate("""{const real = fetch; fetch = async (path, request) => {
            if (/\\n(EVAL|MULTI|L?SET|SETRANGE)\\r/.test(new TextDecoder().decode(request.body))) {
                fetch = real;
                await real(path, {...request, body: %s});
            }
            return real(path, request);
        }; 0}""" % json.dumps(resp.encode(command).decode()))

    def test_edits_of_elements_overwrite_no_concurrent_change(self) -> None:
        for create, theirs, labels in (
                ("HSET k a 1", "HSET k a 2", "Edit Delete"), ("HSET k a false b 1", "HDEL k a", "Edit"),
                ("HSET k a 1", "DEL k", "Edit Add"), ("RPUSH k a", "LPUSH k b", "Edit Delete"),
                ("SADD k a", "DEL k", "Edit Add"), ("ZADD k 1 a", "ZADD k 2 a", "Edit Delete"),
                ("XADD k 1 a 1", "DEL k", "Add")):
            with self.subTest(create=create, theirs=theirs):
                self.call("DEL", "k")
                self.call(*create.split())
                self.open_key("k")
                self.call(*theirs.split())
                before = self.call("DUMP", "k")
                for label in labels.split():
                    self.browser.evaluate("[...document.querySelectorAll('.value button')]"
                                          f".find((each) => each.innerText.startsWith('{label}')).click()")
                    if label != "Delete":
                        self.browser.enter("textarea", "7")
                    self.browser.click("Save" if label == "Edit" else label)
                    self.browser.wait("!document.querySelector('dialog') || !!document.querySelector('[role=alert]')")
                    self.assertEqual(self.call("DUMP", "k"), before, label)
                    self.refused(CHANGED)

    def test_no_write_comes_between_a_check_and_its_edit(self) -> None:
        for create, theirs, read in (("SET k a", "SET k b", "GET k"), ("RPUSH k a", "LSET k 0 b", "LINDEX k 0"),
                                     ("SETRANGE k 70000 a", "SETRANGE k 0 b", "GETRANGE k 0 0")):
            with self.subTest(create):
                self.call("DEL", "k")
                self.call(*create.split())
                self.open_key("k")
                if create.startswith("RPUSH"):
                    self.browser.click("Edit")
                self.before_the_next_write(*theirs.split())
                self.browser.click("Save")
                self.browser.wait("!!document.querySelector('[role=alert]') || !document.querySelector('dialog') && "
                                  "/Saved|Add element/.test(document.body.innerText)")
                self.assertEqual(self.call(*read.split()), b"b")
                self.browser.see(CHANGED)

    def test_edits_keep_deadlines_and_tags(self) -> None:
        for create in ("SET k a", "JSON.SET k $ 1", "SADD k a", "ZADD k 1e21 a", "ZADD k -inf a", "ZADD k 1e-7 a",
                       "HSETEX k EX 8000 FIELDS 1 a 1"):
            with self.subTest(create):
                for command in ("DEL k", create, "EXPIRE k 9000", "CACHE.TAG k kept"):
                    self.call(*command.split())
                value, deadline = self.call("DUMP", "k"), self.call("PEXPIRETIME", "k")
                self.open_key("k")
                if not create.startswith("SET"):
                    self.browser.click("Edit")
                self.browser.enter("textarea", "7")
                self.browser.click("Save")
                wait_until(lambda old=value: self.call("DUMP", "k") != old, WAIT_SECONDS, "the edit is stored")
                self.assertEqual((self.call("PEXPIRETIME", "k"), self.call("CACHE.TAGS", "k")), (deadline, [b"kept"]))
        self.assertGreater(self.call("HTTL", "k", "FIELDS", 1, "a")[0], 0)

    def test_a_forbidden_deletion_leaves_no_mark_in_a_list(self) -> None:
        self.call("RPUSH", "k", "a")
        self.call("ACL", "SETUSER", "editor", "on", ">password", "~*", "+@all", "-lrem")
        self.log_in("editor")
        self.open_key("k")
        self.browser.evaluate("[...document.querySelectorAll('.value button')]"
                              ".find((each) => each.innerText.startsWith('Delete')).click()")
        self.browser.click("Delete")
        self.refused("lrem")
        self.assertEqual(self.call("LRANGE", "k", 0, -1), [b"a"])

    def test_an_element_that_is_cut_can_be_deleted(self) -> None:
        self.call("RPUSH", "k", "x" * 200_000, "kept")
        self.open_key("k")
        self.browser.click("Delete")
        self.browser.click("Delete")
        self.expect([b"kept"], "LRANGE", "k", 0, -1)

    def test_sketches_may_be_empty_and_vector_sets_long(self) -> None:
        for command, text in (("TDIGEST.CREATE d", "No observations"), ("TOPK.RESERVE t 5", "No items")):
            self.call(*command.split())
            self.open_key(command.split()[1])
            self.browser.see(text)
        self.call_all(("VADD", "v", "VALUES", 2, 1, i, f"e{i:02}") for i in range(52))
        self.open_key("v")
        self.browser.click("Next")
        self.browser.see("Page 2")
        self.browser.click("Delete")
        self.browser.click("Delete")
        self.expect([b"e49", b"e51"], "VRANGE", "v", "[e49", "+")

    def test_extreme_figures_have_an_exponent(self) -> None:
        self.call("TDIGEST.CREATE", "d")
        self.call("TDIGEST.ADD", "d", "-1.5e-30", 0, "1e300")
        self.open_key("d")
        for row in ("Minimum -1.5e-30", "50% 0", "Maximum 1e+300"):
            self.see_in("tr", row)

    def test_suggestions_do_not_show_their_rank_as_the_stored_score(self) -> None:
        self.call("FT.SUGADD", "s", "shoe", 1)
        self.open_key("s")
        self.submit(".lookup input", "shoe")
        self.see_in(".lookup", "Match score shoe exact")

    def test_json_is_created_and_edited(self) -> None:
        order: dict[str, Any] = {"id": 1042, "paid": False, "coupon": None, "customer": {"name": "Zoë", "tags": []},
                                 "items": [{"sku": f"shoe-{i}", "count": 1, "price": 59.9} for i in range(14)]}
        self.browser.go("keys")
        self.browser.click("New key")
        self.browser.enter("input", "doc")
        self.browser.choose("Type", "json")
        self.browser.enter("textarea", json.dumps(order))
        self.browser.click("Create")
        self.act("items", "▸")
        self.act("1", "▸")
        self.edit("count", "{")
        self.see_in("dialog [role=alert]", "invalid JSON")
        self.picture("json-edit")
        self.browser.click("Cancel")
        self.edit("count", "5")
        self.add("tags", None, '"new"')
        self.add("customer", "city", '"Porto"')
        self.act("coupon", "Delete")
        self.browser.click("Delete")
        order["items"][1]["count"] = 5
        order["customer"] |= {"tags": ["new"], "city": "Porto"}
        del order["coupon"]
        self.assertEqual(self.document(), order)
        self.see_in(".member", "count 5")  # Its branch is still open.
        self.picture("json")
        self.addCleanup(self.browser.resize, 1360, 860)
        self.browser.resize(390, 844)
        self.assertTrue(self.browser.evaluate("document.documentElement.scrollWidth <= innerWidth"))
        self.picture("json-narrow")
        self.open_document({"customer": {"address": {"lines": [{"street": "Rua Augusta 100", "geo": {"lat": 38.7}}]}}})
        self.assertEqual(self.browser.evaluate("{const tree = document.querySelector('.tree'); "
                                               "tree.scrollWidth - tree.clientWidth}"), 0)
        self.browser.evaluate("scrollTo(0, 9999)")
        self.picture("json-narrow-deep")

    def test_json_keeps_its_numbers_order_and_expiry(self) -> None:
        self.open_document('{"9":9007199254740993,"1":[18446744073709551615,-9223372036854775808,1.0,{}],'
                           r'"s":"\u202e\r\"{,:\\\udb40\udc01é","n":"old"}')
        self.call("EXPIRE", "doc", 9000)
        before = self.call("JSON.GET", "doc")
        for text in ("9007199254740993", "18446744073709551615", r'"\u202e\r\"{,:\\\udb40\udc01é"'):
            self.browser.see(text)
        self.act("$", "Edit")
        typed = self.browser.evaluate("document.querySelector('textarea').value")
        self.browser.enter("textarea", typed.replace("old", "new"))
        self.browser.click("Save")
        self.expect(before.replace(b"old", b"new"), "JSON.GET", "doc")
        self.assertGreater(self.call("TTL", "doc"), 0)

    def test_json_members_may_have_any_name(self) -> None:
        labels = {name: name for name in ("*", "a.b", "'\"]", "0", "__proto__", "é😀")}
        labels |= {"": "(empty name)", "\\n\\": r"\\n\\", "\n\0\u2028": r"\x0a\x00\xe2\x80\xa8"}
        for padding in ("", "x" * 70_000):  # The names of a large object come from another command.
            self.open_document(dict.fromkeys(labels, -1) | {"padding": padding})
            for number, label in enumerate(labels.values()):
                self.edit(label, str(number))
            self.assertEqual(self.document(), {name: i for i, name in enumerate(labels)} | {"padding": padding})

    def test_json_edits_overwrite_no_concurrent_change(self) -> None:
        self.open_document({"big": 2**53, "free": 1, "gone": 1, "items": [{"sku": "a", "count": 1}]})
        theirs = {"big": 2**53 + 1, "free": 1, "new": 1, "items": [{"sku": sku, "count": 1} for sku in "ba"]}
        self.call("JSON.SET", "doc", "$", json.dumps(theirs))
        for name in ("$", "big", "gone", "count"):
            self.edit(name, "7")
            self.refused(CHANGED)
        self.act("0", "Delete")
        self.browser.click("Delete")
        self.refused(CHANGED)
        self.add("$", "new", "7")
        self.refused("exists already")
        self.edit("free", "7")
        self.assertEqual(self.document(), theirs | {"free": 7})
        self.call("DEL", "doc")
        self.edit("$", "7")
        self.refused(CHANGED)

    def test_json_edits_notice_that_large_elements_have_moved(self) -> None:
        self.open_document({"queue": [{"id": i, "done": False, "text": "x" * 70_000} for i in range(2)]})
        self.act("queue", "▸")
        self.act("0", "▸")
        self.browser.settle()
        self.call("JSON.ARRPOP", "doc", "$.queue", 0)
        self.call("JSON.ARRAPPEND", "doc", "$.queue", '{"id":2,"done":false}')
        self.edit("done", "true")
        self.refused(CHANGED)
        self.assertEqual(self.document("$.queue[*].done"), [False, False])

    def test_large_json_comes_in_parts(self) -> None:
        self.open_document({"rows": [f"row {i:040}" for i in range(60_000)], "parts": [{"text": "y" * 200_000, "n": 1}],
                            "users": {f"u{i}": i for i in range(60_000)}})
        self.act("users", "▸")
        self.browser.see("Too many members")
        self.submit("[aria-label=Name]", "u777")
        self.edit("u777", "0")
        self.assertEqual(self.document(".users.u777"), 0)
        self.act("rows", "▸")
        self.browser.click("Next")
        self.browser.see("51 to 100 of 60,000")
        self.submit("[aria-label=Index]", "59998")
        self.edit("59999", "true")
        self.assertIs(self.document(".rows[-1]"), True)
        self.act("parts", "▸")
        self.act("0", "▸")
        self.edit("n", "2")
        self.act("text", "Show")
        self.browser.see("yyyy")
        self.picture("json-large")
        self.call("JSON.ARRINSERT", "doc", "$.parts", 0, '{"n":2}')
        self.edit("n", "3")
        self.refused(CHANGED)
        self.assertEqual(self.document("$.parts[*].n"), [2, 2])
        self.assertLess(self.browser.evaluate(
            "performance.getEntriesByType('resource').reduce((sum, each) => sum + each.decodedBodySize, 0)"), 1_000_000)

    def test_the_focus_survives_a_jump_in_json(self) -> None:
        self.open_document(list(range(200)))
        self.submit("[aria-label=Index]", "120")
        self.see_in(".member", "120 120")
        self.assertEqual(self.browser.evaluate("document.activeElement.ariaLabel"), "Index")

    def test_indexes_show_their_failures_and_answer_queries(self) -> None:
        self.call(*"FT.CREATE products PREFIX 1 product: SCHEMA title TEXT color TAG price NUMERIC SORTABLE "
                   "look VECTOR HNSW 6 TYPE FLOAT32 DIM 16 DISTANCE_METRIC L2".split())
        self.call("FT.CREATE", MARKUP, "ON", "JSON", "PREFIX", 1, MARKUP, "SCHEMA", "$.a", "AS", MARKUP, "TEXT")
        self.call("JSON.SET", MARKUP, "$", json.dumps({"a": MARKUP}))
        self.call_all(("HSET", f"product:{i}", "title", "Running shoes", "color", "red", "price", i,
                       "look", struct.pack("16f", *[i] * 16)) for i in range(30))
        self.call("HSET", "product:bad", "price", MARKUP)
        self.browser.go("indexes")
        self.browser.click("Search")
        self.see_in(".hits", f'{{"a":"{MARKUP}"}}')
        self.browser.go("indexes?name=products")
        self.see_in("tr", "products HASH product:* ready 100% 30 1")
        self.see_in(".notice", "The last one was product:bad")
        self.submit("[type=search]", "@price:[")
        self.see_in(".hits [role=alert]", "")
        self.submit("[type=search]", "shoe @price:[0 11]")
        self.browser.click("Next")
        self.browser.see("11 to 12 of 12")
        self.picture("indexes")
        self.browser.evaluate("document.querySelector('.hits a').click()")
        self.see_in(".value", "title Running shoes")
        self.call_all(("FT.CREATE", f"z{i:02}", "PREFIX", 1, "z", "SCHEMA", "a", "TAG") for i in range(20))
        self.browser.go("indexes?name=z19")
        self.browser.see("21 to 22 of 22")
        self.browser.click("Previous")
        self.see_in("tr", "products")

    def test_indexes_show_a_build_and_a_stop(self) -> None:
        """A real build may end before the page looks, so the test changes the replies on their way."""
        self.call("FT.CREATE", "all", "SCHEMA", "a", "TAG")
        for old, new, row, notice in (
                (r"percent_indexed\r\n,1", r"percent_indexed\r\n,0.9999", "building 99.9%", "A query waits"),
                (r"$2\r\nOK", "+OOM failure", "stopped 99.9%", "lack of memory")):
            self.browser.evaluate("{const real = fetch; fetch = (...request) => real(...request).then(async (reply) => "
                                  f"new Response((await reply.text()).replace('{old}', '{new}'), reply)); 0}}")
            self.browser.go("indexes")
            self.see_in("tr", row)
            self.see_in(".notice", notice)

    def test_a_hit_names_only_the_size_of_a_long_binary_value(self) -> None:
        self.call("FT.CREATE", "all", "SCHEMA", "a", "TAG")
        self.call("HSET", "k", "image", b"\1" * (200 << 10))
        self.browser.go("indexes")
        self.browser.click("Search")
        self.see_in(".hits", "image 200 KiB, binary")

    def test_the_largest_tags_are_counted_or_estimated(self) -> None:
        self.call_all(("CACHE.SET", f"k{i}", 1, "TAGS", 1, MARKUP if i % 3 else "few") for i in range(300))
        self.browser.go("cache")
        self.see_in("table", f"{MARKUP} 200 Invalidate few 100")
        self.browser.click("Invalidate")
        self.browser.click("Invalidate")
        self.browser.see("From the 100 keys")
        self.call_all(("CACHE.SET", f"k{i}", 1, "TAGS", 2, "all", f"own{i}") for i in range(1500))
        self.browser.click("Count again")
        self.see_in("table", "Keys all about 1,500")
        self.assertNotRegex(self.browser.text(), r"own\d")
        self.browser.evaluate("scrollTo(0, 9999)")
        self.picture("tags")


if __name__ == "__main__":
    main()
