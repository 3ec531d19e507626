// The commands promote, switchover and rejoin.
#include <algorithm>
#include <filesystem>
#include <format>
#include <set>
#include <string>
#include <system_error>
#include <utility>

#include "base/clock.h"
#include "base/json.h"
#include "server/transfer/changes/standby_roles.h"
#include "tools/administration/frame/text.h"
#include "tools/backup/archive.h"
#include "tools/backup/catalogue.h"
#include "tools/backup/pending_file.h"
#include "tools/copier/servers.h"
#include "tools/standby/definition_mirror.h"
#include "tools/standby/subcommands.h"

namespace standby {
namespace {

using server::StandbyState;

uint64_t LagMsOf(const server::StandbyView& view) {
  const auto now_ms = static_cast<uint64_t>(copier::UnixMs());
  return now_ms - std::min(now_ms, view.record.until / 1000);
}

std::string WhatMayBeMissing(const server::StandbyView& view) {
  if (view.record.until == 0) return "It has no data from a source.";
  if (view.record.state == StandbyState::kDamaged)
    return "It is damaged: it lacks some keys, or has a part of a transaction.";
  return "It has the source's writes up to " + backup::MomentText(view.record.until) +
         " UTC. Those of the " + administration::Duration(LagMsOf(view)) + " since may be missing.";
}

// Writes effects as the commands of an append-only file.
class LostWrites {
 public:
  explicit LostWrites(std::string path) : path_(std::move(path)) {}

  // The error of a gap is final.
  server::LinkResult<void> Save(ClusterConnection& cluster,
                                const server::StandbyPosition& position) {
    Status status = file_.Create(backup::SplitPath(path_).first);
    if (!status) return server::FailLink(status.error().message);
    const auto read =
        server::ForEachLaterWrite(cluster, position, [&](const server::ChangeEffect& effect) {
          status = Add(effect);
          return status ? server::ChangeStatus() : std::unexpected(status.error().message);
        });
    if (!read) return read;
    status = file_.Append(bytes_);
    if (status) status = file_.Publish(path_);
    return status ? read : server::FailLink(status.error().message);
  }

  uint64_t count() const { return count_; }
  const std::set<std::string>& omitted_keys() const { return omitted_keys_; }

 private:
  Status Add(const server::ChangeEffect& effect) {
    constexpr size_t kBufferBytes = 1 << 20;
    client::Words words(effect.args.begin(), effect.args.end());
    // The command before may have stored a placeholder for that value.
    if (effect.command->verb() == server::Verb::kStoreStaged) {
      omitted_keys_.insert(words[1]);
      words = {"DEL", words[1]};
    } else if (effect.command->Has(server::kOwnEffect)) {
      return {};
    }
    if (std::exchange(database_, effect.database) != effect.database)
      client::AppendCommand(bytes_, {"SELECT", std::to_string(database_)});
    client::AppendCommand(bytes_, words);
    ++count_;
    return bytes_.size() < kBufferBytes ? Status() : file_.Append(std::exchange(bytes_, {}));
  }

