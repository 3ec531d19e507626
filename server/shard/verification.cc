#include "server/shard/verification.h"

#include <algorithm>
#include <string>
#include <vector>

#include "server/io/system_random.h"
#include "server/logging/logging.h"

namespace server {
namespace {

std::string SlotsOf(const DigestMarker& marker, const std::vector<uint32_t>& ranges) {
  constexpr size_t kRangesShown = 8;
  std::string text;
  for (size_t i = 0; i < ranges.size() && i < kRangesShown; ++i) {
    text += (i == 0 ? "" : ",") + marker.SlotsText(ranges[i]);
  }
  return ranges.size() > kRangesShown ? text + ",..." : text;
}

}  // namespace

void Verification::Start(uint32_t partition, const Done& done) {
  constexpr int kTries = 3;  // FLUSHALL aborts a pass, and leaves little for the next one to read.
  if (PartitionHost* host = hosts_.Find(partition)) return StartPass(*host, kTries, done);
  Verifier::Outcome none;
  none.error = "this node has no replica of the partition";
  done(none);
}

void Verification::StartPass(PartitionHost& host, int tries, const Done& done) {
  DigestMarker marker = {.id = RandomBits(), .asker = host.replica_id()};
  marker.first_slot = loop_.state().partition_map.FirstSlot(host.id());
  marker.last_slot = loop_.state().partition_map.LastSlot(host.id());
  marker.ranges = std::min(kDigestRangesMax, uint32_t{marker.last_slot} - marker.first_slot + 1);
  hosts_.Activate(host);
  host.verifier().Start(marker, [this, &host, tries, done](const Verifier::Outcome& outcome) {
    if (outcome.lost && tries > 1) return StartPass(host, tries - 1, done);
    Record(host, outcome);
    done(outcome);
  });
}

bool Verification::Advance() {
  constexpr size_t kSliceCost = 16 << 10;  // About 250 small keys, a few percent of a millisecond.
  size_t running = 0;
  for (const auto& host : hosts_.all()) running += host->verifier().digesting() ? 1 : 0;
  if (running == 0) return false;
  for (const auto& host : hosts_.all()) {
    if (host->verifier().digesting()) host->verifier().Advance(kSliceCost / running);
  }
  return true;
}

void Verification::Record(PartitionHost& host, const Verifier::Outcome& outcome) {
  if (!outcome.error.empty())
    return logging::Info("partition {} was not verified: {}", host.id(), outcome.error);
  ShardStats& stats = loop_.stats();
  stats.verify_passes.Add();
  stats.verify_ranges.Add(outcome.ranges_checked());
  stats.verify_mismatches.Add(outcome.mismatches());
  const Topology& topology = *loop_.state().topology;
  for (const Verifier::Replica& replica : outcome.replicas) {
    const std::string name = NameOf(topology, NodeOf(replica.node));
    if (replica.state == Verifier::Replica::State::kSilent) {
      stats.verify_silent.Add();
      logging::Warn("partition {} verified without replica={}: it gave no answer log={}/{}",
                    host.id(), name, outcome.at.term, outcome.at.index);
    } else if (replica.state == Verifier::Replica::State::kDiffers) {
      logging::Error("partition {} replica={} differs from leader={} log={}/{} ranges={} slots={}",
                     host.id(), name, NameOf(topology, topology.self), outcome.at.term,
                     outcome.at.index, replica.differing.size(),
                     SlotsOf(outcome.marker, replica.differing));
    }
  }
  logging::Info("partition {} verified log={}/{} keys={} ranges={} mismatches={} ms={}", host.id(),
                outcome.at.term, outcome.at.index, outcome.keys, outcome.ranges_checked(),
                outcome.mismatches(), outcome.duration_ms);
}

void Verification::StartDue() {
  const auto interval_ms = static_cast<uint64_t>(loop_.settings().verify_interval) * 1000;
  if (interval_ms == 0 || loop_.state().loading()) return;
  const uint64_t now_ms = loop_.monotonic_ms();
  const size_t count = hosts_.all().size();
  PartitionHost* due = nullptr;
  for (size_t i = 0; i < count; ++i) {
    PartitionHost& host = *hosts_.all()[i];
    if (host.verifier().running()) return;
    if (!HasSlots(host) || !host.partition().serving() || host.membership().alone()) continue;
    // Soon after a boot this wraps around, and so does the difference below.
    if (!host.verified_ms) host.verified_ms = now_ms - interval_ms + interval_ms * i / count;
    if (now_ms - *host.verified_ms >= interval_ms && due == nullptr) due = &host;
  }
  if (due == nullptr) return;
  due->verified_ms = now_ms;
  Start(due->id(), [](const Verifier::Outcome&) {});
}

}  // namespace server
