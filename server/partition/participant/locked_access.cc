#include "server/partition/participant/locked_access.h"

#include <algorithm>
#include <cassert>
#include <cstdint>
#include <span>
#include <string_view>
#include <unordered_set>
#include <utility>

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
#include "server/partition/execution/split_move.h"
#include "server/partition/participant/taken_values.h"
#include "server/partition/participant/trial_runner.h"
#include "storage/keyspace/note_index.h"
#include "storage/keyspace/value_codec.h"

namespace server {
namespace {

// A reply is built, encoded, and then sent or decoded.
constexpr size_t kStepReplyCopies = 3;

constexpr std::string_view kNoMemoryToReplyError =
    "ERR The command was executed, but its reply is too large for the server's memory";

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

  // See LockRequest::reply_bytes_max.
  std::string Run(const StoredCommand& probe, size_t reply_bytes_max) {
    args_.assign(probe.args.begin(), probe.args.end());
    const Command* row = probe.row();
    const std::span<const std::string_view> rest = std::span(args_).subspan(1);
    std::string reply;
    resp::Writer writer(reply, 2);
    if (row == &commands::kReplySize) {
      const bool has_stopped = reply_bytes_ > std::max(kCombinedReplyBytesMax, reply_bytes_max);
      size_t bytes = has_stopped ? 0 : ReplyBytes(rest, probe.database);
      // A combined transaction that lacks memory takes fewer commands, instead of waiting.
      if (!has_stopped && wanted_bytes_ != 0 && reply_bytes_max == 0)
        bytes = kCombinedReplyBytesMax + 1;
      reply_bytes_ += bytes;
      writer.Integer(static_cast<int64_t>(bytes));
    } else if (row == &commands::kAwaitedKeys) {
      writer.Simple(IsAwaited(rest, probe.database) ? "yes" : "no");
    } else if (row->verb() == Verb::kScanKeys || row->verb() == Verb::kListKeys) {
      lacks_memory_ = lacks_memory_ || !ReadPage(*row, probe.database, reply);
    } else {
      Read(*row, args_, probe.database, reply, base::kUnlimitedMemory);
    }
    return reply;
  }
  bool lacks_memory() const { return lacks_memory_; }  // A reply is incomplete then.
  size_t long_element_bytes() const { return taken_.long_element_bytes(); }

  // Estimates the memory for the command's cold values and its reply.
  size_t MemoryFor(const StoredCommand& command, bool has_reply) {
    const Command& row = *command.row();
    storage::Keyspace& keyspace = partition_.keyspace();
    has_reply = has_reply && (row.Has(kRead | kReturnsValues) || IsPop(row));
    const bool may_copy = row.Has(kWrite) && !row.Has(kEachKey) && !HasOneKey(row) &&
                          !MovesElement(row) && !IsPop(row);
    if (!has_reply && !may_copy && !keyspace.has_values_to_load()) return 0;
    args_.assign(command.args.begin(), command.args.end());
    size_t cold_bytes = 0;
    bool is_cold = false;
    ForEachValueToLoad(keyspace, {row, args_, command.database},
                       [&](const storage::ItemHead& item) {
                         is_cold = true;
                         if (cold_.insert(&item).second) cold_bytes += item.full_bytes();
                       });
    size_t key_bytes = 0;
    size_t copied_bytes = 0;
    (void)ForEachKey(row, args_, [&](std::string_view key) {
      const storage::ItemHead* item = keyspace.database(command.database).Find(keyspace.Hash(key));
      if (item != nullptr) key_bytes += item->full_bytes();
      if (const auto copied = copied_.find(key); copied != copied_.end())
        copied_bytes = std::max(copied_bytes, copied->second);
    });
    key_bytes = std::max(key_bytes, copied_bytes);
    if (may_copy)
      (void)ForEachKey(row, args_, [&](std::string_view key) { copied_[key] = key_bytes; });
    if (!has_reply) return cold_bytes;
    // This read cannot be tried out. A guess must not refuse what may be a short range of a huge
    // key.
    if (const base::BudgetRef budget = partition_.options().memory;
        copied_bytes != 0 && budget.may_refuse() && !row.Has(kFast))
      return cold_bytes + kStepReplyCopies * std::min(key_bytes, budget.limit_bytes() / 10);
    constexpr size_t kSmallKeyBytes = 4 << 10;
    // Many commands on one cold value probably each read a part of it.
    if (is_cold && cold_bytes == 0) return 0;
    if (is_cold || (row.Has(kFast) && key_bytes <= kSmallKeyBytes))
      return cold_bytes + kStepReplyCopies * key_bytes;
    const size_t reply_bytes = ReplyBytes(args_, command.database);
    return wanted_bytes_ != 0 ? 2 * wanted_bytes_ : kStepReplyCopies * reply_bytes;
  }

