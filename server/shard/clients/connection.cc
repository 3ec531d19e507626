#include "server/shard/clients/connection.h"

#include <algorithm>
#include <optional>

namespace server {

Connection::Connection(ShardLoop& loop, SocketBatch* batch, const SessionContext& context,
                       ClientSession::Identity identity, Stream stream,
                       std::unique_ptr<TlsSession> tls, std::deque<uint64_t>& throttled,
                       DrainingSockets& draining)
    : loop_(loop),
      batch_(batch),
      socket_(std::make_unique<Socket>(std::move(stream), std::move(tls), *this)),
      all_throttled_(throttled),
      draining_(draining),
      received_ms_(context.state.time.wall_ms),
      session_(context, std::move(identity)) {}

void Connection::Start() {
  socket_->PaceHandshake(loop_.events(), SetupKind::kClientHandshake);
  UpdateReading();
  if (!reading_) session_.Close();
}

void Connection::OnReceived(std::string_view bytes) {
  loop_.UpdateTime();
  received_ms_ = loop_.state().time.wall_ms;
  session_.Receive(bytes);
  // Bulk writes can outrun eviction, defragmentation and checkpoints. Small requests go on.
  constexpr size_t kBulkBytes = 4 << 10;
  if (bytes.size() >= kBulkBytes && loop_.shared().memory.pressure >= MemoryPressure::kCritical &&
      !std::exchange(throttled_, true))
    all_throttled_.push_back(session_.address.connection);
  UpdateReading();
}

void Connection::EndThrottle() {
  throttled_ = false;
  UpdateReading();
}

void Connection::OnEnded(Socket::End end) {
  received_ms_ = loop_.state().time.wall_ms;
  reading_ = false;
  if (end != Socket::End::kEndOfInput) session_.OnOutputFailed();
  session_.OnInputEnded();
}

void Connection::SendThrough(SendHelpers& helpers) {
  if (!socket_ || session_.status().input_ended() || session_.status().ended()) return;
  const ClientSession::Output output = session_.Take();
  if (output.bytes.empty() || output.close || output.continues) return;
  if (!helpers.Send(*socket_, output.bytes)) return;
  loop_.stats().helped_writes.Add();
  session_.OnSent(output.bytes.size());
}

void Connection::SendInBatch() {
  if (!socket_) return;
  const ClientSession::Output output = session_.Take();
  if (!output.bytes.empty()) batch_->Send(*socket_, output.bytes);
}

void Connection::Flush() {
  flush_scheduled_ = false;
  constexpr int kWritesMax = 4;  // Then other clients are served.
  for (int writes = 1; socket_ && Send() && writes < kWritesMax;) ++writes;
  if (!socket_) return;
  if (session_.has_backlog()) loop_.UpdateTime();
  session_.Continue();
  UpdateReading();
}

void Connection::SendEarly() {
  if (!socket_ || session_.running() || session_.sending() || session_.status().closed() ||
      !session_.owes_replies())
    return;
  Send();
  session_.Resume();
}

// Returns true if the session and the socket are ready for another piece.
bool Connection::Send() {
  const ClientSession::Output output = session_.Take();
  const std::optional<size_t> sent = output.bytes.empty() ? 0 : socket_->TryWrite(output.bytes);
  if (sent && *sent > 0) session_.OnSent(*sent);
  if (output.close || !sent) {
    output.close ? CloseSocket() : session_.OnOutputFailed();
    return false;
  }
  if (*sent == output.bytes.size()) return output.continues;

  session_.OnSocketFull();
  AwaitSocket();
  return false;
}

// A client that is closed for a limit, or in the middle of its output, has lost replies anyway. It
// may never read, and must learn at once that it is closed.
void Connection::CloseSocket() {
  std::unique_ptr<Socket> socket = std::move(socket_);
  const bool exceeds_limit = session_.status().reason().kind == CloseReason::Kind::kLimit;
  if (!exceeds_limit && !session_.sending()) draining_.Close(std::move(socket));
}

// The socket gets a copy of a few bytes only, because other clients may share the rest.
void Connection::AwaitSocket() {
  constexpr size_t kCopiedBytes = 512;
  const std::string_view next = session_.rest().substr(0, kCopiedBytes);
  const auto on_written = [this, size = next.size()](bool ok) {
    if (!ok) return session_.OnOutputFailed();
    session_.OnRestSent(size);
    if (session_.sending()) SendRest();
  };
  if (!socket_->WriteAndWait(next, on_written)) session_.OnOutputFailed();
}

void Connection::SendRest() {
  const std::optional<size_t> sent = socket_->TryWrite(session_.rest());
  if (!sent) return session_.OnOutputFailed();
  session_.OnRestSent(*sent);
  if (session_.sending()) AwaitSocket();
}

void Connection::LimitBuffers(size_t share_bytes) {
  // With a larger share the kernel tunes the buffer, which a distant sender needs.
  constexpr size_t kTunedShareBytes = 2 << 20;
  share_bytes_ = share_bytes;
  if (!socket_ || session_.origin.http) return;
  if (reading_) {
    socket_->StopReading();
    reading_ = false;
    UpdateReading();
  }
  if (session_.origin.unix_socket) return;
  socket_->LimitUnsent(share_bytes);
  socket_->LimitUnread(share_bytes < kTunedShareBytes ? 2 * share_bytes : 0);
}

// A session that has to wait keeps its last read, without asking for that memory.
size_t Connection::read_bytes() const {
  const size_t most = loop_.events().read_buffer().size();
  return share_bytes_ == 0 ? most : std::min(share_bytes_, most);
}

size_t Connection::SendNow(std::span<const std::string_view> parts) {
  const size_t sent = socket_ && !session_.sending() ? socket_->TryWriteParts(parts) : 0;
  if (sent > 0) session_.CountSent(sent);
  return sent;
}

void Connection::UpdateReading() {
  if (!socket_ || (session_.wants_input() && !throttled_) == reading_) return;
  if (reading_) {
    socket_->StopReading();
    reading_ = false;
  } else {
    reading_ = socket_->Read(loop_.events().read_buffer().first(read_bytes()), batch_);
  }
}

void Connection::ServeNow(std::span<char> buffer) {
  if (!socket_ || session_.running()) return;
  session_.Resume();
  if (reading_) socket_->ReceiveNow(buffer);
  Flush();
  flush_scheduled_ = true;  // Resume has scheduled one, and the list must not grow with each call.
}

void Connection::OnSecond() {
  session_.OnSecond(session_.sending() ? socket_->unsent_bytes() : 0);
  UpdateReading();
}

void Connection::CloseIfSilent(int64_t silent_ms) {
  if (session_.owes_replies() || loop_.state().time.wall_ms - received_ms_ < silent_ms) return;
  // A delayed event loop may not have read the client's last bytes yet.
  if (!socket_->HasUnreadInput() && !socket_->HasQueuedOutput()) session_.CloseAfterReply();
}

}  // namespace server
