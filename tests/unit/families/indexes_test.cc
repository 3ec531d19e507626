// Compares one table with a brute-force model, at sizes that reach every way of running a query.
#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "base/field_codec.h"
#include "resp/memory_errors.h"
#include "server/families/search/queries/query_memory.h"
#include "server/families/search/replica_indexes.h"
#include "tests/unit/families/index_table.h"
#include "tests/unit/fixed_budget.h"

namespace server::index_tests {
namespace {

using Point = std::array<float, 4>;

std::string BytesOf(const Point& point) {
  return {reinterpret_cast<const char*>(point.data()), sizeof point};
}

float SquaredDistance(const Point& a, const Point& b) {
  float sum = 0;
  for (size_t i = 0; i < a.size(); ++i) sum += (a[i] - b[i]) * (a[i] - b[i]);
  return sum;
}

search::ParsedCatalogPtr Parsed(const DefinitionSet& definitions) {
  return std::make_shared<search::ParsedCatalog>(std::make_shared<DefinitionSet>(definitions),
                                                 nullptr);
}

std::string ManyWords(int first, int end) {
  std::string text;
  for (int i = first; i < end; ++i) text += "w" + std::to_string(i) + " ";
  return text;
}

struct Row {
  std::string tag;
  int number = 0;
  Words title;
  Words body;
  Point point = {};
  int64_t deadline_ms = INT64_MAX;
};

struct Clause {
  std::string text;
  std::function<bool(const Row&)> holds;
};

class Model {
 public:
  int Below(int end) { return static_cast<int>(random_() % static_cast<uint32_t>(end)); }
  Point NextPoint() {
    Point point;
    for (float& component : point) component = static_cast<float>(Below(1000));
    return point;
  }

  void Put(const std::string& key) {
    Row row{.tag = "t" + std::to_string(Below(3) == 0 ? Below(9000) : Below(3)),
            .number = Below(100),
            .title = {Word()},
            .body = {Word(), Word(), Word(), Word()},
            .point = NextPoint()};
    const Words& body = row.body;
    table.replica.Lead(
        {"hset", key, "t", row.tag, "n", std::to_string(row.number), "title", row.title[0], "body",
         body[0] + " the " + body[1] + "," + body[2] + " " + body[3], "v", BytesOf(row.point)});
    if (Below(4) == 0) row.deadline_ms = table.replica.now_ms + 1 + Below(20);
    table.replica.Lead(row.deadline_ms == INT64_MAX
                           ? Words{"persist", key}
                           : Words{"pexpireat", key, std::to_string(row.deadline_ms)});
    rows[key] = row;
  }

  std::string Change(int keys) {
    std::string key = "k" + std::to_string(Below(keys));
    if (Below(3) != 0) {
      Put(key);
    } else {
      table.replica.Lead({"del", key});
      rows.erase(key);
    }
    return key;
  }

  Keys Matching(const std::function<bool(const Row&)>& holds) const {
    Keys keys;
    for (const auto& [key, row] : rows) {
      if (row.deadline_ms > table.replica.now_ms && holds(row)) keys.insert(key);
    }
    return keys;
  }

  Clause NextClause(int depth) {
    if (depth == 0) return NextLeaf();
    const Clause a = NextClause(Below(depth));
    const Clause b = NextClause(depth - 1);
    if (Below(4) == 0) return {"(-" + b.text + ")", [=](const Row& row) { return !b.holds(row); }};
    const bool all = Below(2) == 0;
    return {"(" + a.text + (all ? " " : "|") + b.text + ")", [=](const Row& row) {
              return all ? a.holds(row) && b.holds(row) : a.holds(row) || b.holds(row);
            }};
  }

  Table table{
      "SCHEMA t TAG n NUMERIC title TEXT body TEXT "
      "v VECTOR HNSW 10 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2 M 4 EF_CONSTRUCTION 16"};
  std::map<std::string, Row> rows;
  const Point center = {500, 500, 500, 500};

 private:
  std::string Word() { return "w" + std::to_string(Below(2) == 0 ? Below(4) : Below(1'000'000)); }

