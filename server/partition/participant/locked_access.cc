#include "server/partition/participant/locked_access.h"

#include <algorithm>
#include <array>
#include <cassert>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string_view>
#include <unordered_set>
#include <utility>

#include "base/field_codec.h"
#include "resp/memory_errors.h"
#include "server/call/command.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/call/replies_ok.h"
#include "server/call/ticks.h"
#include "server/partition/execution/command_batch.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/key_prefetcher.h"
#include "server/partition/participant/dry_run.h"
#include "server/partition/participant/standby_work.h"
#include "server/partition/participant/trial_runner.h"
#include "storage/keyspace/note_index.h"
#include "storage/keyspace/tiering/value_tier.h"
#include "storage/keyspace/value_codec.h"

namespace server {
namespace {

// A reply is built, encoded, and then sent or decoded.
constexpr size_t kStepReplyCopies = 3;

// A listed collection that is cold. It has no fields that could expire and change its size.
constexpr uint64_t kUnknownSize = UINT64_MAX;

class Copier {
 public:
  Copier(Call& call, StepReply& reply, const LockRequest& request)
      : call_(call), reply_(reply), request_(request) {}

  bool lacks_memory() const { return lacks_memory_; }
  size_t needed_bytes() const { return needed_bytes_; }
  void ReleaseMemory() { memory_.ShrinkTo(0); }
  bool fits() const { return !lacks_memory_ && bytes_ <= kExtendedBytesMax; }
  size_t bytes_left() const {
    return request_.reply_bytes_max - std::min<size_t>(bytes_, request_.reply_bytes_max);
  }

  bool SendsValue(const storage::ItemHead& item, bool whole) const {
    if (item.needs_load()) return false;
    return item.memory_bytes() <=
               std::min<size_t>(bytes_left(), whole ? SIZE_MAX : request_.small_bytes_max) &&
           base::MayAllocate(call_.memory(), base::MemoryUse::kWork,
                             kStepReplyCopies * item.memory_bytes());
  }

  void Add(int database, const storage::ItemHead& item, bool with_value) {
    // No value takes this many times more space in memory than encoded, but for tiny elements.
    constexpr size_t kMemoryRatioMax = 8;
    if (with_value && item.memory_bytes() / kMemoryRatioMax > kTransactionBytesMax)
      bytes_ += item.memory_bytes();
    Reserve(with_value ? item.memory_bytes() : 0);
    if (!fits()) return;
    KeyCopy copy{.database = database,
                 .key = std::string(item.key()),
                 .type = item.type(),
                 .expire_at_ms = item.expire_at_ms(),
                 .access = item.access(),
                 .size = item.needs_load() && item.type() != storage::Type::kString
                             ? kUnknownSize
                             : item.value_size(),
                 .memory_bytes = item.full_bytes(),
                 .hash_seed = call_.keyspace().hash_seed()};
    if (item.has_note()) {
      copy.note = item.note().Encode();
      copy.is_fenced = call_.db(database).notes().IsOvertakenByAnyTag(item.note().lease);
    }
    if (with_value) storage::EncodeValue(item.loaded(), copy.value);
    bytes_ += LoggedBytes(copy.key) + copy.value.size() + copy.note.size();
    reply_.copies.push_back(std::move(copy));
  }

  // Returns false if the piece is not the next one.
  bool AddPiece(ValuePiece piece, const storage::Item& item, ValueInTransit& transit) {
    constexpr size_t kPieceBytesMin = 4 << 10;
    Reserve(std::min(bytes_left(), item.memory_bytes()));
    if (bytes_left() == 0 || lacks_memory_) return true;
    if (piece.cursor == 0) {
      transit.record_memory = base::Reservation(call_.memory(), base::MemoryUse::kUpkeep);
      lacks_memory_ = !transit.record_memory.Cover(storage::RecordMemoryOf(item).to_encode);
      if (lacks_memory_) return true;
      transit.value = storage::FrozenValue::Freeze(call_.keyspace(), item);
    } else if (piece.cursor != transit.cursor || transit.value->lost()) {
      return false;
    }
    const bool is_last = transit.value->Encode(std::max(bytes_left(), kPieceBytesMin), piece.bytes);
    transit.record_memory.Settle();
    if (is_last) transit.record_memory.ShrinkTo(0);
    ++transit.cursor;
    piece.cursor = is_last ? 0 : transit.cursor;
    bytes_ += piece.bytes.size();
    reply_.pieces.push_back(std::move(piece));
    return true;
  }

