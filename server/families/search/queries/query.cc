// The grammar from dialect 2 on:
//   query   = group [ "=>[KNN ...]" ]
//   group   = all { "|" all }
//   all     = operand { operand }
//   operand = ( "-" | "~" | "@field:" ) operand | primary { "=>{...}" }
//   primary = "(" group ")" | word | fuzzy | wildcard | phrase | "*" | tags | range | comparison
//           | ismissing
//
// Dialect 1 groups the same tokens differently:
//   - A run of words is one operand: `@f:a b` is `@f:(a b)`.
//   - `|` binds more tightly than a space: `a b | "c" d` is `((a b) | "c") d`.
//   - `-` and `~` reach to the next of these signs: `-a @n:[1 2] -b` is `-(a @n:[1 2]) -b`.
//   - A field before a word reaches over alternatives: `@f:a|b` is `@f:(a|b)`.
#include "server/families/search/queries/query.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/ascii.h"
#include "base/field_codec.h"
#include "server/families/search/queries/arguments.h"
#include "server/families/search/queries/clauses.h"
#include "server/families/search/queries/limits.h"
#include "server/families/search/queries/scanner.h"
#include "server/families/search/queries/words.h"

namespace server::queries {
namespace {

using Clause = std::optional<Condition>;       // Empty if it has only stop words.
using FieldScope = std::vector<const Field*>;  // Empty if no field is named.

// Collects the operands of kAll or kAny.
class Junction {
 public:
  explicit Junction(Condition::Type type) : joined_{.type = type} {}

  void Add(Clause clause) {
    if (!clause) return;
    if (clause->type != joined_.type || clause->weight != 1 || clause->proximity.is_set()) {
      return joined_.children.push_back(std::move(*clause));
    }
    std::move(clause->children.begin(), clause->children.end(),
              std::back_inserter(joined_.children));
  }

  Clause Finish() {
    if (joined_.children.empty()) return std::nullopt;
    return std::move(joined_.children.size() == 1 ? joined_.children[0] : joined_);
  }

 private:
  Condition joined_;
};

bool BeginsWord(std::string_view text) {
  if (text.starts_with('*')) text.remove_prefix(1);
  if (text.starts_with('$')) text.remove_prefix(1);
  return !text.empty() && (IsWordByte(text[0]) || text[0] == '\\');
}

// Returns the size of the keyword if the text begins with `ismissing(`, and otherwise 0.
size_t MissingKeywordSize(std::string_view text) {
  constexpr std::string_view kKeyword = "ismissing";
  if (!base::EqualsIgnoreCase(text.substr(0, kKeyword.size()), kKeyword)) return 0;
  const auto next = std::find_if_not(text.begin() + kKeyword.size(), text.end(), IsBlank);
  return next != text.end() && *next == '(' ? kKeyword.size() : 0;
}

class QueryParser {
 public:
  QueryParser(const Schema& schema, const QueryText& text)
      : schema_(schema), text_(text), legacy_(text.dialect == 1), in_(schema, text) {}

  Result<Query> Parse() {
    if (text_.dialect < 1 || text_.dialect > 4) {
      in_.Fail(NotSupported("DIALECT " + std::to_string(text_.dialect)));
    }
    ChooseDefaultFields();
    Query query{.filter = {.type = Condition::Type::kNothing}, .nearest = std::nullopt};
    SkipSeparators();
    if (!in_.rest().empty()) {
      if (Clause filter = Group({})) query.filter = std::move(*filter);
    }
    if (in_.SeesArrow('[')) query.nearest = ReadNearest(in_);
    in_.SkipBlanks();
    if (!in_.rest().empty()) in_.FailSyntax();
    ReadExtras(query);
    if (!in_.failed()) Settle(query.filter, query.extras.proximity);
    if (query.nearest && !in_.failed() && schema_.fields[query.nearest->field].no_index)
      query.filter = {.type = Condition::Type::kNothing};
    CheckDistanceNames(query.DistanceNames());
    if (in_.failed()) return std::unexpected(in_.error());
    return query;
  }

 private:
  void ReadExtras(Query& query) {
    const Extras& extras = text_.extras;
    if (extras.scoring > Scoring::kOldBm25 ||
        (!extras.language.empty() && !Stemmer::Knows(extras.language)))
      return in_.Fail("ERR The query has options that this node's version lacks");
    query.extras = extras;
    if (extras.ranges.empty()) return;
    Junction all(Condition::Type::kAll);
    all.Add(std::move(query.filter));
    for (const RangeOption& range : query.extras.ranges)
      all.Add(ReadRangeOption(in_, schema_, range));
    query.filter = *all.Finish();
  }

