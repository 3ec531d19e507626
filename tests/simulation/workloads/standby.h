// The product's relay over the simulated network, and a standby beside the cluster that it feeds.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/transfer/changes/standby_relay.h"
#include "tests/simulation/workloads/continuous_backup.h"

namespace sim {

class SimLink : public server::ClusterLink {
 public:
  // Without a seat, it talks to any node of the cluster.
  explicit SimLink(Stage& stage, Seat seat = kClientSeat) : stage_(stage), seat_(seat) {}

  server::LinkResult<std::vector<std::string>> Call(const Words& words) override;
  server::LinkResult<std::unique_ptr<storage::File>> FetchBase() override;
  bool Pause(uint64_t duration_ms) override;
  uint64_t ReadMonotonicMs() override { return static_cast<uint64_t>(stage_.now() / kMillisecond); }
  uint64_t RandomBits() override { return stage_.random.Next(); }

 private:
  Stage& stage_;
  const Seat seat_;
  Client client_{stage_, seat_};
};

// A single server that follows the cluster. It is killed now and then, and so is its relay.
class SimStandby {
 public:
  struct Sample {
    RestoredKeys keys;
    std::optional<base::Stamp> moment;  // Unknown while its base has later writes too.
  };

  explicit SimStandby(Stage& stage) : stage_(stage) {}

  // Returns once the standby has caught up with the calm cluster, and has been promoted.
  void Run();
  const std::vector<Sample>& samples() const { return samples_; }

 private:
  void CatchUp();
  void StartRelay();
  bool Step();
  void Disturb();
  void TakeSample();
  void Promote();

  Stage& stage_;
  const Seat seat_ = stage_.plan.nodes + 3;
  SimLink source_{stage_};
  SimLink standby_{stage_, seat_};
  std::optional<server::StandbyRelay> relay_;
  std::vector<Sample> samples_;
};

}  // namespace sim
