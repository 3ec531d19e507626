// Sends an RDB file and then the stream to one Redis replica, whose session may be on any shard.
//
// Only one chunk is under way at a time. A slow replica therefore costs only the part of the shared
// backlog that it keeps in memory.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/lifetime.h"
#include "server/psync/change_stream.h"
#include "server/psync/checkpoint_set.h"

namespace server {

struct SyncFile {
  RdbWorker::FilePtr file;
  uint64_t size = 0;
  std::string id;
  StreamCut cut;
};

// Prepares a full synchronisation: an RDB file, and the point at which the stream continues it.
// Destroying it cancels the work.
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
  void OnOpened(const tl::expected<CheckpointSet, std::string>& set);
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

class ReplicaLink {
 public:
  enum class State { kQueued, kPreparing, kTransferring, kOnline, kClosed };

  // `on_ready` asks for a call of Send.
  ReplicaLink(RdbWorker& worker, SyncRequest request, std::function<void()> on_ready);

  // From kQueued, a link either resumes, or prepares and then transfers.
  void Resume(const std::string& id);
  void Prepare(int64_t stream_offset);
  void Transfer(const SyncFile& file);
  void Close(std::string_view reason);

  // Sends the next chunk if it can. Closes the link at client-output-buffer-limit.
  void Send(Backlog& backlog);
  void OnAcknowledged(int64_t offset, int64_t synced);
  void OnSecond();

  State state() const { return state_; }
  const SyncRequest& request() const { return request_; }
  std::string name() const;  // For the log.
  // The first byte of the stream that it has yet to be sent; INT64_MAX if it needs none.
  int64_t needed_offset() const { return offset_; }
  bool sending() const { return sending_; }
  bool HasAcknowledged(int64_t offset) const { return acknowledged_ >= offset; }
  ReplicationStatus::Replica Describe() const;

 private:
  bool ExceedsLimit(int64_t unsent_bytes);
  void SendFile();
  void Push(std::string bytes);
  void OnSession(std::function<void(Shard&, ClientSession&)> action);
  uint64_t now_ms() const { return worker_.loop().monotonic_ms(); }

  RdbWorker& worker_;
  const SyncRequest request_;
  const std::function<void()> on_ready_;
  State state_ = State::kQueued;
  bool sending_ = false;
  std::string header_;  // It precedes the file or the stream.
  SyncFile file_;
  uint64_t file_sent_bytes_ = 0;
  int64_t offset_ = INT64_MAX;
  int64_t acknowledged_ = -1;
  int64_t synced_ = -1;
  uint64_t alive_ms_ = now_ms();
  uint64_t below_soft_limit_ms_ = now_ms();
  base::Lifetime lifetime_;
};

// As in Redis, the hard limit of replicas is at least repl-backlog-size.
int64_t UnsentBytesMax(const Settings& settings);

}  // namespace server