 private:
  // Returns false if the reply has outgrown `memory`.
  bool Read(const Command& command, std::span<const std::string_view> args, int database,
            std::string& reply, base::BudgetRef memory) {
    const Call::Environment environment{.random = &partition_.state().random_state(),
                                        .memory = memory};
    resp::Writer writer(reply, 2);
    Call call(args, writer, environment,
              {.keyspace = partition_.keyspace(), .now_ms = now_ms_, .database = database});
    writer.BeginReply(memory);
    command.handler(call);
    wanted_bytes_ = writer.wanted_bytes();
    return !writer.overflowed();
  }

  // The client chooses the size of a page. The coordinator has checked the arguments.
  bool ReadPage(const Command& scan, int database, std::string& reply) {
    base::BudgetRef memory = partition_.options().memory;
    const bool is_whole = Read(scan, args_, database, reply, memory) && !resp::IsError(reply);
    page_bytes_ += reply.size();
    return is_whole && page_bytes_ <= kExtendedBytesMax &&
           base::MayAllocate(memory, base::MemoryUse::kWork, kStepReplyCopies * page_bytes_);
  }

  size_t ReplyBytes(std::span<const std::string_view> args, int database) {
    wanted_bytes_ = 0;
    const Command* command = CommandOf(args);
    if (command == nullptr || !ArityFits(*command, args.size()) || UsesUnnamedKeys(*command, args))
      return 0;
    if (!MayBatch(*command) && !IsPop(*command)) return 0;
    if (!command->Has(kWrite)) {
      discarded_.clear();
      const bool fits = Read(*command, args, database, discarded_, partition_.options().memory);
      return fits ? discarded_.size() : wanted_bytes_;
    }
    const storage::Keyspace& keyspace = partition_.keyspace();
    size_t bytes = 0;
    (void)ForEachKey(*command, args, [&](std::string_view key) {
      const storage::ItemHead* item = keyspace.database(database).Find(keyspace.Hash(key));
      if (item == nullptr || (item->expires() && item->expire_at_ms() <= now_ms_)) return;
      bytes += taken_.Add(*command, args, *item);
    });
    return bytes;
  }

  bool IsAwaited(std::span<const std::string_view> keys, int database) const {
    const KeyWaits& waits = partition_.key_waits();
    return !waits.empty() && std::ranges::any_of(keys, [&](std::string_view key) {
      return !waits.On({database, std::string(key)}).empty();
    });
  }

  Partition& partition_;
  const int64_t now_ms_;
  std::vector<std::string_view> args_;
  std::string discarded_;
  std::map<std::string_view, size_t>
      copied_;  // What earlier commands such as RENAME may put there.
  std::unordered_set<const storage::ItemHead*> cold_;
  TakenValues taken_;
  size_t reply_bytes_ = 0;
  size_t page_bytes_ = 0;
  size_t wanted_bytes_ = 0;  // Of the last read, if its reply has overflowed.
  bool lacks_memory_ = false;
};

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
  for (const StoredCommand& probe : request.probes)
    reply.replies.push_back(prober.Run(probe, request.reply_bytes_max));
  if (const size_t bytes = prober.long_element_bytes(); bytes != 0)  // See kReplySize.
    resp::Writer(reply.replies.emplace_back(), 2).Integer(static_cast<int64_t>(bytes));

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
          .error = resp::LackError(environment.memory.PlanRetry(copier.needed_bytes(), 0))};
}

size_t MemoryToRun(Partition& partition, const LockHolder& holder, const Work& work) {
  Prober prober(partition, holder.locked_ms);
  size_t bytes = 0;
  for (const StoredCommand& command : work.commands)
    bytes += prober.MemoryFor(command, /*has_reply=*/true);
  for (const StoredCommand& effect : work.effects)
    bytes += prober.MemoryFor(effect, /*has_reply=*/false);
  return bytes;
}

// Admission has left room for a whole transaction in the entry, and Participant has checked the
// memory limit before the decision. So no command is refused for its size.
std::vector<std::string> RunWork(Partition& partition, const LockHolder& holder, const Work& work,
                                 size_t reserved_bytes) {
  CommandServices& services = partition.services();
  std::vector<std::string> replies;
  replies.reserve(work.commands.size());
  std::vector<std::string_view> args;
  size_t reply_bytes = 0;
  // More than the estimate, which lacks the headers of RESP3.
  const size_t granted_bytes = work.writes() ? reserved_bytes / (kStepReplyCopies - 1) : 0;
  // The work is decided, so only the end of the process is worse than a lost reply.
  base::Reservation memory(partition.options().memory, base::MemoryUse::kReplica);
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
      partition.Execute(request, writer);
      // The client of such work may have been told OK already.
      assert(reply == "+OK\r\n" || !RepliesOk(*request.command, args) || !OnlyRepliesOk(work));
      services.OnRan(request, ReadTicks() - began, /*is_nested=*/false);
      const size_t total = reply_bytes + reply.size();
      if (reply.size() > kNoMemoryToReplyError.size() &&
          !memory.Cover((kStepReplyCopies - 1) * total))  // The first copy exists.
        reply = commands::ErrorReply(kNoMemoryToReplyError);
      reply_bytes += reply.size();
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
