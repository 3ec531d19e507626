// The pending requests of operators that this node has accepted, such as CLUSTER DRAIN. The node
// announces each one to the controller until the registry reflects it or it expires.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/api/resize_request.h"
#include "server/cluster/membership/registry.h"

namespace server {

class OperatorRequests {
 public:
  enum class Kind { kForget, kDrain, kUndrain, kGiveUp };

  // Returns the reason if the request is refused.
  std::optional<std::string> Add(Kind kind, std::string_view name, uint64_t now_ms);
  bool Cancel(Kind kind, std::string_view name);  // Returns whether the request was pending.
  void DropFinished(const Registry& registry, uint64_t now_ms);

  // Only one is pending at a time. It ends with OnRegistry, or expires.
  void Resize(ResizeRequest request, const Registry& registry, uint64_t now_ms);
  void OnRegistry(const Registry& registry);
  const std::optional<ResizeRequest>& resize() const { return resize_; }
  bool resize_granted() const { return resize_granted_; }  // The outcome of the last one.

  bool Contains(Kind kind, std::string_view name) const;
  std::vector<std::string> Names(Kind kind) const;
  // Increases with every change. Callers use it to cache results.
  uint64_t version() const { return version_; }

 private:
  std::map<std::pair<Kind, std::string>, uint64_t> deadlines_ms_;
  std::optional<ResizeRequest> resize_;
  uint64_t resize_deadline_ms_ = 0;
  bool resize_granted_ = false;
  uint64_t version_ = 1;
};

}  // namespace server
