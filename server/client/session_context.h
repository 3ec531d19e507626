// Everything outside a client session that it uses. None of it does I/O for the session.
//
// A session calls its partitions itself, so a partition on the same shard runs a command straight
// from the read buffer. If the session returned each command to its owner instead, the command
// would have to be copied.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "server/api/services.h"
#include "server/client/command_stats.h"
#include "server/client/output_queue.h"
#include "server/client/run_queue.h"
#include "server/client/shared_texts.h"
#include "server/partition/host/host_table.h"

namespace server {

class Coordinator;
class Downloads;
struct PreparedCommand;

// The sessions of a thread that have reached Replies::kLittleForwardedBytes.
struct ForwardingSessions {
  size_t count = 0;
  size_t bytes = 0;  // Of their commands.
};

// Owns sessions, and identifies them by ClientAddress::connection.
class SessionOwner {
 public:
  virtual ~SessionOwner() = default;
  // The session needs Take and Continue at the end of this event loop iteration.
  virtual void OnActive(uint64_t connection) = 0;
  // The session has more of a large reply, and needs Resume in the next iteration.
  virtual void OnYielded(uint64_t connection) = 0;
  // Called once. The session must stay alive until its running functions have returned.
  virtual void OnClosed(uint64_t connection) = 0;
  // Called regularly during a long pipeline.
  virtual void OnProgress() = 0;
  // Updates the time in ShardState after a slow command. Otherwise the next command would compute
  // deadlines from the past. Virtual time needs nothing.
  virtual void RefreshTime() {}
  // Sends output ahead of Take, and returns how many bytes the socket took at once.
  virtual size_t SendNow(uint64_t /*connection*/, std::span<const std::string_view> /*parts*/) {
    return 0;
  }
  // Called before a message is queued. If it returns false, the client must be closed instead.
  virtual bool AdmitPush(uint64_t connection, size_t bytes) = 0;
  // A session's buffers may have that size without a reservation. It shrinks as clients connect.
  virtual size_t share_bytes() const { return OutputSource::kPieceBytes; }
  virtual bool is_memory_critical() const { return false; }
  // The memory that keys leave free on another node, by its last announcement. Work may use it.
  virtual uint64_t UnusedOnPeer(raft::NodeId /*peer*/) const { return 0; }
  // Reads the clock behind ShardState::monotonic_ns.
  virtual uint64_t ReadNs() = 0;
  // The owner calls RunSlice for each session that it takes from the queue.
  RunQueue& run_queue() { return run_queue_; }
  SharedTexts& shared_texts() { return shared_texts_; }
  // The replies that may join those texts in the next flush, which resets it; see Replies::MayKeep.
  size_t& unflushed_bytes() { return unflushed_bytes_; }
  ForwardingSessions& forwarding_sessions() { return forwarding_sessions_; }

 private:
  RunQueue run_queue_;
  SharedTexts shared_texts_;
  size_t unflushed_bytes_ = 0;
  ForwardingSessions forwarding_sessions_;
};

struct SessionContext {
  Services& services;
  const ShardState& state;
  HostTable& hosts;
  const Forwarder& forwarder;
  CommandStats& stats;
  SessionOwner& owner;
  Coordinator& coordinator;
  Downloads& downloads;
  // A session borrows it while it runs commands, so that a crowd needs only one.
  std::vector<PreparedCommand>& spare_batch;
};

}  // namespace server
