// Gives each kind of value in a keyspace one dictionary, and replaces it when the data has changed
// (docs/internals/compression.md). A kind is a type with a frequent prefix, or with all others.
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/keyspace/keyspace.h"
#include "storage/tier/keyspace/even_walk.h"
#include "storage/tier/training.h"

namespace storage {

// By its type and size, and for a string by a glance at it.
bool IsCompressible(const ItemHead& item, bool even_small = false);
// What is compressed of a value that is not cold. The result views the item or `buffer`.
std::string_view PayloadOf(const ItemHead& item, std::string& buffer);

class Dictionaries {
 public:
  explicit Dictionaries(const Keyspace& keyspace) : keyspace_(keyspace) {}

  Dictionary& For(const ItemHead& item) { return *KindOf(item).dictionary; }
  // Call it for each new value, also if it has stayed plain.
  void OnCompressed(const ItemHead& item, const CompressedValue& value);

  // A training is sampled in steps, is taken and run by the caller, and is then concluded.
  bool Sample();  // Returns false if there is nothing to sample.
  bool is_training() const { return training_ != nullptr; }
  std::shared_ptr<Training> TakeTraining();  // Null unless a sample has become complete.
  bool Conclude();                           // Returns true if a kind has a new dictionary.
  // Makes a training due for each kind that has changed notably. False: none is due or under way.
  bool Hasten();

  void DropUnused();  // Those without a value. Call it about once a second.
  size_t memory_bytes() const;
  void ForEach(base::FunctionRef<void(std::string_view prefix, const Dictionary&)> visit) const;

 private:
  static constexpr size_t kPeriodBytesMin = 128 << 10;

  struct Kind {
    std::string prefix;
    Type type;
    DictionaryPtr dictionary;
    std::vector<DictionaryPtr> replaced = {};
    // A period ends when about a quarter of the kind's data has been written.
    size_t period_bytes = kPeriodBytesMin;
    size_t encoded_bytes = 0;  // In this period, like the next.
    size_t compressed_bytes = 0;
    size_t untrained_bytes = 0;  // Written since the last sample.
    double last_ratio = 0;
    uint32_t periods_left = 1;  // Until the next training.
    uint32_t pause_periods = 1;
  };
  // Boyer and Moore's majority vote among the prefixes with this hash, weighted by bytes.
  struct Vote {
    uint64_t hash = 0;
    size_t bytes = 0;
  };

  Kind& KindOf(const ItemHead& item);
  Kind& AddKind(std::string_view prefix, const ItemHead& item);
  void VoteForPrefixOf(const ItemHead& item, size_t bytes);

  const Keyspace& keyspace_;
  std::list<Kind> kinds_;
  std::array<Vote, 128> votes_ = {};
  Kind* trained_ = nullptr;
  std::shared_ptr<Training> training_;
  std::optional<EvenWalk> walk_;  // While it is sampled.
  bool is_taken_ = false;
  uint64_t random_ = 1;
};

}  // namespace storage
