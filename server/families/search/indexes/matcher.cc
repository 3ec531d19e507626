#include "server/families/search/indexes/matcher.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "server/commands/sorted_sets/geo_hash.h"

namespace server::indexes {
namespace {

using Type = queries::Condition::Type;
using Match = queries::Term::Match;

// The entries of the dictionary that the patterns of a query may visit. A pattern that needs more
// is compared with each document's terms instead, so that no match is cut off.
constexpr size_t kExpansionsMax = 4096;
constexpr uint64_t kExpansionWork = 1000;  // A long entry counts as several.

constexpr uint64_t kLookupWork = 400;
constexpr uint64_t kSeekWork = 40;
constexpr uint64_t kSkipWork = 200;
constexpr uint64_t kRecordWork = 30;
constexpr uint64_t kCellWork = 3;
constexpr uint64_t kNumberWork = 4;
constexpr uint64_t kPointWork = 60;
constexpr uint64_t kNormWork = 50;  // For each word.

constexpr size_t kUncounted = SIZE_MAX;  // In place of a count's index, for a part of a term.

// Visits the words that may match a fuzzy word. Returns false as soon as `visit` does.
bool SkipThrough(const Dictionary& dictionary, const queries::Pattern& pattern,
                 base::FunctionRef<bool(TermId id)> visit) {
  for (std::optional<std::string> next = ""; next;) {
    const std::optional<TermId> id = dictionary.Seek(kWordRealm, *next);
    if (!id) break;
    if (!visit(*id)) return false;
    next = pattern.SkipFrom(dictionary.text(*id));
  }
  return true;
}

template <typename Id>
void SortUnique(std::vector<Id>& ids) {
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

Matcher::Matcher(Contents& contents, const queries::Query& query, const queries::TextCounts* sums)
    : contents_(contents),
      options_(query.extras),
      counts_{.documents = contents.documents.size(), .words = contents.terms.total_words()},
      sums_(sums != nullptr ? *sums : counts_),
      scorer_(contents, query.extras, sums_),
      expansions_left_(kExpansionsMax),
      root_(Bind(query.filter)) {
  if (scorer_.counts_distances())
    score_work_ +=
        4 * score_work_ + kNormWork * counts_.words / std::max<uint64_t>(counts_.documents, 1);
  has_exact_sums_ =
      sums != nullptr && sums->matches.size() == counts_.matches.size() + exact_counts_.size();
  for (std::vector<const Node*> pending = {&root_}; !pending.empty();) {
    const Node* node = pending.back();
    pending.pop_back();
    if (node->condition->type == Type::kSphere && !node->condition->distance_name.empty())
      spheres_.push_back(node);
    for (const Node& child : node->children) pending.push_back(&child);
  }
}

queries::TextCounts Matcher::CountTerms() const {
  queries::TextCounts all = counts_;
  all.matches.insert(all.matches.end(), exact_counts_.begin(), exact_counts_.end());
  return all;
}

Matcher::Node Matcher::Bind(const queries::Condition& condition) {
  Node node{.condition = &condition, .fields = condition.fields, .rank = RankOf(condition.type)};
  SortUnique(node.fields);
  work_ += kLookupWork + node.fields.size();
  ++narrow_work_;
  const uint64_t score_work_before = score_work_;
  node.has_proximity = condition.proximity.is_set();
  for (const queries::Condition& child : condition.children) {
    node.children.push_back(Bind(child));
    node.rank = std::max(node.rank, node.children.back().rank);
    node.has_proximity = node.has_proximity || node.children.back().has_proximity;
    node.has_text = node.has_text || node.children.back().has_text;
    if (condition.type != Type::kNot && node.children.back().has_tags) node.has_tags = true;
  }
  std::stable_sort(node.children.begin(), node.children.end(),
                   [](const Node& a, const Node& b) { return a.rank < b.rank; });
  node.order.resize(node.children.size());
  for (size_t i = 0; i < node.children.size(); ++i)
    node.order[static_cast<size_t>(node.children[i].condition - condition.children.data())] = i;
  if (condition.proximity.is_set()) narrow_work_ += 4 * (score_work_ - score_work_before);

  if (condition.type == Type::kSphere) {
    const VectorColumn& column = contents_.vectors.at(node.fields[0]);
    node.row = column.space().Encode(condition.vector).value();
    work_ += 10 * column.distance_work();
    narrow_work_ += column.document_work();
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
  node.has_tags = condition.type == Type::kTags;
  node.terms.resize(condition.type == Type::kPhrase ? condition.terms.size() : 1);
  TermSet& first = node.terms[0];
  if (condition.type == Type::kMissing)
    BindTerm(kMissingRealm, {.text = fields[node.fields[0]].name}, first);
  for (size_t i = 0; i < condition.terms.size(); ++i) {
    if (node.has_text) BindWord(condition.terms[i], condition.stems, node.terms[i]);
    if (node.has_tags) BindTag(condition.terms[i], node);
  }
  first.Seal();
  if (condition.type == Type::kWord && first.count_index) CountExactWord(node);

  node.trusts_postings = condition.type != Type::kPhrase && first.patterns.empty();
  for (uint32_t i = 0; i < fields.size() && node.has_text; ++i) {
    if (fields[i].type != queries::FieldType::kText || fields[i].no_index) continue;
    if (!Lists(node.fields, i) ||
        ((fields[i].no_stem || contents_.schema->language_field) && !first.by_stem.empty()))
      node.trusts_postings = false;
  }
  const uint64_t cells = contents_.terms.total_cells() / std::max<uint64_t>(counts_.documents, 1);
  const uint64_t record_work = kRecordWork + cells * (kCellWork + first.pattern_work);
  if (!node.trusts_postings) narrow_work_ += record_work;
  if (node.has_text) score_work_ += record_work;
  if (node.has_tags) score_work_ += first.patterns.empty() ? 2 * kRecordWork : record_work;
}

void Matcher::BindTerm(Realm realm, const queries::Term& term, TermSet& set) {
  const Dictionary& dictionary = contents_.terms.dictionary();
  work_ += kLookupWork;
  if (term.match == Match::kWhole) {
    if (const std::optional<TermId> id = dictionary.Find(realm, term.text)) set.ids.push_back(*id);
    return;
  }
  const size_t listed = set.ids.size();
  queries::Pattern pattern(term);
  const bool skips = term.match == Match::kFuzzy;
  uint64_t visits = 0;
  uint64_t compare_work = 0;
  const auto visit = [&](TermId id) {
    if (expansions_left_ == 0) return false;
    work_ += skips ? kSkipWork : kSeekWork;
    const uint64_t before = work_;
    if (Fits(pattern, id)) set.ids.push_back(id);
    ++visits;
    compare_work += work_ - before;
    expansions_left_ -= std::min<size_t>(expansions_left_, 1 + (work_ - before) / kExpansionWork);
    return true;
  };
  if (skips ? SkipThrough(dictionary, pattern, visit)
            : dictionary.Scan(realm, pattern.prefix(), visit))
    return;
  set.ids.resize(listed);
  // Long terms cost more. With a low estimate, each step would begin with a window in vain.
  set.pattern_work += visits == 0 ? pattern.work() : compare_work / visits;
  set.patterns.push_back(std::move(pattern));
}

void Matcher::BindWord(const queries::Term& term, bool stems, TermSet& set) {
  BindTerm(kWordRealm, term, set);
  if (term.match != Match::kWhole) return;
  if (stems && !term.text.empty()) {
    set.stem = contents_.terms.Stem(term.text, options_.language);
    contents_.terms.FindByStem(set.stem, set.by_stem);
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

void Matcher::BindTag(const queries::Term& term, Node& node) {
  TermSet& set = node.terms[0];
  const size_t listed = set.ids.size();
  BindTerm(static_cast<Realm>(node.fields[0]), term, set);
  if (term.match != Match::kWhole) return;
  const bool is_known = set.ids.size() > listed;
  if (is_known) node.tag_indexes.emplace(set.ids.back(), exact_counts_.size());
  exact_counts_.push_back(is_known ? contents_.terms.dictionary().postings(set.ids.back()).size()
                                   : 0);
}

void Matcher::CountExactWord(Node& node) {
  const std::string& word = node.condition->terms[0].text;
  const std::vector<TermId>& ids = node.terms[0].ids;
  const auto has_stems = [this](uint32_t field) {
    return !contents_.schema->fields[field].no_stem;
  };
  node.stems = node.condition->stems && std::ranges::any_of(node.fields, has_stems);
  node.is_own_stem = node.stems && node.terms[0].stem == word;
  node.exact_index = exact_counts_.size();
  exact_counts_.push_back(ids.empty() ? 0 : contents_.terms.dictionary().postings(ids[0]).size());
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
      for (const Node& child : node.children) {
        if (!node.condition->proximity.is_set() || !child.has_proximity) Narrow(child, window);
      }
      if (node.condition->proximity.is_set())
        window.Keep([&](Doc doc) { return Locate(node, doc).has_value(); });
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
    if (!set.patterns.empty() || lists > candidates) {  // The records are the shorter way.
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
  if (!is_exact) window.Keep([&](Doc doc) { return Occurrences(node, doc).count != 0; });
}

void Matcher::NarrowByValues(const Node& node, Window& window) {
  const queries::Condition& wanted = *node.condition;
  if (wanted.type == Type::kSphere) {
    const VectorColumn& column = contents_.vectors.at(node.fields[0]);
    work_ += window.Count() * column.document_work();
    return window.Keep([&](Doc doc) {
      const std::optional<float> distance = column.Distance(node.row.data(), doc);
      return distance && *distance <= wanted.radius;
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

bool Matcher::Fits(const queries::Pattern& pattern, TermId id) const {
  return pattern.Matches(contents_.terms.dictionary().text(id), work_, work_max_);
}

bool Matcher::Contains(const TermSet& set, const queries::Field& field, TermId id, Doc doc) const {
  if (set.Has(id)) return true;
  if (!field.no_stem && Lists(set.by_stem, id)) return contents_.terms.HasStemIn(doc, id, set.stem);
  const Dictionary& dictionary = contents_.terms.dictionary();
  if (set.patterns.empty() || id == kGap || dictionary.realm(id) == kMissingRealm) return false;
  return !is_exhausted() &&
         std::ranges::any_of(set.patterns, [&](const auto& pattern) { return Fits(pattern, id); });
}

Matcher::Frequency Matcher::Occurrences(const Node& node, Doc doc, Marks* marks) {
  Frequency found;
  size_t cells = 0;
  work_ += kRecordWork;
  contents_.terms.ForEachField(doc, [&](uint32_t index, std::span<const TermId> ids) {
    const size_t offset = std::exchange(cells, cells + ids.size());
    if (!Lists(node.fields, index)) return;
    const queries::Field& field = contents_.schema->fields[index];
    const size_t length = node.terms.size();
    for (size_t first = 0; first + length <= ids.size() && !is_exhausted(); ++first) {
      size_t same = 0;
      while (same < length && Contains(node.terms[same], field, ids[first + same], doc)) ++same;
      work_ += kCellWork * (1 + same);
      if (same != length) continue;
      ++found.count;
      found.weighted += field.weight;
      if (node.terms[0].Has(ids[first])) found.exact += field.weight;
      if (marks == nullptr) continue;
      marks->resize(offset + first);
      marks->resize(offset + first + length, true);
    }
  });
  return found;
}

// Returns the words by which the node matches, or nullopt if it does not.
std::optional<Marks> Matcher::Locate(const Node& node, Doc doc) {
  const queries::Condition& condition = *node.condition;
  Marks marks;
  bool matches = condition.type == Type::kAll;
  if (!node.has_text || condition.type == Type::kOptional) {
    matches = Matches(node, doc);
  } else if (condition.type == Type::kNot) {
    matches = !Locate(node.children[0], doc);
  } else if (node.children.empty()) {
    matches = Occurrences(node, doc, &marks).count != 0;
  } else {
    std::vector<Marks> operands;
    for (const size_t index : node.order) {
      std::optional<Marks> own = Locate(node.children[index], doc);
      if (!own && condition.type == Type::kAll) return std::nullopt;
      if (!own) continue;
      matches = true;
      work_ += 3 * (kRecordWork + kCellWork * own->size());
      AddMarks(*own, marks);
      if (condition.proximity.is_set() && !own->empty()) operands.push_back(std::move(*own));
    }
    matches = matches && AreNear(contents_, doc, operands, condition.proximity);
  }
  return matches ? std::optional(std::move(marks)) : std::nullopt;
}

std::set<std::string_view> Matcher::FoundWords(Doc doc, uint32_t field) const {
  std::vector<TermId> ids;
  contents_.terms.ForEachField(doc, [&](uint32_t index, std::span<const TermId> own) {
    if (index == field) ids.assign(own.begin(), own.end());
  });
  SortUnique(ids);
  std::set<std::string_view> words;
  for (std::vector<const Node*> pending = {&root_}; !pending.empty();) {
    const Node* node = pending.back();
    pending.pop_back();
    if (node->condition->type == Type::kNot || !node->has_text) continue;
    for (const Node& child : node->children) pending.push_back(&child);
    if (!Lists(node->fields, field)) continue;
    for (const TermSet& set : node->terms) {
      for (const TermId id : ids) {
        if (Contains(set, contents_.schema->fields[field], id, doc))
          words.insert(contents_.terms.dictionary().text(id));
      }
    }
  }
  return words;
}

double Matcher::Score(Doc doc) {
  const bool has_terms = root_.has_text || (root_.has_tags && has_exact_sums_);
  if (!has_terms || scorer_.is(queries::Scoring::kDocument)) return scorer_.Finish(1, doc);
  const double sum = Score(root_, doc);
  if (scorer_.is(queries::Scoring::kDisMax)) return sum;
  if (!scorer_.counts_distances()) return scorer_.Finish(sum, doc);
  work_ += kNormWork * contents_.terms.CountWords(doc);
  return scorer_.Finish(sum / scorer_.Norm(doc) / Spread(root_, doc), doc);
}

// It is 0 if the node does not match.
double Matcher::Score(const Node& node, Doc doc) {
  const queries::Condition& condition = *node.condition;
  if (!(node.has_text || node.has_tags) || condition.type == Type::kNot) return 0;
  if (!node.terms.empty()) return node.has_text ? ScoreText(node, doc) : ScoreTags(node, doc);
  if (condition.type == Type::kAll && &node != &root_ && !Matches(node, doc)) return 0;
  double sum = 0;
  const bool takes_best = condition.type == Type::kAny && scorer_.is(queries::Scoring::kDisMax);
  for (const Node& child : node.children)
    sum = takes_best ? std::max(sum, Score(child, doc)) : sum + Score(child, doc);
  return condition.weight * sum;
}

// A word and its stem are two terms, so the word that was asked for scores twice. They are one term
// if the word is its own stem and the index has no other form of it. The older BM25 counts the stem
// only where the word is missing.
double Matcher::ScoreText(const Node& node, Doc doc) {
  const Frequency frequency = Occurrences(node, doc);
  if (frequency.weighted == 0) return 0;
  const double weight = node.condition->weight;
  double rarity = 0;
  for (const TermSet& set : node.terms)
    rarity += scorer_.Rarity(set.count_index.value_or(kUncounted));
  const double by_stem = scorer_.Weigh(weight * rarity, frequency.weighted, doc);
  if (scorer_.is(queries::Scoring::kDisMax)) return by_stem;
  const std::optional<size_t> stem_index = node.terms[0].count_index;
  if (!has_exact_sums_ || node.condition->type != Type::kWord || !stem_index) return by_stem;

  const size_t index = counts_.matches.size() + node.exact_index;
  const double by_word = scorer_.Weigh(weight * scorer_.Rarity(index), frequency.exact, doc);
  if (scorer_.is(queries::Scoring::kOldBm25)) return frequency.exact != 0 ? by_word : by_stem;
  const bool is_only_form = node.is_own_stem && sums_.matches[index] == sums_.matches[*stem_index];
  return node.stems && !is_only_form ? by_word + by_stem : by_word;
}

// Each whole tag counts once, and so do all parts of tags together.
double Matcher::ScoreTags(const Node& node, Doc doc) {
  if (!has_exact_sums_ || !options_.scores_tags) return 0;
  matched_tags_.clear();
  contents_.terms.ForEachField(doc, [&](uint32_t field, std::span<const TermId> ids) {
    if (field != node.fields[0] || is_exhausted()) return;
    work_ += kCellWork * ids.size();
    for (const TermId id : ids) {
      if (!Contains(node.terms[0], contents_.schema->fields[field], id, doc)) continue;
      const auto whole = node.tag_indexes.find(id);
      matched_tags_.push_back(
          whole != node.tag_indexes.end() ? counts_.matches.size() + whole->second : kUncounted);
    }
  });
  SortUnique(matched_tags_);
  double rarity = 0;
  for (const size_t index : matched_tags_) rarity += scorer_.Rarity(index);
  if (scorer_.is(queries::Scoring::kDisMax)) rarity = std::min(rarity, 1.0);
  return scorer_.Weigh(node.condition->weight * rarity, 1, doc);
}

// The root of the squared distances between neighbouring operands of the outermost junction of
// words.
double Matcher::Spread(const Node& node, Doc doc) {
  if (node.condition->type != Type::kAll && node.condition->type != Type::kAny) return 1;
  if (std::ranges::count_if(node.children, &Node::has_text) == 1)
    return Spread(*std::ranges::find_if(node.children, &Node::has_text), doc);
  double squares = 0;
  Marks previous;
  for (const size_t index : node.order) {
    Marks own = Locate(node.children[index], doc).value_or(Marks());
    if (own.empty()) continue;
    if (!previous.empty()) squares += std::pow(LeastDistance(contents_, doc, previous, own), 2);
    previous = std::move(own);
  }
  return std::sqrt(std::max(squares, 1.0));
}

std::optional<float> Matcher::Distance(std::string_view name, Doc doc) const {
  for (const Node* sphere : spheres_) {
    if (sphere->condition->distance_name != name) continue;
    const VectorColumn& column = contents_.vectors.at(sphere->fields[0]);
    const std::optional<float> distance = column.Distance(sphere->row.data(), doc);
    if (distance && *distance <= sphere->condition->radius) return distance;
  }
  return std::nullopt;
}

}  // namespace server::indexes
