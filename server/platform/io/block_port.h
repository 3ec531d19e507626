// One end of the exchange between an event loop and an I/O thread (docs/internals/threads.md).
//
// The two share no client's structure. They pass blocks with the bytes of many connections, so a
// connection's parts keep their order, and one wake-up serves many commands.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/platform/io/mailbox.h"
#include "server/platform/io/socket.h"

namespace server {

class BlockPort;

struct IoBlock final : Mailbox::Message {
  enum class Kind : uint8_t {
    kLend,  // These three go to the thread. The bytes of this one are a Socket::Loan.
    kOutput,
    kRecall,
    kInput,
    kStopped,   // The thread no longer serves the socket, and waits for the recall.
    kReturned,  // The answer to that. Its bytes are unsent, as they go on the wire.
  };
  struct Part {
    uint64_t connection = 0;
    uint32_t begin = 0;
    uint32_t size = 0;
    uint32_t hints_end = 0;  // The hints before it are those of this part and of earlier ones.
    Kind kind = Kind::kInput;
    std::optional<Socket::End> end = {};  // With kStopped, if the input has ended.
  };

  void Deliver(std::unique_ptr<Message> self) override;
  std::string_view BytesOf(const Part& part) const { return {&bytes[part.begin], part.size}; }

  BlockPort* receiver = nullptr;
  std::vector<Part> parts;
  std::string bytes;
  std::vector<uint64_t> hints;  // For the receiver's prefetching.
};

// Use it only on the thread of its mailbox.
class BlockPort {
 public:
  // It must pass the block to Release, now or later.
  using Receive = std::function<void(std::unique_ptr<IoBlock> block)>;

  BlockPort(Mailbox& mailbox, BlockPort& other, Receive receive)
      : mailbox_(mailbox), other_(other), receive_(std::move(receive)) {}

  // Whether the other end is so far behind that no more input or output may be added. A block
  // arrives when that has ended.
  bool is_full() const { return unreleased_bytes_ >= kUnreleasedBytesMax; }
  // The hints for the next part go here.
  std::vector<uint64_t>& hints() { return Open().hints; }
  void Add(uint64_t connection, IoBlock::Kind kind, std::string_view bytes = {},
           std::optional<Socket::End> end = {});
  void Flush();
  void Release(std::unique_ptr<IoBlock> block);

 private:
  friend struct IoBlock;
  static constexpr size_t kUnreleasedBytesMax = 1 << 20;

  IoBlock& Open();

  Mailbox& mailbox_;
  BlockPort& other_;
  const Receive receive_;
  std::unique_ptr<IoBlock> open_;
  std::vector<std::unique_ptr<IoBlock>> spare_;
  alignas(64) std::atomic<size_t> unreleased_bytes_ = 0;  // The other end subtracts.
};

}  // namespace server
