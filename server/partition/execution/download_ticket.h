// A read whose reply exceeds the promised size leaves its value where it is, and returns a ticket.
// The client's session then downloads the reply in pieces (docs/internals/large-values.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "raft/core/types.h"
#include "resp/writer.h"
#include "server/partition/execution/gate.h"

namespace server {

class Partition;
struct Request;

struct DownloadTicket {
  static constexpr char kMark = 6;  // Its first byte, with which no reply begins.

  static bool IsIn(std::string_view reply) { return reply.starts_with(kMark); }
  static std::optional<DownloadTicket> Parse(std::string_view reply);

  // Where the value waits.
  raft::NodeId node = raft::kNobody;
  uint32_t shard = 0;
  uint64_t id = 0;

  std::string head = {};  // The beginning of the reply.
  uint64_t bytes = 0;     // Of the rest; see OutputSource::bytes_left.
  bool is_estimate = false;

  static auto Fields(auto& self) {
    return std::tie(self.node, self.shard, self.id, self.head, self.bytes, self.is_estimate);
  }
};

// Partition::Execute, whose reply may be a ticket if the request has Caller::downloads.
Gate ExecuteOrOffer(Partition& partition, const Request& request, resp::Writer& reply);

}  // namespace server
