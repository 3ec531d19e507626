#include "server/families/search/queries/explanation.h"

#include <algorithm>

#include "resp/double_text.h"
#include "server/families/search/queries/words.h"

namespace server::queries {
namespace {

std::string Digits(double number) { return std::string(resp::DoubleText(number).view()); }

std::string TermText(const Term& term) {
  constexpr std::pair<std::string_view, std::string_view> kAround[] = {
      // By Term::Match.
      {"", ""},          {"PREFIX{", "*}"},  {"SUFFIX{*", "}"},
      {"INFIX{*", "*}"}, {"WILDCARD{", "}"}, {"FUZZY{", "}"}};
  static_assert(std::size(kAround) == static_cast<size_t>(Term::Match::kFuzzy) + 1);
  const auto& [before, after] = kAround[static_cast<size_t>(term.match)];
  return std::string(before).append(term.text.empty() ? "\"\"" : term.text).append(after);
}

std::string AttributesText(const Condition& condition) {
  const Proximity& proximity = condition.proximity;
  std::string text;
  if (condition.weight != 1) text += " $weight: " + Digits(condition.weight) + ";";
  if (proximity.slop) text += " $slop: " + std::to_string(*proximity.slop) + ";";
  if (proximity.is_set()) text += proximity.in_order ? " $inorder: true;" : " $inorder: false;";
  return text.empty() ? text : " => {" + text + " }";
}

class Explainer {
 public:
  Explainer(const Schema& schema, const std::string& language)
      : schema_(schema), stemmer_(language.empty() ? schema.language : language) {}

  Result<std::vector<std::string>> Run(const Query& query) {
    if (!query.nearest) {
      Add(query.filter);
    } else if (query.filter.type == Type::kEverything) {
      Line("VECTOR " + NearestText(*query.nearest));
    } else {
      Enclose("VECTOR {", [&] { Add(query.filter); });
      lines_.back() += " => " + NearestText(*query.nearest);
    }
    if (bytes_ > kBytesMax)
      return std::unexpected<std::string>("ERR The explanation exceeds 1 MiB");
    return std::move(lines_);
  }

 private:
  using Type = Condition::Type;
  static constexpr size_t kBytesMax = 1 << 20;

  void Line(const std::string& text) {
    if (bytes_ <= kBytesMax) lines_.push_back(std::string(2 * depth_, ' ') + text);
    bytes_ += sizeof(std::string) + 2 * depth_ + text.size();
  }

  void Enclose(const std::string& opening, base::FunctionRef<void()> add_inner) {
    Line(opening);
    ++depth_;
    add_inner();
    --depth_;
    Line("}");
  }

  std::string NearestText(const Nearest& nearest) const {
    return "{K=" + std::to_string(nearest.count) +
           " nearest vectors in vector index associated with field @" +
           schema_.fields[nearest.field].name + ", yields distance as `" + nearest.distance_name +
           "`}";
  }

  // It is empty if the words may be in any text field.
  std::string ScopeOf(const Condition& text) const {
    const auto all = std::ranges::count_if(schema_.fields, [](const Field& field) {
      return field.type == FieldType::kText && !field.no_index;
    });
    if (std::ssize(text.fields) == all) return {};
    std::string scope;
    for (const uint32_t field : text.fields)
      scope.append(scope.empty() ? "@" : "|").append(schema_.fields[field].name);
    return scope + ":";
  }

  void AddWord(const Condition& word) {
    const std::string scope = ScopeOf(word);
    const Term& term = word.terms[0];
    const auto has_stems = [this](uint32_t field) { return !schema_.fields[field].no_stem; };
    if (!word.stems || std::ranges::none_of(word.fields, has_stems))
      return Line(scope + TermText(term));
    Enclose(scope + "UNION {", [&] {
      const std::string stem(stemmer_.Stem(term.text));
      Line(scope + term.text);
      Line(scope + "+" + stem + "(expanded)");
      if (stem != term.text) Line(scope + stem + "(expanded)");
    });
  }

  void Add(const Condition& condition) {
    if (bytes_ > kBytesMax) return;
    AddBare(condition);
    lines_.back() += AttributesText(condition);
  }

  void AddBare(const Condition& condition) {
    const std::string field =
        condition.fields.empty() ? "" : schema_.fields[condition.fields[0]].name;
    const auto add_parts = [&] {
      for (const Condition& child : condition.children) Add(child);
      for (const Term& term : condition.terms) Line(TermText(term));
    };
    switch (condition.type) {
      case Type::kEverything:
        return Line("<WILDCARD>");
      case Type::kNothing:
        return Line("<empty>");
      case Type::kAll:
        return Enclose("INTERSECT {", add_parts);
      case Type::kAny:
        return Enclose("UNION {", add_parts);
      case Type::kNot:
        return Enclose("NOT{", add_parts);
      case Type::kOptional:
        return Enclose("OPTIONAL{", add_parts);
      case Type::kTags:
        return Enclose("TAG:@" + field + " {", add_parts);
      case Type::kWord:
        return AddWord(condition);
      case Type::kPhrase:
        return Enclose(ScopeOf(condition) + "EXACT {", add_parts);
      case Type::kNumbers:
        return Line("NUMERIC {" + Digits(condition.min) + " <= @" + field +
                    " <= " + Digits(condition.max) + "}");
      case Type::kCircle:
        return Line("GEO " + field + ":{" + Digits(condition.longitude) + "," +
                    Digits(condition.latitude) + " --> " + Digits(condition.radius) + " m}");
      case Type::kSphere:
        return Line("VECTOR {Vectors that are within " + Digits(condition.radius) +
                    " distance radius in vector index associated with field @" + field + "}");
      case Type::kMissing:
        return Line("ISMISSING{" + field + "}");
    }
  }

  const Schema& schema_;
  Stemmer stemmer_;
  std::vector<std::string> lines_;
  size_t depth_ = 0;
  size_t bytes_ = 0;
};

}  // namespace

Result<std::vector<std::string>> Explain(const Schema& schema, const Query& query) {
  return Explainer(schema, query.extras.language).Run(query);
}

}  // namespace server::queries
