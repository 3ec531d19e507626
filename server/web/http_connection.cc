#include "server/web/http_connection.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/clock.h"
#include "resp/writer.h"
#include "server/shard/clients/client_ports.h"

namespace server {
namespace {

// Output is written in chunks, so that the progress of a slow client is visible.
constexpr size_t kWriteBytes = 256 << 10;
constexpr size_t kUnadmittedReadBytes = 4 << 10;
constexpr uint64_t kSlowSenderMs = 500;

}  // namespace

std::unique_ptr<LocalClient> LocalClient::Connect(EventLoop& loop, ClientPorts& ports,
                                                  const std::string& address) {
  auto ends = MakeStreamPair(loop);
  if (!ends) return nullptr;
  const std::optional<uint64_t> connection = ports.AcceptLocal(std::move(ends->second), address);
  if (!connection) return nullptr;
  std::unique_ptr<LocalClient> client(new LocalClient);
  client->connection_ = *connection;
  client->socket_ = std::make_unique<Socket>(std::move(ends->first), nullptr, *client);
  return client->socket_->Read(loop.read_buffer()) ? std::move(client) : nullptr;
}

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
  std::string bytes;
  resp::Writer writer(bytes, 2);
  for (const std::vector<std::string>& command : pipeline) {
    writer.Array(command.size());
    for (const std::string& word : command) writer.Bulk(word);
  }
  // A write that fails later needs no handling, because reading reports the closed connection.
  if (!socket_->Write(std::move(bytes), 0, [](bool) {})) Disconnect();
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
  socket_.reset();
  if (relays()) return FinishRelay(console::ReplyCutter::State::kBroken);
  Finish(std::nullopt);
}

void LocalClient::FinishRelay(console::ReplyCutter::State state) {
  const Relayed relayed = std::exchange(relayed_, nullptr);
  relayed(state, cutter_.TakeReplies());
}

void LocalClient::Finish(std::optional<http::Reply> reply) {
  waits_ = false;
  if (const Done done = std::exchange(done_, nullptr)) done(std::move(reply));
}

HttpConnection::HttpConnection(EventLoop& loop, Stream stream, std::unique_ptr<TlsSession> session,
                               const Client& client, const Events& events)
    : loop_(loop),
      socket_(std::make_unique<Socket>(std::move(stream), std::move(session), *this)),
      from_here_(client.from_here),
      why_no_data_(client.why_no_data),
      events_(events),
      conversation_(*this, {}, loop.now_ms()),
      self_(std::make_shared<HttpConnection*>(this)),
      address_(client.address) {}

HttpConnection::~HttpConnection() { *self_ = nullptr; }

bool HttpConnection::Start() {
  socket_->PaceHandshake(loop_, SetupKind::kClientHandshake);
  UpdateSocket();
  return read_bytes_ != 0;
}

void HttpConnection::Close() {
  *self_ = nullptr;
  socket_.reset();
  AbandonWait();
  conversation_.Drop();
  std::string().swap(output_);
  ReportSize();
}

void HttpConnection::ReportSize() {
  const size_t now = closed() ? 0 : held_bytes();
  events_.on_resized(std::exchange(reported_bytes_, now), now);
}

// If a client that has left got the lease, the other waiters would have to wait until it lapses.
void HttpConnection::AbandonWait() {
  if (waits_for_lease()) commands_->Disconnect();
}

void HttpConnection::OnReceived(std::string_view bytes) {
  conversation_.Receive(bytes, loop_.now_ms());
  Pump();
  if (!closed()) events_.on_received(*this);
}

void HttpConnection::OnEnded(Socket::End end) {
  if (end == Socket::End::kBroken) return Close();
  conversation_.OnEnd(loop_.now_ms());
  AbandonWait();
  Pump();
}

std::optional<http::Response> HttpConnection::Refuse(const http::Request& head) {
  return events_.refuse(*this, head);
}

int64_t HttpConnection::UnixTime() { return base::ReadUnixSeconds(); }

