#include <doctest/doctest.h>

#include <algorithm>
#include <random>

#include "server/families/json/cbor.h"
#include "server/families/json/document.h"
#include "server/families/json/text.h"
#include "server/families/json/text_stream.h"
#include "tests/harness/seed.h"
#include "tests/unit/commands/commands_harness.h"

namespace server::json {
namespace {

// A leader and a follower. Replies are flattened: words separated by spaces, without bulk sizes.
class Pair {
 public:
  std::string operator()(const Words& words, int version = 2) {
    const std::string wire = leader_.Lead(words, version);
    follower_.Apply(leader_.log.Take());
    std::string flat;
    for (size_t at = 0; at < wire.size();) {
      const size_t end = wire.find("\r\n", at);
      const std::string line = wire.substr(at, end - at);
      at = end + 2;
      if (!flat.empty()) flat += ' ';
      if (line[0] != '$' || line == "$-1") {
        flat += line == "$-1" ? "nil" : line;
      } else if (line[0] == '$') {
        flat += wire.substr(at, std::stoul(line.substr(1)));
        at += std::stoul(line.substr(1)) + 2;
      }
    }
    return flat;
  }

  void CheckFollower() {
    CHECK(follower_.Lead({"json.get", "k"}) == leader_.Lead({"json.get", "k"}));
  }

 private:
  Replica leader_{1};
  Replica follower_{2};
};

struct Exchange {
  Words command;
  std::string_view reply;  // An error may go on.
  int version = 2;
};

void Play(std::initializer_list<Exchange> exchanges) {
  Pair run;
  for (const Exchange& exchange : exchanges) {
    std::string command;
    for (const std::string& word : exchange.command) command += word.substr(0, 80) + " ";
    CAPTURE(command);
    std::string reply = run(exchange.command, exchange.version);
    if (reply.starts_with('-') && exchange.reply.starts_with('-'))
      reply.resize(exchange.reply.size());
    CHECK(reply == std::string(exchange.reply));
    run.CheckFollower();
  }
}

std::string Joined(char open, const std::vector<std::string>& items, char close) {
  std::string text(1, open);
  for (const std::string& item : items) text += (text.size() > 1 ? "," : "") + item;
  return text + close;
}

std::string Record(size_t number) {
  const std::string n = std::to_string(number);
  return R"({"id":)" + n + R"(,"name":"Customer )" + n + R"(","email":"user)" + n +
         R"(@example.com","active":true,"balance":)" + n +
         R"(.25,"tags":["new","retail"],"address":{"city":"Lisbon","zip":"1100-148"}})";
}

std::string Records(size_t count) {
  std::vector<std::string> records(count);
  for (size_t i = 0; i < count; ++i) records[i] = Record(i);
  return Joined('[', records, ']');
}

std::vector<std::string> ChunksOf(const Document& document) {
  std::vector<std::string> chunks(document.chunk_count());
  for (size_t i = 0; i < chunks.size(); ++i) document.EncodeChunk(i, chunks[i]);
  return chunks;
}

TEST_CASE("json: text is read and printed without loss") {
  const std::string text =
      R"([0,-1,63,64,-129,9223372036854775807,-9223372036854775808,18446744073709551615,3.0,-0.0,)"
      R"(0.1,8.95,0.00001,1e-6,1.5e16,1.7976931348623157e308,5e-324,"a\"\\\n\u0001é",{"":null}])";
  Play({{{"json.set", "k", "$", text}, "+OK"},
        {{"json.get", "k"}, text},
        {{"json.set", "k", ".", R"({"a":1,"b":[],"a":[100000000000000000000]})"}, "+OK"},
        {{"json.get", "k"}, R"({"a":[1e20],"b":[]})"},
        {{"json.get", "k", "INDENT", ">", "NEWLINE", "|", "SPACE", "_"},
         R"({|>"a":_[|>>1e20|>],|>"b":_[]|})"},
        {{"json.set", "k", "$", ""}, "-ERR invalid JSON"},
        {{"json.set", "k", "$", "[1,]"}, "-ERR invalid JSON"},
        {{"json.set", "k", "$", "\"\xff\""}, "-ERR invalid JSON"}});
}

