// Divides the stream of changes into steps for a standby. Each step leads from one cut to the next,
// so the standby never has half a transaction. It does no I/O.
#pragma once

#include <deque>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "server/transfer/changes/change_effects.h"
#include "server/transfer/changes/cut.h"
#include "server/transfer/changes/log_merger.h"

namespace server {

// A step ends at the first stamp or key after this size. The standby runs it without a pause.
inline constexpr size_t kStandbyStepBytes = 512 << 10;

// What StandbyRecord::position holds.
struct StandbyPosition {
  std::string reader;          // Its name at the source.
  ReadProgress progress = {};  // Without positions, the standby's keys may be replaced.
  BaseMark base = {};          // Until `progress` has passed it.
  std::vector<OpenTransaction> open = {};
  // The source has lacked this position. It may later say only that its log has run out.
  bool was_disowned = false;

  bool is_attached() const { return !progress.positions.empty(); }
  static auto Fields(auto& self) {
    return std::tie(self.reader, self.progress, self.base, self.open, self.was_disowned);
  }
};

class StandbyFeed {
 public:
  explicit StandbyFeed(StandbyPosition start);  // It must be attached.

  // It tells the source that the standby has position(), so apply each step before this call.
  ChangesRequest Request() const { return merger_.Request(position_.progress); }
  // As LogMerger::Add. Next returns the steps before a gap too.
  ChangeStatus Add(std::span<const std::string_view> replies);
  // Returns the effects of the next step, which may be none, and advances position(). Returns
  // nullopt if more must be read first. An error is a gap.
  std::expected<std::optional<std::string>, std::string> Next();

  const StandbyPosition& position() const { return position_; }
  bool is_behind() const { return merger_.is_behind(); }

 private:
  struct Chunk {
    std::vector<LoggedChange> changes;
    ReadProgress end;
    size_t bytes = 0;
  };

  StandbyPosition position_;
  LogMerger merger_;
  std::deque<Chunk> chunks_;  // They follow position_.
  size_t chunk_bytes_ = 0;
};

}  // namespace server
