// The leading options of XADD and XTRIM: how to trim the stream, and the new entry's id.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "server/call/call.h"
#include "server/commands/streams/stream_removal.h"
#include "storage/types/stream.h"

namespace server::commands {

struct StreamOptions {
  std::optional<storage::Stream::Trim> trim;
  std::optional<References> references;
  bool has_limit = false;

  // XADD only.
  size_t id_at = 0;                     // The id's argument index; past the end if missing.
  std::optional<storage::StreamId> id;  // An explicit id.
  std::optional<uint64_t> ms;           // The time of `ms-*`. With `*`, neither is set.
  bool only_if_exists = false;
  std::string_view producer;  // Empty without IDMP or IDMPAUTO.
  std::string_view message;   // Empty without IDMP.

  bool trim_involves_groups() const {
    return trim && references && references != References::kKeep;
  }
};

// Empty after an error reply.
std::optional<StreamOptions> ParseAddOptions(Call& call);
std::optional<StreamOptions> ParseTrimOptions(Call& call);

}  // namespace server::commands
