#include "server/node/election_hold.h"

#include "server/logging/logging.h"
#include "server/shard/shard.h"

namespace server {

bool ElectionHold::Start() {
  const uint64_t before_ms = storage_.meta().election_timeout_ms;
  const auto own_ms = static_cast<uint64_t>(settings_.election_timeout_ms);
  if (before_ms > own_ms) {
    logging::Info("election-timeout-ms was {} and is {}: for the first {} ms no replica here votes",
                  before_ms, own_ms, before_ms);
    hold_ms_ = before_ms;
    for (const auto& shard : shards_) shard->peers().set_out_of_elections(true);
  }
  return before_ms >= own_ms || SaveTimeout();
}

void ElectionHold::Tick(uint64_t now_ms) {
  if (!active()) return;
  if (end_ms_ == 0) end_ms_ = now_ms + hold_ms_;
  if (now_ms < end_ms_) return;
  hold_ms_ = 0;
  shards_.OnAll([](Shard& shard) { shard.peers().set_out_of_elections(false); });
  SaveTimeout();  // If this fails, the next start waits again.
}

bool ElectionHold::SaveTimeout() {
  storage::NodeMeta changed = storage_.meta();
  changed.election_timeout_ms = static_cast<uint64_t>(settings_.election_timeout_ms);
  return storage_.SaveMeta(changed);
}

}  // namespace server
