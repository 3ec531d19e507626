#include "server/platform/io/block_port.h"

namespace server {
namespace {

size_t ChargeOf(const IoBlock& block) {
  return block.bytes.size() + block.parts.size() * sizeof(IoBlock::Part);
}

}  // namespace

void IoBlock::Deliver(std::unique_ptr<Message> self) {
  receiver->receive_(std::unique_ptr<IoBlock>(static_cast<IoBlock*>(self.release())));
}

IoBlock& BlockPort::Open() {
  if (open_) return *open_;
  if (spare_.empty()) spare_.push_back(std::make_unique<IoBlock>());
  open_ = std::move(spare_.back());
  spare_.pop_back();
  return *open_;
}

void BlockPort::Add(uint64_t connection, IoBlock::Kind kind, std::string_view bytes,
                    std::optional<Socket::End> end) {
  // The other end can begin with such a block while this one fills the next.
  constexpr size_t kPartsMax = 64;
  constexpr size_t kBytesMax = 64 << 10;
  IoBlock& block = Open();
  block.parts.emplace_back(connection, static_cast<uint32_t>(block.bytes.size()),
                           static_cast<uint32_t>(bytes.size()),
                           static_cast<uint32_t>(block.hints.size()), kind, end);
  block.bytes += bytes;
  if (block.parts.size() >= kPartsMax || block.bytes.size() >= kBytesMax) Flush();
}

void BlockPort::Flush() {
  if (!open_) return;
  unreleased_bytes_ += ChargeOf(*open_);
  open_->receiver = &other_;
  open_->urgent = true;  // Clients must be able to kill a script.
  other_.mailbox_.PostWithoutWaking(std::move(open_));
  other_.mailbox_.Wake();
}

void BlockPort::Release(std::unique_ptr<IoBlock> block) {
  constexpr size_t kSpareMax = 4;
  const size_t charge = ChargeOf(*block);
  const size_t before = other_.unreleased_bytes_.fetch_sub(charge);
  if (spare_.size() < kSpareMax) {
    block->parts.clear();
    block->bytes.clear();
    block->hints.clear();
    spare_.push_back(std::move(block));
  }
  if (before >= kUnreleasedBytesMax && before - charge < kUnreleasedBytesMax) Open();
}

}  // namespace server
