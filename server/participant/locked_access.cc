#include "server/participant/locked_access.h"

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "server/call/replies.h"
#include "server/call/ticks.h"
#include "server/partition/key_prefetcher.h"
#include "storage/keyspace/value_codec.h"

namespace server {
namespace {

// Sending a value up to this size costs less than another round trip.
constexpr size_t kEagerCopyBytesMax = 32 << 10;

class Copier {
 public:
  Copier(Call& call, std::vector<KeyCopy>& copies) : call_(call), copies_(copies) {}

  bool fits() const { return bytes_ <= kTransactionBytesMax; }

  void Add(int database, const storage::Item& item, bool with_value) {
    // No value takes this many times more space in memory than encoded, but for tiny elements.
    constexpr size_t kMemoryRatioMax = 8;
    if (with_value && item.memory_bytes() / kMemoryRatioMax > kTransactionBytesMax)
      bytes_ += item.memory_bytes();
    if (!fits()) return;
    KeyCopy copy{database, std::string(item.key()), item.type(), item.expire_at_ms(),
                 item.access()};
    if (with_value) storage::EncodeValue(item, copy.value);
    bytes_ += LoggedBytes(copy.key) + copy.value.size();
    copies_.push_back(std::move(copy));
  }

  void AddNames(int database) {
    constexpr size_t kKeysAtOnce = 1024;
    uint64_t cursor = 0;
    do {
      cursor = call_.db(database).Scan(cursor, kKeysAtOnce, [&](const storage::Item& item) {
        if (!call_.IsExpired(item)) Add(database, item, /*with_value=*/false);
      });
    } while (cursor != 0 && fits());
  }

 private:
  Call& call_;
  std::vector<KeyCopy>& copies_;
  size_t bytes_ = 0;
};

std::string RunProbe(Partition& partition, const StoredCommand& probe, int64_t now_ms) {
  const Call::Environment environment{.random = &partition.random_state()};
  const std::vector<std::string_view> args = probe.views();
  std::string reply;
  resp::Writer writer(reply, 2);
  Call call(args, writer, environment,
            {.keyspace = partition.keyspace(), .now_ms = now_ms, .database = probe.database});
  probe.row()->handler(call);
  return reply;
}

void Prefetch(std::span<const StoredCommand> next, storage::Keyspace& keyspace) {
  KeyPrefetcher prefetcher(keyspace);
  for (const StoredCommand& command : next.first(std::min(next.size(), KeyPrefetcher::kKeysMax)))
    prefetcher.Add(command.database, command.args);
  prefetcher.Finish();
}

Request RequestFor(const LockHolder& holder, const StoredCommand& command,
                   std::span<const std::string_view> args) {
  Request request;
  request.command = command.row();
  request.args = args;
  request.database = command.database;
  request.touches = holder.touches;
  request.client = holder.client;
  request.tracker = holder.tracker;
  request.any_slot = true;
  return request;
}

}  // namespace

bool ReadLocked(Partition& partition, const LockHolder& holder, const LockRequest& request,
                StepReply& reply) {
  for (const StoredCommand& probe : request.probes)
    reply.replies.push_back(RunProbe(partition, probe, holder.locked_ms));

  const Call::Environment environment{};
  std::string unused;
  resp::Writer nowhere(unused, 2);
  Call call({}, nowhere, environment,
            {.keyspace = partition.keyspace(), .now_ms = partition.wall_ms(), .database = 0});
  Copier copier(call, reply.copies);
  for (const int database : request.listed) copier.AddNames(database);
  for (const WantedCopy& wanted : request.copies) {
    // Effects must not find a key that the run on copies took for absent. If it cannot be deleted
    // now, it is copied, and the run deletes it.
    partition.execution().ExpireIfDue(wanted.database, wanted.key);
    if (holder.tracker) partition.notifier().Track(wanted.key, holder.tracker);
    storage::Item* item = call.db(wanted.database).Find(call.Hash(wanted.key));
    if (item == nullptr) continue;
    copier.Add(wanted.database, *item, wanted.whole || item->memory_bytes() <= kEagerCopyBytesMax);
    if (holder.touches) partition.keyspace().Touch(*item);
  }
  return copier.fits();
}

std::vector<std::string> RunWork(Partition& partition, const LockHolder& holder, const Work& work) {
  CommandServices& services = partition.execution().services();
  std::vector<std::string> replies;
  replies.reserve(work.commands.size());
  std::vector<std::string_view> args;
  size_t reply_bytes = 0;
  // A key that was live when it was locked stays live for the whole transaction.
  partition.RunAsOf(holder.locked_ms, [&] {
    for (const StoredCommand& command : work.commands) {
      if (replies.size() % KeyPrefetcher::kKeysMax == 0)
        Prefetch(std::span(work.commands).subspan(replies.size()), partition.keyspace());
      args.assign(command.args.begin(), command.args.end());
      const Request request = RequestFor(holder, command, args);
      std::string& reply = replies.emplace_back();
      resp::Writer writer(reply, work.resp_version);
      const uint64_t began = ReadTicks();
      partition.Execute(request, writer);
      services.OnRan(request, ReadTicks() - began);
      const size_t total = reply_bytes + reply.size();
      if (PassesMemoryStep(reply_bytes, total) && !services.HasMemory(kBufferCopies * total))
        reply = commands::ErrorReply(kNoMemoryToReplyError);
      reply_bytes += reply.size();
    }
  });
  for (const StoredCommand& effect : work.effects) {
    partition.execution().ApplyEffect(RequestFor(holder, effect, effect.views()));
  }
  for (const StoredEvent& each : work.events)
    partition.notifier().OnKeyEvent(each.kind, each.event, each.database, each.key);
  return replies;
}

}  // namespace server
