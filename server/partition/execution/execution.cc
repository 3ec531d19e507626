#include "server/partition/execution/execution.h"

#include <algorithm>
#include <cassert>
#include <string>
#include <unordered_set>

#include "discovery/partition_map.h"
#include "server/call/command_memory.h"
#include "server/call/errors.h"
#include "server/call/key_positions.h"
#include "server/call/numbers.h"
#include "server/call/ticks.h"
#include "server/partition/execution/effects_by_key.h"
#include "server/partition/execution/ledger.h"
#include "server/partition/execution/log_readers.h"
#include "server/partition/execution/refusals.h"
#include "server/partition/execution/savepoint.h"
#include "storage/keyspace/change_count.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {
namespace {

KeyScope KeyScopeOf(const PartitionState& state, bool any_slot) {
  return state.options().clustered ? ScopeInCluster(any_slot, state.map().partitions())
                                   : KeyScope::kAll;
}

}  // namespace

Execution::Execution(PartitionState& state, OpenEntry& entry, Gates& gates, KeyNotifier& notifier,
                     AdmissionControl& admission, const Eviction& eviction,
                     CommandServices& services)
    : state_(state),
      entry_(entry),
      gates_(gates),
      notifier_(notifier),
      admission_(admission),
      eviction_(eviction),
      services_(services),
      environment_{.log = this,
                   .gate = &gates,
                   .random = &state.random_state(),
                   .counts = &state.key_counts(),
                   .runner = this,
                   .thresholds = &state.thresholds(),
                   .databases = state.options().databases,
                   .memory = memory_.get()},
      scopes_{KeyScopeOf(state, false), KeyScopeOf(state, true)} {}

inline Call::Context Execution::ContextFor(const Request& request, Flags flags) {
  // A forwarded write runs even during a pause. It must delete an expired key, or it would act on
  // the old value.
  const bool may_expire =
      (state_.expires_keys() || environment_.applying || (flags & kWrite) != 0) &&
      state_.CanPropose();
  return {.keyspace = state_.keyspace(),
          .now_ms = state_.wall_ms(),
          .database = request.database,
          .may_expire = may_expire,
          .reads = (flags & kRead) != 0,
          .touches = request.caller.touches && (flags & kNoTouch) == 0,
          .scope = scopes_[request.caller.any_slot ? 1 : 0],
          .events = notifier_.wants_events() ? &notifier_ : nullptr,
          .block = request.block,
          .user = request.caller.rights.get()};
}

inline void Execution::AfterHandler(Flags flags) {
  added_flags_ = 0;
  if (environment_.tap != nullptr)
    environment_.tap->AfterHandler(state_.keyspace(), (flags & kWrite) != 0);
}

inline void Execution::RunHandler(const Request& request, Call& call) {
  if (request.command->Has(kWrite) && eviction_.uses_reserve()) [[unlikely]]
    return RunInReserve(request, call);
  if (growth_.Watches(request.command->flags)) [[unlikely]]
    return RunMetered(request, call);
  request.command->handler(call);
}

[[gnu::noinline]] void Execution::RunSampled(const Request& request, Call& call) {
  const size_t begin = call.reply.out().size();
  environment_.tap->BeginCommand();
  RunHandler(request, call);
  const std::string_view out = call.reply.out();
  environment_.tap->EndCommand({.command = *request.command,
                                .args = request.args,
                                .database = request.database,
                                .request_bytes = request.raw.size(),
                                .reply = out.substr(std::min(begin, out.size()))});
}

