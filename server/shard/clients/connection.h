// A client's socket. It moves bytes to and from a ClientSession, which makes all decisions.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "server/client/client_session.h"
#include "server/platform/io/socket.h"
#include "server/platform/io/socket_batch.h"
#include "server/platform/io/stream.h"
#include "server/shard/clients/loan.h"
#include "server/shard/clients/local_stream.h"
#include "server/shard/shard_loop.h"

namespace server {

class Connection final : public Loan::Client {
 public:
  // `batch` is null without io_uring. A connection that stops reading for lack of memory adds its
  // number to `throttled`.
  Connection(ShardLoop& loop, SocketBatch* batch, const SessionContext& context,
             ClientSession::Identity identity, std::deque<uint64_t>& throttled, Lending& lending);

  ClientSession& session() { return session_; }

  // Call one of these, and then Start. `tls` is null for a plain connection.
  void Attach(Stream stream, std::unique_ptr<TlsSession> tls);
  void Attach(std::shared_ptr<LocalStream> stream);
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
  bool HasUnsentOutput() const { return socket_ && (loan_.active() || socket_->HasUnsentOutput()); }
  void LendIfWanted();  // After Flush. No command may be running.
  void RecallForAWhile() { loan_.RecallForAWhile(); }

 private:
  void OnReceived(std::string_view bytes) override;
  void OnEnded(Socket::End end) override;
  void OnBatchSent(size_t size) override { session_.OnSent(size); }
  void OnLentInput(std::string_view bytes) override;
  void OnMayContinue() override;
  bool IsServedDuringScript() const override { return !session_.running(); }

  bool is_open() const { return socket_ || local_; }
  void Receive(std::string_view bytes);
  void ReceiveLocally();
  bool IsOrdinary() const;
  bool Send();
  void SendThroughLoan();
  bool SendLocally();
  void CloseSocket(std::string_view last_output);
  void AwaitSocket();
  void SendRest();
  void UpdateReading();

  ShardLoop& loop_;
  SocketBatch* const batch_;
  SessionOwner& owner_;
  std::unique_ptr<Socket> socket_;  // It has one of these two until it is closed.
  std::shared_ptr<LocalStream> local_;
  std::deque<uint64_t>& all_throttled_;
  std::string& reply_buffer_;  // See Lending.
  Loan loan_;
  int64_t received_ms_;
  size_t share_bytes_ = 0;
  size_t lent_bytes_max_ = 0;  // Of the output that the loan takes at once.
  bool throttled_ = false;
  bool reading_ = false;
  bool flush_scheduled_ = false;
  ClientSession session_;
};

}  // namespace server
