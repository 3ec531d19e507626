#include "tools/backup/continuous_backup.h"

#include <poll.h>

#include <algorithm>
#include <csignal>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/field_codec.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "server/transfer/changes/segment.h"
#include "tools/administration/frame/text.h"
#include "tools/backup/base_job.h"
#include "tools/backup/download.h"
#include "tools/backup/piece_files.h"
#include "tools/backup/setup.h"
#include "tools/copier/servers.h"

namespace backup {
namespace {

constexpr uint64_t kMinuteMs = 60'000;
constexpr uint64_t kDayMs = 1440 * kMinuteMs;
constexpr size_t kSegmentBytes = 32 << 20;
// A base is due once the changes are as large as the last one, which bounds the time of a restore.
constexpr uint64_t kBytesBetweenBasesMin = 256 << 20;

volatile std::sig_atomic_t is_stopping = 0;

struct Schedule {
  uint64_t interval_ms = 0;
  uint64_t keep_ms = 0;
};

Result<Schedule> ScheduleOf(const administration::Arguments& arguments) {
  constexpr auto kUsage = administration::Failure::Kind::kUsage;
  if (!arguments.Has("into")) return Fail("--continuous needs --into", kUsage);
  for (const std::string option : {"keep", "valkey", "redis-indexes"}) {
    if (arguments.Has(option)) return Fail("--continuous excludes --" + option, kUsage);
  }
  const Result<int64_t> interval_s = arguments.Number("interval", 1, 60, 10);
  if (!interval_s) return std::unexpected(interval_s.error());
  const std::map<char, uint64_t> units = {
      {'s', 1000}, {'m', kMinuteMs}, {'h', 60 * kMinuteMs}, {'d', kDayMs}};
  const std::string keep = arguments.Text("keep-for").value_or("7d");
  const auto count = base::ParseNumber<uint16_t>(keep.substr(0, keep.size() - 1));
  if (!count || *count == 0 || !units.contains(keep.back()))
    return Fail("--keep-for takes a number and s, m, h or d, such as 36h or 7d", kUsage);
  return Schedule{static_cast<uint64_t>(*interval_s) * 1000, *count * units.at(keep.back())};
}

class ContinuousBackup {
 public:
  ContinuousBackup(administration::Context& context, const Location& location, Schedule schedule,
                   Catalogue catalogue)
      : context_(context),
        archive_(location.archive),
        name_(location.series),
        schedule_(schedule),
        catalogue_(std::move(catalogue)) {}

  Status Run() {
    constexpr int kIdleMs = 200;
    constexpr int kRetryMs = 1000;
    if (Status status = Resume(); !status) return status;
    while (is_stopping == 0) {
      Status status = Step();
      if (!status && is_final_) return status;
      NoteTrouble(status);
      if (!status) poll(nullptr, 0, kRetryMs);
      if (status && merger_ && !merger_->is_behind()) poll(nullptr, 0, kIdleMs);
    }
    return merger_ ? StoreSegment() : Status();
  }

 private:
  Status Resume() {
    if (catalogue_.segments().empty()) return {};
    const Piece& last = catalogue_.segments().back();
    PieceFiles files(archive_, catalogue_);
    if (Status fetched = files.Fetch({&last, 1}); !fetched) return fetched;
    const auto segment = files.LoadSegment(last);
    if (!segment) {
      Log(segment.error() + ", so a new history begins.");
      return {};
    }
    history_ = last.history;
    // The last segment may have been stored just before the base that it asks for.
    const bool has_that_base = HasBase() && catalogue_.bases().back().until >= last.from;
    const uint64_t bytes_until_base =
        std::max(segment->bytes_until_base, has_that_base ? kBytesBetweenBasesMin : 0);
    Begin(segment->end, context_.arguments.Has("new-base") ? 0 : bytes_until_base);
    Log("Continuing after " + MomentText(last.until) + ".");
    return {};
  }

