#include "tools/backup/key_transfer.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <span>
#include <utility>

#include "base/ascii.h"
#include "base/clock.h"
#include "server/platform/config/glob.h"
#include "storage/keyspace/digest.h"
#include "tools/administration/frame/text.h"
#include "tools/backup/fingerprint.h"
#include "tools/backup/large_comparison.h"
#include "tools/copier/payloads.h"
#include "tools/copier/staged_restore.h"

namespace backup {
namespace {

// The clocks of a cluster's nodes differ, so a key may expire this much earlier than expected.
constexpr int64_t kClockSkewMs = 2000;

// An expired key would only delete its successor. A content type belongs to its value.
bool IsSelected(const std::string& pattern, const copier::RdbKey& key) {
  if (key.expire_at_ms != 0 && key.expire_at_ms / 1000 <= base::ReadUnixSeconds()) return false;
  return server::GlobMatch(pattern, key.name) ||
         server::GlobMatch("http-type/{" + pattern + "}", key.name) ||
         server::GlobMatch("http-type:" + pattern, key.name);
}

std::string NameKey(int database, const std::string& name) {
  return "the key '" + name.substr(0, 100) + "' in database " + std::to_string(database);
}

bool HasTags(const client::Reply& found, const std::vector<std::string>& tags) {
  return std::ranges::is_permutation(found.elements, tags, {}, &client::Reply::text);
}

copier::Command CommandOn(const copier::RdbKey& key, std::string name,
                          const client::Words& arguments = {}) {
  return copier::OnKey({key.database, key.name}, std::move(name), arguments);
}

// Fails if any reply is an error.
Result<std::vector<client::Reply>> RunAll(copier::Target& target,
                                          std::span<const copier::Command> commands) {
  auto replies = target.Run(commands);
  if (!replies) return Fail(replies.error().what);
  for (const auto& [command, reply] : std::views::zip(commands, *replies)) {
    if (!reply.is_error()) continue;
    return Fail("the target refuses " + base::ToUpper(command.words[0]) + " of " +
                NameKey(command.database, command.words[1]) + ": " + reply.text);
  }
  return std::move(*replies);
}

void AddComparison(const Comparison& part, Comparison& sum) {
  for (const auto count : {&Comparison::equal, &Comparison::expired, &Comparison::missing,
                           &Comparison::untagged, &Comparison::different})
    sum.*count += part.*count;
  if (sum.example.empty()) sum.example = part.example;
}

}  // namespace

Status KeyTransfer::ForEachBatch(std::string_view title,
                                 base::FunctionRef<Status(Worker&, Batch&)> handle) {
  constexpr uint64_t kShownEvery = 64;
  while (workers_.size() < BatchWorkers::kWorkers)
    workers_.emplace_back(target_.Twin(), target_.info().contains("loomcache_version"));
  administration::ProgressBar bar(terminal_);
  const uint64_t size = file_.Size().value_or(0);
  BatchWorkers batches([&](size_t worker, Batch& batch) -> storage::Status {
    const Status status = handle(workers_[worker], batch);
    if (status) return {};
    return std::unexpected(storage::Error{storage::Code::kIo, status.error().message});
  });
  uint64_t count = 0;
  copier::RdbVisitor visitor;
  visitor.key = [&](copier::RdbKey& key) -> storage::Status {
    if (pattern_ && !IsSelected(*pattern_, key)) return {};
    ++count;
    if (count % kShownEvery == 0 || key.payload.size() >= BatchWorkers::kBatchBytes)
      bar.Show(title, key.offset, size, administration::Count(count) + " keys");
    return batches.Add(std::move(key));
  };
  if (const auto read = copier::ReadRdb(file_, visitor); !read) return Fail(read.error().what);
  if (const storage::Status status = batches.Finish(); !status) return Fail(status.error().what);
  return {};
}

Status KeyTransfer::Load() {
  has_loaded_ = true;
  return ForEachBatch("Loading", [](Worker& worker, Batch& batch) -> Status {
    std::vector<copier::Command> commands;
    commands.reserve(batch.size());
    for (copier::RdbKey& key : batch) {
      commands.push_back(copier::TakeRestoreCommand(key));
      if (!key.tags.empty()) commands.push_back(CommandOn(key, "cache.tag", key.tags));
    }
    const auto replies = RunAll(worker.target, commands);
    return replies ? Status() : std::unexpected(replies.error());
  });
}

Result<Comparison> KeyTransfer::Compare() {
  const Status status = ForEachBatch("Comparing", [this](Worker& worker, Batch& batch) {
    const Status removed = worker.asks_digests ? RemoveEqual(worker, batch) : Status();
    return removed ? CompareValues(worker, batch) : removed;
  });
  if (!status) return std::unexpected(status.error());
  Comparison sum;
  for (Worker& worker : workers_) AddComparison(std::exchange(worker.comparison, {}), sum);
  return sum;
}

// A digest is much cheaper than DUMP, but proves only that a key is equal. The other keys stay in
// the batch. So do all of them if the target lacks or denies the command.
Status KeyTransfer::RemoveEqual(Worker& worker, Batch& batch) {
  const int64_t now_ms = worker.target.NowMs();
  std::vector<copier::Command> commands;
  Batch asked;
  Batch others;
  for (copier::RdbKey& key : batch) {
    const bool has_expired = key.expire_at_ms != 0 && key.expire_at_ms <= now_ms;
    const bool asks = !has_expired && key.tags.empty() && !copier::IsLargePayload(key.payload);
    if (asks) commands.push_back(CommandOn(key, "dump.digest"));
    (asks ? asked : others).push_back(std::move(key));
  }
  const auto replies = worker.target.Run(commands);
  if (!replies) return Fail(replies.error().what);
  batch.clear();
  for (const auto& [key, reply] : std::views::zip(asked, *replies)) {
    if (reply.is_error()) worker.asks_digests = false;
    const storage::ItemPtr item =
        reply.type == client::Reply::Type::kInteger
            ? copier::DecodePayload(key.payload, key.expire_at_ms, key.name)
            : nullptr;
    if (item && storage::ShortDigest(*item) == reply.integer) {
      ++worker.comparison.equal;
    } else {
      batch.push_back(std::move(key));
    }
  }
  std::ranges::move(others, std::back_inserter(batch));  // A large value stays the last.
  return {};
}

// Returns whether the values are equal, or nullopt if DUMP must tell.
Result<std::optional<bool>> KeyTransfer::CompareLarge(copier::Target& target,
                                                      const copier::RdbKey& key) const {
  if (!copier::IsLargePayload(key.payload) || !target.TakesPieces(key.name))
    return std::optional<bool>();
  const storage::ItemPtr item = copier::DecodePayload(key.payload);
  // Before the load, a value that only looks equal would be overwritten.
  if (!item || (!has_loaded_ && !ComparesElements(*item))) return std::optional<bool>();
  const auto is_equal =
      HoldsLargeValue(target, {key.database, key.name}, *item, target.NowMs() + kClockSkewMs);
  if (!is_equal) return Fail(is_equal.error().what);
  return std::optional(*is_equal);
}

Status KeyTransfer::CompareValues(Worker& worker, const Batch& batch) const {
  if (batch.empty()) return {};
  copier::Target& target = worker.target;
  Comparison& comparison = worker.comparison;
  std::vector<copier::Command> commands;
  const Result<std::optional<bool>> large =
      CompareLarge(target, batch.back());  // It ends its batch.
  if (!large) return std::unexpected(large.error());
  const auto is_compared = [&](const copier::RdbKey& key) {
    return large->has_value() && &key == &batch.back();
  };
  for (const copier::RdbKey& key : batch) {
    commands.push_back(CommandOn(key, is_compared(key) ? "exists" : "dump"));
    commands.push_back(CommandOn(key, "pexpiretime"));
    if (!key.tags.empty()) commands.push_back(CommandOn(key, "cache.tags"));
  }
  const auto replies = RunAll(target, commands);
  if (!replies) return std::unexpected(replies.error());
  const int64_t now_ms = target.NowMs() + kClockSkewMs;
  auto reply = replies->begin();
  for (const copier::RdbKey& key : batch) {
    const client::Reply& value = *reply++;
    const int64_t deadline_ms = (reply++)->integer;  // -1 for none, -2 if the key is gone.
    const client::Reply* tags = key.tags.empty() ? nullptr : &*reply++;
    const bool is_due = key.expire_at_ms != 0 && key.expire_at_ms <= now_ms;
    uint64_t* count = &comparison.equal;
    if (value.is_null() || deadline_ms == -2) {
      const bool has_expired = is_due || HasOnlyExpiredFields(key.payload, now_ms);
      count = has_expired ? &comparison.expired : &comparison.missing;
    } else if (std::max<int64_t>(deadline_ms, 0) != key.expire_at_ms ||
               !(is_compared(key) ? **large : HoldSameValue(key.payload, value.text, now_ms))) {
      count = &comparison.different;
    } else if (tags != nullptr && !is_due && !HasTags(*tags, key.tags)) {
      count = tags->elements.empty() ? &comparison.untagged : &comparison.different;
    }
    ++*count;
    if (count != &comparison.equal && count != &comparison.expired && comparison.example.empty())
      comparison.example = NameKey(key.database, key.name);
  }
  return {};
}

}  // namespace backup
