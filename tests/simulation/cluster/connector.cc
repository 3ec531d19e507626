#include "tests/simulation/cluster/connector.h"

#include <string_view>
#include <utility>

namespace sim {
namespace {

using linearizability::RespValue;

RespValue TakeRespValue(std::string_view& bytes) {
  const char type = bytes[0];
  const std::string line(bytes.substr(1, bytes.find('\r') - 1));
  bytes.remove_prefix(line.size() + 3);
  if (type == '-') return {RespValue::Kind::kError, line};
  if (type != '$' && type != '*') return {RespValue::Kind::kText, line};
  if (line == "-1") return {};
  const size_t size = std::stoull(line);
  if (type == '$') {
    RespValue bulk{RespValue::Kind::kText, std::string(bytes.substr(0, size))};
    bytes.remove_prefix(size + 2);
    return bulk;
  }
  RespValue array{RespValue::Kind::kArray};
  while (array.elements.size() < size) array.elements.push_back(TakeRespValue(bytes));
  return array;
}

}  // namespace

Connector::Connector(Clients::Environment environment, uint64_t seed)
    : environment_(std::move(environment)), random_(seed) {}

std::shared_ptr<ClientLink> Connector::Connect(Seat seat, bool lossy) {
  SimNode& node = environment_.node(seat);
  if (!node.listening()) return nullptr;
  auto link = std::make_shared<ClientLink>(
      ClientLink::Environment{environment_.queue, random_, node, environment_.violation}, lossy);
  link->Connect();
  return link;
}

void Connector::After(Time delay_max, EventQueue::Work work) {
  const auto delay = static_cast<Time>(random_.Between(1, static_cast<uint64_t>(delay_max)));
  environment_.queue.At(environment_.queue.now() + delay, std::move(work));
}

Time Connector::DrawTimeout() {
  return static_cast<Time>(random_.Between(static_cast<uint64_t>(environment_.plan.timeout_min),
                                           static_cast<uint64_t>(environment_.plan.timeout_max)));
}

linearizability::RespValues RespValuesOf(const std::vector<std::string>& replies) {
  linearizability::RespValues values;
  values.reserve(replies.size());
  for (std::string_view reply : replies) values.push_back(TakeRespValue(reply));
  return values;
}

}  // namespace sim
