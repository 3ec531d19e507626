#include "server/info/info_compression.h"

#include <fmt/format.h>

#include <cctype>
#include <string_view>

#include "server/shard/shard.h"

namespace server {
namespace {

struct GainFigure {
  std::string_view name;
  uint64_t Compression::Gain::*value;
  std::string_view help;
};

constexpr GainFigure kGainFigures[] = {
    {"keys", &Compression::Gain::keys, "Compressed values."},
    {"plain_bytes", &Compression::Gain::plain_bytes, "What those values would take as plain ones."},
    {"compressed_bytes", &Compression::Gain::compressed_bytes, "What compressed values take."},
    {"dictionary_bytes", &Compression::Gain::dictionary_bytes, "What dictionaries take."},
};

// Names of keys are data, so only the operator's prefixes appear.
Compression::Gains GainsByReportedPrefix(const ShardGroup& group, const Settings& settings) {
  Compression::Gains sums;
  for (const auto& shard : group) {
    for (const auto& [prefix, gain] : shard->maintenance().compression().gains()) {
      std::string longest;
      for (const std::string& each : settings.report_prefixes) {
        if (prefix.starts_with(each) && each.size() > longest.size()) longest = each;
      }
      sums[longest].Add(gain);
    }
  }
  return sums;
}

std::string_view NameOf(CompressionMode mode, bool has_compressed) {
  if (mode == CompressionMode::kYes) return "yes";
  if (mode == CompressionMode::kAuto) return "auto";
  return has_compressed ? "ending" : "no";
}

// Clients split a line of INFO at commas and equal signs.
std::string AsInfoValue(std::string_view text) {
  std::string value;
  for (const char each : text) {
    const auto byte = static_cast<unsigned char>(each);
    const bool is_safe = std::isgraph(byte) != 0 && each != ',' && each != '=' && each != '%';
    value += is_safe ? std::string(1, each) : fmt::format("%{:02X}", byte);
  }
  return value;
}

}  // namespace

std::string CompressionSection(const InfoParts& parts) {
  const Settings& settings = parts.caller.settings();
  const Compression::Gains gains = GainsByReportedPrefix(parts.caller.group(), settings);
  Compression::Gain sum;
  for (const auto& [prefix, gain] : gains) sum.Add(gain);
  InfoSection section("Compression");
  const bool has_compressed = parts.caller.group().shared().memory.compresses || sum.keys != 0;
  const std::string_view mode = NameOf(CompressionOf(parts.caller.state()), has_compressed);
  section.Add("compression_mode", mode);
  if (parts.hides_sizes || mode == "no") return section.text();
  for (const GainFigure& figure : kGainFigures)
    section.Add(fmt::format("compression_{}", figure.name), sum.*figure.value);
  size_t number = 0;
  for (const auto& [prefix, gain] : gains) {
    if (prefix.empty()) continue;
    std::string line = "prefix=" + AsInfoValue(prefix);
    for (const GainFigure& figure : kGainFigures)
      line += fmt::format(",{}={}", figure.name, gain.*figure.value);
    section.Add(fmt::format("compression_prefix{}", number++), line);
  }
  return section.text();
}

void AddCompressionMetrics(const ShardGroup& group, const Settings& settings,
                           http::Exposition& out) {
  const Compression::Gains gains = GainsByReportedPrefix(group, settings);
  if (gains.empty()) return;
  for (const GainFigure& figure : kGainFigures) {
    out.Begin(http::Exposition::Type::kGauge, fmt::format("compression_{}", figure.name),
              figure.help);
    for (const auto& [prefix, gain] : gains) out.Sample(gain.*figure.value, {{"prefix", prefix}});
  }
}

}  // namespace server
