// Writes a command as clients and replication streams send it.
#pragma once

#include <string>
#include <string_view>

#include "resp/writer.h"

namespace server {

inline std::string EncodeCommand(std::initializer_list<std::string_view> args) {
  std::string bytes;
  resp::Writer writer(bytes, 2);
  writer.Array(args.size());
  for (const std::string_view arg : args) writer.Bulk(arg);
  return bytes;
}

}  // namespace server
