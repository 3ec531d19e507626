// The errors that replace a reply for which there is no memory.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/parse_number.h"

namespace resp {

// An error would be about as long, so such a reply is never replaced.
inline constexpr size_t kShortReplyBytes = 128;

// With these two, the command has changed nothing.
inline constexpr std::string_view kRefusedReply =
    "-OOM The server lacks the memory for this command: ask for less at once, or raise "
    "maxmemory-work\r\n";
inline constexpr std::string_view kPostponedReplyPrefix =
    "-OOM The server lacks the memory for this command at the moment. Bytes needed: ";

inline std::string PostponedReply(size_t wanted_bytes) {
  return std::string(kPostponedReplyPrefix) + std::to_string(wanted_bytes) + "\r\n";
}

// Both take the result of base::MemoryBudget::PlanRetry.
inline std::string LackReply(size_t wanted_bytes) {
  return wanted_bytes != 0 ? PostponedReply(wanted_bytes) : std::string(kRefusedReply);
}
inline std::string LackError(size_t wanted_bytes) {
  const std::string reply = LackReply(wanted_bytes);
  return reply.substr(1, reply.size() - 3);
}

// Returns the argument of PostponedReply, or 0 for any other reply. A script can forge it.
inline size_t WantedMemoryOf(std::string_view reply) {
  if (!reply.starts_with(kPostponedReplyPrefix)) return 0;
  reply.remove_prefix(kPostponedReplyPrefix.size());
  return base::ParseNumber<size_t>(reply.substr(0, reply.find('\r'))).value_or(0);
}

}  // namespace resp
