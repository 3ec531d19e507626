#include "tools/backup/base_job.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "server/transfer/changes/moment.h"
#include "tools/backup/download.h"
#include "tools/inspector/read_only_disk.h"

namespace backup {
namespace {

bool IsReady(const auto& future) {
  return future.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
}

}  // namespace

BaseJob::BaseJob(const administration::Context& context, const Archive& archive, const Piece& piece)
    : archive_(archive),
      terminal_(context.terminal),
      connector_(context.connector),
      context_{context.arguments, terminal_, connector_},
      fetched_(std::async(std::launch::async, &BaseJob::Fetch, this, piece)) {}

Result<BaseJob::Base> BaseJob::Fetch(Piece piece) {
  if (const Status status = archive_.Begin(file_); !status) return std::unexpected(status.error());
  const Result<Downloaded> download =
      Download(context_, &file_, {.is_base = true, .stop = stop_.get_token()});
  if (!download) return std::unexpected(download.error());
  if (download->missing_keys != 0) {
    return Fail(std::to_string(download->missing_keys) +
                " keys have unreadable values. UNREADABLE KEYS names them.");
  }
  const auto file = inspector::MakeReadOnlyDisk()->Open(file_.path());
  if (!file) return Fail(file.error().what);
  const auto mark = server::ReadBaseMark(**file);
  if (!mark) return Fail(mark.error());
  piece.until = std::max(piece.until, mark->some_until);
  return Base{piece, download->bytes};
}

void BaseJob::OnReadFailed(base::Stamp read_until) {
  unbroken_until_ = std::min(unbroken_until_, read_until);
}

std::optional<base::Stamp> BaseJob::awaited() const {
  return base_ && !stored_.valid() ? std::optional(base_->piece.until) : std::nullopt;
}

Result<std::optional<BaseJob::Base>> BaseJob::Advance(const Catalogue& catalogue,
                                                      base::Stamp stored_until) {
  if (!base_) {
    if (!IsReady(fetched_)) return std::nullopt;
    const Result<Base> fetched = fetched_.get();
    if (!fetched) return std::unexpected(fetched.error());
    base_ = *fetched;
  }
  // A partition that has lost its majority meanwhile may have lost writes that the base has.
  if (unbroken_until_ < base_->piece.until)
    return Fail("the changes were interrupted at its moment");
  if (stored_until < base_->piece.until) return std::nullopt;
  if (!stored_.valid()) {
    stored_ = std::async(std::launch::async, [this, name = catalogue.NameOf(base_->piece)] {
      Status status = archive_.Store(file_, name);
      if (status) ReportToCluster(context_, base_->bytes);
      return status;
    });
  }
  if (!IsReady(stored_)) return std::nullopt;
  if (const Status status = stored_.get(); !status) return std::unexpected(status.error());
  return base_;
}

}  // namespace backup
