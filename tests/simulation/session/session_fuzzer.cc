#include "tests/simulation/session/session_fuzzer.h"

#include <algorithm>
#include <list>
#include <sstream>

#include "tests/simulation/session/fuzz_client.h"
#include "tests/simulation/session/fuzz_commands.h"
#include "tests/simulation/session/session_rig.h"

namespace sim {
namespace {

Words SplitAt(std::string_view text, char separator) {
  Words parts;
  std::istringstream in{std::string(text)};
  for (std::string part; std::getline(in, part, separator);) parts.push_back(part);
  return parts;
}

class SessionFuzzer {
 public:
  explicit SessionFuzzer(std::span<const uint8_t> input) : input_(input), rig_(DrawOptions()) {}

  FuzzResult Run() {
    while (!input_.empty() && ok()) {
      Below(5) < 3 ? StepClient(DrawClient()) : StepServer();
      Check();
    }
    if (ok()) Drain();
    if (ok()) CheckLeaks();
    return std::move(result_);
  }

 private:
  uint32_t Below(size_t bound) {
    if (input_.empty()) return 0;
    return static_cast<uint32_t>(std::exchange(input_, input_.subspan(1)).front() % bound);
  }
  bool ok() const { return result_.violation.empty(); }
  void Fail(const std::string& violation) {
    if (ok()) result_.violation = violation;
  }
  void Fail(const FuzzClient& client, const std::string& violation) {
    if (!violation.empty()) Fail("client " + std::to_string(client.id()) + ": " + violation);
  }
  void Note(const std::string& step) { result_.trace += step + '\n'; }
  void Note(const FuzzClient& client, const std::string& step) {
    std::string line = step.substr(0, 100);
    for (char& c : line) c = c < ' ' ? ' ' : c;
    Note("client " + std::to_string(client.id()) + " " + line);
  }

  SimServer::Options DrawOptions();
  FuzzClient& DrawClient();
  const FuzzCommand& DrawCommand() { return kFuzzCommands[Below(std::size(kFuzzCommands))]; }
  Words Expand(const FuzzClient& client, const std::string& text);
  void Add(FuzzClient& client, const FuzzCommand& command);
  void StepClient(FuzzClient& client);
  void Disturb(FuzzClient& client);
  void StepServer();
  void Check();
  void Drain();
  void CheckLeaks();

