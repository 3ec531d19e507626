#include "server/shard/clients/connection.h"

#include <algorithm>
#include <optional>
#include <string>

#include "server/client/user_checks.h"

namespace server {

Connection::Connection(ShardLoop& loop, SocketBatch* batch, const SessionContext& context,
                       ClientSession::Identity identity, std::deque<uint64_t>& throttled,
                       Lending& lending)
    : loop_(loop),
      batch_(batch),
      owner_(context.owner),
      all_throttled_(throttled),
      reply_buffer_(lending.reply_buffer()),
      loan_(lending, *this),
      received_ms_(context.state.time.wall_ms),
      session_(context, std::move(identity)) {}

void Connection::Attach(Stream stream, std::unique_ptr<TlsSession> tls) {
  socket_ = std::make_unique<Socket>(std::move(stream), std::move(tls), *this);
  socket_->PaceHandshake(loop_.events(), SetupKind::kClientHandshake);
}

void Connection::Attach(std::shared_ptr<LocalStream> stream) {
  local_ = std::move(stream);
  local_->set_session(&session_);
}

void Connection::Start() {
  UpdateReading();
  if (!reading_) session_.Close();
}

void Connection::OnReceived(std::string_view bytes) {
  loop_.UpdateTime();
  Receive(bytes);
}

void Connection::Receive(std::string_view bytes) {
  received_ms_ = loop_.state().time.wall_ms;
  session_.Receive(bytes);
  // Bulk writes can outrun eviction, defragmentation and checkpoints. Small requests go on.
  constexpr size_t kBulkBytes = 4 << 10;
  if (bytes.size() >= kBulkBytes && loop_.shared().memory.pressure >= MemoryPressure::kCritical &&
      !std::exchange(throttled_, true))
    all_throttled_.push_back(session_.address.connection);
  UpdateReading();
}

// A large request arrives in pieces, as from a socket, so that the session can pause it.
void Connection::ReceiveLocally() {
  constexpr int kReadsMax = 32;  // Then other clients are served.
  for (int reads = 0; local_ && reading_ && local_->is_readable(); ++reads) {
    if (local_->closed()) return OnEnded(Socket::End::kBroken);
    if (reads == kReadsMax) return owner_.OnYielded(session_.address.connection);
    const std::string_view piece = local_->unread().substr(0, read_bytes());
    OnReceived(piece);
    if (local_) local_->Consume(piece.size());
  }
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

// A blocked client's disconnect must be noticed before the next push, or that element is lost.
// Messages must be able to leave in the middle of a command; see SendEarly.
bool Connection::IsOrdinary() const {
  const bool gets_messages =
      session_.subscriptions.any() || session_.modes.monitors || session_.tracking.tracker;
  return !session_.status().Has(Hold::kBlocked) && !gets_messages && !session_.is_replica();
}

void Connection::LendIfWanted() {
  if (!socket_ || !loan_.IsWanted()) return;
  const SessionStatus& status = session_.status();
  if (!socket_->MayLend() || session_.sending() || status.ended() || status.input_ended() ||
      !IsOrdinary() || !IsTrusted(loop_.state(), session_))
    return;
  reading_ = false;
  lent_bytes_max_ = std::min(read_bytes(), socket_->piece_bytes());
  loan_.Begin(*socket_);
}

// A session that wants no input stays lent as long as its client sends none. Replies that wait for
// nothing are passed on at once, while the connection is in the CPU's cache.
void Connection::OnLentInput(std::string_view bytes) {
  if (throttled_ || !session_.wants_input()) loan_.RecallForAWhile();
  if (flush_scheduled_) return Receive(bytes);
  flush_scheduled_ = true;  // It follows here, so the owner need not list the connection.
  session_.WithOutputBuffer(reply_buffer_, [&] {
    Receive(bytes);
    flush_scheduled_ = false;
    if (!session_.is_answered()) return session_.Resume();
    Flush();
    LendIfWanted();
  });
}

void Connection::OnMayContinue() {
  session_.Resume();
  UpdateReading();
}

void Connection::SendThroughLoan() {
  const ClientSession::Output output = session_.Take();
  if (output.close) return CloseSocket(output.bytes);
  if (output.bytes.size() > lent_bytes_max_ || output.continues || !IsOrdinary())
    return loan_.RecallForAWhile();
  if (!output.bytes.empty() && loan_.Send(output.bytes)) session_.OnSent(output.bytes.size());
}

// Another client's command may close the session, so the end is reported later.
bool Connection::SendLocally() {
  const ClientSession::Output output = session_.Take();
  if (output.close) {
    local_->set_session(nullptr);
    loop_.Defer(
        [stream = std::move(local_), last = std::string(output.bytes)] { stream->End(last); });
    return false;
  }
  local_->Deliver(output.bytes);
  if (!output.bytes.empty()) session_.OnSent(output.bytes.size());
  return output.continues;
}

void Connection::SendInBatch() {
  if (!socket_ || loan_.active()) return;
  const ClientSession::Output output = session_.Take();
  if (!output.bytes.empty()) batch_->Send(*socket_, output.bytes);
}

void Connection::Flush() {
  if (local_ && !session_.status().closed()) ReceiveLocally();
  flush_scheduled_ = false;
  constexpr int kWritesMax = 4;  // Then other clients are served.
  for (int writes = 1; is_open() && Send() && writes < kWritesMax;) ++writes;
  if (!is_open()) return;
  if (session_.has_backlog()) loop_.UpdateTime();
  loop_.CatchUpTime();  // The last flush may have run a slow command.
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
  if (local_) return SendLocally();
  if (loan_.active()) {
    SendThroughLoan();
    return false;
  }
  const ClientSession::Output output = session_.Take();
  const std::optional<size_t> sent = output.bytes.empty() ? 0 : socket_->TryWrite(output.bytes);
  if (sent && *sent > 0) session_.OnSent(*sent);
  if (output.close) {
    CloseSocket({});
    return false;
  }
  if (!sent) {
    session_.OnOutputFailed();
    return false;
  }
  if (*sent == output.bytes.size()) return output.continues;

  session_.OnSocketFull();
  AwaitSocket();
  return false;
}

// A client that is closed for a limit, or in the middle of its output, has lost replies anyway. It
// may never read, and must learn at once that it is closed.
void Connection::CloseSocket(std::string_view last_output) {
  const bool drains =
      session_.status().reason().kind != CloseReason::Kind::kLimit && !session_.sending();
  loan_.Close(std::move(socket_), last_output, drains);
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
  if (!socket_) return;
  loan_.Recall();  // The loan has the old size.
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
  if (!socket_ || loan_.active() || session_.sending()) return 0;
  const size_t sent = socket_->TryWriteParts(parts);
  if (sent > 0) session_.CountSent(sent);
  return sent;
}

void Connection::UpdateReading() {
  if (!is_open() || loan_.active()) return;
  if ((session_.wants_input() && !throttled_) == reading_) return;
  if (local_) {
    reading_ = !reading_;
    if (reading_ && local_->is_readable()) owner_.OnYielded(session_.address.connection);
  } else if (reading_) {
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
  if (!IsOrdinary()) RecallForAWhile();  // A worker is not lent for each of its jobs.
  session_.OnSecond(session_.sending() ? socket_->unsent_bytes() : 0);
  UpdateReading();
}

void Connection::CloseIfSilent(int64_t silent_ms) {
  if (session_.owes_replies() || loop_.state().time.wall_ms - received_ms_ < silent_ms) return;
  if (loan_.active()) return RecallForAWhile();
  if (local_) {
    if (!local_->is_readable()) session_.CloseAfterReply();
    return;
  }
  // A delayed event loop may not have read the client's last bytes yet.
  if (!socket_->HasUnreadInput() && !socket_->HasQueuedOutput()) session_.CloseAfterReply();
}

}  // namespace server