TEST_CASE("json: paths select what the reference describes") {
  Play({{{"json.set", "k", "$",
          R"({"n":2,"b":[{"n":1,"s":"ab"},{"n":2.0,"s":"Cd","p":"^C"},{"n":3}],"x y":[0,1,2,3]})"},
         "+OK"},
        {{"json.get", "k", "$..n"}, "[2,1,2.0,3]"},
        {{"json.get", "k", "b[-1].n"}, "3"},
        {{"json.get", "k", "$['x y'][1:]"}, "[1,2,3]"},
        {{"json.get", "k", "$.[\"x y\"][:-1:2, 3, 9]"}, "[0,2,3]"},
        {{"json.get", "k", "$.b[0].*"}, R"([1,"ab"])"},
        {{"json.get", "k", "$.b[?(@.n == $.n)].s"}, R"(["Cd"])"},
        {{"json.get", "k", "$.b[?(@.n>2 || @.s && !(@.n>=2))].n"}, "[1,3]"},
        {{"json.get", "k", "$.b[?(@.s =~ '(?i)^c')].n"}, "[2.0]"},
        {{"json.get", "k", "$.b[?(@.s =~ @.p)].n"}, "[2.0]"},
        {{"json.get", "k", ".n", "b[0].n"}, R"({".n":2,"b[0].n":1})"},
        {{"json.get", "k", ".n", "$.none"}, R"({".n":[2],"$.none":[]})"},
        {{"json.get", "k", ".none"}, "-ERR Path '.none' does not exist"},
        {{"json.get", "k", "$.b[?(@.n"}, "-ERR JSON Path error"},
        {{"json.mget", "k", "none", "$.n"}, "*2 [2] nil"},
        {{"json.type", "k", "$.b[*].n"}, "*3 integer number integer"},
        {{"json.type", "k"}, "*1 object", 3},
        {{"json.objkeys", "k", "$.b[0,2]"}, "*2 *2 n s *1 n"},
        {{"json.objlen", "k"}, ":3"},
        {{"json.arrlen", "k", "$.*"}, "*3 nil :3 :4"},
        {{"json.strlen", "k", ".n"}, "-WRONGTYPE wrong type of path value - expected string"},
        {{"json.arrindex", "k", "$.*", "2"}, "*3 nil :-1 :2"},
        {{"json.arrindex", "k", "b", R"({"s":"ab","n":1})"}, ":0"},
        {{"json.resp", "k", "b[0]"}, "*5 +{ n :1 s ab"},
        {{"json.debug", "memory", "k", "$.n"}, "*1 :1"}});
}

