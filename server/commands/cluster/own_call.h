// A call that a session command sends to a partition on behalf of its client.
#pragma once

#include <span>
#include <string_view>

#include "server/api/session.h"
#include "server/partition/execution/partition_call.h"

namespace server::commands {

inline PartitionCall OwnCallOf(const SessionCall& call, std::span<const std::string_view> args) {
  PartitionCall own = CallOf(*CommandOf(args), args, call.session.database, 2);
  own.caller.client = call.session.id;
  own.caller.redirects = call.session.origin.redis_cluster;
  own.caller.encrypted = call.session.origin.encrypted;
  return own;
}

}  // namespace server::commands
