#include "server/commands/command_categories.h"

namespace server::commands {
namespace {

struct FlagName {
  Flags flag;
  std::string_view name;
};

// In the order in which Redis 7.0 prints them.
constexpr FlagName kFlagNames[] = {
    {kWrite, "write"},
    {kRead, "readonly"},
    {kGrows, "denyoom"},
    {kAdmin, "admin"},
    {kPubSub, "pubsub"},
    {kNoScript, "noscript"},
    {kBlocking, "blocking"},
    {kLoading, "loading"},
    {kStale, "stale"},
    {kSkipMonitor, "skip_monitor"},
    {kSkipSlowlog, "skip_slowlog"},
    {kAsking, "asking"},
    {kFast, "fast"},
    {kNoAuth, "no_auth"},
    {kNoMandatoryKeys, "no_mandatory_keys"},
    {kNoAsyncLoading, "no_async_loading"},
    {kNoMulti, "no_multi"},
    {kMovableKeys, "movablekeys"},
    {kAllowBusy, "allow_busy"},
};

struct GroupCategory {
  std::string_view group;
  std::string_view category;
};

// Groups whose name implies a category, in the order of categories in Redis 7.0.
constexpr GroupCategory kGroupCategories[] = {
    {"set", "set"},
    {"sorted-set", "sortedset"},
    {"list", "list"},
    {"hash", "hash"},
    {"string", "string"},
    {"bitmap", "bitmap"},
    {"hyperloglog", "hyperloglog"},
    {"geo", "geo"},
    {"stream", "stream"},
};

}  // namespace

std::vector<std::string_view> FlagNames(const Command& row) {
  std::vector<std::string_view> names;
  for (const FlagName& entry : kFlagNames) {
    if ((row.flags & entry.flag) != 0) names.push_back(entry.name);
  }
  return names;
}

std::vector<std::string_view> CategoryNames(const Command& row) {
  const auto has = [&row](Flags flag) { return (row.flags & flag) != 0; };
  std::vector<std::string_view> names;
  // A container touches no key itself, its subcommands do.
  const bool sorts = has(kKeyPatterns);
  const bool on_keys = has(kAsking) || (row.group == "generic" && row.subcommands.empty() &&
                                        !has(kConnection | kTransaction) && !sorts);
  if (on_keys || has(kAllKeys)) names.push_back("keyspace");
  const bool is_container = !row.subcommands.empty();
  // It is unknown whether a script reads.
  if (has(kRead) && !has(kScripting)) names.push_back("read");
  if (has(kWrite)) names.push_back("write");
  for (const GroupCategory& entry : kGroupCategories) {
    const bool sortable =
        entry.group == "set" || entry.group == "sorted-set" || entry.group == "list";
    const bool in_group = row.group == entry.group && !is_container;
    if (in_group || (sorts && sortable)) names.push_back(entry.category);
  }
  if (has(kPubSub)) names.push_back("pubsub");
  if (has(kAdmin | kAdminCategory)) names.push_back("admin");
  names.push_back(has(kFast) ? "fast" : "slow");
  if (has(kBlocking)) names.push_back("blocking");
  if (has(kDangerous | kAdmin | kAdminCategory)) names.push_back("dangerous");
  if (has(kConnection)) names.push_back("connection");
  if (has(kTransaction)) names.push_back("transaction");
  if (has(kScripting) && !is_container) names.push_back("scripting");
  return names;
}

}  // namespace server::commands
