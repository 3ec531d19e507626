// Finds the masters of the old server, and asks them for offsets and values over ordinary
// connections. An error with Code::kInvalid ends the copy. After the others a node may recover.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "tools/copier/command.h"
#include "tools/copier/servers.h"

namespace copier {

struct Position {
  std::string replication_id;
  int64_t offset = 0;
};
Position PositionIn(const Info& info);

// The current values of keys, which were read between two positions.
struct Values {
  Position before;
  Position after;
  std::vector<Command> commands = {};  // RESTORE or DEL.
  std::map<Key, std::string> errors = {};
};

class Source {
 public:
  using Masters = std::map<Address, SlotSet>;

  static Result<Source> Open(const client::Url& url);

  Result<Reply> Call(const Address& address, const Words& words);
  Result<std::vector<Reply>> Pipeline(const Address& address, std::span<const Words> commands,
                                      int64_t timeout_ms = 60'000);
  Result<Info> AskInfo(const Address& address, const std::string& section);
  bool IsWatchedBySentinel();

  Result<Masters> FindMasters();
  // Returns a master's position, after the master itself has confirmed its slots.
  Result<Position> AskPosition(const Address& master, const SlotSet& slots);
  // Returns once the master's stream has its part of each transaction that is decided now.
  Status WaitForTransactions(const Address& master, int64_t end_ms);

  // Returns each key's approximate size, or 0 if it is unknown.
  Result<std::vector<int64_t>> AskSizes(const Address& master, std::span<const Key> keys);
  // Splits the keys so that the values of a portion fit in memory.
  Result<std::vector<std::span<const Key>>> Portions(const Address& master,
                                                     std::span<const Key> keys);
  Result<Values> ReadValues(const Address& master, std::span<const Key> keys);

  const client::Url& url() const { return url_; }
  bool is_cluster() const { return is_cluster_; }
  bool is_loomcache() const { return is_loomcache_; }

 private:
  explicit Source(const client::Url& url) : url_(url) {}

  Result<Connection*> Connect(const Address& address, int64_t timeout_ms);
  Result<Layout> AskCluster(const Address& address);
  Result<Layout> AskSingle(const Address& address);
  // Returns INFO, the answers for each key, and INFO again.
  Result<std::vector<Reply>> AskEach(const Address& master, std::span<const Key> keys,
                                     const std::vector<Words>& questions);

  client::Url url_;
  std::map<Address, Connection> connections_;
  bool is_loomcache_ = false;
  bool is_one_redis_ = false;
  bool is_cluster_ = false;
  bool has_pexpiretime_ = false;
  bool has_tags_ = false;
  bool needs_master_ = false;
  std::string replication_id_;
  std::vector<Address> known_;
};

}  // namespace copier
