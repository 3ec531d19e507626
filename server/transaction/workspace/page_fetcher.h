// Fetches the pages of SCAN, KEYS and DBSIZE for a KeyFetcher, and decides what else a script that
// scans will need.
//
// A page is a probe of one partition, under a lock on all of that partition's keys.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/transaction/coordinator/plan.h"
#include "server/transaction/workspace/partial_keyspace.h"

namespace server {

class PageFetcher {
 public:
  PageFetcher(const discovery::PartitionMap& map, Copies& copies) : map_(map), copies_(copies) {}

  // Call it for each round. It adds the other keys of each page that names a needed key, and all
  // names of a database once its pages have cost as much as those.
  void Extend(CopyNeeds& needs);
  // Appends probes for the pages and counts. Other probes must precede them.
  void Request(const CopyNeeds& needs, ByPartition<LockRequest>& requests);
  // Takes the replies to a partition's probes. Returns an estimate of the memory that it keeps.
  size_t Accept(uint32_t partition, const std::vector<std::string>& replies);
  // Call it when all that was requested has arrived. Returns what the next run also needs.
  CopyNeeds TakeDueKeys(int64_t now_ms);
  // Whether SCAN would now reply otherwise than it has in the last run.
  bool TakeOutdated() { return std::exchange(is_outdated_, false); }

 private:
  struct Probe {
    PageName page;
    bool counts = false;  // It asks for the number of keys in the page's database instead.
  };
  using PageInDatabase = std::pair<int, const ScanPage*>;

  void AddKeysOfPages(CopyNeeds& needs);
  size_t AcceptPage(const PageName& name, std::string_view reply);

  const discovery::PartitionMap& map_;
  Copies& copies_;
  ByPartition<std::vector<Probe>> probes_;  // Of the current round.
  std::map<std::pair<int, std::string_view>, const ScanPage*> page_of_key_;
  std::vector<PageInDatabase> new_pages_;  // TakeDueKeys has not returned their keys.
  std::vector<KeyName> asked_keys_;        // Of pages, since the last TakeDueKeys.
  std::vector<KeyName> keys_after_sizes_;  // All that were asked for, once `has_sizes_` is set.
  std::set<int> begun_;                    // The databases that a run has scanned from the start.
  uint64_t cost_ = 0;                      // In names that could have been listed instead.
  bool has_sizes_ = false;
  bool fetches_all_keys_ = false;
  bool is_outdated_ = false;
};

}  // namespace server