void HttpConnection::OnRequest(http::Request request) {
  events_.on_request(*this, std::move(request), [self = self_](const http::Response& response) {
    HttpConnection* connection = *self;
    if (connection == nullptr) return;
    connection->expected_bytes_ = 0;
    connection->body_ = Body::kNone;
    connection->conversation_.Answer(response, connection->loop_.now_ms());
    connection->Pump();
  });
}

void HttpConnection::AdmitBody(uint64_t bytes) {
  if (body_ != Body::kWaiting) return;
  body_ = Body::kAdmitted;
  admitted_ms_ = loop_.now_ms();
  Expect(bytes);
  UpdateSocket();
}

void HttpConnection::Tick(uint64_t now_ms) {
  if (closed()) return;
  if (conversation_.waits_for_client() && now_ms > admitted_ms_ + kSlowSenderMs)
    expected_bytes_ = 0;
  conversation_.Tick(now_ms);
  Pump();
}

void HttpConnection::Abort(int status, const std::string& what) {
  conversation_.Abort(status, what, loop_.now_ms());
  Pump();
}

void HttpConnection::Leave(uint64_t idle_ms) {
  if (closed()) return;
  conversation_.BeLast();
  AbandonWait();
  if (!conversation_.idle() || loop_.now_ms() - conversation_.since_ms() < idle_ms) return;
  // A delayed event loop may not have read the client's last bytes yet.
  if (!socket_->HasUnreadInput()) Close();
}

// Sends the pending output, and then lets the conversation continue.
void HttpConnection::Pump() {
  if (std::exchange(pumping_, true)) return;
  while (!closed() && !sending_) {
    if (sent_ == output_.size()) {
      sent_ = 0;
      // Free the sent bytes first. Assigning an empty string would keep their memory.
      std::string().swap(output_);
      output_ = conversation_.TakeOutput();
      if (output_.empty()) {
        conversation_.OnSent(loop_.now_ms());
        output_ = conversation_.TakeOutput();
      }
      if (output_.empty()) break;
    }
    if (!Send()) Close();
  }
  pumping_ = false;
  ReportSize();
  if (!closed()) UpdateSocket();
}

bool HttpConnection::Send() {
  const size_t size = std::min(output_.size() - sent_, kWriteBytes);
  const std::optional<size_t> sent =
      socket_->TryWrite(std::string_view(output_).substr(sent_, size));
  if (!sent) return false;
  if (*sent > 0) {
    sent_ += *sent;
    conversation_.OnProgress(loop_.now_ms());
    return true;
  }
  sending_ = true;
  const bool begun = socket_->Write(output_.substr(sent_, size), 0, [this](bool ok) {
    sending_ = false;
    if (!ok) return Close();
    conversation_.OnProgress(loop_.now_ms());
    Pump();
  });
  sent_ += size;
  return begun;
}

// Closes, shuts down or reads the socket, as the conversation requires.
void HttpConnection::UpdateSocket() {
  if (conversation_.closed()) return Close();
  if (conversation_.wants_shutdown() && !std::exchange(shut_down_, true) && !socket_->Shutdown()) {
    return Close();
  }
  if (body_ == Body::kNone && conversation_.receives_body() &&
      conversation_.announced_body_bytes() > kUnadmittedReadBytes) {
    body_ = Body::kWaiting;
    events_.on_body(*this);
    if (closed()) return;
  }
  size_t bytes = body_ == Body::kAdmitted ? loop_.read_buffer().size() : kUnadmittedReadBytes;
  if (!conversation_.wants_input() || (body_ == Body::kWaiting && conversation_.receives_body()))
    bytes = 0;
  if (bytes == read_bytes_) return;
  if (read_bytes_ != 0) socket_->StopReading();
  read_bytes_ = bytes;
  if (bytes != 0 && !socket_->Read(loop_.read_buffer().first(bytes))) Close();
}

}  // namespace server
