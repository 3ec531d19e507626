#include "tests/simulation/workloads/continuous_backup.h"

#include <algorithm>
#include <format>
#include <memory>

#include "base/field_codec.h"
#include "server/transfer/changes/base_walk.h"
#include "storage/keyspace/note.h"
#include "tests/simulation/workloads/operator_tools.h"
#include "tests/simulation/workloads/string_file.h"

namespace sim {

std::expected<RestoredKeys, std::string> KeysIn(const storage::File& file) {
  using Record = server::RdbWalker::Record;
  server::BaseWalk walk(file);
  server::RdbWalker& walker = walk.walker;
  if (const auto header = walker.ReadHeader(); !header) return std::unexpected(header.error().what);
  RestoredKeys keys;
  while (true) {
    const auto record = walker.Next();
    if (!record) return std::unexpected(record.error().what);
    if (*record == Record::kEnd) return keys;
    if (*record != Record::kKey) continue;
    const auto [key, is_new] = keys.try_emplace({walker.key().database, walker.key().name});
    if (!is_new) return std::unexpected("it repeats the key " + walker.key().name);
    const auto item = walker.TakeItem();
    if (!item) return std::unexpected(item.error().what);
    key->second.digest.Add(storage::Digest(walker.key().database, **item));
    key->second.tags = walker.key().tags;
    if ((*item)->type() == storage::Type::kString) key->second.text = (*item)->string();
  }
}

std::string FirstDifference(const RestoredKeys& one, const RestoredKeys& other) {
  const auto [left, right] = std::ranges::mismatch(one, other);
  if (left == one.end() && right == other.end()) return "";
  const bool is_left = right == other.end() || (left != one.end() && left->first <= right->first);
  const auto& name = is_left ? left->first : right->first;
  const char* how = !other.contains(name) ? " is only in the first"
                    : one.contains(name)  ? " differs"
                                          : " is only in the second";
  return "the key " + name.second + " of database " + std::to_string(name.first) + how;
}

std::string ContinuousBackup::Read() {
  const Reply reply =
      merger_ ? client_.Call({"CHANGES", "READ",
                              base::EncodeFields(merger_->Request(histories_.back().stored))})
              : client_.Call({"CHANGES", "ATTACH", "backup"});
  if (IsError(reply)) {
    stage_.Note("changes: " + reply.text);
    if (merger_ && !interrupted_at_) interrupted_at_ = merger_->progress().until;
    client_.Disconnect();
    return "";
  }
  if (!merger_) {
    const auto attachment = base::DecodeFields<server::Attachment>(reply.text);
    histories_.push_back({{}, server::ReadProgress::Of(attachment.value()), {}});
    Continue();
    return "";
  }
  std::vector<std::string_view> replies;
  for (const Reply& each : std::span(reply.elements).subspan(1)) replies.push_back(each.text);
  const size_t known = open_.changes.size();
  const auto added = merger_->Add(replies, open_.changes);
  for (const server::LoggedChange& change : std::span(open_.changes).subspan(known)) {
    stage_.Note(std::format("changes: {} in {}/{}, of kind {}: {:.120?}", change.stamp,
                            change.partition, change.index, static_cast<int>(change.kind),
                            change.effects));
  }
  if (added) return "";
  Store();
  merger_.reset();
  interrupted_at_ = 0;
  return added.error();
}

void ContinuousBackup::Store() {
  if (!merger_ || merger_->progress().until == open_.from) return;
  History& history = histories_.back();
  history.stored = open_.end = merger_->progress();
  history.segments.push_back(server::EncodeSegment(open_));
  open_ = {.from = history.stored.until, .definitions = {{}}};
}

void ContinuousBackup::Crash() {
  if (merger_) Continue();
  client_.Disconnect();
}

void ContinuousBackup::Continue() {
  merger_.emplace("backup", histories_.back().stored);
  open_ = {.from = histories_.back().stored.until, .definitions = {{}}};
}

// It follows the rules of BaseJob.
std::string ContinuousBackup::TakeBase(Seat seat) {
  if (!merger_) return "the reader is not attached";
  Base base{.file = {}, .first_segment = histories_.back().segments.size()};
  base.moment = merger_->progress().until + 1;
  interrupted_at_.reset();
  Reply file = FetchBackup(stage_, seat, /*is_base=*/true);
  if (IsError(file)) return file.text;
  const auto mark = server::ReadBaseMark(StringFile(file.text));
  if (!mark) {
    stage_.Violation("a base has no mark: " + mark.error(), seat);
    return mark.error();
  }
  std::string note =
      std::format("changes: a base from {} to {}:", mark->all_until, mark->some_until);
  for (const auto& [partition, index] : mark->checkpoints)
    note += std::format(" {}/{}", partition, index);
  stage_.Note(note);
  base.file = std::move(file.text);
  base.moment = std::max(base.moment, mark->some_until);
  const auto is_broken = [&] { return interrupted_at_ && *interrupted_at_ < base.moment; };
  while (!is_broken() && histories_.back().stored.until < base.moment)
    stage_.Sleep(50 * kMillisecond);
  if (is_broken()) return "the changes were interrupted";
  histories_.back().bases.push_back(std::move(base));
  return "";
}

std::expected<RestoredKeys, server::MomentFailure> Restore(const ContinuousBackup::History& history,
                                                           const ContinuousBackup::Base& base,
                                                           base::Stamp until) {
  const auto load = [&](size_t number) {
    return server::DecodeSegment(history.segments[base.first_segment + number]);
  };
  const server::SegmentChain chain{history.segments.size() - base.first_segment,
                                   history.stored.until, load};
  StringFile file;
  const auto moment = server::WriteMoment(StringFile(base.file), chain, until, file);
  if (!moment) return std::unexpected(moment.error());
  auto keys = KeysIn(file);
  if (!keys) return std::unexpected(server::MomentFailure{.what = keys.error()});
  return std::move(*keys);
}

}  // namespace sim
