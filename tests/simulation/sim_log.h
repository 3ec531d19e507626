// A log whose writes become durable one by one, when told so; a crash loses those that are not.
#pragma once

#include <deque>
#include <functional>

#include "raft/replica.h"

namespace sim {

class SimLog : public raft::LogStorage {
 public:
  // The contents of a disk.
  struct Image {
    raft::HardState hard_state;
    raft::Position base;  // Compacted up to here.
    std::vector<raft::Entry> entries;

    raft::Position last() const;
    void Put(const std::vector<raft::Entry>& more);
    void CompactTo(raft::Position to);
  };

  std::optional<raft::Term> TermAt(raft::Index index) const override;
  std::vector<raft::Entry> Read(raft::Index first, size_t bytes_max) const override;
  void Store(uint64_t write_id, const std::optional<raft::HardState>& hard_state,
             std::span<const raft::Entry> entries) override;
  void ResetTo(const raft::SnapshotInfo& info) override;

  // Makes the oldest write durable and returns its write id; nullopt if there is none.
  std::optional<uint64_t> Sync();
  bool HasUnsynced() const { return !writes_.empty(); }
  void Crash();  // Discards unsynced writes.
  void Compact(raft::Index up_to);

  const Image& durable() const { return durable_; }
  // Called with every stored entry and the log position before it.
  std::function<void(const raft::Entry&, raft::Position)> on_store;
  bool forget_votes = false;  // Injects a bug: votes are reported as stored but are lost.

 private:
  struct Write {
    uint64_t write_id;
    std::optional<raft::HardState> hard_state;
    std::vector<raft::Entry> entries;
  };
  Image durable_;
  Image volatile_;  // The running process's view.
  std::deque<Write> writes_;
};

}  // namespace sim
