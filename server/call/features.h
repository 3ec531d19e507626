// Abilities that not every version has. A node announces those that it supports, and a cluster
// adopts one once all its members support it. See docs/internals/membership.md.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <iterator>
#include <string>
#include <string_view>

namespace server {

enum class Feature : uint8_t {
  kNone,            // Every version has it.
  kDrain,           // The registry may list a node as draining.
  kCalls,           // PeerFrame::kCall and PeerFrame::kAnnouncementAgain.
  kTransactions,    // The ledger and the calls of transactions across partitions.
  kStreams,         // Streams that track producers, and XNACK in the log.
  kDatabases,       // Databases from 128 on.
  kCache,           // Notes: tags, leases and stale values.
  kSlots,           // Slots move between partitions, and their number changes.
  kHealing,         // The cluster replaces dead nodes by itself.
  kFamilies,        // Values of families: JSON, filters, sketches and vector sets.
  kPieces,          // Large values are staged in pieces (storage/keyspace/staged_value.h).
  kCommits,         // Transactions commit in one round, and their values are logged once.
  kUnreadable,      // Snapshots and moves of slots may carry keys whose values are lost.
  kTogether,        // Keys may be kept together in the home slot.
  kEarlySnapshots,  // A follower takes a snapshot that is not committed yet. It is never adopted.
};

// By Feature. The names are on disk and on the wire, so they never change.
inline constexpr std::string_view kFeatureNames[] = {
    "",          "drain",   "calls",      "transactions", "streams",
    "databases", "cache",   "slots",      "healing",      "families",
    "pieces",    "commits", "unreadable", "together",     "early-snapshots"};

class FeatureSet {
 public:
  constexpr FeatureSet() = default;
  constexpr FeatureSet(std::initializer_list<Feature> features) {
    for (const Feature feature : features) bits_ |= BitOf(feature);
  }

  // All that this program supports.
  static constexpr FeatureSet All() {
    return FeatureSet((uint64_t{1} << (std::size(kFeatureNames) - 1)) - 1);
  }

  constexpr bool Has(Feature feature) const { return (BitOf(feature) & ~bits_) == 0; }
  constexpr bool empty() const { return bits_ == 0; }
  constexpr FeatureSet operator|(FeatureSet other) const { return FeatureSet(bits_ | other.bits_); }
  constexpr FeatureSet operator&(FeatureSet other) const { return FeatureSet(bits_ & other.bits_); }
  constexpr FeatureSet Without(FeatureSet other) const { return FeatureSet(bits_ & ~other.bits_); }
  bool operator==(const FeatureSet&) const = default;

  std::string Names() const;  // Separated by commas.

 private:
  constexpr explicit FeatureSet(uint64_t bits) : bits_(bits) {}
  static constexpr uint64_t BitOf(Feature feature) {
    return (uint64_t{1} << static_cast<unsigned>(feature)) >> 1;
  }

  uint64_t bits_ = 0;
};

// What a new cluster adopts without being asked. It adopts the rest only once a member needs them,
// because each adopted feature bars the way back to the versions that lack it.
inline constexpr FeatureSet kDefaultFeatures =
    FeatureSet::All().Without({Feature::kTransactions, Feature::kEarlySnapshots});
// What an upgraded cluster adopts only once a client has tried to use it, or a setting needs it.
inline constexpr FeatureSet kFeaturesOnDemand = {
    Feature::kStreams,    Feature::kDatabases, Feature::kCache,  Feature::kSlots,
    Feature::kHealing,    Feature::kFamilies,  Feature::kPieces, Feature::kCommits,
    Feature::kUnreadable, Feature::kTogether};
// No client waits for these, so even `cluster-features all` adopts them only once they are needed.
inline constexpr FeatureSet kFeaturesOnNeed = {Feature::kUnreadable, Feature::kTogether};

// Formats the lines of an announcement or a registry that list features:
//   features=<level>  feature-names=<name>,...
// Version 0.1.0 reads only the level, which counts its features in the order of their introduction.
// The names are left out if the level says the same.
std::string EncodeFeatures(FeatureSet features);

// Collects those lines, in any order. The input is untrusted.
class FeatureLines {
 public:
  void Read(std::string_view key, std::string_view value);  // Ignores other keys.

  FeatureSet known() const { return known_; }
  // Describes the features that this program lacks. Empty if there are none.
  const std::string& unknown() const { return unknown_; }

 private:
  FeatureSet known_;
  std::string unknown_;
  bool has_names_ = false;
};

// Reads FeatureSet::Names, and skips the names that this program does not know.
FeatureSet FeaturesNamed(std::string_view names);

// The error reply to a command whose row names a feature that the cluster has not adopted.
inline constexpr std::string_view kNotUpgradedError =
    "ERR This command can be used once all nodes run a version that knows it";
// The same for kFeaturesOnDemand.
inline constexpr std::string_view kNotYetAdoptedError =
    "TRYAGAIN The cluster enables this feature now, or once all nodes run a version that knows it";

}  // namespace server
