#include "server/cluster/membership/operator_requests.h"

#include "server/cluster/placement/sizing.h"

namespace server {
namespace {

constexpr uint64_t kRequestMs = 60'000;
constexpr uint64_t kResizeMs = 20'000;  // A client waits for it.
constexpr size_t kRequestsPerKindMax = 16;

bool StillApplies(OperatorRequests::Kind kind, RegistryNode::State state) {
  if (kind == OperatorRequests::Kind::kGiveUp) return state != RegistryNode::State::kRemoved;
  if (state == RegistryNode::State::kActive || state == RegistryNode::State::kDead)
    return kind != OperatorRequests::Kind::kUndrain;
  return state == RegistryNode::State::kDraining && kind != OperatorRequests::Kind::kDrain;
}

}  // namespace

std::optional<std::string> OperatorRequests::Add(Kind kind, std::string_view name,
                                                 uint64_t now_ms) {
  // All nodes of a lost majority must be given up together.
  if (kind != Kind::kGiveUp && Names(kind).size() >= kRequestsPerKindMax) {
    return "Too much of that is under way";
  }
  deadlines_ms_[{kind, std::string(name)}] = now_ms + kRequestMs;
  ++version_;
  return std::nullopt;
}

bool OperatorRequests::Cancel(Kind kind, std::string_view name) {
  if (deadlines_ms_.erase({kind, std::string(name)}) == 0) return false;
  ++version_;
  return true;
}

void OperatorRequests::Resize(ResizeRequest request, const Registry& registry, uint64_t now_ms) {
  request.serial = registry.sizing.serial;
  resize_ = request;
  resize_deadline_ms_ = now_ms + kResizeMs;
  resize_granted_ = false;
  ++version_;
}

void OperatorRequests::OnRegistry(const Registry& registry) {
  if (!resize_ || resize_->serial == registry.sizing.serial) return;
  ++version_;
  resize_->serial = registry.sizing.serial;  // Another node's request may have come first.
  resize_granted_ = IsGranted(*resize_, registry);
  if (resize_granted_) resize_.reset();
}

void OperatorRequests::DropFinished(const Registry& registry, uint64_t now_ms) {
  if (resize_ && now_ms >= resize_deadline_ms_) {
    resize_.reset();
    ++version_;
  }
  version_ += std::erase_if(deadlines_ms_, [&](const auto& request) {
    const auto& [kind, name] = request.first;
    const RegistryNode* node = registry.Find(std::string_view(name));
    return now_ms >= request.second || node == nullptr || !StillApplies(kind, node->state);
  });
}

bool OperatorRequests::Contains(Kind kind, std::string_view name) const {
  return deadlines_ms_.contains({kind, std::string(name)});
}

std::vector<std::string> OperatorRequests::Names(Kind kind) const {
  std::vector<std::string> names;
  for (const auto& [request, deadline_ms] : deadlines_ms_) {
    if (request.first == kind) names.push_back(request.second);
  }
  return names;
}

}  // namespace server
