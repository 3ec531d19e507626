#include "server/families/indexes/matcher.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "server/commands/sorted_sets/geo_hash.h"

namespace server::indexes {
namespace {

using Type = queries::Condition::Type;
using Match = queries::Term::Match;

// The entries of the dictionary that the prefixes, suffixes and infixes of a query may visit.
constexpr size_t kExpansionsMax = 4096;

constexpr uint64_t kLookupWork = 400;
constexpr uint64_t kSeekWork = 40;
constexpr uint64_t kRecordWork = 30;
constexpr uint64_t kCellWork = 3;
constexpr uint64_t kNumberWork = 4;
constexpr uint64_t kPointWork = 60;

// BM25
constexpr double kSaturation = 1.2;
constexpr double kLengthShare = 0.75;

bool HasAffix(std::string_view text, const queries::Term& term) {
  if (term.match == Match::kPrefix) return text.starts_with(term.text);
  if (term.match == Match::kSuffix) return text.ends_with(term.text);
  return text.find(term.text) != std::string_view::npos;
}

void SortUnique(std::vector<uint32_t>& ids) {
  std::sort(ids.begin(), ids.end());
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
}

bool Lists(const std::vector<uint32_t>& sorted, uint32_t id) {
  return std::binary_search(sorted.begin(), sorted.end(), id);
}

int RankOf(Type type) {
  if (type == Type::kSphere) return 3;
  if (type == Type::kCircle || type == Type::kPhrase) return 2;
  return type == Type::kNumbers ? 1 : 0;
}

}  // namespace

// A prefix stands for many terms, among which each word of each document is looked up.
void Matcher::TermSet::Seal() {
  constexpr size_t kIdsMin = 4;
  constexpr size_t kBitsPerIdMax = 4096;
  SortUnique(ids);
  if (ids.size() < kIdsMin || ids.back() - ids.front() > ids.size() * kBitsPerIdMax) return;
  bitmap.resize(ids.back() - ids.front() + 1);
  for (const TermId id : ids) bitmap[id - ids.front()] = true;
}

bool Matcher::TermSet::Has(TermId id) const {
  if (bitmap.empty()) return Lists(ids, id);
  const TermId offset = id - ids.front();  // A lower id wraps around.
  return offset < bitmap.size() && bitmap[offset];
}

Matcher::Matcher(Contents& contents, const queries::Condition& filter)
    : contents_(contents),
      counts_{.documents = contents.documents.size(), .words = contents.terms.total_words()},
      expansions_left_(kExpansionsMax),
      root_(Bind(filter)) {
  for (std::vector<const Node*> pending = {&root_}; !pending.empty();) {
    const Node* node = pending.back();
    pending.pop_back();
    if (!node->condition->distance_name.empty()) spheres_.push_back(node);
    for (const Node& child : node->children) pending.push_back(&child);
  }
}

Matcher::Node Matcher::Bind(const queries::Condition& condition) {
  Node node{.condition = &condition, .fields = condition.fields, .rank = RankOf(condition.type)};
  SortUnique(node.fields);
  work_ += kLookupWork + node.fields.size();
  ++narrow_work_;
  for (const queries::Condition& child : condition.children) {
    node.children.push_back(Bind(child));
    node.rank = std::max(node.rank, node.children.back().rank);
    node.has_text = node.has_text || node.children.back().has_text;
  }
  std::stable_sort(node.children.begin(), node.children.end(),
                   [](const Node& a, const Node& b) { return a.rank < b.rank; });

  if (condition.type == Type::kSphere) {
    const VectorColumn& column = contents_.vectors.at(node.fields[0]);
    node.row = column.space().Encode(condition.vector).value();
    work_ += 10 * column.distance_work();
    narrow_work_ += column.distance_work();
  } else if (condition.type == Type::kNumbers || condition.type == Type::kCircle) {
    narrow_work_ += condition.type == Type::kNumbers ? kNumberWork : kPointWork;
  } else if (!node.fields.empty()) {
    BindTerms(node);
  }
  return node;
}

void Matcher::BindTerms(Node& node) {
  const queries::Condition& condition = *node.condition;
  const std::vector<queries::Field>& fields = contents_.schema->fields;
  node.has_text = condition.type == Type::kWord || condition.type == Type::kPhrase;
  node.terms.resize(condition.type == Type::kPhrase ? condition.terms.size() : 1);
  TermSet& first = node.terms[0];
  if (condition.type == Type::kMissing)
    BindTerm(kMissingRealm, {.text = fields[node.fields[0]].name}, first);
  for (size_t i = 0; i < condition.terms.size(); ++i) {
    if (node.has_text) BindWord(condition.terms[i], condition.stems, node.terms[i]);
    if (!node.has_text) BindTerm(static_cast<Realm>(node.fields[0]), condition.terms[i], first);
  }
  first.Seal();

  node.trusts_postings = condition.type != Type::kPhrase && first.affixes.empty();
  for (uint32_t i = 0; i < fields.size() && node.has_text; ++i) {
    if (fields[i].type != queries::FieldType::kText || fields[i].no_index) continue;
    if (!Lists(node.fields, i) || (fields[i].no_stem && !first.by_stem.empty()))
      node.trusts_postings = false;
  }
  const uint64_t cells = contents_.terms.total_cells() / std::max<uint64_t>(counts_.documents, 1);
  const uint64_t record_work = kRecordWork + cells * kCellWork * (1 + 4 * first.affixes.size());
  if (!node.trusts_postings) narrow_work_ += record_work;
  if (node.has_text) score_work_ += record_work;
}

void Matcher::BindTerm(Realm realm, const queries::Term& term, TermSet& set) {
  const Dictionary& dictionary = contents_.terms.dictionary();
  work_ += kLookupWork;
  if (term.match == Match::kWhole) {
    if (const std::optional<TermId> id = dictionary.Find(realm, term.text)) set.ids.push_back(*id);
    return;
  }
  const size_t listed = set.ids.size();
  const auto visit = [&](TermId id) {
    if (expansions_left_ == 0) return false;
    --expansions_left_;
    work_ += kSeekWork;
    if (HasAffix(dictionary.text(id), term)) set.ids.push_back(id);
    return true;
  };
  const std::string_view text = term.text;
  if (dictionary.Scan(realm, term.match == Match::kPrefix ? text : "", visit)) return;
  set.ids.resize(listed);
  set.affixes.push_back(&term);
}

void Matcher::BindWord(const queries::Term& term, bool stems, TermSet& set) {
  BindTerm(kWordRealm, term, set);
  if (term.match != Match::kWhole) return;
  if (stems && !term.text.empty()) {
    contents_.terms.FindByStem(term.text, set.by_stem);
    SortUnique(set.by_stem);
    if (!set.ids.empty()) std::erase(set.by_stem, set.ids[0]);
    work_ += 3 * kLookupWork;
  }
  uint64_t matches = 0;
  for (const auto* ids : {&set.ids, &set.by_stem}) {
    for (const TermId id : *ids) matches += contents_.terms.dictionary().postings(id).size();
  }
  set.count_index = counts_.matches.size();
  counts_.matches.push_back(matches);
}

void Matcher::Narrow(const Node& node, Window& window) {
  work_ += 10 + (window.end() - window.begin()) / 64;
  if (window.IsEmpty()) return;
  switch (node.condition->type) {
    case Type::kEverything:
    case Type::kOptional:
      return;
    case Type::kNothing:
      return window.Clear();
    case Type::kAll:
      for (const Node& child : node.children) Narrow(child, window);
      return;
    case Type::kAny:
    case Type::kNot: {
      Window unmatched = window;
      for (const Node& child : node.children) {
        Window matched = unmatched;
        Narrow(child, matched);
        unmatched.Subtract(matched);
      }
      if (node.condition->type == Type::kNot) return window.Intersect(unmatched);
      return window.Subtract(unmatched);
    }
    case Type::kTags:
    case Type::kWord:
    case Type::kPhrase:
    case Type::kMissing:
      return NarrowByTerms(node, window);
    case Type::kNumbers:
    case Type::kCircle:
    case Type::kSphere:
      return NarrowByValues(node, window);
  }
}

void Matcher::NarrowByTerms(const Node& node, Window& window) {
  bool is_exact = node.trusts_postings;
  for (const TermSet& set : node.terms) {
    const size_t lists = set.ids.size() + set.by_stem.size();
    const size_t candidates = window.Count();
    if (!set.affixes.empty() || lists > candidates) {  // The records are the shorter way.
      is_exact = false;
      break;
    }
    Window listed = window.Emptied();
    for (const auto* ids : {&set.ids, &set.by_stem}) {
      for (const TermId id : *ids) contents_.terms.dictionary().postings(id).AddTo(listed);
    }
    work_ += lists * kSeekWork + 2 * listed.Count();
    window.Intersect(listed);
  }
  if (!is_exact) window.Keep([&](Doc doc) { return Occurrences(node, doc).first != 0; });
}

void Matcher::NarrowByValues(const Node& node, Window& window) {
  const queries::Condition& wanted = *node.condition;
  if (wanted.type == Type::kSphere) {
    const VectorColumn& column = contents_.vectors.at(node.fields[0]);
    work_ += window.Count() * column.distance_work();
    return window.Keep([&](Doc doc) {
      const char* row = column.RowOf(doc);
      return row != nullptr && column.space().Distance(node.row.data(), row) <= wanted.radius;
    });
  }
  const NumberColumn& column = contents_.numbers.at(node.fields[0]);
  const auto is_between = [&](double number, double) {
    work_ += kNumberWork;
    return number >= wanted.min && number <= wanted.max;
  };
  const auto is_near = [&](double longitude, double latitude) {
    work_ += kPointWork;
    return commands::MetersBetween({wanted.longitude, wanted.latitude}, {longitude, latitude}) <=
           wanted.radius;
  };
  work_ += window.Count();
  if (wanted.type == Type::kCircle)
    return window.Keep([&](Doc doc) { return column.Any(doc, is_near); });
  window.Keep([&](Doc doc) { return column.Any(doc, is_between); });
}

bool Matcher::Matches(const Node& node, Doc doc) {
  Window one(doc, doc + 1);
  one.Add(doc);
  Narrow(node, one);
  return !one.IsEmpty();
}

bool Matcher::Contains(const TermSet& set, const queries::Field& field, TermId id) const {
  if (set.Has(id) || (!field.no_stem && Lists(set.by_stem, id))) return true;
  const Dictionary& dictionary = contents_.terms.dictionary();
  if (set.affixes.empty() || id == kGap || dictionary.realm(id) == kMissingRealm) return false;
  return std::ranges::any_of(
      set.affixes, [&](const queries::Term* term) { return HasAffix(dictionary.text(id), *term); });
}

std::pair<size_t, double> Matcher::Occurrences(const Node& node, Doc doc) {
  std::pair<size_t, double> found = {0, 0};
  work_ += kRecordWork;
  contents_.terms.ForEachField(doc, [&](uint32_t index, std::span<const TermId> ids) {
    if (!Lists(node.fields, index)) return;
    const queries::Field& field = contents_.schema->fields[index];
    const size_t length = node.terms.size();
    for (size_t first = 0; first + length <= ids.size(); ++first) {
      size_t same = 0;
      while (same < length && Contains(node.terms[same], field, ids[first + same])) ++same;
      work_ += kCellWork * (1 + same + 4 * node.terms[0].affixes.size());
      if (same == length) found = {found.first + 1, found.second + field.weight};
    }
  });
  return found;
}

double Matcher::Score(Doc doc, const queries::TextCounts& counts) {
  return contents_.schema->score * (root_.has_text ? Score(root_, doc, counts) : 1);
}

// It is 0 if the node does not match.
double Matcher::Score(const Node& node, Doc doc, const queries::TextCounts& counts) {
  const queries::Condition& condition = *node.condition;
  if (!node.has_text || condition.type == Type::kNot) return 0;
  if (node.terms.empty()) {
    if (condition.type == Type::kAll && &node != &root_ && !Matches(node, doc)) return 0;
    double sum = 0;
    for (const Node& child : node.children) sum += Score(child, doc, counts);
    return condition.weight * sum;
  }

  const double frequency = Occurrences(node, doc).second;
  if (frequency == 0) return 0;
  const auto documents = static_cast<double>(counts.documents);
  double rarity = 0;
  for (const TermSet& set : node.terms) {
    if (set.count_index.value_or(SIZE_MAX) >= counts.matches.size()) {
      rarity += 1;  // A part of a word is not counted.
      continue;
    }
    const double matches =
        std::min(static_cast<double>(counts.matches[set.count_index.value_or(0)]), documents);
    rarity += std::log1p((documents - matches + 0.5) / (matches + 0.5));
  }
  const double length = contents_.terms.CountWords(doc) * documents /
                        static_cast<double>(std::max<uint64_t>(counts.words, 1));
  return condition.weight * rarity * frequency * (kSaturation + 1) /
         (frequency + kSaturation * (1 - kLengthShare + kLengthShare * length));
}

std::optional<float> Matcher::Distance(std::string_view name, Doc doc) const {
  for (const Node* sphere : spheres_) {
    if (sphere->condition->distance_name != name) continue;
    const VectorColumn& column = contents_.vectors.at(sphere->fields[0]);
    const char* row = column.RowOf(doc);
    if (row == nullptr) continue;
    const float distance = column.space().Distance(sphere->row.data(), row);
    if (distance <= sphere->condition->radius) return distance;
  }
  return std::nullopt;
}

}  // namespace server::indexes