  const std::string path_;
  backup::PendingFile file_;
  std::string bytes_;
  int database_ = -1;
  uint64_t count_ = 0;
  std::set<std::string> omitted_keys_;
};

Status SaveLostWrites(administration::Context& context, ClusterConnection& own,
                      const server::StandbyView& promoted, const std::string& path,
                      base::Json& json) {
  LostWrites writes(path);
  const server::LinkResult<void> saved = writes.Save(own, promoted.position);
  if (!saved && !saved.error().is_final) return Fail(saved.error().what);
  if (!saved) {
    return Fail("the writes that the source lacks cannot be saved: " + saved.error().what +
                ". Take a backup of this cluster instead, send it CHANGES FORGET " +
                promoted.position.reader + ", and run this command again");
  }
  json["file"] = path;
  std::string text = "Saved the commands that the source lacks in " + path + ": " +
                     administration::Count(writes.count()) + ".\n";
  for (const std::string& key : writes.omitted_keys())
    text += "Not saved, because it arrived in pieces: " + administration::Printable(key) + "\n";
  context.terminal.Print(text);
  json["saved"] = writes.count();
  return {};
}

}  // namespace

Status Promote(administration::Context& context) {
  constexpr uint64_t kLagOfRunningSourceMs = 3000;
  if (const auto node = context.connector.Connect(); !node) return std::unexpected(node.error());
  ClusterConnection standby(context, context.connector, "the standby");
  server::LinkResult<server::StandbyView> view = server::ReadStandby(standby);
  if (!view) return Fail(view.error().what);
  if (view->record.state == StandbyState::kNever) return Fail("this cluster is no standby");
  if (view->record.state == StandbyState::kLoading)
    return Fail(
        "this standby has only a part of its source's keys: let loomcache-admin follow finish");
  if (IsStandby(view->record.state)) {
    const bool is_running = LagMsOf(*view) < kLagOfRunningSourceMs;
    Status confirmed = context.terminal.Confirm(
        WhatMayBeMissing(*view) +
        (is_running ? " If the source is still running, it will go on taking writes; "
                      "loomcache-admin switchover prevents that."
                    : "") +
        " Let this standby take writes?");
    if (!confirmed) return confirmed;
    view = standby.Call({"STANDBY", "PROMOTE"}).and_then([&](auto&&) {
      return server::ReadStandby(standby);
    });
    if (!view) return Fail(view.error().what);
  }
  context.terminal.Print("This cluster takes writes. " + WhatMayBeMissing(*view) + "\n");
  context.terminal.PrintJson({{"promoted", true}, {"until_us", view->record.until}});
  return {};
}

Status SwitchOver(administration::Context& context) {
  const Result<administration::Connector> connector = ConnectorOfSource(context);
  if (!connector) return std::unexpected(connector.error());
  Status confirmed =
      context.terminal.Confirm("Let this standby take writes, and make the source refuse them?");
  if (!confirmed) return confirmed;
  ClusterConnection source(context, *connector, "the source");
  ClusterConnection standby(context, context.connector, "the standby");
  DefinitionMirror mirror(context, *connector);
  uint64_t paused_at_ms = base::ReadAwakeMs();
  std::string advice;
  const server::LinkResult<void> switched = server::SwitchOver(source, standby, [&] {
    const auto mirrored = mirror.Run();
    paused_at_ms = base::ReadAwakeMs();
    advice = ". No write is lost. If neither cluster takes writes now, run this command again";
    return mirrored;
  });
  if (!switched) return Fail(switched.error().what + advice);
  const uint64_t pause_ms = base::ReadAwakeMs() - paused_at_ms;
  context.terminal.Print(
      "This cluster takes writes, after a pause of " + administration::Count(pause_ms) +
      " ms. Send the clients here. loomcache-admin follow must run for the other "
      "cluster, which is the standby now.\n");
  context.terminal.PrintJson({{"promoted", true}, {"pause_ms", pause_ms}});
  return {};
}

Status Rejoin(administration::Context& context) {
  const Result<administration::Connector> connector = ConnectorOfSource(context);
  if (!connector) return std::unexpected(connector.error());
  ClusterConnection source(context, *connector, "the source");
  ClusterConnection own(context, context.connector, "this cluster");
  const server::LinkResult<server::StandbyView> other = server::ReadStandby(source);
  if (!other) return Fail(other.error().what);
  server::LinkResult<bool> was_source = false;
  if (other->record.state == StandbyState::kPromoted)
    was_source = server::Continues(own, other->position);
  if (!was_source) return Fail(was_source.error().what);
  const std::string path = context.arguments.Text("output").value_or(
      std::format("lost-writes-{}.aof", copier::UnixMs()));
  if (std::error_code ignored; *was_source && std::filesystem::exists(path, ignored))
    return Fail(path + " exists, and may be the only copy of other writes: name a new file");
  Status confirmed = context.terminal.Confirm(
      std::string(*was_source
                      ? "The writes that the source lacks will be saved in a file."
                      : "What only this cluster has will be lost, unless it has a backup.") +
      " Refuse writes on " + context.connector.url().address.ToString() +
      " and its cluster, and let loomcache-admin follow replace its data?");
  if (!confirmed) return confirmed;
  if (const auto demoted = own.Call({"STANDBY", "DEMOTE"}); !demoted)
    return Fail(demoted.error().what);
  base::Json json = {{"saved", 0}};
  if (Status saved = *was_source ? SaveLostWrites(context, own, *other, path, json) : Status();
      !saved)
    return saved;
  const server::LinkResult<void> status = server::AwaitNewBase(own);
  if (!status) return Fail(status.error().what + ". Then run this command again");
  context.terminal.Print(
      "This cluster is a standby now. loomcache-admin follow replaces its data.\n");
  context.terminal.PrintJson(json);
  return {};
}

}  // namespace standby