  void Begin(const server::ReadProgress& start, uint64_t bytes_until_base) {
    merger_.emplace(name_, start);
    stored_ = start;
    open_ = {.from = start.until, .bytes_until_base = bytes_until_base};
    open_bytes_ = 0;
    definitions_.reset();
  }

  // A failed store comes first, so that no more changes collect in memory.
  Status Step() {
    if (merger_ && IsSegmentDue()) {
      if (Status status = StoreSegment(); !status) return status;
    }
    if (!node_) {
      auto node = context_.connector.Connect();
      is_final_ = !node && !has_connected_;  // The address or the password may be wrong.
      if (!node) return std::unexpected(node.error());
      node_.emplace(std::move(*node));
      has_connected_ = true;
    }
    if (!merger_) return Attach();
    const bool begins_base = !base_ && IsBaseDue();
    if (Status status = Read(begins_base); !status || !merger_) return status;
    if (begins_base) {
      const Piece piece{history_, recorded_at_, open_.from, /*is_base=*/true};
      base_ = std::make_unique<BaseJob>(context_, archive_, piece);
    }
    if (Status status = base_ ? AdvanceBase() : Status(); !status) return status;
    return Maintain();
  }

  // Two backups of one name would end each other's history, again and again.
  Status RefuseUsedName() {
    const server::ChangesRequest probe{name_, stored_.history, /*awaited=*/0, {{}}};
    const auto reply = node_->Call({"CHANGES", "READ", base::EncodeFields(probe)});
    if (!reply) return Failed(reply.error(), "follow the changes", "+changes");
    const auto changes = base::DecodeFields<server::PartitionChanges>(reply->At(1).text);
    if (!changes || changes->status != server::PartitionChanges::Status::kOtherReader) return {};
    return Fail("another continuous backup has had the name " + name_ +
                " within the last 30 seconds. Give each its own with --name.");
  }

  Status Attach() {
    if (Status status = is_attaching_ ? Status() : RefuseUsedName(); !status) return status;
    is_attaching_ = true;
    const auto reply = node_->Call({"CHANGES", "ATTACH", name_});
    if (!reply) return Failed(reply.error(), "follow the changes", "+changes");
    const auto attachment = base::DecodeFields<server::Attachment>(reply->text);
    is_final_ = !attachment || attachment->positions.empty();
    if (is_final_) return Fail("the server runs another release than this program");
    history_ = catalogue_.last_history() + 1;
    Begin(server::ReadProgress::Of(*attachment), /*bytes_until_base=*/0);
    next_base_ms_ = 0;
    is_attaching_ = false;
    return {};
  }

  // Definitions get the stamp of the reply that follows them, so no moment has any from later.
  Status Read(bool records_definitions) {
    std::optional<server::StampedDefinitions> definitions;
    if (records_definitions || base::ReadAwakeMs() >= defined_ms_ + 1000) {
      auto read = ReadDefinitions(*node_, context_.arguments);
      if (!read) {
        return Failed(read.error(), "read the users, settings, functions and indexes",
                      std::string(kDefinitionRights));
      }
      defined_ms_ = base::ReadAwakeMs();
      if (records_definitions || *read != definitions_) definitions = std::move(*read);
    }
    const auto reply =
        node_->Call({"CHANGES", "READ", base::EncodeFields(merger_->Request(stored_))});
    if (!reply) return Failed(reply.error(), "read the changes", "+changes");
    if (reply->elements.empty()) return Fail("the server runs another release than this program");
    if (definitions) {
      definitions_ = definitions;
      definitions->stamp = recorded_at_ = static_cast<base::Stamp>(reply->elements[0].integer);
      open_.definitions.push_back(std::move(*definitions));
    }
    return Merge(std::span(reply->elements).subspan(1));
  }

