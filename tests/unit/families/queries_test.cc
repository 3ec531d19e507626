#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>
#include <initializer_list>
#include <map>
#include <numeric>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "resp/double_text.h"
#include "server/families/search/queries/description.h"
#include "server/families/search/queries/limits.h"
#include "server/families/search/queries/pattern.h"
#include "server/families/search/queries/query.h"
#include "server/families/search/queries/query_memory.h"
#include "server/families/search/queries/words.h"
#include "tests/unit/fixed_budget.h"

namespace server::queries {
namespace {

using Cases = std::initializer_list<std::pair<std::string, std::string>>;

constexpr std::string_view kEveryField =
    "SCHEMA x TEXT y TEXT INDEXEMPTY t TAG c TAG CASESENSITIVE INDEXEMPTY INDEXMISSING n NUMERIC "
    "a.b NUMERIC g GEO hidden TEXT NOINDEX "
    "v VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE EF_RUNTIME 20";

Result<Schema> Define(std::string_view line) {
  std::vector<std::string_view> words;
  while (!line.empty()) {
    words.push_back(line.substr(0, line.find(' ')));
    line.remove_prefix(std::min(line.size(), words.back().size() + 1));
  }
  return ParseSchema(words);
}

template <typename T>
std::string BytesOf(std::initializer_list<T> components) {
  return {reinterpret_cast<const char*>(components.begin()), components.size() * sizeof(T)};
}

std::string Repeated(std::string_view text, size_t count) {
  std::string all;
  for (size_t i = 0; i < count; ++i) all += text;
  return all;
}

std::string Shown(double number) { return std::string(resp::DoubleText(number).view()); }

// A word that also matches by its stem ends with `+`.
std::string Shown(const Schema& schema, const Condition& condition) {
  using Type = Condition::Type;
  constexpr std::string_view kNames[] = {"*", "none",   "and", "or",     "not",    "maybe",  "tags",
                                         "",  "phrase", "",    "circle", "sphere", "missing"};
  std::string inner;
  const auto add = [&](const std::string& part) { inner += (inner.empty() ? "" : " ") + part; };
  for (const Condition& child : condition.children) add(Shown(schema, child));
  for (const uint32_t field : condition.fields) add("@" + schema.fields.at(field).name);
  for (const Term& term : condition.terms) {
    const bool leads = term.match == Term::Match::kSuffix || term.match == Term::Match::kInfix;
    const bool trails = term.match == Term::Match::kPrefix || term.match == Term::Match::kInfix;
    add((leads ? "*'" : "'") + term.text + (trails ? "'*" : "'") + (condition.stems ? "+" : ""));
  }
  if (condition.type == Type::kNumbers) add(Shown(condition.min) + " " + Shown(condition.max));
  if (condition.type == Type::kCircle) {
    add(Shown(condition.longitude) + " " + Shown(condition.latitude));
  }
  if (condition.type == Type::kCircle || condition.type == Type::kSphere) {
    add(Shown(condition.radius));
  }
  if (!condition.distance_name.empty()) add(condition.distance_name);
  return std::string(kNames[static_cast<size_t>(condition.type)]) +
         (inner.empty() ? "" : "(" + inner + ")") +
         (condition.weight == 1 ? "" : "^" + Shown(condition.weight));
}

std::string Shown(const Schema& schema, const QueryText& text) {
  const Result<Query> query = ParseQuery(schema, text);
  if (!query) return query.error();
  if (!query->nearest) return Shown(schema, query->filter);
  const Nearest& nearest = *query->nearest;
  return Shown(schema, query->filter) + " knn " + std::to_string(nearest.count) + " ef " +
         std::to_string(nearest.breadth) + (nearest.exact ? " exact " : " ") +
         nearest.distance_name;
}

std::string Parsed(const std::string& text, uint32_t dialect = 2) {
  return Shown(Define(kEveryField).value(), {.text = text,
                                             .parameters = {{"v", BytesOf({1.0F, 2.0F})},
                                                            {"huge", BytesOf({3e38F, 3e38F})},
                                                            {"k", "3"},
                                                            {"open", "(3"},
                                                            {"w", "A|b"},
                                                            {"empty", ""}},
                                             .dialect = dialect});
}

void CheckInEveryDialect(Cases cases) {
  for (const auto& each : cases) {
    for (uint32_t dialect = 1; dialect <= 4; ++dialect) {
      CAPTURE(each.first);
      CAPTURE(dialect);
      CHECK(Parsed(each.first, dialect) == each.second);
    }
  }
}

void CheckError(const std::string& error, const std::string& part) {
  CAPTURE(error);
  CAPTURE(part);
  CHECK((error.starts_with("ERR ") || error.starts_with("Syntax error at offset ")));
  CHECK(error.find(part) != std::string::npos);
  CHECK(error.size() < 300);
}

void CheckRefused(Cases cases) {
  for (const auto& each : cases) {
    CAPTURE(each.first.substr(0, 100));
    for (const uint32_t dialect : {1U, 2U}) CheckError(Parsed(each.first, dialect), each.second);
  }
}

// The scalars of a reply, and its headers of arrays and maps, separated by spaces.
std::string Described(std::string_view definition, const IndexFigures& figures, int version) {
  std::string wire;
  resp::Writer writer(wire, version);
  DescribeIndex("i", Define(definition).value(), figures, writer);
  std::string flat;
  for (size_t at = 0; at < wire.size(); at = wire.find("\r\n", at) + 2) {
    if (wire[at] == '$') at = wire.find("\r\n", at) + 2;
    flat += wire.substr(at, wire.find("\r\n", at) - at) + " ";
  }
  return flat;
}

TEST_CASE("queries: a query that is refused memory waits without holding any") {
  FixedBudget budget(12 << 20);
  QueryMemory first(budget);
  QueryMemory second(budget);
  CHECK(first.Hold(QueryMemory::kHits, 8 << 20).has_value());
  CHECK(second.Hold(QueryMemory::kHits, 1 << 20).has_value());
  CHECK_FALSE(second.Hold(QueryMemory::kReply, 2 << 20).has_value());
  CHECK(second.Restart() == base::Grant::kLater);
  first.Release();
  CHECK(budget.held_bytes == 0);
  CHECK(second.Restart() == base::Grant::kYes);
  CHECK_FALSE(second.Hold(QueryMemory::kRows, 20 << 20).has_value());
  CHECK(second.Restart() == base::Grant::kNever);
}

TEST_CASE("words: text is split at punctuation and folded") {
  for (const auto& each : Cases{{"Hello, wor_ld!\n3.14", "hello/wor_ld/3/14/"},
                                {"a-b/c|d'e`f?g", "a/b/c/d/e/f/g/"},
                                {R"(a\-B\ c d\\ e\)", R"(a-b c/d\/e/)"},
                                {"ÄÖÜ Ⱥ ПРИВЕТ", "äöü/ⱥ/привет/"},
                                {"A\xff\xc3 \xe2\x82", "a\xff\xc3/\xe2\x82/"},
                                {" .. ", ""}}) {
    std::string words;
    SplitWords(each.first, [&](std::string_view word) { words += std::string(word) + "/"; });
    CHECK(words == each.second);
  }
  CHECK(FoldCase("A-É\xff") == "a-é\xff");
}

TEST_CASE("words: a stemmer knows its language and leaves very long words alone") {
  CHECK(Stemmer::Knows("german"));
  CHECK(!Stemmer::Knows("chinese"));
  Stemmer english("english");
  CHECK(std::string(english.Stem("running")) == "run");
  CHECK(english.Stem("").empty());
  CHECK(std::string(english.Stem(Repeated("running", 99))) == Repeated("running", 99));
}

TEST_CASE("schema: defaults are those of Redis") {
  const Schema hash = Define("schema t tag weight numeric").value();
  CHECK(hash.Covers("anything"));
  CHECK(hash.fields.at(0).separator == ',');
  CHECK(hash.fields.at(1).name == "weight");
  CHECK(hash.stop_words.size() == 33);
  for (const std::string& word : hash.stop_words) CHECK(hash.IsStopWord(word));

  const Schema json =
      Define("ON JSON PREFIX 2 a: b STOPWORDS 2 Z É SCHEMA $.t[*] AS t TAG").value();
  CHECK((json.Covers("a:1") && json.Covers("b") && !json.Covers("a")));
  CHECK((json.IsStopWord("z") && json.IsStopWord("é") && !json.IsStopWord("the")));
  CHECK(json.Find("t")->separator == 0);
  CHECK(json.Find("t")->json_path.segments.size() == 2);
  CHECK(json.Find("$.t[*]") == nullptr);
}

TEST_CASE("schema: options that only tune Redis are accepted") {
  const Schema schema =
      Define(
          "MAXTEXTFIELDS NOHL TEMPORARY 60 SKIPINITIALSCAN LANGUAGE German SCORE 0.5 SCHEMA "
          "x TEXT WITHSUFFIXTRIE v VECTOR HNSW 16 TYPE bfloat16 DIM 32768 DISTANCE_METRIC ip M 2 "
          "EF_CONSTRUCTION 50 EPSILON 0.01 INITIAL_CAP 10 BLOCK_SIZE 10 INDEXMISSING")
          .value();
  CHECK((schema.temporary_s == 60 && schema.initial_scan_skips == std::vector<size_t>{4} &&
         schema.score == 0.5));
  CHECK(schema.language == "german");
  const VectorOptions& vector = schema.Find("v")->vector;
  CHECK((vector.component == Component::kBFloat16 && vector.dimensions == 32768));
  CHECK(vector.metric == vectors::Metric::kInnerProduct);
  CHECK((vector.degree == 4 && vector.build_breadth == 50 && schema.Find("v")->index_missing));
}

TEST_CASE("schema: what is wrong or not supported is refused by name") {
  const std::string flat = "SCHEMA v VECTOR FLAT 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 ";
  const std::string graph = "SCHEMA v VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 ";
  std::string wide = "SCHEMA";
  for (size_t i = 0; i <= kFieldsMax; ++i) wide += " f" + std::to_string(i) + " TAG";
  for (const auto& each :
       Cases{{"", "Fields arguments are missing"},
             {"SCHEMA", "Fields arguments are missing"},
             {"SCHEMA t", "does not have a type"},
             {"SCHEMA t TAG u AS t TEXT", "Duplicate field"},
             {"SCHEMA t TAG SEPARATOR ab", "single character"},
             {"SCHEMA x TEXT WEIGHT nan", "WEIGHT"},
             {"SCHEMA x TEXT PHONETIC dm:en", "PHONETIC is not supported"},
             {"SCHEMA s GEOSHAPE", "`GEOSHAPE` is not supported"},
             {"SCHEMA v VECTOR IVF 0", "`IVF` is not supported"},
             {"SCHEMA v VECTOR FLAT 4 TYPE FLOAT32 DIM 2", "needs DISTANCE_METRIC"},
             {"SCHEMA v VECTOR FLAT 3 TYPE FLOAT32 DIM", "even"},
             {flat + "TYPE INT32", "`INT32` is not supported"},
             {flat + "DIM 32769", "from 1 to 32768"},
             {flat + "M 16", "`M` is not supported"},
             {flat + "BLOCK_SIZE x", "BLOCK_SIZE"},
             {graph + "M 257", "from 1 to 256"},
             {graph + "EF_RUNTIME 0", "EF_RUNTIME"},
             {graph + "EPSILON -1", "EPSILON"},
             {"ON LIST SCHEMA t TAG", "`LIST` is not supported"},
             {"ON JSON SCHEMA $[ AS t TAG", "JSON Path error"},
             {"SYNONYMS g 1 " + Repeated("x", 129) + " SCHEMA t TAG", "1 to 128 bytes"},
             {"PAYLOAD_FIELD s SCHEMA t TAG", "PAYLOAD_FIELD is not supported"},
             {"NOFREQS SCHEMA t TAG", "NOFREQS is not supported"},
             {"LANGUAGE chinese SCHEMA t TAG", "`chinese` is not supported"},
             {"SCORE 2 SCHEMA t TAG", "SCORE"},
             {"PREFIX 3 a", "missing"},
             {"PREFIX 99999999999 a", "from 0 to 1024"},
             {"t TAG", "Unknown argument `t`"},
             {wide, "Too many fields"},
             {Repeated("NOHL ", kSchemaBytesMax), "Too many bytes"}}) {
    const Result<Schema> schema = Define(each.first);
    CheckError(schema ? "accepted" : schema.error(), each.second);
  }
}

TEST_CASE("schema: a vector of each type becomes finite floats") {
  const auto decode = [](Component component, const std::string& bytes) {
    return DecodeVector({.component = component, .dimensions = 2}, bytes)
        .value_or(std::vector<float>{});
  };
  CHECK(decode(Component::kFloat32, BytesOf({1.5F, -2.0F})) == std::vector{1.5F, -2.0F});
  CHECK(decode(Component::kFloat64, BytesOf({1.5, -2.0})) == std::vector{1.5F, -2.0F});
  CHECK(decode(Component::kFloat16, BytesOf<uint16_t>({0x7bff, 0x8001})) ==
        std::vector{65504.0F, -0x1p-24F});
  CHECK(decode(Component::kBFloat16, BytesOf<uint16_t>({0x3fc0, 0xc000})) ==
        std::vector{1.5F, -2.0F});
  CHECK(decode(Component::kFloat32, BytesOf({1.0F})).empty());
  CHECK(decode(Component::kFloat32, BytesOf({1.0F, NAN})).empty());
  CHECK(decode(Component::kFloat64, BytesOf({1.0, 1e39})).empty());
  CHECK(decode(Component::kFloat16, BytesOf<uint16_t>({0, 0x7c00})).empty());
}

TEST_CASE("query: tags") {
  CheckInEveryDialect({
      {R"(@t:{A\-b | New   York |to\ be})", "tags(@t 'a-b' 'new york' 'to be')"},
      {R"(@c:{"A|b}\"" | $w | "" | $empty})", R"(tags(@c 'A|b}"' 'A|b' '' ''))"},
      {R"(@t:{a*|*b|*c*|d\*|$k*})", "tags(@t 'a'* *'b' *'c'* 'd*' '3'*)"},
      {R"(@t:{c:\dir\\x})", R"(tags(@t 'c:\dir\x'))"},
      {"@t:({a}|{b})", "or(tags(@t 'a') tags(@t 'b'))"},
      {"ismissing(@c) -ISMISSING (@c)", "and(missing(@c) not(missing(@c)))"},
  });
}

