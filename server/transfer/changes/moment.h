// Writes the RDB file of one moment, from a base and the segments that continue it. The effects run
// through the server's own handlers, as on a follower. The functions block.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>

#include "server/transfer/changes/segment.h"
#include "server/transfer/redis/base_mark.h"
#include "storage/disk/file.h"

namespace server {

// Each segment begins where the one before has ended, or earlier.
struct SegmentChain {
  size_t count = 0;
  base::Stamp until = 0;  // The end of the last.
  // It is called twice for each needed segment. The error names the file.
  std::function<std::expected<Segment, std::string>(size_t number)> load;
};

struct MomentFailure {
  enum class Cause { kBase, kSegments, kOther };

  Cause cause = Cause::kOther;
  std::string what = {};   // Empty if the segments merely end too early.
  base::Stamp newest = 0;  // With kSegments: the newest moment that they allow.
};

// Reads only the file's header.
std::expected<BaseMark, std::string> ReadBaseMark(const storage::File& base);

// Without `until`, it takes the newest moment. Returns the moment. `out` must be empty.
std::expected<base::Stamp, MomentFailure> WriteMoment(const storage::File& base,
                                                      const SegmentChain& chain,
                                                      std::optional<base::Stamp> until,
                                                      storage::File& out);

}  // namespace server
