#include "tests/simulation/simulator/options.h"

#include <CLI/CLI.hpp>
#include <set>

#include "base/parse_number.h"
#include "tests/simulation/workloads/workloads.h"

namespace simulator {
namespace {

constexpr int kSecondsMax = 1'000'000'000;
constexpr size_t kNodesMax = 9;
constexpr size_t kJobsMax = 64;

bool Nodes(std::string_view text, sim::PlanLimits& limits) {
  const size_t dash = text.find('-');
  limits.nodes_min = base::ParseNumber<size_t>(text.substr(0, dash)).value_or(0);
  if (dash != std::string_view::npos) text.remove_prefix(dash + 1);
  limits.nodes_max = base::ParseNumber<size_t>(text).value_or(0);
  return limits.nodes_min >= 1 && limits.nodes_min <= limits.nodes_max &&
         limits.nodes_max <= kNodesMax;
}

bool Faults(const std::string& names, sim::PlanLimits& limits) {
  const auto faults = names == "none" ? sim::FaultSet() : sim::FaultSet::Parse(names);
  if (faults) limits.faults = *faults;
  return faults.has_value();
}

void AddLimits(CLI::App& app, sim::PlanLimits& limits) {
  std::set<std::string> traits;
  for (const sim::Trait& trait : sim::kTraits) traits.emplace(trait.name);
  for (const sim::Workload* workload : sim::kWorkloads) traits.emplace(workload->name);
  const auto add_traits = [&](const std::string& option, const std::string& help, bool wanted) {
    return app.add_option(option)
        ->description(help)
        ->take_all()
        ->delimiter(',')
        ->type_name("TRAIT,...")
        ->check(CLI::IsMember(traits).description(""))
        ->each([&limits, wanted](const std::string& name) { limits.traits[name] = wanted; });
  };
  add_traits("--with", "Every run has these traits", true);
  add_traits("--without", "No run has these traits", false);
  add_traits("--only", "Like --with, and excludes all other workloads", true);
  const CLI::callback_t nodes = [&](const auto& values) { return Nodes(values[0], limits); };
  const CLI::callback_t faults = [&](const auto& values) { return Faults(values[0], limits); };
  app.add_option("--nodes", nodes, "From 1 to 9")->type_name("N|MIN-MAX");
  app.add_option("--fault", faults, "Only these faults")->type_name("KIND,...|none");
  app.add_option("--duration", limits.duration, "Simulated seconds of each run")
      ->check(CLI::Range(1, kSecondsMax));
  app.add_flag("--leaders", limits.checks_leaders, "Report a connected majority without a leader");

  std::string footer = "Traits:";
  for (const std::string& name : traits) footer.append(" ").append(name);
  footer += "\nFaults:";
  for (const std::string_view name : sim::kFaultNames) footer.append(" ").append(name);
  app.footer(footer);
}

}  // namespace

std::optional<Options> ParseOptions(const std::vector<std::string_view>& words,
                                    const char* environment_seed, std::string& error) {
  Options options;
  double minutes = 0;
  CLI::App app("Runs whole clusters in simulated time.", "simulator");
  app.option_defaults()->take_last();
  app.add_option("--seed", options.seed, "Run this seed alone")
      ->check(CLI::NonNegativeNumber.description(""));
  app.add_option("--first", options.first, "Begin with this seed")
      ->check(CLI::NonNegativeNumber.description(""));
  app.add_option("--seeds", options.seeds_max, "Run this many seeds")
      ->check(CLI::PositiveNumber.description(""));
  app.add_option("--minutes", minutes, "Run seeds for this long");
  app.add_option("--seconds", options.seconds, "Run seeds for this long");
  app.add_option("--jobs", options.jobs, "Seeds at a time")->check(CLI::Range(size_t{1}, kJobsMax));
  app.add_flag("--twice", options.twice, "Run each seed again, and compare the traces");
  app.add_flag("--verbose", options.verbose);
  AddLimits(app, options.limits);
  try {
    app.parse(std::vector<std::string>(words.rbegin(), words.rend()));
  } catch (const CLI::CallForHelp&) {
    options.help = app.help();
    return options;
  } catch (const CLI::ParseError& mistake) {
    error = mistake.what();
  }
  if (app.count("--seeds") != 0 && app.count("--seconds") == 0) options.seconds = kSecondsMax;
  if (app.count("--minutes") != 0) options.seconds = minutes * 60;
  const bool is_in_range = options.seconds > 0 && options.seconds <= kSecondsMax;
  if (error.empty() && !is_in_range) error = "the time to run is out of range";
  options.limits.duration *= sim::kSecond;
  for (const sim::Workload* workload : sim::kWorkloads) {
    if (app.count("--only") != 0) options.limits.traits.emplace(workload->name, false);
  }
  if (environment_seed != nullptr) {
    options.seed = base::ParseNumber<uint64_t>(environment_seed);
    if (!options.seed) error = "LOOM_SEED=" + std::string(environment_seed) + " is not a number";
  }
  if (!error.empty()) return std::nullopt;
  return options;
}

}  // namespace simulator
