#include "tools/backup/key_transfer.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "server/platform/config/glob.h"
#include "tools/administration/frame/text.h"
#include "tools/backup/fingerprint.h"
#include "tools/backup/large_comparison.h"
#include "tools/copier/payloads.h"
#include "tools/copier/staged_restore.h"

namespace backup {
namespace {

constexpr size_t kBatchKeysMax = 2000;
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

}  // namespace

Status KeyTransfer::ForEachBatch(std::string_view title, base::FunctionRef<Status(Batch&)> handle) {
  administration::ProgressBar bar(terminal_);
  const uint64_t size = file_.Size().value_or(0);
  Batch batch;
  size_t batch_bytes = 0;
  uint64_t count = 0;
  copier::RdbVisitor visitor;
  visitor.key = [&](copier::RdbKey& key) -> storage::Status {
    if (pattern_ && !IsSelected(*pattern_, key)) return {};
    ++count;
    batch_bytes += key.name.size() + key.payload.size();
    batch.push_back(std::move(key));
    if (batch.size() < kBatchKeysMax && batch_bytes < kBatchBytesMax &&
        !copier::IsLargePayload(batch.back().payload))
      return {};
    bar.Show(title, batch.back().offset, size, administration::Count(count) + " keys");
    const Status status = handle(batch);
    batch.clear();
    batch_bytes = 0;
    if (status) return {};
    return std::unexpected(storage::Error{storage::Code::kIo, status.error().message});
  };
  if (const auto read = copier::ReadRdb(file_, visitor); !read) return Fail(read.error().what);
  return handle(batch);
}

Result<std::vector<client::Reply>> KeyTransfer::Run(std::vector<copier::KeyCommand> commands) {
  std::vector<copier::KeyCommand> heads;  // For the message. A value may be too large to copy.
  heads.reserve(commands.size());
  for (const auto& [database, words] : commands) heads.push_back({database, {words[0], words[1]}});
  auto replies = target_.Run(std::move(commands));
  if (!replies) return Fail(replies.error().what);
  for (size_t index = 0; index < heads.size(); ++index) {
    if (!(*replies)[index].is_error()) continue;
    const auto& [database, words] = heads[index];
    return Fail("the target refuses " + words[0] + " of " + NameKey(database, words[1]) + ": " +
                (*replies)[index].text);
  }
  return std::move(*replies);
}

Status KeyTransfer::Load() {
  has_loaded_ = true;
  return ForEachBatch("Loading", [this](Batch& batch) -> Status {
    std::vector<copier::KeyCommand> commands;
    for (copier::RdbKey& key : batch) {
      commands.push_back({key.database, copier::TakeRestoreCommand(key)});
      if (key.tags.empty()) continue;
      client::Words words = {"CACHE.TAG", key.name};
      words.insert(words.end(), key.tags.begin(), key.tags.end());
      commands.push_back({key.database, std::move(words)});
    }
    const auto replies = Run(std::move(commands));
    return replies ? Status() : std::unexpected(replies.error());
  });
}

Result<Comparison> KeyTransfer::Compare() {
  Comparison comparison;
  const Status status =
      ForEachBatch("Comparing", [&](Batch& batch) { return CompareBatch(batch, comparison); });
  if (!status) return std::unexpected(status.error());
  return comparison;
}

// Returns whether the values are equal, or nullopt if DUMP must tell.
Result<std::optional<bool>> KeyTransfer::CompareLarge(const copier::RdbKey& key) {
  if (!copier::IsLargePayload(key.payload) || !target_.TakesPieces(key.name))
    return std::optional<bool>();
  const storage::ItemPtr item = copier::DecodePayload(key.payload);
  // Before the load, a value that only looks equal would be overwritten.
  if (!item || (!has_loaded_ && !ComparesElements(*item))) return std::optional<bool>();
  const auto is_equal =
      HoldsLargeValue(target_, {key.database, key.name}, *item, target_.NowMs() + kClockSkewMs);
  if (!is_equal) return Fail(is_equal.error().what);
  return std::optional(*is_equal);
}

Status KeyTransfer::CompareBatch(const Batch& batch, Comparison& comparison) {
  std::vector<copier::KeyCommand> commands;
  if (batch.empty()) return {};
  const Result<std::optional<bool>> large = CompareLarge(batch.back());  // It ends its batch.
  if (!large) return std::unexpected(large.error());
  const auto is_compared = [&](const copier::RdbKey& key) {
    return large->has_value() && &key == &batch.back();
  };
  for (const copier::RdbKey& key : batch) {
    commands.push_back({key.database, {is_compared(key) ? "EXISTS" : "DUMP", key.name}});
    commands.push_back({key.database, {"PEXPIRETIME", key.name}});
    if (!key.tags.empty()) commands.push_back({key.database, {"CACHE.TAGS", key.name}});
  }
  const auto replies = Run(std::move(commands));
  if (!replies) return std::unexpected(replies.error());
  const int64_t now_ms = target_.NowMs() + kClockSkewMs;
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
