#include "server/partition/replica/log_retention.h"

#include <algorithm>

#include "server/partition/execution/log_readers.h"

namespace server {
namespace {

// Null unless `core` leads a group with that follower.
const raft::Progress* FindFollower(const raft::Core& core, raft::NodeId id) {
  const auto found = std::ranges::find(core.followers(), id, &raft::Progress::id);
  return found == core.followers().end() ? nullptr : &*found;
}

uint64_t SnapshotBytesOf(const storage::Keyspace& keyspace) {
  return keyspace.full_bytes() + keyspace.tally().saved_bytes;
}

}  // namespace

void LogHolds::Begin(raft::NodeId follower, raft::Index index, uint64_t now_ms) {
  const auto held = std::find_if(holds_.begin(), holds_.end(),
                                 [&](const Hold& hold) { return hold.follower == follower; });
  if (held == holds_.end()) return holds_.push_back({follower, index, now_ms});
  // Keep the old index: the follower may still be loading the previous snapshot and continue from
  // it.
  held->progress_ms = now_ms;
}

void LogHolds::Update(const raft::Core& core, raft::NodeId sending, uint64_t now_ms) {
  if (core.role() != raft::Role::kLeader) return Clear();
  std::erase_if(holds_, [&](Hold& hold) {
    const raft::Progress* follower = FindFollower(core, hold.follower);
    if (follower == nullptr || follower->match >= hold.goal) return true;
    if (follower->match > hold.index || sending == hold.follower) hold.progress_ms = now_ms;
    hold.index = std::max(hold.index, follower->match);
    hold.goal = core.commit();
    return now_ms - hold.progress_ms > kIdleTimeoutMs;
  });
}

// Entries that all followers have are released past a hold, whose index only Update moves.
bool LogHolds::DropLost(const raft::Core& core, raft::Index released) {
  if (core.role() != raft::Role::kLeader) Clear();  // A later term begins with each match at 0.
  const auto is_lost = [&](const Hold& hold) {
    const raft::Progress* follower = FindFollower(core, hold.follower);
    return follower != nullptr && std::max(hold.index, follower->match) < released;
  };
  return std::erase_if(holds_, is_lost) != 0;
}

std::optional<raft::Index> LogHolds::lowest() const {
  std::optional<raft::Index> lowest;
  for (const Hold& hold : holds_) lowest = std::min(lowest.value_or(hold.index), hold.index);
  return lowest;
}

void LogWindow::Trim(raft::Replica& replica, std::optional<raft::Index> held, uint64_t monotonic_ms,
                     size_t extra_bytes) {
  using Use = LogBudget::Use;
  const raft::Core& core = replica.core();
  const raft::Log& log = core.log();
  Needs needs = NeedsOfFollowers(core);
  needs.follower = std::min(needs.follower, held.value_or(raft::kIndexMax));
  if (logged_) replica.ReleasePostponed();
  // In a nearly full process, entries would take their memory from the pool. Keep only a few of
  // those that can be read back from disk.
  if (logged_ && account_.is_tight()) replica.ReleaseToDisk(account_.share() / 4);
  if (logged_ || (core.role() == raft::Role::kLeader && !replica.rebuilding())) {
    replica.TrimWindow(std::min(needs.follower, needs.reserve));
  } else if (!replica.rebuilding()) {  // A rebuild applies the entries in memory again.
    ReleaseOld(replica, needs.follower, monotonic_ms);
  }
  overdrawn_ = false;
  if (log.window_bytes() == 0) return account_.Set(Use::kUnfinished, 0);

  replica.TrimWindow(needs.follower, account_.Allowance(Use::kReserve));
  const size_t allowance = account_.Allowance(Use::kFollower);
  replica.TrimWindow(raft::kIndexMax, allowance + std::min(extra_bytes, SIZE_MAX - allowance));
  Use use = log.window_start() < needs.follower ? Use::kReserve : Use::kFollower;
  if (log.window_start() >= std::min({replica.executed(), core.commit(), log.stored()})) {
    use = Use::kUnfinished;
    overdrawn_ = log.window_bytes() > account_.Allowance(use);
  }
  account_.Set(use, log.window_bytes());
}

LogWindow::Needs LogWindow::NeedsOfFollowers(const raft::Core& core) const {
  Needs needs;
  if (core.role() != raft::Role::kLeader) return needs;
  for (const raft::Progress& follower : core.followers()) {
    // A follower that is behind the window is served from disk or by a snapshot.
    if (follower.next <= core.log().window_start()) continue;
    if (core.IsActive(follower.id)) {
      needs.follower = std::min(needs.follower, follower.match);
    } else if (!logged_) {
      needs.reserve = std::min(needs.reserve, follower.match);
    }
  }
  return needs;
}

// A follower without a log may become leader, and must then send a snapshot to each member that
// lacks a released entry. Members are rarely more than a moment or a few entries behind.
void LogWindow::ReleaseOld(raft::Replica& replica, raft::Index held, uint64_t monotonic_ms) {
  constexpr uint64_t kKeptMs = 2000;
  constexpr size_t kTailBytes = 64 << 10;
  constexpr size_t kFeedBytes = 1 << 20;  // For a stream to Redis replicas that changes its source.
  replica.TrimWindow(replica.core().replicated(), kFeedBytes);
  if (monotonic_ms - sampled_ms_ < kKeptMs) return;
  replica.TrimWindow(std::min(sampled_, held), kTailBytes);
  sampled_ms_ = monotonic_ms;
  sampled_ = replica.core().commit();
}

LogRetention::LogRetention(HostStatus& status, Partition& partition,
                           const HostEnvironment& environment, const CheckpointSaver* saver,
                           const GroupMembership& membership, const HostOptions& options)
    : status_(status),
      partition_(partition),
      log_(environment.log),
      limits_(environment.limits),
      saver_(saver),
      membership_(membership),
      kept_log_bytes_(options.kept_log_bytes),
      held_log_bytes_max_(options.held_log_bytes_max),
      window_(environment.limits == nullptr ? nullptr : &environment.limits->log, has_log()),
      spool_(environment.spool_executor, options.spool_path) {}

// The newest checkpoint may be ahead of the keyspace, if it is a received snapshot and the replica
// caught up from the log instead.
raft::Index LogRetention::ReleasableUpTo() const {
  const raft::Index index = std::min(saver_->newest().index, state_.executed());
  // A snapshot would delay the successor, and skip the entry that hands it the watches.
  const raft::Progress* successor = FindFollower(state_.core(), state_.core().successor());
  return successor != nullptr ? std::min(index, successor->match) : index;
}

void LogRetention::ReleaseLog() {
  if (log_ == nullptr) return;
  // Keep a tail for followers, Redis replicas and readers that are slightly behind.
  raft::Index index = ReleasableUpTo();
  if (!membership_.alone() || partition_.feed().active() || HasReaders(state_.keyspace())) {
    const raft::Index tail = log_->IndexBefore(state_.id(), index, kept_log_bytes_);
    index -= std::min(index - tail, entries_max());
  }
  const raft::Index held = Held().value_or(index);
  log_->Release(state_.id(), std::min(index, held));
  held_log_bytes_ = held < index ? log_->bytes_since(state_.id()) : 0;
}

// Partitions share log segments, so one that rarely writes, such as the control group, would pin
// all newer segments. It therefore takes a checkpoint and keeps no tail.
bool LogRetention::FreeSegments(uint64_t segment_bytes_max) {
  if (log_ == nullptr) return true;
  const storage::PartitionId id = state_.id();
  const raft::Index checkpoint = saver_->newest().index;
  if (log_->SegmentBytesAbove(id, checkpoint) > segment_bytes_max) return false;
  const raft::Index needless = std::min(ReleasableUpTo(), Held().value_or(checkpoint));
  const bool keeps_old = log_->SegmentBytesAbove(id, 0) > segment_bytes_max;
  if (keeps_old && log_->FirstIndex(id) <= needless) log_->Release(id, needless);
  return true;
}

bool LogRetention::CrowdsDisk() const {
  constexpr uint64_t kBurstBytes = 16 << 20;
  if (log_ == nullptr || limits_ == nullptr || held_log_bytes_ != 0) return false;
  const uint64_t free_bytes = limits_->log_bytes_max.load(std::memory_order_relaxed);
  const uint64_t segment_bytes = log_->segment_bytes();
  return free_bytes < 2 * segment_bytes + kBurstBytes &&
         log_->segments() * segment_bytes > 2 * free_bytes;
}

// The transfer may use a newer checkpoint. The hold then keeps slightly more than needed.
void LogRetention::HoldLogFor(raft::NodeId follower, raft::Index index) {
  log_holds_.Begin(follower, index, state_.monotonic_ms());
}

// The address of each entry takes memory, so their number is bounded as well as their size.
std::optional<raft::Index> LogRetention::Held() const {
  constexpr uint64_t kReaderEntriesFactor = 4;
  std::optional<raft::Index> lowest = HeldForMembers();
  if (log_ == nullptr) return lowest;
  for (const LogReader& reader : ReadersOf(state_.keyspace())) {
    // The record is outdated until the replica has applied its log.
    const bool has_gap = reader.index < log_->FirstIndex(state_.id()) &&
                         state_.executed() == state_.core().last().index;
    if (has_gap && !reader.IsActive(state_.wall_ms())) continue;
    const raft::Index index = reader.index - 1;
    if (state_.core().last().index <= index + kReaderEntriesFactor * entries_max() &&
        MayHoldLog(index))
      lowest = std::min(lowest.value_or(index), index);
  }
  return lowest;
}

std::optional<raft::Index> LogRetention::HeldForMembers() const {
  const std::optional<raft::Index> lowest = log_holds_.lowest();
  // A follower learns of the other members only with the next entry. An idle partition must not pin
  // the shard's log for that.
  const bool is_idle =
      has_log() && everywhere_.last == state_.core().last().index && !state_.IsLeader();
  if (!everywhere_.is_held || is_idle) return lowest;
  return std::min(lowest.value_or(raft::kIndexMax), everywhere_.index);
}

raft::Index LogRetention::readable_after() const {
  const raft::Index window = state_.core().log().window_start();
  return !spool_.empty() && spool_.end() >= window ? std::min(spool_.start(), window) : window;
}

// A new member or term makes the core's figure fall to 0 for a while.
void LogRetention::FollowMembers() {
  const storage::Keyspace& keyspace = state_.keyspace();
  const bool is_large = keyspace.tally().record_bytes != 0 ||
                        (has_log() && SnapshotBytesOf(keyspace) > held_log_bytes_max_ / 32);
  if (!is_large || membership_.alone()) {
    everywhere_.is_held = false;
    return;
  }
  const raft::Index index = state_.core().replicated();
  if (index > everywhere_.index)
    everywhere_ = {index, state_.core().last().index, state_.monotonic_ms(), /*is_held=*/true};
}

// Returns the index above which held entries are only in memory.
std::optional<raft::Index> LogRetention::Spool() {
  std::optional<raft::Index> held = Held();
  const raft::Core& core = state_.core();
  // A follower may still read from the spool after its hold has ended.
  for (const raft::Progress& follower : core.followers()) {
    if (!spool_.empty() && core.IsActive(follower.id) && follower.match >= spool_.start())
      held = std::min(held.value_or(raft::kIndexMax), follower.match);
  }
  if (!held || spool_.is_damaged() || (!spool_.empty() && spool_.end() < core.log().window_start()))
    spool_.Clear();
  if (!held) return std::nullopt;
  spool_.Release(*held);
  if (!spool_.empty()) state_.replica().TrimWindow(spool_.end());
  // Followers that keep up are a few milliseconds behind, which is not worth a write.
  constexpr uint64_t kAbsentMs = 200;
  const bool is_far = !spool_.empty() || !log_holds_.empty() ||
                      state_.monotonic_ms() > everywhere_.since_ms + kAbsentMs;
  const raft::Index after =
      spool_.empty() ? std::max(*held, core.log().window_start()) : spool_.end();
  constexpr size_t kUnspooledBytesMax = 8 << 20;
  if (is_far && may_spool_ &&
      core.log().window_bytes() > std::min(window_.share(), kUnspooledBytesMax))
    spool_.Extend(core.log(), after, std::min(core.commit(), state_.executed()),
                  [this] { status_.RequestFlush(); });
  return after;
}

// One entry may exceed the window's allowance. It must stay until the spool has it, like the next.
size_t LogRetention::SpoolingBytes() {
  if (!spool_.is_writing()) {
    spooling_ = {};
    return 0;
  }
  const raft::Core& core = state_.core();
  spooling_.seen = std::max(spooling_.seen, core.log().window_start());
  while (const raft::Entry* entry = core.log().Find(spooling_.seen + 1)) {
    spooling_.largest_bytes = std::max(spooling_.largest_bytes, entry->payload_bytes());
    ++spooling_.seen;
  }
  return 2 * spooling_.largest_bytes;
}

void LogRetention::TrimWindow() {
  raft::Replica& replica = state_.replica();
  FollowMembers();
  if (has_log()) return window_.Trim(replica, std::nullopt, state_.monotonic_ms());
  // A rebuild may read from the spool.
  const std::optional<raft::Index> held = replica.rebuilding() ? Held() : Spool();
  window_.Trim(replica, held, state_.monotonic_ms(), SpoolingBytes());
  // A hold that has lost an entry is useless, and its memory may let another transfer succeed.
  if (everywhere_.index < readable_after()) everywhere_.is_held = false;
  if (log_holds_.DropLost(replica.core(), readable_after())) {
    status_.Report(
        "keeps no more log for a follower that is far behind: wal-memory-size is used up" +
        (spool_.error() ? ", and " + spool_.error()->what : ""));
  }
}

void LogRetention::Tick(uint64_t monotonic_ms, raft::NodeId sending) {
  constexpr uint64_t kEveryMs = 1000;
  constexpr uint64_t kAbsenceMsMax = 900'000;
  if ((log_holds_.empty() && !everywhere_.is_held && spool_.empty() && held_log_bytes_ == 0) ||
      monotonic_ms - holds_watched_ms_ < kEveryMs)
    return;
  holds_watched_ms_ = monotonic_ms;
  if (!spool_.empty() || !may_spool_) may_spool_ = HasRoomFor(spool_.bytes());
  const bool had_holds = !log_holds_.empty();
  log_holds_.Update(state_.core(), sending, monotonic_ms);
  if (!log_holds_.empty() && !MayHoldLog(*log_holds_.lowest())) {
    status_.Report("keeps no more log for a follower that is far behind");
    log_holds_.Clear();
  }
  if (everywhere_.last == state_.core().last().index) everywhere_.since_ms = monotonic_ms;
  if (everywhere_.is_held && monotonic_ms > everywhere_.since_ms + kAbsenceMsMax)
    everywhere_.is_held = false;
  if (everywhere_.is_held) {
    const storage::Keyspace& keyspace = state_.keyspace();
    const bool is_snapshot_cheaper =
        has_log() && keyspace.tally().record_bytes == 0 &&
        log_->bytes_since(state_.id()) > 2 * SnapshotBytesOf(keyspace) &&
        log_->SegmentBytesAbove(state_.id(), everywhere_.index) > 2 * SnapshotBytesOf(keyspace);
    everywhere_.is_held = !is_snapshot_cheaper && MayHoldLog(everywhere_.index);
  }
  if (log_holds_.empty() && (had_holds || held_log_bytes_ != 0)) ReleaseLog();
}

// Whole segments count, because one retained entry keeps its segment and all later ones on disk.
bool LogRetention::MayHoldLog(raft::Index index) const {
  return !has_log() || HasRoomFor(log_->SegmentBytesAbove(state_.id(), index));
}

bool LogRetention::HasRoomFor(uint64_t bytes) const {
  const uint64_t bytes_max =
      std::max(held_log_bytes_max_, 2 * state_.keyspace().tally().cold_bytes);
  return bytes <= bytes_max && !status_.owner().DiskIsShort();
}

}  // namespace server