TEST_CASE("query: numbers and circles") {
  CheckInEveryDialect({
      {"@n:[-inf +inf]", "(@n -inf inf)"},
      {"@a.b:[(1 (2]", "(@a.b 1.0000000000000002 1.9999999999999998)"},
      {"@n:[-$k $open]", "(@n -3 2.9999999999999996)"},
      {"@n:[1e3]", "(@n 1000 1000)"},
      {"@n:[2, 1]", "none"},
      {"@n:[(inf inf]", "none"},
      {"@n>1 @n <= $k", "and((@n 1.0000000000000002 inf) (@n -inf 3))"},
      {"(@n==-5)|@n!=5", "or((@n -5 -5) not((@n 5 5)))"},
      {"@g:[-9.5 38 $k KM]", "circle(@g -9.5 38 3000)"},
      {"@g:[1 2 1 mi] @g:[1 2 1 ft]", "and(circle(@g 1 2 1609.34) circle(@g 1 2 0.3048))"},
  });
}

TEST_CASE("query: words and phrases") {
  CheckInEveryDialect({
      {"Apples", "(@x @y 'apples'+)"},
      {R"(@y|x|y:a\-B)", "(@x @y 'a-b'+)"},
      {"@x:(ap* *le *pl* the*)", "and((@x 'ap'*) (@x *'le') (@x *'pl'*) (@x 'the'*))"},
      {"@x:(users.alice don't)", "and((@x 'users'+) (@x 'alice'+) (@x 'don'+) (@x 't'+))"},
      {R"(@x:"Lord of the Rings")", "phrase(@x 'lord' 'rings')"},
      {R"(@x:("the apples"))", "(@x 'apples')"},
      {R"("")", "(@y '')"},
      {"@x:$w", "(@x 'a|b'+)"},
      {"@x:(b=>{$weight:2} | c) => { $weight: $k; $inorder: false; }",
       "or((@x 'b'+)^2 (@x 'c'+))^3"},
      {"(@x:b=>{$weight:2})=>{$weight:3}", "(@x 'b'+)^6"},
  });
  const Schema schema = Define(kEveryField).value();
  CHECK(Shown(schema, {.text = "b @x:c", .verbatim = true, .in_fields = {"y"}}) ==
        "and((@y 'b') (@x 'c'))");
  CheckError(Shown(schema, {.text = "b", .in_fields = {"t"}}), "Expected a TEXT field");
  CHECK(Shown(Define("SCHEMA t TAG").value(), {.text = "b"}) == "none");
  CHECK(ParseQuery(schema, {.text = "@t:{a} ~b"}).value().HasText());
  CHECK(!ParseQuery(schema, {.text = "@t:{a} the"}).value().HasText());
}

