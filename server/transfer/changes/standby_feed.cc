#include "server/transfer/changes/standby_feed.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

#include "discovery/home_keys.h"
#include "server/partition/execution/effect_batch.h"

namespace server {
namespace {

// Joins the effects of one step.
class StepWriter {
 public:
  ChangeStatus Write(std::span<const LoggedChange* const> changes) {
    std::map<std::string_view, Shares> locking_all;  // By transaction.
    for (const LoggedChange* change : changes) {
      if (!change->keys.empty() && !change->transaction.empty()) locking_all[change->transaction];
    }
    for (const LoggedChange* change : changes) {
      if (const auto found = locking_all.find(change->transaction); found != locking_all.end())
        found->second[change->partition].push_back(change);
    }
    for (const LoggedChange* change : changes) {
      const auto found = locking_all.find(change->transaction);
      ChangeStatus status = found == locking_all.end() ? Add(*change) : AddAll(found->second);
      if (!status) return status;
    }
    return {};
  }

  std::string Take() { return batch_.Take(); }

 private:
  using Shares = std::map<uint32_t, std::deque<const LoggedChange*>>;  // By partition.

  // A transaction that flushes or swaps has locked all keys, so all its work may run at once. Its
  // flushes of each partition's slots then become one, which need not look at any key.
  ChangeStatus AddAll(Shares& shares) {
    while (!shares.empty()) {
      std::vector<const LoggedChange*> parts;
      for (auto& share : shares | std::views::values) {
        for (; !share.empty() && share.front()->keys.empty(); share.pop_front()) {
          if (ChangeStatus status = Add(*share.front()); !status) return status;
        }
        if (share.empty()) continue;
        parts.push_back(share.front());
        share.pop_front();
      }
      if (ChangeStatus status = AddTogether(parts); !status) return status;
      std::erase_if(shares, [](const auto& share) { return share.second.empty(); });
    }
    return {};
  }

  ChangeStatus AddTogether(std::span<const LoggedChange* const> parts) {
    discovery::SlotSet others = discovery::SlotSet::All();
    for (const LoggedChange* part : parts)
      others = others.Without(discovery::KeySet::Parse(part->keys).value_or({}).slots);
    if (others.empty()) return Add({.effects = parts.front()->effects});
    for (const LoggedChange* part : parts) {
      if (ChangeStatus status = Add(*part); !status) return status;
    }
    return {};
  }

  ChangeStatus Add(const LoggedChange& change) {
    return ForEachPortableEffectOf(change, [&](const ChangeEffect& effect) -> ChangeStatus {
      if (effect.command->verb() == Verb::kSwapDatabases && ConcernsSomeSlots(change))
        return std::unexpected("the partitions have run SWAPDB one after another");
      if (effect.raw.empty()) {
        batch_.AddCommand(effect.database, effect.args, effect.now_ms);
      } else {
        batch_.AddRaw(effect.database, effect.raw, effect.now_ms);
      }
      return {};
    });
  }

  EffectBatch batch_;
};

}  // namespace

StandbyFeed::StandbyFeed(StandbyPosition start)
    : position_(std::move(start)), merger_(position_.reader, position_.progress) {
  merger_.Hurry();
  merger_.ExpectEntriesOf(position_.base);
}

ChangeStatus StandbyFeed::Add(std::span<const std::string_view> replies) {
  constexpr size_t kChunkBytesMax = size_t{1} << 30;
  Chunk chunk;
  size_t counted = 0;
  const auto end_chunk_at = [&](size_t bytes_min) {
    for (; counted < chunk.changes.size(); ++counted) chunk.bytes += chunk.changes[counted].bytes();
    if (chunk.bytes < bytes_min) return;
    chunk.end = merger_.progress();
    if (chunk.end.until == (chunks_.empty() ? position_.progress : chunks_.back().end).until)
      return;
    chunk_bytes_ += chunk.bytes;
    chunks_.push_back(std::exchange(chunk, {}));
    counted = 0;
  };
  const bool is_full = chunk_bytes_ > kChunkBytesMax;
  ChangeStatus status =
      merger_.Add(replies, chunk.changes, [&] { end_chunk_at(kStandbyStepBytes); });
  end_chunk_at(0);
  if (is_full) return std::unexpected("a transaction has stayed unfinished for 1 GiB of writes");
  return status;
}

std::expected<std::optional<std::string>, std::string> StandbyFeed::Next() {
  if (chunks_.empty()) return std::nullopt;
  const base::Stamp until = chunks_.front().end.until;
  Cut cut(position_.base, until);
  cut.Continue(position_.progress.until, position_.open);
  std::vector<const LoggedChange*> taken;
  std::optional<std::vector<OpenTransaction>> open;
  for (auto chunk = chunks_.begin(); !open || cut.CompleteUntil(until) < until; ++chunk) {
    if (chunk == chunks_.end()) return std::nullopt;
    for (const LoggedChange& change : chunk->changes) {
      if (cut.Takes(change)) taken.push_back(&change);
    }
    if (!open) open = cut.open();
  }
  StepWriter writer;
  if (ChangeStatus status = writer.Write(taken); !status) return std::unexpected(status.error());
  position_.progress = std::move(chunks_.front().end);
  position_.open = std::move(*open);
  position_.was_disowned = false;
  if (until > position_.base.some_until) position_.base = {};
  chunk_bytes_ -= chunks_.front().bytes;
  chunks_.pop_front();
  return writer.Take();
}

}  // namespace server
