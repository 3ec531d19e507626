#include "server/platform/io/io_thread.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

#include "base/little_endian.h"
#include "server/platform/logging/logging.h"

namespace server {

IoThread::IoThread(Mailbox& lender, BlockPort::Receive receive, Hint hint)
    : hint_(std::move(hint)),
      lender_port_(lender, port_, std::move(receive)),
      port_(mailbox_, lender_port_, std::bind_front(&IoThread::OnBlock, this)) {}

IoThread::~IoThread() {
  if (worker_) mailbox_.Post([this] { loop_.Stop(); });
}

bool IoThread::Start() {
  if (worker_) return true;
  try {
    worker_.emplace("io");
  } catch (const std::system_error& error) {
    logging::Debug("an I/O thread cannot start: {}", error.what());
    return false;
  }
  worker_->Submit([this] {
    loop_.Run([this] {
      port_.Flush();
      return false;
    });
  });
  return true;
}

void IoThread::OnBlock(std::unique_ptr<IoBlock> block) {
  for (const IoBlock::Part& part : block->parts) {
    if (part.kind == IoBlock::Kind::kLend) {
      Adopt(part.connection, base::Reader(block->BytesOf(part)).Take<Socket::Loan>());
    } else if (part.kind == IoBlock::Kind::kOutput) {
      Send(sockets_.at(part.connection), block->BytesOf(part));
    } else {
      Return(sockets_.at(part.connection));
    }
  }
  port_.Release(std::move(block));
  if (port_.is_full()) return;
  for (const uint64_t connection : paused_) {
    const auto found = sockets_.find(connection);
    if (found != sockets_.end() && found->second.poll) Poll(found->second);
  }
  paused_.clear();
}

void IoThread::Adopt(uint64_t connection, const Socket::Loan& loan) {
  Lent& socket = sockets_.emplace(connection, Lent{*this, connection, loan}).first->second;
  socket.poll = MakeHandle<uv_poll_t>(
      [&](uv_poll_t* raw) { return uv_poll_init(loop_.raw(), raw, loan.descriptor); }, &socket);
  if (socket.poll) return Poll(socket);
  port_.Add(connection, IoBlock::Kind::kStopped);
}

// Closing the handle ends the polling at once, so the lender may close the descriptor.
void IoThread::Return(Lent& socket) {
  const uint64_t connection = socket.connection;
  socket.poll.reset();
  port_.Add(connection, IoBlock::Kind::kReturned, socket.unsent);
  sockets_.erase(connection);
}

void IoThread::Poll(Lent& socket) {
  uv_poll_start(socket.poll.get(), UV_READABLE, [](uv_poll_t* poll, int status, int /*events*/) {
    Lent& own = *static_cast<Lent*>(poll->data);
    if (status != 0) return own.thread.Stop(own);  // The lender finds the error when it reads.
    own.thread.OnReadable(own);
  });
}

void IoThread::OnReadable(Lent& socket) {
  if (socket.unanswered_bytes >= socket.loan.read_bytes) return Stop(socket);
  if (port_.is_full()) {
    uv_poll_stop(socket.poll.get());
    return paused_.push_back(socket.connection);
  }
  const std::span<char> buffer = loop_.read_buffer().first(socket.loan.read_bytes);
  const ssize_t size = recv(socket.loan.descriptor, buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (size <= 0) return Stop(socket, size == 0 ? Socket::End::kEndOfInput : Socket::End::kBroken);
  const std::string_view bytes(buffer.data(), static_cast<size_t>(size));
  socket.unanswered_bytes += bytes.size();
  if (socket.loan.session != nullptr) return Decrypt(socket, bytes);
  Pass(socket, bytes);
}

void IoThread::Decrypt(Lent& socket, std::string_view bytes) {
  using enum TlsSession::Outcome;
  TlsSession& session = *socket.loan.session;
  session.Feed(bytes);
  std::array<char, TlsSession::kRecordBytes> plain;
  size_t size = 0;
  TlsSession::Outcome outcome = kBytes;
  while ((outcome = session.Decrypt(plain.data(), plain.size(), size)) == kBytes)
    Pass(socket, {plain.data(), size});
  if (outcome == kFailed) logging::Debug("TLS: {}", session.error());
  if (outcome != kNeedMore)
    Stop(socket, outcome == kClosed ? Socket::End::kEndOfInput : Socket::End::kBroken);
  Write(socket, session.TakeOutput());  // An alert, or the answer to a change of keys.
}

void IoThread::Pass(Lent& socket, std::string_view input) {
  hint_(input, port_.hints());
  port_.Add(socket.connection, IoBlock::Kind::kInput, input);
}

void IoThread::Send(Lent& socket, std::string_view output) {
  socket.unanswered_bytes = 0;
  TlsSession* const session = socket.loan.session;
  if (session == nullptr) return Write(socket, output);
  if (session->Encrypt(output)) return Write(socket, session->TakeOutput());
  Stop(socket, Socket::End::kBroken);
}

// After an error the bytes stay too, and the lender finds it when it writes them.
void IoThread::Write(Lent& socket, std::string_view bytes) {
  if (socket.unsent.empty() && !bytes.empty()) {
    const ssize_t sent = send(socket.loan.descriptor, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    bytes.remove_prefix(static_cast<size_t>(std::max<ssize_t>(sent, 0)));
  }
  if (bytes.empty()) return;
  socket.unsent += bytes;
  Stop(socket);
}

void IoThread::Stop(Lent& socket, std::optional<Socket::End> end) {
  if (!socket.poll) return;
  socket.poll.reset();
  port_.Add(socket.connection, IoBlock::Kind::kStopped, {}, end);
}

}  // namespace server
