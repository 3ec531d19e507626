// CONFIG, and what follows from a changed setting.
#include <strings.h>

#include "resp/writer.h"
#include "server/call/replies.h"
#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/node/node_users.h"

namespace server {

namespace {

bool TouchesTls(const std::vector<std::string_view>& names_and_values) {
  for (size_t i = 0; i < names_and_values.size(); i += 2) {
    const std::string_view name = names_and_values[i];
    if (name.size() > 4 && strncasecmp(name.data(), "tls-", 4) == 0) return true;
  }
  return false;
}

}  // namespace

storage::Keeps Node::KeepsOf(const Settings& settings) {
  if (!settings.appendonly) return storage::Keeps::kNothing;
  return settings.appendfsync == AppendFsync::kAlways ? storage::Keeps::kAlways
                                                      : storage::Keeps::kLater;
}

std::string Node::ConfigGet(const std::vector<std::string>& patterns, int resp_version) {
  const std::vector<std::string_view> views(patterns.begin(), patterns.end());
  const Config::NamesAndValues found = config_.Get(views);
  std::string reply;
  resp::Writer writer(reply, resp_version);
  writer.Map(found.size());
  for (const auto& [name, value] : found) {
    writer.Bulk(name);
    writer.Bulk(value);
  }
  return reply;
}

std::string Node::ConfigSet(const std::vector<std::pair<std::string, std::string>>& pairs) {
  std::vector<std::string_view> flat;
  for (const auto& [name, value] : pairs) {
    flat.push_back(name);
    flat.push_back(value);
  }
  const Config before = config_;
  const Config::SetResult result = config_.Set(flat);
  if (!result) return commands::ErrorReply(result.error());
  const bool sets_oom_score =
      config_.settings().oom_score_adj != before.settings().oom_score_adj ||
      config_.settings().oom_score_adj_values != before.settings().oom_score_adj_values;
  const auto refuse = [&](std::string_view name, const std::string& why) {
    config_ = before;
    if (sets_oom_score) (void)oom_score_.Apply(before.settings());
    return commands::ErrorReply("ERR CONFIG SET failed (possibly related to argument '" +
                                std::string(name) + "') - " + why);
  };
  if (const int64_t possible = ClientsPossible(config_.settings().maxclients);
      config_.settings().maxclients != before.settings().maxclients &&
      config_.settings().maxclients > possible) {
    return refuse("maxclients",
                  "The operating system is not able to handle the specified number of clients, try "
                  "with " +
                      std::to_string(possible));
  }
  if (sets_oom_score && !oom_score_.Apply(config_.settings())) {
    return refuse("oom-score-adj",
                  "Failed to apply new oom_score_adj configuration, check server logs.");
  }
  std::string why;
  if (TouchesTls(flat) && !LoadTls(why)) {
    logging::Warn("TLS goes on with the certificates that it has: {}", why);
    return refuse(flat[0], "Unable to update TLS configuration. Check server logs.");
  }
  if (!KeepWhatIsKept()) {
    return refuse("appendfsync",
                  "The node cannot write down that it keeps less from now on: its disk is full or "
                  "fails");
  }
  for (const std::string& warning : config_.TakeWarnings()) logging::Warn("{}", warning);
  ApplySettings();
  users_->OnSettings(before.settings(), *settings_);
  return commands::OkReply();
}

std::string Node::ConfigRewrite() {
  std::string reply;
  resp::Writer writer(reply, 2);
  if (settings_->aclfile.empty() && !cluster_enabled_) {
    auto lines = users_->Lines(settings_->requirepass);
    if (!lines.empty() || !settings_->users.empty()) config_.SetUsers(std::move(lines));
  }
  if (const auto result = config_.Rewrite(); result) {
    writer.Ok();
  } else {
    writer.Error(result.error());
  }
  return reply;
}

// What is acknowledged from now on may be kept less well: that stands on the disk before it is so,
// for the next start must know that this node may have forgotten something.
bool Node::KeepWhatIsKept() {
  const storage::Keeps keeps = KeepsOf(config_.settings());
  if (keeps <= data_directory_->meta().keeps) return true;
  storage::NodeMeta changed = data_directory_->meta();
  changed.keeps = keeps;
  return SaveMeta(changed);
}

void Node::ApplySettings() {
  settings_ = std::make_shared<const Settings>(config_.settings());
  LimitClients();
  ApplyLogLevel(*settings_);
  shards_.shared().move_bandwidth.set_bytes_per_second(
      static_cast<uint64_t>(settings_->rebalance_bandwidth));
  OnAllShards([settings = settings_](Shard& shard) { shard.SetSettings(settings); });
}

void Node::ApplyLogLevel(const Settings& settings) {
  switch (settings.loglevel) {
    case LogLevel::kDebug:
      return logging::SetLevel(logging::Level::kDebug);
    case LogLevel::kVerbose:
    case LogLevel::kNotice:
      return logging::SetLevel(logging::Level::kInfo);
    case LogLevel::kWarning:
      return logging::SetLevel(logging::Level::kWarn);
  }
}

void Node::ResetStats() {
  OnAllShards([](Shard& shard) { shard.ResetStats(); });
  shards_.shared().lazy_free.ResetStats();
  over_memory_ms_ = 0;
}

}  // namespace server
