#include "server/families/search/indexes/scorer.h"

#include <algorithm>
#include <cmath>
#include <unordered_map>

namespace server::indexes {

using queries::Scoring;

double Scorer::Rarity(size_t count_index) const {
  if (count_index >= sums_.matches.size() || is(Scoring::kDisMax)) return 1;
  const auto documents = static_cast<double>(sums_.documents);
  const double matches = std::min(static_cast<double>(sums_.matches[count_index]), documents);
  if (counts_distances())
    return std::floor(std::log2(1 + (documents + 1) / std::max(matches, 1.0)));
  return std::log1p((documents - matches + 0.5) / (matches + 0.5));
}

double Scorer::Weigh(double rarity, double frequency, Doc doc) const {
  constexpr double kSaturation = 1.2;
  constexpr double kLengthShare = 0.75;
  if (is_tf_idf() || is(Scoring::kDisMax)) return rarity * frequency;
  if (is(Scoring::kOldBm25)) {  // Redis has a float here, and not the relative length.
    const double average = static_cast<double>(sums_.words) /
                           static_cast<double>(std::max<uint64_t>(sums_.documents, 1));
    return rarity * frequency /
           (frequency + double{static_cast<float>(kSaturation)} * ((1 + average) / 2));
  }
  const double length = contents_.terms.CountWords(doc) * static_cast<double>(sums_.documents) /
                        static_cast<double>(std::max<uint64_t>(sums_.words, 1));
  return rarity * frequency * (kSaturation + 1) /
         (frequency + kSaturation * (1 - kLengthShare + kLengthShare * length));
}

double Scorer::Norm(Doc doc) const {
  constexpr size_t kCountedWordsMax = 4096;  // A word that first occurs later is hardly frequent.
  if (!is_tf_idf()) return 1;
  std::unordered_map<TermId, double> frequencies;
  double norm = 0;
  contents_.terms.ForEachField(doc, [&](uint32_t index, std::span<const TermId> ids) {
    if (contents_.terms.dictionary().realm(ids[0]) != kWordRealm) return;
    const double weight = contents_.schema->fields[index].weight;
    for (const TermId id : ids) {
      if (id == kGap) continue;
      if (is(Scoring::kTfIdfByLength)) {
        norm += weight;
      } else if (frequencies.size() < kCountedWordsMax || frequencies.contains(id)) {
        norm = std::max(norm, frequencies[id] += weight);
      }
    }
  });
  return norm > 0 ? norm : 1;
}

double Scorer::Finish(double sum, Doc doc) const {
  const double own = contents_.scores.First(doc);
  const double score = (std::isfinite(own) ? own : contents_.schema->score) * sum;
  return is(Scoring::kBm25Tanh) ? std::tanh(score / std::max(extras_.tanh_factor, 1U)) : score;
}

}  // namespace server::indexes
