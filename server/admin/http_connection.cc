#include "server/admin/http_connection.h"

#include <sys/socket.h>

#include <algorithm>
#include <ctime>
#include <utility>

namespace server {
namespace {

// So much at a time, so that it shows whether the client takes it.
constexpr size_t kWriteBytes = 256 << 10;

}  // namespace

HttpConnection::HttpConnection(Handle<uv_stream_t> stream, std::unique_ptr<TlsSession> session,
                               const Client& client, const uv_buf_t& read_buffer,
                               const Events& events, uint64_t now_ms)
    : socket_(std::make_unique<Socket>(std::move(stream), std::move(session), *this)),
      from_here_(client.from_here),
      events_(events),
      conversation_(*this, {}, now_ms),
      self_(std::make_shared<HttpConnection*>(this)),
      read_buffer_(read_buffer),
      address_(client.address),
      now_ms_(now_ms) {}

HttpConnection::~HttpConnection() { *self_ = nullptr; }

bool HttpConnection::Start() {
  Follow();
  return reading_;
}

uint64_t HttpConnection::Now() {
  if (socket_) now_ms_ = uv_now(socket_->stream()->loop);
  return now_ms_;
}

void HttpConnection::Close() {
  *self_ = nullptr;
  socket_.reset();
}

void HttpConnection::OnReceived(std::string_view bytes) {
  conversation_.Receive(bytes, Now());
  events_.on_received();
  Pump();
}

void HttpConnection::OnEnded(int status) {
  if (status != UV_EOF) return Close();
  conversation_.OnEnd(Now());
  Pump();
}

std::optional<http::Response> HttpConnection::Refuse(const http::Request& head) {
  return events_.refuse(*this, head);
}

int64_t HttpConnection::UnixTime() { return std::time(nullptr); }

void HttpConnection::OnRequest(http::Request request) {
  events_.on_request(*this, std::move(request), [self = self_](const http::Response& response) {
    HttpConnection* connection = *self;
    if (connection == nullptr) return;
    connection->expected_bytes_ = 0;
    connection->conversation_.Answer(response, connection->Now());
    connection->Pump();
  });
}

void HttpConnection::Tick(uint64_t now_ms) {
  if (closed()) return;
  conversation_.Tick(now_ms);
  Pump();
}

void HttpConnection::Abort(int status, const std::string& what) {
  conversation_.Abort(status, what, Now());
  Pump();
}

void HttpConnection::Leave(uint64_t idle_ms) {
  if (closed()) return;
  conversation_.BeLast();
  if (!conversation_.idle() || Now() - conversation_.since_ms() < idle_ms) return;
  // A loop that was kept waiting itself may not have read yet what came meanwhile.
  int fd = -1;
  char byte = 0;
  uv_fileno(reinterpret_cast<uv_handle_t*>(socket_->stream()), &fd);
  if (recv(fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) <= 0) Close();
}

// Sends what there is to send, and lets the conversation go on when it has left.
void HttpConnection::Pump() {
  if (std::exchange(pumping_, true)) return;
  while (!closed() && !sending_) {
    if (sent_ == output_.size()) {
      sent_ = 0;
      // What was sent goes first: a string that is assigned an empty one keeps its memory.
      std::string().swap(output_);
      output_ = conversation_.TakeOutput();
      if (output_.empty()) {
        conversation_.OnSent(Now());
        output_ = conversation_.TakeOutput();
      }
      if (output_.empty()) break;
    }
    if (!Send()) Close();
  }
  pumping_ = false;
  if (!closed()) Follow();
}

bool HttpConnection::Send() {
  const size_t size = std::min(output_.size() - sent_, kWriteBytes);
  const int sent = socket_->TryWrite(std::string_view(output_).substr(sent_, size));
  if (sent > 0) {
    sent_ += static_cast<size_t>(sent);
    conversation_.OnProgress(Now());
    return true;
  }
  if (sent != UV_EAGAIN) return false;
  sending_ = true;
  const bool begun = socket_->Write(output_.substr(sent_, size), 0, [this](int status) {
    sending_ = false;
    if (status != 0) return Close();
    conversation_.OnProgress(Now());
    Pump();
  });
  sent_ += size;
  return begun;
}

// Does with the socket what the conversation has come to.
void HttpConnection::Follow() {
  if (conversation_.closed()) return Close();
  if (conversation_.wants_shutdown() && !std::exchange(shut_down_, true) && !socket_->Shutdown()) {
    return Close();
  }
  const bool wants = conversation_.wants_input();
  if (wants == reading_) return;
  reading_ = wants;
  if (!wants) {
    socket_->StopReading();
    return;
  }
  if (!socket_->Read(read_buffer_)) Close();
}

}  // namespace server
