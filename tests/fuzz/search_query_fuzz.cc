// libFuzzer target: the input is a definition, a query and the value of the parameter `p`, on one
// line each, and then the extras. Whatever the parsers accept is what an index may rely on.
#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/field_codec.h"
#include "resp/reply_size.h"
#include "server/families/search/queries/description.h"
#include "server/families/search/queries/excerpt.h"
#include "server/families/search/queries/limits.h"
#include "server/families/search/queries/pattern.h"
#include "server/families/search/queries/query.h"
#include "server/families/search/queries/words.h"
#include "tests/fuzz/require.h"

namespace server::queries {
namespace {

std::string_view TakeUntil(char delimiter, std::string_view& input) {
  const std::string_view taken = input.substr(0, input.find(delimiter));
  input.remove_prefix(std::min(input.size(), taken.size() + 1));
  return taken;
}

void RequireErrorReply(const std::string& error) {
  Require(error.starts_with("ERR ") || error.starts_with("Syntax error"));
}

bool Fits(const Condition& condition, const Field& field) {
  using Type = Condition::Type;
  switch (condition.type) {
    case Type::kTags:
      return field.type == FieldType::kTag && !condition.terms.empty();
    case Type::kWord:
      return field.type == FieldType::kText && condition.terms.size() == 1;
    case Type::kPhrase:
      return field.type == FieldType::kText && condition.terms.size() > 1;
    case Type::kNumbers:
      return field.type == FieldType::kNumeric && condition.min <= condition.max;
    case Type::kCircle:
      return field.type == FieldType::kGeo && condition.radius >= 0;
    case Type::kSphere:
      return field.type == FieldType::kVector && condition.vector.size() == field.vector.dimensions;
    default:
      return condition.type == Type::kMissing && field.index_missing;
  }
}

void RequireSound(const Schema& schema, const Condition& condition, size_t depth) {
  using Type = Condition::Type;
  const Type type = condition.type;
  Require(depth <= 3 * kNestingMax);
  Require(condition.weight >= 0 && condition.weight <= kWeightMax);
  if (type == Type::kAll || type == Type::kAny) {
    Require(condition.children.size() > 1);
  } else if (type == Type::kNot || type == Type::kOptional) {
    Require(condition.children.size() == 1);
  } else if (type != Type::kEverything && type != Type::kNothing) {
    Require(condition.children.empty() && !condition.fields.empty());
  }
  for (const uint32_t index : condition.fields) {
    const Field& field = schema.fields.at(index);
    Require(!field.no_index && Fits(condition, field));
    for (const Term& term : condition.terms) {
      Require(!term.text.empty() || (field.index_empty && term.match == Term::Match::kWhole));
    }
  }
  for (const Condition& child : condition.children) RequireSound(schema, child, depth + 1);
}

// A fuzzy word must not skip a match.
void RunPatterns(const Condition& condition, std::string_view word) {
  for (const Term& term : condition.terms) {
    const Pattern pattern(term);
    Require(!pattern.Matches(word) || word.starts_with(pattern.prefix()));
    if (term.match != Term::Match::kFuzzy) continue;
    const std::optional<std::string> next = pattern.SkipFrom(word);
    Require(pattern.Matches(term.text) && (!next || *next > word));
    Require(word >= term.text || (next && *next <= term.text));
  }
  for (const Condition& child : condition.children) RunPatterns(child, word);
}

void RunExcerpts(const Extras& extras, std::string_view text, std::string_view word) {
  const auto always = [](size_t) { return true; };
  const Highlight invisible{.open = "", .close = ""};
  Require(Excerpt(text, {word}, &invisible, nullptr, always) == std::string(text));
  const Summary summary = extras.summary.value_or(Summary());
  const Result<std::string> excerpt =
      Excerpt(text, {word}, extras.highlight ? &*extras.highlight : nullptr, &summary, always);
  if (!excerpt) RequireErrorReply(excerpt.error());
}

void RequireSound(const Schema& schema, const Result<Query>& query) {
  if (!query) return RequireErrorReply(query.error());
  RequireSound(schema, query->filter, 0);
  if (!query->nearest) return;
  const Field& field = schema.fields.at(query->nearest->field);
  Require(field.type == FieldType::kVector);
  Require(query->nearest->vector.size() == field.vector.dimensions);
  Require(query->nearest->breadth > 0 && !query->nearest->distance_name.empty());
}

void Run(std::string_view input) {
  std::vector<std::string_view> args;
  for (std::string_view line = TakeUntil('\n', input); !line.empty();) {
    args.push_back(TakeUntil(' ', line));
  }
  const Result<Schema> schema = ParseSchema(args);
  if (!schema) return RequireErrorReply(schema.error());
  for (const int version : {2, 3}) {
    std::string reply;
    resp::Writer writer(reply, version);
    DescribeIndex("index", *schema, {}, writer);
    Require(resp::ReplySize(reply) == reply.size());
  }

  Stemmer stemmer(schema->language);
  SplitWords(input, [&](std::string_view word) {
    Require(!word.empty());
    stemmer.Stem(word);
  });

  QueryText text{.text = std::string(TakeUntil('\n', input))};
  text.parameters.push_back({"p", std::string(TakeUntil('\n', input))});
  text.extras = base::DecodeFields<Extras>(input).value_or(Extras());
  for (text.dialect = 1; text.dialect <= 2; ++text.dialect) {
    const Result<Query> query = ParseQuery(*schema, text);
    RequireSound(*schema, query);
    if (!query) continue;
    RunPatterns(query->filter, text.parameters[0].value);
    RunExcerpts(query->extras, text.text, text.parameters[0].value);
  }
}

}  // namespace
}  // namespace server::queries

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  server::queries::Run({reinterpret_cast<const char*>(data), size});
  return 0;
}
