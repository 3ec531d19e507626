#include "server/partition/replica/memory_shortage.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "resp/split_args.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/borrowed_arguments.h"
#include "server/partition/replica/replica_id.h"
#include "storage/keyspace/tiering/compressor.h"

namespace server {
namespace {

constexpr uint64_t kShortageCheckMs = 1000;
constexpr uint64_t kShortageReportHoldsMs = 3 * kShortageCheckMs;
constexpr uint64_t kShortPauseMs = 2000;
constexpr uint64_t kLongPauseMs = 35'000;  // Longer than a client may hold memory.

// Returns the size of the effects that may add data, and notes the keys of large ones.
size_t GrowthOf(const raft::Entry& entry, const Omissions& omissions,
                std::vector<LargeKey>& largest) {
  EffectBatchReader reader(*entry.payload);
  resp::Parser::Command effect;
  int database = 0;
  size_t bytes = 0;
  size_t borrowed_bytes = 0;  // By the next effect.
  for (size_t number = 1; reader.Next(database, effect); ++number) {
    if (database == kMarkerDatabase) {
      if (effect.args[0] == kSlotsMarker) bytes += effect.raw.size();
      if (effect.args[0] == kBorrowMarker) borrowed_bytes = BorrowedBytes(effect.args);
      continue;
    }
    const size_t effect_bytes = effect.raw.size() + std::exchange(borrowed_bytes, 0);
    const Command* command = CommandOf(effect.args);
    if (command == nullptr) continue;
    const bool stages = ChangesStagedValue(*command) && effect.args.size() > 2;  // Not a drop.
    if (!(stages || command->Has(kGrows | kMayGrow)) ||
        omissions.OmitsEffect({entry.index, number}, database, effect.args))
      continue;
    bytes += effect_bytes;
    if (HasOneKey(*command))
      NoteLargeKey(largest, database, effect.args[static_cast<size_t>(command->keys.first)],
                   effect_bytes);
  }
  return bytes;
}

}  // namespace

// The control group is exempt, because CONFIG SET needs it.
MemoryShortage::MemoryShortage(HostStatus& status, Partition& partition, CheckpointSaver* saver,
                               const HostEnvironment& environment)
    : status_(status),
      partition_(partition),
      saver_(saver),
      environment_(environment),
      memory_(saver == nullptr || partition.id() == kControlGroup ? base::kUnlimitedMemory
                                                                  : partition.options().memory) {
  status.set_shortage(*this);
}

bool MemoryShortage::HasRoomFor(const raft::Entry& entry, bool is_urgent) {
  constexpr size_t kStepBytes = 256 << 10;
  constexpr size_t kClientBytes = 1 << 20;
  constexpr size_t kOverdraftBytes = 4 << 20;
  constexpr uint64_t kAskEveryMs = 20;
  constexpr size_t kRereadBytesPerMs = 128 << 10;  // Each attempt may read the entry from disk.
  if (!memory_.may_refuse() || !entry.payload) return true;
  ReplayEviction& eviction = partition_.applier().replay_eviction();
  if (state_.has_unlogged_evictions()) eviction.MakeRoom(0);
  const std::optional<Refusal> earlier = std::exchange(refusal_, std::nullopt);
  const size_t bytes = state_.keyspace().memory_bytes() + saver_->preserved_bytes();
  const uint64_t now_ms = state_.monotonic_ms();
  const bool exceeds_grant = bytes + entry.payload_bytes() > granted_bytes_;
  if (!is_urgent && !earlier && (YieldToDefrag() || (exceeds_grant && YieldToBackground(entry)))) {
    yield_.next_ask_ms = now_ms + kAskEveryMs + entry.payload_bytes() / kRereadBytesPerMs;
    status_.set_quiet(false);
    return false;
  }
  granted_bytes_ =
      std::min(granted_bytes_ == 0 ? bytes + kStepBytes : granted_bytes_, bytes + kOverdraftBytes);
  base::Grant grant = base::Grant::kYes;
  const auto fits = [&](size_t growth) {
    if (bytes + growth <= granted_bytes_) return true;
    grant = Ask(growth + kStepBytes + kClientBytes);
    if (grant != base::Grant::kYes) return false;
    granted_bytes_ = bytes + growth + kStepBytes;
    return true;
  };
  if (!MayBorrow(*entry.payload, state_.keyspace()) && fits(entry.payload_bytes())) return true;
  std::vector<LargeKey> largest;
  const size_t growth = GrowthOf(entry, partition_.applier().omissions(), largest);
  if (growth == 0 || fits(growth)) return true;
  // Applying frees the entries, and a cache's evictions follow closely in them.
  if (is_urgent && bytes + growth <= granted_bytes_ + kOverdraftBytes) return true;
  const uint64_t since_ms = earlier ? earlier->since_ms : now_ms;
  const bool evicts = now_ms - since_ms >= kShortPauseMs / 2 && eviction.MakeRoom(kStepBytes);
  const uint64_t pause_ms =
      evicts || (grant == base::Grant::kLater && !state_.IsLeader()) ? kLongPauseMs : kShortPauseMs;
  refusal_ = Refusal{.since_ms = since_ms,
                     .next_ask_ms = now_ms + kAskEveryMs +
                                    (environment_.log != nullptr ? growth / kRereadBytesPerMs : 0),
                     .wanted_bytes = growth + kStepBytes + kClientBytes,
                     .is_final = is_urgent || now_ms - since_ms >= pause_ms,
                     .largest = std::move(largest)};
  status_.set_quiet(false);
  return false;
}

// A log is applied faster than it was written. It would outrun the checkpoints that let values
// leave memory, the dictionary for a new kind of data, and the closing of holes that the new sizes
// do not fit into. Returns true if the entry must wait.
bool MemoryShortage::YieldToBackground(const raft::Entry& entry) {
  constexpr size_t kFreeBytesMin = 1 << 20;
  storage::Compressor* const compressor = state_.keyspace().compressor();
  const bool compresses = compressor != nullptr && (!compressor->terms().is_auto ||
                                                    state_.keyspace().has_compressed_values());
  const storage::TierRates& rates = state_.keyspace().rates();
  const bool is_tiered = rates.memory_per_disk_byte != 0 && rates.may_write;
  if (!compresses && !is_tiered) return false;
  base::Reservation room(memory_, base::MemoryUse::kUpkeep);
  if (room.GrowOrWait(kFreeBytesMin) == base::Grant::kYes) {
    // Clients wait for a new leader, so it pauses only once.
    if (!state_.IsLeader() || state_.core().followers().empty()) yield_.since_ms.reset();
    return false;
  }
  std::vector<LargeKey> largest;
  if (GrowthOf(entry, partition_.applier().omissions(), largest) == 0) return false;
  const bool may_shrink =
      compresses && (compressor->Hasten() || (!state_.IsLeader() && environment_.closes_holes()));
  if (!may_shrink && !is_tiered) return false;
  if (!yield_.since_ms) yield_.since_ms = state_.monotonic_ms();
  return state_.monotonic_ms() - *yield_.since_ms < (may_shrink ? kLongPauseMs : kShortPauseMs);
}

// A replay makes the holes of hours within seconds, even if the keys do not grow.
bool MemoryShortage::YieldToDefrag() {
  const bool is_tiered = state_.keyspace().rates().memory_per_disk_byte != 0;
  if (is_tiered || !state_.replica().applies_from_disk() || !environment_.closes_holes()) {
    yield_.defrag_since_ms.reset();
    return false;
  }
  if (!yield_.defrag_since_ms) yield_.defrag_since_ms = state_.monotonic_ms();
  // Clients wait for a new leader, although other replicas could serve them.
  const bool is_awaited = state_.IsLeader() && !state_.core().followers().empty();
  return state_.monotonic_ms() - *yield_.defrag_since_ms <
         (is_awaited ? kShortPauseMs : kLongPauseMs);
}

base::Grant MemoryShortage::Ask(size_t bytes) const {
  return base::Reservation(memory_, base::MemoryUse::kReplica).GrowOrWait(bytes);
}

void MemoryShortage::Begin(uint64_t needed_bytes, std::vector<LargeKey> largest) {
  if (!active()) {
    partition_.Seal();
    saver_->Abort();
    state_.replica().Unload();
    led_ms_ = followed_ms_ = state_.monotonic_ms();
  }
  refusal_.reset();
  read_.reset();
  needed_bytes_ = needed_bytes;
  cause_ = "partition " + std::to_string(state_.id()) +
           " does not fit into memory and needs at least " + std::to_string(needed_bytes) +
           " bytes: give the container or machine more memory, DEL a large key that the "
           "server's log names, or FLUSHALL";
  status_.owner().OnShortage(status_.host(), cause_);
  status_.set_quiet(false);
  status_.RequestFlush();

  const auto old = std::make_shared<LoadedCheckpoint>();
  old->keyspace = partition_.ReplaceKeyspace(
      std::make_unique<storage::Keyspace>(state_.keyspace().hash_seed()));
  old->largest = std::move(largest);
  environment_.executor.Run(
      [old] {
        for (const int index : old->keyspace->databases_in_use()) {
          old->keyspace->database(index).Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
            NoteLargeKey(old->largest, index, item.key(), item.memory_bytes());
          });
        }
        old->keyspace.reset();
      },
      lifetime_.Guard([this, old] { OnFreed(std::move(old->largest)); }));
}

