// The filter of a query, bound to the terms of one table. It is valid until the table changes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/families/indexes/contents.h"

namespace server::indexes {

class Matcher {
 public:
  Matcher(Contents& contents, const queries::Condition& filter);

  const queries::TextCounts& own_counts() const { return counts_; }
  uint64_t work() const { return work_; }                // Done so far, in the unit of Step::work.
  uint64_t narrow_work() const { return narrow_work_; }  // For one document, at worst.
  uint64_t score_work() const { return score_work_; }

  void Narrow(Window& window) { Narrow(root_, window); }  // Keeps the documents that match.
  bool Matches(Doc doc) { return Matches(root_, doc); }
  double Score(Doc doc, const queries::TextCounts& counts);  // The document must match.
  // The distance that a VECTOR_RANGE yields under this name, if the document is within it.
  std::optional<float> Distance(std::string_view name, Doc doc) const;

 private:
  // The terms of the table that one term of the query stands for.
  struct TermSet {
    std::vector<TermId> ids;                    // Sorted, like `by_stem`.
    std::vector<TermId> by_stem;                // They do not count in a field with NOSTEM.
    std::vector<const queries::Term*> affixes;  // Those with too many terms to list them.
    std::optional<size_t> count_index;          // In TextCounts::matches, for a whole word.
    std::vector<bool> bitmap;                   // Empty, or `ids` again, counted from the first.

    void Seal();                // Call it after adding ids.
    bool Has(TermId id) const;  // In `ids`.
  };

  struct Node {
    const queries::Condition* condition;
    std::vector<Node> children = {};    // The cheapest first.
    std::vector<TermSet> terms = {};    // One, except in a phrase.
    std::vector<uint32_t> fields = {};  // Sorted.
    bool trusts_postings = false;       // No document needs a look at its record.
    bool has_text = false;
    int rank = 0;  // Of its cost. It does not depend on the table.
    std::string row = {};
  };

  Node Bind(const queries::Condition& condition);
  void BindTerms(Node& node);
  void BindTerm(Realm realm, const queries::Term& term, TermSet& set);
  void BindWord(const queries::Term& term, bool stems, TermSet& set);

  void Narrow(const Node& node, Window& window);
  void NarrowByTerms(const Node& node, Window& window);
  void NarrowByValues(const Node& node, Window& window);
  bool Matches(const Node& node, Doc doc);
  bool Contains(const TermSet& set, const queries::Field& field, TermId id) const;
  // The occurrences of the node's terms, and their sum with the weights of their fields.
  std::pair<size_t, double> Occurrences(const Node& node, Doc doc);
  double Score(const Node& node, Doc doc, const queries::TextCounts& counts);

  Contents& contents_;
  queries::TextCounts counts_;
  size_t expansions_left_;
  uint64_t work_ = 0;
  uint64_t narrow_work_ = 0;
  uint64_t score_work_ = 0;
  Node root_;
  std::vector<const Node*> spheres_;  // Those that name their distance.
};

}  // namespace server::indexes
