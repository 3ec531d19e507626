// Carries a source's changes to its standby (docs/internals/standby.md). All its state is in the
// standby's record, so it may end at any time, and two of them corrupt nothing.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/transfer/changes/cluster_link.h"

namespace server {

class StandbyRelay {
 public:
  struct Events {
    std::function<void(const std::string& line)> log;
    std::function<void()> before_load;  // The base has arrived, and will replace the keys.
  };
  enum class Outcome {
    kCurrent,   // The source has little more.
    kBehind,    // The next step should follow at once.
    kWritable,  // The cluster is no standby, or no longer.
  };

  StandbyRelay(ClusterLink& source, ClusterLink& standby, Events events)
      : source_(source), standby_(standby), events_(std::move(events)) {}

  // Reads once and applies the result, or loads a base. After an error, pause and call it again.
  LinkResult<Outcome> Step();
  // Whether the last step has read from a source whose data the standby has.
  bool is_following() const { return is_following_; }

 private:
  LinkResult<Outcome> Resume();
  LinkResult<Outcome> Follow();
  LinkResult<Outcome> OnGap(const std::string& why);
  LinkResult<Outcome> TakeBase();
  LinkResult<void> RefuseOtherData();
  LinkResult<void> Load(const storage::File& file, const StandbyPosition& position);
  LinkResult<void> Mark(StandbyState state);
  LinkResult<void> Apply(StandbyStep step);

  ClusterLink& source_;
  ClusterLink& standby_;
  const Events events_;
  std::optional<StandbyView> view_;  // Empty if the record must be read again.
  std::optional<StandbyFeed> feed_;
  base::Stamp resumed_at_ = 0;
  uint64_t base_pause_ms_ = 0;
  bool is_following_ = false;
};

}  // namespace server
