#include "server/transfer/redis/master_position.h"

#include <algorithm>
#include <cctype>

#include "base/parse_number.h"
#include "storage/keyspace/keyspace_state.h"

namespace server {

std::string MasterPosition::Encode() const {
  return id + " " + std::to_string(offset) + " " + std::to_string(database);
}

std::optional<MasterPosition> MasterPosition::Decode(std::string_view text) {
  const size_t first = text.find(' ');
  const size_t last = text.rfind(' ');
  if (first == last || !IsReplicationId(text.substr(0, first))) return std::nullopt;
  const auto offset = base::ParseNumber<int64_t>(text.substr(first + 1, last - first - 1));
  const auto database = base::ParseNumber<int>(text.substr(last + 1));
  // The upper bound leaves space for the rest of the stream.
  if (!offset || *offset < 0 || *offset > INT64_MAX / 2) return std::nullopt;
  if (!database || *database < 0 || *database >= storage::kDatabases) return std::nullopt;
  return MasterPosition{std::string(text.substr(0, first)), *offset, *database};
}

bool IsReplicationId(std::string_view text) {
  return text.size() == 40 &&
         std::ranges::all_of(text, [](unsigned char c) { return std::isalnum(c) != 0; });
}

}  // namespace server
