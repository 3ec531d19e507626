// Scripts on a shard, and its clients while one of them takes long.
#include <cstdlib>
#include <tuple>
#include <utility>

#include "server/client/client_session.h"
#include "server/io/listener.h"
#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/partition/partition_call.h"
#include "server/shard/script_host.h"
#include "server/shard/shard.h"

namespace server {

scripting::Engine* Shard::scripts() {
  if (!scripts_) scripts_ = std::make_unique<ScriptHost>(*this);
  return &scripts_->engine();
}

const scripting::LongScripts* Shard::long_scripts() const { return &node_.long_scripts(); }

void Shard::KillScript(scripting::Kind kind, std::function<void(std::string)> answer) {
  node_.long_scripts().Kill(kind, [this, answer = std::move(answer)](std::string_view error) {
    node_.OnShard(*this, [answer, error = std::string(error)](Shard&) { answer(error); });
  });
}

void Shard::ShareScript(std::optional<std::string_view> source, std::function<void()> done) {
  if (!topology_->cluster_enabled || !settings_->forwards()) return done();
  constexpr uint64_t kWaitMs = 1000;
  (void)scripts();  // Makes what keeps the answers.
  ScriptHost::Sharing& sharing = scripts_->sharing();
  const PartitionCall call = ScriptCall(source);
  CallHeader header{
      .shard = static_cast<uint16_t>(index_), .attempt = kScriptAttempt, .id = ++sharing.last};
  std::vector<raft::NodeId> told;
  for (const ClusterNode& node : topology_->nodes) {
    if (node.id == topology_->self) continue;
    header.sender = node.id;  // Comes back with the answer, and says whose it is.
    if (peers_->SendCall(node.id, kControlGroup, header, call)) told.push_back(node.id);
  }
  sharing.heard.Await(header.id, std::move(told), time_.monotonic_ms + kWaitMs, std::move(done));
}

void Shard::ServeWhileBusy(scripting::Kind running) {
  busy_with_ = running;
  if (!busy_buffer_) busy_buffer_ = std::make_unique<char[]>(kReadBufferBytes);
  // For the script it is still the time at which it began.
  const auto time = std::pair(time_, turn_ns_);
  mailbox_->RefuseCommands();
  for (const auto& listener : listeners_) listener->AcceptPending();
  connections_.ForEach([this](Connection& connection) {
    connection.ServeNow(busy_buffer_.get(), kReadBufferBytes);
  });
  std::tie(time_, turn_ns_) = time;
}

std::optional<scripting::Kind> Shard::NodeBusyWith() const {
  return node_.long_scripts().Over(settings_->busy_reply_threshold);
}

// A thread that is busy takes part in no orderly shutdown. What its script has changed is in no log
// yet; all that was acknowledged is written.
void Shard::EndNow() {
  logging::Warn("ends at once: a script is still running, and SHUTDOWN NOSAVE was asked for");
  logging::Flush();
  std::_Exit(0);
}

}  // namespace server
