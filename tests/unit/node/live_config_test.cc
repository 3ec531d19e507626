#include "server/node/live_config.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "server/platform/config/text_file.h"

TEST_CASE("live config: a second rewrite removes a user that the first has written") {
  const std::string path =
      std::filesystem::temp_directory_path() / ("loomcache-rewrite-" + std::to_string(getpid()));
  std::ofstream(path) << "maxmemory 0\n";
  server::Config config = server::Config::Load({.arguments = {path}}).value();
  server::ShardGroup shards;
  server::NodeStorage storage(config.settings(), shards);
  server::Certificates certificates(config.settings(), shards);
  server::NodeUsers users({.publish = [](const auto&, bool) {}, .change_definitions = nullptr});
  REQUIRE(users.Start(config.settings()).empty());
  server::LiveConfig live(config, shards, storage, certificates, users);
  const auto file_has_alice_after = [&](const server::UsersApi::Edit& edit) {
    users.Change(edit, [](const std::string& error) { CHECK(error.empty()); });
    CHECK(live.Rewrite().has_value());
    return server::ReadTextFile(path).value().find("user alice") != std::string::npos;
  };

  CHECK(file_has_alice_after([](auto& all) { return all.Set("alice", {}); }));
  CHECK_FALSE(file_has_alice_after([](auto& all) {
    all.Delete("alice");
    return std::string();
  }));
  std::filesystem::remove(path);
}
