// Lets an I/O thread serve one client's socket while the shard is busy (docs/internals/threads.md).
// The client owns the socket. While the loan is active, it must not read, write or destroy it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "server/platform/io/block_port.h"
#include "server/platform/io/socket.h"
#include "server/shard/clients/lending.h"

namespace server {

class Loan {
 public:
  // OnEnded also reports the end of a lent socket's input.
  class Client : public Socket::User {
   public:
    virtual void OnLentInput(std::string_view bytes) = 0;
    // Send may succeed now, or the loan has ended and the client must read its socket again.
    virtual void OnMayContinue() = 0;
    // If not, it is called only after a long script has ended.
    virtual bool IsServedDuringScript() const = 0;
  };

  // All of `client` is prefetched before its input is delivered.
  template <typename T>
  Loan(Lending& lending, T& client)
      : lending_(lending), client_(client), memory_(std::as_bytes(std::span(&client, 1))) {}
  Loan(const Loan&) = delete;
  Loan& operator=(const Loan&) = delete;

  bool active() const { return port_ != nullptr; }
  // Counts the client as active. Call it after each exchange, and if it returns true and the client
  // is an ordinary one, call Begin.
  bool IsWanted() {
    return lending_.NoteActivity(active_period_) && !active() && lending_.now_ms() >= paused_ms_;
  }
  void Begin(Socket& socket);  // Requires Socket::MayLend.
  // Returns false if the bytes must wait for OnMayContinue.
  bool Send(std::string_view bytes);
  void Recall();  // The loan stays active until the thread has answered.
  // A client that alternates small and large values would otherwise change threads with each.
  void RecallForAWhile();
  // Closes the socket, lent or not, after one attempt to send `last_output`. With `drains`, what it
  // has accepted still leaves; see DrainingSockets.
  void Close(std::unique_ptr<Socket> socket, std::string_view last_output, bool drains);

 private:
  friend class Lending;

  void OnStopped(std::optional<Socket::End> end);
  void OnReturned(std::string_view unsent);

  Lending& lending_;
  Client& client_;
  const std::span<const std::byte> memory_;
  Socket* socket_ = nullptr;  // These three are valid while the loan is active.
  BlockPort* port_ = nullptr;
  uint64_t number_ = 0;
  uint64_t paused_ms_ = 0;  // No loan begins before this time.
  uint64_t active_period_ = 0;
  bool is_recalled_ = false;
};

}  // namespace server
