#include "tools/copier/follower.h"

#include <algorithm>
#include <utility>

namespace copier {

Status RefuseTarget(const Sides& sides, const Address& master) {
  const Result<Info> ours = sides.source.AskInfo(master, "default");
  if (!ours) return std::unexpected(ours.error());
  for (const Info& theirs : sides.keyspace.AskMasters()) {
    if (Field(*ours, "role") == "slave" &&
        Field(*ours, "master_replid") == PositionIn(theirs).replication_id) {
      sides.report.Stop("the old server is a replica of the new one, so their data is the same");
    }
    const char* identity =
        Field(*ours, "role") == Field(theirs, "role") ? "run_id" : "master_replid";
    if (ours->contains(identity) && Field(*ours, identity) == Field(theirs, identity)) {
      sides.report.Stop("the old server and the new one are the same");
    }
  }
  return {};
}

Follower::Follower(const Sides& sides, const SlotSet& slots, const Address& master, bool has_copies)
    : sides_(sides),
      slots_(slots),
      has_copies_(has_copies),
      link_(std::make_unique<MasterLink>(sides.source.url(), master)),
      applier_(std::make_unique<Applier>(sides, slots)) {}

void Follower::Observe(const Position& position) {
  constexpr size_t kSamplesMax = 10'000;
  if (samples_.size() == kSamplesMax) samples_.pop_front();
  samples_.push_back({SteadyMs(), position});
}

bool Follower::Follows(const Position& position) const {
  return transfer_ && replication_id_ == position.replication_id;
}

bool Follower::HasReached(const Position& goal) {
  return Follows(goal) && offset() >= std::max(goal.offset, applier_->repairs().horizon());
}

int64_t Follower::lag_bytes() const {
  return samples_.empty() ? 0 : std::max<int64_t>(samples_.back().position.offset - offset(), 0);
}

std::optional<int64_t> Follower::lag_ms() const {
  return current_ms_ ? std::optional(SteadyMs() - *current_ms_) : std::nullopt;
}

bool Follower::Step(const Position* goal) {
  const MasterLink::State link = link_->state();
  if (!link.transfer) return false;
  if (link.accepted != accepted_) {
    // The master may follow the new server by now. If it is unavailable, the survey reports that.
    if (!RefuseTarget(sides_, link.address) || sides_.report.stopped()) return false;
    accepted_ = link.accepted;
    replication_id_ = link.replication_id;
    // A promoted replica may lack writes that values read from its predecessor contain.
    applier_->repairs().DoubtAllAhead();
  }
  if (link.transfer != transfer_) {
    Load(link);
    return true;
  }
  const size_t size = StepBytes(goal);
  const storage::Result<std::string> bytes = transfer_->spool.Read(size);
  if (!sides_.report.Check(bytes)) return false;
  // The bytes may already be a successor's.
  if (link_->state().accepted != accepted_) applier_->repairs().DoubtAllAhead();
  Apply(*bytes);
  if (!applier_->diverged().empty()) {
    StartOver();
    return true;
  }
  const bool is_idle = goal == nullptr && bytes->size() < size;
  if (is_idle && !applier_->repairs().has_values_ahead() && SteadyMs() > next_repair_ms_) Repair();
  return !bytes->empty();
}

size_t Follower::StepBytes(const Position* goal) {
  constexpr int64_t kStepBytes = 256 << 10;
  if (goal == nullptr || !Follows(*goal)) return kStepBytes;
  if (HasReached(*goal)) return 0;
  // A replica's offset may lie within a transaction, which is then read to its end.
  const int64_t left = std::max(goal->offset, applier_->repairs().horizon()) - stream_.received();
  return static_cast<size_t>(std::clamp<int64_t>(left, 1, kStepBytes));
}

void Follower::Load(const MasterLink::State& link) {
  applier_ = std::make_unique<Applier>(sides_, slots_);
  if (std::exchange(has_copies_, true)) {
    Warn("full resynchronisation: the keys of " + link.address.ToString() +
         " are deleted and copied again");
    applier_->Flush();
  }
  current_ms_.reset();
  transfer_ = link.transfer;
  stream_ = CommandStream(
      transfer_->start,
      applier_->Load(*transfer_->snapshot, "the snapshot of " + link.address.ToString()));
  transfer_->snapshot.reset();
}

void Follower::Apply(std::string_view bytes) {
  std::vector<Command> commands;
  if (!bytes.empty() && !stream_.Feed(bytes, UnixMs(), commands)) {
    return sides_.report.Stop("the stream of " + master().ToString() + ", offset " +
                              std::to_string(stream_.parsed()) +
                              ": a command is malformed. Use --scan");
  }
  applier_->Apply(std::move(commands), master(), lag_ms().value_or(INT64_MAX) > kInStepLagMs);
  if (!applier_->diverged().empty() || sides_.report.stopped()) return;
  transfer_->applied = offset();
  applier_->repairs().OnReached(offset());
  for (; !samples_.empty(); samples_.pop_front()) {
    if (!Follows(samples_.front().position)) continue;
    if (samples_.front().position.offset > offset()) break;
    current_ms_ = samples_.front().taken_ms;
  }
}

void Follower::Repair() {
  constexpr int64_t kRest =
      3;  // Repairs rest for this multiple of their time, to spare the master.
  if (!transfer_ || applier_->repairs().doubtful() == 0) return;
  const int64_t began_ms = SteadyMs();
  applier_->Repair(master(), replication_id_);
  next_repair_ms_ = SteadyMs() + (SteadyMs() - began_ms) * kRest;
}

void Follower::StartOver() {
  if (sides_.report.stopped()) return;
  Warn(applier_->diverged() + ": asking " + master().ToString() + " for a new snapshot");
  link_ = std::make_unique<MasterLink>(sides_.source.url(), master());
  accepted_ = 0;
  transfer_.reset();
  current_ms_.reset();
}

}  // namespace copier
