// Types as TYPE and SCAN's TYPE option name them.
#pragma once

#include <string_view>

#include "storage/keyspace/item.h"
#include "storage/types/family_value.h"

namespace server::commands {

inline std::string_view TypeName(const storage::ItemHead& item) {
  switch (item.type()) {
    case storage::Type::kString:
      return "string";
    case storage::Type::kList:
      return "list";
    case storage::Type::kSet:
      return "set";
    case storage::Type::kSortedSet:
      return "zset";
    case storage::Type::kHash:
      return "hash";
    case storage::Type::kStream:
      return "stream";
    case storage::Type::kFamily:
      return item.family_type().name;
  }
  return "none";
}

}  // namespace server::commands