  Clause NextLeaf() {
    const int number = Below(100);
    const std::string digit = std::to_string(Below(4));
    const std::string word = "w" + digit;
    const auto any_word = [](const std::function<bool(const std::string&)>& fits) {
      return
          [=](const Row& row) { return fits(row.title[0]) || std::ranges::any_of(row.body, fits); };
    };
    const std::vector<Clause> leaves = {
        {"@t:{t" + digit + "|t2}",
         [=](const Row& row) { return row.tag == "t" + digit || row.tag == "t2"; }},
        {"@t:{t" + digit + "*}", [=](const Row& row) { return row.tag.starts_with("t" + digit); }},
        {"@n:[(" + std::to_string(number) + " 80]",
         [=](const Row& row) { return row.number > number && row.number <= 80; }},
        {"(@title:" + word + ")", [=](const Row& row) { return row.title[0] == word; }},
        {word, any_word([=](const std::string& text) { return text == word; })},
        {word + "*", any_word([=](const std::string& text) { return text.starts_with(word); })},
        {"*1" + digit,
         any_word([=](const std::string& text) { return text.ends_with("1" + digit); })},
        {"\"w1 " + word + "\"",
         [=](const Row& row) {
           const Words phrase{"w1", word};
           return std::search(row.body.begin(), row.body.end(), phrase.begin(), phrase.end()) !=
                  row.body.end();
         }},
        {"@v:[VECTOR_RANGE 200000 $v]",
         [this](const Row& row) { return SquaredDistance(row.point, center) <= 200000; }},
    };
    return leaves[static_cast<size_t>(Below(static_cast<int>(leaves.size())))];
  }

  std::mt19937 random_{kSeed};
};

TEST_CASE("indexes: queries equal a brute-force model under writes and expiry") {
  CAPTURE(kSeed);
  Model model;
  for (const int changes : {50, 500, 9000, 1000}) {
    for (int i = 0; i < changes; ++i) model.Change(9000);
    for (int i = 0; i < 15; ++i) {
      if (i == 7) model.table.Defragment();
      ++model.table.replica.now_ms;
      const Clause clause = model.NextClause(i % 4);
      CAPTURE(clause.text);
      const queries::QueryText query = {clause.text, {{"v", BytesOf(model.center)}}, 2};
      CHECK((model.table.Find(query, i % 2 == 0 ? 300'000 : 1'000'000'000) ==
             model.Matching(clause.holds)));
    }
  }
  const size_t full_bytes = model.table.index.memory_bytes();
  for (const auto& [key, row] : model.rows) model.table.replica.Lead({"del", key});
  CHECK(model.table.Find({"*"}).empty());
  CHECK(model.table.index.memory_bytes() < full_bytes / 20);
}

TEST_CASE("indexes: a query in steps sees each lasting key once, whatever changes between them") {
  CAPTURE(kSeed);
  Model model;
  for (int i = 0; i < 1500; ++i) model.Change(1000);
  Keys lasting = model.Matching([](const Row&) { return true; });
  int steps = 0;
  const auto change = [&] {
    ++steps;
    for (int i = 0; i < 10; ++i) {
      if (const std::string key = model.Change(1000); !model.rows.contains(key)) lasting.erase(key);
    }
  };
  Keys seen;
  for (const auto& hit :
       model.table.Hits({.query = {"*"}, .count = queries::kAllHits}, 5000, change))
    CHECK(seen.insert(hit.key).second);
  CHECK(steps > 50);
  CHECK(std::ranges::includes(seen, lasting));
}

TEST_CASE("indexes: KNN finds the nearest in the graph, among unlinked vectors and with filters") {
  CAPTURE(kSeed);
  Model model;
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 2000; ++i) model.Change(2000);
    model.table.Find({"*"});
    model.table.index.Link(INT64_MAX);
    CHECK(model.table.index.table().unlinked() == 0);
  }
  for (int i = 0; i < 60; ++i) model.Change(2000);

  for (const int number_max : {99, 70, 1}) {
    CAPTURE(number_max);
    const bool uses_graph = number_max > 1;
    size_t right = 0;
    for (int i = 0; i < 20; ++i) {
      const Point point = model.NextPoint();
      std::vector<float> distances;
      for (const auto& [key, row] : model.rows) {
        if (row.number <= number_max) distances.push_back(SquaredDistance(row.point, point));
      }
      std::ranges::sort(distances);
      const queries::Selection selection = {
          .query = {"@n:[0 " + std::to_string(number_max) + "]=>[KNN 5 @v $v EF_RUNTIME 20]",
                    {{"v", BytesOf(point)}},
                    2}};
      CHECK((model.table.Step(selection, {}, 1)->next.next == 0) == uses_graph);
      for (const queries::Hit& hit : model.table.Hits(selection)) {
        CHECK(model.rows.at(hit.key).number <= number_max);
        right += hit.distance <= distances[4] ? 1 : 0;
      }
    }
    CHECK(right >= (uses_graph ? 95 : 100));
  }
}

