#include "tests/simulation/workloads/session_fuzzer.h"

#include <algorithm>
#include <sstream>

namespace sim {
namespace {

Words SplitFuzzText(std::string_view text, char separator) {
  Words parts;
  std::istringstream in{std::string(text)};
  for (std::string part; std::getline(in, part, separator);) parts.push_back(part);
  return parts;
}

}  // namespace

// Beside other workloads, the steps would crowd the faults out of the journal.
void SessionFuzzer::Note(const FuzzClient& client, const std::string& step) {
  if (!intrusive()) return;
  std::string line = step.substr(0, 100);
  for (char& c : line) c = c < ' ' ? ' ' : c;
  stage_.Note("client " + std::to_string(client.id()) + " " + line);
}

FuzzClient& SessionFuzzer::DrawClient() {
  FuzzClient*& client = sending_[Below(sending_.size())];
  if (client != nullptr && !client->connection().closed() && !client->connection().input_ended())
    return *client;
  const Seat seat = intrusive() ? 1 : stage_.AnySeat();
  client = &clients_.emplace_back(stage_, seat, clients_.size() + 1);
  stage_.Count("sessions: connections");
  Note(*client, "connects from " + client->connection().address());
  if (stage_.plan.settings.contains("requirepass"))
    client->Add({"AUTH", stage_.plan.settings.at("requirepass")}, "+", /*as_inline=*/false);
  return *client;
}

const FuzzCommand& SessionFuzzer::DrawCommand() {
  constexpr size_t kCount = std::size(kFuzzCommands);
  const size_t index = Below(kCount + (intrusive() ? std::size(kIntrusiveCommands) : 0));
  return index < kCount ? kFuzzCommands[index] : kIntrusiveCommands[index - kCount];
}

Words SessionFuzzer::Expand(const FuzzClient& client, const std::string& text) {
  constexpr const char* kKeys[] = {"fuzz:{a}", "fuzz:{b}", "fuzz:{c}", "fuzz:{a}2"};
  Words words = SplitFuzzText(text, ' ');
  ++commands_;
  for (std::string& word : words) {
    std::ranges::replace(word, '_', ' ');
    if (word == "K") word = kKeys[Below(std::size(kKeys))];
    if (word == "P") word = "fuzz:own" + std::to_string(client.id());
    if (word == "C") word = std::to_string(draw_client_id_());
    if (word == "N") word = std::to_string(100'000'000 + commands_);
    if (word == "B") word.assign(20'000, 'x');
  }
  return words;
}

void SessionFuzzer::Add(FuzzClient& client, const FuzzCommand& command) {
  // Every other client keeps its replies countable.
  if (command.types.empty() && client.id() % 2 == 0) return;
  for (const std::string& text : SplitFuzzText(command.text, ';')) {
    const Words words = Expand(client, text);
    Note(client, "adds " + ToInline(words));
    client.Add(words, command.types, /*as_inline=*/commands_ % 5 == 0);
  }
}

void SessionFuzzer::Step() {
  CheckOutput();
  FuzzClient& client = DrawClient();
  const uint64_t choice = Below(16);
  if (choice == 15) return Disturb(client);
  if (choice >= 13) {
    Add(client, {"MULTI", "+"});
    for (uint64_t count = Below(5); count > 0; --count) Add(client, DrawCommand());
    Add(client, {"EXEC", "*_"});
  } else if (choice == 12) {
    const uint64_t window = Below(64);
    Note(client, window < 24 ? "reads " + std::to_string(window) + " bytes" : "reads freely");
    return client.connection().SetWindow(window < 24 ? window : RawConnection::kUnlimited);
  } else {
    Add(client, DrawCommand());
  }
  if (choice < 4) return;
  const size_t size = choice < 6 ? Below(64) : SIZE_MAX;
  Note(client, size == SIZE_MAX ? "sends all" : "sends " + std::to_string(size) + " bytes");
  client.Send(size);
}

void SessionFuzzer::Disturb(FuzzClient& client) {
  const uint64_t choice = Below(7);
  if (choice == 0) {
    Note(client, "disconnects");
    client.connection().Reset();
  } else if (choice == 1) {
    Note(client, "half-closes");
    client.connection().EndInput();
  } else if (choice < 4) {
    std::string bytes = ToResp(Expand(client, SplitFuzzText(DrawCommand().text, ';')[0]));
    const size_t cut = Below(bytes.size());
    // Repeats the first part, or swaps the parts.
    bytes = choice == 3 ? bytes.substr(0, cut) + bytes : bytes.substr(cut) + bytes.substr(0, cut);
    Note(client, "adds garbage " + bytes);
    client.AddGarbage(bytes);
  } else if (commands_ < 1000) {
    const FuzzCommand& command = DrawCommand();
    const bool exceeds_batch = choice == 6 && !command.text.ends_with(" B");
    for (int count = exceeds_batch ? 70 : 3; count > 0; --count) Add(client, command);
  }
}

void SessionFuzzer::CheckOutput() {
  for (FuzzClient& client : clients_) {
    const std::string output = client.connection().TakeOutput();
    if (!output.empty()) Note(client, "gets " + output);
    if (const std::string wrong = client.Check(output); !wrong.empty())
      stage_.Violation("sessions: client " + std::to_string(client.id()) + ": " + wrong);
  }
}

std::string SessionFuzzer::Drain() {
  for (FuzzClient& client : clients_) {
    client.connection().SetWindow(RawConnection::kUnlimited);
    client.Send(SIZE_MAX);
  }
  CheckOutput();
  for (const FuzzClient& client : clients_) {
    if (const std::string missing = client.WhatIsMissing(); !missing.empty())
      return "client " + std::to_string(client.id()) + ": " + missing;
  }
  return "";
}

}  // namespace sim
