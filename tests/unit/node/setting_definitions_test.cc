#include "server/commands/setting_definitions.h"

#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "server/platform/config/config.h"

namespace server::commands {
namespace {

void Commit(const std::vector<DefinitionChange>& changes, DefinitionSet& definitions) {
  ++definitions.revision;
  for (const DefinitionChange& change : changes) {
    definitions.all.erase(change.name);
    if (change.bytes) definitions.all[change.name] = {*change.bytes, definitions.revision};
  }
}

TEST_CASE("setting definitions: a value overrides only what was configured before it was set") {
  DefinitionSet definitions;
  Commit(RecordConfigured(definitions, "b", {{"save", ""}}, {"a", "b"}), definitions);
  Commit(ShareValues(definitions, {{"save", "1 2"}}, {{"save", "3 4"}}), definitions);
  const SharedValue shared = SharedValuesIn(definitions).at("save");
  CHECK(shared.value == "1 2");
  CHECK(Overrides(shared, "save", {}));
  CHECK(Overrides(shared, "save", {{"save", ""}}));
  CHECK(Overrides(shared, "save", {{"save", "3 4"}}));
  CHECK_FALSE(Overrides(shared, "save", {{"save", "5 6"}}));
}

TEST_CASE("setting definitions: a value goes with the last member that uses it") {
  DefinitionSet definitions;
  const std::set<std::string> members = {"a", "b"};
  Commit(RecordConfigured(definitions, "b", {{"hz", "5"}}, members), definitions);
  Commit(ShareValues(definitions, {{"hz", "20"}}, {}), definitions);
  Commit(RecordConfigured(definitions, "a", {{"hz", "30"}}, members), definitions);
  CHECK(SharedValuesIn(definitions).contains("hz"));
  CHECK(RecordConfigured(definitions, "a", {{"hz", "30"}}, members).empty());
  Commit(RecordConfigured(definitions, "a", {{"hz", "30"}}, {"a"}), definitions);
  CHECK(definitions.all.size() == 1);
  CHECK(definitions.Find("configured/a") != nullptr);
}

TEST_CASE("setting definitions: every shared setting can be adopted and dropped") {
  Config config = Config::Load({.arguments = {"--notify-keyspace-events", "AEn"}}).value();
  const int64_t events = config.settings().notify_keyspace_events;
  for (const Setting& setting : AllSettings()) {
    if (setting.when != When::kShared) continue;
    CAPTURE(setting.name);
    const std::string before = FormatExactly(setting, config.settings());
    CHECK(config.Adopt(setting.name, before).empty());
    CHECK(config.Adopt(setting.name, std::nullopt).empty());
    CHECK(FormatExactly(setting, config.settings()) == before);
  }
  CHECK(config.settings().notify_keyspace_events == events);
  CHECK(config.Configured() == SettingValues{{"notify-keyspace-events", "AEn"}});
}

TEST_CASE("setting definitions: a node keeps its value if it cannot use the shared one") {
  Config config = Config::Load({}).value();
  CHECK_FALSE(config.Adopt("maxmemory-policy", "of-a-later-version").empty());
  CHECK_FALSE(config.Adopt("of-a-later-version", "1").empty());
  CHECK_FALSE(config.Adopt("requirepass", "secret").empty());
  CHECK(config.settings().maxmemory_policy == MaxmemoryPolicy::kNoEviction);
  CHECK(config.settings().requirepass.empty());
}

}  // namespace
}  // namespace server::commands
