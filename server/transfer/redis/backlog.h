// The stream that Redis replicas read, addressed by byte offset.
//
// Recent blocks of it are in memory. Of an older block only the list of its log entries remains,
// from which the bytes are rebuilt on demand.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "base/memory_budget.h"
#include "raft/core/types.h"
#include "server/call/command_names.h"

namespace server {

// Translates log entries into the commands that Redis replicas receive.
//
// The result depends only on the entry, so a part of the stream can be rebuilt from the log. For
// that reason database 0 is selected between entries. The log does not mark where a transaction or
// script ends, so an entry with several effects becomes one transaction.
//
// Commands on field deadlines stay outside of transactions. Redis before 8 does not know all of
// them, and would discard the writes of other clients with them. Replicas do not reveal their
// version.
enum class EntryScope {
  kKeys,
  kDatabases,  // It contains FLUSHALL, FLUSHDB or SWAPDB.
  kStaged,     // It stores a value whose bytes are in earlier entries, or flushes some slots.
};

EntryScope AppendEntryCommands(const raft::Entry& entry, const CommandNames& names,
                               std::string& out);

class RetainedLogs {
 public:
  virtual ~RetainedLogs() = default;
  virtual bool Has(uint32_t partition, raft::Index index) const = 0;
  // Returns about `bytes_max` of entries from `first` on, or none if that one is gone.
  virtual std::vector<raft::Entry> Read(uint32_t partition, raft::Index first,
                                        size_t bytes_max) const = 0;
};

class Backlog {
 public:
  Backlog(int64_t offset, const RetainedLogs& logs, CommandNames names, base::BudgetRef memory)
      : logs_(logs), names_(std::move(names)), memory_(memory), end_(offset) {}

  // Whether there is memory for an entry or a text of that size. A block is copied as it grows.
  bool MayAdd(size_t bytes) const {
    return base::MayAllocate(memory_, base::MemoryUse::kUpkeep, 2 * bytes);
  }
  EntryScope AddEntry(uint32_t partition, const raft::Entry& entry);
  void AddText(std::string_view commands);  // For commands that are in no log, such as PING.

  int64_t begin() const { return blocks_.empty() ? end_ : blocks_.front().offset; }
  int64_t end() const { return end_; }
  size_t memory_bytes() const { return cached_bytes_ + parts_bytes_; }

  // Appends the bytes from `from` up to `to`, which is at most end(). Returns false if some of them
  // are gone; begin() is then above `from`.
  [[nodiscard]] bool Read(int64_t from, int64_t to, std::string& out);

  // The bytes below `offset` need not stay in memory.
  void ReleaseBelow(int64_t offset);
  // Moves begin() past the oldest blocks that can no longer be rebuilt.
  void ForgetReleased();

 private:
  // Either consecutive entries of a partition, or a text.
  struct Part {
    uint32_t partition = 0;
    raft::Index first = 0;
    raft::Index end = 0;
    size_t payload_bytes = 0;
    std::string text = {};
  };
  struct Block {
    int64_t offset;
    size_t size = 0;
    std::string bytes = {};  // Empty once released.
    std::vector<Part> parts = {};

    int64_t end() const { return offset + static_cast<int64_t>(size); }
  };

  Block& OpenBlock();
  void AddPart(Part part);
  void CountAppended();
  bool Rebuild(Block& block);
  void DropFirst();

  const RetainedLogs& logs_;
  const CommandNames names_;
  const base::BudgetRef memory_;
  std::deque<Block> blocks_;
  size_t released_ = 0;  // This many blocks at the front have no bytes.
  int64_t end_;
  size_t cached_bytes_ = 0;
  size_t parts_bytes_ = 0;
};

}  // namespace server
