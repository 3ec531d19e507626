// Comparing replicas: passes that CLUSTER VERIFY asks for, those of verify-interval, and this
// shard's share of the walks, paced between commands.
#include <algorithm>

#include "server/io/system_random.h"
#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/partition/replica_id.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// Walks read so much each millisecond: some 250 small keys, a few hundredths of the time.
constexpr size_t kDigestSliceCost = 16 << 10;
// A pass that was lost to FLUSHALL is begun again; there is little left to read then.
constexpr int kTries = 3;
constexpr size_t kRangesShown = 8;

std::string SlotsOf(const DigestMarker& marker, const std::vector<uint32_t>& ranges) {
  std::string text;
  for (size_t i = 0; i < ranges.size() && i < kRangesShown; ++i) {
    text += (i == 0 ? "" : ",") + marker.SlotsText(ranges[i]);
  }
  return ranges.size() > kRangesShown ? text + ",..." : text;
}

}  // namespace

void Shard::AdvanceDigests() {
  size_t running = 0;
  for (const auto& host : hosts_) running += host->verifier().digesting() ? 1 : 0;
  for (const auto& host : hosts_) {
    if (host->verifier().digesting()) host->verifier().Advance(kDigestSliceCost / running);
  }
}

void Shard::SendDigest(PartitionHost& host, raft::NodeId to, const std::string& report) {
  peers_->SendDigest(host.id(), host.replica_id(), to, report);
}

void Shard::Verify(uint32_t partition, std::function<void(const Verifier::Outcome&)> answer) {
  Shard* owner = node_.ShardOf(partition);
  node_.OnShard(*owner, [this, partition, answer = std::move(answer)](Shard& there) {
    const auto home = [this, answer](const Verifier::Outcome& outcome) {
      node_.OnShard(*this, [answer, outcome](Shard&) { answer(outcome); });
    };
    PartitionHost* host = there.host(partition);
    if (host != nullptr) return there.StartPass(*host, kTries, home);
    Verifier::Outcome none;
    none.error = "this node has no replica of the partition";
    home(none);
  });
}

void Shard::StartPass(PartitionHost& host, int tries,
                      std::function<void(const Verifier::Outcome&)> done) {
  DigestMarker marker = {.id = RandomBits(), .asker = host.replica_id()};
  marker.first_slot = partition_map_.FirstSlot(host.id());
  marker.last_slot = partition_map_.LastSlot(host.id());
  marker.ranges = std::min(kDigestRangesMax, uint32_t{marker.last_slot} - marker.first_slot + 1);
  OnActive(host);
  host.verifier().Start(marker, [this, &host, tries, done](const Verifier::Outcome& outcome) {
    if (outcome.lost && tries > 1) return StartPass(host, tries - 1, done);
    OnPassEnded(host, outcome);
    done(outcome);
  });
}

void Shard::OnPassEnded(PartitionHost& host, const Verifier::Outcome& outcome) {
  if (!outcome.error.empty()) {
    logging::Info("partition {} was not verified: {}", host.id(), outcome.error);
    return;
  }
  stats_.verify_passes.Add();
  stats_.verify_ranges.Add(outcome.ranges_checked());
  stats_.verify_mismatches.Add(outcome.mismatches());
  for (const Verifier::Replica& replica : outcome.replicas) {
    const std::string name = NameOf(*topology_, NodeOf(replica.node));
    if (replica.state == Verifier::Replica::State::kSilent) {
      stats_.verify_silent.Add();
      logging::Warn("partition {} verified without replica={}: it gave no answer log={}/{}",
                    host.id(), name, outcome.at.term, outcome.at.index);
    } else if (replica.state == Verifier::Replica::State::kDiffers) {
      logging::Error("partition {} replica={} differs from leader={} log={}/{} ranges={} slots={}",
                     host.id(), name, NameOf(*topology_, topology_->self), outcome.at.term,
                     outcome.at.index, replica.differing.size(),
                     SlotsOf(outcome.marker, replica.differing));
    }
  }
  logging::Info("partition {} verified log={}/{} keys={} ranges={} mismatches={} ms={}", host.id(),
                outcome.at.term, outcome.at.index, outcome.keys, outcome.ranges_checked(),
                outcome.mismatches(), outcome.duration_ms);
}

// One partition at a time, each once in verify-interval while it is led here; the first passes are
// spread over the first interval.
void Shard::VerifySome() {
  const auto interval_ms = static_cast<uint64_t>(settings_->verify_interval) * 1000;
  if (interval_ms == 0 || loading()) return;
  PartitionHost* due = nullptr;
  for (size_t i = 0; i < hosts_.size(); ++i) {
    PartitionHost& host = *hosts_[i];
    if (host.verifier().running()) return;
    if (!HasSlots(host)) continue;
    if (!host.partition().started() || !host.partition().serving() || host.membership().alone())
      continue;
    if (!host.verified_ms) {
      host.verified_ms = time_.monotonic_ms - interval_ms + interval_ms * i / hosts_.size();
    }
    // The difference wraps with the time; an interval is far less than what there is.
    const auto since_ms = static_cast<int64_t>(time_.monotonic_ms - *host.verified_ms);
    if (since_ms >= static_cast<int64_t>(interval_ms) && due == nullptr) due = &host;
  }
  if (due == nullptr) return;
  due->verified_ms = time_.monotonic_ms;
  StartPass(*due, kTries, [](const Verifier::Outcome&) {});
}

}  // namespace server
