// Applies a Redis master's commands to a single server. Each log entry ends with the position that
// it reaches, so data and position agree after any crash.
//
// The commands run through the ordinary handlers, and log their effects. Nothing expires or is
// evicted meanwhile, because the master decides that and sends the deletions.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/lifetime.h"
#include "server/shard/shard.h"
#include "server/transfer/redis/master_stream.h"

namespace server {

class StreamApplier {
 public:
  // `on_ready` asks for another call of Apply.
  StreamApplier(Shard& home, const MasterPosition& start, std::function<void()> on_ready);

  void Append(std::string_view bytes) { stream_.Append(bytes); }
  size_t queued_bytes() const { return stream_.queued_bytes(); }

  // Applies as much as the log accepts. After an error the stored position is empty, because only a
  // full synchronisation can get past that command.
  // Returns false if complete commands are left.
  bool Apply();
  const std::string& error() const { return error_; }

  // Whether the master has asked for the offset since the last call.
  bool TakeAckRequest() { return std::exchange(ack_requested_, false); }
  int64_t offset() const { return position_.offset; }

 private:
  enum class Unit { kNone, kChangingDefinitions, kReady };

  bool WaitsForMemory();
  bool PrepareUnit();
  void ChangeDefinitions();
  std::string Run(const MasterStream::Step& step, Partition& partition);

  ShardLoop& loop_;
  HostTable& hosts_;
  Services& services_;
  CommandStats& command_stats_;
  const std::function<void()> on_ready_;
  MasterStream stream_;
  MasterPosition position_;  // Behind the last unit that is applied.
  Unit unit_ = Unit::kNone;
  std::string definition_error_;
  std::string error_;
  std::string reply_;  // Reused between commands.
  bool ack_requested_ = false;
  std::optional<uint64_t> memory_deadline_ms_;
  Timer retry_;
  base::Lifetime lifetime_;
};

}  // namespace server