  Status Merge(std::span<const client::Reply> partitions) {
    std::vector<std::string_view> replies;
    for (const client::Reply& each : partitions) replies.push_back(each.text);
    const size_t before = open_.changes.size();
    if (const auto added = merger_->Add(replies, open_.changes); !added)
      return OnGap(added.error());
    for (const server::LoggedChange& change : std::span(open_.changes).subspan(before))
      open_bytes_ += change.bytes();
    return {};
  }

  Status OnGap(const std::string& why) {
    if (Status status = StoreSegment(); !status) return status;
    Log("The changes end at " + MomentText(stored_.until) + ", because " + why +
        ". Later moments can be restored from the next base on.");
    may_have_unlisted_base_ = may_have_unlisted_base_ || base_;
    base_.reset();
    merger_.reset();
    return {};
  }

  Status Failed(const client::Error& error, const std::string& step, const std::string& rights) {
    is_final_ = IsFinal(error) ||
                (!merger_ && error.what.starts_with("ERR") && error.code == client::Code::kRefused);
    node_.reset();
    context_.connector.PreferNext();
    if (base_) base_->OnReadFailed(merger_->progress().until);
    return FailureToDo(step, error, rights);
  }

  // A partition that has left the stream keeps its log only briefly. Without writes, a segment each
  // minute shows that the backup is alive.
  bool IsSegmentDue() const {
    const server::ReadProgress progress = merger_->progress();
    const auto partition = &server::ReadPosition::partition;
    const bool is_idle = open_.changes.empty() && open_.definitions.empty();
    return open_bytes_ >= kSegmentBytes ||
           !std::ranges::equal(progress.positions, stored_.positions, {}, partition, partition) ||
           (base_ && base_->awaited().value_or(UINT64_MAX) <= progress.until) ||
           base::ReadAwakeMs() >= stored_ms_ + schedule_.interval_ms * (is_idle ? 6 : 1);
  }

  Status StoreSegment() {
    open_.end = merger_->progress();
    if (open_.end.until == open_.from) return {};
    open_.bytes_until_base -= std::min(open_.bytes_until_base, open_bytes_);
    const Piece piece{history_, open_.end.until, open_.from};
    PendingFile file;
    Status status = archive_.Begin(file);
    if (status) status = file.Append(server::EncodeSegment(open_));
    if (status) status = archive_.Store(file, catalogue_.NameOf(piece));
    if (!status && base_) base_->OnReadFailed(open_.end.until);  // Nothing is read meanwhile.
    if (!status) return status;
    catalogue_.Add(piece);
    stored_ = open_.end;
    stored_ms_ = base::ReadAwakeMs();
    open_ = {.from = stored_.until, .bytes_until_base = open_.bytes_until_base};
    open_bytes_ = 0;
    return {};
  }

  bool HasBase() const {
    return !catalogue_.bases().empty() && catalogue_.bases().back().history == history_;
  }

  bool IsBaseDue() const {
    if (base::ReadAwakeMs() < next_base_ms_) return false;
    const uint64_t age_ms_max = std::min(schedule_.keep_ms, kDayMs);
    return !HasBase() || open_.bytes_until_base == 0 ||
           stored_.until > catalogue_.bases().back().until + 1000 * age_ms_max;
  }

  Status AdvanceBase() {
    const Result<std::optional<BaseJob::Base>> done = base_->Advance(catalogue_, stored_.until);
    if (done && !*done) return {};
    base_.reset();
    if (!done) {
      is_final_ = done.error().message.contains("NOPERM");
      if (is_final_) return std::unexpected(done.error());
      may_have_unlisted_base_ = true;
      base_pause_ms_ = std::clamp<uint64_t>(2 * base_pause_ms_, 1000, 15 * kMinuteMs);
      next_base_ms_ = base::ReadAwakeMs() + base_pause_ms_;
      Log("A base has failed, and will be taken again: " + done.error().message);
      return {};
    }
    const BaseJob::Base& base = **done;
    base_pause_ms_ = maintained_ms_ = 0;
    open_.bytes_until_base = std::max(base.bytes, kBytesBetweenBasesMin);
    catalogue_.Add(base.piece);
    Log("Stored a base of " + administration::Bytes(base.bytes) + " at " +
        MomentText(base.piece.until) + ".");
    return {};
  }

