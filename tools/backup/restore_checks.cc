#include "tools/backup/restore_checks.h"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "server/cluster/memory/memory_shares.h"
#include "server/commands/acl_catalogue.h"
#include "server/platform/acl/users.h"
#include "server/platform/config/config.h"
#include "server/scripting/functions.h"
#include "tools/administration/frame/text.h"
#include "tools/backup/batch_workers.h"

namespace backup {
namespace {

Status Refuse(const std::string& cause, const std::string& remedy) {
  return Fail(cause + ". Nothing was changed. " + remedy + ".");
}

// Half of the margin is left for the error of the estimate.
bool Fits(uint64_t bytes, uint64_t limit) {
  return bytes <= limit || bytes - limit <= server::RestoreMarginOf(limit) / 2;
}

// Returns the first number in the text, or 0.
uint64_t FirstNumber(const std::string& text) {
  const size_t at = text.find_first_of("0123456789");
  return at == std::string::npos ? 0 : std::strtoull(text.c_str() + at, nullptr, 10);
}

// See ClientBudget in server/shard/memory/data_budget.h.
uint64_t ClientBytesMax(const client::Reply& settings, const client::Reply& memory) {
  client::Info info = client::ParseInfo(memory.text);
  const std::string& clients = settings.Get("maxmemory-clients").text;
  uint64_t bytes = FirstNumber(clients);
  if (clients.ends_with('%')) bytes *= FirstNumber(settings.Get("maxmemory").text) / 100;
  return bytes != 0 ? bytes : FirstNumber(info["maxmemory_process"]) / 8;
}

Status CheckLimitsOf(const SourceFile& source, bool in_pieces, const client::Reply& settings,
                     const client::Reply& memory) {
  constexpr uint64_t kFramingBytes = 64 << 10;
  const uint64_t value = in_pieces ? source.largest_unstaged_bytes : source.largest_value_bytes;
  // The verification reads a whole batch back at once.
  const uint64_t batch = std::min<uint64_t>(source.value_bytes, value + kRunningBytesMax);
  const client::Reply& bulk = settings.Get("proto-max-bulk-len");
  const struct {
    std::string name;
    uint64_t limit;  // 0: none.
    uint64_t needed;
  } rows[] = {
      {"proto-max-bulk-len", bulk.is_null() ? uint64_t{512} << 20 : FirstNumber(bulk.text), value},
      {"client-query-buffer-limit", FirstNumber(settings.Get("client-query-buffer-limit").text),
       value + kFramingBytes},
      {"client-output-buffer-limit", FirstNumber(settings.Get("client-output-buffer-limit").text),
       batch + kFramingBytes},
      {"maxmemory-clients", ClientBytesMax(settings, memory), batch + kFramingBytes}};
  std::vector<std::string> raises;
  for (const auto& row : rows) {
    if (row.limit != 0 && row.limit < row.needed)
      raises.push_back(row.name + " to " + std::to_string((row.needed >> 20) + 1) + "mb");
  }
  if (raises.empty()) return {};
  return Refuse(
      "the target's limits for clients are too low for the backup, whose largest value has " +
          administration::Count(value) + " bytes",
      "Raise " + administration::Join(raises, " and ") + " there, and run this again");
}

}  // namespace

Status CheckValueSizes(const SourceFile& source, bool in_pieces,
                       const std::vector<client::Reply>& settings,
                       const std::vector<client::Reply>& memory) {
  const client::Reply unknown;
  for (size_t i = 0; i < memory.size(); ++i) {
    Status status =
        CheckLimitsOf(source, in_pieces, i < settings.size() ? settings[i] : unknown, memory[i]);
    if (!status) return status;
  }
  return {};
}

// The nodes hold equal shares, so the smallest one decides.
Status CheckMemory(const SourceFile& source, const client::Reply& overview, bool compresses) {
  uint64_t nodes = 0;
  uint64_t limit = UINT64_MAX;
  uint64_t disk_limit = UINT64_MAX;
  bool keeps_led_values = false;
  for (const client::Reply& node : overview.Get("nodes").elements) {
    if (node.Get("membership").text != "active") continue;
    ++nodes;
    const int64_t own = node.Get("data-limit-bytes").integer;
    if (own > 0) limit = std::min(limit, static_cast<uint64_t>(own));
    const int64_t disk = node.Get("tiering-limit-bytes").integer;
    if (disk > 0) disk_limit = std::min(disk_limit, static_cast<uint64_t>(disk));
    keeps_led_values = keeps_led_values || node.Get("tiering").text == "followers";
  }
  if (nodes == 0) return {};
  const auto copies =
      static_cast<uint64_t>(overview.Get("cluster").Get("replication-factor").integer);
  const auto share_of = [&](uint64_t bytes) { return bytes * std::min(copies, nodes) / nodes; };
  const uint64_t movable = disk_limit != UINT64_MAX ? source.movable_bytes : 0;
  // Value files are compressed about as well as the backup.
  if (const uint64_t on_disk = share_of(std::min(movable, source.value_bytes));
      !Fits(on_disk, disk_limit)) {
    return Refuse("the values need about " + administration::Bytes(on_disk) +
                      " on a node whose disk has " + administration::Bytes(disk_limit) +
                      " for them",
                  "Raise tiering-max-disk, or use --no-memory-check");
  }
  const uint64_t saved = source.fixed_saved_bytes + (movable == 0 ? source.movable_saved_bytes : 0);
  const uint64_t share = share_of(source.memory_bytes - movable - (compresses ? saved : 0)) +
                         (keeps_led_values ? movable / nodes : 0);
  if (Fits(share, limit)) return {};
  return Refuse("the keys need about " + administration::Bytes(share) + " on a node that has " +
                    administration::Bytes(limit) + " for them, so it would evict or refuse some",
                "Raise maxmemory or maxmemory-process, or use --no-memory-check");
}

Status CheckLibraries(const std::vector<std::string>& libraries) {
  const server::scripting::FunctionStore store;
  server::scripting::Functions functions(store, /*host=*/nullptr);
  for (const std::string& code : libraries) {
    const auto read =
        functions.Read(code, server::scripting::kStoredLoadingMax, base::kUnlimitedMemory);
    if (!read) {
      return Refuse("a function library cannot be loaded: " + read.error(),
                    "loomcache-copy-from-redis loads the keys without it");
    }
  }
  return {};
}

Status CheckUsers(const SetupPlan& users) {
  server::acl::Users trial(server::MakeCatalogue(), /*all_channels_by_default=*/false);
  for (const client::Words& command : users.commands) {
    const std::vector<std::string_view> rules(command.begin() + 3, command.end());
    if (const std::string error = trial.Set(command[2], rules); !error.empty())
      return Refuse("the user " + command[2] + " is invalid: " + error, "Use --no-users");
  }
  return {};
}

Status CheckSettings(const SetupPlan& settings) {
  auto trial = server::Config::Load({});
  if (!trial) return Fail("the default settings are invalid");
  for (const client::Words& command : settings.commands) {
    const std::string_view pair[] = {command[2], command[3]};
    if (const auto set = trial->Set(pair); !set)
      return Refuse("a setting is invalid: " + set.error(), "Use --no-settings");
  }
  return {};
}

// A server checks a command when it queues it. Unlike ACL DRYRUN, that needs no special right.
Status CheckRights(client::Connection& node, const std::vector<client::Words>& commands) {
  if (const auto begun = node.Call({"MULTI"}); !begun)
    return begun.error().code == client::Code::kRefused ? Status() : Fail(begun.error().what);
  for (const client::Words& command : commands) {
    const auto queued = node.Call(command);
    if (queued) continue;
    const std::string& why = queued.error().what;
    if (queued.error().code != client::Code::kRefused) return Fail(why);
    if (why.starts_with("NOPERM") || why.starts_with("ERR unknown")) {
      return Refuse("the target refuses " + command[0] + ": " + why,
                    "A restore needs all keys and commands");
    }
  }
  (void)node.Call({"DISCARD"});  // Closing the connection has the same effect.
  return {};
}

}  // namespace backup
