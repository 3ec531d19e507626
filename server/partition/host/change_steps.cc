#include "server/partition/host/change_steps.h"

#include <algorithm>
#include <expected>
#include <optional>
#include <utility>
#include <vector>

#include "base/field_codec.h"
#include "resp/writer.h"
#include "server/call/errors.h"
#include "server/partition/execution/ledger.h"
#include "server/partition/execution/log_readers.h"

namespace server {
namespace {

class ChangesStepRunner {
 public:
  using Status = PartitionChanges::Status;
  using Reply = std::expected<PartitionChanges, std::string_view>;

  ChangesStepRunner(Partition& partition, const ChangesStep& step)
      : partition_(partition), step_(step) {}

  Gate gate() const { return gate_; }

  Reply Attach() {
    if (is_disk_full()) return std::unexpected("TRYAGAIN The disk is full");
    // An attachment that has failed may still arrive, after the reader's next one.
    const auto is_later = [this](const LogReader& each) {
      return each.name == step_.name && each.history > step_.history &&
             each.IsActive(partition_.state().wall_ms());
    };
    if (std::ranges::any_of(readers_, is_later))
      return std::unexpected("TRYAGAIN A reader of this name has just attached");
    std::erase_if(readers_, [this](const LogReader& each) { return each.name == step_.name; });
    if (readers_.size() >= kReadersMax)
      return std::unexpected("ERR The log has too many readers: remove one with CHANGES FORGET");
    const raft::Index index = partition_.entry().index();
    readers_.push_back({step_.name, step_.history, index, partition_.state().wall_ms()});
    editor_.Set(readers_);
    partition_.Seal();
    gate_.index = index;
    const raft::Entry* entry = log().Find(index);
    assert(entry != nullptr);  // It is not stored yet.
    return PartitionChanges{
        .attached = {.index = index, .stamp = EffectBatchReader(*entry->payload).stamp()}};
  }

  Reply Forget() {
    std::erase_if(readers_, [this](const LogReader& each) { return each.name == step_.name; });
    editor_.Set(readers_);
    gate_.index = partition_.entry().last_write();
    return {};
  }

  Reply Read() {
    const auto reader = std::ranges::find(readers_, step_.name, &LogReader::name);
    if (reader == readers_.end()) return Gap(Status::kUnknownReader);
    if (reader->history != step_.history)
      return Gap(reader->IsActive(partition_.state().wall_ms()) ? Status::kOtherReader
                                                                : Status::kUnknownReader);
    const ReadPosition& after = step_.wanted.after;
    if (std::optional<Reply> refusal = RefuseUnlessFits(after.index, /*sent_copies=*/0))
      return *refusal;
    if (const Status status = Check(after); status != Status::kOk) return Gap(status);
    const raft::Index first = after.index == 0 ? reader->index : after.index + 1;
    if (is_disk_full()) return Collect(first, partition_.commit());
    Renew(*reader);
    partition_.Seal();
    return Collect(first, partition_.entry().last_write());
  }

 private:
  static constexpr size_t kCopies = 3;  // The entries, the reply and its frame.

  const raft::Log& log() const { return partition_.state().core().log(); }
  bool is_disk_full() const { return partition_.admission().disk_full(); }

  // An entry is read whole, however large it is.
  std::optional<Reply> RefuseUnlessFits(raft::Index index, size_t sent_copies) {
    // A read from disk briefly holds it twice.
    const size_t copies =
        log().Find(index) != nullptr ? sent_copies : std::max<size_t>(sent_copies + 1, 2);
    const size_t bytes = copies * log().PayloadBytesAt(index);
    if (bytes <= base::kUnreservedBytes) return std::nullopt;
    const base::Grant grant =
        base::Reservation(partition_.options().memory, base::MemoryUse::kUpkeep).GrowOrWait(bytes);
    if (grant == base::Grant::kYes) return std::nullopt;
    if (grant == base::Grant::kNever) return Gap(Status::kTooLarge);
    return Reply(std::unexpect, commands::kNoMemoryForCommand);
  }

