// Sends an RDB file and then the stream to one Redis replica, whose session may be on any shard.
//
// Only one chunk is under way at a time. A slow replica therefore costs only the part of the shared
// backlog that it keeps in memory.
//
// The replica stays an ordinary ClientSession, so ACLs, TLS and CLIENT KILL apply to it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/lifetime.h"
#include "server/transfer/psync/full_sync.h"

namespace server {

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

  // Both send the next chunk if they can. The second also sends the stream, and closes the link
  // at client-output-buffer-limit, or so that the replica learns the stream's new id.
  void Send();
  void Send(Backlog& backlog, std::string_view id);
  void OnAcknowledged(int64_t offset, int64_t synced);
  void OnSecond();

  State state() const { return state_; }
  const SyncRequest& request() const { return request_; }
  std::string name() const;  // For the log.
  // The first byte of the stream that it has yet to be sent; INT64_MAX if it needs none.
  int64_t needed_offset() const { return offset_; }
  // It will not ask for the stream below this offset; INT64_MAX if it needs none.
  int64_t kept_offset() const { return std::max(acknowledged_, first_offset_); }
  bool will_return() const { return will_return_; }  // It was closed only to learn a new id.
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
  bool will_return_ = false;
  std::string header_;  // It precedes the file or the stream.
  std::string id_;      // The one that the replica was told.
  SyncFile file_;
  uint64_t file_sent_bytes_ = 0;
  int64_t offset_ = INT64_MAX;
  int64_t first_offset_ = INT64_MAX;
  int64_t acknowledged_ = -1;
  int64_t synced_ = -1;
  uint64_t alive_ms_ = now_ms();
  uint64_t below_soft_limit_ms_ = now_ms();
  base::Lifetime lifetime_;
};

// repl-backlog-size, but at most a quarter of the process's memory.
int64_t BacklogBytesMax(const Settings& settings);
// As in Redis, the hard limit of replicas is at least the backlog's size.
int64_t UnsentBytesMax(const Settings& settings);

}  // namespace server