TEST_CASE("indexes: words match by their stems, and score by BM25") {
  Table table("SCHEMA a TEXT WEIGHT 2 b TEXT NOSTEM");
  table.replica.Lead({"hset", "1", "a", "Running and running"});
  table.replica.Lead({"hset", "2", "b", "runs far away"});
  table.replica.Lead({"hset", "3", "a", "run"});
  CHECK(table.Find({"running"}) == Keys{"1", "3"});
  CHECK(table.Find({"runs"}) == Keys{"1", "2", "3"});
  CHECK(table.Find({.text = "running", .verbatim = true}) == Keys{"1"});

  const auto hits =
      table.Hits({.query = {.text = "running", .verbatim = true}, .scores = true, .count = 1});
  CHECK(hits.at(0).score == doctest::Approx(std::log(1 + 2.5 / 1.5) * 4 * 2.2 / (4 + 1.2)));
  table.replica.Lead({"hset", "1", "a", "walking"});
  CHECK(table.Find({"run"}) == Keys{"3"});
}

TEST_CASE("indexes: a field ends at its deadline, and a key with its last field") {
  Table table("SCHEMA t TAG INDEXMISSING");
  Replica& replica = table.replica;
  replica.Lead({"hset", "k", "t", "a", "other", "b"});
  replica.Lead({"hpexpire", "k", "10", "fields", "1", "t"});
  replica.Lead({"hpexpire", "k", "20", "fields", "1", "other"});
  replica.now_ms += 9;
  CHECK(table.Find({"@t:{a}"}) == Keys{"k"});
  replica.now_ms += 1;
  CHECK(table.Find({"@t:{a}"}).empty());
  CHECK(table.Find({"ismissing(@t)", {}, 2}) == Keys{"k"});
  CHECK(table.Hits({.query = {"*"}, .count = 1, .loads_all = true}).at(0).values.size() == 1);
  replica.now_ms += 10;
  CHECK(table.Find({"*"}).empty());
}

TEST_CASE("indexes: a key joins at the deadline of the field that kept it out") {
  Table table("SCHEMA t TAG n NUMERIC");
  for (const char* key : {"expiring", "mended", "deleted"}) {
    table.replica.Lead({"hset", key, "t", "a", "n", "none"});
    table.replica.Lead({"hpexpire", key, "10", "fields", "1", "n"});
  }
  CHECK(table.Find({"@t:{a}"}).empty());
  table.replica.Lead({"hset", "mended", "n", "1"});
  table.replica.Lead({"del", "deleted"});
  CHECK(table.Find({"@t:{a}"}) == Keys{"mended"});
  table.replica.now_ms += 10;
  CHECK(table.Find({"@t:{a}"}) == Keys{"expiring", "mended"});
}

TEST_CASE("indexes: a prefix of many words finds none of the words between them") {
  Table table("SCHEMA x TEXT y TEXT");
  Keys expected;
  for (int i = 0; i < 100; ++i) {
    const std::string word = (i % 3 == 1 ? "red" : "tan") + std::to_string(i);
    table.replica.Lead({"hset", word, "x", word, "y", "red1"});
    if (word.starts_with("red")) expected.insert(word);
  }
  CHECK(table.Find({"@x:red*"}) == expected);
}

TEST_CASE("indexes: a replica notices that the client's node knows an outdated alias") {
  Replica replica(kSeed);
  DefinitionSet definitions;
  definitions.revision = 5;
  definitions.all[search::IndexEntry("new")] = {base::EncodeFields(Words{"SCHEMA", "t", "TAG"}), 1};
  definitions.all[search::AliasEntry("alias")] = {"new", 5};
  const auto& indexes = *search::ReplicaIndexes::Follow(replica.keyspace, Parsed(definitions), 0);
  CHECK(indexes.HasMoved({"alias", 4}, "old"));
  CHECK(indexes.HasMoved({"deleted", 4}, "new"));
  CHECK_FALSE(indexes.HasMoved({"alias", 4}, "new"));
  CHECK_FALSE(indexes.HasMoved({"alias", 6}, "newer"));
}

