#include "tools/standby/cluster_connection.h"

#include <poll.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <future>
#include <stop_token>
#include <utility>

#include "base/clock.h"
#include "tools/backup/download.h"
#include "tools/inspector/read_only_disk.h"

namespace standby {
namespace {

constexpr uint64_t kStopCheckMs = 100;

std::atomic<bool> has_stop_signal = false;

}  // namespace

void CatchStopSignals() {
  for (const int number : {SIGTERM, SIGINT})
    std::signal(number, [](int) { has_stop_signal = true; });
}

ClusterConnection::ClusterConnection(const administration::Context& context,
                                     administration::Connector connector, std::string title)
    : arguments_(context.arguments),
      terminal_(context.terminal),
      connector_(std::move(connector)),
      title_(std::move(title)) {}

server::LinkResult<client::Connection*> ClusterConnection::Connect() {
  if (node_) return &*node_;
  auto node = connector_.Connect();
  if (!node)
    return std::unexpected(
        server::LinkError{title_ + ": " + node.error().message, !has_connected_});
  has_connected_ = true;
  return &node_.emplace(std::move(*node));
}

server::LinkError ClusterConnection::Failed(const client::Error& error, const std::string& step) {
  node_.reset();
  connector_.PreferNext();
  const std::string what = error.what.substr(error.what.starts_with("ERR ") ? 4 : 0);
  return {step + " on " + title_ + " failed: " + what, backup::IsFinal(error)};
}

server::LinkResult<client::Reply> ClusterConnection::Ask(const client::Words& words) {
  const server::LinkResult<client::Connection*> node = Connect();
  if (!node) return std::unexpected(node.error());
  client::Result<client::Reply> reply = (*node)->Call(words);
  if (!reply) return std::unexpected(Failed(reply.error(), words[0] + " " + words[1]));
  return std::move(*reply);
}

server::LinkResult<std::vector<std::string>> ClusterConnection::Call(const client::Words& words) {
  server::LinkResult<client::Reply> reply = Ask(words);
  if (!reply) return std::unexpected(reply.error());
  std::vector<std::string> texts;
  if (reply->elements.empty()) texts.push_back(std::move(reply->text));
  for (client::Reply& each : reply->elements) texts.push_back(std::move(each.text));
  return texts;
}

server::LinkResult<std::unique_ptr<storage::File>> ClusterConnection::FetchBase() {
  node_.reset();  // It would be idle for long.
  backup::PendingFile file;
  if (const administration::Status created = file.Create(backup::ScratchFolder()); !created)
    return std::unexpected(server::LinkError{created.error().message, /*is_final=*/true});
  administration::Context context{arguments_, terminal_, connector_};
  std::stop_source stop;
  auto fetch = std::async(std::launch::async, [&] {
    return backup::Download(context, &file, {.is_base = true, .stop = stop.get_token()});
  });
  while (fetch.wait_for(std::chrono::milliseconds(kStopCheckMs)) != std::future_status::ready) {
    if (has_stop_signal) stop.request_stop();
  }
  const administration::Result<backup::Downloaded> download = fetch.get();
  if (!download) return server::FailLink(title_ + ": " + download.error().message);
  if (download->missing_keys != 0) {
    return server::FailLink(std::to_string(download->missing_keys) + " keys of " + title_ +
                            " have unreadable values. UNREADABLE KEYS names them");
  }
  auto opened = inspector::MakeReadOnlyDisk()->Open(file.path());
  if (!opened) return server::FailLink(opened.error().what);
  return std::move(*opened);
}

bool ClusterConnection::Pause(uint64_t duration_ms) {
  const uint64_t end_ms = base::ReadAwakeMs() + duration_ms;
  for (uint64_t now_ms = 0; !has_stop_signal && (now_ms = base::ReadAwakeMs()) < end_ms;)
    poll(nullptr, 0, static_cast<int>(std::min(end_ms - now_ms, kStopCheckMs)));
  return !has_stop_signal;
}

}  // namespace standby
