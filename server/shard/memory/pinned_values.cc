#include "server/shard/memory/pinned_values.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "server/platform/logging/logging.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"

namespace server {
namespace {

struct PinningReader {
  size_t bytes = 0;
  ClientSession* session = nullptr;  // Null for a download.
  uint64_t offer = 0;
};

std::vector<PinningReader> FindPinningReaders(Shard& shard) {
  std::vector<PinningReader> readers;
  shard.clients().ForEach([&](ClientSession& session) {
    if (const size_t bytes = session.pinned_bytes()) readers.push_back({bytes, &session});
  });
  shard.download_exchange().offers().ForEachPin([&](uint64_t id, size_t bytes) {
    readers.push_back({bytes, nullptr, id});
  });
  return readers;
}

}  // namespace

void LimitPinnedValues(Shard& shard) {
  Counter& own_bytes = shard.stats().pinned_bytes;
  if (shard.settings().process_bytes_max() == 0) return own_bytes.Set(0);
  std::vector<PinningReader> readers = FindPinningReaders(shard);
  uint64_t bytes = 0;
  for (const PinningReader& reader : readers) bytes += reader.bytes;
  own_bytes.Set(bytes);
  if (readers.empty()) return;

  ShardGroup& group = shard.group();
  const uint64_t allowed =
      MemoryPartsOf(shard.settings()).work() +
      Excess(group.shared().memory.key_part, SumOverShards(group, &ShardMemory::data_bytes));
  std::ranges::sort(readers, std::greater(), &PinningReader::bytes);
  for (const PinningReader& reader : readers) {
    if (group.Sum(&ShardStats::pinned_bytes) <= allowed) return;
    if (reader.session != nullptr && reader.session->modes.no_evict) continue;
    logging::Info("evicting a client: the deleted value that it reads takes {} bytes",
                  reader.bytes);
    shard.stats().evicted_clients.Add();
    own_bytes.Set(own_bytes.get() - reader.bytes);
    if (reader.session != nullptr) {
      reader.session->Close();
    } else {
      shard.download_exchange().offers().Drop(reader.offer);
    }
  }
}

}  // namespace server
