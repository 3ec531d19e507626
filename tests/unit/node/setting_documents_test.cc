#include "server/commands/setting_documents.h"

#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "server/config/config.h"

namespace server::commands {
namespace {

void Commit(const std::vector<DocumentChange>& changes, DocumentSet& documents) {
  ++documents.revision;
  for (const DocumentChange& change : changes) {
    documents.all.erase(change.name);
    if (change.bytes) documents.all[change.name] = {*change.bytes, documents.revision};
  }
}

TEST_CASE("setting documents: a value overrides only what was configured before it was set") {
  DocumentSet documents;
  Commit(RecordConfigured(documents, "b", {{"save", ""}}, {"a", "b"}), documents);
  Commit(ShareValues(documents, {{"save", "1 2"}}, {{"save", "3 4"}}), documents);
  const SharedValue shared = SharedValuesIn(documents).at("save");
  CHECK(shared.value == "1 2");
  CHECK(Overrides(shared, "save", {}));
  CHECK(Overrides(shared, "save", {{"save", ""}}));
  CHECK(Overrides(shared, "save", {{"save", "3 4"}}));
  CHECK_FALSE(Overrides(shared, "save", {{"save", "5 6"}}));
}

TEST_CASE("setting documents: a value goes with the last member that uses it") {
  DocumentSet documents;
  const std::set<std::string> members = {"a", "b"};
  Commit(RecordConfigured(documents, "b", {{"hz", "5"}}, members), documents);
  Commit(ShareValues(documents, {{"hz", "20"}}, {}), documents);
  Commit(RecordConfigured(documents, "a", {{"hz", "30"}}, members), documents);
  CHECK(SharedValuesIn(documents).contains("hz"));
  CHECK(RecordConfigured(documents, "a", {{"hz", "30"}}, members).empty());
  Commit(RecordConfigured(documents, "a", {{"hz", "30"}}, {"a"}), documents);
  CHECK(documents.all.size() == 1);
  CHECK(documents.Find("configured/a") != nullptr);
}

TEST_CASE("setting documents: every shared setting can be adopted and dropped") {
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

TEST_CASE("setting documents: a node keeps its value if it cannot use the shared one") {
  Config config = Config::Load({}).value();
  CHECK_FALSE(config.Adopt("maxmemory-policy", "of-a-later-version").empty());
  CHECK_FALSE(config.Adopt("of-a-later-version", "1").empty());
  CHECK_FALSE(config.Adopt("requirepass", "secret").empty());
  CHECK(config.settings().maxmemory_policy == MaxmemoryPolicy::kNoEviction);
  CHECK(config.settings().requirepass.empty());
}

}  // namespace
}  // namespace server::commands