  void AddNames(int database) {
    constexpr size_t kKeysAtOnce = 1024;
    uint64_t cursor = 0;
    do {
      cursor = call_.db(database).Scan(cursor, kKeysAtOnce, [&](const storage::ItemHead& item) {
        if (!call_.IsExpired(item)) Add(database, item, /*with_value=*/false);
      });
    } while (cursor != 0 && fits());
  }

 private:
  void Reserve(size_t more) {
    needed_bytes_ = std::max(
        needed_bytes_, kStepReplyCopies * (bytes_ + more) + reply_.copies.size() * sizeof(KeyCopy));
    lacks_memory_ = lacks_memory_ || !memory_.Cover(needed_bytes_);
  }

  Call& call_;
  StepReply& reply_;
  const LockRequest& request_;
  size_t bytes_ = 0;
  size_t needed_bytes_ = base::kUnreservedBytes;
  base::Reservation memory_{call_.memory(), base::MemoryUse::kWork};
  bool lacks_memory_ = false;
};

class Prober {
 public:
  Prober(Partition& partition, int64_t now_ms) : partition_(partition), now_ms_(now_ms) {}

  std::vector<std::string> Run(const LockRequest& request) {
    const std::vector<size_t> sizes = ReplySizes(request);
    auto size = sizes.begin();
    std::vector<std::string> replies;
    replies.reserve(request.probes.size());
    for (const StoredCommand& probe : request.probes) {
      std::string& reply = replies.emplace_back();
      if (probe.row() == &commands::kReplySize) {
        resp::Writer(reply, 2).Integer(static_cast<int64_t>(*size++));
      } else {
        Answer(probe, reply);
      }
    }
    return replies;
  }
  bool lacks_memory() const { return lacks_memory_; }  // A reply is incomplete then.

 private:
  // See LockRequest::reply_bytes_max.
  std::vector<size_t> ReplySizes(const LockRequest& request) {
    std::deque<std::vector<std::string_view>> args;
    std::vector<KeyUse> uses;
    for (const StoredCommand& probe : request.probes) {
      if (probe.row() != &commands::kReplySize) continue;
      const auto rest =
          std::span<const std::string_view>(args.emplace_back(probe.views())).subspan(1);
      const Command* command = CommandOf(rest);
      uses.push_back({command != nullptr ? *command : commands::kReplySize, rest, probe.database});
    }
    const size_t bytes_max = std::max<size_t>(kCombinedReplyBytesMax, request.reply_bytes_max);
    std::vector<size_t> sizes;
    for (const ReplySize& size :
         MeasureReplies(partition_, uses, {.now_ms = now_ms_, .bytes_max = bytes_max})) {
      // A combined transaction that lacks memory takes fewer commands, instead of waiting.
      const bool must_shrink = size.lacks_memory && request.reply_bytes_max == 0;
      sizes.push_back(must_shrink ? kCombinedReplyBytesMax + 1 : size.bytes);
    }
    return sizes;
  }

