// maxmemory-clients: clients that take the most memory are closed until the others fit.
#include <algorithm>
#include <string>
#include <vector>

#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr uint64_t kLeast = 128 << 10;  // As in Redis: less would let nobody in to change it.

// 0: no limit.
uint64_t LimitOf(const Settings& settings) {
  const int64_t clients = settings.maxmemory_clients;
  const int64_t limit = clients >= 0 ? clients : settings.maxmemory / 100 * -clients;
  return limit == 0 ? 0 : std::max(static_cast<uint64_t>(limit), kLeast);
}

}  // namespace

// Ten times a second. The largest client of all goes first: another shard's, if that has it.
void Shard::LimitClientMemory() {
  const uint64_t limit = LimitOf(*settings_);
  if (limit == 0) {
    stats_.client_bytes.Set(0);
    stats_.largest_client_bytes.Set(0);
    return;
  }
  std::vector<Connection*> clients;
  uint64_t bytes = 0;
  connections_.ForEach([&](Connection& connection) {
    bytes += connection.memory_bytes();
    if (!connection.no_evict) clients.push_back(&connection);
  });
  std::ranges::sort(clients, std::greater(), &Connection::memory_bytes);
  stats_.client_bytes.Set(bytes);
  stats_.largest_client_bytes.Set(clients.empty() ? 0 : clients.front()->memory_bytes());
  for (Connection* client : clients) {
    const uint64_t size = client->memory_bytes();
    stats_.largest_client_bytes.Set(size);
    uint64_t all = 0;
    uint64_t largest = 0;
    for (size_t i = 0; i < node_.shards(); ++i) {
      all += node_.shard(i).stats().client_bytes.get();
      largest = std::max(largest, node_.shard(i).stats().largest_client_bytes.get());
    }
    if (all <= limit || size < largest) return;
    logging::Info("evicting client {} at {}: its {} bytes are too many for maxmemory-clients",
                  client->id, client->address, size);
    stats_.evicted_clients.Add();
    stats_.client_bytes.Set(bytes -= size);
    client->Close();
  }
}

}  // namespace server
