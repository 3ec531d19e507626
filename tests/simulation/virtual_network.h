// A network in virtual time: loses, duplicates, delays and therefore reorders, and can be cut one
// way.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "raft/codec.h"
#include "raft/core/message.h"
#include "tests/simulation/random.h"

namespace sim {

class VirtualNetwork {
 public:
  struct Faults {
    uint64_t drop_percent = 0;
    uint64_t duplicate_percent = 0;
    uint64_t delay_min_ms = 1;
    uint64_t delay_max_ms = 1;
  };
  struct Packet {
    raft::NodeId from;
    raft::NodeId to;
    std::string bytes;  // Encoded, so that codec bugs show in the simulation.
  };

  explicit VirtualNetwork(Random& random) : random_(random) {}

  void SetFaults(const Faults& faults) { faults_ = faults; }
  void Cut(raft::NodeId from, raft::NodeId to) { cut_.insert({from, to}); }
  // Drops larger messages from `from`, like an MTU black hole.
  void LimitSize(raft::NodeId from, size_t bytes_max) { bytes_max_[from] = bytes_max; }
  void Heal() {
    cut_.clear();
    bytes_max_.clear();
  }
  // Counts the bytes in flight from one node to another.
  size_t FlyingBytes(raft::NodeId from, raft::NodeId to) const {
    size_t bytes = 0;
    for (const auto& [due, packet] : flying_) {
      if (packet.from == from && packet.to == to) bytes += packet.bytes.size();
    }
    return bytes;
  }
  size_t SentAppends() const { return appends_; }
  bool IsCut(raft::NodeId from, raft::NodeId to) const { return cut_.contains({from, to}); }

  void Send(uint64_t now_ms, raft::NodeId from, raft::NodeId to, const raft::Message& message) {
    if (cut_.contains({from, to}) || random_.Percent(faults_.drop_percent)) return;
    appends_ += std::holds_alternative<raft::Append>(message) ? 1 : 0;
    Packet packet{from, to, {}};
    raft::Encode(message, packet.bytes);
    const auto limit = bytes_max_.find(from);
    if (limit != bytes_max_.end() && packet.bytes.size() > limit->second) return;
    if (random_.Percent(faults_.duplicate_percent)) Post(now_ms, packet);
    Post(now_ms, std::move(packet));
  }

  // Takes the next packet that is due; false if none is.
  bool Receive(uint64_t now_ms, Packet& packet) {
    while (!flying_.empty() && flying_.begin()->first.first <= now_ms) {
      packet = std::move(flying_.begin()->second);
      flying_.erase(flying_.begin());
      if (!cut_.contains({packet.from, packet.to})) return true;
    }
    return false;
  }

  // Requeues a message that its receiver cannot take now.
  void PutBack(uint64_t due_ms, Packet packet) {
    flying_.emplace(std::pair(due_ms, next_++), std::move(packet));
  }

 private:
  void Post(uint64_t now_ms, Packet packet) {
    const uint64_t delay_ms = random_.Between(faults_.delay_min_ms, faults_.delay_max_ms);
    PutBack(now_ms + delay_ms, std::move(packet));
  }

  Random& random_;
  Faults faults_;
  std::set<std::pair<raft::NodeId, raft::NodeId>> cut_;
  std::map<raft::NodeId, size_t> bytes_max_;                // By sender.
  std::map<std::pair<uint64_t, uint64_t>, Packet> flying_;  // By the time it is due, then as sent.
  uint64_t next_ = 0;
  size_t appends_ = 0;
};

}  // namespace sim
