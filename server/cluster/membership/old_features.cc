#include "server/cluster/membership/old_features.h"

#include "server/call/protocol_version.h"
#include "server/cluster/membership/text_lines.h"

namespace server {
namespace {

constexpr std::string_view kOldFeatures =
    "drain,calls,transactions,streams,databases,cache,slots,healing,families,pieces,commits,"
    "unreadable,together";

bool ListsFeature(std::string_view list, std::string_view name) {
  bool is_listed = false;
  ForEachPart(list, ',', [&](std::string_view each) { is_listed = is_listed || each == name; });
  return is_listed;
}

std::string OldFeaturesExcept(std::string_view list) {
  std::string others;
  ForEachPart(kOldFeatures, ',', [&](std::string_view name) {
    if (!ListsFeature(list, name)) others.append(others.empty() ? "" : ",").append(name);
  });
  return others;
}

}  // namespace

// Two sets are written as a level alone: features=1 and features=2. Any other set is written as
// features=3, followed by feature-names.
std::string FeaturesMissingIn(std::string_view text) {
  std::string_view named;
  ForEachLine(text, [&](std::string_view key, std::string_view value) {
    if (key == "features" && value == "1") named = "drain,calls";
    if (key == "features" && value == "2") named = "drain,calls,transactions";
    if (key == "feature-names") named = value;
  });
  return OldFeaturesExcept(named);
}

std::string EncodeFeaturesWithout(std::string_view missing) {
  return "features=3\nfeature-names=" + OldFeaturesExcept(missing) + "\n";
}

// 0.4.0 cannot be asked to adopt `transactions` for one partition. It does so at the first split.
// Hardly any cluster has `unreadable`, which only keeps out 0.3.0, as `together` does too.
bool HasAllUsefulFeatures(std::string_view missing, size_t partitions) {
  bool has_all = true;
  ForEachPart(missing, ',', [&](std::string_view each) {
    const bool is_useless = each == "unreadable" || (each == "transactions" && partitions == 1);
    has_all = has_all && is_useless;
  });
  return missing.empty() || has_all;
}

// In 0.4.0, a node that wants `healing` also votes for heal-with-misses. So a store must ask only
// for the features that the cluster still lacks.
std::string EncodeLinesFor040(const Announcement& announcement) {
  return "protocol=3\nprotocol-min=3\ncalls=4\n" + EncodeFeaturesWithout("") +
         "wants=" + (announcement.heals_with_misses ? "healing," : "") +
         announcement.wanted_features + "\n";
}

void DecodeLinesOf040(std::string_view text, Announcement& announcement) {
  announcement.protocol_version = FeaturesMissingIn(text).empty() ? kProtocolOf040 : 0;
  ForEachLine(text, [&](std::string_view key, std::string_view value) {
    if (key == "wants") announcement.heals_with_misses = ListsFeature(value, "healing");
  });
}

}  // namespace server
