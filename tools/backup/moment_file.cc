#include "tools/backup/moment_file.h"

#include <algorithm>
#include <future>
#include <ranges>
#include <set>
#include <utility>

#include "server/transfer/changes/moment.h"
#include "tools/administration/frame/text.h"
#include "tools/backup/piece_files.h"
#include "tools/copier/rdb_file.h"

namespace backup {
namespace {

using MomentCause = server::MomentFailure::Cause;

// PendingFile syncs what is published. A scratch file is read at once, and then deleted.
class UnsyncedFile final : public storage::File {
 public:
  explicit UnsyncedFile(std::unique_ptr<storage::File> file) : file_(std::move(file)) {}

  storage::Status WriteAt(uint64_t offset, std::string_view bytes) override {
    return file_->WriteAt(offset, bytes);
  }
  storage::Status SyncData() override { return {}; }
  storage::Result<size_t> ReadAt(uint64_t offset, char* out, size_t size) const override {
    return file_->ReadAt(offset, out, size);
  }
  storage::Result<uint64_t> Size() const override { return file_->Size(); }

 private:
  const std::unique_ptr<storage::File> file_;
};

// Reads the next segment on another thread while the caller works on this one.
class SegmentsAhead {
 public:
  using Loaded = std::expected<server::Segment, std::string>;

  SegmentsAhead(PieceFiles& files, std::span<const Piece> segments, size_t fetched)
      : files_(files), segments_(segments), fetched_(fetched) {}

  Loaded Load(size_t number) {
    if (number != next_number_) next_ = {};  // This waits for the thread.
    Loaded segment = next_.valid() ? next_.get() : files_.LoadSegment(segments_[number]);
    next_number_ = number + 1;
    if (next_number_ < fetched_) {
      next_ = std::async(std::launch::async, &PieceFiles::LoadSegment, &files_,
                         segments_[next_number_]);
    }
    return segment;
  }

