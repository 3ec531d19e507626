#include "server/web/local_client.h"

#include <cassert>
#include <utility>

#include "resp/writer.h"
#include "server/shard/clients/client_ports.h"

namespace server {

std::unique_ptr<LocalClient> LocalClient::Connect(ClientPorts& ports, const std::string& address) {
  std::unique_ptr<LocalClient> client(new LocalClient);
  const std::optional<uint64_t> connection = ports.AcceptLocal(client->stream_, address);
  if (!connection) return nullptr;
  client->connection_ = *connection;
  return client;
}

LocalClient::~LocalClient() { stream_->Close(); }

void LocalClient::Call(const std::vector<std::string>& command, Done done) {
  assert(connected() && !busy());
  done_ = std::move(done);
  Send({&command, 1});
}

void LocalClient::Relay(const std::vector<std::vector<std::string>>& pipeline, Relayed relayed) {
  assert(connected() && !busy());
  relayed_ = std::move(relayed);
  cutter_ = console::ReplyCutter(pipeline.size());
  Send(pipeline);
}

void LocalClient::Send(std::span<const std::vector<std::string>> pipeline) {
  resp::Writer writer(stream_->buffer(), 2);
  for (const std::vector<std::string>& command : pipeline) {
    writer.Array(command.size());
    for (const std::string& word : command) writer.Bulk(word);
  }
  stream_->Send();
}

void LocalClient::Wait(const std::vector<std::string>& command, Done done) {
  waits_ = true;
  Call(command, std::move(done));
}

void LocalClient::OnReceived(std::string_view bytes) {
  if (relays()) {
    const console::ReplyCutter::State state = cutter_.Feed(bytes);
    if (state != console::ReplyCutter::State::kNeedMore) FinishRelay(state);
    return;
  }
  reader_.Feed(bytes);
  if (reader_.broken()) return Disconnect();
  if (std::optional<http::Reply> reply = reader_.Next()) return Finish(std::move(reply));
  if (reader_.broken()) Disconnect();
}

void LocalClient::Disconnect() {
  stream_->Close();
  if (relays()) return FinishRelay(console::ReplyCutter::State::kBroken);
  Finish(std::nullopt);
}

void LocalClient::FinishRelay(console::ReplyCutter::State state) {
  const Relayed relayed = std::exchange(relayed_, nullptr);
  relayed(state, cutter_.TakeReplies());
}

void LocalClient::Finish(std::optional<http::Reply> reply) {
  waits_ = false;
  Done done = std::exchange(done_, nullptr);
  if (done) done(std::move(reply));
}

}  // namespace server
