#include "server/commands/streams/stream_keys.h"

#include "server/call/numbers.h"

namespace server::commands {
namespace {

bool FindKeys(std::span<const std::string_view> args, size_t from, std::vector<size_t>& indexes) {
  while (from < args.size() && !EqualsIgnoreCase(args[from], "streams")) ++from;
  if (from >= args.size()) return false;
  const size_t first = from + 1;
  const size_t count = (args.size() - first) / 2;
  for (size_t i = 0; i < count; ++i) indexes.push_back(first + i);
  return true;
}

}  // namespace

bool XReadKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes) {
  return FindKeys(args, 1, indexes);
}

// Groups and consumers may be called "streams".
bool XReadGroupKeys(std::span<const std::string_view> args, std::vector<size_t>& indexes) {
  return FindKeys(args, 4, indexes);
}

}  // namespace server::commands
