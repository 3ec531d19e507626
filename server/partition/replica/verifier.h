// Compares the replicas of one partition while writes continue. The leader logs a marker, collects
// the digests that all replicas compute there (digest_task.h), and reports the differing replicas
// and slot ranges. It runs on the partition's thread and uses neither sockets nor libuv.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/partition/execution/digest_task.h"

namespace server {

class Partition;

// The result of one pass.
struct Verification {
  struct Replica {
    enum class State {
      kWaiting,  // Only during the pass.
      kEqual,
      kDiffers,
      kSilent,  // The replica did not report in time.
    };
    raft::NodeId node = raft::kNobody;
    State state = State::kWaiting;
    std::vector<uint32_t> differing;  // Ranges.
  };

  std::string error;  // If set, the reason why nothing was compared.
  bool lost = false;  // A flush interrupted the pass. A retry may succeed.
  DigestMarker marker;
  raft::Position at;
  uint64_t keys = 0;
  uint64_t duration_ms = 0;
  std::vector<Replica> replicas;  // All but the leader.

  size_t mismatches() const;      // Ranges of replicas that differ.
  size_t ranges_checked() const;  // Ranges of replicas that were compared.
};

class Verifier {
 public:
  using Send = std::function<void(raft::NodeId to, std::string report)>;
  using Done = std::function<void(const Verification& outcome)>;

  // After its own scan, the leader waits for kReportTimeoutMs plus that scan's duration. It waits
  // only kAbsenceMs for replicas whose logs lack the marker.
  static constexpr uint64_t kReportTimeoutMs = 10'000;
  static constexpr uint64_t kAbsenceMs = 1'000;

  // `send` delivers a report to this partition's verifier on another node. It may lose reports.
  Verifier(Partition& partition, raft::NodeId self, Send send);

  // Begins a pass; `done` is called once, from within Advance, OnReport or Tick, or at once with an
  // error. `marker`'s id and slots are the caller's.
  void Start(const DigestMarker& marker, Done done);
  bool running() const { return pass_.has_value(); }
  void OnReport(raft::NodeId from, std::string_view report);
  void Tick(uint64_t monotonic_ms);
  void Abandon();  // The replica is about to be closed: ends the pass, if there is one.

  // These apply to every replica. Advance scans about `cost_max` bytes and reports at the end.
  bool digesting() const;
  void Advance(size_t cost_max);

 private:
  struct Pass {
    Verification outcome;
    Done done;
    raft::Term term = 0;
    uint64_t began_ms = 0;
    uint64_t own_ended_ms = 0;  // 0: not yet.
    std::optional<DigestReport> own;
    std::vector<std::optional<DigestReport>> reports;  // In the order of outcome.replicas.
  };

  void OnReport(raft::NodeId from, DigestReport report);
  void EndIfComplete();
  bool MayStillAnswer() const;
  void Compare();
  void Fail(const std::string& error);
  void End();

  Partition& partition_;
  PartitionState& state_;
  const raft::NodeId self_;
  const Send send_;
  std::optional<Pass> pass_;
};

}  // namespace server
