// A client's socket. It moves bytes to and from a ClientSession, which makes all decisions.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "server/client/client_session.h"
#include "server/platform/io/draining_sockets.h"
#include "server/platform/io/send_helpers.h"
#include "server/platform/io/socket.h"
#include "server/platform/io/socket_batch.h"
#include "server/platform/io/stream.h"
#include "server/shard/shard_loop.h"

namespace server {

class Connection final : public Socket::User {
 public:
  // `batch` is null without io_uring, and `tls` for a plain connection. A connection that stops
  // reading for lack of memory adds its number to `throttled`.
  Connection(ShardLoop& loop, SocketBatch* batch, const SessionContext& context,
             ClientSession::Identity identity, Stream stream, std::unique_ptr<TlsSession> tls,
             std::deque<uint64_t>& throttled, DrainingSockets& draining);

  ClientSession& session() { return session_; }

  void Start();
  // Returns false if a Flush is scheduled already.
  bool ScheduleFlush() { return !std::exchange(flush_scheduled_, true); }
  // Gives the session's output to the helpers, if it is short and they have time.
  void SendThrough(SendHelpers& helpers);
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
  bool HasUnsentOutput() { return socket_ && socket_->HasUnsentOutput(); }

 private:
  void OnReceived(std::string_view bytes) override;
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
  int64_t received_ms_;
  size_t share_bytes_ = 0;
  bool throttled_ = false;
  bool reading_ = false;
  bool flush_scheduled_ = false;
  ClientSession session_;
};

}  // namespace server
