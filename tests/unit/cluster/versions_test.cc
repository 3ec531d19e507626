// Members of different versions: what they say to each other, and what an older one must not see.
#include <doctest/doctest.h>

#include "tests/unit/cluster/fixtures.h"

namespace server {
namespace {

// As a program writes it that knows no feature levels.
constexpr std::string_view kFirstAnnouncement =
    "protocol=3\n"
    "cluster=bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb\n"
    "node=0101010101010101aaaaaaaaaaaaaaaaaaaaaaaa\n"
    "port=7001\nbus-port=17001\nip=\nhostname=host-1\nzone=\n"
    "election-timeout-ms=500\nleads=3:2:1,\nregistry=4\nlost=\nunfit=no\nforget=\n";

}  // namespace

TEST_CASE("versions: two nodes speak if their ranges of protocols meet") {
  const auto speaks = [](int oldest, int newest) {
    Announcement announcement;
    announcement.protocol_min = oldest;
    announcement.protocol = newest;
    return !WhyIncompatible(announcement, {});
  };
  CHECK(speaks(kPeerProtocolMin, kPeerProtocol));
  CHECK(speaks(kPeerProtocol, kPeerProtocol + 3));  // A newer one that knows ours.
  CHECK_FALSE(speaks(kPeerProtocol + 1, kPeerProtocol + 1));
  CHECK_FALSE(speaks(kPeerProtocolMin - 1, kPeerProtocolMin - 1));
}

TEST_CASE("versions: a node from before 0.3.0 is refused, and the reason names the way") {
  for (const char* lines :
       {"", "protocol-min=3\nfeatures=1\n", "calls=2\nfeatures=2\n", "calls=3\nfeatures=2\n"}) {
    const auto old = DecodeAnnouncement(std::string(kFirstAnnouncement) + lines);
    REQUIRE(old.has_value());
    for (const FeatureSet adopted : {FeatureSet(), FeatureSet::All()})
      CHECK(WhyIncompatible(*old, adopted).value_or("").find("to 0.3.0 first") !=
            std::string::npos);
  }
}

TEST_CASE("versions: a node of 0.3.0 is accepted, unless it lacks an adopted feature") {
  const auto peer =
      DecodeAnnouncement(std::string(kFirstAnnouncement) +
                         "protocol-min=3\ncalls=4\nfeatures=3\nfeature-names=calls\n");
  REQUIRE(peer.has_value());
  CHECK(peer->leads == std::vector<Leadership>{{3, 2, 1}});
  CHECK_FALSE(WhyIncompatible(*peer, {}).has_value());
  CHECK_FALSE(WhyIncompatible(*peer, {Feature::kCalls}).has_value());
  CHECK(WhyIncompatible(*peer, {Feature::kSlots}).value_or("").find("(slots)") !=
        std::string::npos);
}

TEST_CASE("versions: an announcement has the lines by which 0.3.0 knows a current peer") {
  const std::string text = Encode(Announcement());
  CHECK(text.starts_with("protocol=3\n"));
  for (const char* line : {"\nprotocol-min=3\n", "\ncalls=4\n", "\nabsent=\n"})
    CHECK(text.find(line) != std::string::npos);
}

TEST_CASE("versions: without new features the registry is one that the previous release reads") {
  Registry registry = RegistryOf(3);
  CHECK(Encode(registry).starts_with("version=3\n"));
  registry.features = {};
  const std::string text = Encode(registry);
  CHECK(text.starts_with("version=2\n"));
  CHECK(text.find("features") == std::string::npos);
  CHECK(DecodeRegistry(text) == registry);
  // And what needs a feature is not sound without it.
  registry.nodes[0].state = RegistryNode::State::kDraining;
  CHECK_FALSE(DecodeRegistry(Encode(registry)).has_value());
}

TEST_CASE("versions: a program that is too old for its cluster says so") {
  Registry registry = RegistryOf(3);
  registry.features = {Feature::kDrain};
  std::string text = Encode(registry);
  CHECK(DecodeRegistry(text) == registry);
  text.insert(text.find("=drain") + 1, "time-travel,");
  CHECK_FALSE(DecodeRegistry(text).has_value());
  CHECK(WhyNotARegistry(text).find("(time-travel): a node cannot go back") != std::string::npos);
}

TEST_CASE("versions: 0.1.0 reads the sets of features that it knows, and refuses all others") {
  CHECK(EncodeFeatures({}) == "features=0\n");
  CHECK(EncodeFeatures({Feature::kDrain, Feature::kCalls}) == "features=1\n");
  CHECK(EncodeFeatures({Feature::kDrain, Feature::kCalls, Feature::kTransactions}) ==
        "features=2\n");
  CHECK(EncodeFeatures({Feature::kTransactions}) == "features=3\nfeature-names=transactions\n");
}

TEST_CASE("versions: a newer node's unknown features are skipped") {
  const std::string text = std::string(kFirstAnnouncement);
  for (const char* lines : {"features=3\nfeature-names=time-travel,calls\n",
                            "feature-names=calls,time-travel\nfeatures=3\n"}) {
    const auto newer = DecodeAnnouncement(text + lines);
    REQUIRE(newer.has_value());
    CHECK(newer->features == FeatureSet{Feature::kCalls});
  }
}

}  // namespace server
