#include "server/partition/host/blocked_calls.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "resp/memory_errors.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/participant/lock_queue.h"

namespace server {
namespace {

int DatabaseOf(const Deferred& command) { return command.call->steps.front().database; }

// Long enough for a coordinator to take an element.
constexpr uint64_t kOfferMs = 100;
constexpr uint64_t kRetryMs = 30;
constexpr uint64_t kPollMs = 50;
constexpr uint64_t kReplyMemoryWaitMs = 30'000;
// The client's node answers at once. The later clients of the key wait meanwhile.
constexpr uint64_t kRoomAnswerWaitMs = 1000;
constexpr size_t kRemoteBytesAtOnce = 2 << 20;  // A link drops what exceeds its queue.

bool OnlyAwaits(const Command& command) { return &command == &commands::kAwaitKeys; }

// XREAD takes nothing away from the clients behind it.
bool AwaitsElement(const Deferred& command) {
  return OnlyAwaits(*command.command) && command.call->steps.front().args[1] != "stream";
}

// A reader of a consumer group, or a wait on its behalf, wakes up when its key is deleted or
// changes type. No other blocking command changes only groups. A client that waits for a value
// then gets the lease.
bool WakesOnDeletion(const Command& command) {
  return (command.flags & kKeepsWatches) != 0 || OnlyAwaits(command) ||
         command.verb() == Verb::kLeaseKey;
}

bool Concerns(const Command& command, const storage::ItemHead* item) {
  if (WakesOnDeletion(command)) return true;
  if (item == nullptr) return false;
  const Verb verb = command.verb();
  switch (item->type()) {
    case storage::Type::kList:
      return verb == Verb::kListPop || verb == Verb::kListMove;
    case storage::Type::kSortedSet:
      return verb == Verb::kSortedSetPop;
    case storage::Type::kStream:
      return verb == Verb::kStreamRead || verb == Verb::kGroupRead;
    default:
      return false;
  }
}

// Whether the command, or the coordinator for which it waits, would take an element of the item.
bool TakesElement(const Deferred& command, const storage::ItemHead* item) {
  if (item == nullptr) return false;
  const bool is_list = item->type() == storage::Type::kList;
  if (!is_list && item->type() != storage::Type::kSortedSet) return false;
  if (OnlyAwaits(*command.command))
    return command.call->steps.front().args[1] == (is_list ? "list" : "zset");
  return !WakesOnDeletion(*command.command) && Concerns(*command.command, item);
}

KeyWait::End EndOf(const Deferred& command) {
  return command.wait ? command.wait->end.load() : KeyWait::End::kNone;
}

// A command that only leaves for the next leader or partition still counts as blocked. Otherwise
// CLIENT UNBLOCK would miss it on its way.
void MarkAnswered(const Deferred& command) {
  if (command.wait) command.wait->waits.store(false, std::memory_order_relaxed);
}

void Unblock(const Deferred& command, KeyWait::End end) {
  MarkAnswered(command);
  if (end == KeyWait::End::kGone) return;
  if (end == KeyWait::End::kError) return command.answer(Outcome::Of(Outcome::Status::kUnblocked));
  if (end == KeyWait::End::kLinkLost)
    return command.answer(Outcome::Of(Outcome::Status::kRoleChanged));
  command.answer(Outcome::Replied(commands::NullArrayReply(command.call->caller.resp_version)));
}

// A command may stay blocked for ever, and must not hold its node's memory meanwhile.
void GiveBackRoom(Deferred& command) {
  if (!command.room.is_granted || command.room.wanted_bytes != 0) return;
  command.room = {.bytes = base::kUnreservedBytes};
  command.answer(Outcome::NeedsRoom(0));
}

// Returns 0 if there is no deadline.
uint64_t DeadlineOf(const PartitionCall& call, int64_t timeout_ms, uint64_t now_ms) {
  if (timeout_ms == 0) return 0;
  const int64_t waited_ms = call.began_ms ? static_cast<int64_t>(now_ms) - *call.began_ms : 0;
  return now_ms + static_cast<uint64_t>(timeout_ms - std::clamp<int64_t>(waited_ms, 0, timeout_ms));
}

}  // namespace

BlockedCalls::Counts BlockedCalls::Count() const {
  Counts counts{.keys = partition_.key_waits().size()};
  std::set<std::pair<int, std::string_view>> group_keys;
  for (const auto& [id, blocked] : blocked_) {
    const Deferred& command = blocked.command;
    if (OnlyAwaits(*command.command)) continue;
    if (WakesOnDeletion(*command.command)) {
      for (const std::string& key : blocked.keys) group_keys.emplace(DatabaseOf(command), key);
    }
    if (command.caller.counted_by != raft::kNobody) continue;
    ++counts.clients;
    counts.with_timeout += blocked.deadline_ms != 0 ? 1 : 0;
  }
  counts.group_keys = group_keys.size();
  return counts;
}

size_t BlockedCalls::Run(Deferred& command) {
  // The client may have left during the wait for a leader. An element popped now would be lost.
  const KeyWait::End end = EndOf(command);
  if (end == KeyWait::End::kGone || end == KeyWait::End::kLinkLost) {
    Unblock(command, end);
    return 0;
  }
  UseResolvedArguments(command);
  BlockRequest request;
  Outcome outcome;
  const Gate gate =
      server::Run(*command.call, partition_, outcome, &request, command.reply_bytes_max());
  if (outcome.status == Outcome::Status::kNeedsRoom) return outcome.wanted_bytes;
  if (request.keys.empty()) {
    MarkAnswered(command);
    replies_.AnswerWhenOpen(gate, std::move(outcome), std::move(command.answer));
  } else {
    GiveBackRoom(command);
    Park(std::move(command), std::move(request));
  }
  return 0;
}

void BlockedCalls::Park(Deferred command, BlockRequest request) {
  if (!request.args.empty() &&
      !std::ranges::equal(request.args, command.call->steps.front().args)) {
    if (command.wait) command.wait->resolved = request.args;
    if (command.wait && command.wait->on_resolved) command.wait->on_resolved(request.args);
    PartitionCall call = *command.call;
    call.steps.front().args = base::PackedStrings(request.args);
    command.call = std::make_shared<const PartitionCall>(std::move(call));
  }
  if (command.wait) {
    command.wait->waits.store(true, std::memory_order_relaxed);
    command.wait->counts_at_session.store(false, std::memory_order_relaxed);
  }
  const uint64_t deadline_ms =
      DeadlineOf(*command.call, request.timeout_ms, partition_.monotonic_ms());
  const uint64_t id = ++last_;
  partition_.key_waits().Add(id, DatabaseOf(command), request.keys,
                             WakesOnDeletion(*command.command));
  if (request.polls) polling_.insert(id);
  alarms_.Add(id, command.wait.get(), deadline_ms);
  blocked_.emplace(id, Blocked{std::move(command), std::move(request.keys), deadline_ms});
}

Deferred BlockedCalls::Take(Entry entry) {
  Deferred command = std::move(entry->second.command);
  partition_.key_waits().Remove(entry->first, DatabaseOf(command), entry->second.keys);
  alarms_.RemoveDeadline(entry->first, entry->second.deadline_ms);
  StopAsking(entry);
  polling_.erase(entry->first);
  blocked_.erase(entry);
  return command;
}

// As in Redis, the memory limit does not apply, because the command was admitted before it blocked.
bool BlockedCalls::MayRun(const Deferred& command) const {
  const Admission admission =
      partition_.Admit(*command.command, command.caller.stale, partition_.monotonic_ms());
  return admission == Admission::kYes || admission == Admission::kOutOfMemory;
}

void BlockedCalls::OnUnlocked(bool ran_work) {
  for (auto next = offered_.begin(); next != offered_.end();) {
    const auto entry = next++;
    auto& [key, offer] = *entry;
    const bool was_locked =
        std::exchange(offer.locked, partition_.locked().Conflicts(key.name, /*writes=*/false));
    if (offer.locked) continue;
    // A coordinator that has lost its locks tries again at once.
    const uint64_t now_ms = partition_.monotonic_ms();
    if (was_locked) offer.until_ms = ran_work ? now_ms : now_ms + kRetryMs;
    if (now_ms < offer.until_ms) continue;
    locked_out_.insert(key);
    offered_.erase(entry);
  }
  // The keys stay listed until Serve, so that no client of another key overtakes theirs.
  KeyWaits& waits = partition_.key_waits();
  std::erase_if(locked_out_, [&](const KeyWaits::Key& key) { return !waits.Next(key); });
  for (const KeyWaits::Key& key : locked_out_) waits.KeyChanged(key.database, key.name);
}

void BlockedCalls::ServeChanged() {
  if (std::exchange(serving_, true)) return;
  // A served command may change keys that others wait for (BLMOVE).
  while (partition_.key_waits().has_changed()) {
    for (const KeyWaits::Key& key : partition_.key_waits().TakeChanged()) Serve(key);
  }
  serving_ = false;
}

void BlockedCalls::Serve(const KeyWaits::Key& key) {
  const storage::Keyspace& keyspace = partition_.keyspace();
  const storage::HashedKey hashed = keyspace.Hash(key.name);
  const KeyWaits& waits = partition_.key_waits();
  locked_out_.erase(key);
  if (offered_.contains(key)) return;
  // An offer ends in time. Otherwise only an older client that can be served counts, so that the
  // clients of two keys cannot wait for each other.
  const auto is_owed = [&](const std::string& name, uint64_t id) {
    if (offered_.empty() && locked_out_.empty()) return false;
    const KeyWaits::Key other{key.database, name};
    if (offered_.contains(other)) return true;
    if (!locked_out_.contains(other)) return false;
    const storage::ItemHead* item = keyspace.database(key.database).Find(keyspace.Hash(name));
    if (item == nullptr ||
        (item->expires() && item->expire_at_ms() <= partition_.state().wall_ms()))
      return false;
    for (auto older = waits.Next(other); older && *older < id; older = waits.Next(other, *older)) {
      if (TakesElement(blocked_.at(*older).command, item)) return true;
    }
    return false;
  };
  base::Reservation memory(partition_.options().memory, base::MemoryUse::kWork);
  size_t reply_bytes = 0;
  size_t remote_bytes = 0;
  // The clients that wait for a value do not take it from each other, so several may ask at once.
  const auto passes_asker = [&](const Deferred& asker) {
    locked_out_.insert(key);
    remote_bytes += asker.room.wanted_bytes;
    return asker.command->verb() == Verb::kLeaseKey && remote_bytes <= kRemoteBytesAtOnce;
  };
  // A reply may make its client block again, and that command has seen the key already.
  for (uint64_t id = 0, newest = last_;;) {
    const storage::ItemHead* item = keyspace.database(key.database).Find(hashed);
    id = waits.Next(key, id, /*is_absent=*/item == nullptr).value_or(UINT64_MAX);
    if (id > newest) return;
    const auto entry = blocked_.find(id);
    assert(entry != blocked_.end());  // Take removes a command from both.
    const Deferred& command = entry->second.command;
    if (EndOf(command) != KeyWait::End::kNone) continue;
    if (!Concerns(*command.command, item)) continue;
    if (!MayRun(command)) continue;  // Leadership is moving. EndAll or Tick follows.
    // A pop takes from its first key with data. Earlier clients may be owed that element.
    const std::vector<std::string>& keys = entry->second.keys;
    if (TakesElement(command, item) &&
        std::any_of(keys.begin(), std::ranges::find(keys, key.name),
                    [&](const std::string& name) { return is_owed(name, id); })) {
      locked_out_.insert(key);
      return;
    }
    if (command.room.wanted_bytes != 0) {
      if (passes_asker(command)) continue;
      return;
    }
    const bool only_awaits = OnlyAwaits(*command.command);
    if (!only_awaits && !partition_.locked().empty() &&
        partition_.locked().Conflicts(ClaimOf(command))) {
      locked_out_.insert(key);
      continue;
    }
    BlockRequest request{.keys = {}, .timeout_ms = 0, .args = {}, .changed = &key.name};
    Outcome outcome;
    const Gate gate =
        server::Run(*command.call, partition_, outcome, &request, command.reply_bytes_max());
    if (!request.keys.empty()) continue;
    if (outcome.status == Outcome::Status::kNeedsRoom) {
      AskForRoom(entry, outcome.wanted_bytes);
      if (passes_asker(command)) continue;
      return;
    }
    if (WaitsForMemory(entry->second, outcome)) {
      locked_out_.insert(key);
      return;
    }
    reply_bytes += outcome.reply.size();
    remote_bytes += command.caller.remote ? outcome.reply.size() : 0;
    const bool offers = item != nullptr && AwaitsElement(command);
    if (offers) offered_[key] = {.until_ms = partition_.monotonic_ms() + kOfferMs};
    MarkAnswered(command);
    replies_.AnswerWhenOpen(gate, std::move(outcome), Take(entry).answer);
    if (offers) return;
    if (remote_bytes > kRemoteBytesAtOnce || !memory.Cover(reply_bytes)) {
      locked_out_.insert(key);
      return;
    }
  }
}

void BlockedCalls::AskForRoom(Entry entry, size_t bytes) {
  Deferred& command = entry->second.command;
  asking_.insert(entry->first);
  owed_.Add(entry->first, {.keys = entry->second.keys, .writes = true});
  command.room.wanted_bytes = bytes;
  command.room.asked_ms = partition_.monotonic_ms();
  command.answer(Outcome::NeedsRoom(bytes));
}

void BlockedCalls::StopAsking(Entry entry) {
  if (asking_.erase(entry->first) != 0)
    owed_.Remove(entry->first, {.keys = entry->second.keys, .writes = true});
}

// Its session waits for memory, and then sends the command again.
void BlockedCalls::RefuseForRoom(Entry entry) {
  const Deferred command = Take(entry);
  MarkAnswered(command);
  command.answer(Outcome::Refused(resp::LackError(command.room.wanted_bytes)));
}

void BlockedCalls::OnRoom(const ReceiptKey& call, const RoomAnswer& answer) {
  const auto asker = std::ranges::find_if(
      asking_, [&](uint64_t id) { return blocked_.at(id).command.call->receipt == call; });
  if (asker == asking_.end()) return;
  const uint64_t id = *asker;
  Blocked& blocked = blocked_.at(id);
  // A smaller grant answers an earlier question.
  if (answer.granted_bytes != 0 && answer.granted_bytes < blocked.command.room.wanted_bytes) return;
  StopAsking(blocked_.find(id));
  for (const std::string& key : blocked.keys)
    partition_.key_waits().KeyChanged(DatabaseOf(blocked.command), key);
  if (answer.granted_bytes == 0) {
    RefuseForRoom(blocked_.find(id));
  } else {
    blocked.command.room = {.bytes = answer.granted_bytes, .is_granted = true};
  }
  ServeChanged();
  if (const auto still = blocked_.find(id); still != blocked_.end())
    GiveBackRoom(still->second.command);
}

bool BlockedCalls::WaitsForMemory(Blocked& blocked, Outcome& outcome) {
  if (resp::WantedMemoryOf(outcome.reply) == 0) return false;
  const uint64_t now_ms = partition_.monotonic_ms();
  if (blocked.memory_deadline_ms == 0) blocked.memory_deadline_ms = now_ms + kReplyMemoryWaitMs;
  outcome.reply = resp::kRefusedReply;  // Its session must not begin another wait.
  return now_ms < blocked.memory_deadline_ms;
}

// All commands are polled at once, because a changed key reruns every command that waits for it.
void BlockedCalls::Poll(uint64_t monotonic_ms) {
  next_poll_ms_ = monotonic_ms + kPollMs;
  for (const uint64_t id : polling_) {
    const Blocked& blocked = blocked_.at(id);
    for (const std::string& key : blocked.keys)
      partition_.key_waits().KeyChanged(DatabaseOf(blocked.command), key);
  }
}

void BlockedCalls::Tick(uint64_t monotonic_ms) {
  OnUnlocked(/*ran_work=*/false);
  for (auto next = asking_.begin(); next != asking_.end();) {
    const auto entry = blocked_.find(*next++);
    if (monotonic_ms >= entry->second.command.room.asked_ms + kRoomAnswerWaitMs)
      RefuseForRoom(entry);
  }
  if (IsPollDue(monotonic_ms)) Poll(monotonic_ms);
  for (const uint64_t id : alarms_.TakeDue(monotonic_ms)) {
    const auto entry = blocked_.find(id);
    if (entry == blocked_.end()) continue;
    const KeyWait::End end = EndOf(entry->second.command);
    Unblock(Take(entry), end);
  }
}

void BlockedCalls::EndMisrouted() {
  const auto is_owned = [this](const std::string& key) {
    return partition_.state().map().OwnerOf(key) == partition_.id();
  };
  for (auto entry = blocked_.begin(); entry != blocked_.end();) {
    const auto here = entry++;
    if (!std::ranges::all_of(ClaimOf(here->second.command).keys, is_owned))
      Take(here).answer(Outcome::Misrouted());
  }
}

void BlockedCalls::EndAll(bool stale_too) {
  for (auto entry = blocked_.begin(); entry != blocked_.end();) {
    const auto here = entry++;
    const Deferred& blocked = here->second.command;
    if (!stale_too && blocked.caller.stale && (blocked.command->flags & kWrite) == 0) continue;
    const Deferred command = Take(here);
    command.answer(Outcome::Of(Outcome::Status::kRoleChanged));
  }
}

}  // namespace server
