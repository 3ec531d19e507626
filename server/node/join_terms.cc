#include "server/node/join_terms.h"

#include <algorithm>

#include "base/parse_number.h"
#include "discovery/static_seeds.h"
#include "server/cluster/membership/registry.h"
#include "server/cluster/membership/text_lines.h"

namespace server {

// Lines of key=value:
//   <name of a setting>=<value>  proof-key=<key>  grown=1  key=<first key>  password=<0 or 1>
//   bus-port=<n>  caller=<address>  profile=<name>  member=<host>:<bus port>, one for each
std::string Encode(const JoinTerms& terms) {
  std::string text;
  for (const auto& [name, value] : terms.settings)
    text.append(name).append("=").append(value).append("\n");
  text += std::string("password=") + (terms.has_password ? "1" : "0") +
          "\nbus-port=" + std::to_string(terms.bus_port) + "\ncaller=" + terms.caller + "\n";
  if (!terms.key.empty()) text += "proof-key=" + terms.key + "\n";
  if (terms.has_grown) text += "grown=1\n";
  if (!terms.first_key.empty()) text += "key=" + terms.first_key + "\n";
  if (!terms.profile.empty()) text += "profile=" + terms.profile + "\n";
  for (const discovery::Endpoint& member : terms.members)
    text += "member=" + discovery::ToString(member) + "\n";
  return text;
}

JoinTerms DecodeJoinTerms(std::string_view text) {
  JoinTerms terms;
  ForEachLine(text, [&](std::string_view key, std::string_view value) {
    if (std::ranges::find(kAgreedSettings, key) != kAgreedSettings.end())
      terms.settings.emplace(key, value);
    if (key == "key") terms.first_key = value;
    if (key == "grown" || (key == "key" && !value.empty())) terms.has_grown = true;
    if (key == "proof-key") terms.key = value;
    if (key == "profile") terms.profile = value;
    if (key == "password") terms.has_password = value == "1";
    if (key == "bus-port") terms.bus_port = base::ParseNumber<uint16_t>(value).value_or(0);
    if (key == "caller") terms.caller = value;
    if (key != "member" || terms.members.size() == kRegistryNodesMax) return;
    if (auto member = discovery::ParseEndpoint(value)) terms.members.push_back(*member);
  });
  return terms;
}

}  // namespace server
