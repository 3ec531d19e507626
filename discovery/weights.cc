#include "discovery/weights.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <vector>

namespace discovery {
namespace {

// A node's burden is measured in these units, or in the mean if that is larger. Differences between
// small or quiet nodes are thus not worth a copy.
constexpr double kBytesUnitMin = 256 << 20;
constexpr double kLoadUnitMin = 10'000;
// Load varies more than size, so it counts less.
constexpr double kLoadDiscount = 2.5;
constexpr double kFarFromMean = 0.1;
constexpr double kGainMin = 0.005;  // Smaller gains may be errors of measurement.
constexpr size_t kPartnersMax = 8;

class Scales {
 public:
  Scales(std::span<const RingNode> nodes, std::span<const uint64_t> room,
         std::span<const Weight> weights, Placement& placement)
      : weights_(weights), rows_(placement.replicas) {
    for (size_t i = 0; i < nodes.size(); ++i)
      nodes_[nodes[i].id] = {.id = nodes[i].id, .zone = nodes[i].zone, .room = room[i]};
    for (uint32_t p = 0; p < rows_.size(); ++p) {
      mean_.bytes += static_cast<double>(weights[p].bytes * rows_[p].size());
      mean_.load += static_cast<double>(weights[p].load);
    }
    const auto count = static_cast<double>(nodes.size());
    unit_ = {std::max(mean_.bytes / count, kBytesUnitMin),
             std::max(mean_.load / count, kLoadUnitMin) * kLoadDiscount};
    mean_ = {mean_.bytes / count / unit_.bytes, mean_.load / count / unit_.load};
    for (uint32_t p = 0; p < rows_.size(); ++p) Count(p, 1);
  }

  // Returns false if no exchange is worth its cost.
  bool ExchangeOnce() {
    Exchange best;
    Search(&Burden::bytes, best);
    Search(&Burden::load, best);
    if (best.a == nullptr) return false;
    Swap(best.p, *best.a, *best.b);
    Swap(best.q, *best.b, *best.a);
    return true;
  }

 private:
  struct Burden {
    double bytes = 0;
    double load = 0;
  };
  struct Node {
    uint64_t id = 0;
    std::string_view zone;
    uint64_t room = 0;
    Burden burden = {};
    std::set<uint32_t> partitions = {};
  };
  // Node b takes a's role in partition p, and a takes b's role in q.
  struct Exchange {
    Node* a = nullptr;
    Node* b = nullptr;
    uint32_t p = 0;
    uint32_t q = 0;
    double gain = kGainMin;
  };

  Burden BurdenOf(uint32_t p) const {
    return {static_cast<double>(weights_[p].bytes) / unit_.bytes,
            static_cast<double>(weights_[p].load) / unit_.load};
  }

  // Adds the partition to its nodes, or subtracts it if `sign` is -1.
  void Count(uint32_t p, int sign) {
    for (const uint64_t id : rows_[p]) {
      Node& node = nodes_.at(id);
      node.burden.bytes += sign * BurdenOf(p).bytes;
      if (id == rows_[p].front()) node.burden.load += sign * BurdenOf(p).load;
      if (sign > 0) {
        node.partitions.insert(p);
      } else {
        node.partitions.erase(p);
      }
    }
  }

  void Search(double Burden::*kind, Exchange& best) {
    std::vector<Node*> order;
    order.reserve(nodes_.size());
    for (auto& [id, node] : nodes_) order.push_back(&node);
    std::ranges::stable_sort(order, {}, [kind](const Node* node) { return node->burden.*kind; });
    const bool has_heavy = order.back()->burden.*kind > mean_.*kind + kFarFromMean;
    const bool has_light = order.front()->burden.*kind < mean_.*kind - kFarFromMean;
    for (size_t i = 0; i + 1 < order.size() && i < kPartnersMax; ++i) {
      if (has_heavy) SearchPair(*order.back(), *order[i], best);
      if (has_light) SearchPair(*order[order.size() - 1 - i], *order.front(), best);
    }
  }

  // The imbalance is the sum of the squares of all burdens.
  void SearchPair(Node& a, Node& b, Exchange& best) const {
    const auto gain = [](double gap, double shift) { return 2 * shift * (gap - shift); };
    for (const uint32_t p : a.partitions) {
      const bool leads = rows_[p].front() == a.id;
      const bool copies = !b.partitions.contains(p);
      if (copies ? !MayCopy(p, a, b) : !leads) continue;
      for (const uint32_t q : b.partitions) {
        if (leads != (rows_[q].front() == b.id) || copies == a.partitions.contains(q)) continue;
        const double bytes = copies ? BurdenOf(p).bytes - BurdenOf(q).bytes : 0;
        const double load = leads ? BurdenOf(p).load - BurdenOf(q).load : 0;
        const double total = gain(a.burden.bytes - b.burden.bytes, bytes) +
                             gain(a.burden.load - b.burden.load, load);
        if (total > best.gain && (!copies || MayCopy(q, b, a))) best = {&a, &b, p, q, total};
      }
    }
  }

  bool MayCopy(uint32_t p, const Node& from, const Node& to) const {
    if (weights_[p].bytes > to.room) return false;
    if (to.zone.empty() || to.zone == from.zone) return true;
    return std::ranges::none_of(rows_[p],
                                [&](uint64_t id) { return nodes_.at(id).zone == to.zone; });
  }

  void Swap(uint32_t p, const Node& from, Node& to) {
    if (!to.partitions.contains(p)) to.room -= weights_[p].bytes;
    Count(p, -1);
    for (uint64_t& id : rows_[p]) {
      if (id == from.id || id == to.id) id = id == from.id ? to.id : from.id;
    }
    Count(p, 1);
  }

  std::span<const Weight> weights_;
  std::vector<std::vector<uint64_t>>& rows_;
  std::map<uint64_t, Node> nodes_;
  Burden unit_;
  Burden mean_;
};

}  // namespace

Placement EvenOut(std::span<const RingNode> nodes, std::span<const uint64_t> room,
                  std::span<const Weight> weights, Placement placement) {
  if (nodes.size() < 2) return placement;
  Scales scales(nodes, room, weights, placement);
  // The weights are measured again before more is moved.
  for (size_t left = std::min<size_t>(nodes.size(), 16); left > 0 && scales.ExchangeOnce();
       --left) {
  }
  return placement;
}

}  // namespace discovery
