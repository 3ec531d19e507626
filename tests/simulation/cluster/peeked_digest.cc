#include "tests/simulation/cluster/peeked_digest.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "storage/keyspace/tiering/value_tier.h"
#include "storage/keyspace/value_codec.h"

namespace sim {

std::optional<storage::KeyspaceDigest> PeekDigest(
    SimulatedDisk& disk, const storage::Keyspace& keyspace,
    std::optional<base::FunctionRef<bool(std::string_view key)>> is_counted) {
  // Copies of the files, whose reads neither fail nor count.
  SimulatedDisk copies;
  storage::ValueDisk of_copies{copies};
  const std::shared_ptr<storage::ValueDisk> value_disk(&of_copies, [](auto*) {});
  storage::ValueFiles files;
  if (keyspace.has_cold_values()) {
    const std::vector<std::string> paths = disk.Paths();
    (void)copies.MakeDirectory("/v");
    for (const auto& [number, file] : keyspace.tier().files()) {
      if (std::ranges::count(paths, file->path()) == 0) continue;
      const std::string path = "/v/" + std::to_string(number);
      copies.CreatePreallocated(path, 0).value();
      copies.SetBytes(path, disk.Bytes(file->path()));
      files[number] = std::make_shared<storage::ValueFile>(value_disk, path, number, 0);
    }
  }
  storage::KeyspaceDigest digest;
  bool is_whole = true;
  std::vector<int> databases(keyspace.databases_in_use().begin(),
                             keyspace.databases_in_use().end());
  if (!is_counted) databases.push_back(storage::kLedgerDatabase);
  for (const int index : databases) {
    keyspace.database(index).Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
      if (is_counted && !(*is_counted)(item.key())) return;
      if (!item.is_cold())
        return digest.Add(
            storage::Digest(index, *keyspace.tier().Read(item, storage::kGrantedLoad)->item));
      const storage::Location location = item.location();
      std::string value;
      storage::EncodeValueHead(item, value);
      const size_t type_at = value.size();
      const auto file = files.find(location.file);
      const auto take = [&](std::string_view piece) {
        value += piece;
        return storage::Status();
      };
      is_whole = is_whole && file != files.end() && file->second->ReadValue(location, take);
      if (!is_whole) return;
      const auto copy =
          storage::DecodeValue(item.key(), value.erase(type_at, 1), keyspace.hash_seed());
      digest.Add(storage::Digest(index, *copy.value()));
    });
  }
  return is_whole ? std::optional(digest) : std::nullopt;
}

}  // namespace sim