TEST_CASE("query: stop words drop out, and match nothing if they are alone") {
  CheckInEveryDialect({
      {"", "none"},
      {R"(the | "of a" -is)", "none"},
      {"@x:(red | the) AND @t:{a}", "and((@x 'red'+) tags(@t 'a'))"},
      {"(the)=>[KNN 1 @v $v]", "none knn 1 ef 20 __v_score"},
  });
}

TEST_CASE("query: dialect 1 groups operators differently") {
  struct Case {
    std::string text, first, second;
  };
  for (const Case& each : std::initializer_list<Case>{
           {R"(@x:(b c | "d" e))", "and(or(and((@x 'b'+) (@x 'c'+)) (@x 'd')) (@x 'e'+))",
            "or(and((@x 'b'+) (@x 'c'+)) and((@x 'd') (@x 'e'+)))"},
           {"@n==1 @n==2 | @n==3", "and((@n 1 1) or((@n 2 2) (@n 3 3)))",
            "or(and((@n 1 1) (@n 2 2)) (@n 3 3))"},
           {"-@n==1 @n==2 ~@n==3", "and(not(and((@n 1 1) (@n 2 2))) maybe((@n 3 3)))",
            "and(not((@n 1 1)) (@n 2 2) maybe((@n 3 3)))"},
           {"@x:b c", "and((@x 'b'+) (@x 'c'+))", "and((@x 'b'+) (@x @y 'c'+))"},
           {"@x:b|c", "or((@x 'b'+) (@x 'c'+))", "or((@x 'b'+) (@x @y 'c'+))"},
           {"(@x:'b c')", "and((@x 'b'+) (@x 'c'+))", "phrase(@x 'b' 'c')"},
           {"(@x:'app*')", "(@x 'app'*)", "(@x 'app')"},
       }) {
    CAPTURE(each.text);
    CHECK(Parsed(each.text, 1) == each.first);
    CHECK(Parsed(each.text, 2) == each.second);
  }
  CheckInEveryDialect({
      {"( (@t:{a}) (-@n:[1 2]) (*) )", "and(tags(@t 'a') not((@n 1 2)) *)"},
      {"@x:(b) c", "and((@x 'b'+) (@x @y 'c'+))"},
      {"@x:b | @y:c", "or((@x 'b'+) (@y 'c'+))"},
  });
}

