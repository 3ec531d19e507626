#include "server/transfer/changes/standby_relay.h"

#include <algorithm>

#include "base/field_codec.h"
#include "server/transfer/changes/base_effects.h"
#include "server/transfer/changes/moment.h"

namespace server {

LinkResult<StandbyRelay::Outcome> StandbyRelay::Step() {
  is_following_ = false;
  LinkResult<Outcome> outcome = view_ ? Follow() : Resume();
  if (!outcome || !feed_) view_.reset();
  return outcome;
}

LinkResult<StandbyRelay::Outcome> StandbyRelay::Resume() {
  feed_.reset();
  LinkResult<StandbyView> view = ReadStandby(standby_);
  if (!view) return std::unexpected(view.error());
  view_ = std::move(*view);
  const StandbyState state = view_->record.state;
  if (!IsStandby(state)) return Outcome::kWritable;
  if (state == StandbyState::kHeld) return FailLink("a switchover or rejoin has not finished");
  if (IsIncomplete(state) || !view_->position.is_attached()) return TakeBase();
  feed_.emplace(view_->position);
  resumed_at_ = view_->position.progress.until;
  return Follow();
}

LinkResult<StandbyRelay::Outcome> StandbyRelay::Follow() {
  const LinkResult<FeedRead> read = ReadInto(*feed_, source_);
  if (!read) return std::unexpected(read.error());
  while (true) {
    const auto effects = feed_->Next();
    if (!effects) return OnGap(effects.error());
    if (!*effects) break;
    const StandbyPosition& position = feed_->position();
    const base::Stamp until = std::max(view_->record.until, position.progress.until);
    const LinkResult<void> applied =
        Apply({.record = {StandbyState::kFollowing, 0, until, base::EncodeFields(position)},
               .effects = **effects});
    if (!applied) return std::unexpected(applied.error());
    view_->position = position;
  }
  if (!read->gap.empty()) return OnGap(read->gap);
  is_following_ = true;
  if (feed_->is_behind()) return Outcome::kBehind;
  if (view_->position.progress.until > resumed_at_) base_pause_ms_ = 0;
  return Outcome::kCurrent;
}

// The source may have lost only entries that were read but not applied. So a gap counts only if it
// is right at the standby's position.
LinkResult<StandbyRelay::Outcome> StandbyRelay::OnGap(const std::string& why) {
  feed_.reset();
  if (view_->position.progress.until != resumed_at_) return Outcome::kBehind;
  if (view_->record.state != StandbyState::kGap) {
    if (const LinkResult<void> marked = Mark(StandbyState::kGap); !marked)
      return std::unexpected(marked.error());
    events_.log("The source's changes have a gap, because " + why + ".");
  }
  return TakeBase();
}

// The standby may be the last copy of what the source has lost.
LinkResult<void> StandbyRelay::RefuseOtherData() {
  StandbyPosition& position = view_->position;
  if (!position.is_attached()) return {};
  if (!position.was_disowned) {
    const LinkResult<bool> continues = Continues(source_, position);
    if (!continues) return std::unexpected(continues.error());
    if (*continues) return {};
    position.was_disowned = true;
    if (LinkResult<void> marked = Mark(view_->record.state); !marked) return marked;
  }
  return FailLink(
      "the source may lack data that the standby has, so the standby keeps its keys. Run "
      "loomcache-admin promote to use them, or loomcache-admin rejoin to replace them");
}

LinkResult<StandbyRelay::Outcome> StandbyRelay::TakeBase() {
  constexpr uint64_t kPauseMsMax = 300'000;  // Bases that keep failing must not burden the source.
  LinkResult<void> status = RefuseOtherData();
  if (status && !source_.Pause(base_pause_ms_)) return Outcome::kBehind;
  // Another relay's base will not be loaded now. The attachment is about to replace its reader.
  if (status) status = Mark(view_->record.state);
  if (!status) return std::unexpected(status.error());
  StandbyPosition position{OtherReaderName(view_->position.reader)};
  const LinkResult<ReadProgress> start = AttachReader(source_, position.reader);
  if (!start) return std::unexpected(start.error());
  position.progress = *start;
  const bool is_damaged = view_->record.state == StandbyState::kDamaged;
  events_.log(std::string("Fetching a full copy of the source") +
              (is_damaged ? ", because the standby is damaged." : "."));
  base_pause_ms_ = std::clamp<uint64_t>(2 * base_pause_ms_, 1000, kPauseMsMax);
  const auto file = source_.FetchBase();
  if (!file) return std::unexpected(file.error());
  const std::expected<BaseMark, std::string> mark = ReadBaseMark(**file);
  if (!mark) return FailLink("the full copy is of no use: " + mark.error());
  position.base = *mark;
  status = RefuseOtherData();
  if (status) status = Load(**file, position);
  if (!status) return std::unexpected(status.error());
  events_.log("The standby has the full copy, and follows the source.");
  // The source drops the reader by itself after a day.
  (void)source_.Call({"CHANGES", "FORGET", OtherReaderName(position.reader)});
  return Outcome::kBehind;
}

// It needs the source no more, so the loss of the source does not leave the standby incomplete.
LinkResult<void> StandbyRelay::Load(const storage::File& file, const StandbyPosition& position) {
  events_.before_load();
  const std::string name = base::EncodeFields(StandbyPosition{view_->position.reader});
  const StandbyRecord loading{.state = StandbyState::kLoading, .position = name};
  LinkResult<void> status = Apply({.record = loading, .empties = true});
  if (!status) return status;
  const ChangeStatus read =
      ForEachBatchOfBase(file, kStandbyStepBytes, [&](std::string_view effects) -> ChangeStatus {
        status = Apply({.record = loading, .effects = effects});
        if (!status) return std::unexpected(status.error().what);
        return {};
      });
  if (!status) return status;
  if (!read) return FailLink("the full copy is damaged: " + read.error());
  const base::Stamp until = std::max(position.progress.until, position.base.all_until);
  return Apply({.record = {StandbyState::kFollowing, 0, until, base::EncodeFields(position)}});
}

LinkResult<void> StandbyRelay::Mark(StandbyState state) {
  return Apply({.record = {state, 0, view_->record.until, base::EncodeFields(view_->position)}});
}

// It repeats the step for as long as the standby is in trouble, because a base is too costly to
// fetch again. A step that the standby can never take ends with an operator's rejoin.
LinkResult<void> StandbyRelay::Apply(StandbyStep step) {
  constexpr uint64_t kRepeatMs = 500;
  step.after = view_->record.serial;
  LinkResult<bool> applied = ApplyStandbyStep(standby_, step);
  for (std::string trouble; !applied;) {
    if (applied.error().is_final) return std::unexpected(applied.error());
    if (std::exchange(trouble, applied.error().what) != applied.error().what)
      events_.log("Trying again: " + trouble);
    if (!standby_.Pause(kRepeatMs)) return std::unexpected(applied.error());
    const LinkResult<StandbyView> now = ReadStandby(standby_);
    const bool has_changed = now && now->record.serial != step.after;
    applied =
        has_changed ? now->record.serial == step.record.serial : ApplyStandbyStep(standby_, step);
  }
  if (!*applied) return FailLink("the standby's position has changed");
  view_->record = std::move(step.record);
  return {};
}

}  // namespace server
