// Releases up to 0.4.0 have no protocol version. They list 13 features in announcements and in the
// registry, and a cluster adopts them one by one. kProtocolOf040 stands for all of them.
//
// A list of features is their names, separated by commas.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "server/cluster/membership/announcement.h"

namespace server {

// Lists the features that an announcement or a registry does not name. The input is untrusted.
std::string FeaturesMissingIn(std::string_view text);
// Formats the lines that name all features except the missing ones.
std::string EncodeFeaturesWithout(std::string_view missing);

// Whether a cluster that lacks these features has all that its partitions can use.
bool HasAllUsefulFeatures(std::string_view missing, size_t partitions);

// Formats the lines that 0.4.0 needs in an announcement. They also ask its controller to adopt
// Announcement::wanted_features.
std::string EncodeLinesFor040(const Announcement& announcement);
// Completes an announcement whose text has no protocol version.
void DecodeLinesOf040(std::string_view text, Announcement& announcement);

}  // namespace server
