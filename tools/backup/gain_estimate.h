// Estimates from a sample how much `compression` saves of a file's values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/keyspace/tiering/dictionaries.h"

namespace backup {

class GainEstimate {
 public:
  void Add(const storage::Item& item) {
    constexpr uint64_t kSampleEvery = 32;
    constexpr size_t kLessonBytes = 4 << 10;
    if (!storage::IsCompressible(item)) return;
    const size_t bytes = std::max(item.value_bytes(), item.value_size());
    plain_bytes_ += bytes;
    if (dictionary_ && values_++ % kSampleEvery != 0) return;
    std::string buffer;
    const std::string_view payload = storage::PayloadOf(item, buffer);
    if (dictionary_) {
      sampled_bytes_ += static_cast<double>(bytes);
      left_bytes_ += static_cast<double>(std::min(bytes, dictionary_->CompressedBytesOf(payload)));
      return;
    }
    content_ += payload.substr(0, kLessonBytes);
    if (content_.size() >= storage::Dictionary::kBytesMax)
      dictionary_ = storage::Dictionary::Make(content_, nullptr);
  }

  // Trained dictionaries gain more than this one, and a store must take its own backup.
  uint64_t saved_bytes() const {
    constexpr double kLeftByTraining = 2.0 / 3;
    const double left = left_bytes_ / sampled_bytes_;
    return static_cast<uint64_t>(static_cast<double>(plain_bytes_) *
                                 (1 - left * std::max(kLeftByTraining, left)));
  }

 private:
  std::string content_;
  storage::DictionaryPtr dictionary_;
  uint64_t values_ = 0;
  uint64_t plain_bytes_ = 0;
  double sampled_bytes_ = 1;
  double left_bytes_ = 1;
};

}  // namespace backup
