#include "tests/simulation/cluster/peeked_digest.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "storage/tier/keyspace/value_tier.h"

namespace sim {

std::optional<storage::KeyspaceDigest> PeekDigest(
    SimulatedDisk& disk, const storage::Keyspace& keyspace,
    std::optional<base::FunctionRef<bool(std::string_view key)>> is_counted) {
  std::map<uint32_t, std::string> files;
  if (keyspace.has_cold_values()) {
    const std::vector<std::string> paths = disk.Paths();
    for (const auto& [number, file] : keyspace.tier().files()) {
      if (std::ranges::count(paths, file->path()) != 0) files[number] = disk.Bytes(file->path());
    }
  }
  storage::ValueDisk unowned{disk};
  storage::ValueFile checker({std::shared_ptr<void>(), &unowned}, "", 0, 0);
  storage::KeyspaceDigest digest;
  bool is_whole = true;
  std::vector<int> databases(keyspace.databases_in_use().begin(),
                             keyspace.databases_in_use().end());
  if (!is_counted) databases.push_back(storage::kLedgerDatabase);
  for (const int index : databases) {
    keyspace.database(index).Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
      if (is_counted && !(*is_counted)(item.key())) return;
      if (!item.is_cold()) return digest.Add(storage::Digest(index, item.loaded()));
      const storage::Location location = item.location();
      std::string_view bytes = files[location.file];
      bytes = bytes.substr(std::min<size_t>(location.offset, bytes.size()), location.size);
      const auto copy = keyspace.tier().Read(
          item, {nullptr, location, checker.Unpack(bytes, location)}, storage::kGrantedLoad);
      is_whole = is_whole && copy;
      if (copy) digest.Add(storage::Digest(index, *copy->item));
    });
  }
  return is_whole ? std::optional(digest) : std::nullopt;
}

}  // namespace sim
