#include "server/cluster/membership/control_access.h"

#include <array>

#include "server/call/command.h"
#include "server/cluster/membership/registry.h"
#include "server/partition/execution/partition.h"

namespace server {
namespace {

Gate Run(Partition& partition, std::span<const std::string_view> words, bool stale,
         std::string& reply) {
  resp::Writer writer(reply, 2);
  writer.NeverOverflow();
  Request request;
  request.command = FindCommand(words[0]);
  request.args = words;
  request.caller.stale = stale;
  return partition.Execute(request, writer);
}

// The text of a bulk reply; empty for a null one. Nullopt for an error.
std::optional<std::string> TextOf(const std::string& reply) {
  if (resp::IsNull(reply)) return std::string();
  return std::optional<std::string>(resp::BulkOf(reply));
}

}  // namespace

Deferred ReadRegistry(std::function<void(std::optional<std::string> text)> done) {
  Deferred read;
  read.command = FindCommand("get");
  read.caller.stale = true;
  read.run = [](Partition& partition, std::string& reply) {
    const std::array<std::string_view, 2> words = {"get", kRegistryKey};
    return Run(partition, words, /*stale=*/true, reply);
  };
  read.answer = [done = std::move(done)](const Outcome& outcome) { done(TextOf(outcome.reply)); };
  return read;
}

Deferred EditRegistry(uint64_t expected, std::string text, std::function<void(bool ok)> done) {
  Deferred edit;
  edit.command = FindCommand("set");
  edit.bytes = text.size();
  edit.run = [expected, text = std::move(text)](Partition& partition, std::string& reply) {
    const std::array<std::string_view, 2> get = {"get", kRegistryKey};
    std::string stored;
    const Gate gate = Run(partition, get, /*stale=*/false, stored);
    const std::string present = TextOf(stored).value_or("");
    const uint64_t revision = present.empty() ? 1 : RevisionOf(present);
    // The first revision of an epoch was decided without this group.
    if (revision != expected && EpochOf(revision) >= EpochOf(expected)) {
      reply = "-ERR another revision is in force\r\n";
      return gate;
    }
    const std::array<std::string_view, 3> set = {"set", kRegistryKey, text};
    return Run(partition, set, /*stale=*/false, reply);
  };
  edit.answer = [done = std::move(done)](const Outcome& outcome) { done(!outcome.is_error()); };
  return edit;
}

}  // namespace server
