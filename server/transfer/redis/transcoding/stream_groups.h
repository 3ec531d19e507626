// Collects a stream's groups and producers, and writes them as storage/rdb/stream.h describes.
//
// RDB lists each pending entry twice by id, and its consumers' format depends on whether producers
// follow. Each part therefore becomes a record whose key is its position in the file:
//   group | 0 for the group itself, or 1 + consumer | Part | id
// The producers are like a last group with their messages.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/transfer/redis/transcoding/spool.h"
#include "storage/rdb/writer.h"
#include "storage/types/stream.h"

namespace server {

class SpooledGroups {
 public:
  SpooledGroups(Spool& spool, int64_t now_ms) : records_(spool), now_ms_(now_ms) {}

  // As in storage::ValueVisitor.
  void AddGroup(std::string_view name, storage::StreamId last_id, int64_t entries_read);
  void AddConsumer(std::string_view name, int64_t seen_ms);
  bool AddPending(const storage::PendingEntry& entry, uint64_t consumer);
  void AddProducers(storage::StreamProducers::Limits limits,
                    storage::StreamProducers::Totals totals);
  void AddMessage(std::string_view producer, std::string_view name, storage::StreamId id);

  bool producers_matter() const { return producers_matter_; }  // They have more than totals.
  bool Write(storage::rdb::Output& out, bool with_producers);

 private:
  enum Part : uint64_t { kHead, kActiveTime, kCount, kReleased, kEntry, kOwnerCount };
  static constexpr uint64_t kProducers = UINT64_MAX;

  void AddNamed(const SortedRecords::Key& key, std::string_view name, std::string_view rest);
  void AddLength(const SortedRecords::Key& key, uint64_t length);
  void AddCounts();  // Ends the current group.

  SortedRecords records_;
  const int64_t now_ms_;
  uint64_t groups_ = 0;
  uint64_t group_ = 0;            // They count from 1.
  std::vector<uint64_t> counts_;  // The entries of each consumer or producer.
  std::optional<uint64_t> no_owner_;
  std::string producer_;
  int64_t expired_until_ms_ = 0;
  bool producers_matter_ = false;
};

}  // namespace server
