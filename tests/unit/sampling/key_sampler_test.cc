#include "server/sampling/key_sampler.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/call/command.h"
#include "server/platform/config/settings.h"

namespace server {
namespace {

// Runs commands as Execution does.
class SampledShard final : storage::ChangeObserver {
 public:
  SampledShard() {
    keyspace.set_observer(this);
    sampler.set_keyspaces([this](KeyspaceVisitor visit) { visit(keyspace); });
  }

  void Run(const std::vector<std::string>& words) {
    const std::vector<std::string_view> args(words.begin(), words.end());
    const Command& command = *CommandOf(args);
    std::string out;
    resp::Writer reply(out, 2);
    Call call(args, reply, environment_,
              {.keyspace = keyspace,
               .now_ms = now_ms,
               .database = 0,
               .may_expire = true,
               .reads = command.Has(kRead)});
    const bool is_due = sampler.IsDue();
    sampled_commands += is_due ? 1 : 0;
    if (is_due) sampler.BeginCommand();
    command.handler(call);
    if (is_due) sampler.EndCommand({command, args, 0, 0, out});
    sampler.AfterHandler(keyspace, command.Has(kWrite));
  }
  void Evict(std::string_view key) {
    keyspace.set_observer(nullptr);
    keyspace.database(0).Delete(keyspace.Hash(key));
    keyspace.set_observer(this);
  }

  int64_t now_ms = 1'700'000'000'000;
  int sampled_commands = 0;
  storage::Keyspace keyspace{7};
  KeySampler sampler{now_ms, 1};

 private:
  void OnChange(int database, const storage::HashedKey& key) override {
    if (sampler.Wants(key)) sampler.NoteChange(database, key);
  }
  void OnClear(int database) override { sampler.OnClear(database); }

