#include "server/commands/setting_definitions.h"

#include <doctest/doctest.h>

#include <string>

#include "server/platform/config/config.h"

namespace server::commands {
namespace {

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