TEST_CASE("json: each write changes all matches, or none") {
  Play({{{"json.set", "k", "$.a", "1"}, "-ERR new objects must be created at the root"},
        {{"json.set", "k", "$", "1", "XX"}, "nil"},
        {{"json.set", "k", "$", R"({"a":[1,{"a":[]}],"n":2,"s":"x","t":true})"}, "+OK"},
        {{"json.set", "k", "$.n", "1", "NX"}, "nil"},
        {{"json.set", "k", "$.no.where", "1"}, "nil"},
        {{"json.arrinsert", "k", "$..a", "1", "0"}, "-ERR index out of bounds"},
        {{"json.arrinsert", "k", "$..a", "0", "7", "8"}, "*2 :4 :2"},
        {{"json.arrappend", "k", "..a", "9"}, ":3"},
        {{"json.arrpop", "k", "$..a", "0"}, "*2 7 7"},
        {{"json.arrtrim", "k", "$..a", "1", "2"}, "*2 :2 :1"},
        {{"json.numincrby", "k", "$['n','s']", "1"}, "[3,null]"},
        {{"json.numpowby", "k", "n", "2"}, "*1 :9", 3},
        {{"json.nummultby", "k", "n", "9223372036854775807"}, "-ERR numeric overflow"},
        {{"json.nummultby", "k", "n", "0.5"}, "4.5"},
        {{"json.strappend", "k", "$.s", R"("yz")"}, "*1 :3"},
        {{"json.toggle", "k", "t"}, "false"},
        {{"json.toggle", "k", "s"}, "-ERR Path 's' does not exist or not a bool"},
        {{"json.get", "k"}, R"({"a":[1,{"a":[9]}],"n":4.5,"s":"xyz","t":false})"},
        {{"json.merge", "k", "$", R"({"t":null,"s":{"u":null,"v":1},"w":2})"}, "+OK"},
        {{"json.del", "k", "$..a"}, ":1"},
        {{"json.mset", "k", "$.z", "1", "other", "$.z", "1"}, "-ERR new objects"},
        {{"json.mset", "k", "$.y", "0", "other", "$", "1"}, "+OK"},
        {{"json.clear", "k", "$.*"}, ":3"},
        {{"json.get", "k"}, R"({"n":0,"s":{},"w":0,"y":0})"},
        {{"json.forget", "k"}, ":1"},
        {{"exists", "k"}, ":0"}});
}

TEST_CASE("json: filters compare values of one kind, and test a scalar itself") {
  Play({{{"json.set", "k", "$", R"({"a":[1,2,3,"a","b",false,true,[1],{"a":1},{"b":null}],"b":2})"},
         "+OK"},
        {{"json.get", "k", "$.a[?@>1]"}, "[2,3]"},
        {{"json.get", "k", "$.a[?'a'<@]"}, R"(["b"])"},
        {{"json.get", "k", "$.a[?@>false]"}, "[true]"},
        {{"json.get", "k", "$.a[?@<=@]"}, R"([1,2,3,"a","b",false,true])"},
        {{"json.get", "k", "$.a[?@.b==null]"}, R"([{"b":null}])"},
        {{"json.get", "k", "$.a[?@a==1]"}, R"([{"a":1}])"},
        {{"json.get", "k", "$.a[?@*==1]"}, R"([[1],{"a":1}])"},
        {{"json.get", "k", "$.a[*].*[?(@==null)]"}, "[null]"},
        {{"json.get", "k", "$.a.*[?(@>1)][?(@<3)]"}, "[2]"},
        {{"json.get", "k", "$..[?(@==2)]"}, "[2,2]"},
        {{"json.get", "k", "$.a[?(@ in [1])]"}, "-ERR JSON Path error"},
        {{"json.get", "k", "$.a[?(@+1==2)]"}, "-ERR JSON Path error"},
        {{"json.numincrby", "k", "$.b[?(@<3)]", "1"}, "[3]"},
        {{"json.numincrby", "k", "$.b[?(@<3)]", "1"}, "[]"}});
}

TEST_CASE("json: deleting the last child of the root deletes the key") {
  Play({{{"json.set", "k", "$", R"({"a":{"b":1},"c":2})"}, "+OK"},
        {{"json.del", "k", "$['c','c']"}, ":1"},
        {{"json.del", "k", "$.a.b"}, ":1"},
        {{"json.get", "k"}, R"({"a":{}})"},
        {{"json.del", "k", "a"}, ":1"},
        {{"exists", "k"}, ":0"},
        {{"json.set", "k", "$", "[1,[2]]"}, "+OK"},
        {{"json.del", "k", "$..*"}, ":2"},
        {{"exists", "k"}, ":0"},
        {{"json.set", "k", "$", R"({"a":1})"}, "+OK"},
        {{"json.merge", "k", "$", R"({"a":null})"}, "+OK"},
        {{"json.del", "k", "$.*"}, ":0"},
        {{"json.get", "k"}, "{}"}});
}

