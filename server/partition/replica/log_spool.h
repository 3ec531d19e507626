// Keeps committed entries in temporary files, for a replica without a log whose peers are too far
// behind for its memory (docs/internals/replication.md). Nothing in it survives the process.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "raft/core/log.h"
#include "raft/core/log_reader.h"
#include "server/partition/replica/executor.h"
#include "storage/disk/file.h"

namespace server {

class LogSpool final : public raft::LogReader {
 public:
  // The names of the files begin with `path`.
  LogSpool(Executor* executor, std::string path) : executor_(executor), path_(std::move(path)) {}
  ~LogSpool() override { Clear(); }

  // It has the entries above the first index, up to the second. Both require !empty().
  raft::Index start() const { return blocks_.front().after; }
  raft::Index end() const { return blocks_.back().last; }
  bool empty() const { return blocks_.empty(); }
  bool is_writing() const { return writing_ != nullptr; }
  uint64_t bytes() const { return bytes_; }
  bool is_damaged() const { return error_ && error_->code == storage::Code::kCorrupt; }
  // The first write or read that has failed since the last Clear.
  const std::optional<storage::Error>& error() const { return error_; }

  // Begins to write some entries of the window that follow `after`, unless a write is under way.
  // `after` must be end(), if there is one. It calls `done` once they can be read.
  void Extend(const raft::Log& log, raft::Index after, raft::Index commit,
              std::function<void()> done);
  void Release(raft::Index up_to);
  void Clear();

  std::optional<raft::Term> TermAt(raft::Index index) const override;
  std::vector<raft::Entry> Read(raft::Index first, size_t bytes_max) const override;

 private:
  struct Block {
    raft::Index after;
    raft::Index last;
    std::shared_ptr<storage::File> file;
    uint64_t offset;
    uint64_t size;
  };
  struct Writing;

  void OnWritten(Writing& writing);
  bool Cache(const Block& block) const;

  Executor* const executor_;  // Null: it stays empty.
  const std::string path_;
  uint64_t files_ = 0;
  std::deque<Block> blocks_;
  std::map<raft::Index, raft::Term> terms_;  // By the first index that is known to have the term.
  uint64_t bytes_ = 0;
  std::shared_ptr<Writing> writing_;
  mutable std::vector<raft::Entry> cached_;  // The last block that was read.
  mutable std::optional<storage::Error> error_;
  base::Lifetime lifetime_;
};

}  // namespace server