void MemoryShortage::OnFreed(std::vector<LargeKey> largest) {
  constexpr size_t kNameBytesShown = 256;
  if (!active()) return;
  largest_ = std::move(largest);
  read_ = saver_->newest().index;
  omissions_.ForgetUpTo(saver_->newest().index);
  std::string event =
      "does not fit into memory, and stays on disk needed_bytes=" + std::to_string(needed_bytes_) +
      " free_bytes=" + std::to_string(memory_.SpareForReplicas());
  for (const LargeKey& key : largest_) {
    event += " key=";
    resp::AppendQuoted(key.name.substr(0, kNameBytesShown), event);
    event += ",db=" + std::to_string(key.database) + ",bytes=" + std::to_string(key.bytes);
  }
  status_.owner().Report(status_.host(), /*error=*/true, event);
}

void MemoryShortage::End() {
  refusal_.reset();
  granted_bytes_ = 0;
  if (!active()) return;
  tried_compressing_ = tried_tiering_ = false;
  cause_.clear();
  status_.owner().OnShortage(status_.host(), cause_);
}

bool MemoryShortage::Tick(Activity activity) {
  constexpr uint64_t kRetryMs = 60'000;
  const uint64_t now_ms = state_.monotonic_ms();
  if (refusal_ && refusal_->is_final && !activity.loads)
    Begin(state_.keyspace().memory_bytes() + refusal_->wanted_bytes, std::move(refusal_->largest));
  if (refusal_ && IsPaused()) Ask(refusal_->wanted_bytes);
  if (!active()) return false;
  LeadIfNobodyCan(!activity.concludes);
  if (!read_ || status_.lost()) return false;
  ReadLog();
  if (!activity.loads) Ask(needed_bytes_ + needed_bytes_ / 8);
  if (now_ms - checked_ms_ < kShortageCheckMs) return false;
  checked_ms_ = now_ms;

  // needed_bytes_ is a lower bound, so an attempt may fail again. The next one needs a new reason.
  const uint64_t free_bytes = activity.loads ? 0 : memory_.SpareForReplicas();
  const bool has_more_memory =
      free_bytes >= needed_bytes_ + needed_bytes_ / 32 &&
      (free_bytes > tried_free_bytes_ + tried_free_bytes_ / 16 || now_ms - tried_ms_ > kRetryMs);
  const bool compresses = state_.keyspace().compressor() != nullptr;
  const bool is_tiered = state_.keyspace().rates().memory_per_disk_byte != 0;
  const bool has_less_data = (has_new_omission_ && read_ >= state_.core().commit()) ||
                             (compresses && !tried_compressing_) || (is_tiered && !tried_tiering_);
  const bool tries = !activity.loads && HasWholeLog() && (has_more_memory || has_less_data);
  if (state_.leader() != raft::kNobody && !state_.IsLeader()) {
    environment_.transport.Send(
        state_.leader(),
        raft::SnapshotRequest{.term = state_.term(),
                              .free_bytes = tries ? 0 : free_bytes - free_bytes / 16});
  }
  if (!tries) return false;
  has_new_omission_ = false;
  tried_ms_ = now_ms;
  tried_compressing_ = compresses;
  tried_tiering_ = is_tiered;
  tried_free_bytes_ = free_bytes;
  status_.Report("tries to load again free_bytes=" + std::to_string(free_bytes));
  return true;
}

