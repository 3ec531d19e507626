// Chooses the changes that lead from a base to the state at one stamp.
//
// These are the changes up to that stamp, and the remaining work of each transaction that is
// decided by then. Such a transaction holds its locks until its work has run, so nothing in between
// touches its keys. A conditional decision that is withdrawn later has no work.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>

#include "server/transfer/changes/logged_change.h"
#include "server/transfer/redis/base_mark.h"

namespace server {

class Cut {
 public:
  Cut(BaseMark base, base::Stamp until) : base_(std::move(base)), until_(until) {}

  // Call it for each change, in order. Returns true if its effects belong to the cut.
  bool Takes(const LoggedChange& change);
  // The stream has been read up to `read_until`. Returns the stamp of this cut if that is complete,
  // and otherwise the newest stamp whose cut is.
  base::Stamp CompleteUntil(base::Stamp read_until) const;

 private:
  struct Transaction {
    std::set<uint32_t> prepared;
    uint32_t writers = 0;
    base::Stamp decided_at = 0;  // 0 while it is undecided.
  };

  const BaseMark base_;
  const base::Stamp until_;
  std::map<std::string, Transaction> open_;
};

}  // namespace server
