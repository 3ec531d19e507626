#include "server/partition/execution/replica_read.h"

#include <algorithm>

#include "server/call/cold_values.h"
#include "server/call/key_positions.h"
#include "server/call/lease_read.h"

namespace server {
namespace {

storage::HashedKey HashedKeyAt(const Partition& partition, const Request& request, size_t index) {
  return index == 1 && request.first_key ? *request.first_key
                                         : partition.keyspace().Hash(request.args[index]);
}

const storage::ItemHead* ItemAt(const Partition& partition, const Request& request, size_t index) {
  return partition.keyspace()
      .database(request.database)
      .Find(HashedKeyAt(partition, request, index));
}

// Each replica has its own hash seed, but clients expect HKEYS and HVALS to agree in their order.
// Only the leader knows when a stream's consumers have last polled.
bool DiffersOnReplicas(const storage::ItemHead& item) {
  if (item.is_cold()) return true;  // Its encoding is unknown.
  if (item.type() == storage::Type::kHash)
    return item.is_compressed() || !item.loaded().hash().packed();
  if (item.type() == storage::Type::kSet)
    return item.is_compressed() || !item.loaded().set().packed();
  return item.type() == storage::Type::kStream;
}

// A fast command reads only what it names.
bool IsAlikeOnReplicas(const Partition& partition, const Request& request) {
  const Command& command = *request.command;
  if (command.verb() == Verb::kScanMembers || !command.Has(kRead | kReadsIfFresh)) return false;
  size_t keys = 0;
  bool differs = false;
  const bool is_valid = ForEachKeyIndex(command, request.args, [&](size_t index) {
    ++keys;
    const storage::ItemHead* item =
        command.Has(kFast) ? nullptr : ItemAt(partition, request, index);
    differs = differs || (item != nullptr && DiffersOnReplicas(*item));
  });
  return is_valid && keys > 0 && !differs;
}

// Whether this replica has applied the last writes that the leader has seen, and no later ones.
bool MatchesVoucher(Partition& partition, const Request& request, const ReadVoucher& voucher) {
  const PartitionState& state = partition.state();
  if (!state.started() || state.serving() || state.replica().rebuilding()) return false;
  const raft::Index executed = state.executed();
  if (state.options().raft.id != voucher.replica || state.TermAt(executed) != voucher.term)
    return false;
  if (executed < voucher.written) return false;
  if (executed <= voucher.commit) return true;
  return partition.applier().HasAppliedAllAfter(voucher.commit) &&
         LastWriteOf(partition, request) <= voucher.commit;
}

}  // namespace

raft::Index LastWriteOf(Partition& partition, const Request& request) {
  raft::Index written = 0;
  (void)ForEachKeyIndex(*request.command, request.args, [&](size_t index) {
    const uint64_t hash = HashedKeyAt(partition, request, index).hash;
    written = std::max(written, partition.gates().hazards().LastWrite(hash));
  });
  return written;
}

bool IsFreshRead(const Partition& partition, const Request& request, int64_t now_ms) {
  return request.command->Has(kReadsIfFresh) &&
         IsFreshRead(request.args, ItemAt(partition, request, 1), now_ms);
}

bool IsWorthVoucher(ReplicaUse use, const Command& command, size_t reply_bytes) {
  constexpr size_t kBytesAcrossZonesMin = 256;
  constexpr size_t kCheaperBytesMin = 2 << 10;
  if (use == ReplicaUse::kAlways) return true;
  if (use == ReplicaUse::kAcrossZones) return reply_bytes >= kBytesAcrossZonesMin;
  return use == ReplicaUse::kIfCheaper && reply_bytes >= kCheaperBytesMin &&
         command.Has(kFast | kReadsIfFresh);
}

// The hazard table may lack the writes of earlier terms. A follower that has applied an entry of
// this term has them all.
std::optional<ReadVoucher> VouchForRead(Partition& partition, const Request& request,
                                        const raft::Progress& follower) {
  const PartitionState& state = partition.state();
  if (!state.serving()) return std::nullopt;
  const raft::Core& core = state.core();
  if (!core.configuration().IsVoter(follower.id)) return std::nullopt;
  const raft::Index told = std::min(follower.told_commit, follower.match);
  const raft::Index written = LastWriteOf(partition, request);
  if (written > told || state.TermAt(told) != core.term() || !IsAlikeOnReplicas(partition, request))
    return std::nullopt;
  return ReadVoucher{.replica = follower.id,
                     .term = core.term(),
                     .written = written,
                     .commit = core.commit(),
                     .wall_ms = state.wall_ms()};
}

bool RepeatRead(Partition& partition, const Request& request, const ReadVoucher& voucher,
                resp::Writer& reply) {
  if (!MatchesVoucher(partition, request, voucher)) return false;
  const KeyUse use{*request.command, request.args, request.database};
  if (HasColdValue(partition.keyspace(), use) ||
      !LoadValuesOf(use, partition.keyspace(),
                    {partition.options().memory, base::MemoryUse::kWork}))
    return false;
  if (!IsAlikeOnReplicas(partition, request)) return false;
  if (request.command->Has(kWrite) && !IsFreshRead(partition, request, voucher.wall_ms))
    return false;
  PartitionState& state = partition.state();
  const Call::Environment environment{.random = &state.random_state(),
                                      .thresholds = &state.thresholds(),
                                      .memory = state.options().memory};
  Call call(
      request.args, reply, environment,
      {.keyspace = state.keyspace(), .now_ms = voucher.wall_ms, .database = request.database});
  if (request.first_key) call.set_first_key(*request.first_key);
  reply.BeginReply(environment.memory);
  request.command->handler(call);
  return !reply.overflowed() && reply.failure().empty();
}

}  // namespace server