namespace {

const storage::ItemHead* FirstItemIfCompressing(const Command& command, Call& call) {
  if (!call.keyspace().has_compressed_values() || command.keys.first != 1) return nullptr;
  return call.db().Find(call.Hash(call.args[1]));
}

size_t BytesOf(std::span<const std::string_view> args) {
  size_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size();
  return bytes;
}

bool ReserveMayRefuse(const Request& request, const ReserveBounds& bounds) {
  if (request.command->verb() == Verb::kGroupRead)  // Only ">" adds pending entries.
    return bounds.limits_groups && std::ranges::count(request.args, ">") != 0;
  // As in Redis, a command that has blocked was admitted then.
  const bool has_blocked = request.block != nullptr && request.block->changed != nullptr;
  return SharesReserve(*request.command) && !has_blocked;
}

// Shorter deadlines are a way to empty a full store.
bool AddsNoDeadline(const Command& command, Call& call) {
  if (command.verb() != Verb::kSetDeadline) return false;
  const storage::ItemHead* item = call.db().Find(call.Hash(call.args[1]));
  return item == nullptr || item->expires() ||
         commands::ParseInteger(call.args[2]).value_or(0) <= 0;
}

size_t BytesToExpand(storage::Keyspace& keyspace, const KeyUse& use) {
  if (!keyspace.has_compressed_values() || use.command.verb() == Verb::kCopyStrings) return 0;
  size_t bytes = 0;
  std::unordered_set<const storage::ItemHead*> seen;  // Only once the sum matters.
  ForEachValueToLoad(keyspace, use, [&](const storage::ItemHead& item) {
    if (storage::Compressor::BeyondOwnRoom(bytes) == 0 || seen.insert(&item).second)
      bytes += item.plain_value_bytes();
  });
  return storage::Compressor::BeyondOwnRoom(bytes);
}

// Whether the handler gets the value as it is. A command on many keys loads no more of them than
// the compressor has room for.
bool StaysCompressed(const Command& command, const storage::ItemHead& item,
                     storage::Keyspace& keyspace) {
  if (command.verb() != Verb::kCopyStrings || !item.is_compressed()) return false;
  storage::Compressor& compressor = *keyspace.compressor();
  return item.type() != storage::Type::kString ||
         storage::Compressor::BeyondOwnRoom(compressor.added_bytes()) != 0 ||
         compressor.IsFirstRead(keyspace.Hash(item.key()).hash);
}

// Each argument may change one element of a frozen value.
bool MayPreserve(const Request& request, const storage::Keyspace& keyspace,
                 base::BudgetRef memory) {
  if (!HasOneKey(*request.command)) return true;
  const std::string_view key = request.args[static_cast<size_t>(request.command->keys.first)];
  const storage::ItemHead* item = keyspace.database(request.database).Find(keyspace.Hash(key));
  return item == nullptr || item->type() == storage::Type::kList ||
         base::MayAllocate(memory, base::MemoryUse::kWork,
                           BytesToPreserve(keyspace, item->value_address(), request.args.size()));
}

}  // namespace

// A large request has reserved its own bytes, but many small elements take far more than those.
[[gnu::noinline]] std::string_view Execution::WhyNotStored(const Request& request, size_t bytes) {
  if (request.is_decided) return {};
  if (!environment_.applying && !MayPreserve(request, state_.keyspace(), environment_.memory))
    return commands::kNoMemoryForCommand;
  if (!request.command->Has(kGrows)) return {};
  if (admission_.CannotHold(bytes)) {
    memory_.NoteLack(AttemptBudget::kHopeless);
    return kOutOfMemoryError;
  }
  const size_t overhead =
      request.command->Has(kPacks) ? 0 : request.args.size() * kElementOverheadBytes;
  if (environment_.applying || bytes + overhead <= base::kUnreservedBytes) return {};
  if (!ReplicasMayHold(bytes + overhead)) return kOutOfMemoryError;  // A larger pool is no help.
  const bool fits = base::MayAllocate(environment_.memory, base::MemoryUse::kData, overhead);
  return fits ? "" : commands::kNoMemoryForCommand;
}

storage::Status Execution::LoadValue(int database, std::string_view key, base::BudgetRef memory,
                                     bool is_hit) {
  storage::Keyspace& keyspace = state_.keyspace();
  const storage::HashedKey hashed = keyspace.Hash(key);
  storage::ItemHead* item = keyspace.database(database).Find(hashed);
  if (item == nullptr) return {};
  storage::Status status =
      keyspace.tier().Load(database, *item, {memory, base::MemoryUse::kWork},
                           is_hit ? storage::Urgency::kCommand : storage::Urgency::kScan);
  if (status || !storage::IsDiskFault(status.error())) return status;
  if (item->location().is_unreadable || state_.core().followers().empty()) {
    if (EvictUnreadable(database, key)) return {};
  }
  if (!item->location().is_unreadable) keyspace.tier().Suspect(*item);
  return status;
}

