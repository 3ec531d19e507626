#include "server/transfer/changes/standby_roles.h"

#include <optional>
#include <string>

#include "base/field_codec.h"

namespace server {
namespace {

constexpr uint64_t kRolePollMs = 10;
constexpr uint64_t kRoleWaitMs = 30'000;

LinkResult<StandbyView> Demote(ClusterLink& cluster) {
  return cluster.Call({"STANDBY", "DEMOTE"}).and_then([&](auto&&) { return ReadStandby(cluster); });
}

LinkResult<void> ReplaceRecord(ClusterLink& cluster, const StandbyRecord& old, StandbyRecord next) {
  StandbyStep step{.record = std::move(next), .after = old.serial};
  const LinkResult<bool> applied = ApplyStandbyStep(cluster, step);
  if (!applied) return std::unexpected(applied.error());
  if (!*applied) return FailLink("another program has changed the cluster's role meanwhile");
  return {};
}

LinkResult<void> AwaitStamp(ClusterLink& standby, base::Stamp stamp) {
  const uint64_t deadline_ms = standby.ReadMonotonicMs() + kRoleWaitMs;
  do {
    const LinkResult<StandbyView> view = ReadStandby(standby);
    if (view && view->record.state == StandbyState::kFollowing && view->record.until >= stamp)
      return {};
    if (view && !IsStandby(view->record.state)) return FailLink("the standby has been promoted");
  } while (standby.ReadMonotonicMs() < deadline_ms && standby.Pause(kRolePollMs));
  return FailLink("the standby has not caught up: loomcache-admin follow must be running");
}

// Both have the same keys afterwards, and neither takes writes.
LinkResult<void> TurnSourceAround(ClusterLink& source, ClusterLink& standby) {
  const LinkResult<StandbyView> held = Demote(source);
  if (!held) return std::unexpected(held.error());
  if (held->record.state != StandbyState::kHeld) return FailLink("the source is a standby too");
  const std::string reader = NewReaderName(standby);
  const LinkResult<ReadProgress> start =
      AwaitStamp(standby, held->stamp).and_then([&] { return AttachReader(standby, reader); });
  if (!start) {
    // An operator may have promoted the standby meanwhile.
    if (const LinkResult<StandbyView> other = ReadStandby(standby);
        other && IsStandby(other->record.state))
      (void)ReplaceRecord(source, held->record, {StandbyState::kPromoted});
    return std::unexpected(start.error());
  }
  const std::string position = base::EncodeFields(StandbyPosition{reader, *start});
  return ReplaceRecord(source, held->record, {StandbyState::kFollowing, 0, start->until, position});
}

// Whether `view` is that of a standby of `other`.
LinkResult<bool> Follows(const StandbyView& view, ClusterLink& other) {
  if (view.record.state != StandbyState::kFollowing) return false;
  return Continues(other, view.position);
}

}  // namespace

LinkResult<void> AwaitNewBase(ClusterLink& cluster) {
  const LinkResult<StandbyView> view = Demote(cluster);
  if (!view) return std::unexpected(view.error());
  const StandbyState state =
      IsIncomplete(view->record.state) ? view->record.state : StandbyState::kGap;
  const std::string& reader = view->position.reader;
  const StandbyPosition position{reader.empty() ? NewReaderName(cluster) : reader};
  return ReplaceRecord(cluster, view->record,
                       {state, 0, view->record.until, base::EncodeFields(position)});
}

LinkResult<void> SwitchOver(ClusterLink& source, ClusterLink& standby,
                            base::FunctionRef<LinkResult<void>()> before_pause) {
  const LinkResult<StandbyView> follower = ReadStandby(standby);
  if (!follower) return std::unexpected(follower.error());
  const LinkResult<bool> follows = Follows(*follower, source);
  if (!follows) return std::unexpected(follows.error());
  if (!*follows) return FailLink("this is no standby that follows that source");
  const LinkResult<StandbyView> leader = ReadStandby(source);
  if (!leader) return std::unexpected(leader.error());
  const LinkResult<bool> has_turned = Follows(*leader, standby);
  if (!has_turned) return std::unexpected(has_turned.error());
  if (!*has_turned) {
    LinkResult<void> status = AwaitStamp(standby, leader->stamp);
    if (status) status = before_pause();
    if (status) status = TurnSourceAround(source, standby);
    if (!status) return status;
  }
  if (const auto promoted = standby.Call({"STANDBY", "PROMOTE"}); !promoted)
    return FailLink(promoted.error().what + (*has_turned ? ". Run this command again" : ""));
  // The old source drops the reader by itself after a day.
  (void)source.Call({"CHANGES", "FORGET", follower->position.reader});
  return {};
}

LinkResult<void> ForEachLaterWrite(ClusterLink& source, const StandbyPosition& position,
                                   EffectVisitor visit) {
  StandbyFeed feed(position);
  std::optional<base::Stamp> end;
  for (uint64_t advanced_ms = source.ReadMonotonicMs(); true;) {
    const LinkResult<FeedRead> read = ReadInto(feed, source);
    if (!read) return std::unexpected(read.error());
    if (!end) end = read->now;
    auto effects = feed.Next();
    for (; effects && *effects; effects = feed.Next()) {
      advanced_ms = source.ReadMonotonicMs();
      const ChangeStatus status =
          (*effects)->empty() ? ChangeStatus() : ForEachEffectIn(**effects, visit);
      if (!status) return FailLink(status.error());
    }
    if (feed.position().progress.until >= *end) return {};
    if (const std::string gap = effects.error_or(read->gap); !gap.empty())
      return std::unexpected(
          LinkError{"the changes have a gap, because " + gap, /*is_final=*/true});
    if (source.ReadMonotonicMs() > advanced_ms + kRoleWaitMs)
      return FailLink("the changes stand still");
    if (!feed.is_behind()) source.Pause(kRolePollMs);
  }
}

}  // namespace server