TEST_CASE("json: missing keys, missing paths and other types are answered as clients expect") {
  Play({{{"json.get", "k"}, "nil"},
        {{"json.del", "k", "..a"}, ":0"},
        {{"json.arrlen", "k", "..a"}, "nil"},
        {{"json.objlen", "k", "$..a"}, "-ERR could not perform"},
        {{"json.clear", "k"}, "-ERR could not perform"},
        {{"json.type", "k", "..a"}, "*1 _", 3},
        {{"json.debug", "memory", "k", "$"}, "*0"},
        {{"json.set", "k", "$", R"({"a":[0,3.0,3],"e":[],"d":-19.5})"}, "+OK"},
        {{"json.objlen", "k", ".none"}, "nil"},
        {{"json.objkeys", "k", "$..none"}, "*0"},
        {{"json.set", "k", "$.a[3]", "1"}, "-ERR index out of bounds"},
        {{"json.set", "k", "$..none", "1"}, "-ERR wrong static path"},
        {{"json.set", "k", "$", "1", "FPHA", "FP16"}, "-ERR the option FPHA"},
        {{"json.arrindex", "k", "$.*", "3"}, "*3 :2 :-1 _", 3},
        {{"json.arrindex", "k", "a", "3", "0", "-1"}, ":-1"},
        {{"json.arrpop", "k", "e"}, "nil"},
        {{"json.arrpop", "k", "a", "99"}, "3"},
        {{"json.arrtrim", "k", "a", "-1", "0"}, ":0"},
        {{"json.resp", "k", "d"}, "-19.5"},
        {{"json.resp", "k", "d"}, ",-19.5", 3},
        {{"json.numincrby", "k", "$.*", "1"}, "*3 _ _ ,-18.5", 3},
        {{"set", "text", "1"}, "+OK"},
        {{"json.set", "text", "$", "1"}, "-WRONGTYPE"},
        {{"json.mget", "text", "k", "d"}, "*2 nil -18.5"}});
}

TEST_CASE("json: depth, work and growth are bounded") {
  const std::string deep = std::string(127, '[') + std::string(127, ']');
  std::string innermost = "$";
  for (int i = 0; i < 126; ++i) innermost += "[0]";
  Play({{{"json.set", "k", "$", "[" + deep + "]"}, "-ERR recursion limit"},
        {{"json.set", "k", "$", deep}, "+OK"},
        {{"json.arrappend", "k", innermost, "[]"}, "-ERR recursion limit"},
        {{"json.arrappend", "k", innermost, "1"}, "*1 :1"},
        {{"json.get", "k", "$..*..*..*..*..*..*..x"}, "-ERR the JSON path takes too much work"},
        {{"json.get", "k", "INDENT", std::string(1 << 20, ' ')}, "-ERR the reply would be too"},
        {{"json.arrappend", "k", "$..*", '"' + std::string(1 << 20, 'x') + '"'}, "-ERR A command"},
        {{"json.get", "k", "$[?" + std::string(5000, '(')}, "-ERR JSON Path error"}});
}

TEST_CASE("json: a Unicode class in a pattern is cheap, and a counted repetition is not") {
  std::string names = "[";
  for (int i = 0; i < 5000; ++i) names += '"' + std::string(60, 'x') + "1\",";
  Play({{{"json.set", "k", "$", names + R"("Ann"])"}, "+OK"},
        {{"json.get", "k", R"($[?(@ =~ "^\pL+$")])"}, R"(["Ann"])"},
        {{"json.get", "k", "$[?(@ =~ '(.?){1000}c')]"}, "-ERR the JSON path takes too much work"}});
}