  // Drops the fields with NOINDEX, and applies SLOP and INORDER. Returns the number of words and
  // phrases.
  size_t Settle(Condition& condition, const Proximity& general) {
    using Type = Condition::Type;
    const auto is_unindexed = [this](uint32_t field) { return schema_.fields[field].no_index; };
    if (std::erase_if(condition.fields, is_unindexed) != 0 && condition.fields.empty())
      condition = {.type = Type::kNothing, .distance_name = condition.distance_name};
    size_t words = condition.type == Type::kWord || condition.type == Type::kPhrase ? 1 : 0;
    size_t operands = 0;
    for (Condition& child : condition.children) {
      const size_t count = Settle(child, general);
      words += count;
      operands += count != 0 ? 1 : 0;
    }
    Proximity& own = condition.proximity;
    own = {own.slop ? own.slop : general.slop, own.in_order || general.in_order};
    if (own.slop == kAnySlop) own.slop.reset();
    if (condition.type != Type::kAll || operands < 2) own = {};
    if (own.is_set() && words > kPhraseWordsMax)
      in_.Fail(TooMany("words with a slop or an order", kPhraseWordsMax));
    return words;
  }

  void ChooseDefaultFields() {
    if (text_.in_fields.size() > kFieldsMax) return in_.Fail(TooMany("INFIELDS", kFieldsMax));
    for (const std::string& name : text_.in_fields) {
      const Field* const field = in_.FindField(name);
      if (field == nullptr || !in_.RequireType(*field, FieldType::kText)) return;
      default_fields_.push_back(field);
    }
    if (!default_fields_.empty()) return Normalize(default_fields_);
    for (const Field& field : schema_.fields) {
      if (field.type == FieldType::kText && !field.no_index) default_fields_.push_back(&field);
    }
  }

  static void Normalize(FieldScope& fields) {
    std::sort(fields.begin(), fields.end());
    fields.erase(std::unique(fields.begin(), fields.end()), fields.end());
  }

  void CheckDistanceNames(std::vector<std::string> names) {
    std::sort(names.begin(), names.end());
    for (size_t i = 0; i < names.size() && !in_.failed(); ++i) {
      if (schema_.Find(names[i]) != nullptr) {
        in_.Fail("ERR Property " + Quoted(names[i]) + " already exists in schema");
      } else if (i > 0 && names[i] == names[i - 1]) {
        in_.Fail("ERR Property " + Quoted(names[i]) + " specified more than once");
      }
    }
  }

  // Punctuation without a meaning separates words, as it does in documents.
  void SkipSeparators() {
    constexpr std::string_view kOperators = "()[]{}|-~@:;\"*%\\";
    for (; !in_.rest().empty(); in_.Skip(1)) {
      const std::string_view rest = in_.rest();
      if (BeginsWord(rest) || kOperators.find(rest[0]) != std::string_view::npos) return;
      if (rest.starts_with("=>") || (!legacy_ && in_.SeesQuoted())) return;
    }
  }

  bool SeesOperand() {
    SkipSeparators();
    return !in_.rest().empty() && !in_.Sees(")") && !in_.Sees("|") && !in_.Sees("=>");
  }

  bool SeesWord() {
    SkipSeparators();
    return BeginsWord(in_.rest()) && MissingKeywordSize(in_.rest()) == 0;
  }

  Clause Group(const FieldScope& scope) {
    if (legacy_) return All(scope, /*ends_at_sign=*/false);
    Junction any(Condition::Type::kAny);
    do {
      any.Add(All(scope, /*ends_at_sign=*/false));
    } while (in_.Take("|"));
    return any.Finish();
  }

  Clause All(const FieldScope& scope, bool ends_at_sign) {
    Junction all(Condition::Type::kAll);
    do {
      all.Add(legacy_ ? LegacyAny(scope, /*ends_at_field=*/false) : Operand(scope));
    } while (SeesOperand() && !(ends_at_sign && (in_.Sees("-") || in_.Sees("~"))));
    return all.Finish();
  }

  // A long list such as `@f:a | @f:b | ...` would nest without `ends_at_field`.
  Clause LegacyAny(const FieldScope& scope, bool ends_at_field) {
    Junction any(Condition::Type::kAny);
    do {
      any.Add(Operand(scope));
      SkipSeparators();
    } while (!(ends_at_field && SeesAlternativeField()) && in_.Take("|"));
    return any.Finish();
  }

