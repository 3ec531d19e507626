// The numbers of databases, in memory and as they are stored.
#pragma once

namespace storage {

inline constexpr int kDatabases = 1024;  // The maximum of the setting `databases`.
// Version 0.1.0 has only these. Every format writes their numbers as it does, in one byte.
inline constexpr int kLowDatabases = 128;
// Holds the records of transactions. Checkpoints and digests contain it, but it never counts as in
// use, and observers do not see it.
inline constexpr int kLedgerDatabase = kDatabases;
inline constexpr int kStoredDatabases = kDatabases + 1;

// A database's number in checkpoints, snapshots and digests, by which rows are ordered. The ledger
// comes right after the low databases, as in version 0.1.0.
constexpr int StoredNumberOf(int database) {
  if (database < kLowDatabases) return database;
  return database == kLedgerDatabase ? kLowDatabases : database + 1;
}

// The inverse. A number that is too high stays too high.
constexpr int DatabaseStoredAs(int number) {
  if (number < kLowDatabases || number >= kStoredDatabases) return number;
  return number == kLowDatabases ? kLedgerDatabase : number - 1;
}

}  // namespace storage
