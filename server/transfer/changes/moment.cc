#include "server/transfer/changes/moment.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/field_codec.h"
#include "base/function_ref.h"
#include "server/transfer/changes/base_walk.h"
#include "server/transfer/changes/changed_keys.h"
#include "server/transfer/changes/cut.h"
#include "server/transfer/redis/rdb_format.h"
#include "server/transfer/redis/rdb_output.h"

namespace server {
namespace {

using Cause = MomentFailure::Cause;
using MomentStatus = std::expected<void, MomentFailure>;

std::unexpected<MomentFailure> FailMoment(Cause cause, std::string what) {
  return std::unexpected(MomentFailure{cause, std::move(what)});
}

class MomentWriter {
 public:
  MomentWriter(const storage::File& base, BaseMark mark, const SegmentChain& chain,
               base::Stamp until, storage::File& out)
      : base_(base),
        mark_(std::move(mark)),
        chain_(chain),
        until_(until),
        output_(bytes_, CompressionOf(options_), out, progress_) {}

  // If it fails for want of segments, it has written nothing.
  MomentStatus Write() {
    MomentStatus status = Walk([this](const LoggedChange& change) { return keys_.Survey(change); });
    if (status) status = WriteHeader();
    if (status) status = PassBase();
    if (status) status = Walk([this](const LoggedChange& change) { return keys_.Apply(change); });
    return status ? Finish() : status;
  }

 private:
  // Visits the changes of the cut, and finds its definitions.
  MomentStatus Walk(base::FunctionRef<ChangedKeys::Status(const LoggedChange&)> visit) {
    Cut cut(mark_, until_);
    base::Stamp read_until = 0;
    for (size_t number = 0; cut.CompleteUntil(read_until) < until_; ++number) {
      std::expected<Segment, std::string> segment =
          number < chain_.count ? chain_.load(number) : std::unexpected(std::string());
      if (!segment) {
        return std::unexpected(
            MomentFailure{Cause::kSegments, segment.error(), cut.CompleteUntil(read_until)});
      }
      for (StampedDefinitions& each : segment->definitions) {
        if (each.stamp <= until_) definitions_ = std::move(each);
      }
      for (const LoggedChange& change : segment->changes) {
        if (change.stamp <= read_until || !cut.Takes(change)) continue;
        if (ChangedKeys::Status status = visit(change); !status)
          return FailMoment(Cause::kOther, std::move(status.error()));
      }
      read_until = segment->end.until;
    }
    return {};
  }

  MomentStatus WriteHeader() {
    if (!definitions_) return FailMoment(Cause::kBase, "its changes lack the users and functions");
    bytes_.append(kRdbHeaderBytes, '\0');
    for (const auto& [name, value] : definitions_->fields) AppendRdbAux(bytes_, name, value);
    for (const auto& command : definitions_->indexes) AppendRdbDefinition(bytes_, command);
    for (const std::string& code : definitions_->libraries)
      AppendRdbLibrary(bytes_, code, CompressionOf(options_));
    return {};
  }

  MomentStatus PassBase() {
    BaseWalk walk(base_);
    RdbWalker& walker = walk.walker;
    storage::Status status = walker.ReadHeader();
    while (status && output_.ok()) {
      const storage::Result<RdbWalker::Record> record = walker.Next();
      if (!record) return FailMoment(Cause::kBase, record.error().what);
      if (*record == RdbWalker::Record::kEnd) return {};
      if (*record == RdbWalker::Record::kKey) status = PassKey(walk);
      if (*record != RdbWalker::Record::kAux || walker.aux_name() != kRdbAuxStaged) continue;
      const std::optional<StagedRow> row = base::DecodeFields<StagedRow>(walker.text());
      if (!row || !keys_.AddStaged(*row))
        return FailMoment(Cause::kBase, "a staged value is damaged");
    }
    if (!status) return FailMoment(Cause::kBase, status.error().what);
    return FailMoment(Cause::kOther, output_.error().what);
  }

