// The command follow.
#include <algorithm>
#include <atomic>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "server/transfer/changes/standby_relay.h"
#include "server/transfer/changes/standby_roles.h"
#include "tools/standby/definition_mirror.h"
#include "tools/standby/subcommands.h"

namespace standby {
namespace {

// Logs a trouble once, and its end. It has a terminal of its own, for any one thread.
class TroubleLog {
 public:
  TroubleLog(const administration::Terminal& terminal, std::string relief)
      : terminal_(terminal), relief_(std::move(relief)) {}

  void Note(const std::string& trouble) {
    if (std::exchange(trouble_, trouble) != trouble)
      terminal_.Note(trouble.empty() ? relief_ : trouble);
  }
  void NoteResult(const server::LinkResult<void>& result) {
    Note(result ? "" : "Trying again: " + result.error().what);
  }

 private:
  administration::Terminal terminal_;
  const std::string relief_;
  std::string trouble_;
};

class Follower {
 public:
  Follower(administration::Context& context, const administration::Connector& source)
      : terminal_(context.terminal),
        source_(context, source, "the source"),
        standby_(context, context.connector, "the standby"),
        mirror_(context, source) {}

  Status Run() {
    constexpr uint64_t kReadEveryMs = 20;
    constexpr uint64_t kRetryMs = 500;
    if (const server::LinkResult<void> begun = Begin(); !begun) return Fail(begun.error().what);
    CatchStopSignals();
    // Its requests would hold up the changes for several round trips.
    const std::jthread mirroring([this](const std::stop_token& stop) {
      while (!stop.stop_requested() && source_.Pause(kRetryMs)) Mirror(/*precedes_base=*/false);
    });
    for (uint64_t next_ms = 0; source_.Pause(next_ms - std::min(next_ms, base::ReadAwakeMs()));) {
      next_ms = base::ReadAwakeMs();
      const server::LinkResult<Outcome> outcome = relay_.Step();
      if (outcome == Outcome::kCurrent) next_ms += kReadEveryMs;
      is_following_ = relay_.is_following();
      if (is_following_) changes_log_.Note("");
      if (outcome && outcome != Outcome::kWritable) {
        may_begin_ = true;
        continue;
      }
      next_ms = base::ReadAwakeMs() + kRetryMs;
      if (outcome) changes_log_.Note(kWaiting);
      const server::LinkResult<void> status = outcome ? Begin() : std::unexpected(outcome.error());
      if (!status && status.error().is_final) return Fail(status.error().what);
      if (!outcome) changes_log_.NoteResult(status);
    }
    return {};
  }

 private:
  using Outcome = server::StandbyRelay::Outcome;
  static constexpr const char* kWaiting =
      "Waiting, because this cluster takes writes of its own. It follows after the next "
      "switchover, or once you give up its keys with loomcache-admin rejoin.";

  // Only a new and empty cluster becomes a standby without a question: at the start, or in the
  // place of a standby. So this command may run on both sides, and never undoes a promotion.
  server::LinkResult<void> Begin() {
    if (!may_begin_) return {};
    return BeginIfNew().transform([this](bool is_standby) { may_begin_ = is_standby; });
  }

  server::LinkResult<bool> BeginIfNew() {
    const server::LinkResult<server::StandbyView> view = server::ReadStandby(standby_);
    if (!view) return std::unexpected(view.error());
    if (view->record.state != server::StandbyState::kNever) return IsStandby(view->record.state);
    const client::Words status = {"OVERVIEW", "STATUS", "BRIEF"};
    const server::LinkResult<client::Reply> own = standby_.Ask(status);
    if (!own) return std::unexpected(own.error());
    if (own->Get("cluster").Get("keys").integer != 0) return false;
    const server::LinkResult<client::Reply> other = source_.Ask(status);
    if (!other) return std::unexpected(other.error());
    if (!other->Get("cluster").Get("standby").is_null()) return false;
    return server::AwaitNewBase(standby_).transform([] { return true; });
  }

  void Mirror(bool precedes_base) {
    const std::lock_guard lock(mirror_mutex_);
    const server::LinkResult<void> mirrored = mirror_.Run(precedes_base);
    if (!mirrored || is_following_) definitions_log_.NoteResult(mirrored);
  }

  administration::Terminal& terminal_;
  bool may_begin_ = true;
  std::atomic<bool> is_following_ = false;
  ClusterConnection source_;
  ClusterConnection standby_;
  TroubleLog changes_log_{terminal_, "The standby follows its source."};
  std::mutex mirror_mutex_;  // For the next two.
  DefinitionMirror mirror_;
  TroubleLog definitions_log_{terminal_,
                              "The users, settings, functions and indexes follow again."};
  server::StandbyRelay relay_{source_,
                              standby_,
                              {.log = [this](const std::string& line) { terminal_.Note(line); },
                               .before_load = [this] { Mirror(/*precedes_base=*/true); }}};
};

}  // namespace

Status Follow(administration::Context& context) {
  const Result<administration::Connector> source = ConnectorOfSource(context);
  if (!source) return std::unexpected(source.error());
  return Follower(context, *source).Run();
}

}  // namespace standby
