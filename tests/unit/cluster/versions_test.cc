// Members of different releases: what they say to each other, and which of them are refused.
#include <doctest/doctest.h>

#include "tests/unit/cluster/fixtures.h"

namespace server {
namespace {

const std::string kFeaturesOf030 =
    "drain,calls,transactions,streams,databases,cache,slots,healing,families,pieces,commits";
const std::string kLinesOf040 =
    "features=3\nfeature-names=" + kFeaturesOf030 + ",unreadable,together\n";

Announcement AnnouncementWith(const std::string& lines) {
  return DecodeAnnouncement("protocol=3\nnode=" + NameOf(2) + "\nport=7001\nbus-port=17001\n" +
                            lines)
      .value();
}

// As an earlier release has stored it.
Registry RegistryWith(const std::string& format, const std::string& lines, uint32_t partitions) {
  std::string text = Encode(RegistryOf(3, partitions));
  const size_t begin = text.find("protocol-version=");
  text.replace(begin, text.find('\n', begin) + 1 - begin, lines);
  return DecodeRegistry("version=" + format + text.substr(text.find('\n'))).value();
}

bool HasLine(const std::string& text, const std::string& line) {
  return ("\n" + text).find("\n" + line + "\n") != std::string::npos;
}

}  // namespace

TEST_CASE("versions: a node of 0.3.0 or older is refused, and the reason names the step") {
  for (const std::string& lines : {std::string(), std::string("calls=2\nfeatures=2\n"),
                                   "calls=4\nfeatures=3\nfeature-names=" + kFeaturesOf030 + "\n"}) {
    for (const uint32_t version : {0U, kProtocolOf040, kProtocolVersion}) {
      CHECK(WhyIncompatible(AnnouncementWith(lines), version).value_or("").find("to 0.4.0 first") !=
            std::string::npos);
    }
  }
}

TEST_CASE("versions: a node is accepted unless its cluster speaks a newer version") {
  const Announcement last_release = AnnouncementWith(kLinesOf040);
  CHECK(last_release.protocol_version == kProtocolOf040);
  CHECK_FALSE(WhyIncompatible(last_release, 0).has_value());
  CHECK_FALSE(WhyIncompatible(last_release, kProtocolOf040).has_value());
  CHECK(WhyIncompatible(last_release, 2)
            .value_or("")
            .starts_with("it speaks protocol version 1, and the cluster 2"));
  CHECK_FALSE(WhyIncompatible(AnnouncementWith("protocol-version=99\n"), 2).has_value());
}

TEST_CASE("versions: an announcement has the lines by which 0.4.0 knows a current peer") {
  const std::string text = Encode(Announcement());
  for (const char* line : {"protocol=3", "protocol-min=3", "calls=4", "wants="})
    CHECK(HasLine(text, line));
  CHECK(text.find(kLinesOf040) != std::string::npos);
}

TEST_CASE("versions: the vote for heal-with-misses reaches 0.4.0 and comes from it") {
  Announcement cache = AnnouncementWith("protocol-version=2\nwants=healing\n");
  CHECK_FALSE(cache.heals_with_misses);
  cache.heals_with_misses = true;
  CHECK(HasLine(Encode(cache), "wants=healing,"));
  CHECK(DecodeAnnouncement(Encode(cache)) == cache);
  CHECK(AnnouncementWith(kLinesOf040 + "wants=slots,healing\n").heals_with_misses);
  CHECK_FALSE(AnnouncementWith(kLinesOf040 + "wants=slots\n").heals_with_misses);
}

TEST_CASE("versions: the registry of every release is read, and is passed on with its features") {
  const std::string no_transactions =
      "features=3\nfeature-names=drain,calls,streams,databases,cache,slots,healing,families,pieces,"
      "commits,unreadable,together\n";
  const std::pair<Registry, uint32_t> cases[] = {
      {RegistryWith("2", "", 1), 0},
      {RegistryWith("3", "features=1\n", 1), 0},
      {RegistryWith("3", "features=2\n", 4), 0},
      {RegistryWith("4", "features=3\nfeature-names=" + kFeaturesOf030 + "\n", 4), 0},
      {RegistryWith("4", no_transactions, 4), 0},
      {RegistryWith("4", no_transactions, 1), kProtocolOf040},
      {RegistryWith("4", kLinesOf040, 4), kProtocolOf040}};
  for (const auto& [registry, version] : cases) {
    CHECK(registry.protocol_version == version);
    CHECK(Encode(registry).starts_with("version=4\n"));
    CHECK(DecodeRegistry(Encode(registry)) == registry);
  }
  CHECK(HasLine(Encode(cases[2].first), "feature-names=drain,calls,transactions"));
}

TEST_CASE("versions: a node asks 0.4.0 for the features that its cluster lacks, and for no other") {
  Registry registry = RegistryWith("4", "features=3\nfeature-names=" + kFeaturesOf030 + "\n", 4);
  LoneNode node(registry);
  node.Run(300);
  CHECK(HasLine(Encode(node.announced), "wants=unreadable,together"));
  CHECK(node.announced.forwards);
  CHECK(node.topology->protocol_version == 0);

  ++registry.revision;
  registry.RaiseProtocolVersion(kProtocolOf040);
  node.cluster.OnFrame(NameOf(2), PeerFrame::kRegistry, Encode(registry));
  node.Run(300);
  CHECK(HasLine(Encode(node.announced), "wants="));
  CHECK_FALSE(node.announced.forwards);
  CHECK(node.topology->protocol_version == kProtocolOf040);
}

TEST_CASE("versions: a program that is too old for its cluster says so") {
  Registry registry = RegistryOf(3);
  CHECK(Encode(registry).starts_with("version=5\n"));  // 0.4.0 reads up to version 4.
  ++registry.protocol_version;
  CHECK_FALSE(DecodeRegistry(Encode(registry)).has_value());
  CHECK(WhyNotARegistry(Encode(registry)).find("a node cannot go back") != std::string::npos);
}

}  // namespace server
