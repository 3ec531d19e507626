#include "server/shard/clients/message_backlog.h"

#include <algorithm>
#include <utility>

#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"

namespace server {

bool MessageBacklog::Admit(uint64_t connection, size_t bytes) {
  constexpr size_t kStepBytesMin = 256 << 10;
  unmeasured_bytes_ += bytes;
  if (unmeasured_bytes_ > kStepBytesMin &&
      unmeasured_bytes_ * 64 * loop_.state().shards > MemoryPartsOf(loop_.settings()).limit) {
    unmeasured_bytes_ = 0;
    Measure(/*sends=*/true);
  }
  Connection* found = client_bytes_max_ != SIZE_MAX ? connections_.Find(connection) : nullptr;
  return found == nullptr || found->session().modes.no_evict ||
         found->session().memory_bytes() <= client_bytes_max_;
}

void MessageBacklog::Measure(bool sends) {
  constexpr int64_t kUnreadMsMax = 2000;  // Then no publisher waits for the client.
  const uint64_t limit = MemoryPartsOf(loop_.settings()).limit;
  if (limit == 0) return;
  uint64_t clients = 0;
  uint64_t bytes = 0;
  uint64_t awaited_bytes = 0;
  uint64_t tracking_bytes = 0;
  connections_.ForEach([&](Connection& connection) {
    const ClientSession& session = connection.session();
    const bool listens = session.subscriptions.any() || session.modes.monitors;
    if (!listens && !session.tracking.tracker) return;
    if (sends) connection.SendEarly();
    if (session.activity().output_bytes == 0) return;
    const uint64_t size = session.memory_bytes(/*unsent_values=*/listens);
    ++clients;
    bytes += size;
    if (loop_.state().time.wall_ms - session.info.last_active_ms > kUnreadMsMax) return;
    // A few slow clients must not slow the node. They meet client-output-buffer-limit.
    const uint64_t counted = std::min(size, limit / 512);
    awaited_bytes += counted;
    if (!listens) tracking_bytes += counted;
  });
  loop_.stats().message_bytes.Set(bytes);
  loop_.stats().awaited_message_bytes.Set(awaited_bytes);

  // Without maxmemory-process there is no pool, and messages may take an eighth of the machine.
  const bool has_pool = loop_.settings().process_bytes_max() != 0;
  const uint64_t share = has_pool ? MemoryPartsOf(loop_.settings()).pool / 2 : limit / 8;
  const uint64_t budget = std::max(share, ClientBudget(loop_.settings(), MemoryPressure::kNone));
  // The shards with little backlog have not caused the excess.
  const bool is_over = bytes > budget / loop_.state().shards &&
                       loop_.group().Sum(&ShardStats::message_bytes) > budget;
  client_bytes_max_ = is_over ? bytes / clients : SIZE_MAX;

  const auto announce = [](bool slows, bool& slowed, std::atomic<int>& count) {
    if (slows != std::exchange(slowed, slows)) count += slows ? 1 : -1;
  };
  const bool slows =
      awaited_bytes != 0 && loop_.group().Sum(&ShardStats::awaited_message_bytes) > share / 4;
  NodeCounters& counters = loop_.state().counters;
  announce(slows, slows_publishers_, counters.message_backlogs);
  announce(slows && tracking_bytes > awaited_bytes / 2, slows_writers_,
           counters.invalidation_backlogs);
}

}  // namespace server