  KeyCounts counts_;
  const Call::Environment environment_{
      .counts = &counts_, .tap = &sampler, .memory = base::kUnlimitedMemory};
};

std::vector<std::string> NamesOf(const std::vector<Tally>& rows) {
  std::vector<std::string> names;
  names.reserve(rows.size());
  for (const Tally& row : rows) names.push_back(row.name);
  return names;
}

Tally RowOf(const std::vector<Tally>& rows, std::string_view name) {
  const auto row = std::ranges::find(rows, name, &Tally::name);
  REQUIRE(row != rows.end());
  return *row;
}

TEST_CASE("sampler: more memory helps an evicted key, unless it was deleted afterwards") {
  SampledShard shard;
  for (const char* key : {"evicted", "deleted", "kept"}) shard.Run({"set", key, "v"});
  shard.Evict("evicted");
  shard.Evict("deleted");
  shard.Run({"del", "deleted"});
  shard.Run({"mget", "evicted", "deleted", "kept"});
  const MissEstimate estimate = shard.sampler.Report(Topic::kMisses).misses;
  CHECK(estimate.lookups == 3);
  CHECK(estimate.misses == 2);
  CHECK(estimate.misses_at.back() == doctest::Approx(1));
}

TEST_CASE("sampler: a busy shard samples few commands, and still finds the hot key") {
  SampledShard shard;
  for (int i = 0; i < 40'000; ++i) shard.Run({"get", i % 4 == 0 ? "hot" : std::to_string(i)});
  CHECK(shard.sampled_commands < 4000);
  const KeyReport report = shard.sampler.Report(Topic::kHot);
  CHECK(report.requests == doctest::Approx(40'000).epsilon(0.02));
  CHECK(report.hot.front().name == "hot");
  CHECK(report.hot.front().rank == doctest::Approx(10'000).epsilon(0.2));
  CHECK(report.hot.size() <= 256);
}

TEST_CASE("sampler: a key that is no longer used gives way") {
  SampledShard shard;
  for (int i = 0; i < 400; ++i) shard.Run({"get", "old"});
  shard.now_ms += 3 * 60'000;
  for (int i = 0; i < 100; ++i) shard.Run({"get", "new"});
  const KeyReport report = shard.sampler.Report(Topic::kHot);
  CHECK(NamesOf(report.hot) == std::vector<std::string>{"new", "old"});
  CHECK(report.hot.back().rank == doctest::Approx(50));
}

TEST_CASE("sampler: the largest keys are current, and exclude expired ones") {
  SampledShard shard;
  const std::string long_name(5000, 'n');
  shard.Run({"set", "deleted", std::string(9000, 'x')});
  shard.Run({"set", "expired", std::string(9000, 'x'), "px", "10"});
  shard.Run({"set", "shrunk", std::string(9000, 'x')});
  shard.Run({"rpush", "list", std::string(2000, 'x')});
  shard.Run({"set", long_name, "x"});
  CHECK(shard.sampler.Report(Topic::kLarge).large.size() == 5);
  shard.Run({"del", "deleted"});
  shard.Run({"set", "shrunk", "x"});
  shard.now_ms += 10;
  const KeyReport report = shard.sampler.Report(Topic::kLarge);
  CHECK(NamesOf(report.large) ==
        std::vector<std::string>{long_name.substr(0, Tally::kNameBytesMax), "list", "shrunk"});
  CHECK(report.large.front().is_cut);
}

TEST_CASE("sampler: its walk finds a large key that no command has shown it") {
  SampledShard shard;
  shard.keyspace.set_observer(nullptr);
  storage::Database& database = shard.keyspace.database(3);
  for (int i = 0; i < 60'000; ++i) {
    const std::string key = std::to_string(i);
    database.PutString(shard.keyspace.Hash(key), std::string(i < 5 ? 5000 : 1, 'x'));
  }
  for (int i = 0; i < 130; ++i, shard.now_ms += 100) shard.Run({"get", "k"});
  const KeyReport report = shard.sampler.Report(Topic::kLarge);
  CHECK(report.sampled_keys < report.keys / 3);
  CHECK(report.large.at(4).rank > 5000);
  CHECK(report.large.at(4).database == 3);
}

TEST_CASE("sampler: a configured prefix goes before the first colon, and only it is in metrics") {
  SampledShard shard;
  Settings settings;
  settings.report_prefixes = {"app:", "app:user:"};
  shard.sampler.SetSettings(settings);
  for (const char* key : {"app:user:1", "app:user:2", "app:page:1", "other:x:y", ":1:k", "plain"})
    shard.Run({"set", key, "v"});
  shard.Run({"mget", "app:user:1", "app:user:3", "app:user:4", "none:1"});
  const std::vector<Tally> rows = shard.sampler.Report(Topic::kPrefixes).prefixes;
  CHECK(rows.size() == 6);
  CHECK(rows.front().name == "app:user:");
  CHECK(rows.front().hits == 1);
  CHECK(rows.front().misses == 2);
  CHECK(rows.front().keys == 2);
  for (const char* prefix : {"app:", "other:", ":1:", ""}) CHECK(RowOf(rows, prefix).keys == 1);
  CHECK(RowOf(rows, "none:").misses == 1);

  shard.sampler.ResetCounts();
  shard.sampler.SetSettings(settings);
  const std::vector<Tally> metrics = shard.sampler.Report(Topic::kMetrics).prefixes;
  CHECK(NamesOf(metrics) == std::vector<std::string>{"app:user:", "", "app:"});
  CHECK(metrics.front().misses == 2);
}

TEST_CASE("sampler: tracking sees every command of a busy shard until its duration has passed") {
  SampledShard shard;
  for (int i = 0; i < 5000; ++i) shard.Run({"get", "before"});
  shard.sampler.StartTracking({.by_net = true, .duration_ms = 1000}, /*counts_process=*/true);
  for (int i = 0; i < 100; ++i) shard.Run({"get", "k"});
  shard.now_ms += 1500;
  shard.Run({"get", "after"});
  const TrackingResult result = shard.sampler.Report(Topic::kTracking).tracking.value();
  CHECK(!result.active);
  CHECK(result.elapsed_ms == 1000);
  CHECK(NamesOf(result.by_net) == std::vector<std::string>{"k"});
  CHECK(result.by_net.front().rank == 100 * std::string("*2..$3..get..$1..k..$-1..").size());
}

TEST_CASE("sampler: the costliest script that spans partitions stays among many others") {
  SampledShard shard;
  for (int i = 0; i < 5000; ++i) {
    shard.sampler.AddSpanningScript("rare" + std::to_string(i), {.steps = 4, .ms = 1});
    if (i % 10 == 0) shard.sampler.AddSpanningScript("often", {.steps = 6, .ms = 2});
  }
  const KeyReport report = shard.sampler.Report(Topic::kSpanning);
  KeyReport sum = KeyReport::Decode(report.Encode()).value();
  sum.Add(report);
  const std::vector<SpanningTally>& scripts = sum.spanning.value().scripts;
  CHECK(scripts.size() <= 2 * KeyReport::kRowsMax);
  CHECK(scripts.at(0).name == "often");
  CHECK(scripts.at(0).calls == 1000);
  CHECK(scripts.at(0).rank == 6000);
  CHECK(scripts.at(0).ms == 2000);
}

TEST_CASE("sampler: a transaction counts once for each of its first prefixes, and then fades") {
  SampledShard shard;
  std::vector<std::string> keys = {"a:1", "a:2", "plain"};
  for (int i = 0; i < 20; ++i) keys.push_back(std::to_string(i) + ":");
  std::vector<std::string> prefixes;
  shard.sampler.CollectPrefixes(keys, prefixes);
  CHECK(prefixes == std::vector<std::string>{"a:", "", "0:", "1:", "2:", "3:", "4:", "5:"});
  shard.sampler.AddSpanningTransaction(prefixes, {.steps = 8, .ms = 4});
  shard.now_ms += static_cast<int64_t>(KeySampler::kHalfLifeMs);
  const SpanningReport report = shard.sampler.Report(Topic::kSpanning).spanning.value();
  CHECK(report.steps == 4);
  CHECK(report.prefixes.at(0).calls == 0.5);
  CHECK(report.prefixes.at(0).ms == 2);
  shard.sampler.ResetCounts();
  CHECK(shard.sampler.Report(Topic::kSpanning).spanning.value().prefixes.empty());
}

TEST_CASE("key report: it survives its encoding, and no part of that is accepted") {
  SampledShard shard;
  shard.sampler.StartTracking({.start_ms = 5, .by_cpu = true, .slots = {7629}}, false);
  shard.Run({"set", "k", "v"});
  shard.Run({"get", "k"});
  KeyReport report;
  for (const Topic topic :
       {Topic::kMisses, Topic::kHot, Topic::kLarge, Topic::kPrefixes, Topic::kTracking})
    report.Add(shard.sampler.Report(topic));
  const std::string bytes = report.Encode();
  const KeyReport decoded = KeyReport::Decode(bytes).value();
  CHECK(decoded.Encode() == bytes);
  CHECK(decoded.hot.at(0).rank == 2);
  CHECK(decoded.tracking.value().by_cpu.at(0).name == "k");
  for (size_t size = 0; size < bytes.size(); ++size)
    CHECK(!KeyReport::Decode(std::string_view(bytes).substr(0, size)));
}

TEST_CASE("key report: requests add up, sizes do not, and the later session remains") {
  KeyReport part;
  part.hot = part.large = {{.name = "k", .rank = 3}};
  KeyReport sum;
  for (const int64_t start_ms : {1, 2, 1, 2}) {
    part.tracking = TrackingResult{.options = {.start_ms = start_ms}, .all = {.bytes = 10}};
    sum.Add(part);
  }
  CHECK(sum.hot.at(0).rank == 12);
  CHECK(sum.large.at(0).rank == 3);
  CHECK(sum.tracking.value().options.start_ms == 2);
  CHECK(sum.tracking.value().all.bytes == 20);
}

}  // namespace
}  // namespace server
