// The reply to a ReplicasCall: an array of two integers.
#pragma once

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

#include "raft/core/types.h"
#include "resp/writer.h"

namespace server {

struct ReplicaCount {
  int64_t replicas = 0;
  raft::Index index = 0;
};

inline void WriteReplicaCount(const ReplicaCount& count, std::string& out) {
  resp::Writer writer(out, 2);
  writer.Array(2);
  writer.Integer(count.replicas);
  writer.Integer(static_cast<int64_t>(count.index));
}

// Returns zeros for an error.
inline ReplicaCount ParseReplicaCount(std::string_view reply) {
  ReplicaCount count;
  const size_t first = reply.find(':');
  const size_t second = reply.find(':', first + 1);
  if (!reply.starts_with('*') || second == std::string::npos) return count;
  const char* const end = reply.data() + reply.size();
  std::from_chars(reply.data() + first + 1, end, count.replicas);
  std::from_chars(reply.data() + second + 1, end, count.index);
  return count;
}

}  // namespace server
