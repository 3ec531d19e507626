#include "server/transfer/changes/cluster_link.h"

#include <algorithm>
#include <format>
#include <optional>
#include <ranges>

#include "base/field_codec.h"
#include "base/parse_number.h"

namespace server {
namespace {

std::unexpected<LinkError> FailForRelease() {
  return std::unexpected(LinkError{"a server runs another release than this program", true});
}

template <typename Reply>
LinkResult<Reply> CallFor(ClusterLink& cluster, const std::vector<std::string>& words) {
  const auto texts = cluster.Call(words);
  if (!texts) return std::unexpected(texts.error());
  std::optional<Reply> reply;
  if (texts->size() == 1) reply = base::DecodeFields<Reply>(texts->front());
  if (!reply) return FailForRelease();
  return std::move(*reply);
}

}  // namespace

LinkResult<StandbyView> ReadStandby(ClusterLink& cluster) {
  const LinkResult<StandbyReply> reply = CallFor<StandbyReply>(cluster, {"STANDBY", "READ"});
  if (!reply) return std::unexpected(reply.error());
  StandbyView view{reply->record, {}, reply->stamp};
  if (view.record.position.empty()) return view;
  std::optional position = base::DecodeFields<StandbyPosition>(view.record.position);
  if (!position) return FailForRelease();
  view.position = std::move(*position);
  return view;
}

LinkResult<bool> ApplyStandbyStep(ClusterLink& cluster, StandbyStep& step) {
  step.kind = StandbyStep::Kind::kApply;
  if (step.record.serial == 0) step.record.serial = cluster.RandomBits();
  std::vector<std::string> words = {"STANDBY", "APPLY"};
  words.push_back(base::EncodeFields(step));
  return CallFor<StandbyReply>(cluster, words).transform([&step](const StandbyReply& reply) {
    return reply.record.serial == step.record.serial;
  });
}

std::string NewReaderName(ClusterLink& cluster) {
  return std::format("standby-{:016x}-a", cluster.RandomBits());
}

std::string OtherReaderName(std::string name) {
  if (!name.empty()) name.back() = name.back() == 'a' ? 'b' : 'a';
  return name;
}

LinkResult<ReadProgress> AttachReader(ClusterLink& source, const std::string& name) {
  const LinkResult<Attachment> attachment =
      CallFor<Attachment>(source, {"CHANGES", "ATTACH", name});
  if (attachment && attachment->positions.empty()) return FailForRelease();
  return attachment.transform(&ReadProgress::Of);
}

LinkResult<bool> Continues(ClusterLink& source, const StandbyPosition& position) {
  using Status = PartitionChanges::Status;
  ChangesRequest request{position.reader, position.progress.history};
  for (const ReadPosition& each : position.progress.positions) request.partitions.push_back({each});
  const auto replies = source.Call({"CHANGES", "READ", base::EncodeFields(request)});
  if (!replies) return std::unexpected(replies.error());
  bool is_known = false;
  for (const std::string& reply : *replies | std::views::drop(1)) {
    const std::optional<PartitionChanges> changes = base::DecodeFields<PartitionChanges>(reply);
    if (!changes) return FailForRelease();
    if (changes->status == Status::kRetired) continue;
    is_known = changes->status == Status::kOk || changes->status == Status::kReleased ||
               changes->status == Status::kTooLarge;
    if (!is_known) break;
  }
  return is_known;
}

LinkResult<FeedRead> ReadInto(StandbyFeed& feed, ClusterLink& source) {
  const auto texts = source.Call({"CHANGES", "READ", base::EncodeFields(feed.Request())});
  if (!texts) return std::unexpected(texts.error());
  const auto now = base::ParseNumber<base::Stamp>(texts->empty() ? "" : texts->front());
  if (!now) return FailForRelease();
  const std::vector<std::string_view> replies(texts->begin() + 1, texts->end());
  return FeedRead{*now, feed.Add(replies).error_or("")};
}

}  // namespace server