TEST_CASE("json: functions and negative powers of integers are refused by name") {
  Play({{{"json.set", "k", "$", R"x({"a":2,"f()":3,"a - b":4})x"}, "+OK"},
        {{"json.get", "k", "$.a.length()"}, "-ERR JSON Path error at offset 12: functions"},
        {{"json.get", "k", "$['f()']"}, "[3]"},
        {{"json.get", "k", "$.a - b"}, "[4]"},
        {{"json.numpowby", "k", "$.a", "-1"}, "-ERR a negative exponent"},
        {{"json.numpowby", "k", "$.a", "-1.0"}, "[0.5]"}});
}

TEST_CASE("json: a deletion of neighbors stops at gaps and at the ends of containers") {
  Play({{{"json.set", "k", "$", R"([[0,0,1,0],[1,1,1,1,0,0],{"a":0,"b":0,"c":1}])"}, "+OK"},
        {{"json.del", "k", "$[*][?(@ == 0)]"}, ":7"},
        {{"json.get", "k"}, R"([[1],[1,1,1,1],{"c":1}])"}});
  std::string object = R"({"first":1)";
  for (int i = 0; i < 5000; ++i) object += ",\"m" + std::to_string(i) + "\":0";
  Play({{{"json.set", "k", "$", object + R"(,"last":2})"}, "+OK"},
        {{"json.del", "k", "$[?(@ == 0)]"}, ":5000"},
        {{"json.get", "k", "$['first','m7','last']"}, "[1,2]"}});
}

TEST_CASE("json: large containers follow a model, also through undo and encoding") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  for (const bool named : {false, true}) {
    const char open = named ? '{' : '[';
    const char close = named ? '}' : ']';
    std::vector<std::string> model;
    Document document(ParseText("[" + Joined(open, model, close) + "]").node());
    const auto value = [&] {
      const std::string text = '"' + std::string(random() % (random() % 30 == 0 ? 3000 : 90), 'x');
      return random() % 4 == 0 ? "[" + text + "\",1]" : text + '"';
    };
    const auto change = [&](int round) {
      const auto position = static_cast<uint32_t>(random() % (model.size() + 1));
      const auto at = model.begin() + position;
      if (position < model.size() && random() % 3 == 0) {
        const std::string text = value();
        *at = at->substr(0, at->find(':') + 1) + text;
        return document.Apply({.address = {0, position}, .bytes = ParseText(text).bytes});
      }
      const size_t most = random() % 60 == 0 ? 300 : round < 700 ? 3 : 14;
      const auto removed =
          static_cast<uint32_t>(std::min(random() % most, model.size() - position));
      std::vector<std::string> added(random() % 9);
      for (std::string& item : added)
        item = (named ? '"' + std::to_string(random()) + "\":" : "") + value();
      model.insert(model.erase(at, at + removed), added.begin(), added.end());
      const Parsed parsed = ParseText(Joined(open, added, close));
      document.Apply({{0, position}, true, removed, std::string(parsed.node().entries())});
    };
    for (int round = 0; round < 1200; ++round) {
      change(round);
      if (round % 40 != 0) continue;
      std::pmr::monotonic_buffer_resource arena;
      storage::Journal<storage::FamilyValue> journal(arena);
      const std::vector<std::string> before = model;
      document.set_journal(&journal);
      for (int i = 0; i < 5; ++i) change(round);
      document.set_journal(nullptr);
      journal.Undo(document);
      model = before;

      const auto copy = document.Clone();
      REQUIRE((copy != nullptr));
      const std::string expected = "[" + Joined(open, model, close) + "]";
      REQUIRE((ToText(document.root()) == expected));
      REQUIRE((ToText(static_cast<Document&>(*copy).root()) == expected));
      for (size_t i = 0; named && i < model.size(); ++i) {
        const auto found = document.root().At(0).Find(model[i].substr(1, model[i].find(':') - 2));
        REQUIRE((found && found->position == i));
      }
    }
    document.Apply({.address = {0}, .bytes = ParseText("1").bytes});
    CHECK(document.memory_bytes() < 100);
  }
}

