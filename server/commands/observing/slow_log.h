// One shard's slow commands, newest first, for SLOWLOG.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace server {

struct SlowCommand {
  uint64_t id = 0;  // Rises with time, over all shards of a node.
  int64_t at_s = 0;
  uint64_t micros = 0;
  std::vector<std::string> args;
  std::string address;      // The client's.
  std::string client_name;  // CLIENT SETNAME
};

class SlowLog {
 public:
  // `ids` is shared by the logs of a node.
  explicit SlowLog(std::atomic<uint64_t>& ids) : ids_(ids) {}

  // Keeps the newest `size_max` entries and truncates long commands as Redis does. The caller must
  // have redacted passwords.
  void Add(SlowCommand command, std::span<const std::string_view> args, size_t size_max);
  const std::deque<SlowCommand>& commands() const { return commands_; }
  void Reset() { commands_.clear(); }

 private:
  std::atomic<uint64_t>& ids_;
  std::deque<SlowCommand> commands_;
};

}  // namespace server
