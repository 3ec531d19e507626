#include "server/sampling/compression_estimate.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "storage/keyspace/tiering/dictionaries.h"

namespace server {
namespace {

struct PrefixSample {
  Tally tally;
  double plain_bytes = 0;  // Of the values that could be compressed, and are not.
  std::vector<const storage::ItemHead*> plain;
};

// Some values serve as the dictionary for others. A trained one gains more, but takes too long.
double TryCompressing(std::span<const storage::ItemHead* const> items) {
  constexpr size_t kSampleBytes = 32 << 10;
  std::string buffer;
  std::string content;
  size_t next = 0;
  while (next < items.size() / 2 && content.size() < kSampleBytes)
    content += storage::PayloadOf(*items[next++], buffer).substr(0, kSampleBytes / 4);
  const storage::DictionaryPtr dictionary = storage::Dictionary::Make(std::move(content), nullptr);
  size_t plain = 1;
  size_t compressed = 1;
  while (next < items.size() && plain < kSampleBytes) {
    const std::string_view payload =
        storage::PayloadOf(*items[next++], buffer).substr(0, kSampleBytes);
    plain += payload.size();
    compressed += std::min(payload.size(), dictionary->CompressedBytesOf(payload));
  }
  return static_cast<double>(compressed) / static_cast<double>(plain);
}

}  // namespace

std::vector<Tally> EstimateCompression(KeySurvey& survey, const PrefixCounts& prefixes,
                                       int64_t now_ms) {
  constexpr size_t kSampledKeys = 4096;
  constexpr size_t kRowsMax = 16;
  std::map<std::string_view, PrefixSample> by_prefix;
  survey.Sample(kSampledKeys, now_ms, [&](const storage::ItemHead& item, double weight) {
    if (item.is_cold()) return;
    PrefixSample& sample = by_prefix[prefixes.PrefixOf(item.key())];
    sample.tally.keys += weight;
    sample.tally.rank += weight * static_cast<double>(item.loaded_bytes());
    sample.tally.bytes += weight * static_cast<double>(item.memory_bytes());
    if (item.is_compressed() || !storage::IsCompressible(item)) return;
    sample.plain_bytes +=
        weight * static_cast<double>(std::max(item.value_bytes(), item.value_size()));
    sample.plain.push_back(&item);
  });
  std::vector<PrefixSample> samples;
  for (auto& [prefix, sample] : by_prefix)
    samples.emplace_back(std::move(sample)).tally.name = prefix;
  std::ranges::sort(samples, std::greater(),
                    [](const PrefixSample& each) { return each.tally.rank; });
  samples.resize(std::min(samples.size(), kRowsMax));
  std::vector<Tally> rows;
  for (PrefixSample& sample : samples) {
    sample.tally.bytes -=
        std::min(sample.tally.bytes, sample.plain_bytes * (1 - TryCompressing(sample.plain)));
    rows.push_back(std::move(sample.tally));
  }
  return rows;
}

}  // namespace server
