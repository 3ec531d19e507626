#include "server/shard/clients/connection.h"

#include <algorithm>
#include <cassert>
#include <optional>

#include "base/little_endian.h"
#include "server/client/user_checks.h"

namespace server {

Connection::Connection(ShardLoop& loop, SocketBatch* batch, const SessionContext& context,
                       ClientSession::Identity identity, Stream stream,
                       std::unique_ptr<TlsSession> tls, std::deque<uint64_t>& throttled,
                       DrainingSockets& draining, Lending& lending)
    : loop_(loop),
      batch_(batch),
      socket_(std::make_unique<Socket>(std::move(stream), std::move(tls), *this)),
      all_throttled_(throttled),
      draining_(draining),
      lending_(lending),
      received_ms_(context.state.time.wall_ms),
      session_(context, std::move(identity)) {}

void Connection::Start() {
  socket_->PaceHandshake(loop_.events(), SetupKind::kClientHandshake);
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

bool Connection::IsLendable() const {
  const SessionStatus& status = session_.status();
  return socket_ && socket_->MayLend() && loop_.monotonic_ms() >= lendable_ms_ && !postponed_ &&
         !session_.sending() && !status.ended() && !status.input_ended() && !session_.origin.http &&
         IsOrdinary() && IsTrusted(loop_.state(), session_);
}

void Connection::Lend(BlockPort& port) {
  std::string loan;
  base::PutInteger(socket_->Lend(), loan);
  reading_ = false;
  port_ = &port;
  port.Add(session_.address.connection, IoBlock::Kind::kLend, loan);
}

void Connection::Recall() {
  if (port_ == nullptr || is_recalled_) return;
  is_recalled_ = true;
  port_->Add(session_.address.connection, IoBlock::Kind::kRecall);
}

// A client that alternates small and large values would otherwise change threads with each.
void Connection::RecallForAWhile() {
  constexpr uint64_t kWhileMs = 2000;
  lendable_ms_ = loop_.monotonic_ms() + kWhileMs;
  Recall();
}

// A session that wants no input stays lent as long as its client sends none.
void Connection::OnLentInput(std::string_view bytes) {
  loop_.stats().lent_reads.Add();
  if (throttled_ || !session_.wants_input()) RecallForAWhile();
  if (!MustPostpone()) return Receive(bytes);
  postponed_->input += bytes;
}

void Connection::OnStopped(std::optional<Socket::End> end) {
  RecallForAWhile();
  if (!end) return;
  if (!MustPostpone()) return OnEnded(*end);
  postponed_->end = end;
}

void Connection::OnReturned(std::string_view unsent) {
  assert(is_recalled_);
  port_ = nullptr;
  is_recalled_ = false;
  socket_->TakeBack(unsent);
  session_.Resume();
  UpdateReading();
}

bool Connection::MustPostpone() {
  if (session_.running() && !postponed_) postponed_ = std::make_unique<Postponed>();
  return postponed_ != nullptr;
}

// The input may start another long script, and its end must still come last.
void Connection::DeliverPostponed() {
  while (socket_ && !postponed_->input.empty()) OnReceived(std::exchange(postponed_->input, {}));
  const std::optional<Socket::End> end = std::exchange(postponed_, nullptr)->end;
  if (socket_ && end) OnEnded(*end);
}

void Connection::SendThroughPort() {
  const ClientSession::Output output = session_.Take();
  const size_t bytes_max = std::min(read_bytes(), socket_->piece_bytes());
  if (output.close) return CloseLentSocket(output.bytes);
  if (is_recalled_) return;
  if (output.bytes.size() > bytes_max || output.continues || !IsOrdinary())
    return RecallForAWhile();
  if (output.bytes.empty()) return;
  if (port_->is_full()) return lending_.AwaitRoom(session_.address.connection);
  port_->Add(session_.address.connection, IoBlock::Kind::kOutput, output.bytes);
  loop_.stats().lent_writes.Add();
  session_.OnSent(output.bytes.size());
}

void Connection::CloseLentSocket(std::string_view last_output) {
  constexpr size_t kLastBytesMax = 1 << 20;  // One attempt would hardly send more.
  Recall();
  port_->Flush();  // The iteration may have flushed already.
  lending_.AwaitReturn(
      session_.address.connection,
      [socket = std::move(socket_), &draining = draining_, drains = Drains(),
       last = std::string(last_output.substr(0, kLastBytesMax))](std::string_view unsent) mutable {
        socket->TakeBack(unsent);
        if (!last.empty()) (void)socket->TryWrite(last);
        if (drains) draining.Close(std::move(socket));
      });
}

void Connection::SendInBatch() {
  if (!socket_ || port_ != nullptr) return;
  const ClientSession::Output output = session_.Take();
  if (!output.bytes.empty()) batch_->Send(*socket_, output.bytes);
}

void Connection::Flush() {
  flush_scheduled_ = false;
  if (postponed_ && !session_.running() && !session_.status().closed()) [[unlikely]]
    DeliverPostponed();
  constexpr int kWritesMax = 4;  // Then other clients are served.
  for (int writes = 1; socket_ && Send() && writes < kWritesMax;) ++writes;
  if (!socket_) return;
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
  if (port_ != nullptr) {
    SendThroughPort();
    return false;
  }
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
bool Connection::Drains() const {
  return session_.status().reason().kind != CloseReason::Kind::kLimit && !session_.sending();
}

void Connection::CloseSocket() {
  std::unique_ptr<Socket> socket = std::move(socket_);
  if (Drains()) draining_.Close(std::move(socket));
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
  Recall();  // The loan has the old size.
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
  if (!socket_ || port_ != nullptr || session_.sending()) return 0;
  const size_t sent = socket_->TryWriteParts(parts);
  if (sent > 0) session_.CountSent(sent);
  return sent;
}

void Connection::UpdateReading() {
  if (!socket_ || port_ != nullptr || postponed_) return;
  if ((session_.wants_input() && !throttled_) == reading_) return;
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
  if (!IsOrdinary()) RecallForAWhile();  // A worker is not lent for each of its jobs.
  session_.OnSecond(session_.sending() ? socket_->unsent_bytes() : 0);
  UpdateReading();
}

void Connection::CloseIfSilent(int64_t silent_ms) {
  if (session_.owes_replies() || loop_.state().time.wall_ms - received_ms_ < silent_ms) return;
  if (port_ != nullptr) return RecallForAWhile();
  // A delayed event loop may not have read the client's last bytes yet.
  if (!socket_->HasUnreadInput() && !socket_->HasQueuedOutput()) session_.CloseAfterReply();
}

}  // namespace server
