// What the commands of another node have caused on a shard. That node adds it to its statistics, so
// that a command counts where its client is connected (docs/internals/observability.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/commands/observing/observations.h"
#include "server/partition/execution/nested_audit.h"

namespace server {

struct RemoteCounts {
  struct Row {
    const Command* command = nullptr;
    uint64_t ns = 0;  // Of calls that the client's node has counted already.
    // The rest concerns commands in scripts and transactions.
    uint64_t nested = 0;
    uint64_t nested_ns = 0;
    uint64_t failed = 0;
    uint64_t rejected = 0;
    bool operator==(const Row&) const = default;
  };
  struct Slow {
    const Command* command = nullptr;
    uint64_t client = 0;  // Its id on its own node, or 0.
    uint64_t ns = 0;
    std::vector<std::string> args;  // See LoggedArgs.
    bool operator==(const Slow&) const = default;
  };
  // A client whose command has begun to wait for keys.
  struct Blocked {
    uint64_t client = 0;
    bool has_timeout = false;
    bool operator==(const Blocked&) const = default;
  };
  // The time that a client's command has taken here.
  struct Busy {
    uint64_t client = 0;
    uint64_t ns = 0;
    bool operator==(const Busy&) const = default;
  };

  Row& Of(const Command& command);
  bool empty() const;
  void Clear();  // Keeps the memory.
  bool operator==(const RemoteCounts&) const = default;

  uint64_t hits = 0;
  uint64_t misses = 0;
  std::vector<Row> rows;
  ErrorCounts errors;
  std::vector<Slow> slow;
  std::vector<Blocked> blocked;
  // Release 0.4.0 knows neither of these.
  std::vector<Busy> busy;
  std::vector<NestedAudit> audits;  // With the id of the client on its own node.
};

void Encode(const RemoteCounts& counts, std::string& out);
// The bytes are untrusted. It leaves out commands that this version does not know, and returns
// false for malformed input.
bool Decode(std::string_view bytes, RemoteCounts& counts);

}  // namespace server
