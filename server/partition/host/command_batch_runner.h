// Runs the batches that reach a shard, like a client's pipeline (command_batch.h). The results that
// need not wait leave at once, and the others when their partition's gate opens.
//
// A command that would have to wait is declined, and its sender repeats it as a call or in a
// transaction. So batches need none of the queues, records of refusals and receipts that calls
// have.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/lifetime.h"
#include "resp/parser.h"
#include "server/partition/execution/command_batch.h"
#include "server/partition/host/command_timer.h"
#include "server/partition/host/partition_host.h"

namespace server {

class CommandBatchRunner {
 public:
  struct Environment {
    uint32_t shard = 0;
    CommandBatchTransport& transport;
    const CommandTimer& timer;
    std::function<PartitionHost*(uint32_t partition)> find_host;
    std::function<void(const Request& request, uint64_t ticks)> on_timed;
    // Gets the hits and misses of another node's batch, before its results leave. May be empty.
    std::function<void(raft::NodeId node, const KeyCounts& lookups)> on_lookups = {};
    // Returns maxmemory-process in bytes, or 0. May be empty.
    std::function<uint64_t()> process_bytes_max = {};
  };

  explicit CommandBatchRunner(Environment env) : env_(std::move(env)) {}

  // `from` is the node that sent the bytes, or kNobody for a shard of this one. Unless `may_run`,
  // all commands are declined. The clock must have been read after the bytes arrived.
  void Run(raft::NodeId from, std::string_view bytes, bool may_run);
  // Renews the time that the clients of all batches share. There is no limit before the first call.
  void BeginIteration() { free_ticks_ = 8 * CommandTimer::kLongTicks; }

 private:
  struct Client {
    Caller caller;
    BatchService service;
    uint64_t number = 0;     // Counts the clients of all batches.
    uint64_t ticks = 0;      // Of its commands that may be slow.
    size_t value_bytes = 0;  // What its writes have returned to another node.
    // Once one of its commands has not run, this is the result of the later ones.
    BatchResult::Status fate = BatchResult::Status::kRan;
  };
  struct Parsed {
    size_t client = 0;  // Index in clients_.
    BatchCommand item;
    resp::Parser::Command parsed;
    const Command* command = nullptr;  // Null if it cannot run here.
    PartitionHost* host = nullptr;
    std::optional<storage::HashedKey> first_key;
  };
  // Results that wait for one gate.
  struct Held {
    PartitionHost* host = nullptr;
    Gate gate;
    bool wrote = false;
    std::string results;
  };
  // The commands that another shard of this node must run.
  struct Passed {
    std::string commands;
    uint64_t client = 0;  // The number of the last one.
  };

  size_t ParseSome(base::Reader& in);
  bool PassOn(const BatchCommand& item);
  void Prepare(Parsed& next);
  static void Anticipate(const Parsed& next);
  void RunOne(const Parsed& next);
  void SetRequest(const Parsed& next, const Client& client);
  void Repeat(const Parsed& next, const Client& client);
  BatchResult::Status Admit(const Parsed& next, const Client& client, std::string_view& refusal);
  // Both return nullopt if the command is declined after all, and has changed nothing.
  std::optional<Gate> Execute(const Parsed& next, Client& client);
  std::optional<Gate> ExecuteUndoably(const Parsed& next, Client& client);
  bool ReplaceByVoucher(Partition& partition, ReplicaUse use, size_t reply_begin);
  void Charge(Client& client, uint64_t ticks);
  void Hold(PartitionHost& host, Gate gate, bool wrote, size_t offset);
  void SendWhenOpen(Held held);

  const Environment env_;
  resp::Parser parser_{{}};
  std::array<Parsed, 64> parsed_;
  uint64_t clients_seen_ = 0;
  uint64_t free_ticks_ = UINT64_MAX;

  // The running batch.
  CommandBatchHeader header_;
  std::string_view bytes_;
  std::optional<uint64_t> share_ticks_;  // Of each client. Most batches never need it.
  bool may_run_ = false;
  std::vector<Client> clients_;
  std::string_view last_name_;
  const Command* last_named_ = nullptr;
  bool is_single_ = false;  // The last commands to be parsed were just one.
  Request request_;
  uint64_t request_client_ = 0;  // The number of the client whose Caller request_ has.
  std::string results_;
  size_t result_bytes_max_ = 0;
  size_t result_bytes_ = 0;  // Includes the held ones.
  KeyCounts lookups_;        // Those of a remote sender.
  std::vector<Held> held_;
  std::vector<Passed> passed_;  // By shard.
  base::Lifetime lifetime_;
};

}  // namespace server
