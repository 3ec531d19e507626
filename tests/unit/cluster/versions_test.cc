// Members of different versions: what they say to each other, and what an older one must not see.
#include <doctest/doctest.h>

#include "tests/unit/cluster/world.h"

namespace server {
namespace {

// As a program writes it that knows no feature levels.
constexpr std::string_view kFirstAnnouncement =
    "protocol=3\n"
    "cluster=bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb\n"
    "node=0101010101010101aaaaaaaaaaaaaaaaaaaaaaaa\n"
    "port=7001\nbus-port=17001\nip=\nhostname=host-1\nzone=\n"
    "election-timeout-ms=500\nleads=3:2:1,\nregistry=4\nlost=\nunfit=no\nforget=\n";

void FormOfVersions(World& world) {
  REQUIRE(world.RunUntil([&] { return world.AllFormed() && world.Quiet(); }));
}

// All nodes run the first version.
void Age(World& world) {
  for (int i = 1; i <= world.size(); ++i) {
    world.Stop(i);
    world.at(i).features = {};
    world.Start(i);
  }
}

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

TEST_CASE("versions: a node from before 0.2.0 is refused, and the reason names the way") {
  for (const char* lines : {"", "protocol-min=3\nfeatures=1\n", "calls=2\nfeatures=2\n"}) {
    const auto old = DecodeAnnouncement(std::string(kFirstAnnouncement) + lines);
    REQUIRE(old.has_value());
    for (const FeatureSet adopted : {FeatureSet(), FeatureSet::All()})
      CHECK(WhyIncompatible(*old, adopted).value_or("").find("to 0.2.0 first") !=
            std::string::npos);
  }
}

TEST_CASE("versions: a node of 0.2.0 is accepted, unless it lacks an adopted feature") {
  const auto peer =
      DecodeAnnouncement(std::string(kFirstAnnouncement) +
                         "protocol-min=3\ncalls=3\nfeatures=3\nfeature-names=calls\n");
  REQUIRE(peer.has_value());
  CHECK(peer->leads == std::vector<Leadership>{{3, 2, 1}});
  CHECK_FALSE(WhyIncompatible(*peer, {}).has_value());
  CHECK_FALSE(WhyIncompatible(*peer, {Feature::kCalls}).has_value());
  CHECK(WhyIncompatible(*peer, {Feature::kSlots}).value_or("").find("(slots)") !=
        std::string::npos);
}

TEST_CASE("versions: an announcement has the lines by which 0.2.0 knows a current peer") {
  const std::string text = Encode(Announcement());
  CHECK(text.starts_with("protocol=3\n"));
  for (const char* line : {"\nprotocol-min=3\n", "\ncalls=3\n", "\nabsent=\n"})
    CHECK(text.find(line) != std::string::npos);
}

TEST_CASE("versions: without new features the registry is one that the previous release reads") {
  World world(3, 3);
  FormOfVersions(world);
  Registry registry = world.Newest();
  CHECK(registry.features == kDefaultFeatures);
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
  World world(3, 3);
  FormOfVersions(world);
  Registry registry = world.Newest();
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

constexpr FeatureSet kAfterUpgrade = kDefaultFeatures.Without(kFeaturesOnDemand);

TEST_CASE("versions: each feature is adopted by itself") {
  World world(3, 3);
  Age(world);
  FormOfVersions(world);
  const FeatureSet supported[] = {FeatureSet::All(), {Feature::kCalls}, kDefaultFeatures};
  for (int i = 1; i <= 3; ++i) {
    world.Stop(i);
    world.at(i).features = supported[i - 1];
    world.Start(i);
  }
  REQUIRE(world.RunUntil([&] { return !world.Newest().features.empty(); }));
  world.Run(5000);
  CHECK(world.Newest().features == FeatureSet{Feature::kCalls});
}

TEST_CASE("versions: a rolling upgrade raises the features once the last member has them") {
  World world(3, 3);
  Age(world);
  FormOfVersions(world);
  // The proposer knows its own, and what the others say.
  CHECK(world.Newest().features.empty());
  for (int i = 1; i <= 3; ++i) {
    world.Run(5000);
    CHECK(world.Newest().features.empty());
    const auto why = world.at(1).cluster->Drain(NameOf(2));
    REQUIRE(why.has_value());
    CHECK(why->find("once all members run a version") != std::string::npos);
    world.Stop(i);
    world.Run(1000);
    world.at(i).features = FeatureSet::All();
    world.Start(i);
    if (i < 3) REQUIRE(world.RunUntil([&] { return world.Quiet(); }));
  }
  REQUIRE(world.RunUntil([&] { return world.Newest().features == kAfterUpgrade; }));
  REQUIRE(world.RunUntil([&] { return world.Quiet(); }));
  CHECK_FALSE(world.at(1).cluster->Drain(NameOf(2)).has_value());
}

TEST_CASE("versions: an upgraded cluster adopts a feature on demand, whichever node is asked") {
  for (int asked = 1; asked <= 3; ++asked) {
    World world(3, 3);
    Age(world);
    FormOfVersions(world);
    for (int i = 1; i <= 3; ++i) {
      world.Stop(i);
      world.at(i).features = FeatureSet::All();
      world.Start(i);
    }
    REQUIRE(world.RunUntil([&] { return world.Newest().features == kAfterUpgrade; }));
    world.Run(5000);
    CHECK(world.Newest().features == kAfterUpgrade);
    world.at(asked).cluster->WantFeature(Feature::kStreams);
    CHECK(world.RunUntil([&] { return world.Newest().features.Has(Feature::kStreams); }));
  }
}

TEST_CASE("versions: while a member is away its version is not known, and nothing is raised") {
  World world(4, 4);
  Age(world);
  FormOfVersions(world);
  world.Stop(4);
  for (int i = 1; i <= 3; ++i) {
    world.Stop(i);
    world.at(i).features = FeatureSet::All();
    world.Start(i);
    world.Run(3000);
  }
  world.Run(20'000);
  CHECK(world.Newest().features.empty());
  world.at(4).features = FeatureSet::All();
  world.Start(4);
  REQUIRE(world.RunUntil([&] { return world.Newest().features == kAfterUpgrade; }));
}

TEST_CASE("versions: an older newcomer is not taken in where the features are in use") {
  World world(3, 3);
  FormOfVersions(world);
  const int fresh = world.Add();
  world.at(fresh).features = {};
  world.Start(fresh);
  world.Run(10'000);
  CHECK_FALSE(world.Newest().IsMember(NameOf(fresh)));
  world.Stop(fresh);
  world.at(fresh).features = FeatureSet::All();
  world.Start(fresh);
  REQUIRE(world.RunUntil([&] { return world.Newest().IsMember(NameOf(fresh)); }));
}

}  // namespace server