  void Answer(const StoredCommand& probe, std::string& reply) {
    args_.assign(probe.args.begin(), probe.args.end());
    const Command* row = probe.row();
    if (row == &commands::kAwaitedKeys) {
      const bool is_awaited = IsAwaited(std::span(args_).subspan(1), probe.database);
      resp::Writer(reply, 2).Simple(is_awaited ? "yes" : "no");
    } else if (row == &commands::kStandbyFacts) {
      reply = base::EncodeFields(StandbyFactsOf(partition_.state()));
    } else if (row->verb() == Verb::kScanKeys || row->verb() == Verb::kListKeys) {
      lacks_memory_ = lacks_memory_ || !ReadPage(*row, probe.database, reply);
    } else {
      Read(*row, probe.database, reply, base::kUnlimitedMemory);
    }
  }

  // Returns false if the reply has outgrown `memory`.
  bool Read(const Command& command, int database, std::string& reply, base::BudgetRef memory) {
    const Call::Environment environment{.random = &partition_.state().random_state(),
                                        .memory = memory};
    resp::Writer writer(reply, 2);
    Call call(args_, writer, environment,
              {.keyspace = partition_.keyspace(), .now_ms = now_ms_, .database = database});
    writer.BeginReply(memory);
    command.handler(call);
    return !writer.overflowed();
  }

  // The client chooses the size of a page. The coordinator has checked the arguments.
  bool ReadPage(const Command& scan, int database, std::string& reply) {
    base::BudgetRef memory = partition_.options().memory;
    const bool is_whole = Read(scan, database, reply, memory) && !resp::IsError(reply);
    page_bytes_ += reply.size();
    return is_whole && page_bytes_ <= kExtendedBytesMax &&
           base::MayAllocate(memory, base::MemoryUse::kWork, kStepReplyCopies * page_bytes_);
  }

  bool IsAwaited(std::span<const std::string_view> keys, int database) const {
    const KeyWaits& waits = partition_.key_waits();
    return !waits.empty() && std::ranges::any_of(keys, [&](std::string_view key) {
      return waits.Next({database, std::string(key)}).has_value();
    });
  }

  Partition& partition_;
  const int64_t now_ms_;
  std::vector<std::string_view> args_;
  size_t page_bytes_ = 0;
  bool lacks_memory_ = false;
};

bool ReturnsValues(const KeyUse& use) {
  return use.command.Has(kWrite) ? WriteReturnsValues(use.command, use.args)
                                 : use.command.Has(kRead);
}

// Finds the replies that need a dry run. A fast command on keys that stay small does not.
class ReplyBounds {
 public:
  explicit ReplyBounds(const storage::Keyspace& keyspace) : keyspace_(keyspace) {}

  // Call it for each command in turn. Returns nullopt if the reply may be large.
  std::optional<size_t> Add(const KeyUse& use) {
    constexpr size_t kSmallKeyBytes = 4 << 10;
    const Command& row = use.command;
    const bool returns_values = ReturnsValues(use);
    const bool is_bounded = !has_unknown_growth_ && row.Has(kFast | kBlindWrite);
    size_t bytes = returns_values && is_bounded ? BytesOfKeys(keyspace_, use) : 0;
    size_t written_bytes = 0;
    if (row.Has(kWrite)) {
      for (const std::string_view arg : use.args) written_bytes += LoggedBytes(arg);
      has_unknown_growth_ |=
          !row.Has(kEachKey | kBlindWrite) && !(row.Has(kFast) && HasOneKey(row));
    }
    (void)ForEachKey(row, use.args, [&](std::string_view key) {
      size_t& grown = grown_bytes_[std::hash<std::string_view>()(key) % grown_bytes_.size()];
      bytes += std::exchange(grown, grown + written_bytes);
    });
    if (!returns_values) return 0;
    return is_bounded && bytes <= kSmallKeyBytes ? std::optional(bytes) : std::nullopt;
  }