  bool SeesAlternativeField() {
    if (!in_.Sees("|")) return false;
    const std::string_view rest = in_.rest();
    const auto next = std::find_if_not(rest.begin() + 1, rest.end(), IsBlank);
    return next != rest.end() && *next == '@';
  }

  Clause Operand(const FieldScope& scope) {
    if (depth_ == kNestingMax) in_.Fail(TooMany("levels of nesting in the query", kNestingMax));
    if (in_.failed()) return std::nullopt;
    ++depth_;
    Clause clause;
    if (legacy_ && SeesWord()) {
      Junction run(Condition::Type::kAll);
      while (SeesWord()) run.Add(WithAttributes(Word(scope)));
      clause = run.Finish();
    } else {
      clause = WithAttributes(Primary(scope));
    }
    --depth_;
    return clause;
  }

  Clause WithAttributes(Clause clause) {
    for (SkipSeparators(); in_.SeesArrow('{');) {
      Condition dropped;
      const double inner_weight = clause ? std::exchange(clause->weight, 1) : 1;
      ReadAttributes(in_, clause ? *clause : dropped);
      if (!clause) continue;
      clause->weight *= inner_weight;
      if (clause->weight > kWeightMax) in_.Fail("ERR The product of the weights is too large");
    }
    return clause;
  }

  Clause Primary(const FieldScope& scope) {
    if (SeesWord()) return Word(scope);
    if (in_.Take("(")) {
      Clause group = Group(scope);
      in_.Expect(")");
      return group;
    }
    if (in_.Take("@")) return Scoped();
    in_.CountClause();
    if (in_.Take("-")) return Signed(Condition::Type::kNot, scope);
    if (in_.Take("~")) return Signed(Condition::Type::kOptional, scope);
    if (in_.SeesQuoted()) return Phrase(scope);
    if (scope.empty() && in_.Take("*")) return Condition{};
    if (scope.size() == 1 && in_.Sees("{")) return ReadTags(in_, *scope[0]);
    if (scope.size() == 1 && in_.Sees("[")) return ReadRange(in_, *scope[0]);
    if (const size_t size = MissingKeywordSize(in_.rest()); size > 0) {
      in_.Skip(size);
      return ReadMissing(in_);
    }
    if (in_.Sees("%")) return WordOf(ReadFuzzy(in_), scope);
    in_.FailSyntax();
    return std::nullopt;
  }

  Clause Signed(Condition::Type type, const FieldScope& scope) {
    Clause child = legacy_ ? All(scope, /*ends_at_sign=*/true) : Operand(scope);
    if (!child) return std::nullopt;
    return Enclose(type, std::move(*child));
  }

  // What follows `@`.
  Clause Scoped() {
    FieldScope scope;
    bool compares = false;
    do {
      const std::string name = in_.Name();
      compares = in_.Sees("<") || in_.Sees(">") || in_.Sees("==") || in_.Sees("!=");
      if (!compares && !in_.Sees(":") && !in_.Sees("|")) in_.FailSyntax();
      const Field* const field = in_.FindField(name);
      if (field == nullptr) return std::nullopt;
      scope.push_back(field);
    } while (in_.Take("|"));
    if (compares && scope.size() == 1) return ReadComparison(in_, *scope[0]);
    in_.Expect(":");
    Normalize(scope);
    const bool enclosed = in_.Sees("(") || in_.Sees("{") || in_.Sees("[");
    return legacy_ && !enclosed ? LegacyAny(scope, /*ends_at_field=*/true) : Operand(scope);
  }

  Clause Word(const FieldScope& scope) {
    in_.CountClause();
    if (SeesPattern()) return WordOf(ReadWildcard(in_, /*folds_case=*/true), scope);
    const bool leading_star = in_.TakeAdjacent('*');
    Term term{.text = in_.TakeAdjacent('$') ? FoldCase(Unescape(in_.Substitute()))
                                            : FoldCase(in_.Word())};
    term.match = MatchOf(leading_star, in_.TakeAdjacent('*'));
    // The apostrophe of "don't" opens no phrase.
    if (in_.rest().starts_with('\'')) in_.Skip(1);

    const bool whole = term.match == Term::Match::kWhole;
    if (term.text.empty() && !whole) in_.FailSyntax();
    if (term.text.empty()) return EmptyText(scope);
    Condition word = WordOf(term, scope);
    if (whole && schema_.IsStopWord(term.text)) return std::nullopt;
    if (!whole || text_.verbatim || word.terms.empty()) return word;
    word.stems = true;
    Junction any(Condition::Type::kAny);
    any.Add(std::move(word));
    for (const std::string_view synonym : SynonymsOf(term.text))
      any.Add(WordOf({.text = std::string(synonym)}, scope));
    return any.Finish();
  }