TEST_CASE("query: vectors") {
  CheckInEveryDialect({
      {"*=>[KNN 10 @v $v]", "* knn 10 ef 20 __v_score"},
      {"@t:{a} @n>=1 => [knn $k @v $v EF_RUNTIME $k as d]",
       "and(tags(@t 'a') (@n 1 inf)) knn 3 ef 3 d"},
      {"@n>=1=>[KNN 0 @v $v HYBRID_POLICY BATCHES BATCH_SIZE 5]",
       "(@n 1 inf) knn 0 ef 20 __v_score"},
      {"(*)=>[KNN 1 @v $v]=>{$HYBRID_POLICY: ADHOC_BF; $yield_distance_as: d}",
       "* knn 1 ef 20 exact d"},
      {"(@v:[VECTOR_RANGE $k $v]=>{$YIELD_DISTANCE_AS: d; $EPSILON: 0.1} @t:{a})",
       "and(sphere(@v 3 d) tags(@t 'a'))"},
      {"@v:[VECTOR_RANGE 0.5 $v]", "sphere(@v 0.5)"},
  });
  const Query query =
      ParseQuery(Define(kEveryField).value(),
                 {.text = "@v:[VECTOR_RANGE 1 $v]=>{$YIELD_DISTANCE_AS: r}=>[KNN 1 @v $v AS d]",
                  .parameters = {{"v", BytesOf({1.0F, 2.0F})}}})
          .value();
  CHECK(query.DistanceNames() == std::vector<std::string>{"d", "r"});
  CHECK(query.nearest->vector == std::vector{1.0F, 2.0F});
  CHECK(query.filter.vector == query.nearest->vector);
}