TEST_CASE("json: a small change leaves most chunks as they were") {
  Document document(ParseText(Records(6000)).node());
  const auto entries = [](size_t count) {
    return std::string(ParseText(Records(count)).node().entries());
  };
  const Edit edits[] = {
      {.address = {3000, 1}, .bytes = ParseText(R"("A name that is longer")").bytes},
      {.address = {0}, .splices = true, .removed = 1},
      {.address = {0}, .splices = true, .bytes = entries(20)},  // It splits a block.
      {.address = {1000}, .splices = true, .removed = 20},      // It frees blocks.
      {.address = {5999}, .splices = true, .bytes = entries(1)}};
  for (const Edit& edit : edits) {
    CAPTURE(edit.address[0]);
    const std::vector<std::string> before = ChunksOf(document);
    REQUIRE(before.size() > 20);
    document.Apply(edit);
    const std::vector<std::string> after = ChunksOf(document);
    size_t changed = 0;
    for (size_t i = 0; i < after.size(); ++i) {
      if (i >= before.size() || after[i] != before[i]) ++changed;
    }
    CHECK(changed >= 1);
    CHECK(changed <= 3);
  }
}

TEST_CASE("json: a document that has become small takes the memory of a new one") {
  const Parsed large = ParseText(R"({"list":)" + Records(600) + "}");
  const Edit edits[] = {{.address = {}, .bytes = ParseText(Records(30)).bytes},
                        {.address = {0}, .bytes = ParseText(Records(3)).bytes},
                        {.address = {0, 1}, .splices = true, .removed = 599}};
  for (const Edit& edit : edits) {
    CAPTURE(edit.address.size());
    Document document(large.node());
    document.Apply(edit);
    const Document fresh(ParseText(ToText(document.root())).node());
    CHECK(document.memory_bytes() == fresh.memory_bytes());
  }
}

TEST_CASE("json: a damaged encoding is refused, or is a valid document") {
  const Document document(ParseText(Records(20)).node());
  std::string head;
  std::string chunk;
  document.EncodeHead(head);
  document.EncodeChunk(0, chunk);
  for (size_t at = 0; at < chunk.size(); at += 3) {
    std::string damaged = chunk;
    damaged[at] = static_cast<char>(at * 37);
    const auto builder = Document::kType.build(head);
    const auto value = builder->Add(damaged) ? builder->Finish() : nullptr;
    if (value) CHECK(ParseText(ToText(static_cast<Document&>(*value).root())).error.empty());
  }
}

TEST_CASE("json: blocks are linked in any order, and a missing chunk is noticed") {
  const Parsed child = ParseText("[\"" + std::string(kMaxPackedBytes, 'x') + "\",1]");
  for (const uint32_t percent : {0u, 50u, 100u}) {  // Where the array grows.
    Document document(ParseText("[]").node());
    for (uint32_t i = 0; i < 1000; ++i) {
      std::string bytes = child.bytes;
      PackString(std::string(300, 'y') + std::to_string(i), bytes);
      document.Apply({.address = {2 * i * percent / 100}, .splices = true, .bytes = bytes});
    }
    for (const size_t missing : {0u, 1u}) {
      const auto builder = Document::kType.build(document.root().bytes());
      for (size_t index = 0; index + missing < document.chunk_count(); ++index) {
        std::string chunk;
        document.EncodeChunk(index, chunk);
        REQUIRE(builder->Add(chunk));
      }
      const auto value = builder->Finish();
      REQUIRE((value != nullptr) == (missing == 0));
      for (uint32_t i = 0; value != nullptr && i < document.size(); i += 7)
        REQUIRE(ToText(static_cast<Document&>(*value).root().At(i)) ==
                ToText(document.root().At(i)));
    }
  }
}

