#include "server/partition/digests.h"

#include <string>
#include <string_view>
#include <vector>

namespace server {

std::optional<raft::Position> Digests::Mark(const DigestMarker& marker) {
  if (!state_.CanPropose()) return std::nullopt;
  const raft::Position at = {.term = state_.term(), .index = entry_.index()};
  if (state_.options().log_effects) {
    const std::vector<std::string> effect = marker.Encode();
    const std::vector<std::string_view> views(effect.begin(), effect.end());
    entry_.Add(kMarkerDatabase, views);
  }
  Start(marker, at);
  return at;
}

void Digests::Start(const DigestMarker& marker, const raft::Position& at) {
  task_ = std::make_unique<DigestTask>(state_.keyspace(), marker, at);
}

}  // namespace server
