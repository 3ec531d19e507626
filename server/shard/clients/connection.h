// A client's socket. It moves bytes to and from a ClientSession, which makes all decisions.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "server/client/client_session.h"
#include "server/platform/io/draining_sockets.h"
#include "server/platform/io/socket.h"
#include "server/platform/io/socket_batch.h"
#include "server/platform/io/stream.h"
#include "server/shard/clients/lending.h"
#include "server/shard/shard_loop.h"

namespace server {

class Connection final : public Socket::User {
 public:
  // `batch` is null without io_uring, and `tls` for a plain connection. A connection that stops
  // reading for lack of memory adds its number to `throttled`.
  Connection(ShardLoop& loop, SocketBatch* batch, const SessionContext& context,
             ClientSession::Identity identity, Stream stream, std::unique_ptr<TlsSession> tls,
             std::deque<uint64_t>& throttled, DrainingSockets& draining, Lending& lending);

  ClientSession& session() { return session_; }

  void Start();
  // Returns false if a Flush is scheduled already.
  bool ScheduleFlush() { return !std::exchange(flush_scheduled_, true); }
  // Adds the session's output to the batch. No command may run until the batch has been sent.
  void SendInBatch();
  // Sends the session's output and lets it continue. Closes the socket if the session is closed.
  void Flush();
  // Sends output in the middle of another client's command.
  void SendEarly();
  size_t SendNow(std::span<const std::string_view> parts);  // See SessionOwner.
  // Reads and writes without the event loop, while another client's script blocks it.
  void ServeNow(std::span<char> buffer);
  void OnSecond();
  void EndThrottle();
  // Sizes the kernel's buffers and each read by the connection's share of memory. 0: no limit.
  void LimitBuffers(size_t share_bytes);
  size_t read_bytes() const;
  // For a shutdown. The outcome of a command that meets a closed connection is unknown, so a client
  // is closed only when it is unlikely to be sending.
  void CloseIfSilent(int64_t silent_ms);
  // A lent connection may have some.
  bool HasUnsentOutput() const {
    return socket_ && (port_ != nullptr || socket_->HasUnsentOutput());
  }

  // For Lending.
  void Prefetch() const {
    for (size_t at = 0; at < sizeof *this; at += 64)
      __builtin_prefetch(reinterpret_cast<const char*>(this) + at, /*rw=*/1);
  }
  // Returns whether it is the first call in that period.
  bool NoteActivity(uint64_t period) { return std::exchange(active_period_, period) != period; }
  bool MayLend() const { return port_ == nullptr && IsLendable(); }
  void Lend(BlockPort& port);
  const BlockPort* port() const { return port_; }  // Null unless it is lent.
  void Recall();                                   // Its output waits until OnReturned.
  void RecallForAWhile();
  void OnLentInput(std::string_view bytes);
  void OnStopped(std::optional<Socket::End> end);
  void OnReturned(std::string_view unsent);

 private:
  // What an I/O thread has passed on while the session was running a long script.
  struct Postponed {
    std::string input;
    std::optional<Socket::End> end;
  };

  void OnReceived(std::string_view bytes) override;
  void Receive(std::string_view bytes);
  bool IsOrdinary() const;
  bool IsLendable() const;
  bool MustPostpone();
  void DeliverPostponed();
  void SendThroughPort();
  void CloseLentSocket(std::string_view last_output);
  bool Drains() const;
  void OnEnded(Socket::End end) override;
  void OnBatchSent(size_t size) override { session_.OnSent(size); }
  bool Send();
  void CloseSocket();
  void AwaitSocket();
  void SendRest();
  void UpdateReading();

  ShardLoop& loop_;
  SocketBatch* const batch_;
  std::unique_ptr<Socket> socket_;  // Null once closed.
  std::deque<uint64_t>& all_throttled_;
  DrainingSockets& draining_;
  Lending& lending_;
  BlockPort* port_ = nullptr;
  std::unique_ptr<Postponed> postponed_;
  uint64_t lendable_ms_ = 0;  // It is not lent before.
  uint64_t active_period_ = 0;
  int64_t received_ms_;
  size_t share_bytes_ = 0;
  bool is_recalled_ = false;
  bool throttled_ = false;
  bool reading_ = false;
  bool flush_scheduled_ = false;
  ClientSession session_;
};

}  // namespace server
