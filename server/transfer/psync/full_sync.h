// Prepares a full synchronisation: an RDB file, and the point at which the stream continues it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/lifetime.h"
#include "server/transfer/backup/cluster_snapshot.h"
#include "server/transfer/psync/change_stream.h"

namespace server {

struct SyncFile {
  RdbWorker::FilePtr file;
  uint64_t size = 0;
  std::string id;
  StreamCut cut;
};

// Destroying it cancels the work.
class FullSync {
 public:
  // It is called in a later event loop iteration, and may destroy this object.
  using Done = std::function<void(const std::expected<SyncFile, std::string>& result)>;

  // The file has the slots of `stream`, whose backlog must keep its bytes from now until `done`.
  // Without a stream, the file is a backup of the whole cluster.
  FullSync(RdbWorker& worker, ExportCalls& calls, ChangeStream* stream, ReplicaOptions options,
           Done done);
  ~FullSync();

  bool Suits(const ReplicaOptions& options) const {
    return options.wants_keys == options_.wants_keys && options.rdb_only == options_.rdb_only &&
           options.valkey_9 == options_.valkey_9 && options.wants_base == options_.wants_base &&
           options.takes_incomplete == options_.takes_incomplete &&
           options.wants_functions == options_.wants_functions;
  }

 private:
  void Begin();
  bool NeedsLeaders() const;
  void OpenOwnCheckpoints();
  void AskLeaders();
  void OnOpened(const std::expected<CheckpointSet, std::string>& set);
  BaseMark MarkOf(const CheckpointSet& set) const;
  void Export(const RdbWorker::ReadersPtr& readers, std::optional<BaseMark> base = {});
  void OnExported(uint64_t size);
  void RetryOrFail(const std::string& error);
  void Fail(const std::string& error) { std::exchange(done_, nullptr)(std::unexpected(error)); }
  void Soon(std::function<void()> task);

  RdbWorker& worker_;
  ExportCalls& calls_;
  ChangeStream* const stream_;
  const ReplicaOptions options_;
  const discovery::SlotSet slots_;
  Done done_;
  SyncFile result_;
  std::unique_ptr<ClusterSnapshot> snapshot_;
  uint64_t skipped_entries_ = 0;  // The stream's, when this attempt began.
  int failures_ = 0;
  const uint64_t began_ms_;
  const std::shared_ptr<ExportProgress> progress_ = std::make_shared<ExportProgress>();
  base::Lifetime lifetime_;
};

}  // namespace server
