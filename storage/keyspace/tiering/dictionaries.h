// Gives each kind of value in a keyspace one dictionary, and replaces it when the data has changed
// (docs/internals/compression.md). A kind is a type with a frequent prefix, or with all others. A
// prefix for which no dictionary pays shares that of the others in its realm.
//
// At rest, all values of a kind share one dictionary, which was trained on a uniform sample of
// them. A load of plain values draws a similar sample, and so needs about the same memory. A
// dictionary for each period of writes would compress better, but a load goes in the order of
// hashes and could not find those periods again. The data might then no longer fit.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "storage/keyspace/keyspace.h"
#include "storage/keyspace/tiering/even_walk.h"
#include "storage/keyspace/tiering/realms.h"
#include "storage/tier/stored_dictionary.h"
#include "storage/tier/training.h"

namespace storage {

// Whether the value would return unchanged, and quickly enough.
bool SurvivesCompression(const ItemHead& item);
// Whether it is also worth a try: by its size, and for a string by a glance at it.
bool IsCompressible(const ItemHead& item);
// False for a plain value of which a command may need a small part, and would load much more.
bool IsQuickToLoad(const ItemHead& item);
size_t PlainBytesOf(const ItemHead& item);  // See CompressedValue::plain_bytes.
// The memory that a plain item would free with this value, or 0 if that is not worth the loads.
size_t BytesSavedBy(const CompressedValue& value, const ItemHead& item);
// What is compressed of a value that is not cold. The result views the item or `buffer`.
std::string_view PayloadOf(const ItemHead& item, std::string& buffer);
// An estimate of ItemHead::loaded_bytes that does not tell whether the value has been compressed.
size_t BytesByContents(const ItemHead& item);

class Dictionaries {
 public:
  explicit Dictionaries(const Keyspace& keyspace) : keyspace_(keyspace) {}

  void set_realms(const Realms* realms) { realms_ = realms; }  // May be null.
  const DictionaryPtr& For(const ItemHead& item) { return OwnerOf(item).dictionary; }
  // Call it for each new value, also if it has stayed plain. Returns true if the values that were
  // skipped are now worth a try.
  bool OnCompressed(const ItemHead& item, const CompressedValue& value, size_t saved_bytes);
  // True for all but a sample of the values of a kind that has lately not shrunk.
  bool Skips(const ItemHead& item) { return futile_kinds_ != 0 && SkipsFutile(item); }

  // A training is sampled in steps, is taken and run by the caller, and is then concluded.
  // Sample returns false if there is nothing to sample. The keyspace has `progress` of its data.
  bool Sample(double progress = 1);
  bool is_training() const { return training_ != nullptr; }
  bool is_learning() const;                  // A training is due or under way.
  std::shared_ptr<Training> TakeTraining();  // Null unless a sample has become complete.
  bool Conclude();                           // Returns true if a kind has a new dictionary.
  // Makes a training due for each kind that has changed notably. Returns is_learning().
  bool Hasten();

  StoredDictionaries InUse() const;  // Without those that were forgotten.
  // Gives it to its kind, which must have no values yet. Returns null if there is no such type.
  DictionaryPtr Adopt(const StoredDictionary& stored);

  void Forget();      // New values use no present dictionary, and nothing that was sampled so far.
  void DropUnused();  // Those without a value. Call it about once a second.
  size_t memory_bytes() const;
  void ForEach(base::FunctionRef<void(std::string_view prefix, const Dictionary&)> visit) const;

 private:
  static constexpr size_t kPeriodBytesMin = 128 << 10;

  // The values of a kind since it was last judged.
  struct Trial {
    uint32_t values = 0;
    size_t plain_bytes = 0;
    size_t saved_bytes = 0;
  };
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
    uint32_t idle_seconds = 0;  // Since its last new value.
    bool is_trained = false;
    bool is_futile = false;
    Trial trial = {};
  };

  std::string_view RealmOf(const ItemHead& item) const;
  std::string_view PrefixOf(const ItemHead& item) const;  // That of its own kind, if it gets one.
  Kind* FindKind(std::string_view prefix, Type type, const FamilyType* family);
  Kind* FindKind(std::string_view prefix, const ItemHead& item);
  Kind& OthersLike(const ItemHead& item);
  Kind& OwnerOf(const ItemHead& item);  // The kind whose dictionary the item gets.
  Kind& AddKind(std::string_view prefix, Type type, const FamilyType* family);
  void IndexKinds();
  bool IsSampled(const ItemHead& item);
  void CountPrefixOf(const ItemHead& item, size_t bytes);
  void CountValue(Kind& kind, const CompressedValue& value);
  bool Judge(Kind& kind, const CompressedValue& value, size_t saved_bytes);
  bool SkipsFutile(const ItemHead& item);
  void SetFutile(Kind& kind, bool is_futile);

  const Keyspace& keyspace_;
  const Realms* realms_ = nullptr;
  std::list<Kind> kinds_;
  std::vector<DictionaryPtr> forgotten_;  // They last while flushed values await their release.
  std::unordered_multimap<std::string_view, Kind*> by_prefix_;
  size_t futile_kinds_ = 0;
  uint64_t futile_values_ = 0;
  std::unordered_map<uint64_t, size_t> prefix_bytes_;  // By the hash of a prefix without a kind.
  Kind* trained_ = nullptr;
  std::shared_ptr<Training> training_;
  std::optional<EvenWalk> walk_;  // While it is sampled.
  double sampled_progress_ = 1;
  bool is_taken_ = false;
  uint64_t random_ = 1;
};

}  // namespace storage
