// A database's number in the log and in calls between nodes: one byte for a low database, and else
// 254 u8 | number u16. No number begins with 255, so a format may use that byte as a tag.
#pragma once

#include <cstdint>
#include <string>

#include "base/little_endian.h"
#include "storage/keyspace/database_numbers.h"

namespace server {

inline constexpr uint8_t kHighDatabaseTag = 254;

inline void PutDatabase(int database, std::string& out) {
  if (database < storage::kLowDatabases) return out.push_back(static_cast<char>(database));
  out.push_back(static_cast<char>(kHighDatabaseTag));
  base::PutInteger(static_cast<uint16_t>(database), out);
}

// Fails the reader unless it is at the number of a database that clients may use.
inline int TakeDatabase(base::Reader& in) {
  const int first = in.Take<uint8_t>();
  if (first < storage::kLowDatabases) return first;
  const int database = first == kHighDatabaseTag ? in.Take<uint16_t>() : 0;
  if (database >= storage::kLowDatabases && database < storage::kDatabases) return database;
  in.Fail();
  return 0;
}

}  // namespace server
