#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>

#include "base/random.h"
#include "server/families/search/aggregation/exact_sum.h"
#include "server/families/search/aggregation/pipeline.h"

namespace server::aggregation {
namespace {

constexpr uint64_t kTestSeed = 3107;
using Texts = std::vector<std::string>;
using Hits = std::vector<queries::Hit>;

// Splits at spaces. An underscore between two spaces joins its neighbours with a space.
Texts WordsOf(std::string_view line) {
  Texts words;
  for (bool joins = false; !line.empty();) {
    const std::string_view word = line.substr(0, line.find(' '));
    line.remove_prefix(std::min(line.size(), word.size() + 1));
    if (joins) words.back().append(" ").append(word);
    if (!joins && word != "_") words.emplace_back(word);
    joins = word == "_";
  }
  return words;
}

std::string Repeated(std::string_view text, size_t count) {
  std::string all;
  for (size_t i = 0; i < count; ++i) all += text;
  return all;
}

// The fields are pairs of names and values. Those named `n` and `d` are numbers.
queries::Hit HitOf(std::string key, std::string_view fields, double score = 0) {
  queries::Hit hit{.key = std::move(key), .score = score};
  const Texts words = WordsOf(fields);
  for (size_t i = 0; i < words.size(); i += 2) {
    hit.values.push_back({words[i], words[i + 1], words[i] == "n" || words[i] == "d"});
    if (words[i] == "d") hit.distance = std::stof(words[i + 1]);
  }
  return hit;
}

Hits Fruit() {
  return {HitOf("k1", "t apple n 3 x a,b", 1), HitOf("k2", "t Pear n 10 x b", 4),
          HitOf("k3", "t apple n 5", 2), HitOf("k4", "n 3", 2), HitOf("k5", "t fig")};
}

std::string Shown(const Rows& rows) {
  std::string text = std::to_string(rows.total) + ":";
  for (const Row& row : rows.rows) {
    text += " {";
    for (const Cell& cell : row) {
      text += (&cell == row.data() ? "" : " ") + cell.name + "=" + cell.text;
      if (cell.kind == Cell::Kind::kNull) text += "nil";
      for (const std::string& element : cell.list) text += "<" + element + ">";
    }
    text += "}";
  }
  return text;
}

// A pipeline, and the part of the partitions.
struct Aggregate {
  explicit Aggregate(const Texts& words, bool on_json = false) : pipeline(schema) {
    using Type = queries::FieldType;
    schema.on_json = on_json;
    schema.fields = {{.path = "t", .name = "t", .type = Type::kTag},
                     {.path = "n", .name = "n", .type = Type::kNumeric},
                     {.path = "x", .name = "x", .type = Type::kText, .unnormalized = true}};
    const std::vector<std::string_view> views(words.begin(), words.end());
    for (queries::Words rest = views; !rest.empty() && error.empty();) {
      const Result<size_t> taken = pipeline.TakeClause(rest);
      if (!taken || *taken == 0) error = taken ? "unknown " + std::string(rest[0]) : taken.error();
      rest = rest.subspan(taken.value_or(0));
    }
  }

  bool Succeeds(const Result<void>& result) {
    if (!result) error = result.error();
    return error.empty();
  }

  bool Plan() { return error.empty() && Succeeds(pipeline.Plan(query, selection)); }

  queries::Hit Selected(const queries::Hit& whole) const {
    queries::Hit hit{whole.key, selection.scores ? whole.score : 0, whole.distance};
    if (selection.loads_all) hit.values = whole.values;
    for (const queries::LoadedValue& value : whole.values) {
      for (const queries::Load& load : selection.loads) {
        if (load.source == value.name)
          hit.values.push_back({load.name, value.text, value.is_number});
      }
      if (value.name != selection.sort_by) continue;
      hit.has_sort_value = true;
      if (value.is_number) hit.sort_number = std::stod(value.text);
      if (!value.is_number) hit.sort_text = value.text;
      if (value.name == "t" && value.text == "Pear") hit.sort_text = "pear";
    }
    return hit;
  }

