// The filter of a query, bound to the terms of one table. It is valid until the table changes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/families/search/indexes/contents.h"
#include "server/families/search/indexes/scorer.h"
#include "server/families/search/indexes/term_set.h"
#include "server/families/search/indexes/word_positions.h"
#include "server/families/search/queries/limits.h"
#include "server/families/search/queries/pattern.h"

namespace server::indexes {

class Matcher {
 public:
  // `sums` adds up CountTerms of all partitions. Without it, only stems score, by this table's
  // counts.
  Matcher(Contents& contents, const queries::Query& query,
          const queries::TextCounts* sums = nullptr);

  queries::TextCounts CountTerms() const;
  uint64_t work() const { return work_; }                // Done so far, in the unit of Step::work.
  uint64_t narrow_work() const { return narrow_work_; }  // For one document, at worst.
  uint64_t score_work() const { return score_work_; }

  // Beyond so much further work it stops reading documents, and its results are wrong until the
  // next call. At first it may do queries::kUninterruptedWorkMax.
  void AllowWork(uint64_t work) { work_max_ = work_ + work; }
  bool is_exhausted() const { return work_ > work_max_; }

  void Narrow(Window& window) { Narrow(root_, window); }  // Keeps the documents that match.
  bool Matches(Doc doc) { return Matches(root_, doc); }
  double Score(Doc doc);  // The document must match.
  // The distance that a VECTOR_RANGE yields under this name, if the document is within it.
  std::optional<float> Distance(std::string_view name, Doc doc) const;
  // The words in a text field of the document that the query asks for.
  std::set<std::string_view> FoundWords(Doc doc, uint32_t field) const;

 private:
  struct Node {
    const queries::Condition* condition;
    std::vector<Node> children = {};    // The cheapest first.
    std::vector<TermSet> terms = {};    // One, except in a phrase.
    std::vector<uint32_t> fields = {};  // Sorted.
    bool trusts_postings = false;       // No document needs a look at its record.
    bool has_text = false;
    bool has_tags = false;           // Outside of a negation.
    bool stems = false;              // A word also matches by its stem, in at least one field.
    bool has_proximity = false;      // It or a node below it.
    std::vector<size_t> order = {};  // The indexes of `children`, as the query has them.
    bool is_own_stem = false;
    size_t exact_index = 0;                     // In `exact_counts_`, for a whole word.
    std::map<TermId, size_t> tag_indexes = {};  // The same for the whole tags that the table has.
    int rank = 0;                               // Of its cost. It does not depend on the table.
    std::string row = {};
  };

  // How often a document has the terms of a node.
  struct Frequency {
    size_t count = 0;
    double weighted = 0;  // By the weights of the fields.
    double exact = 0;     // The part of `weighted` that needs no stemming.
  };

  Node Bind(const queries::Condition& condition);
  void BindTerms(Node& node);
  void BindTerm(Realm realm, const queries::Term& term, TermSet& set);
  void BindWord(const queries::Term& term, bool stems, TermSet& set);
  void BindTag(const queries::Term& term, Node& node);
  void CountExactWord(Node& node);

  void Narrow(const Node& node, Window& window);
  void NarrowByTerms(const Node& node, Window& window);
  void NarrowByValues(const Node& node, Window& window);
  bool Matches(const Node& node, Doc doc);
  bool Fits(const queries::Pattern& pattern, TermId id) const;
  bool Contains(const TermSet& set, const queries::Field& field, TermId id, Doc doc) const;
  Frequency Occurrences(const Node& node, Doc doc, Marks* marks = nullptr);
  std::optional<Marks> Locate(const Node& node, Doc doc);

  double Score(const Node& node, Doc doc);
  double ScoreText(const Node& node, Doc doc);
  double ScoreTags(const Node& node, Doc doc);
  double Spread(const Node& node, Doc doc);

  Contents& contents_;
  const queries::Extras& options_;
  queries::TextCounts counts_;          // With the first part of its `matches`.
  std::vector<uint64_t> exact_counts_;  // The second part.
  const queries::TextCounts& sums_;
  Scorer scorer_;
  bool has_exact_sums_ = false;
  std::vector<size_t> matched_tags_;  // A buffer of ScoreTags.
  size_t expansions_left_;
  mutable uint64_t work_ = 0;
  uint64_t work_max_ = queries::kUninterruptedWorkMax;
  uint64_t narrow_work_ = 0;
  uint64_t score_work_ = 0;
  Node root_;
  std::vector<const Node*> spheres_;  // Those that name their distance.
};

}  // namespace server::indexes
