// Chooses the changes that lead from a base to the state at one stamp.
//
// These are the changes up to that stamp, and the remaining work of each transaction that is
// decided by then. Such a transaction holds its locks until its work has run, so nothing in between
// touches its keys. A conditional decision that is withdrawn later has no work.
#pragma once

#include <map>
#include <span>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "server/transfer/changes/logged_change.h"
#include "server/transfer/redis/base_mark.h"

namespace server {

struct OpenTransaction {
  std::string id;
  std::vector<uint32_t> prepared = {};  // The partitions that have not ended it.
  uint32_t writers = 0;
  base::Stamp decided_at = 0;  // 0 while it is undecided.

  static auto Fields(auto& self) {
    return std::tie(self.id, self.prepared, self.writers, self.decided_at);
  }
};

class Cut {
 public:
  Cut(BaseMark base, base::Stamp until) : base_(std::move(base)), until_(until) {}
  // It leads from the cut at `from` instead. `open` is that cut's open() at its own stamp.
  void Continue(base::Stamp from, std::span<const OpenTransaction> open);

  // Call it for each change, in order. Returns true if its effects belong to the cut.
  bool Takes(const LoggedChange& change);
  // The stream has been read up to `read_until`. Returns the stamp of this cut if that is complete,
  // and otherwise the newest stamp whose cut is.
  base::Stamp CompleteUntil(base::Stamp read_until) const;
  std::vector<OpenTransaction> open() const;

 private:
  const BaseMark base_;
  const base::Stamp until_;
  base::Stamp from_ = 0;  // An earlier cut has the work of the transactions decided by then.
  std::map<std::string, OpenTransaction> open_;
};

}  // namespace server