  Status Check(const ReadPosition& position) const {
    if (position.index == 0) return Status::kOk;
    std::vector<raft::Entry> entries;
    if (position.index > log().last().index) return Status::kOtherHistory;
    if (!log().Read(position.index, /*bytes_max=*/0, entries)) return Status::kReleased;
    const raft::Entry& entry = entries.front();
    const bool is_same = entry.kind == raft::EntryKind::kCommands && entry.payload &&
                         EffectBatchReader(*entry.payload).stamp() == position.stamp;
    return is_same ? Status::kOk : Status::kOtherHistory;
  }

  // The reply waits for a new entry, so that a deposed leader cannot report a gap.
  Reply Gap(Status status) {
    Ledger(partition_.state(), partition_.entry()).LogNothing();
    gate_.index = partition_.entry().last_write();
    return PartitionChanges{.status = status};
  }

  // Either entry tells the reader that the partition has no other change up to its stamp.
  void Renew(LogReader& reader) {
    constexpr int64_t kRenewMs = 1000;
    const ReadPosition& after = step_.wanted.after;
    const int64_t now_ms = partition_.state().wall_ms();
    if (std::abs(now_ms - reader.renewed_ms) >= kRenewMs) {
      reader.index = std::max(reader.index, std::min(step_.wanted.stored, after.index));
      reader.renewed_ms = now_ms;
      editor_.Set(readers_);
    } else if (after.stamp < step_.awaited && after.index == partition_.entry().last_write()) {
      Ledger(partition_.state(), partition_.entry()).LogNothing();
    }
  }

  Reply Collect(raft::Index first, raft::Index last) {
    PartitionChanges changes{.has_more = first <= last};
    if (!changes.has_more || step_.wanted.bytes == 0) return changes;
    const auto fits = [this](size_t bytes) {
      return base::MayAllocate(partition_.options().memory, base::MemoryUse::kUpkeep,
                               kCopies * bytes);
    };
    size_t bytes_max = step_.wanted.bytes;
    while (bytes_max > base::kUnreservedBytes / kCopies && !fits(bytes_max)) bytes_max /= 2;
    if (std::optional<Reply> refusal = RefuseUnlessFits(first, kCopies - 1)) return *refusal;
    std::vector<raft::Entry> entries;
    if (!log().Read(first, bytes_max, entries)) return Gap(Status::kReleased);
    for (const raft::Entry& entry : entries) {
      if (entry.index > last) break;
      gate_.index = entry.index;
      if (entry.kind == raft::EntryKind::kCommands)
        changes.entries.push_back({entry.index, entry.payload ? *entry.payload : std::string()});
    }
    changes.has_more = gate_.index < last;
    // The position stays before a new leader's entry, which must not hide a large one.
    if (changes.entries.empty() && changes.has_more) return Collect(gate_.index + 1, last);
    return changes;
  }

  Partition& partition_;
  const ChangesStep& step_;
  std::vector<LogReader> readers_ = ReadersOf(partition_.keyspace());
  LogReaders editor_{partition_.state(), partition_.entry()};
  Gate gate_;
};

}  // namespace

Gate RunChangesStep(Partition& partition, const ChangesStep& step, bool has_log,
                    std::string& reply) {
  ChangesStepRunner runner(partition, step);
  ChangesStepRunner::Reply changes;
  if (step.kind == ChangesStep::Kind::kForget) {
    changes = runner.Forget();
  } else if (!has_log) {
    changes = std::unexpected("ERR This server keeps no log of changes: it needs appendonly yes");
  } else {
    changes = step.kind == ChangesStep::Kind::kAttach ? runner.Attach() : runner.Read();
  }
  resp::Writer writer(reply, 2);
  writer.NeverOverflow();
  if (changes) {
    writer.Bulk(base::EncodeFields(*changes));
  } else {
    writer.Error(changes.error());
  }
  return runner.gate();
}

}  // namespace server