  Condition WordOf(Term term, const FieldScope& scope) {
    Condition word = TextCondition(scope);
    word.terms.push_back(std::move(term));
    return OrNothing(std::move(word));
  }

  std::set<std::string_view> SynonymsOf(const std::string& word) {
    std::set<std::string_view> synonyms;
    const auto groups = schema_.synonym_groups.find(word);
    if (groups == schema_.synonym_groups.end()) return synonyms;
    for (const std::string& group : groups->second) {
      for (const std::string& synonym : schema_.synonyms.at(group)) {
        in_.CountTerm();
        if (synonym != word && synonyms.insert(synonym).second) in_.CountClause();
        if (in_.failed()) return {};
      }
    }
    return synonyms;
  }

  // Dialect 1 ignores single quotes, so `'vitamin w'` ends with a word and not with a pattern.
  bool SeesPattern() const {
    const std::string_view rest = in_.rest();
    return rest.starts_with("w'") && rest.size() > 2 && rest[2] != ')' && !IsBlank(rest[2]);
  }

  Clause Phrase(const FieldScope& scope) {
    const std::string_view text = in_.QuotedBytes();
    if (text.empty()) return EmptyText(scope);
    Condition phrase = TextCondition(scope);
    SplitWords(text, [&](std::string_view word) {
      if (in_.failed() || schema_.IsStopWord(word)) return;
      in_.CountTerm();
      if (phrase.terms.size() == kPhraseWordsMax)
        in_.Fail(TooMany("words in a phrase", kPhraseWordsMax));
      phrase.terms.push_back({.text = std::string(word)});
    });
    if (phrase.terms.empty()) return std::nullopt;
    if (phrase.terms.size() > 1) phrase.type = Condition::Type::kPhrase;
    return OrNothing(std::move(phrase));
  }

  Clause EmptyText(const FieldScope& scope) {
    Condition empty = TextCondition(scope);
    const size_t unfit = std::erase_if(
        empty.fields, [&](uint32_t field) { return !schema_.fields[field].index_empty; });
    if (empty.fields.empty() || (unfit > 0 && !scope.empty())) in_.Fail(NeedsIndexEmpty());
    empty.terms.emplace_back();
    return empty;
  }

  Condition TextCondition(const FieldScope& scope) {
    Condition text{.type = Condition::Type::kWord};
    for (const Field* const field : scope.empty() ? default_fields_ : scope) {
      if (!in_.RequireType(*field, FieldType::kText)) break;
      text.fields.push_back(in_.IndexOf(*field));
    }
    return text;
  }

  // An index without text has no words.
  static Condition OrNothing(Condition text) {
    if (text.fields.empty()) return {.type = Condition::Type::kNothing};
    return text;
  }

  const Schema& schema_;
  const QueryText& text_;
  const bool legacy_;
  Scanner in_;
  FieldScope default_fields_;
  size_t depth_ = 0;
};

bool ContainsType(const Condition& condition, Condition::Type type) {
  return condition.type == type ||
         std::any_of(condition.children.begin(), condition.children.end(),
                     [type](const Condition& child) { return ContainsType(child, type); });
}

void CollectDistanceNames(const Condition& condition, std::vector<std::string>& names) {
  if (!condition.distance_name.empty()) names.push_back(condition.distance_name);
  for (const Condition& child : condition.children) CollectDistanceNames(child, names);
}

}  // namespace

bool Query::HasText() const {
  return ContainsType(filter, Condition::Type::kWord) ||
         ContainsType(filter, Condition::Type::kPhrase);
}

bool Query::HasTags() const { return ContainsType(filter, Condition::Type::kTags); }

std::vector<std::string> Query::DistanceNames() const {
  std::vector<std::string> names;
  if (nearest) names.push_back(nearest->distance_name);
  CollectDistanceNames(filter, names);
  return names;
}

Result<Query> ParseQuery(const Schema& schema, const QueryText& text) {
  return QueryParser(schema, text).Parse();
}

}  // namespace server::queries
