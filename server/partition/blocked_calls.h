// Commands that found nothing to do and wait for their keys to change (BLPOP, XREAD BLOCK ...).
// Who came first is served first. A change runs the command again, which then replies, or goes on
// waiting at its place.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/block_request.h"
#include "server/partition/deferred.h"
#include "server/partition/gated_replies.h"
#include "server/partition/partition.h"

namespace server {

class BlockedCalls {
 public:
  BlockedCalls(Partition& partition, GatedReplies& replies)
      : partition_(partition), replies_(replies) {}

  bool empty() const { return blocked_.empty(); }
  size_t size() const { return blocked_.size(); }
  size_t with_timeout() const;

  // An admitted command with a call of one step, whose row has kBlocking.
  void Run(Deferred command);
  // After whatever may have changed keys, and before anybody else's command.
  void ServeChanged();
  // Those whose time is up, or whose client has left or was unblocked.
  void Tick(uint64_t monotonic_ms);
  // All but those that a follower may answer, unless `stale_too`.
  void EndAll(std::string_view error, bool stale_too);

 private:
  struct Blocked {
    Deferred command;
    std::vector<std::string> keys;
    uint64_t deadline_ms = 0;  // Monotonic; 0: none.
  };
  using Entry = std::map<uint64_t, Blocked>::iterator;

  void Park(Deferred command, BlockRequest request);
  bool MayRun(const Deferred& command) const;
  void Serve(const KeyWaits::Key& key);
  Deferred Take(Entry entry);

  Partition& partition_;
  GatedReplies& replies_;
  std::map<uint64_t, Blocked> blocked_;  // By order of arrival.
  size_t hearing_of_end_ = 0;            // Of them: who hears that a key is gone.
  uint64_t last_ = 0;
  bool serving_ = false;
};

}  // namespace server
