// Prepares a full synchronisation: an RDB file, and the point at which the stream continues it.
// Destroying it cancels the work.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/lifetime.h"
#include "server/psync/change_stream.h"
#include "server/psync/rdb_worker.h"

namespace server {

struct SyncFile {
  RdbWorker::FilePtr file;
  uint64_t size = 0;
  std::string id;
  StreamCut cut;
};

class FullSync {
 public:
  // It is called in a later event loop iteration, and may destroy this object.
  using Done = std::function<void(const tl::expected<SyncFile, std::string>& result)>;

  // The backlog must keep its bytes from now until `done`.
  FullSync(RdbWorker& worker, ChangeStream& stream, ReplicaOptions options, Done done);
  ~FullSync();

  bool Suits(const ReplicaOptions& options) const {
    return options.wants_keys == options_.wants_keys && options.rdb_only == options_.rdb_only &&
           options.valkey_9 == options_.valkey_9 &&
           options.wants_functions == options_.wants_functions;
  }

 private:
  void OnOpened(const storage::Result<RdbWorker::ReadersPtr>& readers);
  void Export(const RdbWorker::ReadersPtr& readers);
  void Fail(const std::string& error) { std::exchange(done_, nullptr)(tl::unexpected(error)); }

  RdbWorker& worker_;
  ChangeStream& stream_;
  const ReplicaOptions options_;
  Done done_;
  SyncFile result_;
  const std::shared_ptr<ExportProgress> progress_ = std::make_shared<ExportProgress>();
  base::Lifetime lifetime_;
};

}  // namespace server
