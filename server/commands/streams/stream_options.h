// What XADD and XTRIM take before anything else: how to trim the stream, and the new entry's id.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "server/call/call.h"
#include "storage/types/stream.h"

namespace server::commands {

struct StreamOptions {
  std::optional<storage::Stream::Trim> trim;

  // Of XADD.
  size_t id_at = 0;                     // The id's argument; beyond the last one if there is none.
  std::optional<storage::StreamId> id;  // As given,
  std::optional<uint64_t> ms;           // or its time alone (`ms-*`); neither: `*`.
  bool only_if_exists = false;
};

// Empty after an error reply.
std::optional<StreamOptions> ParseAddOptions(Call& call);
std::optional<StreamOptions> ParseTrimOptions(Call& call);

}  // namespace server::commands
