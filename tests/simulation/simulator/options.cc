#include "tests/simulation/simulator/options.h"

#include <charconv>

#include "tests/simulation/workloads/workloads.h"

namespace simulator {
namespace {

constexpr double kSecondsMax = 1e9;
constexpr uint64_t kNodesMax = 9;

// Of the whole text, and within the bounds.
template <typename T>
bool Number(std::string_view text, T min, T max, T& out) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), out);
  return error == std::errc() && end == text.data() + text.size() && out >= min && out <= max;
}

bool Nodes(std::string_view text, sim::PlanLimits& limits) {
  const size_t dash = text.find('-');
  uint64_t min = 0;
  uint64_t max = 0;
  if (!Number<uint64_t>(text.substr(0, dash), 1, kNodesMax, min)) return false;
  if (dash == std::string_view::npos) {
    max = min;
  } else if (!Number<uint64_t>(text.substr(dash + 1), min, kNodesMax, max)) {
    return false;
  }
  limits.nodes_min = min;
  limits.nodes_max = max;
  return true;
}

bool Faults(std::string_view names, sim::PlanLimits& limits) {
  const auto faults = names == "none" ? sim::FaultSet() : sim::FaultSet::Parse(std::string(names));
  if (faults) limits.faults = *faults;
  return faults.has_value();
}

std::set<std::string_view> TraitNames() {
  std::set<std::string_view> names;
  for (const sim::Trait& trait : sim::kTraits) names.insert(trait.name);
  for (const sim::Workload* workload : sim::kWorkloads) names.insert(workload->name);
  return names;
}

bool Traits(std::string_view names, bool wanted, sim::PlanLimits& limits) {
  const std::string_view name = names.substr(0, names.find(','));
  limits.traits[std::string(name)] = wanted;
  return TraitNames().contains(name) &&
         (name == names || Traits(names.substr(name.size() + 1), wanted, limits));
}

// False if there is no such option that takes a value; `ok` says whether the value will do.
bool TakeValue(std::string_view word, std::string_view value, Options& options, bool& ok) {
  if (word == "--seed") {
    uint64_t seed = 0;
    ok = Number<uint64_t>(value, 0, UINT64_MAX, seed);
    options.seed = seed;
  } else if (word == "--minutes") {
    ok = Number<double>(value, 1e-6, kSecondsMax / 60, options.seconds);
    options.seconds *= 60;
  } else if (word == "--seconds") {
    ok = Number<double>(value, 1e-6, kSecondsMax, options.seconds);
  } else if (word == "--seeds") {
    ok = Number<uint64_t>(value, 1, UINT64_MAX, options.seeds_max);
    options.seconds = kSecondsMax;
  } else if (word == "--first") {
    ok = Number<uint64_t>(value, 0, UINT64_MAX, options.first);
  } else if (word == "--jobs") {
    ok = Number<size_t>(value, 1, kJobsMax, options.jobs);
  } else if (word == "--nodes") {
    ok = Nodes(value, options.limits);
  } else if (word == "--fault") {
    ok = Faults(value, options.limits);
  } else if (word == "--with" || word == "--without") {
    ok = Traits(value, word == "--with", options.limits);
  } else if (word == "--only") {
    for (const sim::Workload* workload : sim::kWorkloads)
      options.limits.traits.emplace(workload->name, false);
    ok = Traits(value, /*wanted=*/true, options.limits);
  } else if (word == "--duration") {
    int64_t seconds = 0;
    ok = Number<int64_t>(value, 1, int64_t{1} << 30, seconds);
    options.limits.duration = seconds * sim::kSecond;
  } else {
    return false;
  }
  return true;
}

}  // namespace

std::string Usage() {
  std::string text =
      "usage: simulator [--seed S | --minutes N | --seconds N | --seeds COUNT] [--first S]\n"
      "  [--jobs J] [--nodes N | MIN-MAX] [--fault KIND,... | none] [--with TRAIT,...]\n"
      "  [--without TRAIT,...] [--only TRAIT,...] [--duration SECONDS] [--twice] [--verbose]\n"
      "  [--leaders]\n"
      "--only is like --with, and excludes all other workloads\n"
      "--twice runs each seed again, and compares the traces\n"
      "--leaders also reports a majority that hears each other and elects no leader\ntraits:";
  for (const std::string_view name : TraitNames()) text.append(" ").append(name);
  text += "\nfaults:";
  for (const std::string_view name : sim::kFaultNames) text.append(" ").append(name);
  return text + "\n";
}

std::optional<Options> ParseOptions(const std::vector<std::string_view>& words,
                                    const char* environment_seed, std::string& error) {
  Options options;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string word(words[i]);
    bool ok = true;
    if (word == "--help" || word == "-h") {
      options.help = true;
    } else if (word == "--leaders") {
      options.limits.checks_leaders = true;
    } else if (word == "--verbose") {
      options.verbose = true;
    } else if (word == "--twice") {
      options.twice = true;
    } else if (const std::string_view value = i + 1 < words.size() ? words[i + 1] : "";
               !TakeValue(word, value, options, ok)) {
      return error = "unknown option " + word, std::nullopt;
    } else if (i + 1 == words.size()) {
      return error = word + " lacks a value", std::nullopt;
    } else if (!ok) {
      return error = word + " " + std::string(value) + " cannot be", std::nullopt;
    } else {
      ++i;
    }
  }
  if (environment_seed != nullptr) {
    uint64_t seed = 0;
    if (!Number<uint64_t>(environment_seed, 0, UINT64_MAX, seed)) {
      return error = "LOOM_SEED=" + std::string(environment_seed) + " is not a number",
             std::nullopt;
    }
    options.seed = seed;
  }
  return options;
}

}  // namespace simulator
