// Answers SCAN, KEYS and DBSIZE in a workspace from the pages of the partitions, corrected by what
// the run has changed. The cursors are those of a plain SCAN.
//
// A page is read under a lock on its whole partition, because no lock on a key could keep other
// clients from adding keys to the page.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "server/commands/scan_options.h"
#include "server/transaction/workspace/partial_keyspace.h"

namespace server {

// It serves one run.
class PagedScan {
 public:
  PagedScan(PartialKeyspace& keys, const Copies& copies, const discovery::PartitionMap& map,
            int64_t now_ms)
      : keys_(keys), copies_(copies), map_(map), now_ms_(now_ms) {}

  void BeginCall() { first_pages_.clear(); }
  // Returns the reply, which is a guess if the keyspace lacks something afterwards. Returns nullopt
  // if the command's handler must run: it is none of those, or it is to use the list of all names.
  std::optional<std::string> Reply(const Command& command, std::span<const std::string_view> args,
                                   int database);

 private:
  // A key of the workspace that its partition may not list.
  struct OwnKey {
    std::string key;
    bool only_by_type;  // The partition has the key, but perhaps with another type.
  };
  struct Query {
    Call& call;
    commands::ScanOptions options;
    PageName page;
    bool wants_family;
  };

  std::optional<std::string> Scan(const Command& command, Call& call, int origin);
  std::string ListKeys(Call& call, int origin);
  std::string CountKeys(Call& call, int origin);
  std::optional<std::string> Answer(const Query& query);
  void FindOwnKeys(const Query& query);
  std::set<std::string_view> OwnKeysOf(const Query& query);
  bool Shows(const Query& query, std::string_view key);

  PartialKeyspace& keys_;
  const Copies& copies_;
  const discovery::PartitionMap& map_;
  const int64_t now_ms_;
  // By original database and slot, as of the start of the last iteration.
  std::map<int, std::multimap<uint16_t, OwnKey>> own_keys_;
  std::set<PageName> first_pages_;  // Those that the running call has read.
};

}  // namespace server