bool Execution::EvictUnreadable(int database, std::string_view key) {
  storage::Keyspace& keyspace = state_.keyspace();
  const storage::HashedKey hashed = keyspace.Hash(key);
  if (!state_.CanPropose() || state_.follows_master() || keyspace.IsForeign(key) ||
      !eviction_.policy().MayEvict(*keyspace.database(database).Find(hashed)))
    return false;
  const std::string_view effect[] = {"del", key};
  entry_.Add(database, effect);
  keyspace.database(database).Delete(hashed);
  notifier_.OnKeyEvent(KeyEvent::kEvicted, "evicted", database, key);
  return true;
}

// Returns the error for the client, or an empty string.
[[gnu::noinline]] std::string Execution::LoadValues(const Request& request) {
  if (IsScript(*request.command)) return {};  // Its commands load what they need.
  storage::ValueTier& tier = state_.keyspace().tier();
  const base::BudgetRef memory = request.is_decided ? base::kUnlimitedMemory : environment_.memory;
  const uint64_t loaded_before = tier.loaded_bytes();
  base::Reservation fetched(memory, base::MemoryUse::kWork);
  size_t fetched_bytes = 0;
  storage::Status status;
  const KeyUse use{*request.command, request.args, request.database, nullptr, ExpiryMs(state_)};
  // Loading one by one would displace values for a command that can never fit.
  if (!HasOneKey(use.command) &&
      !base::MayAllocate(memory, base::MemoryUse::kWork, BytesToExpand(state_.keyspace(), use)))
    return std::string(commands::kNoMemoryForCommand);
  const auto load = [&](storage::ItemHead& item) {
    if (item.location().is_lost() && !NeedsValue(use, item)) return;
    if (StaysCompressed(use.command, item, state_.keyspace())) return;
    if (!tier.IsAtHand(item) && tier.expects_misses())
      fetched_bytes += item.location().value_bytes();
    const size_t unasked = fetched_bytes - fetched.bytes();
    if (status && unasked > base::kUnreservedBytes && !fetched.Grow(unasked))
      status = std::unexpected(storage::Error{storage::Code::kNoMemory, ""});
    if (!status || (savepoint_ != nullptr && tier.Misses(item))) return;
    status =
        LoadValue(request.database, std::string(item.key()), memory, request.command->Has(kRead));
  };
  ForEachValueToLoad(state_.keyspace(), use, load);
  loaded_bytes_ = tier.loaded_bytes() - loaded_before;
  if (!status) return LoadError(status.error());
  return std::string(tier.has_missed() ? kMissedValuesError : "");
}

// For a command whose handler does not run.
[[gnu::cold]] Gate Execution::Refuse(const Request& request, std::string_view error,
                                     resp::Writer& reply) {
  reply.BeginReply(base::kUnlimitedMemory);
  reply.Error(error);
  if (memory_.lacks()) OnRefusal(request, reply, /*has_written=*/false);
  return {};
}

bool Execution::ReserveAllows(WriteKind kind, size_t request_bytes) {
  return eviction_.over_memory() ||  // Admission decides there.
         eviction_.is_compressing_reserve() ||
         reserve_.Allows(kind, request_bytes, state_.keyspace().charged_bytes(),
                         eviction_.allowance().reserve);
}

// A script or transaction is judged as a whole, before its first write.
[[gnu::noinline]] void Execution::RunInReserve(const Request& request, Call& call) {
  const ReserveBounds& bounds = eviction_.allowance().reserve;
  std::optional<WriteKind> kind = transaction_kind_;
  if (!kind && request.is_decided) kind = kUnknownWrite;
  if (!kind && script_ != nullptr) kind = KindOf(*script_->command, script_->args);
  if (!kind) {
    kind = KindOf(*request.command, request.args);
    if (!environment_.applying && ReserveMayRefuse(request, bounds) &&
        !ReserveAllows(*kind, BytesOf(request.args)))
      return call.reply.Error(kOutOfMemoryError);
  }
  if (!reserve_write_) reserve_write_ = {*kind, state_.keyspace().charged_bytes()};
  if (growth_.Watches(request.command->flags)) {
    RunMetered(request, call);
  } else {
    request.command->handler(call);
  }
  // Under a savepoint it may still be undone. A nested command has ended the write already.
  if (savepoint_ == nullptr && reserve_write_) EndReserveWrite();
}

