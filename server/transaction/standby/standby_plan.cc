// See MakeStandbyPlan, and docs/internals/standby.md.
#include <algorithm>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/field_codec.h"
#include "base/random.h"
#include "server/call/errors.h"
#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/partition/execution/standby_record.h"
#include "server/transaction/standby/step_parts.h"
#include "server/transaction/workspace/workspace.h"

namespace server {
namespace {

// Returns the record that follows `now`, or nullopt if the step changes nothing.
std::expected<std::optional<StandbyRecord>, std::string> NextRecord(const StandbyStep& step,
                                                                    const StandbyFacts& now) {
  const StandbyRecord& record = now.record;
  switch (step.kind) {
    case StandbyStep::Kind::kRead:
      return std::nullopt;
    case StandbyStep::Kind::kApply:
      if (!IsStandby(record.state) || record.serial != step.after) return std::nullopt;
      return step.record;
    case StandbyStep::Kind::kDemote:
      if (IsStandby(record.state)) return std::nullopt;
      if (!now.obstacle.empty()) return std::unexpected(now.obstacle);
      return StandbyRecord{StandbyState::kHeld, step.record.serial};
    case StandbyStep::Kind::kPromote:
      if (!IsStandby(record.state)) return std::nullopt;
      if (record.state == StandbyState::kLoading)
        return std::unexpected("ERR This standby has only a part of its source's keys");
      return StandbyRecord{StandbyState::kPromoted, step.record.serial, record.until,
                           record.position};
  }
  std::unreachable();
}

class StandbyPlan final : public Plan {
 public:
  StandbyPlan(StandbyStep step, const CoordinatorEnvironment& env)
      : step_(std::move(step)), env_(env) {}

  bool is_unbounded() const override { return true; }
  bool replays() const override { return true; }

  ByPartition<LockRequest> Begin() override {
    workspace_.reset();
    serials_.clear();
    part_index_ = result_bytes_ = 0;
    error_.clear();
    auto divided = DivideStep(step_.effects, env_.map, replayed_max_);
    if (!divided) error_ = divided.error();
    divided_ = std::move(divided).value_or({});
    ByPartition<LockRequest> locks;
    for (const uint32_t partition : PartitionsWithSlots(env_.map)) {
      locks[partition] = {.claim = ClaimIn(partition),
                          .probes = {{0, {std::string(commands::kStandbyFacts.name)}}}};
    }
    return locks;
  }

  Next OnLocked(ByPartition<StepReply> granted) override {
    if (serials_.empty()) return OnFacts(granted);
    if (!workspace_) return BeginPart();
    Next next = workspace_->OnLocked(std::move(granted));
    if (next.error == kEffectFailedError) {
      error_ = kEffectFailedError;
      return {.work = WorkFor(Damaged(before_))};
    }
    // Each part's workspace would count from 1.
    for (LockRequest& lock : next.locks | std::views::values) {
      if (lock.staged) lock.staged->number = ++pieces_;
    }
    return next.error.empty() && next.locks.empty() ? EndPart(std::move(next.work)) : next;
  }

  // The values of a few short effects may exceed a workspace.
  bool Shrink() override {
    constexpr size_t kDivisor = 8;
    constexpr size_t kLargeResultBytes = 1 << 20;
    if (part_index_ != 0 && divided_.parts.size() != 1) return false;    // Some work has run.
    if (!workspace_ && result_bytes_ < kLargeResultBytes) return false;  // The node is just full.
    size_t longest = 0;
    for (const StepPart& part : divided_.parts)
      longest = std::max(longest, part.replayed.steps.size());
    if (longest <= 1) return false;
    replayed_max_ = std::max<size_t>(longest / kDivisor, 1);
    return true;
  }

  void OnAborted() override {
    if (workspace_) workspace_->OnAborted();
  }
  bool needs_replies() const override { return true; }

  std::string Reply(ByPartition<std::vector<std::string>> replies) override {
    if (!error_.empty()) return commands::ErrorReply(error_);
    StandbyReply whole;
    std::vector<StandbyRecord> records;
    for (const auto& [partition, each] : replies) {
      const std::string_view bytes = each.front();
      if (!bytes.starts_with('+')) return each.front();
      std::optional<StandbyReply> reply = base::DecodeFields<StandbyReply>(bytes.substr(1));
      if (!reply) return commands::ErrorReply(kUnknownCallError);
      records.push_back(std::move(reply->record));
      whole.stamp = std::max(whole.stamp, reply->stamp);
      whole.indexes.resize(partition);
      whole.indexes.append_range(reply->indexes);
    }
    whole.record = CombinedRecord(records);
    std::string out;
    resp::Writer writer(out, 2);
    writer.NeverOverflow();
    writer.Bulk(base::EncodeFields(whole));
    return out;
  }