 private:
  PieceFiles& files_;
  const std::span<const Piece> segments_;
  const size_t fetched_;
  size_t next_number_ = 0;
  std::future<Loaded> next_;
};

std::string HoleText(const Chain& chain) {
  return "the files with the changes from " + MomentText(chain.until) + " to " +
         MomentText(chain.resumes_at.value_or(0)) + " are missing";
}

std::expected<base::Stamp, server::MomentFailure> WriteFromBase(PieceFiles& files,
                                                                const Piece& base,
                                                                const Chain& chain,
                                                                std::optional<base::Stamp> until,
                                                                storage::File& out) {
  using Failure = server::MomentFailure;
  if (chain.resumes_at && !until)
    return std::unexpected(Failure{MomentCause::kSegments, HoleText(chain), chain.until});
  std::vector<Piece> needed = {base};
  for (const Piece& segment : chain.segments) {
    if (segment.from <= until.value_or(UINT64_MAX)) needed.push_back(segment);
  }
  if (const Status fetched = files.Fetch(needed); !fetched)
    return std::unexpected(Failure{MomentCause::kOther, fetched.error().message});
  const auto file = files.Open(base);
  if (!file) return std::unexpected(Failure{MomentCause::kBase, file.error()});
  SegmentsAhead ahead(files, chain.segments, needed.size() - 1);
  const server::SegmentChain segments{chain.segments.size(), chain.until,
                                      [&](size_t number) { return ahead.Load(number); }};
  auto moment = server::WriteMoment(**file, segments, until, out);
  if (moment) return moment;
  Failure& failure = moment.error();
  if (failure.cause == MomentCause::kBase)
    failure.what = files.PathOf(base) + " is of no use: " + failure.what;
  if (failure.what.empty() && chain.resumes_at) failure.what = HoleText(chain);
  return moment;
}

// The damage of a base's first segments makes only that base useless.
std::string WhatRemains(const Catalogue& catalogue, const Piece& base, base::Stamp newest) {
  if (newest < base.until) {
    const auto older = std::ranges::find(catalogue.bases(), base);
    if (older == catalogue.bases().begin()) return "No earlier moment can be restored.";
    newest = std::min(std::max(newest, base.from), catalogue.ChainOf(*std::prev(older)).until);
  }
  return "The newest moment before that is " + MomentText(newest) + ".";
}

// Returns what is wrong with the file, or nothing.
std::string FaultOf(PieceFiles& files, const Piece& piece) {
  if (!piece.is_base) return files.LoadSegment(piece).error_or("");
  const auto file = files.Open(piece);
  if (!file) return file.error();
  const auto summary = copier::ReadRdb(**file);
  return summary ? "" : files.PathOf(piece) + " is damaged: " + summary.error().what;
}

}  // namespace

Result<MomentFile> WriteMomentFile(const Archive& archive, const Catalogue& catalogue,
                                   std::optional<base::Stamp> until, PendingFile& file) {
  auto opened = storage::SystemDisk().Open(file.path());
  if (!opened) return Fail(opened.error().what);
  UnsyncedFile out(std::move(*opened));
  PieceFiles files(archive, catalogue);
  std::vector<std::string> faults;
  for (const Piece& base : catalogue.bases() | std::views::reverse) {
    if (base.until > until.value_or(UINT64_MAX)) continue;
    if (const Status cleared = file.Clear(); !cleared) return std::unexpected(cleared.error());
    const Chain chain = catalogue.ChainOf(base);
    const auto moment = WriteFromBase(files, base, chain, until, out);
    // An older history would silently lack the writes of the newer one.
    if (moment && !until && base.history != catalogue.last_history()) {
      if (faults.empty()) faults.emplace_back("the newest changes have no base");
      return Fail(administration::Join(faults, "; ") + ". The newest moment before that is " +
                  MomentText(*moment) + ".");
    }
    if (moment) return MomentFile{*moment, std::move(faults)};
    const server::MomentFailure& failure = moment.error();
    if (failure.cause == MomentCause::kOther) return Fail(failure.what);
    if (!failure.what.empty()) faults.push_back(failure.what);
    if (failure.cause == MomentCause::kBase) continue;
    if (failure.what.empty()) faults.emplace_back("the changes do not reach that moment");
    const bool may_follow = failure.what.empty() && base.history == catalogue.last_history();
    return Fail(administration::Join(faults, "; ") + ". " +
                WhatRemains(catalogue, base, failure.newest) +
                (may_follow ? " If the backup is running, try again after its interval." : ""));
  }
  if (catalogue.bases().empty()) return Fail("the backup has changes, but no base (*.rdb)");
  if (faults.empty())
    return Fail("the backup has no such moment. " + PeriodsText(catalogue.Periods()));
  return Fail(administration::Join(faults, "; ") + ". There is no older base.");
}

Result<std::vector<Period>> VerifyPieces(const Archive& archive, Catalogue catalogue,
                                         administration::Terminal& terminal) {
  constexpr size_t kSegmentsAtOnce = 64;
  std::vector<std::string> faults;
  std::set<std::string> holes;
  for (const Piece& base : catalogue.bases()) {
    const Chain chain = catalogue.ChainOf(base);
    if (chain.resumes_at && holes.insert(HoleText(chain)).second) faults.push_back(HoleText(chain));
  }
  std::vector<std::span<const Piece>> batches;
  for (const Piece& base : catalogue.bases()) batches.emplace_back(&base, 1);
  for (const auto batch : catalogue.segments() | std::views::chunk(kSegmentsAtOnce))
    batches.emplace_back(batch);
  administration::ProgressBar bar(terminal);
  std::vector<Piece> damaged;
  for (size_t done = 0; done < batches.size(); ++done) {
    bar.Show("Verifying", done, batches.size());
    PieceFiles files(archive, catalogue);
    if (const Status status = files.Fetch(batches[done]); !status)
      return std::unexpected(status.error());
    for (const Piece& piece : batches[done]) {
      std::string fault = FaultOf(files, piece);
      if (fault.empty()) continue;
      faults.push_back(std::move(fault));
      damaged.push_back(piece);
    }
  }
  std::ranges::sort(damaged);
  catalogue.Remove(damaged);
  std::vector<Period> periods = catalogue.Periods();
  if (faults.empty()) return periods;
  return Fail(administration::Join(faults, "; ") + ". " + PeriodsText(periods) +
              " If that lacks the newest, start the backup again with --new-base.");
}

std::string PeriodsText(std::span<const Period> periods) {
  std::vector<std::string> texts;
  for (const Period& period : periods)
    texts.push_back("from " + MomentText(period.from) + " to " + MomentText(period.until));
  if (texts.empty()) return "No moment can be restored.";
  return "It can restore the moments " + administration::Join(texts, ", and ") + " (UTC).";
}

}  // namespace backup
