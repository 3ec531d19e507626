// How a standby's relay talks to a cluster: loomcache-admin over its connections, and the simulator
// over its network. All calls block.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/partition/execution/standby_record.h"
#include "server/transfer/changes/standby_feed.h"
#include "storage/disk/file.h"

namespace server {

struct LinkError {
  std::string what;
  bool is_final = false;  // Waiting cannot mend it.
};

template <typename T>
using LinkResult = std::expected<T, LinkError>;

inline std::unexpected<LinkError> FailLink(std::string what) {
  return std::unexpected(LinkError{std::move(what)});
}

class ClusterLink {
 public:
  virtual ~ClusterLink() = default;

  // Connects to any node if necessary, and sends the command once. Returns the text of the reply,
  // or those of its elements.
  virtual LinkResult<std::vector<std::string>> Call(const std::vector<std::string>& words) = 0;
  virtual LinkResult<std::unique_ptr<storage::File>> FetchBase() = 0;
  // Returns false if the program is ending.
  virtual bool Pause(uint64_t duration_ms) = 0;
  virtual uint64_t ReadMonotonicMs() = 0;
  virtual uint64_t RandomBits() = 0;
};

struct StandbyView {
  StandbyRecord record;
  StandbyPosition position;
  base::Stamp stamp = 0;  // See StandbyReply.
};

LinkResult<StandbyView> ReadStandby(ClusterLink& cluster);
// Gives `step` a serial, unless it has one. Returns false if the record was not the expected one. A
// repetition has no effect, and returns true.
LinkResult<bool> ApplyStandbyStep(ClusterLink& cluster, StandbyStep& step);

// A name that no other standby has. Its last letter changes with each base, so that the source
// keeps the old reader until the new base has arrived.
std::string NewReaderName(ClusterLink& cluster);
std::string OtherReaderName(std::string name);

LinkResult<ReadProgress> AttachReader(ClusterLink& source, const std::string& name);
// Whether the source's data continues the position, even if its log no longer reaches back.
LinkResult<bool> Continues(ClusterLink& source, const StandbyPosition& position);

struct FeedRead {
  base::Stamp now = 0;  // At the source.
  std::string gap;      // Its reason, if there is one.
};
LinkResult<FeedRead> ReadInto(StandbyFeed& feed, ClusterLink& source);

}  // namespace server
