#include "tests/bench/load/slot_owners.h"

#include <algorithm>

#include "discovery/slots.h"
#include "tests/harness/client/connection.h"

namespace load {
namespace {

bool ReadOwners(const redisReply& reply, const std::vector<std::string>& nodes,
                std::vector<uint32_t>& owners) {
  if (reply.type != REDIS_REPLY_ARRAY || reply.elements == 0) return false;
  for (size_t i = 0; i < reply.elements; ++i) {
    const redisReply& range = *reply.element[i];
    const redisReply& leader = *range.element[2];
    const std::string name =
        std::string(leader.element[0]->str) + ":" + std::to_string(leader.element[1]->integer);
    const auto found = std::ranges::find(nodes, name);
    if (found == nodes.end()) return false;
    for (long long slot = range.element[0]->integer; slot <= range.element[1]->integer; ++slot) {
      owners[static_cast<size_t>(slot)] = static_cast<uint32_t>(found - nodes.begin());
    }
  }
  return true;
}

}  // namespace

std::vector<uint32_t> FindSlotOwners(const std::vector<std::string>& nodes) {
  for (const std::string& node : nodes) {
    constexpr std::chrono::seconds kLimit(60);
    const harness::Reply reply =
        harness::Connection(node, kLimit, kLimit).Call({"CLUSTER", "SLOTS"});
    std::vector<uint32_t> owners(discovery::kSlots, 0);
    if (reply != nullptr && ReadOwners(*reply, nodes, owners)) return owners;
  }
  return {};
}

}  // namespace load
