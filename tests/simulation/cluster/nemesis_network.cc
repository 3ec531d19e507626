// The network faults of Nemesis.
#include <algorithm>
#include <utility>

#include "tests/simulation/cluster/nemesis.h"

namespace sim {

bool Nemesis::StrikeNetwork(Fault fault) {
  Network& network = cluster_.network;
  Network::Quality quality = network.quality();
  bool changes_quality = false;
  switch (fault) {
    case Fault::kPartition:
      CutPartition();
      break;
    case Fault::kIsolateLeader: {
      uint32_t partition = 0;
      const NodeMachine* leader = AnyLeader(partition);
      if (leader == nullptr) return false;
      random_.Percent(50) ? Isolate(leader->seat()) : Creep(leader->seat(), partition);
      break;
    }
    case Fault::kOneWay:
      CutSome(true);
      break;
    case Fault::kPartial:
      CutSome(false);
      break;
    case Fault::kRing:
      CutRing();
      break;
    case Fault::kBridge:
      CutBridge();
      break;
    case Fault::kFlapping:
      Flap(AnyNode(), static_cast<int>(random_.Between(2, 12)));
      return true;
    case Fault::kBrokenLinks: {
      NodeMachine& node = AnyNode();
      Note("connections of node " + std::to_string(node.seat()) + " break");
      network.ResetConnections(node.seat());
      return true;
    }
    case Fault::kLoss:
      quality.drop_ppm = static_cast<uint32_t>(random_.Between(1'000, 300'000));
      changes_quality = true;
      break;
    case Fault::kDnsOutage:
      cluster_.dns.failing = true;
      Later(Duration(8 * kSecond), [this] { cluster_.dns.failing = false; });
      return plan_.Has("dns");
    case Fault::kStalls:
      quality.late_ppm = static_cast<uint32_t>(random_.Between(1'000, 100'000));
      quality.delay_max = std::max<Time>(quality.delay_max, 20 * kMillisecond);
      changes_quality = true;
      break;
    case Fault::kDelay:
      quality.delay_max = static_cast<Time>(random_.Between(5, 250)) * kMillisecond;
      changes_quality = true;
      break;
    default:
      return false;
  }
  const Time duration = Duration(8 * kSecond);
  if (changes_quality) {
    Note(std::string(NameOf(fault)) + " for " + std::to_string(duration / kMillisecond) + " ms");
    network.set_quality(quality);
    Later(duration, [this, change = ++quality_changes_] {
      if (change == quality_changes_) {
        cluster_.network.set_quality(plan_.network);
      }
    });
  } else {
    HealLater(duration);
  }
  return true;
}

void Nemesis::Isolate(Seat id) {
  Note("cuts off node " + std::to_string(id));
  cluster_.network.Isolate(id);
}

void Nemesis::Deafen(Seat id) {
  Note("deafens node " + std::to_string(id));
  for (const auto& other : cluster_.nodes()) {
    if (other->seat() != id) cluster_.network.Cut(other->seat(), id);
  }
}

// Cuts a leader's links one by one, so that some nodes elect a new leader while one still trusts
// the old one. With bursty clients it starts between bursts. The first node cut off then has the
// whole log, and the next burst reaches both leaders.
void Nemesis::Creep(Seat id, uint32_t partition) {
  Note("loses node " + std::to_string(id) + ", one link after another");
  const Time every = plan_.burst_every;
  Time begin = 0;
  if (every != 0) begin = (every + every / 5 - cluster_.now() % every) % every;
  const auto timeout = static_cast<uint64_t>(ElectionTimeouts(1));
  bool first = true;
  const size_t start = random_.Below(cluster_.nodes().size());
  for (size_t i = 0; i < cluster_.nodes().size(); ++i) {
    const NodeMachine& node = *cluster_.nodes()[(start + i) % cluster_.nodes().size()];
    if (node.seat() == id) continue;
    Time after = 0;
    if (node.replica(partition) != nullptr && !std::exchange(first, false)) {
      after = static_cast<Time>(timeout * 7 / 10 + random_.Below(timeout * 7 / 10));
    }
    Later(begin + after, [this, id, other = node.seat()] { cluster_.network.CutBoth(id, other); });
  }
  HealLater(begin + ElectionTimeouts(3) + Duration(kSecond));
  LeaveAlone(begin + ElectionTimeouts(3));
}

void Nemesis::HealLater(Time delay) {
  Later(delay, [this] {
    Note("heals");
    cluster_.network.Heal();
  });
}

bool Nemesis::MayCut() const {
  for (const Fault fault :
       {Fault::kPartition, Fault::kIsolateLeader, Fault::kOneWay, Fault::kPartial}) {
    if (plan_.faults.Has(fault)) return true;
  }
  return false;
}

void Nemesis::CutPartition() {
  if (random_.Percent(40)) return Isolate(AnyNode().seat());
  const uint64_t sides = random_.Next();
  Note("falls into two halves");
  for (const auto& one : cluster_.nodes()) {
    for (const auto& other : cluster_.nodes()) {
      if (((sides >> one->seat()) & 1) == ((sides >> other->seat()) & 1)) continue;
      cluster_.network.Cut(one->seat(), other->seat());
    }
  }
}

void Nemesis::CutRing() {
  Note("is a ring");
  const size_t count = cluster_.nodes().size();
  for (size_t one = 0; one < count; ++one) {
    for (size_t other = 0; other < count; ++other) {
      const size_t apart = (one + count - other) % count;
      if (apart <= 1 || apart == count - 1) continue;
      cluster_.network.Cut(one + 1, other + 1);
    }
  }
}

void Nemesis::CutBridge() {
  const Seat bridge = AnyNode().seat();
  Note("node " + std::to_string(bridge) + " is the bridge of two halves");
  const uint64_t sides = random_.Next();
  for (const auto& one : cluster_.nodes()) {
    for (const auto& other : cluster_.nodes()) {
      if (one->seat() == bridge || other->seat() == bridge) continue;
      if (((sides >> one->seat()) & 1) == ((sides >> other->seat()) & 1)) continue;
      cluster_.network.Cut(one->seat(), other->seat());
    }
  }
}

void Nemesis::CutSome(bool one_way) {
  const uint64_t percent = random_.Between(10, 70);
  Note(one_way ? "cuts links one way" : "cuts some links");
  for (const auto& one : cluster_.nodes()) {
    for (const auto& other : cluster_.nodes()) {
      if (one->seat() >= other->seat() || !random_.Percent(percent)) continue;
      if (!one_way) {
        cluster_.network.CutBoth(one->seat(), other->seat());
      } else if (random_.Percent(50)) {
        cluster_.network.Cut(one->seat(), other->seat());
      } else {
        cluster_.network.Cut(other->seat(), one->seat());
      }
    }
  }
}

void Nemesis::Flap(NodeMachine& node, int times) {
  if (times == 0) return;
  Isolate(node.seat());
  Later(static_cast<Time>(random_.Between(50, 900)) * kMillisecond, [this, &node, times] {
    cluster_.network.Heal();
    Later(static_cast<Time>(random_.Between(50, 900)) * kMillisecond,
          [this, &node, times] { Flap(node, times - 1); });
  });
}

}  // namespace sim