TEST_CASE("json: an encoding with one name in two blocks is refused") {
  for (const size_t count : {250u, 2000u}) {  // Without and with an index.
    std::vector<std::string> members(count);
    for (size_t i = 0; i < count; ++i) members[i] = "\"name" + std::to_string(1000 + i) + "\":1";
    const Document document(ParseText(Joined('{', members, '}')).node());
    std::string chunk = ChunksOf(document).at(0);
    chunk.replace(chunk.find("name1249"), 8, "name1000");
    const auto builder = Document::kType.build(document.root().bytes());
    REQUIRE(builder->Add(chunk));
    CHECK((builder->Finish() == nullptr));
  }
}

TEST_CASE("json: text in pieces is read or refused like the whole text") {
  const uint64_t seed = tests::Seed();
  CAPTURE(seed);
  std::mt19937_64 random(seed);
  for (int round = 0; round < 3000; ++round) {
    std::string text =
        R"( {"a":[1,[ ],{ },[[2,"],\\"]]] , "b\"{":{"c":1,"d":[3,4],"c":[5,6]},"e":[7,{"f":8}]} )";
    for (int i = 0; i < round % 3; ++i) text[random() % text.size()] = "[]{},:\" a1"[random() % 10];
    CAPTURE(text);
    std::string_view rest = text;
    const auto next = [&] {
      const std::string_view piece = rest.substr(0, 1 + random() % 9);
      rest.remove_prefix(piece.size());
      return piece;
    };
    const auto document = ParseTextPieces(next, random() % 30);
    const Parsed whole = ParseText(text);
    REQUIRE((document != nullptr) == whole.error.empty());
    if (document != nullptr) REQUIRE(ToText(document->root()) == ToText(whole.node()));
  }
}

TEST_CASE("json: long names and strings are printed in short pieces") {
  for (const size_t size : {0U, 32U << 10, (32U << 10) + 1, 1U << 20}) {
    CAPTURE(size);
    std::string string(1, '"');
    for (size_t i = 0; i < size; ++i) string += "\\u0001";
    string += '"';
    for (const std::string& text : {string, "{" + string + ":" + string + R"(,"a":["",1]})"}) {
      const Document document(ParseText(text).node());
      const auto view = document.Freeze(storage::FamilyView::Kind::kDigest);
      std::string printed;
      while (!view->Next([&](std::string_view piece) {
        CHECK(piece.size() < 512 << 10);
        printed += piece;
      })) {
      }
      CHECK((printed == text));
    }
  }
}

TEST_CASE("json: CBOR is read with its typed arrays") {
  constexpr char kBytes[] =
      "\xa4\x61k\x83\x20\xf6\xf9\x3e\x00\x61l\xd8\x55\x44\xcd\xcc\xcc\x3d\x61m\xd8\x4d\x44\xff\xff"
      "\x00\x01\x61n\xda\x00\x01\x00\x00\x42\xc0\x3f";
  const std::string_view bytes(kBytes, sizeof kBytes - 1);
  for (size_t batch = 0; batch <= bytes.size(); ++batch) {
    const auto parse = [&](std::string_view rest) {
      const auto document = ParseCborPieces([&] { return std::exchange(rest, {}); }, batch);
      return document != nullptr ? ToText(document->root()) : "";
    };
    CHECK(parse(bytes) == R"({"k":[-1,null,1.5],"l":[0.1],"m":[-1,256],"n":[1.5]})");
    CHECK(parse("\x9f\xbf\x61k\x9f\xff\xff\x01\xff") == R"([{"k":[]},1])");
    CHECK(parse("\xa2\x61k\x01\x61k\x02").empty());
    CHECK(parse("\x81\x01\x01").empty());
    for (size_t size = 0; size < bytes.size(); ++size) CHECK(parse(bytes.substr(0, size)).empty());
  }
}

TEST_CASE("json: typical documents take at most 1.2 times their text") {
  for (const size_t count : {1u, 2u, 6u, 60u, 6000u}) {
    const std::string text = Records(count);
    CHECK(Document(ParseText(text).node()).memory_bytes() * 10 <= text.size() * 12);
  }
}

}  // namespace
}  // namespace server::json