  std::string Reply(const Hits& all) {
    Hits hits;
    for (const queries::Hit& hit : all) hits.push_back(Selected(hit));
    if (selection.count < hits.size()) {
      std::sort(hits.begin(), hits.end(), [&](const queries::Hit& a, const queries::Hit& b) {
        return Precedes(OrderOf(selection, query), a, b);
      });
      hits.resize(selection.count);
    }
    for (queries::Hit& hit : hits) {
      if (!Succeeds(pipeline.Push(std::move(hit)))) return error;
    }
    const Result<Rows> rows = pipeline.Finish(all.size());
    return rows ? Shown(*rows) : rows.error();
  }

  std::string Run(const Hits& hits) { return Plan() ? Reply(hits) : error; }

  queries::Schema schema;
  queries::Query query;
  queries::Selection selection;
  Pipeline pipeline;
  std::string error;
};

std::string ReplyTo(std::string_view line, const Hits& hits = Fruit()) {
  return Aggregate(WordsOf(line)).Run(hits);
}

// Of the first fruit, without its field `x`.
std::string Computed(const std::string& expression) {
  const std::string reply =
      Aggregate({"APPLY", expression, "AS", "r"}).Run({HitOf("k1", "t apple n 3")});
  if (reply.starts_with("ERR")) return reply;
  const size_t begin = reply.find("r=") + 2;
  return reply.substr(begin, reply.size() - begin - 1);
}

bool Mentions(const std::string& reply, std::string_view part) {
  return reply.starts_with("ERR ") && reply.find(part) != std::string::npos;
}

TEST_CASE("aggregation: the clauses give their rows") {
  const std::pair<const char*, const char*> cases[] = {
      {"", "5: {} {} {} {} {}"},
      {"LOAD 6 @__key @t AS kind n @n LIMIT 3 9", "5: {__key=k4 n=3} {__key=k5 kind=fig}"},
      {"LOAD * LIMIT 0 1", "5: {t=apple n=3 x=a,b}"},
      {"LOAD * APPLY @n*2 AS t LIMIT 0 1", "5: {n=3 t=6 x=a,b}"},
      {"LIMIT 0 0", "5:"},
      {"LOAD 1 n LIMIT 4 18446744073709551615", "5: {}"},
      {"ADDSCORES LOAD 1 @__key LIMIT 0 2", "5: {__score=4 __key=k2} {__score=2 __key=k3}"},
      {"SORTBY 1 @n", "5: {n=3} {n=3} {n=5} {n=10} {}"},
      {"sortby 2 @n desc", "5: {n=10} {n=5} {n=3} {n=3} {}"},
      {"SORTBY 2 @t DESC", "5: {t=Pear} {t=fig} {t=apple} {t=apple} {}"},
      {"SORTBY 4 @t ASC @n DESC MAX 2", "5: {t=apple n=5} {t=apple n=3}"},
      {"SORTBY 1 @n MAX 3 LIMIT 2 5", "5: {n=5}"},
      {"LIMIT 0 1 SORTBY 2 @n DESC", "5: {n=10}"},
      {"SORTBY 2 @n DESC MAX 2 SORTBY 1 @n", "5: {n=5} {n=10}"},
      {"SORTBY 2 @n DESC FILTER @n<10 LIMIT 0 1", "3: {n=5}"},
      {"FILTER @n>3 APPLY @n+1", "2: {n=10 @n+1=11} {n=5 @n+1=6}"},
      {"FILTER !exists(@n) APPLY @n+1 AS m", "1: {m=nil}"},
      {"APPLY -@n AS n SORTBY 1 @n MAX 1", "5: {n=-10}"},
      {"GROUPBY 1 @t REDUCE COUNT 0 AS c", "4: {t=Pear c=1} {t=apple c=2} {t=fig c=1} {t=nil c=1}"},
      {"GROUPBY 2 @t @n LIMIT 1 2", "5: {t=apple n=3} {t=apple n=5}"},
      {"GROUPBY 0 REDUCE COUNT 0 REDUCE SUM 1 @n",
       "1: {__generated_aliascount=5 __generated_aliassumn=21}"},
      {"GROUPBY 0 REDUCE MIN 1 n AS a REDUCE MAX 1 n AS b REDUCE AVG 1 n AS c REDUCE STDDEV 1 n AS "
       "d",
       "1: {a=3 b=10 c=5.25 d=3.3040379336}"},
      {"GROUPBY 0 REDUCE COUNT_DISTINCT 1 t AS a REDUCE TOLIST 1 n AS b", "1: {a=3 b=<3><5><10>}"},
      {"GROUPBY 0 REDUCE FIRST_VALUE 4 @t BY @n DESC",
       "1: {__generated_aliasfirst_valuet,by,n,desc=Pear}"},
      {"SORTBY 2 @n DESC GROUPBY 0 REDUCE FIRST_VALUE 1 @__key AS k", "1: {k=k2}"},
      {"GROUPBY 1 @t REDUCE COUNT 0 AS c GROUPBY 1 @c REDUCE COUNT 0 AS g",
       "2: {c=1 g=3} {c=2 g=1}"},
      {"APPLY split(@x) AS p GROUPBY 1 @p REDUCE COUNT 0 AS c",
       "3: {p=a c=1} {p=b c=2} {p=nil c=3}"},
      {"GROUPBY 0 REDUCE QUANTILE 2 n 0 AS a REDUCE QUANTILE 2 n 1 AS b", "1: {a=3 b=10}"},
      {"GROUPBY 0 REDUCE QUANTILE 2 n 0.75 AS a REDUCE QUANTILE 2 t 1 AS b", "1: {a=5 b=nan}"},
      {"GROUPBY 0 REDUCE RANDOM_SAMPLE 2 n 9 AS a", "1: {a=<3><10><5><3>}"},
      {"GROUPBY 0 REDUCE RANDOM_SAMPLE 2 n 0 AS a", "1: {a=}"},
      {"FILTER 0 GROUPBY 0 REDUCE COUNT 0", "0:"},
      {"LOAD 1 t WITHCURSOR", "unknown WITHCURSOR"},
  };
  for (const auto& each : cases) {
    CAPTURE(each.first);
    CHECK(ReplyTo(each.first) == each.second);
  }
  CHECK(ReplyTo("LOAD 1 n", {HitOf("k", "n 9007199254740993")}) == "1: {n=9007199254740993}");
  CHECK(ReplyTo("GROUPBY 1 @n", {HitOf("a", "n 1.0"), HitOf("b", "n 1")}) == "1: {n=1}");
  CHECK(ReplyTo("LOAD * FILTER @y>1", {HitOf("a", "y 1"), HitOf("b", "y 2")}) == "1: {y=2}");
}

TEST_CASE("aggregation: RedisVL's router and hybrid query") {
  const Hits hits = {HitOf("a", "t tech d 0.25", 1), HitOf("b", "t tech d 0.5", 8),
                     HitOf("c", "t sport d 0.5")};
  Aggregate router(
      WordsOf("GROUPBY 1 @t REDUCE AVG 1 d AS distance SORTBY 1 @distance MAX 1 FILTER "
              "(@t _ == _ 'tech' _ && _ @distance<0.5)||(@t=='sport'&&@distance<0.9)"));
  router.query.filter = {.type = queries::Condition::Type::kSphere, .distance_name = "d"};
  CHECK(router.Run(hits) == "1: {t=tech distance=0.375}");

  Aggregate hybrid(
      WordsOf("ADDSCORES LOAD 1 t APPLY (2-@d)/2 AS v APPLY @__score AS s APPLY "
              "0.30000000000000004*@s+0.7*@v AS h SORTBY 2 @h DESC MAX 1"));
  hybrid.query.nearest = {.count = 10, .distance_name = "d"};
  CHECK(hybrid.Run(hits) == "3: {d=0.5 __score=8 t=tech v=0.75 s=8 h=2.925}");

  Aggregate nearest(WordsOf("LIMIT 0 2"));
  nearest.query.nearest = hybrid.query.nearest;
  CHECK(nearest.Run({HitOf("a", "d 2"), HitOf("b", "d 3"), HitOf("c", "d 1")}) == "3: {d=1} {d=2}");
}

TEST_CASE("aggregation: the partitions sort and cut where that gives the same rows") {
  for (const std::string clauses : {"SORTBY 2 @n DESC MAX 3", "SORTBY 1 @t LIMIT 1 2",
                                    "APPLY 1 AS y SORTBY 2 @t DESC MAX 3", "ADDSCORES LIMIT 2 1"}) {
    CAPTURE(clauses);
    Aggregate delegated(WordsOf("LOAD 1 @__key " + clauses));
    Aggregate filtered(WordsOf("LOAD 1 @__key FILTER 1 " + clauses));
    CHECK(delegated.Run(Fruit()) == filtered.Run(Fruit()));
    CHECK(delegated.selection.count == 3);
    CHECK(filtered.selection.count == queries::kAllHits);
  }
}

TEST_CASE("aggregation: expressions give their values") {
  const std::pair<const char*, const char*> cases[] = {
      {"1 + 2 * 3 - 4 / 8", "6.5"},
      {"10 - 3 - 2", "5"},
      {"2 ^ 3 ^ 2", "512"},
      {"-2^2", "-4"},
      {"2^-1 * 4", "2"},
      {"7 % 4", "3"},
      {"1/3", "0.333333333333"},
      {"1e18", "1000000000000000000"},
      {"1e30", "1e+30"},
      {"-1/0", "-inf"},
      {"0/0", "nan"},
      {"'2' * +.5", "1"},
      {"@x + 1", "nil"},
      {"1 || 0 && 0", "1"},
      {"0 && @t + 1", "0"},
      {"'a' || @t + 1", "1"},
      {"!0 + 1", "2"},
      {"@n >= 3 && @n <= 3 && @n != 4", "1"},
      {"@n == '3.0'", "1"},
      {"'10' < '9'", "1"},
      {"@x < 1 || @x > 1 || @x == ''", "0"},
      {"@x != 'a' && @x == NULL", "1"},
      {"@n < inf", "1"},
      {"exists(@t) + exists(@x)", "1"},
      {"floor(-1.5) + CEIL(1.5) + abs(-3)", "3"},
      {"sqrt(9) + log2(8) + log(exp(1))", "7"},
      {"upper('aé\xff')", "AÉ\xff"},
      {"lower('AÉ')", "aé"},
      {"strlen(1.5)", "3"},
      {"startswith(@t, \"ap\")", "1"},
      {"contains('aaaba', 'aa')", "1"},
      {"contains(@t, 'p')", "2"},
      {"substr(@t, 1, 3)", "ppl"},
      {"substr(@t, -2, -1)", "le"},
      {"substr(@t, 9, inf)", ""},
      {"substr(@t, -inf, -inf)", ""},
      {"format('%s%% %s %s', @n, @t, @x)", "3% apple (null)"},
      {"split(' a, b,,c ')", "<a><b><c>"},
      {"split('a;-b', ';', '-')", "<a><b>"},
      {"to_str(10) < to_str(9)", "1"},
      {"to_number('1e2')", "100"},
      {"timefmt(1709210096.9)", "2024-02-29T12:34:56Z"},
      {"timefmt(minute(1709210096), '%T %s %%s')", "12:34:00 1709210040 %s"},
      {"timefmt(month(1709210096))", "2024-02-01T00:00:00Z"},
      {"timefmt(0, '%999999999Y')", "nil"},
      {"day(-1) + hour(3601)", "-82800"},
      {"dayofweek(0) + dayofyear(0) + monthofyear(0)", "4"},
      {"dayofmonth('1709210096')", "29"},
      {"exists(year(1e300)) || exists(day(0/0)) || exists(hour(@t))", "0"},
      {"parsetime('2024-02-29 14:34:56 +0200', '%F %T %z')", "1709210096"},
      {"parsetime('1971', '%Y')", "31536000"},
      {"parsetime(@t, '%Y')", "nil"},
      {"geodistance(0, 0, 0, 1)", "111226.3"},
      {"geodistance('0, 0', '1 0')", "111226.3"},
      {"exists(geodistance(@x, 0, 0)) || exists(geodistance('0,91', 0, 0))", "0"},
      {"exists(geodistance(1, 2)) || exists(geodistance('0,0', '0,0', 1))", "0"},
      {"'it\\'s'", "it's"},
  };
  for (const auto& each : cases) {
    CAPTURE(each.first);
    CHECK(Computed(each.first) == each.second);
  }
}

TEST_CASE("aggregation: what is wrong or unsupported is refused by name") {
  const std::pair<const char*, const char*> cases[] = {
      {"LOAD", "LOAD"},
      {"LOAD 2 a", "missing"},
      {"LOAD 2 a AS", "missing"},
      {"LOAD 1 @", "no name"},
      {"LOAD 4 a b AS a", "`a` specified more"},
      {"GROUPBY 0 LOAD *", "cannot follow"},
      {"LIMIT 0 -1", "`-1`"},
      {"SORTBY 1 @n MAX", "SORTBY"},
      {"SORTBY 1 @y", "`y` not loaded"},
      {"GROUPBY 1 @t SORTBY 1 @n", "`n` not loaded"},
      {"APPLY @__score AS s", "`__score`"},
      {"GROUPBY 0 REDUCE HLL 1 @n", "`HLL` is not supported"},
      {"GROUPBY 0 REDUCE QUANTILE 2 @n 1.5", "from 0 to 1"},
      {"GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @n 1001", "1000 values"},
      {"GROUPBY 0 REDUCE COUNT 1 @n", "too many"},
      {"GROUPBY 0 REDUCE SUM 0", "missing"},
      {"APPLY matched_terms() AS y", "`matched_terms` is not supported"},
      {"FILTER @n>$p", "parameters"},
      {"FILTER abs(1,2)", "number of arguments"},
      {"FILTER (1", "Syntax error"},
      {"FILTER 'a", "Syntax error"},
      {"FILTER 1=1", "offset 1"},
      {"FILTER n", "Syntax error"},
      {"FILTER @t+1", "`apple` to a number"},
      {"FILTER format('%d',1)", "format"},
      {"FILTER format('%')", "format"},
      {"FILTER strlen(split('a'))", "list"},
  };
  for (const auto& each : cases) {
    const std::string reply = ReplyTo(each.first);
    CAPTURE(each.first);
    CAPTURE(reply);
    CHECK(Mentions(reply, each.second));
  }
  CHECK(Aggregate(WordsOf("LOAD 3 $.a[0] AS a"), /*on_json=*/true).Plan());
  CHECK_FALSE(Aggregate(WordsOf("LOAD 1 $.a["), /*on_json=*/true).Plan());
}

TEST_CASE("aggregation: clauses and expressions beyond a limit are refused") {
  CHECK(Computed(Repeated("(", kMaxExpressionDepth) + "1" + Repeated(")", kMaxExpressionDepth)) ==
        "1");
  for (const char* opening : {"(", "-", "!", "abs(", "2^"})
    CHECK(Mentions(Computed(Repeated(opening, 5000) + "1"), "levels"));
  CHECK(Computed(Repeated("1+", 10'000) + "1") == "10001");
  CHECK(Mentions(Computed(Repeated("1+", kMaxExpressionBytes) + "1"), "bytes in an argument"));
  CHECK(Mentions(ReplyTo(Repeated("FILTER 1 ", kMaxClauses + 1)), "clauses"));
  CHECK(Mentions(ReplyTo("GROUPBY 0" + Repeated(" REDUCE COUNT 0", 300)), "properties"));
  CHECK(
      Mentions(ReplyTo(Repeated("APPLY format('%s%s',@t,@t) AS t ", 30)), "result of a function"));
  const Hits long_list = {HitOf("k", "x " + Repeated("a,", 1000))};
  CHECK(
      Mentions(ReplyTo("APPLY split(@x) AS p APPLY @p AS q GROUPBY 2 @p @q", long_list), "steps"));
}

TEST_CASE("aggregation: it holds only its results, and no more than the limits") {
  Aggregate all({});
  Aggregate best(WordsOf("FILTER 1 LIMIT 0 1"));
  REQUIRE((all.Plan() && best.Plan()));
  size_t held = 0;
  for (size_t i = 0; i <= kMaxHeldRows; ++i) {
    held += all.Succeeds(all.pipeline.Push({.key = std::to_string(i)}));
    best.Succeeds(best.pipeline.Push({"k", static_cast<double>(i)}));
  }
  CHECK(held == kMaxHeldRows);
  CHECK(Mentions(all.error, "rows in memory"));
  CHECK(best.Reply({}) == "100001: {}");
  all.pipeline.Restart();
  all.error.clear();
  CHECK(all.Reply({HitOf("k", "")}) == "1: {}");

  for (const char* clauses : {"LOAD 1 x", "GROUPBY 1 @x", "GROUPBY 0 REDUCE TOLIST 1 @x"}) {
    Aggregate large(WordsOf(clauses));
    REQUIRE(large.Plan());
    for (size_t i = 0; i < kMaxHeldBytes >> 20 && large.error.empty(); ++i) {
      const std::string text = std::to_string(i) + std::string(1 << 20, 'x');
      large.Succeeds(large.pipeline.Push({.key = "k", .values = {{"x", text}}}));
    }
    CHECK(Mentions(large.error, "bytes in memory"));
  }

  const std::string costly = Repeated(" FILTER strlen(@x)", 60);
  const Hits hits(5, HitOf("k", "x " + std::string(1 << 20, 'x')));
  CHECK(Mentions(ReplyTo("LOAD 1 x LIMIT 0 9" + costly, hits), "8000000 steps"));
}

TEST_CASE("aggregation: merged runs give the same rows as one tree") {
  uint64_t random = kTestSeed;
  Hits hits;
  for (int i = 0; i < 3000; ++i)
    hits.push_back(
        HitOf(std::to_string(i), "t a n " + std::to_string(base::NextRandom(random) % 99)));
  const std::string sort = "LOAD * APPLY split(@__key,'1') AS p SORTBY 2 @n DESC LIMIT 7 ";
  const std::string merged = ReplyTo(sort + "1000000", hits);
  CHECK(merged.starts_with("3000: {"));
  CHECK((merged == ReplyTo(sort + "3000", hits)));
}

TEST_CASE("aggregation: a sample takes each row equally often") {
  const Reducer reducer{.type = Reducer::Type::kRandomSample, .argument = 2, .random = kTestSeed};
  Budget budget;
  int counts[5] = {};
  for (int round = 0; round < 1000; ++round) {
    const auto sample = Accumulator::For(reducer);
    for (int i = 0; i < 5; ++i) sample->Add({.values = {Value::Number(i)}}, budget);
    for (const std::string& taken : sample->Take(budget).list) ++counts[std::stoi(taken)];
  }
  for (const int count : counts) CHECK(std::abs(count - 400) < 60);
}

TEST_CASE("aggregation: sums are exact") {
  CHECK(ReplyTo("GROUPBY 0 REDUCE SUM 1 n AS s",
                {HitOf("a", "n 1e308"), HitOf("b", "n 1e308"), HitOf("c", "n 1"),
                 HitOf("d", "n -1e308"), HitOf("e", "n -1e308")}) == "1: {s=1}");
  CHECK(ReplyTo("GROUPBY 0 REDUCE STDDEV 1 n AS s",
                {HitOf("a", "n 1798421091000001"), HitOf("b", "n 1798421091000002"),
                 HitOf("c", "n 1798421091000003")}) == "1: {s=1}");
  CHECK(ReplyTo("GROUPBY 0 REDUCE SUM 1 n AS s REDUCE STDDEV 1 n AS d",
                {HitOf("a", "n inf"), HitOf("b", "n 1")}) == "1: {s=inf d=nan}");

  CAPTURE(kTestSeed);
  uint64_t random = kTestSeed;
  for (int round = 0; round < 5000; ++round) {
    long double terms[6];  // Powers of two make ties frequent.
    for (long double& term : terms) {
      const uint64_t bits = base::NextRandom(random);
      term = std::ldexp(bits % 2 == 0 ? 1.0L : -1.0L, static_cast<int>((bits >> 8) % 13 * 16));
    }
    ExactSum forward;
    ExactSum backward;
    for (size_t i = 0; i < 6; ++i) {
      forward.Add(terms[i]);
      backward.Add(terms[5 - i]);
    }
    REQUIRE(forward.Rounded() == backward.Rounded());
  }
}

std::string OneOf(uint64_t& random, std::string_view line) {
  const Texts words = WordsOf(line);
  return words[base::NextRandom(random) % words.size()];
}

// Replaces each `#` of a random pattern with a further expression.
std::string RandomExpression(uint64_t& random, int depth) {
  if (depth == 0) return OneOf(random, "@n @n @t @x 0 1 -2.5 1e300 inf null '' '7' 'a,b' '%s'");
  std::string text;
  for (const char c : OneOf(random,
                            "#+# #-# #*# #/# #%# #^# -# !# (#) #<# #==# #&&# #||# exists(#) log(#) "
                            "timefmt(#,#) parsetime(#,#) month(#) geodistance(#,#,#) "
                            "upper(#) lower(#) substr(#,#,#) format(#,#) split(#,#) contains(#,#)"))
    text += c == '#' ? RandomExpression(random, depth - 1) : std::string(1, c);
  return text;
}

TEST_CASE("aggregation: random and damaged expressions give a value or an error of one line") {
  CAPTURE(kTestSeed);
  uint64_t random = kTestSeed;
  int values = 0;
  for (int round = 0; round < 4000; ++round) {
    std::string text = RandomExpression(random, round % 4);
    if (round % 3 == 0)
      text[base::NextRandom(random) % text.size()] = static_cast<char>(random >> 9);
    if (round % 7 == 0) text.resize(base::NextRandom(random) % text.size());
    CAPTURE(text);
    const std::string reply = Aggregate({"APPLY", text, "AS", "r"}).Run({Fruit()[0]});
    values += reply.starts_with("1: {");
    REQUIRE((reply.starts_with("1: {") ||
             (reply.starts_with("ERR ") && reply.find_first_of("\r\n") == std::string::npos)));
  }
  CHECK(values > 1000);
}

TEST_CASE("aggregation: random pipelines do not depend on the order of the hits") {
  CAPTURE(kTestSeed);
  uint64_t random = kTestSeed;
  const char* const clauses[] = {"LIMIT 1 7",
                                 "SORTBY 1 @n",
                                 "SORTBY 2 @t DESC MAX 5",
                                 "SORTBY 3 @n DESC @t MAX 9",
                                 "FILTER @n>0",
                                 "APPLY sqrt(@n) AS n",
                                 "APPLY -@n AS n",
                                 "GROUPBY 1 @t REDUCE SUM 1 n AS n",
                                 "GROUPBY 1 @t REDUCE STDDEV 1 n AS n",
                                 "GROUPBY 1 @t REDUCE QUANTILE 2 n 0.4 AS n",
                                 "GROUPBY 1 @n REDUCE FIRST_VALUE 1 t AS t",
                                 "GROUPBY 1 @n REDUCE TOLIST 1 t AS t",
                                 "GROUPBY 0 REDUCE MAX 1 n AS n REDUCE FIRST_VALUE 3 t BY n AS t"};
  for (int round = 0; round < 400; ++round) {
    std::string line = round % 2 == 0 ? "LOAD 1 @__key" : "ADDSCORES LOAD 1 @__key";
    for (int i = 0; i <= round % 4; ++i)
      line.append(" ").append(clauses[base::NextRandom(random) % std::size(clauses)]);
    Hits hits;
    for (int i = 0; i < 16; ++i) {
      std::string fields = "n " + OneOf(random, "0 -0 1 1.0 0.1 -3 1e20 -1e20");
      if (i % 5 != 0) fields += " t " + OneOf(random, "apple Pear pear fig");
      hits.push_back(HitOf(std::to_string(i), fields, i % 3));
    }
    CAPTURE(line);
    Aggregate aggregate(WordsOf(line));
    const std::string first = aggregate.Run(hits);
    REQUIRE_FALSE(first.starts_with("ERR"));
    REQUIRE(aggregate.pipeline.Push(aggregate.Selected(hits[0])).has_value());
    Pipeline moved = std::move(aggregate.pipeline);
    moved.Restart();
    aggregate.pipeline = std::move(moved);
    for (size_t i = 1; i < hits.size(); ++i) std::swap(hits[i], hits[base::NextRandom(random) % i]);
    REQUIRE(aggregate.Reply(hits) == first);
  }
}

}  // namespace
}  // namespace server::aggregation