 private:
  // Naming the keys lets reads of the others go on. That is not worth it where there are no reads,
  // or where the one partition needs no second round.
  Claim ClaimIn(uint32_t partition) {
    Claim claim{.keys = {std::string(kStandbyKey)}};
    if (step_.kind == StandbyStep::Kind::kRead) return claim;
    claim.all = step_.kind != StandbyStep::Kind::kApply || IsIncomplete(step_.record.state) ||
                step_.empties || env_.map.partitions() == 1 || divided_.uses_all_keys ||
                divided_.parts.size() != 1;
    if (claim.all) return claim;
    std::vector<std::string_view> args;
    for (const StoredCommand& effect : divided_.parts.front().direct[partition]) {
      args.assign(effect.args.begin(), effect.args.end());
      (void)ForEachKey(*CommandOf(args), args,
                       [&](std::string_view key) { claim.keys.emplace_back(key); });
    }
    return claim;
  }

  Next OnFacts(const ByPartition<StepReply>& granted) {
    if (!error_.empty()) return {.error = error_};
    StandbyFacts whole;
    std::vector<StandbyRecord> records;
    for (const auto& [partition, reply] : granted) {
      std::optional<StandbyFacts> facts;
      if (reply.replies.size() == 1) facts = base::DecodeFields<StandbyFacts>(reply.replies[0]);
      if (!facts) return {.error = kUnknownCallError};
      if (whole.obstacle.empty()) whole.obstacle = std::move(facts->obstacle);
      serials_[partition] = facts->record.serial;
      records.push_back(std::move(facts->record));
    }
    whole.record = before_ = CombinedRecord(records);
    const auto next = NextRecord(step_, whole);
    if (!next) return {.error = error_ = next.error()};
    // A partition that differs must not go on as if nothing had happened.
    if (!*next && before_.serial != records[0].serial) return {.work = WorkFor(before_)};
    if (!*next || step_.kind != StandbyStep::Kind::kApply) return {.work = WorkFor(*next)};
    // Work that changes nothing pins the locks, before any that does.
    if (divided_.parts.size() != 1) return AtOnce(WorkFor(std::nullopt));
    if (!IsIncomplete(before_.state) || IsIncomplete(step_.record.state)) return BeginPart();
    // All partitions begin to serve at once.
    Next all_keys;
    for (const uint32_t partition : serials_ | std::views::keys)
      all_keys.locks[partition].claim.all = true;
    return all_keys;
  }

  static Next AtOnce(ByPartition<Work> work) {
    Next next{.work = std::move(work)};
    for (const uint32_t partition : next.work | std::views::keys) next.locks[partition];
    return next;
  }

  Next BeginPart() {
    PartitionCall& replayed = divided_.parts[part_index_].replayed;
    if (replayed.steps.empty()) return EndPart({});
    sequence_ = {.calls = {&replayed}, .replays = true};
    workspace_ = MakeWorkspacePlan(sequence_, env_, /*seed=*/0);
    return {.locks = workspace_->Begin()};
  }

  // All parts but the last run at once, so that the next workspace finds their results. If the
  // transaction then ends early, the records say that the standby is damaged.
  Next EndPart(ByPartition<Work> results) {
    workspace_.reset();
    StepPart& part = divided_.parts[part_index_];
    const bool empties = step_.empties && part_index_ == 0;
    const bool is_last = ++part_index_ == divided_.parts.size();
    StandbyRecord record = is_last ? step_.record : Damaged(step_.record);
    if (!is_last) record.serial = base::MixBits(record.serial + part_index_);
    ByPartition<Work> shares = WorkFor(record, empties);
    std::ranges::fill(serials_ | std::views::values, record.serial);
    for (auto& [partition, work] : shares) {
      result_bytes_ += results[partition].bytes();
      work.effects = std::move(results[partition].effects);
      work.effects.append_range(part.direct[partition] | std::views::as_rvalue);
    }
    return is_last ? Next{.work = std::move(shares)} : AtOnce(std::move(shares));
  }

  // Even a read logs an entry in each partition, so that no deposed leader can answer it.
  ByPartition<Work> WorkFor(const std::optional<StandbyRecord>& record,
                            bool empties = false) const {
    ByPartition<Work> work;
    for (const auto& [partition, serial] : serials_) {
      const StandbyWork own{record.has_value(), serial, empties, record.value_or({})};
      work[partition].commands = {
          {0, {std::string(commands::kStandbyWork.name), base::EncodeFields(own)}}};
    }
    return work;
  }

  const StandbyStep step_;
  const CoordinatorEnvironment& env_;
  uint64_t pieces_ = 0;
  size_t replayed_max_ = SIZE_MAX;
  // The current attempt.
  StepParts divided_;
  ByPartition<uint64_t> serials_;  // Once they are locked.
  StandbyRecord before_;
  size_t part_index_ = 0;
  size_t result_bytes_ = 0;  // Of its workspaces.
  CallSequence sequence_;
  std::unique_ptr<Plan> workspace_;  // For that part.
  std::string error_;
};

}  // namespace

std::unique_ptr<Plan> MakeStandbyPlan(const PartitionCall& call,
                                      const CoordinatorEnvironment& env) {
  if (call.transaction || call.steps[0].command != &commands::kStandbyStep) return nullptr;
  return std::make_unique<StandbyPlan>(
      base::DecodeFields<StandbyStep>(call.steps[0].args[1]).value(), env);
}

}  // namespace server
