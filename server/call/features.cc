#include "server/call/features.h"

#include <algorithm>

#include "base/parse_number.h"

namespace server {
namespace {

// The features of each level of version 0.1.0. This list is closed.
constexpr FeatureSet kFeatureLevels[] = {
    {},
    {Feature::kDrain, Feature::kCalls},
    {Feature::kDrain, Feature::kCalls, Feature::kTransactions},
};
constexpr size_t kUnknownFeatureBytesMax = 200;

bool IsFeatureName(std::string_view name) {
  return std::ranges::all_of(
      name, [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-'; });
}

}  // namespace

std::string FeatureSet::Names() const {
  std::string names;
  for (size_t i = 1; i < std::size(kFeatureNames); ++i) {
    if (Has(static_cast<Feature>(i))) names.append(names.empty() ? "" : ",") += kFeatureNames[i];
  }
  return names;
}

// Any other set gets the first level that 0.1.0 does not know. That version then refuses such a
// registry, and takes a node that announces such a set to have all its features.
std::string EncodeFeatures(FeatureSet features) {
  const auto* level = std::ranges::find(kFeatureLevels, features);
  const std::string line = "features=" + std::to_string(level - kFeatureLevels) + "\n";
  if (level != std::end(kFeatureLevels)) return line;
  return line + "feature-names=" + features.Names() + "\n";
}

void FeatureLines::Read(std::string_view key, std::string_view value) {
  if (key == "features" && !has_names_) {
    const size_t level = base::ParseNumber<uint32_t>(value).value_or(0);
    known_ = kFeatureLevels[std::min(level, std::size(kFeatureLevels) - 1)];
    unknown_ = level < std::size(kFeatureLevels) ? "" : "level " + std::to_string(level);
  }
  if (key != "feature-names") return;
  has_names_ = true;
  known_ = {};
  unknown_.clear();
  while (!value.empty()) {
    const std::string_view name = value.substr(0, value.find(','));
    value.remove_prefix(std::min(name.size() + 1, value.size()));
    const auto* found = std::ranges::find(kFeatureNames, name);
    if (found != std::end(kFeatureNames)) {
      known_ = known_ | FeatureSet{static_cast<Feature>(found - kFeatureNames)};
    } else if (unknown_.size() < kUnknownFeatureBytesMax) {
      unknown_.append(unknown_.empty() ? "" : ",") +=
          IsFeatureName(name) ? name.substr(0, kUnknownFeatureBytesMax) : "?";
    }
  }
}

FeatureSet FeaturesNamed(std::string_view names) {
  FeatureLines lines;
  lines.Read("feature-names", names);
  return lines.known();
}

}  // namespace server
