// Runs the CommandRequests of other shards on this shard's partitions, and keeps each one until all
// its replies may leave.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "server/client/session_context.h"

namespace server {

class RequestRunner {
 public:
  struct Events {
    std::function<void(std::unique_ptr<CommandRequest>)> on_done;
    std::function<void(const Request& request, uint64_t ticks)> on_ran;  // For the slow log.
  };
  // Marks this class's waiters among those that PartitionHost::Owner::OnReady reports.
  static constexpr uint64_t kWaiterBit = uint64_t{1} << 62;

  RequestRunner(const SessionContext& context, Events events)
      : context_(context), events_(std::move(events)) {}

  // The clock must have been read after the request arrived; see Partition::Admit.
  void Run(std::unique_ptr<CommandRequest> request);
  // Answers every command with `error`.
  void Refuse(std::unique_ptr<CommandRequest> request, std::string_view error) const;

  void OnReady(uint64_t waiter) { Continue(waiter & ~kWaiterBit); }
  void OnGatesFailed(const GateError& error);

 private:
  struct Prepared {
    resp::Parser::Command parsed;
    std::optional<storage::HashedKey> first_key;
  };

  void Prepare(const CommandRequest& request, PartitionHost* host);
  bool RunDirectly(CommandRequest& request, size_t index, PartitionHost& host);
  void Submit(CommandRequest& request, size_t index, size_t waiter);
  void Continue(size_t waiter);

  const SessionContext& context_;
  const Events events_;
  std::vector<Prepared> prepared_;
  CommandRequest* running_ = nullptr;
  std::vector<std::unique_ptr<CommandRequest>> requests_;  // Indexed by waiter.
  std::vector<size_t> free_;
};

}  // namespace server