TEST_CASE("indexes: JSON fields have many values, and an unfit one keeps its key out") {
  Table table("ON JSON SCHEMA $.n AS n NUMERIC $.x AS x TEXT $.g AS g GEO $.t AS t TAG");
  Replica& replica = table.replica;
  replica.Lead({"json.set", "a", "$", R"({"n":[1,null,9],"x":["red","car"],"g":["0,0","9,50"]})"});
  replica.Lead({"json.set", "b", "$", R"({"n":5,"x":"red car","g":null,"t":true})"});
  CHECK(table.Find({"@n:[8 10]"}) == Keys{"a"});
  CHECK(table.Find({"@n:[2 8]"}) == Keys{"b"});
  CHECK(table.Find({"red car"}) == Keys{"a", "b"});
  CHECK(table.Find({"\"red car\""}) == Keys{"b"});
  CHECK(table.Find({"@g:[9.01 50 1 km]"}) == Keys{"a"});
  CHECK(table.Find({"@t:{true}"}) == Keys{"b"});

  replica.Lead({"json.set", "b", "$.n", "\"five\""});
  CHECK(table.Find({"*"}) == Keys{"a"});
  CHECK(table.index.table().last_failure() == "The field n is not a number");
  CHECK(table.index.table().last_failed_key() == "b");
}

TEST_CASE("indexes: a query cannot multiply a large value") {
  Table table("ON JSON SCHEMA $.t AS t TAG");
  table.replica.Lead({"json.set", "k", "$", R"({"b":")" + std::string(100'000, 'x') + "\"}"});
  queries::Selection selection = {.query = {"*"}, .count = 1, .loads = {{"$.b", "b"}}};
  CHECK(table.Step(selection, {}, 1).has_value());
  selection.loads.resize(100, selection.loads[0]);
  CHECK_FALSE(table.Step(selection, {}, 1).has_value());
}

TEST_CASE("indexes: a replica notices that a query has used an outdated alias") {
  Replica replica(kSeed);
  DefinitionSet definitions;
  definitions.revision = 7;
  definitions.all[search::IndexEntry("new")].bytes =
      base::EncodeFields(Words{"SCHEMA", "t", "TAG"});
  definitions.all[search::AliasEntry("alias")].bytes = "new";
  const auto& indexes = *search::ReplicaIndexes::Follow(replica.keyspace, Parsed(definitions), 0);
  CHECK(indexes.HasMoved({"alias", 6}, "old"));
  CHECK(indexes.HasMoved({"deleted", 6}, "new"));
  CHECK_FALSE(indexes.HasMoved({"alias", 6}, "new"));
  CHECK_FALSE(indexes.HasMoved({"alias", 8}, "newer"));
}

TEST_CASE("indexes: the catalog finds exactly the indexes that cover a key") {
  std::mt19937 random(kSeed);
  const auto text = [&] {
    std::string letters(random() % 6, 'a');
    for (char& letter : letters) letter = "ab\xff"[random() % 3];
    return letters;
  };
  DefinitionSet definitions;
  for (int round = 0; round < 30; ++round) {
    definitions.all[search::IndexEntry(std::to_string(round))].bytes =
        base::EncodeFields(Words{"PREFIX", "2", text(), text(), "SCHEMA", "t", "TAG"});
    const search::ParsedCatalogPtr catalog = Parsed(definitions);
    for (int i = 0; i < 30; ++i) {
      const std::string key = text();
      std::set<size_t> found;
      catalog->ForEachCovering(key, [&](size_t position) { found.insert(position); });
      for (size_t each = 0; each < catalog->indexes().size(); ++each)
        REQUIRE(found.contains(each) == catalog->indexes()[each]->schema->Covers(key));
    }
  }
}

TEST_CASE("indexes: strings cost an index nothing, unless they replace a document") {
  Table table("SCHEMA x TEXT");
  table.Idle();
  for (int i = 0; i < 100; ++i) table.replica.Lead({"set", std::to_string(i), "v"});
  CHECK(table.index.memory_bytes() == 0);
  CHECK(table.index.DueMs() == INT64_MAX);
  table.replica.Lead({"hset", "a", "x", "red"});
  table.replica.Lead({"rename", "a", "1"});
  CHECK(table.Find({"red"}) == Keys{"1"});
  table.replica.Lead({"set", "1", "v"});
  CHECK(table.Find({"*"}).empty());
}

