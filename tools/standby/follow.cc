// The command follow.
#include <algorithm>
#include <chrono>
#include <future>
#include <string>
#include <utility>

#include "base/clock.h"
#include "server/transfer/changes/standby_relay.h"
#include "server/transfer/changes/standby_roles.h"
#include "tools/standby/definition_mirror.h"
#include "tools/standby/subcommands.h"

namespace standby {
namespace {

// Logs a trouble once, and its end.
class TroubleLog {
 public:
  TroubleLog(administration::Terminal& terminal, std::string relief)
      : terminal_(terminal), relief_(std::move(relief)) {}

  void Note(const std::string& trouble) {
    if (std::exchange(trouble_, trouble) != trouble)
      terminal_.Note(trouble.empty() ? relief_ : trouble);
  }
  void Note(const server::LinkError& error) {
    Note(error.what.empty() ? "" : "Trying again: " + error.what);
  }

 private:
  administration::Terminal& terminal_;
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
    for (uint64_t pause_ms = 0; source_.Pause(pause_ms);) {
      const uint64_t next_ms = base::ReadAwakeMs() + kReadEveryMs;
      const bool has_fetched = IsMirrorIdle();
      const server::LinkResult<Outcome> outcome = relay_.Step();
      if (!outcome && outcome.error().is_final) return Fail(outcome.error().what);
      if (outcome == Outcome::kWritable) {
        changes_log_.Note(
            "Waiting, because this cluster takes writes of its own. loomcache-admin rejoin lets "
            "the source's data replace its keys.");
        pause_ms = kRetryMs;
        continue;
      }
      if (!outcome) changes_log_.Note(outcome.error());
      if (relay_.is_following()) changes_log_.Note(std::string());
      // Only a source that still has the standby's data may take its users and functions away.
      if (has_fetched) StartMirror(/*applies=*/relay_.is_following());
      pause_ms = !outcome ? kRetryMs : next_ms - std::min(next_ms, base::ReadAwakeMs());
      if (outcome == Outcome::kBehind) pause_ms = 0;
    }
    return {};
  }

 private:
  using Outcome = server::StandbyRelay::Outcome;

  // Only a new cluster becomes a standby without a question. So this command may run on both sides,
  // and its restart never undoes a promotion.
  server::LinkResult<void> Begin() {
    if (const server::LinkResult<void> fetched = mirror_.Fetch(); !fetched) return fetched;
    const server::LinkResult<server::StandbyView> view = server::ReadStandby(standby_);
    if (!view) return std::unexpected(view.error());
    if (view->record.state != server::StandbyState::kNever) return {};
    const client::Words status = {"OVERVIEW", "STATUS", "BRIEF"};
    const server::LinkResult<client::Reply> own = standby_.Ask(status);
    const server::LinkResult<client::Reply> other = own ? source_.Ask(status) : own;
    if (!other) return std::unexpected(other.error());
    if (own->Get("cluster").Get("keys").integer != 0 ||
        !other->Get("cluster").Get("standby").is_null())
      return {};
    return server::AwaitNewBase(standby_);
  }

  bool IsMirrorIdle() const {
    return !mirrored_.valid() ||
           mirrored_.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  }

  // Its requests would hold up the changes for several round trips.
  void StartMirror(bool applies) {
    constexpr uint64_t kMirrorEveryMs = 500;
    if (mirrored_.valid()) definitions_log_.Note(mirrored_.get().error_or({}));
    mirrored_ = std::async(std::launch::async, [this, applies] {
      const server::LinkResult<void> applied =
          applies ? mirror_.Apply() : server::LinkResult<void>();
      source_.Pause(kMirrorEveryMs);
      const server::LinkResult<void> fetched = mirror_.Fetch();
      // The relay reports a source that is away.
      return applied && !fetched && fetched.error().is_final ? fetched : applied;
    });
  }

  void MirrorNow() {
    if (mirrored_.valid()) (void)mirrored_.get();
    definitions_log_.Note(mirror_.Apply().error_or({}));
  }

  administration::Terminal& terminal_;
  ClusterConnection source_;
  ClusterConnection standby_;
  DefinitionMirror mirror_;
  TroubleLog changes_log_{terminal_, "The standby follows its source."};
  TroubleLog definitions_log_{terminal_, "The standby has the source's definitions again."};
  server::StandbyRelay relay_{source_,
                              standby_,
                              {.log = [this](const std::string& line) { terminal_.Note(line); },
                               .before_load = [this] { MirrorNow(); }}};
  std::future<server::LinkResult<void>> mirrored_;  // It uses the members above.
};

}  // namespace

Status Follow(administration::Context& context) {
  const Result<administration::Connector> source = ConnectorOfSource(context);
  if (!source) return std::unexpected(source.error());
  return Follower(context, *source).Run();
}

}  // namespace standby
