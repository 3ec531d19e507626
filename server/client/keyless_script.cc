// Scripts that name no keys, in a cluster. They begin in some partition that this node leads. If
// the first key that one uses is of another, it has done nothing yet, and begins anew there.
#include "server/client/connection.h"
#include "server/partition/partition_call.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr int kMovesMax = 3;  // Chance may choose the key each time.

void RunWhereItsKeysAre(Shard& shard, const Deferred& script, uint32_t partition, int moves) {
  auto wanted = std::make_shared<std::optional<uint16_t>>();
  Deferred attempt = script;
  attempt.run = [call = script.call, wanted](Partition& on, std::string& reply) {
    (void)on.execution()
        .TakeWantedSlot();  // Of a script in a transaction, which cannot go anywhere.
    const Gate gate = Run(*call, on, reply);
    *wanted = on.execution().TakeWantedSlot();
    return gate;
  };
  attempt.answer = [&shard, script, wanted, moves](std::string reply) {
    if (!*wanted || moves == 0) return script.answer(std::move(reply));
    const uint32_t there = shard.partition_map().PartitionOf(**wanted);
    if (!shard.Leads(there) && !script.forwards && !shard.settings().forwards()) {
      return script.answer(std::move(reply));
    }
    Deferred again = script;
    again.slot = **wanted;
    RunWhereItsKeysAre(shard, again, there, moves - 1);
  };
  shard.OnPartition(partition, std::move(attempt));
}

}  // namespace

void Connection::RunKeylessScript(Pending& pending, const Destination& to) {
  pending.deferred = true;
  NoteWriteElsewhere(*pending.command, to.partition);
  Deferred script = Defer(*pending.command, pending.parsed.args, to.slot);
  script.answer = Defer();
  reply_reserved_ = false;
  RunWhereItsKeysAre(shard_, script, to.partition, kMovesMax);
}

}  // namespace server
