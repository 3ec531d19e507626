// A continuous backup in memory: the product's merger and restore, without the files and threads of
// loomcache-admin.
#pragma once

#include <expected>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/transfer/changes/moment.h"
#include "storage/keyspace/digest.h"
#include "tests/simulation/workloads/client.h"

namespace sim {

struct RestoredKey {
  storage::KeyspaceDigest digest;  // Of the value and the deadline.
  std::string tags;
  std::string text;  // Of a string.

  bool operator==(const RestoredKey&) const = default;
};
using RestoredKeys = std::map<std::pair<int, std::string>, RestoredKey>;  // By database and name.

std::expected<RestoredKeys, std::string> KeysIn(const storage::File& file);  // An RDB file.
// Names a key that differs, or returns an empty string.
std::string FirstDifference(const RestoredKeys& one, const RestoredKeys& other);

class ContinuousBackup {
 public:
  struct Base {
    std::string file;
    size_t first_segment = 0;
    base::Stamp moment = 0;
  };
  struct History {
    std::vector<std::string> segments;
    server::ReadProgress stored;
    std::vector<Base> bases;  // The stored segments reach their moments.
  };

  explicit ContinuousBackup(Stage& stage) : stage_(stage) {}

  // Attaches, or reads once. Returns the reason of a gap, or an empty string.
  std::string Read();
  void Store();
  void Crash();  // It forgets what is not stored.
  // Another thread must read and store meanwhile. Returns the error, or an empty string.
  std::string TakeBase(Seat seat);

  bool is_behind() const { return merger_ && merger_->is_behind(); }
  const std::vector<History>& histories() const { return histories_; }

 private:
  void Continue();

  Stage& stage_;
  Client client_{stage_};
  std::vector<History> histories_;
  std::optional<server::LogMerger> merger_;
  server::Segment open_;
  std::optional<base::Stamp> interrupted_at_;  // Since the last base began.
};

std::expected<RestoredKeys, server::MomentFailure> Restore(const ContinuousBackup::History& history,
                                                           const ContinuousBackup::Base& base,
                                                           base::Stamp until);

}  // namespace sim