void Execution::EndReserveWrite() {
  reserve_.OnWrite(reserve_write_->kind, reserve_write_->bytes_before,
                   state_.keyspace().charged_bytes(), eviction_.allowance().reserve);
  reserve_write_.reset();
}

[[gnu::noinline]] void Execution::RunMetered(const Request& request, Call& call) {
  const Command& command = *request.command;
  const bool asks = !request.is_decided && !environment_.applying && !AddsNoDeadline(command, call);
  if (asks && !growth_.Allows(command)) return call.reply.Error(kOutOfMemoryError);
  size_t before = state_.keyspace().memory_bytes();
  const storage::ItemHead* item = FirstItemIfCompressing(command, call);
  const size_t compressible_bytes =
      item != nullptr && storage::IsCompressible(*item) ? item->value_bytes() : 0;
  command.handler(call);
  // A hash with field deadlines stays plain, and a renamed value may compress less well.
  item = FirstItemIfCompressing(command, call);
  if (command.verb() == Verb::kMoveKey || (item != nullptr && item->fields_expire()))
    before -= compressible_bytes;
  growth_.OnRan(command, before);
}

// The budget has refused something while the command ran.
[[gnu::cold]] void Execution::OnRefusal(const Request& request, resp::Writer& reply,
                                        bool has_written) {
  const Command& command = *request.command;
  const bool has_effects = IsScript(command) || (has_written && MayChangeKeys(command));
  reply.EndReply();
  const bool has_failed = IsScript(command) || !reply.failure().empty();
  if (has_failed && savepoint_ != nullptr) return;  // The savepoint is abandoned.
  if (!has_failed || has_effects) return memory_.Forget();
  wanted_bytes_ = memory_.End(loaded_bytes_ + state_.keyspace().tier().fetched_bytes());
  if (wanted_bytes_ != 0) reply.Postpone(wanted_bytes_);
}

// Compresses what earlier commands have loaded. Returns false if this one surely needs no load.
bool Execution::PrepareLoads(const Request& request) {
  storage::Keyspace& keyspace = state_.keyspace();
  const bool may_be_cold = !request.has_values && keyspace.has_cold_values();
  if (keyspace.compressor() == nullptr) return may_be_cold;
  keyspace.compressor()->KeepUp();
  if (may_be_cold || !keyspace.has_compressed_values()) return may_be_cold;
  const Command& command = *request.command;
  if (!request.first_key || !HasOneKey(command) || command.keys.first != 1) return true;
  const storage::ItemHead* item = keyspace.database(request.database).Find(*request.first_key);
  return item != nullptr && item->is_compressed();
}

Gate Execution::Execute(const Request& request, resp::Writer& reply) {
  const Flags flags = request.command->flags;
  loaded_bytes_ = 0;
  if ((flags & kWrite) != 0) {
    const size_t bytes = request.raw.empty() ? EffectBytesMax(request.args) : request.raw.size();
    if (bytes > entry_.BytesLeft()) [[unlikely]] {
      reply.Error(commands::kTooMuchAtOnce);
      return {};
    }
    if (bytes >= KeyTap::kLargeWriteBytes) [[unlikely]] {
      if (const std::string_view error = WhyNotStored(request, bytes); !error.empty())
        return Refuse(request, error, reply);
      if (environment_.tap != nullptr) environment_.tap->OnLargeWrite();
    }
  }
  if (PrepareLoads(request)) [[unlikely]] {
    if (const std::string error = LoadValues(request); !error.empty())
      return Refuse(request, error, reply);
  }
  running_ = &request;
  ++counts_.commands;
  wrote_ = false;
  script_writes_.reset();
  gates_.BeginCommand();

  Call call(request.args, reply, environment_, ContextFor(request, flags));
  if (request.first_key) call.set_first_key(*request.first_key);
  const size_t queued = notifier_.size();
  reply.BeginReply(environment_.memory,
                   /*is_final=*/(flags & kWrite) != 0 && savepoint_ == nullptr);
  if (environment_.tap != nullptr && environment_.tap->IsDue()) [[unlikely]] {
    RunSampled(request, call);
  } else {
    RunHandler(request, call);
  }
  if (memory_.lacks()) [[unlikely]]
    OnRefusal(request, reply, wrote_);
  AfterHandler(flags);
  // A handler may touch a value and log nothing. Reads of that key wait for the open entry.
  if (!wrote_ && MayChangeKeys(*request.command) && entry_.empty() &&
      gates_.hazards().newest() == entry_.index() && state_.CanPropose()) [[unlikely]]
    Ledger(state_, entry_).LogNothing();
  // Without a write the open entry may never be proposed. Events such as a key miss then wait for
  // the data that the command has read.
  if (!wrote_ && notifier_.size() > queued) [[unlikely]]
    notifier_.Regate(queued, gates_.newest_read());
  running_ = nullptr;
  if (request.caller.tracker != nullptr) [[unlikely]]
    notifier_.TrackReads(request);
  return wrote_ ? Gate{.index = entry_.index()} : gates_.GateOfRead();
}

