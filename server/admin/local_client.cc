#include "server/admin/local_client.h"

#include <cassert>
#include <utility>

#include "resp/writer.h"
#include "server/shard/shard.h"

namespace server {

std::unique_ptr<LocalClient> LocalClient::Connect(Shard& shard, const std::string& address) {
  EventLoop& loop = shard.loop().events();
  auto ends = MakeStreamPair(loop);
  if (!ends || !shard.ports().AcceptLocal(std::move(ends->second), address)) return nullptr;
  std::unique_ptr<LocalClient> client(new LocalClient);
  client->socket_ = std::make_unique<Socket>(std::move(ends->first), nullptr, *client);
  return client->socket_->Read(loop.read_buffer()) ? std::move(client) : nullptr;
}

void LocalClient::Call(const std::vector<std::string>& command, Done done) {
  assert(connected() && !busy());
  done_ = std::move(done);
  std::string bytes;
  resp::Writer writer(bytes, 2);
  writer.Array(command.size());
  for (const std::string& word : command) writer.Bulk(word);
  // A write that fails later needs no handling, because reading reports the closed connection.
  if (!socket_->Write(std::move(bytes), 0, [](bool) {})) Disconnect();
}

void LocalClient::OnReceived(std::string_view bytes) {
  reader_.Feed(bytes);
  if (reader_.broken()) return Disconnect();
  if (std::optional<http::Reply> reply = reader_.Next()) return Finish(std::move(reply));
  if (reader_.broken()) Disconnect();
}

void LocalClient::Disconnect() {
  socket_.reset();
  Finish(std::nullopt);
}

void LocalClient::Finish(std::optional<http::Reply> reply) {
  if (const Done done = std::exchange(done_, nullptr)) done(std::move(reply));
}

}  // namespace server