TEST_CASE("query: what is wrong or not supported is refused by name") {
  for (const char* text : {"(b",
                           "b)",
                           "()",
                           "b |",
                           "-",
                           "\"b",
                           "@t",
                           "@t:",
                           "@t:{",
                           "@t:{}",
                           "@t:{a|}",
                           "@t:{*}",
                           "@t:{a*b}",
                           "@n:[1 2 3]",
                           "@n:[]",
                           "{a}",
                           "b:c",
                           "b@example.com",
                           "@x:*",
                           "@n|n>1",
                           "50%",
                           "=>[KNN 1 @v $v]",
                           "(*=>[KNN 1 @v $v])",
                           "*=>[KNN 1 @v $v] b",
                           "*=>[KNN 1 @v $v"}) {
    CheckRefused({{text, "Syntax error"}});
  }
  CheckRefused({
      {"@nope:{a}", "Unknown field `nope`"},
      {"@t:the", "Expected a TEXT field, but `t` is TAG"},
      {"@x:{a}", "Expected a TAG field"},
      {"@t:[1 2]", "Expected a NUMERIC field"},
      {"*=>[KNN 1 @n $v]", "Expected a VECTOR field"},
      {"ismissing(@t)", "INDEXMISSING"},
      {R"(@t:{""})", "INDEXEMPTY"},
      {R"(@x|y:"")", "INDEXEMPTY"},
      {"%%aple%", "Syntax error"},
      {"%%%%aple%%%%", "Syntax error"},
      {"@t:{w'a?c}", "Syntax error"},
      {"%" + Repeated("x", 129) + "%", "limit is 128"},
      {"w'" + Repeated("?", 129) + "'", "limit is 128"},
      {"(" + Repeated("b ", 129) + ")=>{$slop: 1}", "limit is 128"},
      {"(b c)=>{$slop: x}", "$slop"},
      {"(b c)=>{$inorder: x}", "$inorder"},
      {"b=>{$phonetic: true}", "`$phonetic`"},
      {"b=>{$weight: -1}", "$weight"},
      {"@g:[WITHIN $w]", "GEOSHAPE"},
      {"@g:[181 0 1 m]", "longitude"},
      {"@g:[0 0 1 yd]", "unit"},
      {"@n:[nan 1]", "numeric range"},
      {"@n:[$nope 1]", "No such parameter `nope`"},
      {"@v:[VECTOR_RANGE -1 $v]", "VECTOR_RANGE"},
      {"*=>[KNN 1 @v $w]", "blob size (3)"},
      {"*=>[KNN 1 @v $huge]", "not finite"},
      {"*=>[KNN 1 @v $v HYBRID_POLICY x]", "HYBRID_POLICY"},
      {"*=>[KNN 1 @v $v]=>{$SHARD_K_RATIO: 0.5}", "SHARD_K_RATIO"},
      {"*=>[KNN 1 @v $v AS n]", "already exists"},
      {"@v:[VECTOR_RANGE 1 $v]=>{$YIELD_DISTANCE_AS: d}=>[KNN 1 @v $v AS d]", "more than once"},
  });
  CheckError(Parsed("*", 5), "DIALECT 5");
}

