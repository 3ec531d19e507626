#include "tests/simulation/session/sim_connection.h"

#include <algorithm>

namespace sim {

void SimConnection::Write(std::string_view bytes) {
  if (!input_ended_) input_ += bytes;
  Read();
}

void SimConnection::EndInput() {
  input_ended_ = true;
  Read();
}

void SimConnection::Reset() {
  if (closed()) return;
  input_.clear();
  input_ended_ = true;
  session_->OnOutputFailed();
  session_->OnInputEnded();
}

void SimConnection::Read() {
  constexpr size_t kReadBytesMax = 64 << 10;
  while (!closed() && session_->wants_input()) {
    if (input_.empty()) return input_ended_ ? session_->OnInputEnded() : void();
    std::string buffer = input_.substr(0, kReadBytesMax);
    input_.erase(0, buffer.size());
    session_->Receive(buffer);
    buffer.assign(buffer.size(), '?');  // The server reuses its read buffer, too.
  }
}

void SimConnection::SetWindow(size_t bytes) {
  window_ = bytes;
  if (closed() || rest_.empty()) return;
  rest_.erase(0, TryWrite(rest_));
  if (rest_.empty()) session_->OnRestSent();
}

void SimConnection::OnProcessEnded() {
  reason_ = server::CloseReason{};
  if (on_output) on_output();
}

void SimConnection::Flush() {
  if (!closed()) Send();
  if (closed()) return;
  session_->Continue();
  Read();
}

void SimConnection::OnSecond() {
  session_->OnSecond(rest_.size());
  Read();
}

void SimConnection::Send() {
  const server::ClientSession::Output output = session_->Take();
  const size_t sent = TryWrite(output.bytes);
  if (sent > 0) session_->OnSent(sent);
  if (output.close) {
    reason_ = session_->status().reason();
    if (on_output) on_output();
  } else if (sent < output.bytes.size()) {
    size_t begin = 0;
    rest_ = session_->TakeRest(begin);
    rest_.erase(0, begin);
  }
}

size_t SimConnection::TryWrite(std::string_view bytes) {
  const size_t size = std::min(bytes.size(), window_);
  window_ -= size;
  output_ += bytes.substr(0, size);
  if (size > 0 && on_output) on_output();
  return size;
}

}  // namespace sim
