// A prepared transaction's values are in the log already, in its ledger record. When its work runs,
// the effects borrow their large arguments from that record instead of logging them again. Such an
// argument is logged empty, after a marker that says where its bytes are:
//
//   borrow | transaction id | (position in the effect u32 | offset in the record u32 | size u32)*
//
// Keys are never borrowed, so a reader that needs only those may skip the marker.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/partition/execution/effect_batch.h"
#include "storage/keyspace/keyspace.h"

namespace server {

struct TransactionId;

inline constexpr std::string_view kBorrowMarker = "borrow";

class ArgumentBorrower {
 public:
  static constexpr size_t kBytesMin = 256;  // A marker takes about 70.

  // The transaction must be prepared.
  ArgumentBorrower(const TransactionId& id, const storage::Keyspace& keyspace);

  void AddEffect(int database, std::span<const std::string_view> effect, int64_t now_ms,
                 EffectBatch& batch);

 private:
  size_t FindNext(std::string_view argument);

  const std::string key_;
  const storage::Keyspace& keyspace_;
  size_t offset_ = 0;  // Effects follow the order of the work, so the search continues here.
};

// False if the entry certainly has no such marker. It is much faster than reading the effects.
bool MayBorrow(std::string_view payload, const storage::Keyspace& keyspace);
size_t BorrowedBytes(std::span<const std::string_view> marker);
// Returns the effect that has followed the marker, with all its arguments.
std::vector<std::string_view> CompleteEffect(std::span<const std::string_view> marker,
                                             std::span<const std::string_view> effect,
                                             const storage::Keyspace& keyspace);

}  // namespace server