bool MemoryShortage::HasWholeLog() const {
  return environment_.log != nullptr ||
         state_.core().log().window_start() <= saver_->newest().index;
}

void MemoryShortage::ReadLog() {
  constexpr size_t kBytesPerTick = 512 << 10;
  const raft::Core& core = state_.core();
  std::vector<raft::Entry> entries;
  if (!read_ || *read_ >= core.commit() || !core.log().Read(*read_ + 1, kBytesPerTick, entries))
    return;
  for (const raft::Entry& entry : entries) {
    if (entry.index > core.commit()) return;
    if (omissions_.Read(entry, largest_)) has_new_omission_ = true;
    read_ = entry.index;
  }
}

// A group needs a leader to log a deletion. And if this replica has the longest log, a member with
// a keyspace can be elected only after it has received that log.
void MemoryShortage::LeadIfNobodyCan(bool may_lead) {
  const uint64_t now_ms = state_.monotonic_ms();
  const raft::Core& core = state_.core();
  const raft::Configuration& members = core.configuration();
  if (state_.IsLeader() || core.HearsItsLeader(now_ms)) led_ms_ = now_ms;
  if (!state_.IsLeader()) followed_ms_ = now_ms;
  const auto could_serve = [&](const raft::Progress& follower) {
    return members.IsVoter(follower.id) && core.IsActive(follower.id) &&
           follower.match == core.last().index && !IsFollowerShort(follower.id);
  };
  if (now_ms - followed_ms_ > kShortageReportHoldsMs &&
      std::ranges::any_of(core.followers(), could_serve))
    return state_.replica().Unload();
  const bool is_sole = members.voters.size() == 1 && members.IsVoter(core.id());
  const bool is_needed =
      is_sole || now_ms - led_ms_ > 8 * state_.options().raft.election_timeout_ms;
  if (is_needed && !HasWholeLog())
    return status_.Lose("had to free its keys for lack of memory, and has neither log nor leader");
  // A campaign that has begun must be able to continue.
  if (core.role() == raft::Role::kFollower)
    state_.replica().SetMayLeadUnloaded(is_needed && may_lead);
}