  storage::Status PassKey(BaseWalk& walk) {
    const RdbWalker::Key& key = walk.walker.key();
    const ChangedKeys::Fate fate = keys_.FateOf(key.database, key.name);
    const uint64_t begin = walk.input.offset();
    std::optional<std::string_view> value;
    if (fate != ChangedKeys::Fate::kChanged) value = walk.walker.TakeEncodedValue();
    if (!value) {
      storage::Result<storage::ItemPtr> item = walk.walker.TakeItem();
      if (!item) return std::unexpected(item.error());
      if (fate == ChangedKeys::Fate::kChanged)
        keys_.Insert(key.database, std::move(*item), storage::Tags(key.tags));
    }
    if (fate != ChangedKeys::Fate::kUnchanged) return {};
    Select(key.database);
    AppendRdbHead(bytes_, storage::Tags(key.tags), key.expire_at_ms);
    storage::rdb::AppendFixed(bytes_, key.type);
    storage::rdb::AppendString(bytes_, key.name, storage::rdb::Compression::kNone);
    version_ = std::max(version_, storage::rdb::VersionFor(key.type));
    if (!value) return CopyFromBase(begin, walk.input.offset());
    bytes_ += *value;
    output_.Drain();
    return {};
  }

  storage::Status CopyFromBase(uint64_t begin, uint64_t end) {
    constexpr uint64_t kPieceBytes = 1 << 20;
    for (uint64_t offset = begin; offset < end; offset += kPieceBytes) {
      const size_t size = std::min(kPieceBytes, end - offset);
      bytes_.append(size, '\0');
      const storage::Result<size_t> read =
          base_.ReadAt(offset, &bytes_[bytes_.size() - size], size);
      if (!read) return std::unexpected(read.error());
      output_.Drain();
    }
    return {};
  }

  MomentStatus Finish() {
    RdbKeyEncoder encoder(options_, bytes_);
    for (const int database : keys_.keyspace().databases_in_use()) {
      keys_.keyspace().database(database).Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
        if (item.hidden()) return;
        Select(database);
        encoder.AppendKey(item.loaded());
        output_.Drain();
      });
    }
    const storage::Status status = output_.Finish(std::max(version_, encoder.TakeCounts().version));
    return status ? MomentStatus() : FailMoment(Cause::kOther, status.error().what);
  }

  void Select(int database) {
    if (std::exchange(database_, database) == database) return;
    storage::rdb::AppendFixed(bytes_, RdbOpcode::kSelectDb);
    storage::rdb::AppendLength(bytes_, static_cast<uint64_t>(database));
  }

  const storage::File& base_;
  const BaseMark mark_;
  const SegmentChain& chain_;
  const base::Stamp until_;
  const ExportOptions options_{.now_s = static_cast<int64_t>(until_ / 1'000'000),
                               .compresses = false,
                               .memory = base::kUnlimitedMemory};
  ExportProgress progress_;
  std::string bytes_;
  RdbOutput output_;
  ChangedKeys keys_;
  std::optional<StampedDefinitions> definitions_;
  int database_ = -1;
  uint16_t version_ = storage::rdb::kVersion;
};

}  // namespace

std::expected<BaseMark, std::string> ReadBaseMark(const storage::File& base) {
  BaseWalk walk(base);
  if (const storage::Status status = walk.walker.ReadHeader(); !status)
    return std::unexpected(status.error().what);
  while (true) {
    const storage::Result<RdbWalker::Record> record = walk.walker.Next();
    if (!record) return std::unexpected(record.error().what);
    if (*record != RdbWalker::Record::kAux) return std::unexpected("no log continues it");
    if (walk.walker.aux_name() != kRdbAuxBase) continue;
    std::optional<BaseMark> mark = base::DecodeFields<BaseMark>(walk.walker.text());
    if (!mark) return std::unexpected("it is damaged, or from a newer release");
    return std::move(*mark);
  }
}

std::expected<base::Stamp, MomentFailure> WriteMoment(const storage::File& base,
                                                      const SegmentChain& chain,
                                                      std::optional<base::Stamp> until,
                                                      storage::File& out) {
  const std::expected<BaseMark, std::string> mark = ReadBaseMark(base);
  if (!mark) return FailMoment(Cause::kBase, mark.error());
  const base::Stamp moment = until.value_or(chain.until);
  if (moment < mark->some_until) return FailMoment(Cause::kBase, "it is newer than the moment");
  const MomentStatus written = MomentWriter(base, *mark, chain, moment, out).Write();
  if (written) return moment;
  const MomentFailure& failure = written.error();
  const bool ends_in_transaction =
      !until && failure.cause == Cause::kSegments && failure.what.empty();
  if (ends_in_transaction) return WriteMoment(base, chain, failure.newest, out);
  return std::unexpected(failure);
}

}  // namespace server
