// Writes a command as clients and replication streams send it.
#pragma once

#include <string>
#include <string_view>

#include "resp/writer.h"

namespace server {

template <typename Words = std::initializer_list<std::string_view>>
std::string EncodeCommand(const Words& args) {
  std::string bytes;
  resp::Writer writer(bytes, 2);
  writer.Array(args.size());
  for (const std::string_view arg : args) writer.Bulk(arg);
  return bytes;
}

}  // namespace server
