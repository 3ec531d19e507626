// The long scripts of all nodes, so that clients get BUSY and can stop a script through any node
// (docs/internals/scripting.md). It is thread-safe, and all times are monotonic.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/core/types.h"
#include "server/scripting/run.h"

namespace server {

class BusyScripts {
 public:
  using Id = std::pair<raft::NodeId, uint64_t>;  // kNobody is this node.
  struct Report {
    uint64_t serial = 0;  // Unique on its node.
    scripting::Kind kind = scripting::Kind::kScript;
    bool over_threshold = false;
    bool written = false;
    bool killed = false;
    bool ended = false;
  };

  // A script counts as ended if its node has not reported it for this long.
  static constexpr uint64_t kValidMs = 500;

  void Update(raft::NodeId node, const Report& report, uint64_t now_ms);
  // The kind of a script that has exceeded busy-reply-threshold, if there is one.
  std::optional<scripting::Kind> Refusing(uint64_t now_ms) const {
    if (now_ms >= refuses_until_ms_.load(std::memory_order_relaxed)) [[likely]]
      return std::nullopt;
    return refusing_kind_.load();
  }

  // The reports of this node's running scripts, and those of another node, as bytes.
  std::string EncodeOwn() const;
  static std::string Encode(const Report& report);
  void Decode(raft::NodeId node, std::string_view bytes, uint64_t now_ms);

  // Picks a running script of another node, preferably one of this kind that can be killed.
  std::optional<Id> PickRemote(scripting::Kind kind, uint64_t now_ms) const;
  std::optional<Report> Find(const Id& id, uint64_t now_ms) const;
  void RequestKill(const Id& id);
  std::vector<uint64_t> KillsFor(raft::NodeId node) const;  // Their serials.

 private:
  struct Entry {
    Report report;
    uint64_t heard_ms = 0;
    bool kill_requested = false;

    bool runs(uint64_t now_ms) const { return !report.ended && now_ms < heard_ms + kValidMs; }
  };

  mutable std::mutex mutex_;
  std::map<Id, Entry> entries_;
  std::atomic<uint64_t> refuses_until_ms_ = 0;
  std::atomic<scripting::Kind> refusing_kind_ = scripting::Kind::kScript;
};

}  // namespace server
