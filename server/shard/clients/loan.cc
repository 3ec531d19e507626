#include "server/shard/clients/loan.h"

#include <cassert>
#include <string>
#include <utility>

#include "base/little_endian.h"

namespace server {

void Loan::Begin(Socket& socket) {
  std::string loan;
  base::PutInteger(socket.Lend(), loan);
  socket_ = &socket;
  number_ = lending_.Add(*this);
  port_ = lending_.PortFor(number_);
  port_->Add(number_, IoBlock::Kind::kLend, loan);
}

bool Loan::Send(std::string_view bytes) {
  if (is_recalled_) return false;
  if (port_->is_full()) {
    lending_.AwaitRoom(number_);
    return false;
  }
  port_->Add(number_, IoBlock::Kind::kOutput, bytes);
  lending_.stats().lent_writes.Add();
  return true;
}

void Loan::Recall() {
  if (!active() || is_recalled_) return;
  is_recalled_ = true;
  port_->Add(number_, IoBlock::Kind::kRecall);
}

void Loan::RecallForAWhile() {
  constexpr uint64_t kWhileMs = 2000;
  paused_ms_ = lending_.now_ms() + kWhileMs;
  Recall();
}

void Loan::Close(std::unique_ptr<Socket> socket, std::string_view last_output, bool drains) {
  constexpr size_t kLastBytesMax = 1 << 20;  // One attempt would hardly send more.
  auto finish =
      [socket = std::move(socket), &draining = lending_.draining(), drains,
       last = std::string(last_output.substr(0, kLastBytesMax))](std::string_view unsent) mutable {
        socket->TakeBack(unsent);
        if (!last.empty()) (void)socket->TryWrite(last);
        if (drains) draining.Close(std::move(socket));
      };
  if (!active()) return finish({});
  Recall();
  port_ = nullptr;
  lending_.AwaitReturn(number_, std::move(finish));
}

void Loan::OnStopped(std::optional<Socket::End> end) {
  RecallForAWhile();
  if (end) client_.OnEnded(*end);
}

void Loan::OnReturned(std::string_view unsent) {
  assert(is_recalled_);
  port_ = nullptr;
  is_recalled_ = false;
  socket_->TakeBack(unsent);
  client_.OnMayContinue();
}

}  // namespace server
