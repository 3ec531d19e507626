// Closes sockets without losing what they have accepted. Use it only on its loop's thread.
//
// Destroying a socket drops the ciphertext that the kernel has not taken. And the kernel drops its
// own part, with a reset, if any input is unread or arrives later. So a socket stays here, and
// discards its input, until the other side has acknowledged all output.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string_view>

#include "server/platform/io/event_loop.h"
#include "server/platform/io/socket.h"

namespace server {

class DrainingSockets {
 public:
  static constexpr uint64_t kDrainMsMax = 60'000;

  explicit DrainingSockets(EventLoop& loop) : loop_(loop) {}

  // The socket calls its former user no more.
  void Close(std::unique_ptr<Socket> socket);
  // Destroys the sockets that are drained or overdue. Call it regularly.
  void Sweep();
  // Destroys the oldest sockets beyond this number.
  void Limit(size_t count);
  bool empty() const { return all_.empty(); }

 private:
  struct Draining final : Socket::User {
    void OnReceived(std::string_view) override {}
    void OnEnded(Socket::End end) override;
    bool IsDrained() const;

    DrainingSockets* owner = nullptr;
    std::list<Draining>::iterator position;
    std::unique_ptr<Socket> socket;
    uint64_t deadline_ms = 0;
    bool has_input_ended = false;
  };

  EventLoop& loop_;
  std::list<Draining> all_;  // The oldest first.
};

}  // namespace server
