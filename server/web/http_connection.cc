#include "server/web/http_connection.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "server/shard/clients/clients.h"

namespace server {
namespace {

// Output is written in chunks, so that the progress of a slow client is visible.
constexpr size_t kWriteBytes = 256 << 10;
constexpr size_t kUnadmittedReadBytes = 4 << 10;
constexpr uint64_t kSlowSenderMs = 500;

}  // namespace

HttpConnection::HttpConnection(EventLoop& loop, Clients& clients, Stream stream,
                               std::unique_ptr<TlsSession> session, const Client& client,
                               const Events& events)
    : loop_(loop),
      socket_(std::make_unique<Socket>(std::move(stream), std::move(session), *this)),
      batch_(clients.batch()),
      loan_(clients.lending(), *this),
      from_here_(client.from_here),
      why_no_data_(client.why_no_data),
      events_(events),
      conversation_(*this, {}, loop.now_ms()),
      self_(std::make_shared<HttpConnection*>(this)),
      address_(client.address) {}

HttpConnection::~HttpConnection() {
  *self_ = nullptr;
  if (socket_) loan_.Close(std::move(socket_), {}, /*drains=*/false);
}

bool HttpConnection::Start() {
  socket_->PaceHandshake(loop_, SetupKind::kClientHandshake);
  UpdateSocket();
  return read_bytes_ != 0;
}

void HttpConnection::Close() {
  *self_ = nullptr;
  if (socket_) {
    // An I/O thread may have left a part of the last response, which counts as sent.
    const bool drains =
        conversation_.input_ended() && !sending_ && (loan_.active() || socket_->HasQueuedOutput());
    loan_.Close(std::move(socket_), {}, drains);
  }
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
  if (loan_.active()) return loan_.RecallForAWhile();
  // A delayed event loop may not have read the client's last bytes yet.
  if (!socket_->HasUnreadInput()) Close();
}

void HttpConnection::SendInBatch() {
  if (loan_.active() || sending_ || !output_.empty()) return;
  output_ = conversation_.TakeOutput();
  batch_->Send(*socket_, output_);
}

void HttpConnection::Uncork() {
  is_corked_ = false;
  Pump();
  LendIfWanted();
}

// Sends the pending output, and then lets the conversation continue.
void HttpConnection::Pump() {
  if (pumping_ || is_corked_) return;
  pumping_ = true;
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
    if (loan_.active()) {
      if (!SendThroughLoan()) break;
    } else if (!Send()) {
      Close();
    }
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

// Returns false if the output must wait. No limit counts what a full socket leaves with the thread,
// so that gets neither a large response nor those to a pipeline. The last one must have left before
// the socket closes.
bool HttpConnection::SendThroughLoan() {
  if (output_.size() > kSmallResponseBytes || conversation_.has_read_ahead() ||
      conversation_.sends_last_response())
    loan_.RecallForAWhile();
  if (!loan_.Send(output_)) return false;
  sent_ = output_.size();
  return true;
}

void HttpConnection::LendIfWanted() {
  if (closed() || !loan_.IsWanted()) return;
  if (!conversation_.idle() || conversation_.has_read_ahead() || !socket_->MayLend()) return;
  read_bytes_ = 0;
  loan_.Begin(*socket_);
}

// Closes, shuts down or reads the socket, as the conversation requires.
void HttpConnection::UpdateSocket() {
  if (conversation_.closed()) return Close();
  if (conversation_.wants_shutdown() && !shut_down_) {
    if (loan_.active()) return loan_.Recall();
    shut_down_ = true;
    if (!socket_->Shutdown()) return Close();
  }
  if (body_ == Body::kNone && conversation_.receives_body() &&
      conversation_.announced_body_bytes() > kUnadmittedReadBytes) {
    body_ = Body::kWaiting;
    events_.on_body(*this);
  }
  if (!closed()) UpdateReading();
}

void HttpConnection::UpdateReading() {
  size_t bytes = body_ == Body::kAdmitted ? loop_.read_buffer().size() : kUnadmittedReadBytes;
  if (!conversation_.wants_input() || (body_ == Body::kWaiting && conversation_.receives_body()))
    bytes = 0;
  if (loan_.active()) {
    if (bytes != kUnadmittedReadBytes) loan_.RecallForAWhile();
    return;
  }
  if (bytes == read_bytes_) return;
  const bool was_reading = std::exchange(read_bytes_, bytes) != 0;
  const std::span<char> buffer = loop_.read_buffer().first(bytes);
  if (bytes == 0) return socket_->StopReading();
  if (was_reading) return socket_->ReplaceBuffer(buffer);
  if (!socket_->Read(buffer, batch_)) Close();
}

}  // namespace server
