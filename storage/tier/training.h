// Makes a dictionary from a uniform sample of values, and keeps it only if compressing all of them
// again would free memory.
#pragma once

#include <atomic>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/tier/dictionary.h"

namespace storage {

class Training {
 public:
  explicit Training(DictionaryPtr present) : present_(std::move(present)) {}

  void Add(std::string_view encoded);
  size_t sampled_bytes() const { return lessons_.bytes.size() + trials_.bytes.size(); }
  // `share` is the part of all values that was added.
  void EndSample(double share) { scale_ = 1 / share; }
  size_t all_bytes() const {
    return static_cast<size_t>(scale_ * static_cast<double>(added_bytes_));
  }

  void Run();  // On any thread. It takes some tens of milliseconds for each megabyte.
  bool done() const { return done_; }
  const DictionaryPtr& better() const { return better_; }  // Null if the present one stays.

 private:
  struct Samples {
    std::string bytes;
    std::vector<size_t> sizes;
  };

  double EstimateMemoryWith(const Dictionary& dictionary) const;

  const DictionaryPtr present_;
  Samples lessons_;
  Samples trials_;  // The new dictionary has not seen them.
  size_t added_bytes_ = 0;
  double scale_ = 1;
  DictionaryPtr better_;
  std::atomic<bool> done_ = false;
};

}  // namespace storage