void Execution::ExecuteForMaster(const Request& request, resp::Writer& reply,
                                 base::BudgetRef memory) {
  reply.NeverOverflow();
  environment_.applying = true;
  std::swap(environment_.memory, memory);
  Execute(request, reply);
  environment_.memory = memory;
  environment_.applying = false;
}

bool Execution::ApplyEffect(const Request& effect) {
  const KeyUse use{*effect.command, effect.args, effect.database};
  const bool has_values = LoadValuesOf(use, state_.keyspace(), storage::kGrantedLoad).has_value();
  const Call::Environment applying{
      .applying = true, .thresholds = &state_.thresholds(), .memory = base::kUnlimitedMemory};
  const uint16_t event_classes = notifier_.event_classes();
  notifier_.set_event_classes(0);
  running_ = &effect;
  std::string reply;
  resp::Writer writer(reply, 2);
  Call call(
      effect.args, writer, applying,
      {.keyspace = state_.keyspace(), .now_ms = state_.wall_ms(), .database = effect.database});
  if (has_values) {
    RunHandler(effect, call);
    if (writer.FailureAt(0).empty()) LogAsIs(effect.database);
  } else {  // It is decided, and the peers can apply it.
    LoseResultsOf(use, state_.keyspace());
    entry_.Add(effect.database, effect.args);
    wrote_ = true;
  }
  AfterHandler(kWrite);
  running_ = nullptr;
  notifier_.set_event_classes(event_classes);
  return writer.FailureAt(0).empty();
}

// A script that may span may name any key, and MayRun decides.
void Execution::set_savepoint(Savepoint* savepoint) {
  savepoint_ = savepoint;
  if (reserve_write_) EndReserveWrite();
  scopes_[1] =
      savepoint != nullptr && savepoint->may_span() ? KeyScope::kAll : KeyScopeOf(state_, true);
}

bool Execution::ExpireIfDue(int database, std::string_view key) {
  if (!state_.serving() || state_.keyspace().IsForeign(key)) return false;
  const storage::ItemHead* item =
      state_.keyspace().database(database).Find(state_.keyspace().Hash(key));
  if (item == nullptr) return false;
  const bool was_hidden = item->hidden();
  Request request;
  request.database = database;
  request.caller.touches = false;
  running_ = &request;
  std::string unused;
  resp::Writer nowhere(unused, 2);
  Call call({}, nowhere, environment_, ContextFor(request, kRead));
  call.set_reads(false);
  const bool lacked = memory_.lacks();
  const bool is_due = call.Find(key) == nullptr;  // Find deletes an expired key and logs that.
  if (!lacked) memory_.Forget();  // Expired fields that have found no memory stay for now.
  AfterHandler(/*flags=*/0);
  running_ = nullptr;
  return is_due && !was_hidden;
}

void Execution::LogAsIs(int database) {
  assert(running_ != nullptr);
  wrote_ = true;
  storage::CountChanges(state_.keyspace(), 1);
  if (running_->command->Has(kAllKeys)) [[unlikely]]
    LogReaders(state_, entry_).MarkKeys();
  if (LogByKey(state_, database, running_->args, entry_)) return;
  entry_.Add(database, running_->args, running_->raw);
}

void Execution::Log(int database, std::span<const std::string_view> command) {
  wrote_ = true;
  if (LogByKey(state_, database, command, entry_)) return;
  entry_.Add(database, command);
}

