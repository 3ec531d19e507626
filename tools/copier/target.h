// Writes to a server, or to a cluster in any view. It follows the slots, waits through a failover,
// and repeats a command only where that is safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/function_ref.h"
#include "tools/copier/target_node.h"

namespace copier {

// A command whose only key is its first argument, and which is safe to run twice.
struct KeyCommand {
  int database = 0;
  Words words;
};

struct TargetOptions {
  int64_t unavailable_ms_max = 60'000;  // A call fails after it has been repeated for this long.
  std::string name = "the server";      // For messages.
  std::string advice = {};              // The end of a message about writes that may be lost.
  bool can_repair = false;  // The caller can copy the keys of a refused command in another way.
  std::function<bool()> is_cancelled = {};
};

class Target {
 public:
  static Result<Target> Open(const client::Url& url, const TargetOptions& options = {});
  Target(Target&&) = default;
  // The same server with connections of its own, for another thread. It connects when it is used.
  Target Twin() const;

  // Runs one pipeline on each node, and returns each command's reply. An error reply is final, such
  // as OOM. If one command must be repeated, all commands on its key are, in their order. A few
  // thousand commands or a few MB make a good batch.
  Result<std::vector<Reply>> Run(std::vector<KeyCommand> commands);
  Result<std::vector<Reply>> Run(std::span<const Command> commands);  // Each has one key.
  // The same for any commands. A transient error remains where Repeatable says so.
  Result<std::vector<Reply>> Apply(std::span<const Command> commands);
  // Sends a command without keys to one master, once.
  Result<Reply> RunOnce(const Words& words);
  Result<Reply> RunOnAny(const Words& words);  // The same, but repeated after a transient error.

  // Runs a command on every master; a server that shows one Redis is one master. An error reply is
  // kRefused.
  Result<std::vector<Reply>> Broadcast(const Words& words, int database = 0);
  // Repeats an action until it has succeeded on all masters with no slot moving meanwhile.
  Status OnAllMasters(base::FunctionRef<Status(TargetNode&)> action);
  Result<bool> HoldsKeys();
  // Whether a large RESTORE is sent in pieces. `key` is one that the user may write.
  bool TakesPieces(const std::string& key);
  Status UseDatabase(int database);  // Checks that it exists.

  const Info& info() const { return facts_.info; }  // Of the node that the URL names.
  bool is_cluster() const { return facts_.is_cluster; }
  size_t value_bytes_max() const { return facts_.value_bytes_max; }
  const std::set<int>& databases() const { return databases_; }  // Those that have been used.
  // Never behind the server's clock.
  int64_t NowMs() const { return UnixMs() + facts_.clock_ahead_ms; }

 private:
  struct Facts {
    Info info;
    bool is_cluster = false;
    bool is_one_redis = false;  // Several nodes, each of which serves all keys.
    std::optional<bool> takes_pieces;
    int64_t partitions = 1;
    size_t value_bytes_max = 0;
    int64_t clock_ahead_ms = 0;
  };
  using Shares = std::map<TargetNode*, std::vector<size_t>>;
  using ChooseRepeats =
      base::FunctionRef<std::vector<size_t>(const std::vector<size_t>&, std::span<const Reply>)>;

  Target(const client::Url& url, const TargetOptions& options);

  TargetNode& NodeAt(const Address& address);
  void RefreshRoutes();
  // Calls `attempt` with fresh routes until it succeeds, or fails for good.
  Status Retry(base::FunctionRef<Status()> attempt);
  Result<std::vector<Reply>> RunRepeating(std::span<const Command> commands, ChooseRepeats choose);
  Status Exchange(std::span<const Command> commands, const std::vector<size_t>& indexes,
                  std::vector<Reply>& replies);
  Status SendShares(std::span<const Command> commands, const Shares& shares,
                    std::vector<Reply>& replies) const;
  uint16_t SlotOf(const Command& command) const;
  bool Spans(const Command& command) const;

  TargetOptions options_;
  TargetNode::Traits traits_;
  Facts facts_;
  std::vector<Address> known_;
  std::map<Address, TargetNode> nodes_;
  std::vector<TargetNode*> owners_;  // By slot.
  std::set<int> databases_ = {0};
};

}  // namespace copier
