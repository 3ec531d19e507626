// A thread that receives, decrypts, encrypts and sends for the sockets that an event loop has lent
// it (docs/internals/threads.md). It handles only what completes at once. For anything else it
// stops serving the socket, and the loop's own code continues after the recall.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/platform/io/block_port.h"
#include "server/platform/io/worker.h"

namespace server {

// Its public functions are for the lender's thread. It must be destroyed before the lent sockets.
class IoThread {
 public:
  // Appends the hints for an input. It runs on the I/O thread.
  using Hint = std::function<void(std::string_view input, std::vector<uint64_t>& hints)>;

  IoThread(Mailbox& lender, BlockPort::Receive receive, Hint hint);
  ~IoThread();
  IoThread(const IoThread&) = delete;
  IoThread& operator=(const IoThread&) = delete;

  bool Start();  // Returns false if the system refuses the thread. It may be called again.
  BlockPort& port() { return lender_port_; }
  uint64_t busy_ms() const { return loop_.busy_ms(); }

 private:
  struct Lent {
    IoThread& thread;
    uint64_t connection;
    Socket::Loan loan;
    Handle<uv_poll_t> poll = nullptr;  // Null once it is stopped.
    size_t unanswered_bytes = 0;       // Input since the last output.
    std::string unsent = {};
  };

  void OnBlock(std::unique_ptr<IoBlock> block);
  void Adopt(uint64_t connection, const Socket::Loan& loan);
  void Return(Lent& socket);
  static void Poll(Lent& socket);
  void OnReadable(Lent& socket);
  void Decrypt(Lent& socket, std::string_view bytes);
  void Pass(Lent& socket, std::string_view input);
  void Send(Lent& socket, std::string_view output);
  void Write(Lent& socket, std::string_view bytes);
  void Stop(Lent& socket, std::optional<Socket::End> end = {});

  const Hint hint_;
  EventLoop loop_;
  Mailbox mailbox_{loop_, [] {}};
  BlockPort lender_port_;
  BlockPort port_;
  std::unordered_map<uint64_t, Lent> sockets_;
  std::vector<uint64_t> paused_;  // They are readable, but the port was full.
  std::optional<Worker> worker_;
};

}  // namespace server
