// Runs the slow steps of writing and transferring RDB files on background threads.
//
// Like everything in this folder it belongs to the home shard, where its callbacks run.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/shard/shard.h"
#include "server/transfer/redis/rdb_export.h"
#include "storage/disk/temporary_file.h"

namespace server {

// Passes the result of `work` to `done`.
template <typename Work, typename Done>
void RunOn(Executor& executor, Work work, Done done) {
  const auto result = std::make_shared<std::invoke_result_t<Work>>();
  executor.Run([result, work = std::move(work)] { *result = work(); },
               [result, done = std::move(done)] { done(std::move(*result)); });
}

class RdbWorker {
 public:
  using FilePtr = std::shared_ptr<storage::TemporaryFile>;
  using ReadersPtr = std::shared_ptr<CheckpointReaders>;

  // `directory` is the instance's data directory.
  RdbWorker(Shard& home, storage::CheckpointStore& store, std::string directory);
  // Cleans up after an earlier process, before the partitions load. Logs the cause if it returns
  // false.
  bool RemoveLeftovers();
  // If this node has no persistence and has never saved, makes the next start drop its checkpoints.
  // Only replication writes them then, and they would bring back an old state.
  void MarkDisposable();
  bool has_saved() const { return saved_; }
  // A node without persistence may stop warm if it has tiering, or is a cache that has saved. A
  // single server takes a last checkpoint, and a node of a cluster concludes its replicas. MarkWarm
  // lets the next start keep those checkpoints.
  bool MayStopWarm() const;
  void CheckpointToStopWarm(const std::function<void()>& done);
  void MarkWarm(const std::set<uint32_t>& concluded);
  const std::set<uint32_t>& warm_partitions() const { return warm_; }  // Kept by RemoveLeftovers.
  // Call it before RemoveLeftovers if the last process kept a log. A cache then loads the
  // checkpoints only once, and only a return to persistence at the next start finds them again.
  static storage::Status MarkLeftByStore(const Settings& settings, const std::string& directory);

  template <typename Work, typename Done>
  void Run(Work work, Done done) {
    RunOn(executor_, std::move(work), std::move(done));
  }
  // For a short job, which must not wait until a whole file is written.
  template <typename Work, typename Done>
  void RunSoon(Work work, Done done) {
    RunOn(loop_.executor(), std::move(work), std::move(done));
  }

  // Checkpoints every partition of the node.
  void Save(const Maintenance::OnCheckpointed& done);
  // The same. `done` gets the first error, or an empty string.
  void Checkpoint(const std::function<void(const std::string& error)>& done);
  // The same, but a server without persistence that has never saved still restarts empty.
  void CheckpointForTransfer(const std::function<void(const std::string& error)>& done);
  // The same for some partitions, after one of those two.
  void CheckpointAgain(const std::vector<uint32_t>& partitions,
                       const std::function<void(const std::string& error)>& done);
  ExportOptions CurrentExportOptions(bool for_replica = false);

  // Its last owner may be any thread.
  FilePtr NewFile();
  uint64_t TemporaryBytes() const;  // The size of all temporary files in the directory.

  // The home shard, and the two parts of it that all users of this worker need.
  Shard& home() { return home_; }
  ShardLoop& loop() { return loop_; }
  HostTable& hosts() { return hosts_; }
  storage::CheckpointStore& store() { return store_; }

  const std::string& directory() const { return directory_; }

 private:
  void CheckpointShards(const Maintenance::OnCheckpointed& done,
                        const std::optional<std::vector<uint32_t>>& only = std::nullopt);
  std::function<std::unique_ptr<storage::TemporaryFile>()> FileFactory();  // For one new name.
  std::string disposable_marker() const;
  storage::Status MarkSaved();

  Shard& home_;
  ShardLoop& loop_;
  HostTable& hosts_;
  storage::CheckpointStore& store_;
  const std::string directory_;
  ShardExecutor executor_;
  uint64_t files_ = 0;
  bool saved_ = false;  // A save has begun, or the start found checkpoints.
  std::set<uint32_t> warm_;
  bool disposable_ = false;  // A marker makes the next start drop the checkpoints.
};

}  // namespace server