  std::span<const uint8_t> input_;
  FuzzResult result_;
  SessionRig rig_;
  std::list<FuzzClient> clients_;
  FuzzClient* sending_[4] = {};
};

SimServer::Options SessionFuzzer::DrawOptions() {
  constexpr const char* kModes[] = {"single", "cluster", "forwarding", "one-redis"};
  SimServer::Options options{.mode = static_cast<ServerMode>(Below(4)), .shards = 1 + Below(3)};
  if (options.mode == ServerMode::kCluster || options.mode == ServerMode::kForwarding)
    options.partitions = 1 + Below(3);
  options.transactions = options.mode == ServerMode::kForwarding && options.shards != 3;
  if (Below(4) == 3) options.batch_ns = 20'000'000;
  Note(std::string(kModes[static_cast<int>(options.mode)]) + " shards=" +
       std::to_string(options.shards) + " partitions=" + std::to_string(options.partitions));
  return options;
}

FuzzClient& SessionFuzzer::DrawClient() {
  FuzzClient*& client = sending_[Below(std::size(sending_))];
  if (client == nullptr || client->connection().closed() || client->connection().input_ended()) {
    const uint32_t shard = Below(rig_.server().options().shards);
    client = &clients_.emplace_back(rig_.Connect(shard));
    ++result_.sessions;
    Note(*client, "connects to shard " + std::to_string(shard));
  }
  return *client;
}

Words SessionFuzzer::Expand(const FuzzClient& client, const std::string& text) {
  constexpr const char* kKeys[] = {"a", "b", "c", "{a}2"};
  Words words = SplitAt(text, ' ');
  ++result_.commands;
  for (std::string& word : words) {
    std::ranges::replace(word, '_', ' ');
    if (word == "K") word = kKeys[Below(std::size(kKeys))];
    if (word == "P") word = "own" + std::to_string(client.id());
    if (word == "C") word = std::to_string(1 + Below(result_.sessions));
    if (word == "N") word = std::to_string(100'000'000 + result_.commands);
    if (word == "B") word.assign(20'000, 'x');
  }
  return words;
}

void SessionFuzzer::Add(FuzzClient& client, const FuzzCommand& command) {
  // Every other client keeps its replies countable.
  if (command.types.empty() && client.id() % 2 == 0) return;
  for (const std::string& text : SplitAt(command.text, ';')) {
    const Words words = Expand(client, text);
    Note(client, "adds " + ToInline(words));
    client.Add(words, command.types, /*as_inline=*/result_.commands % 5 == 0);
  }
}

void SessionFuzzer::StepClient(FuzzClient& client) {
  const uint32_t choice = Below(16);
  if (choice == 15) return Disturb(client);
  if (choice >= 13) {
    Add(client, {"MULTI", "+"});
    for (uint32_t count = Below(5); count > 0; --count) Add(client, DrawCommand());
    Add(client, {"EXEC", "*_"});
  } else if (choice == 12) {
    const uint32_t window = Below(64);
    Note(client, window < 24 ? "reads " + std::to_string(window) + " bytes" : "reads freely");
    return client.connection().SetWindow(window < 24 ? window : SimConnection::kUnlimited);
  } else {
    Add(client, DrawCommand());
  }
  if (choice < 4) return;
  const size_t size = choice < 6 ? Below(64) : SIZE_MAX;
  Note(client, size == SIZE_MAX ? "sends all" : "sends " + std::to_string(size) + " bytes");
  client.Send(size);
}

void SessionFuzzer::Disturb(FuzzClient& client) {
  const uint32_t choice = Below(8);
  if (choice == 0) {
    Note(client, "disconnects");
    client.connection().Reset();
  } else if (choice == 1) {
    Note(client, "half-closes");
    client.connection().EndInput();
  } else if (choice == 2) {
    Note(client, "is dismissed");
    client.connection().session().CloseWhenAnswered();
  } else if (choice < 5) {
    std::string bytes = ToResp(Expand(client, SplitAt(DrawCommand().text, ';')[0]));
    const size_t cut = Below(bytes.size());
    // Repeats the first part, or swaps the parts.
    bytes = choice == 3 ? bytes.substr(0, cut) + bytes : bytes.substr(cut) + bytes.substr(0, cut);
    Note(client, "adds garbage " + bytes);
    client.AddGarbage(bytes);
  } else if (result_.commands < 1000) {
    const FuzzCommand& command = DrawCommand();
    const bool exceeds_batch = choice == 7 && !command.text.ends_with(" B");
    for (int count = exceeds_batch ? 70 : 3; count > 0; --count) Add(client, command);
  }
}

void SessionFuzzer::StepServer() {
  SimServer& server = rig_.server();
  const uint32_t choice = Below(16);
  if (choice < 4) {
    Note("iteration ends");
    rig_.EndIteration();
  } else if (choice < 7) {
    const uint32_t shard = Below(server.options().shards);
    if (server.shards()[shard].Deliver()) Note("message reaches shard " + std::to_string(shard));
  } else if (choice < 9) {
    if (rig_.Replicate()) Note("replicates");
  } else if (choice == 9 && !server.services().pending().empty()) {
    const uint32_t index = Below(server.services().pending().size());
    Note("node answers request " + std::to_string(index));
    server.services().Complete(index);
  } else if (choice < 13) {
    Note("settles");
    rig_.Settle();
  } else if (choice < 15) {
    constexpr uint64_t kDurationsMs[] = {1, 20, 50, 50, 100, 200, 700, 2000};
    const uint64_t ms = kDurationsMs[Below(std::size(kDurationsMs))];
    Note(std::to_string(ms) + " ms pass");
    rig_.Tick(ms);
  } else {
    rig_.link_cut = Below(4) == 0;
    Note(rig_.link_cut ? "link is cut" : "link works, 600 ms pass");
    if (!rig_.link_cut) rig_.Run(600);
  }
}

void SessionFuzzer::Check() {
  for (FuzzClient& client : clients_) {
    SimConnection& connection = client.connection();
    if (!connection.closed()) rig_.server().Check(connection.session());
    const std::string output = connection.TakeOutput();
    if (!output.empty()) Note(client, "gets " + output);
    Fail(client, client.Check(output));
  }
  Fail(rig_.bug());
}

// Removes every reason to wait. All commands must then be answered.
void SessionFuzzer::Drain() {
  Note("drains");
  rig_.link_cut = false;
  for (FuzzClient& client : clients_) {
    client.connection().SetWindow(SimConnection::kUnlimited);
    client.Send(SIZE_MAX);
  }
  rig_.Settle();
  for (uint64_t rounds = 100 + 4 * result_.commands; rounds > 0 && !rig_.server().idle();
       --rounds) {
    for (FuzzClient& client : clients_) {
      // A blocked session whose client may be gone has to end by itself.
      SimConnection& connection = client.connection();
      const bool saw_end = connection.input_ended() && connection.unread_bytes() == 0;
      if (connection.closed() || saw_end || !connection.session().key_wait) continue;
      connection.session().key_wait->Stop(server::KeyWait::End::kTimeout);
    }
    rig_.Run(100);
  }
  Check();
  for (const FuzzClient& client : clients_) Fail(client, client.CheckComplete());
  if (!rig_.server().idle()) Fail("a session, request or timer never finishes");
}

void SessionFuzzer::CheckLeaks() {
  using server::ChannelKind;
  for (FuzzClient& client : clients_) client.connection().Reset();
  const auto has_commands = [](SimShard& shard) {
    return std::ranges::any_of(shard.hosts().all(),
                               [](const auto& host) { return !host->deferred().idle(); });
  };
  // A transaction's decision stays until it is overdue if an election kept it from being forgotten.
  constexpr uint64_t kRoundsMax = 50 + server::kOutcomeKeptMs / 100;
  for (uint64_t rounds = 0; std::ranges::any_of(rig_.server().shards(), has_commands); ++rounds) {
    if (rounds == kRoundsMax) return Fail("a blocked command outlives its session");
    rig_.Run(100);
  }
  for (const auto kind : {ChannelKind::kPlain, ChannelKind::kPattern, ChannelKind::kSharded}) {
    if (rig_.server().subscribers().size(kind) != 0) Fail("a subscription outlives its session");
  }
  for (SimShard& shard : rig_.server().shards()) {
    if (shard.state().monitored()) Fail("a monitor outlives its session");
    shard.tracked_keys().Sweep();
    if (!shard.tracked_keys().empty()) Fail("a tracker outlives its session");
  }
  Fail(rig_.bug());
}

}  // namespace

FuzzResult FuzzSessions(std::span<const uint8_t> input) { return SessionFuzzer(input).Run(); }

}  // namespace sim