  // Tells the cluster how far the backup reaches, and deletes what is too old. A server's clock
  // that is far ahead must not make recent files look old.
  Status Maintain() {
    if (!HasBase() || (maintained_ms_ != 0 && base::ReadAwakeMs() < maintained_ms_ + kMinuteMs))
      return {};
    maintained_ms_ = base::ReadAwakeMs();
    const base::Stamp now = base::StampOfMs(copier::UnixMs());
    if (stored_.until > now + 1000 * kMinuteMs)
      Log("A server's clock is ahead: the newest moment is " + MomentText(stored_.until) + ".");
    const base::Stamp newest = std::min(now, stored_.until);
    const auto reply = node_->Call({"CHANGES", "STORED", name_, std::to_string(newest / 1000)});
    if (!reply) return Failed(reply.error(), "tell the cluster of the backup", "+changes");
    if (may_have_unlisted_base_) {
      const Result<std::vector<std::string>> listed = archive_.ListAll();
      if (!listed) return std::unexpected(listed.error());
      catalogue_ = Catalogue(name_, *listed);
      may_have_unlisted_base_ = false;
    }
    const std::vector<Piece> obsolete =
        catalogue_.Obsolete(newest - std::min(newest, 1000 * schedule_.keep_ms));
    std::vector<std::string> names;
    for (const Piece& piece : obsolete) names.push_back(catalogue_.NameOf(piece));
    catalogue_.Remove(obsolete);  // After a failure, the next start finds them again.
    return archive_.RemoveAll(names);
  }

  void NoteTrouble(const Status& status) {
    const std::string trouble = status ? "" : status.error().message;
    if (std::exchange(trouble_, trouble) == trouble) return;
    Log(status ? "The backup goes on." : "Trying again: " + trouble);
  }

  void Log(const std::string& line) { context_.terminal.Note(line); }

  administration::Context& context_;
  const Archive& archive_;
  const std::string name_;
  const Schedule schedule_;
  Catalogue catalogue_;
  std::optional<client::Connection> node_;
  std::string trouble_;
  bool is_final_ = false;  // Waiting cannot mend the last failure.
  bool has_connected_ = false;
  bool is_attaching_ = false;  // An attempt may have reached some partitions.

  uint32_t history_ = 0;
  std::optional<server::LogMerger> merger_;
  server::ReadProgress stored_;
  server::Segment open_;
  uint64_t open_bytes_ = 0;
  std::optional<server::StampedDefinitions> definitions_;  // The last recorded, without a stamp.
  base::Stamp recorded_at_ = 0;
  std::unique_ptr<BaseJob> base_;
  bool may_have_unlisted_base_ = false;  // An upload may have arrived after all.

  uint64_t stored_ms_ = base::ReadAwakeMs();  // Monotonic, like the next three.
  uint64_t defined_ms_ = 0;
  uint64_t maintained_ms_ = 0;
  uint64_t next_base_ms_ = 0;
  uint64_t base_pause_ms_ = 0;
};

}  // namespace

Status BackUpContinuously(administration::Context& context, const Location& location) {
  const Result<Schedule> schedule = ScheduleOf(context.arguments);
  if (!schedule) return std::unexpected(schedule.error());
  if (Status status = location.archive.MakeFolder(); !status) return status;
  const Result<std::vector<std::string>> names = location.archive.ListAll();
  if (!names) return std::unexpected(names.error());
  for (const int number : {SIGTERM, SIGINT}) std::signal(number, [](int) { is_stopping = 1; });
  return ContinuousBackup(context, location, *schedule, Catalogue(location.series, *names)).Run();
}

}  // namespace backup
