// Reads a checkpoint that another node serves in chunks. It holds two chunks.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>

#include "server/partition/replica/snapshot_rows.h"
#include "server/transfer/backup/export_messages.h"
#include "server/transfer/redis/rdb_export.h"

namespace server {

class RemoteRows final : public storage::CheckpointReader {
 public:
  // Asks for a chunk. Any thread may call `done`, or drop it.
  using Fetch = std::function<void(uint64_t number, const std::function<void(ExportReply)>& done)>;

  // Next blocks until a chunk has come, or the export is cancelled. If the rows are gone, the error
  // is kNotFound.
  RemoteRows(const ExportedPart& part, Fetch fetch, std::shared_ptr<ExportProgress> progress);

  const storage::CheckpointInfo& info() const override { return info_; }
  storage::Result<std::optional<storage::CheckpointRow>> Next() override;

 private:
  struct Row {
    storage::CheckpointRow row;  // Next points its views at the strings.
    std::string key;
    std::string value;
  };

  void AskNext();
  storage::Status TakeChunk();

  const Fetch fetch_;
  const std::shared_ptr<ExportProgress> progress_;
  storage::CheckpointInfo info_;
  uint64_t asked_ = 0;
  std::future<ExportReply> chunk_;
  SnapshotRowJoiner joiner_;
  std::deque<Row> rows_;  // Next has returned the first.
  bool has_ended_ = false;
};

}  // namespace server
