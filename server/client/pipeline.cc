#include "server/client/pipeline.h"

#include <algorithm>
#include <utility>

#include "server/call/ticks.h"
#include "server/client/user_checks.h"
#include "server/partition/execution/request_copies.h"

namespace server {
namespace {

// The commands of a batch ask for no memory, so it is shorter in a crowd.
constexpr size_t kBatchMin = 8;
constexpr size_t kBatchMax = 64;
constexpr size_t kSmallCommandBytes = 512;  // In a batch, and then in a run.

// True if the command often holds the session. It ends its batch, whose rest would need a copy.
bool MayHold(const Command* command) {
  if (command == nullptr) return false;
  if ((command->flags & (kBlocking | kReadsIfFresh)) == kBlocking) return true;
  if (!command->subcommands.empty()) return true;
  return MayAskAllShards(*command);
}

}  // namespace

bool Pipeline::RunBatch(uint64_t& now_ns) {
  constexpr uint64_t kTimeAgeNsMax = 1'000'000;
  if (now_ns > context_.state.monotonic_ns + kTimeAgeNsMax) context_.owner.RefreshTime();
  if (skips_ || upload_) [[unlikely]]
    return skips_ ? Skip() : ContinueUpload();
  if (batch_.empty()) batch_.swap(context_.spare_batch);
  const bool resumes = has_postponed();
  bool more = true;
  if (resumes) {
    ReadPostponed();
  } else {
    more = ReadBatch();
    if (has_large_input_ && size_ > 0) [[unlikely]]
      memory_.BeforeRun(batch_[0].command != nullptr && IsScript(*batch_[0].command));
  }
  if (size_ > 1) Prefetch();
  if (context_.state.partitions() > 1) dispatcher_.keys().set_spread(FindSpread());
  const size_t done = DispatchBatch();
  session_.info.commands += static_cast<int64_t>(done);
  Count(std::span(batch_).first(done), now_ns);

  if (resumes) {
    postponed_.resize(postponed_.size() - done);
    if (done != 0) replies_.retry().End();
  } else if (!status_.ended()) {
    for (size_t i = size_; i-- > done;)
      postponed_.emplace_back(batch_[i].parsed.args.begin(), batch_[i].parsed.args.end());
  }
  if (size_ >= kBatchMin && size_ == size_max_) context_.owner.OnProgress();
  if (has_postponed()) return true;
  if (has_large_input_ || parser_.has_partial()) [[unlikely]]
    more = ContinueLargeInput(more);
  return more || status_.held();
}

void Pipeline::KeepForLater(std::string_view bytes) {
  if (later_.empty() || later_.back().size() >= RequestMemory::kUnaskedBytes) later_.emplace_back();
  later_.back() += bytes;
  later_bytes_ += bytes.size();
  has_large_input_ = true;
}

// `more` says whether the parser may have further commands. So does the result.
bool Pipeline::ContinueLargeInput(bool more) {
  if (size_ > 0 && memory_.reading()) {
    memory_.KeepUntil(replies_.queue().marks_added());
    batch_.front() = {};  // It may have had millions of arguments.
  }
  if (more || status_.ended() || !protocol_error().empty()) return more;
  const bool had_upload = upload_ != nullptr;
  const bool feeds = MayReadOn() && FeedLater();
  has_large_input_ = memory_.reading() || !later_.empty();
  return feeds || (upload_ && !had_upload);
}

bool Pipeline::FeedLater() {
  if (later_.empty()) return false;
  parser_.Feed(later_.front());
  parser_.KeepUnread();
  later_bytes_ -= later_.front().size();
  later_.pop_front();
  return true;
}

// Holds the session if it returns false.
bool Pipeline::MayReadOn() {
  // The parser's limits keep the requests of unauthenticated clients small.
  if (!skips_ && !IsTrusted(context_.state, session_)) return true;
  const base::Grant grant = skips_ ? base::Grant::kNever : CoverPartial();
  skips_ = grant == base::Grant::kNever;
  if (skips_) parser_.DropPartial();
  if (grant != base::Grant::kLater) return true;
  status_.HoldForPoll(Hold::kRequestMemory);
  return false;
}

base::Grant Pipeline::CoverPartial() {
  const resp::Parser::Partial request = parser_.partial();
  if (!memory_.MustCover(request, context_.owner.share_bytes()) ||
      (upload_ && upload_->reads_string()))
    return base::Grant::kYes;
  if (upload_ || memory_.Covers(request) || !Upload::IsNeeded(context_, session_, parser_))
    return memory_.Cover(request);
  memory_.Abandon();
  upload_ = std::make_unique<Upload>(context_, session_, status_, replies_, dispatcher_, parser_);
  return base::Grant::kYes;
}

bool Pipeline::Skip() {
  size_ = 0;
  resp::Parser::Command ignored;
  if (parser_.Next(ignored) != resp::Parser::Outcome::kCommand)
    return ContinueLargeInput(/*more=*/false);
  skips_ = false;
  if (!upload_ || !upload_->is_answered()) dispatcher_.Reject(nullptr, kNoMemoryForRequestError);
  upload_.reset();
  return true;
}

bool Pipeline::ContinueUpload() {
  size_ = 0;
  if (!upload_->is_answered()) {
    return upload_->Continue(later_bytes_, [this] { return FeedLater(); }) ||
           ContinueLargeInput(/*more=*/false) || status_.held();
  }
  ++session_.info.commands;
  memory_.Abandon();  // It has covered the arguments behind the string.
  skips_ = !upload_->has_arrived();
  if (skips_) {
    parser_.DropPartial();
  } else {
    upload_.reset();
  }
  return true;
}

void Pipeline::DropInput() {
  parser_.DropInput();
  later_.clear();
  later_bytes_ = 0;
  memory_.Abandon();
}

void Pipeline::Suspend() {
  parser_.KeepUnread();
  parser_.Release();
  // A session that runs during another one's long script has made a batch of its own.
  if (!batch_.empty()) context_.spare_batch = std::exchange(batch_, {});
}

// The node composes the commands of an HTTP client, so these may be internal.
inline const Command* Pipeline::Find(std::string_view name) const {
  const CommandNames& names = context_.state.command_names;
  return session_.origin.http ? names.FindWithInternal(name) : names.Find(name);
}

inline bool Pipeline::ReadBatch() {
  // Any command may authenticate the client, which changes the limits for the next one.
  const bool trusted = IsTrusted(context_.state, session_);
  parser_.set_authenticated(trusted);
  parser_.set_bulk_bytes_max(context_.state.settings->proto_max_bulk_len);
  size_max_ = trusted
                  ? std::clamp(flow_.ForwardedBytesMax() / kSmallCommandBytes, kBatchMin, kBatchMax)
                  : 1;
  for (size_ = 0; size_ < size_max_;) {
    if (size_ == batch_.size()) batch_.emplace_back();
    PreparedCommand& prepared = batch_[size_];
    if (parser_.Next(prepared.parsed) != resp::Parser::Outcome::kCommand) return false;
    // Most pipelines repeat one command.
    const std::string_view name = prepared.parsed.args[0];
    const bool repeats = size_ > 0 && name == batch_[size_ - 1].parsed.args[0];
    prepared.command = repeats ? batch_[size_ - 1].command : Find(name);
    Prepare(prepared);
    ++size_;
    if (MayHold(prepared.command)) break;
  }
  return true;
}

void Pipeline::ReadPostponed() {
  PreparedCommand& prepared = batch_.empty() ? batch_.emplace_back() : batch_.front();
  prepared.parsed.args.assign(postponed_.back().begin(), postponed_.back().end());
  prepared.parsed.raw = {};
  prepared.command = Find(prepared.parsed.args[0]);
  Prepare(prepared);
  size_ = 1;
}

// Locates the first key and prefetches its bucket, which then loads while other commands are
// parsed.
inline void Pipeline::Prepare(PreparedCommand& prepared) {
  const ShardState& state = context_.state;
  const Args args = prepared.parsed.args;
  const Command* command = prepared.command;
  prepared.first = {};
  prepared.host = nullptr;
  if (command == nullptr || command->keys.first != 1 || command->handler == nullptr ||
      args.size() < 2)
    return;

  if (state.clustered()) {
    // A client that never gets MOVED needs no slot to find the only partition.
    const bool has_all = ScopeOf(state, session_) == KeyScope::kAll;
    const uint16_t slot = has_all ? uint16_t{0} : state.partition_map.SlotOf(args[1]);
    prepared.first = {state.partition_map.PartitionOf(slot), slot, /*has_keys=*/true};
  }
  prepared.host = context_.hosts.Find(prepared.first.partition);
  // A follower's copy of the key is rarely read.
  if (prepared.host != nullptr && !prepared.host->partition().serving() &&
      !session_.modes.readonly && !state.settings->cluster_follower_reads)
    prepared.host = nullptr;
  if (prepared.host == nullptr) return;
  storage::Keyspace& keyspace = prepared.host->keyspace();
  prepared.first_key = keyspace.Hash(args[1]);
  keyspace.database(session_.database).Prefetch(prepared.first_key.hash);
}

void Pipeline::Prefetch() {
  for (const PreparedCommand& prepared : std::span(batch_).first(size_)) {
    if (prepared.host == nullptr) continue;
    Partition& partition = prepared.host->partition();
    partition.PrefetchItem(partition.keyspace().database(session_.database),
                           prepared.first_key.hash);
  }
}

Spread Pipeline::FindSpread() const {
  const Destination* first = nullptr;
  Spread spread;
  for (const PreparedCommand& prepared : std::span(batch_).first(size_)) {
    if (!prepared.first.has_keys) continue;
    if (first == nullptr) first = &prepared.first;
    spread.several_partitions |= prepared.first.partition != first->partition;
    spread.elsewhere |= prepared.host == nullptr;
  }
  return spread;
}

// Returns how many commands are done. It stops if one has to wait, if the session ends, or if the
// batch has run for long.
inline size_t Pipeline::DispatchBatch() {
  const CommandTimer& timer = context_.stats.timer();
  const bool timed = size_ > 1;
  const uint64_t began = timed ? ReadTicks() : 0;
  uint64_t since = began;
  for (size_t i = 0; i < size_; ++i) {
    if (status_.ended() || status_.held() || (i > 0 && flow_.EndsBatch())) return i;
    PreparedCommand& prepared = batch_[i];
    prepared.outcome = dispatcher_.Dispatch(prepared);
    if (prepared.outcome == DispatchOutcome::kPostponed) return i;
    if (!timed || !timer.Times(prepared.command, prepared.parsed.raw.size())) continue;
    const uint64_t now = ReadTicks();
    if (const uint64_t ns = timer.SlowNsOf(now - since); ns != 0) [[unlikely]]
      NoteTime(prepared, ns);
    if (now - began > CommandTimer::kLongTicks) {
      context_.owner.RefreshTime();
      return i + 1;
    }
    since = now;
  }
  return size_;
}

// Reads the clock once for the batch; see CommandTimes.
inline void Pipeline::Count(std::span<const PreparedCommand> done, uint64_t& now_ns) {
  if (done.empty()) return;
  const uint64_t began_ns = std::exchange(now_ns, context_.owner.ReadNs());
  session_.info.busy_ns += now_ns - began_ns;
  const uint64_t each_ns = (now_ns - began_ns) / done.size();
  if (size_ == 1) NoteTime(done.front(), each_ns);
  while (!done.empty()) {
    const PreparedCommand& first = done.front();
    size_t alike = 1;
    while (alike < done.size() && done[alike].command == first.command &&
           done[alike].outcome == first.outcome)
      ++alike;
    done = done.subspan(alike);
    if (first.command == nullptr || first.outcome == DispatchOutcome::kQueued) continue;
    CommandStat& stat = context_.stats.Of(*first.command);
    if (first.outcome == DispatchOutcome::kRejected) {
      stat.rejected += alike;
    } else {
      stat.times.Add(each_ns, alike);
    }
  }
}

void Pipeline::NoteTime(const PreparedCommand& prepared, uint64_t ns) {
  if (!context_.stats.timer().IsSlow(ns) || prepared.outcome != DispatchOutcome::kRan) return;
  const Command& command = *prepared.command;
  if (command.verb() == Verb::kQuery) return;  // See SessionCommands::TimeQuery.
  context_.stats.OnSlowCommand(command, LoggedArgs(command, prepared.parsed.args), ns, &session_);
}

}  // namespace server
