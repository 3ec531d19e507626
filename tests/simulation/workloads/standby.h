// The product's relay over the simulated network, and a standby beside the cluster that it feeds.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/transfer/changes/standby_relay.h"
#include "tests/simulation/workloads/continuous_backup.h"
#include "tests/simulation/workloads/standby_site.h"

namespace sim {

class SimLink : public server::ClusterLink {
 public:
  // Without a seat, it talks to any node of the cluster.
  explicit SimLink(Stage& stage, Seat seat = kClientSeat) : SimLink(stage, std::vector{seat}) {}
  // After an error, it turns to the next seat.
  SimLink(Stage& stage, std::vector<Seat> seats) : stage_(stage), seats_(std::move(seats)) {}

  server::LinkResult<std::vector<std::string>> Call(const Words& words) override;
  server::LinkResult<std::unique_ptr<storage::File>> FetchBase() override;
  bool Pause(uint64_t duration_ms) override;
  uint64_t ReadMonotonicMs() override { return static_cast<uint64_t>(stage_.now() / kMillisecond); }
  uint64_t RandomBits() override { return stage_.random.Next(); }

 private:
  Stage& stage_;
  std::vector<Seat> seats_;
  std::optional<Client> client_;  // Of the first seat.
};

// A site that follows the cluster. Its relay is killed now and then.
class SimStandby {
 public:
  struct Sample {
    RestoredKeys keys;
    std::optional<base::Stamp> moment;  // Unknown during a step, and while the base is ahead.
  };

  explicit SimStandby(Stage& stage) : stage_(stage) {}

  // Returns once the standby has caught up with the calm cluster, and has been promoted.
  void Run();
  const std::vector<Sample>& samples() const { return samples_; }

 private:
  void CatchUp();
  void StartRelay();
  bool Step();
  void TakeSample();
  void TakeKeys(SimLink& link, std::optional<base::Stamp> moment = std::nullopt);
  void Promote();

  Stage& stage_;
  StandbySite site_{stage_};
  SimLink source_{stage_};
  SimLink standby_{stage_, site_.seats()};
  std::optional<server::StandbyRelay> relay_;
  std::vector<Sample> samples_;
};

}  // namespace sim