 private:
  const storage::Keyspace& keyspace_;
  std::array<size_t, 256> grown_bytes_{};  // What earlier commands have written, by key hash.
  bool has_unknown_growth_ = false;
};

size_t MemoryToReply(Partition& partition, const LockHolder& holder, const Work& work) {
  ReplyBounds bounds(partition.keyspace());
  size_t tried_count = 0;
  size_t bytes = 0;  // Of the replies behind those.
  std::vector<std::string_view> args;
  for (size_t i = 0; i < work.commands.size(); ++i) {
    const StoredCommand& each = work.commands[i];
    args.assign(each.args.begin(), each.args.end());
    const std::optional<size_t> bound = bounds.Add({*each.row(), args, each.database});
    bytes = bound ? bytes + *bound : 0;
    if (!bound) tried_count = i + 1;
  }

  std::vector<std::vector<std::string_view>> tried_args;
  tried_args.reserve(tried_count);
  std::vector<KeyUse> tried;
  for (const StoredCommand& each : std::span(work.commands).first(tried_count))
    tried.push_back({*each.row(), tried_args.emplace_back(each.views()), each.database});
  const std::vector<ReplySize> sizes = MeasureReplies(
      partition, tried, {.now_ms = holder.locked_ms, .resp_version = work.resp_version});
  for (size_t i = 0; i < sizes.size(); ++i) {
    if (sizes[i].lacks_memory || ReturnsValues(tried[i])) bytes += sizes[i].bytes;
  }
  return kStepReplyCopies * bytes;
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
  request.is_decided = true;
  request.caller = holder.caller;
  request.caller.any_slot = true;
  return request;
}

// Returns null if the value has changed since the coordinator learned of it.
const storage::ItemHead* FindUnchanged(const storage::Keyspace& keyspace, const LargeValue& value) {
  const storage::ItemHead* item = keyspace.database(value.database).Find(keyspace.Hash(value.key));
  if (item == nullptr || value.size == kUnknownSize) return item;
  return item->value_size() == value.size ? item : nullptr;
}

void Track(Partition& partition, const LockHolder& holder, const Work& work, bool outdated) {
  for (const TrackedRead& read : work.tracked) {
    if (holder.caller.tracker && read.is_outdated == outdated)
      partition.notifier().Track(read.key, holder.caller.tracker);
  }
}

bool OnlyRepliesOk(const Work& work) {
  return std::ranges::all_of(work.commands, [](const StoredCommand& command) {
    return RepliesOk(*command.row(), command.views());
  });
}

}  // namespace

StepReply ReadLocked(Partition& partition, LockHolder& holder, const LockRequest& request,
                     StepReply reply) {
  Prober prober(partition, holder.locked_ms);
  reply.replies = prober.Run(request);

  const Call::Environment environment{.memory = partition.options().memory};
  std::string unused;
  resp::Writer nowhere(unused, 2);
  Call call(
      {}, nowhere, environment,
      {.keyspace = partition.keyspace(), .now_ms = partition.state().wall_ms(), .database = 0});
  Copier copier(call, reply, request);
  for (const int database : request.listed) copier.AddNames(database);
  for (const WantedCopy& wanted : request.copies) {
    // Effects must not find a key that the workspace took for absent. If it cannot be deleted
    // now, it is copied, and the run deletes it.
    partition.execution().ExpireIfDue(wanted.database, wanted.key);
    storage::ItemHead* item = call.db(wanted.database).Find(call.Hash(wanted.key));
    if (item == nullptr) continue;
    copier.Add(wanted.database, *item, copier.SendsValue(*item, wanted.whole));
    if (holder.caller.touches) partition.keyspace().Touch(*item, wanted.database);
  }
  if (!copier.fits() && !copier.lacks_memory()) {
    return {.status = StepReply::Status::kFailed, .error = std::string(kTooManyKeysError)};
  }
  for (const ValuePiece& piece : request.pieces) {
    const storage::ItemHead* item = FindUnchanged(partition.keyspace(), piece.of);
    ValueInTransit& transit = holder.in_transit[{piece.of.database, piece.of.key}];
    if (item == nullptr || !copier.AddPiece(piece, item->loaded(), transit))
      return {.status = StepReply::Status::kAborted};
  }
  TrialRunner runner(partition, holder, request.now_ms, copier.bytes_left());
  for (const Trial& trial : request.trials) {
    if (runner.is_full()) break;
    if (FindUnchanged(partition.keyspace(), trial.of) == nullptr)
      return {.status = StepReply::Status::kAborted};
    reply.trials.push_back(runner.Run(trial));
  }
  if (!prober.lacks_memory() && !copier.lacks_memory() && !runner.lacks_memory()) return reply;
  // Otherwise the next attempt would wait for no more room than this one has had.
  reply = {};
  copier.ReleaseMemory();
  return {.status = StepReply::Status::kFailed,
          .error = resp::LackError(
              environment.memory.PlanRetry({.needed_bytes = copier.needed_bytes()}))};
}

size_t BytesToLoad(storage::Keyspace& keyspace, const Work& work) {
  // A standby cannot ask its source for a smaller step, so it loads one value after another.
  if (!keyspace.has_values_to_load() || IsStandbyWork(work)) return 0;
  size_t bytes = 0;
  std::unordered_set<const storage::ItemHead*> seen;
  for (const auto* list : {&work.commands, &work.effects}) {
    for (const StoredCommand& command : *list) {
      ForEachValueToLoad(keyspace, {*command.row(), command.views(), command.database},
                         [&](const storage::ItemHead& item) {
                           if (seen.insert(&item).second) bytes += item.full_bytes();
                         });
    }
  }
  return bytes;
}

size_t MemoryToRun(Partition& partition, const LockHolder& holder, const Work& work) {
  return BytesToLoad(partition.keyspace(), work) + MemoryToReply(partition, holder, work);
}

// Admission has left room for a whole transaction in the entry, and Participant has checked the
// memory limit before the decision. So no command is refused for its size.
std::vector<std::string> RunWork(Partition& partition, const LockHolder& holder, const Work& work,
                                 size_t reserved_bytes, base::Reservation loads) {
  if (IsStandbyWork(work)) return {RunStandbyWork(partition, work)};
  const storage::ValueTier& tier = partition.keyspace().tier();
  CommandServices& services = partition.services();
  std::vector<std::string> replies;
  replies.reserve(work.commands.size());
  std::vector<std::string_view> args;
  // More than was measured: a command may draw its elements at random.
  const size_t granted_bytes = work.writes() ? reserved_bytes / (kStepReplyCopies - 1) : 0;
  // A key that was live when it was locked stays live for the whole transaction.
  partition.state().RunAsOf(holder.locked_ms, [&] {
    for (const StoredCommand& command : work.commands) {
      if (replies.size() % KeyPrefetcher::kKeysMax == 0)
        Prefetch(std::span(work.commands).subspan(replies.size()), partition.keyspace());
      args.assign(command.args.begin(), command.args.end());
      const Request request = RequestFor(holder, command, args);
      std::string& reply = replies.emplace_back();
      resp::Writer writer(reply, work.resp_version);
      // The other partitions go ahead, and a later command may delete what a read returns.
      if (request.command->Has(kWrite)) writer.NeverOverflow();
      writer.Grant(granted_bytes);
      const uint64_t began = ReadTicks();
      const uint64_t loaded_before = tier.loaded_bytes();
      partition.Execute(request, writer);
      loads.Settle(tier.loaded_bytes() - loaded_before);
      // The client of such work may have been told OK already.
      assert(reply == "+OK\r\n" || !RepliesOk(*request.command, args) || !OnlyRepliesOk(work));
      services.OnRan(request, ReadTicks() - began, /*is_nested=*/false);
    }
  });
  Track(partition, holder, work, /*outdated=*/true);
  for (const StoredCommand& effect : work.effects) {
    partition.execution().ApplyEffect(RequestFor(holder, effect, effect.views()));
  }
  Track(partition, holder, work, /*outdated=*/false);
  for (const StoredEvent& each : work.events)
    partition.notifier().OnKeyEvent(each.kind, each.event, each.database, each.key);
  return replies;
}

}  // namespace server
