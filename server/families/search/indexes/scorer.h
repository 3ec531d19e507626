// The formulas of the scorers. A Matcher adds up Weigh for the terms of a document.
#pragma once

#include <cstddef>

#include "server/families/search/indexes/contents.h"

namespace server::indexes {

class Scorer {
 public:
  // The arguments must outlive it.
  Scorer(const Contents& contents, const queries::Extras& extras, const queries::TextCounts& sums)
      : contents_(contents), extras_(extras), sums_(sums) {}

  bool is(queries::Scoring scoring) const { return scoring_ == scoring; }
  bool is_tf_idf() const {
    return is(queries::Scoring::kTfIdf) || is(queries::Scoring::kTfIdfByLength);
  }
  bool counts_distances() const { return is_tf_idf() || is(queries::Scoring::kOldBm25); }

  // The inverse document frequency of an element of TextCounts::matches. Beyond them it is 1.
  double Rarity(size_t count_index) const;
  double Weigh(double rarity, double frequency, Doc doc) const;
  double Norm(Doc doc) const;  // The sum is divided by it.
  double Finish(double sum, Doc doc) const;

 private:
  const Contents& contents_;
  const queries::Extras& extras_;
  const queries::TextCounts& sums_;
  queries::Scoring scoring_ = extras_.scoring;
};

}  // namespace server::indexes
