#include "server/transfer/changes/log_merger.h"

#include <algorithm>
#include <cassert>
#include <format>
#include <iterator>
#include <optional>
#include <ranges>

#include "base/field_codec.h"

namespace server {
namespace {

constexpr uint64_t kBehindBytes = kChangesBytesMax / 2;   // The logs that have more share these,
constexpr uint64_t kCurrentBytes = kChangesBytesMax / 4;  // and all logs these.
constexpr size_t kWaitingBytesMax = 16 << 20;

std::string_view WhyNoEntries(PartitionChanges::Status status) {
  switch (status) {
    case PartitionChanges::Status::kOk:
      return {};
    case PartitionChanges::Status::kUnknownReader:
      return "has replaced or lost its data, or has not heard from this reader for a day";
    case PartitionChanges::Status::kOtherReader:
      return "has another reader of this name";
    case PartitionChanges::Status::kReleased:
      return "no longer has the log that this reader lacks";
    case PartitionChanges::Status::kOtherHistory:
      return "has lost writes that this reader has";
    case PartitionChanges::Status::kTooLarge:
      return "lacks the memory to send a large write";
    case PartitionChanges::Status::kRetired:
      return "was merged into another while this reader was absent";
  }
  return "has sent a reply that this release cannot read";
}

}  // namespace

ReadProgress ReadProgress::Of(const Attachment& attachment) {
  ReadProgress progress{attachment.history, UINT64_MAX, attachment.positions};
  for (const ReadPosition& each : progress.positions)
    progress.until = std::min(progress.until, each.stamp);
  return progress;
}

LogMerger::LogMerger(std::string name, const ReadProgress& start)
    : name_(std::move(name)), history_(start.history), until_(start.until) {
  for (const ReadPosition& position : start.positions) logs_[position.partition] = {position};
  assert(!logs_.empty());
}

void LogMerger::ExpectEntriesOf(const BaseMark& base) {
  base_until_ = base.some_until;
  for (const auto& [partition, index] : base.checkpoints) {
    if (const auto log = logs_.find(partition); log != logs_.end()) log->second.in_base = index;
  }
}

// The log that holds the others back has nothing waiting, so it always has room.
bool LogMerger::HasRoom(const Log& log) const {
  return log.gap.empty() && (log.waiting_bytes == 0 || waiting_bytes_ < kWaitingBytesMax);
}

bool LogMerger::is_behind() const {
  if (!had_entries_) return false;  // A log may stand still, as on a full disk.
  return waiting_bytes_ > kCurrentBytes ||
         std::ranges::any_of(logs_ | std::views::values,
                             [this](const Log& log) { return log.has_more && HasRoom(log); });
}

ChangesRequest LogMerger::Request(const ReadProgress& stored) const {
  ChangesRequest request{name_, history_};
  // Idle partitions log an entry each second. That is too rare only while much is waiting.
  if (waiting_bytes_ > kCurrentBytes) request.awaited = waiting_.rbegin()->first.first;
  if (hurries_) {
    const auto newest = waiting_ | std::views::reverse;
    const auto change = std::ranges::find_if(
        newest, [](const auto& each) { return !each.second.entry.changes.empty(); });
    if (change != newest.end()) request.awaited = std::max(request.awaited, change->first.first);
  }
  for (const auto& [partition, log] : logs_) {
    if (!log.gap.empty()) request.awaited = std::max(request.awaited, log.reached);
  }
  const auto behind =
      static_cast<uint64_t>(std::ranges::count(logs_ | std::views::values, true, &Log::has_more));
  std::map<uint32_t, ReadPosition> kept;
  for (const ReadPosition& each : stored.positions) kept[each.partition] = each;
  for (const auto& [partition, log] : logs_) {
    const uint64_t bytes =
        kCurrentBytes / logs_.size() + (log.has_more ? kBehindBytes / behind : 0);
    // A partition that has joined again may be another group with the same id.
    const raft::Index index = kept[partition].epoch == log.read.epoch ? kept[partition].index : 0;
    request.partitions.push_back({log.read, index, HasRoom(log) ? bytes : 0});
  }
  return request;
}

std::expected<void, std::string> LogMerger::Add(std::span<const std::string_view> replies,
                                                std::vector<LoggedChange>& out,
                                                const std::function<void()>& between_stamps) {
  if (replies.size() != logs_.size()) return std::unexpected("a reply is malformed");
  const bool has_awaited_gap = std::ranges::any_of(logs_ | std::views::values,
                                                   [](const Log& log) { return !log.gap.empty(); });
  had_entries_ = false;
  for (auto&& [log, reply] : std::views::zip(logs_ | std::views::values, replies)) {
    const std::optional<PartitionChanges> changes = base::DecodeFields<PartitionChanges>(reply);
    if (!changes) return std::unexpected("a reply is malformed");
    if (!log.gap.empty()) continue;
    AddEntries(log, *changes);
    had_entries_ = had_entries_ || !changes->entries.empty();
  }
  Release(out, between_stamps);
  for (const auto& [partition, log] : logs_) {
    // The other logs may never get that far, if the cluster has been replaced.
    if (log.gap.empty() || (log.reached > until_ && (had_entries_ || !has_awaited_gap))) continue;
    return std::unexpected(std::format("partition {} {}", partition, log.gap));
  }
  return {};
}

void LogMerger::AddEntries(Log& log, const PartitionChanges& changes) {
  log.gap = WhyNoEntries(changes.status);
  log.has_more = changes.has_more;
  for (const LoggedEntry& logged : changes.entries) {
    EntryChanges entry = ChangesOf(log.read.partition, logged);
    if (entry.error.empty() && entry.stamp <= log.read.stamp) entry.error = "has gone back in time";
    if (logged.index <= log.in_base && entry.stamp > base_until_)
      entry.error = WhyNoEntries(PartitionChanges::Status::kOtherHistory);
    if (!entry.error.empty()) {
      log.gap = entry.error;
      log.reached = std::max(log.reached + 1, entry.stamp) - 1;
      return;
    }
    log.reached = entry.stamp;
    log.read.index = logged.index;
    log.read.stamp = entry.stamp;
    if (entry.stamp <= until_) {  // It is from before the partition's slots have left their source.
      log.passed = log.read;
      continue;
    }
    size_t bytes = sizeof(Waiting);
    for (const LoggedChange& change : entry.changes) bytes += change.bytes();
    log.waiting_bytes += bytes;
    waiting_bytes_ += bytes;
    waiting_[{log.read.stamp, log.read.partition}] = {logged.index, std::move(entry), bytes};
  }
}

base::Stamp LogMerger::Frontier() const {
  base::Stamp lowest = UINT64_MAX;
  for (const auto& [partition, log] : logs_) lowest = std::min(lowest, log.reached);
  return std::max(lowest, until_);
}

void LogMerger::Release(std::vector<LoggedChange>& out,
                        const std::function<void()>& between_stamps) {
  base::Stamp frontier = Frontier();
  while (!waiting_.empty() && waiting_.begin()->first.first <= frontier) {
    if (between_stamps && waiting_.begin()->first.first > until_) between_stamps();
    const uint32_t partition = waiting_.begin()->first.second;
    Waiting next = std::move(waiting_.extract(waiting_.begin()).mapped());
    Log& log = logs_.at(partition);
    log.passed.index = next.index;
    log.passed.stamp = until_ = next.entry.stamp;
    log.waiting_bytes -= next.bytes;
    waiting_bytes_ -= next.bytes;
    std::ranges::move(next.entry.changes, std::back_inserter(out));
    if (!next.entry.departure) continue;
    Follow(partition, *next.entry.departure);
    frontier = Frontier();
  }
  until_ = frontier;
}

void LogMerger::Follow(uint32_t source, const Departure& departure) {
  logs_.try_emplace(departure.to, Log{{.partition = departure.to, .epoch = departure.epoch}});
  if (departure.keeps_slots) return;
  waiting_bytes_ -= logs_.at(source).waiting_bytes;
  std::erase_if(waiting_, [source](const auto& each) { return each.first.second == source; });
  logs_.erase(source);
}

ReadProgress LogMerger::progress() const {
  ReadProgress progress{history_, until_};
  for (const auto& [partition, log] : logs_) progress.positions.push_back(log.passed);
  return progress;
}

}  // namespace server