TEST_CASE("query: limits leave room for long lists and refuse what is beyond them") {
  for (const uint32_t dialect : {1U, 2U}) {
    CHECK(Parsed(Repeated("(", 100) + "*" + Repeated(")", 100), dialect) == "*");
    CHECK(Parsed(Repeated("@x:b | ", 1000) + "@x:b", dialect).starts_with("or("));
    CHECK(Parsed(Repeated("-b ", 1000), dialect).starts_with("and("));
  }
  CheckRefused({
      {Repeated("(", 100'000), "nesting"},
      {Repeated("-", 100'000), "nesting"},
      {Repeated("@x:", 1000), "nesting"},
      {Repeated("b ", kClausesMax + 1), "clauses"},
      {"\"" + Repeated("x ", kPhraseWordsMax + 1) + "\"", "words in a phrase"},
      {"@t:{" + Repeated("a|", kTermsMax) + "a}", "terms"},
      {std::string(kQueryBytesMax + 1, ' '), "bytes"},
      {"*=>[KNN 1000001 @v $v]", "from 0 to 1000000"},
  });
  const Schema schema = Define(kEveryField).value();
  const Parameter large{"p", std::string(kSubstitutedBytesMax / 2, 'x')};
  CheckError(Shown(schema, {.text = "@c:{$p|$p|$p}", .parameters = {large}}), "bytes of param");
  CheckError(Shown(schema, {.text = "*", .parameters = {large, large}}), "Duplicate parameter");
}

size_t EditsBetween(const std::vector<size_t>& a, const std::vector<size_t>& b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (const size_t letter : a) {
    std::vector<size_t> next = {row[0] + 1};
    for (size_t i = 0; i < b.size(); ++i)
      next.push_back(std::min({next[i] + 1, row[i + 1] + 1, row[i] + (letter == b[i] ? 0 : 1)}));
    row = std::move(next);
  }
  return row.back();
}

TEST_CASE("pattern: a fuzzy word skips through a dictionary, and misses no match") {
  constexpr std::string_view kLetters[] = {"a", "b", "z", "ä", "ö", "語", "\xff\xff\xff\xff"};
  std::mt19937 random(1);
  const auto make_word = [&] {
    std::pair<std::string, std::vector<size_t>> word;
    for (size_t count = 1 + random() % 7; count > 0; --count)
      word.first += kLetters[word.second.emplace_back(random() % std::size(kLetters))];
    return word;
  };
  std::map<std::string, std::vector<size_t>> dictionary;
  while (dictionary.size() < 2000) dictionary.insert(make_word());
  for (int round = 0; round < 90; ++round) {
    const auto wanted = make_word();
    const Term term{wanted.first, Term::Match::kFuzzy, static_cast<uint8_t>(1 + round % 3)};
    const Pattern pattern(term);
    CAPTURE(round);
    std::optional<std::string> next = "";
    size_t visits = 0;
    for (const auto& entry : dictionary) {
      const bool is_near = EditsBetween(entry.second, wanted.second) <= term.edits;
      const bool is_visited = next && entry.first >= *next;
      REQUIRE(pattern.Matches(entry.first) == is_near);
      REQUIRE((is_visited || !is_near));
      if (is_visited) next = pattern.SkipFrom(entry.first);
      visits += is_visited ? 1 : 0;
    }
    if (term.edits == 1) CHECK(visits < dictionary.size() / 10);
  }
}

TEST_CASE("description: FT.INFO has its items where libraries look for them") {
  CHECK(
      Described("PREFIX 1 p STOPWORDS 1 b SCHEMA x TEXT NOSTEM SORTABLE WITHSUFFIXTRIE u AS t TAG "
                "v VECTOR HNSW 6 TYPE FLOAT16 DIM 3 DISTANCE_METRIC L2",
                {.documents = 7,
                 .memory_bytes = 1 << 19,
                 .failures = 2,
                 .pending = 3,
                 .unlinked = 4,
                 .cursors = 5,
                 .share_indexed = 0.25,
                 .last_failure = "why",
                 .last_failed_key = "p1"},
                2) ==
      "*74 index_name i index_options *0 "
      "index_definition *8 key_type HASH prefixes *1 p default_score 1 indexes_all false "
      "attributes *3 "
      "*10 identifier x attribute x type TEXT WEIGHT 1 SORTABLE NOSTEM "
      "*8 identifier u attribute t type TAG SEPARATOR , "
      "*18 identifier v attribute v type VECTOR algorithm HNSW data_type FLOAT16 dim :3 "
      "distance_metric L2 M :16 ef_construction :200 "
      "num_docs :7 max_doc_id :0 num_terms :0 num_records :0 inverted_sz_mb nan "
      "vector_index_sz_mb nan total_inverted_index_blocks :0 offset_vectors_sz_mb nan "
      "doc_table_size_mb nan sortable_values_size_mb nan key_table_size_mb nan "
      "records_per_doc_avg nan bytes_per_record_avg nan offsets_per_term_avg nan "
      "offset_bits_per_record_avg nan hash_indexing_failures :2 indexing :1 percent_indexed 0.25 "
      "gc_stats *14 bytes_collected :0 total_ms_run :0 total_cycles :0 average_cycle_time_ms nan "
      "last_run_time_ms :0 gc_numeric_trees_missed :0 gc_blocks_denied :0 "
      "cursor_stats *8 global_idle :0 global_total :0 index_capacity :0 index_total :5 "
      "stopwords_list *1 b total_index_memory_sz_mb 0.5 pending_keys :3 unlinked_vectors :4 "
      "Index Errors *8 indexing failures :2 last indexing error why last indexing error key p1 "
      "background indexing status OK tag_overhead_sz_mb nan text_overhead_sz_mb nan "
      "geoshapes_sz_mb :0 total_indexing_time :0 number_of_uses :0 cleaning :0 "
      "dialect_stats *8 dialect_1 :0 dialect_2 :0 dialect_3 :0 dialect_4 :0 field statistics *3 "
      "*4 identifier x attribute x *4 identifier u attribute t *4 identifier v attribute v ");
}

TEST_CASE("description: RESP3 has maps, and a list of flags") {
  const std::string reply = Described("ON JSON SCHEMA $.n AS n NUMERIC SORTABLE", {}, 3);
  CAPTURE(reply);
  CHECK(reply.starts_with(
      "%36 index_name i index_options *0 index_definition %4 key_type JSON prefixes *1  "
      "default_score ,1 indexes_all false attributes *1 %4 identifier $.n attribute n type NUMERIC "
      "flags *1 SORTABLE "
      "num_docs :0 "));
  CHECK(reply.find(" indexing :0 percent_indexed ,1 ") != std::string::npos);
}

}  // namespace
}  // namespace server::queries
