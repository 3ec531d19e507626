#include "server/families/search/queries/clauses.h"

#include <cmath>
#include <utility>

#include "base/ascii.h"
#include "base/function_ref.h"
#include "server/families/search/queries/arguments.h"
#include "server/families/search/queries/limits.h"
#include "server/families/search/queries/words.h"

namespace server::queries {
namespace {

// White space between the words of a tag counts as one space.
std::string ReadBareTag(Scanner& in) {
  constexpr std::string_view kDelimiters = "|{}*";
  std::string tag;
  bool after_blank = false;
  for (; !in.rest().empty() && kDelimiters.find(in.rest()[0]) == std::string_view::npos;
       in.Skip(1)) {
    if (IsBlank(in.rest()[0])) {
      after_blank = true;
      continue;
    }
    if (std::exchange(after_blank, false) && !tag.empty()) tag += ' ';
    if (StartsWithEscape(in.rest())) in.Skip(1);
    tag += in.rest()[0];
  }
  if (tag.empty()) in.FailSyntax();
  return tag;
}

Term ReadTag(Scanner& in, const Field& field) {
  in.CountTerm();
  if (in.Sees("w'")) return ReadWildcard(in, !field.case_sensitive);
  const bool leading_star = in.TakeAdjacent('*');
  Term term;
  if (in.TakeAdjacent('$')) {
    term.text = Unescape(in.Substitute());
  } else {
    term.text = in.SeesQuoted() ? Unescape(in.QuotedBytes()) : ReadBareTag(in);
  }
  term.match = MatchOf(leading_star, in.TakeAdjacent('*'));
  if (term.text.empty() && term.match != Term::Match::kWhole) in.FailSyntax();
  if (term.text.empty() && !field.index_empty) in.Fail(NeedsIndexEmpty());
  if (!field.case_sensitive) term.text = FoldCase(term.text);
  return term;
}

struct RangeEnd {
  double value = 0;
  bool exclusive = false;
};

RangeEnd ReadRangeEnd(Scanner& in) {
  bool exclusive = in.Take("(");
  const bool negated = in.Sees("-$");
  if (negated || in.Sees("+$")) in.Skip(1);
  std::string text = in.Value();
  if (text.starts_with('(')) {  // From a parameter.
    exclusive = true;
    text.erase(0, 1);
  }
  const double value = in.Check(ParseAmount("a numeric range", text, -HUGE_VAL, HUGE_VAL));
  return {.value = negated ? -value : value, .exclusive = exclusive};
}

Condition Between(uint32_t field, RangeEnd low, RangeEnd high) {
  const double min = low.exclusive ? std::nextafter(low.value, HUGE_VAL) : low.value;
  const double max = high.exclusive ? std::nextafter(high.value, -HUGE_VAL) : high.value;
  // Infinity has no next value, so an exclusive bound stays where it is.
  if (min > max || (low.value == high.value && (low.exclusive || high.exclusive))) {
    return {.type = Condition::Type::kNothing};
  }
  return {.type = Condition::Type::kNumbers, .fields = {field}, .min = min, .max = max};
}

double ReadUnitMeters(Scanner& in) {
  const std::string unit = base::ToLower(in.Value());
  if (unit == "m") return 1;
  if (unit == "km") return 1000;
  if (unit == "ft") return 0.3048;
  if (unit == "mi") return 1609.34;
  in.Fail("ERR Invalid GeoFilter unit " + Quoted(unit) + ": use m, km, ft or mi");
  return 0;
}

Condition ReadCircle(Scanner& in, uint32_t field) {
  const auto amount = [&](std::string_view name, double min, double max) {
    const double value = in.Check(ParseAmount(name, in.Value(), min, max));
    in.Take(",");
    return value;
  };
  Condition circle{.type = Condition::Type::kCircle, .fields = {field}};
  circle.longitude = amount("the longitude", -180, 180);
  circle.latitude = amount("the latitude", -90, 90);
  circle.radius = amount("the radius", 0, HUGE_VAL);
  circle.radius *= ReadUnitMeters(in);
  return circle;
}

std::vector<float> ReadQueryVector(Scanner& in, const VectorOptions& options) {
  in.Expect("$");
  std::vector<float> vector = in.Check(DecodeVector(options, in.Substitute()));
  const vectors::Space space(vectors::Precision::kFloat32, options.dimensions, options.metric);
  if (!in.failed() && !space.Encode(vector)) in.Fail("ERR The length of the vector is not finite");
  return vector;
}

Condition ReadSphere(Scanner& in, const Field& field) {
  // The distance of the inner product is negative for long vectors.
  const double min = field.vector.metric == vectors::Metric::kInnerProduct ? -HUGE_VAL : 0;
  Condition sphere{.type = Condition::Type::kSphere, .fields = {in.IndexOf(field)}};
  sphere.radius = in.Check(ParseAmount("VECTOR_RANGE", in.Value(), min, HUGE_VAL));
  sphere.vector = ReadQueryVector(in, field.vector);
  return sphere;
}

// Calls `apply` with each name in upper case.
void ForEachAttribute(
    Scanner& in, base::FunctionRef<void(const std::string& name, const std::string& value)> apply) {
  in.Expect("=>");
  in.Expect("{");
  while (in.Take("$")) {
    in.CountClause();
    const std::string name = base::ToUpper(in.Name());
    in.Expect(":");
    apply(name, in.Value());
    if (!in.Take(";")) break;
  }
  in.Expect("}");
}

void NameDistance(Scanner& in, const std::string& value, std::string& name) {
  if (value.empty()) in.Fail("ERR The name of a distance is empty");
  if (!name.empty()) in.Fail("ERR The distance " + Quoted(name) + " has a second name");
  name = value;
}

void SetNearestOption(Scanner& in, const std::string& name, const std::string& value,
                      Nearest& nearest) {
  if (name == "AS" || name == "YIELD_DISTANCE_AS") {
    NameDistance(in, value, nearest.distance_name);
  } else if (name == "SEARCH_BUFFER_CAPACITY" || name == "USE_SEARCH_HISTORY") {
    return;  // They tune the memory of Redis's SVS-VAMANA.
  } else if (name == "EF_RUNTIME" || name == "SEARCH_WINDOW_SIZE") {
    nearest.breadth = static_cast<uint32_t>(in.Check(ParseCount(name, value, 1, kQueryBreadthMax)));
  } else if (name == "HYBRID_POLICY") {
    nearest.exact = base::EqualsIgnoreCase(value, "adhoc_bf");
    if (!nearest.exact && !base::EqualsIgnoreCase(value, "batches")) {
      in.Fail(NotSupported("HYBRID_POLICY " + Quoted(value)));
    }
  } else if (name == "BATCH_SIZE") {
    in.Check(ParseCount(name, value, 1, UINT32_MAX));
  } else if (name == "EPSILON") {
    in.Check(ParseAmount(name, value, 0, HUGE_VAL));
  } else {
    in.Fail(NotSupported("The KNN option " + Quoted(name)));
  }
}

void CheckPattern(Scanner& in, const Term& term) {
  if (term.text.empty()) in.FailSyntax();
  if (term.text.size() > kPatternBytesMax)
    in.Fail(TooMany("bytes in a fuzzy word or a wildcard", kPatternBytesMax));
}

}  // namespace

Term ReadWildcard(Scanner& in, bool folds_case) {
  Term term{.text = {}, .match = Term::Match::kWildcard};
  if (in.Take("w'$")) {
    term.text = in.Substitute();
    in.Expect("'");
  } else {
    in.Expect("w");
    term.text = in.QuotedBytes();
  }
  if (folds_case) term.text = FoldCase(term.text);
  CheckPattern(in, term);
  return term;
}

Term ReadFuzzy(Scanner& in) {
  Term term{.text = {}, .match = Term::Match::kFuzzy};
  while (term.edits < kEditsMax && in.Take("%")) ++term.edits;
  term.text = in.Take("$") ? FoldCase(Unescape(in.Substitute())) : FoldCase(in.Word());
  for (uint8_t i = 0; i < term.edits; ++i) in.Expect("%");
  CheckPattern(in, term);
  return term;
}

// The values become the parameters of a range, so none of them is read as syntax.
Condition ReadRangeOption(Scanner& in, const Schema& schema, const RangeOption& option) {
  const bool is_circle = option.values.size() == 4;
  const Field* const field = in.FindField(option.field);
  if (field == nullptr ||
      !in.RequireType(*field, is_circle ? FieldType::kGeo : FieldType::kNumeric))
    return {};
  QueryText text{.text = is_circle ? "[$0 $1 $2 $3]" : "[$0 $1]"};
  for (const std::string& value : option.values)
    text.parameters.push_back({std::to_string(text.parameters.size()), value});
  Scanner values(schema, text);
  Condition range = ReadRange(values, *field);
  if (values.failed()) in.Fail(values.error());
  return range;
}

Condition ReadTags(Scanner& in, const Field& field) {
  in.RequireType(field, FieldType::kTag);
  Condition tags{.type = Condition::Type::kTags, .fields = {in.IndexOf(field)}};
  in.Expect("{");
  do {
    tags.terms.push_back(ReadTag(in, field));
  } while (in.Take("|"));
  in.Expect("}");
  return tags;
}

Condition ReadRange(Scanner& in, const Field& field) {
  Condition range;
  in.Expect("[");
  if (in.TakeKeyword("vector_range")) {
    if (in.RequireType(field, FieldType::kVector)) range = ReadSphere(in, field);
  } else if (in.TakeKeyword("within") || in.TakeKeyword("contains") ||
             in.TakeKeyword("intersects") || in.TakeKeyword("disjoint")) {
    in.Fail(NotSupported("GEOSHAPE"));
  } else if (field.type == FieldType::kGeo) {
    range = ReadCircle(in, in.IndexOf(field));
  } else if (in.RequireType(field, FieldType::kNumeric)) {
    const RangeEnd low = ReadRangeEnd(in);
    in.Take(",");
    range = Between(in.IndexOf(field), low, in.Sees("]") ? low : ReadRangeEnd(in));
  }
  in.Expect("]");
  return range;
}

Condition ReadComparison(Scanner& in, const Field& field) {
  in.RequireType(field, FieldType::kNumeric);
  const uint32_t index = in.IndexOf(field);
  const bool differs = in.Take("!=");
  if (differs || in.Take("==")) {
    const RangeEnd point = ReadRangeEnd(in);
    if (point.exclusive) in.FailSyntax();
    Condition equal = Between(index, point, point);
    if (differs) return Enclose(Condition::Type::kNot, std::move(equal));
    return equal;
  }
  const bool less = in.Take("<");
  if (!less) in.Expect(">");
  const bool inclusive = in.TakeAdjacent('=');
  RangeEnd end = ReadRangeEnd(in);
  if (end.exclusive) in.FailSyntax();
  end.exclusive = !inclusive;
  return less ? Between(index, {.value = -HUGE_VAL}, end)
              : Between(index, end, {.value = HUGE_VAL});
}

Condition ReadMissing(Scanner& in) {
  in.Expect("(");
  in.Expect("@");
  const Field* const field = in.FindField(in.Name());
  in.Expect(")");
  if (field == nullptr) return {};
  if (!field->index_missing) {
    in.Fail("ERR 'ismissing' requires field " + Quoted(field->name) +
            " to be defined with INDEXMISSING");
  }
  return {.type = Condition::Type::kMissing, .fields = {in.IndexOf(*field)}};
}

void ReadAttributes(Scanner& in, Condition& condition) {
  const bool is_sphere = condition.type == Condition::Type::kSphere;
  ForEachAttribute(in, [&](const std::string& name, const std::string& value) {
    const bool is_false = base::EqualsIgnoreCase(value, "false") || value == "0";
    if (name == "WEIGHT") {
      condition.weight = in.Check(ParseAmount("$weight", value, 0, kWeightMax));
    } else if (name == "SLOP") {
      condition.proximity.slop =
          value == "-1" ? kAnySlop
                        : static_cast<uint32_t>(in.Check(ParseCount("$slop", value, 0, kAnySlop)));
    } else if (name == "INORDER") {
      condition.proximity.in_order = base::EqualsIgnoreCase(value, "true") || value == "1";
      if (!condition.proximity.in_order && !is_false) in.Fail("ERR $inorder needs true or false");
    } else if (is_sphere && name == "YIELD_DISTANCE_AS") {
      NameDistance(in, value, condition.distance_name);
    } else if (is_sphere && name == "EPSILON") {
      in.Check(ParseAmount(name, value, 0, HUGE_VAL));  // Ranges are exact.
    } else if (name != "PHONETIC" || !is_false) {
      in.Fail(
          NotSupported("The attribute " + Quoted("$" + base::ToLower(name)) + " of this clause"));
    }
  });
}

Nearest ReadNearest(Scanner& in) {
  Nearest nearest;
  in.Expect("=>");
  in.Expect("[");
  if (!in.TakeKeyword("knn")) in.FailSyntax();
  nearest.count = in.Check(ParseCount("KNN", in.Value(), 0, kNearestMax));
  in.Expect("@");
  const Field* const field = in.FindField(in.Name());
  if (field == nullptr || !in.RequireType(*field, FieldType::kVector)) return nearest;
  nearest.field = in.IndexOf(*field);
  nearest.breadth = field->vector.query_breadth;
  nearest.vector = ReadQueryVector(in, field->vector);

  const auto set = [&](const std::string& name, const std::string& value) {
    SetNearestOption(in, name, value, nearest);
  };
  while (!in.failed() && !in.Take("]")) {
    in.CountClause();
    const std::string name = base::ToUpper(in.Name());
    set(name, in.Value());
  }
  if (in.SeesArrow('{')) ForEachAttribute(in, set);
  if (nearest.distance_name.empty()) nearest.distance_name = "__" + field->name + "_score";
  return nearest;
}

Term::Match MatchOf(bool leading_star, bool trailing_star) {
  if (leading_star) return trailing_star ? Term::Match::kInfix : Term::Match::kSuffix;
  return trailing_star ? Term::Match::kPrefix : Term::Match::kWhole;
}

Condition Enclose(Condition::Type type, Condition child) {
  Condition parent{.type = type};
  parent.children.push_back(std::move(child));
  return parent;
}

std::string NeedsIndexEmpty() {
  return "ERR Use `INDEXEMPTY` in field creation in order to index and query for empty strings";
}

}  // namespace server::queries