std::optional<Gate> MemoryShortage::Mend(int database, std::span<const std::string_view> args,
                                         std::string& reply) {
  const Command* command = CommandOf(args);
  if (command == nullptr || !MendsShortage(*command) || partition_.admission().disk_full() ||
      state_.follows_master())
    return std::nullopt;
  std::vector<LargeKey*> keys;
  for (const std::string_view arg : args.subspan(1)) {
    if (!DeletesKeys(*command)) {
      const bool is_option =
          base::EqualsIgnoreCase(arg, "sync") || base::EqualsIgnoreCase(arg, "async");
      if (!is_option || args.size() > 2) return std::nullopt;
      continue;
    }
    const auto key = std::ranges::find_if(largest_, [&](const LargeKey& each) {
      return each.database == database && each.name == arg && !each.is_needed;
    });
    if (key == largest_.end() || read_ < state_.core().first_own()) return std::nullopt;
    keys.push_back(&*key);
  }
  EffectBatch batch;
  batch.AddCommand(database, args, state_.wall_ms());
  const std::optional<raft::Index> index =
      state_.replica().ProposeUnloaded(std::make_shared<const std::string>(batch.Take()));
  if (!index) return std::nullopt;
  partition_.entry().FollowLog();
  status_.RequestFlush();
  int deleted = 0;
  for (LargeKey* key : keys) deleted += std::exchange(key->is_deleted, true) ? 0 : 1;
  resp::Writer writer(reply, 2);
  keys.empty() ? writer.Ok() : writer.Integer(deleted);
  return Gate{.index = *index};
}

void MemoryShortage::OnFollowerShort(raft::NodeId follower) {
  std::erase_if(short_followers_,
                [this](const auto& each) { return !IsFollowerShort(each.first); });
  short_followers_[follower] = state_.monotonic_ms();
}

bool MemoryShortage::IsFollowerShort(raft::NodeId follower) const {
  const auto found = short_followers_.find(follower);
  return found != short_followers_.end() &&
         state_.monotonic_ms() - found->second < kShortageReportHoldsMs;
}

}  // namespace server