void Execution::RunNested(const Command& command, std::span<const std::string_view> args,
                          int database, resp::Writer& reply) {
  // The script may have caught an error. Its run will be undone, so nothing more must happen.
  if (savepoint_ != nullptr && memory_.lacks()) return reply.Error(commands::kNoMemoryForCommand);
  Request request = *running_;  // For the same client.
  request.command = &command;
  request.args = args;
  request.raw = {};
  request.database = database;
  request.first_key.reset();
  request.block = nullptr;
  request.has_values = false;
  if (PrepareLoads(request)) {
    if (const std::string error = LoadValues(request); !error.empty()) return reply.Error(error);
  }
  const Request* outer = std::exchange(running_, &request);
  const size_t begin = reply.out().size();
  const uint64_t began = ReadTicks();
  Call call(args, reply, environment_, ContextFor(request, command.flags));
  reply.BeginReply(environment_.memory);
  const bool wrote_before = std::exchange(wrote_, false);
  script_ = outer;
  RunHandler(request, call);
  script_ = nullptr;
  if (memory_.lacks()) [[unlikely]]
    OnRefusal(request, reply, wrote_);
  wrote_ = wrote_ || wrote_before;
  AfterHandler(command.flags);
  running_ = outer;
  OnNested(request, ReadTicks() - began, reply.FailureAt(begin));
  if (request.caller.tracker != nullptr) notifier_.TrackReads(request);
}

void Execution::OnNested(const Request& request, uint64_t ticks, std::string_view error) {
  const Command& command = *request.command;
  ++counts_.nested;
  savepoint_ != nullptr ? savepoint_->ran().Add(command, ticks, error)
                        : services_.OnNested(command, ticks, error);
  if (!IsAudited(command)) [[likely]]
    return;
  NestedAudit audit =
      NestedAudit::Of(command, request.args, request.database, request.caller, error);
  audit.moment = services_.Moment();
  savepoint_ != nullptr ? savepoint_->ran().Add(audit) : services_.OnAudited(audit);
}

// A message leaves when its script or transaction has run, and does not wait for the commit.
// Otherwise the crash of a leader would lose the messages of entries that its successor commits.
// The price is that a command that is repeated publishes again.
int64_t Execution::Publish(ChannelKind kind, std::string_view channel, std::string_view message) {
  if (savepoint_ != nullptr) return savepoint_->messages().Add(kind, channel, message);
  return services_.Publish(kind, channel, message);
}

bool Execution::MayRun(const Command& command, std::span<const std::string_view> args) {
  return savepoint_ == nullptr || savepoint_->MayRun(command, args);
}

bool Execution::ReplicasMayHold(size_t more_bytes) {
  if (environment_.applying || eviction_.MayStore(more_bytes)) return true;
  memory_.NoteLack(AttemptBudget::kHopeless);
  return false;
}

bool Execution::IsAbandoned() { return savepoint_ != nullptr && savepoint_->abandoned(); }

void Execution::HoldVariables(std::unique_ptr<VariableChange> change) {
  if (savepoint_ != nullptr) savepoint_->variables().Add(std::move(change));
}

std::string_view Execution::RefusalOf(const Command& command) {
  assert(running_ != nullptr);
  if (environment_.applying) return {};
  const Admission admission =
      admission_.Admit(command, running_->caller.stale, state_.monotonic_ms(), /*nested=*/true);
  if (admission == Admission::kYes) {
    if (!eviction_.uses_reserve() || !SharesReserve(command) || running_->is_decided ||
        transaction_kind_)
      return {};
    const auto args = running_->args;
    const size_t bytes = BytesOf(args.subspan(2));  // Without the script's source.
    return ReserveAllows(KindOf(*running_->command, args), bytes) ? "" : kOutOfMemoryError;
  }
  const std::string_view refusal = RefusalText(admission);
  // The script itself was admitted, so a redirection means that it runs on a follower.
  return refusal.empty() ? kReadOnlyReplicaError : refusal;
}

std::string_view Execution::WhyTooLarge(std::span<const std::string_view> args) {
  const size_t bytes = EffectBytesMax(args);
  if (bytes > entry_.BytesLeft()) return commands::kTooMuchAtOnce;
  if (environment_.applying || IsDecided()) return {};
  if (!script_writes_) script_writes_.emplace(state_, entry_, eviction_, memory_);
  return script_writes_->Allows(bytes) ? "" : kNoMemoryToWriteError;
}

bool Execution::HasSlot(uint16_t slot) const {
  return state_.map().PartitionOf(slot) == state_.id();
}

}  // namespace server