TEST_CASE("indexes: a large document changes in steps, beside eviction and defragmentation") {
  Table table("SCHEMA x TEXT");
  table.replica.Lead({"hset", "small", "x", "w1 w19999"});
  table.Idle();
  table.replica.Lead({"hset", "large", "x", ManyWords(0, 20'000)});
  CHECK(table.all().Advance(table.replica.now_ms, 200'000));
  CHECK(table.index.table().is_changing());
  table.all().BeforeEviction("small");
  table.replica.Lead({"del", "small"});
  table.Defragment();
  for (int i = 0; i < 20'000; i += 100)
    REQUIRE(table.Find({'"' + ManyWords(i, i + 100) + '"'}) == Keys{"large"});

  table.replica.Lead({"hset", "large", "x", ManyWords(0, 10'000) + "red"});
  table.Idle();
  CHECK(table.index.backlog() == 1);  // It waits for further changes.
  table.Idle(60'000);
  CHECK(table.index.backlog() == 0);
  CHECK(table.Find({"w1 red"}) == Keys{"large"});
  CHECK(table.Find({"w10000"}).empty());
  table.replica.Lead({"del", "large"});
  table.replica.Lead({"hset", "next", "x", "blue"});
  CHECK(table.Find({"w1|red"}).empty());
}

TEST_CASE("indexes: an index without memory waits, then stops and holds nothing, and resumes") {
  FixedBudget budget(0);
  Table table("SCHEMA x TEXT");
  table.all().memory.budget = budget;
  SUBCASE("one document") { table.replica.Lead({"hset", "7", "x", ManyWords(0, 9000)}); }
  SUBCASE("many documents") {
    for (int i = 0; i < 2000; ++i)
      table.replica.Lead({"hset", std::to_string(i), "x", ManyWords(i, i + 1)});
  }
  table.Idle();
  CHECK_FALSE(table.index.IsCurrent(table.replica.now_ms));
  CHECK_FALSE(table.index.is_stopped());
  table.Idle(10'000);
  REQUIRE(table.index.is_stopped());
  table.replica.Lead({"hset", "late", "x", "w7"});
  CHECK(table.index.memory_bytes() == 0);
  CHECK(table.index.EstimateNeed() > 100'000);
  budget.bytes_max = 1 << 30;
  table.index.Resume(table.replica.now_ms);
  CHECK(table.Find({"w7"}) == Keys{"7", "late"});
  CHECK(budget.held_bytes == 0);
}

TEST_CASE("indexes: a step that delivers all matches is cut by its bytes") {
  Table table("SCHEMA n NUMERIC");
  for (int i = 0; i < 20; ++i)
    table.replica.Lead({"hset", std::to_string(i), "x", std::string(100'000, 'x')});
  const queries::Selection all = {.query = {"*"}, .count = queries::kAllHits, .loads_all = true};
  CHECK(table.Step(all, {}, 1'000'000).value().total == 3);
  CHECK(table.Hits(all).size() == 20);
}

TEST_CASE("indexes: an index outlasts clients that hold all memory") {
  FixedBudget budget(64 << 20);
  Table table("SCHEMA x TEXT");
  table.Idle();
  table.all().memory.budget = budget;
  budget.held_bytes = budget.bytes_max;
  table.replica.Lead({"hset", "k", "x", ManyWords(0, 9000)});
  table.Idle();
  table.Idle(31'000);
  REQUIRE(table.index.awaits_memory());
  budget.held_bytes = 0;
  CHECK(table.Find({"w8999"}) == Keys{"k"});
}

TEST_CASE("indexes: the matches of a JSON path need memory") {
  FixedBudget budget(0);
  Table table("ON JSON SCHEMA $[*] AS n NUMERIC");
  table.all().memory.budget = budget;
  std::string nulls = "[null";
  for (int i = 0; i < 50'000; ++i) nulls += ",null";
  table.replica.Lead({"json.set", "k", "$", nulls + "]"});
  table.Idle();
  CHECK(table.index.awaits_memory());
  CHECK(table.index.table().failures() == 0);
}

TEST_CASE("indexes: a step tells whether waiting for memory can help") {
  FixedBudget budget(1 << 20);
  Table table("SCHEMA n NUMERIC");
  table.replica.Lead({"hset", "k", "x", std::string(200'000, 'x')});
  table.all().memory.budget = budget;
  const queries::Selection one = {.query = {"*"}, .count = 1, .loads_all = true};
  CHECK(table.Step(one, {}, 1).has_value());
  budget.held_bytes = budget.bytes_max;
  CHECK(table.Step(one, {}, 1).error() == queries::kNoMemoryForStep);
  CHECK(resp::WantedMemoryOf(std::string("-") + queries::kNoMemoryForStep) != 0);
  budget.bytes_max = 0;
  CHECK(table.Step(one, {}, 1).error() == queries::NoMemory().error());
}

TEST_CASE("indexes: a query with INKEYS skips the other documents") {
  Table table("SCHEMA n NUMERIC");
  for (int i = 0; i < 3000; ++i) table.replica.Lead({"hset", std::to_string(i), "n", "1"});
  int steps = 0;
  const queries::Selection two = {.query = {"@n:[1 1]"}, .in_keys = {"2900", "7"}, .count = 9};
  CHECK(table.Hits(two, 1, [&] { ++steps; }).size() == 2);
  CHECK(steps <= 3);
}

}  // namespace
}  // namespace server::index_tests
