// One run of a call on copies. Nothing outside changes until Publish, so it can be discarded.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/errors.h"
#include "server/partition/held_messages.h"
#include "server/transaction/effect_splitter.h"

namespace server {

// What all runs of an attempt share.
struct RunConditions {
  int64_t now_ms = 0;
  uint64_t seed = 0;
  std::string refusal;  // See StepReply::error.
  uint16_t event_classes = 0;
  Repetition repetition;
};

class Workspace final : private CommandRunner,
                        private EffectLog,
                        private ReadGate,
                        private KeyEvents,
                        private storage::ChangeObserver {
 public:
  Workspace(const PartitionCall& call, const CoordinatorEnvironment& env, const Copies& copies,
            RunConditions& conditions);

  // Returns the reply. It and the work are valid only if nothing is missing or in error.
  std::string Run();
  const CopyNeeds& missing() const { return keys_.missing(); }
  std::string_view error() const { return error_; }  // Empty unless the call must fail.
  ByPartition<Work> TakeWork() { return splitter_.Take(); }
  // Sends the messages, and counts the commands.
  void Publish();

 private:
  struct Ran {
    const Command* command;
    uint64_t ticks;
    std::string error;
  };

  void RunCommand(const Command& command, std::span<const std::string_view> args, int database,
                  resp::Writer& reply);

  // CommandRunner
  void RunNested(const Command& command, std::span<const std::string_view> args, int database,
                 resp::Writer& reply) override;
  int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) override {
    return messages_.Add(kind, channel, message);
  }
  std::string_view RefusalOf(const Command& command) override;
  std::string_view WhyTooLarge(std::span<const std::string_view> args) override;
  bool HasMemory(size_t bytes) override { return env_.services.HasMemory(bytes); }
  void OnProgress() override;
  bool HasSlot(uint16_t /*slot*/) const override { return true; }
  void WantSlot(uint16_t /*slot*/) override {}
  bool MayRun(const Command&, std::span<const std::string_view>) override { return !IsAbandoned(); }
  bool IsAbandoned() override;
  void OnKilled() override { error_ = commands::kScriptKilled; }
  Repetition* repetition() override { return &conditions_.repetition; }
  scripting::Engine* scripts() override { return env_.services.scripts(); }

  // EffectLog, ReadGate, KeyEvents and ChangeObserver
  void LogAsIs(int database) override { Log(database, args_); }
  void Log(int database, std::span<const std::string_view> command) override;
  FeatureSet features() const override { return env_.services.features(); }
  void WantFeature(Feature feature) override { env_.services.WantFeature(feature); }
  void OnRead(int database, const storage::HashedKey& key) override {
    keys_.Provide(*command_, database, key.key);
  }
  void OnReadAll() override {}
  void OnKeyEvent(KeyEvent kind, std::string_view event, int database,
                  std::string_view key) override;
  void OnChange(int database, const storage::HashedKey& key) override;
  void OnClear(int /*database*/) override {}

  const PartitionCall& call_;
  const CoordinatorEnvironment& env_;
  RunConditions& conditions_;
  const bool writes_;
  const size_t missing_max_;
  KeyCounts counts_;
  const Call::Environment environment_;
  PartialKeyspace keys_;
  EffectSplitter splitter_;
  HeldMessages messages_;
  std::vector<Ran> ran_;
  uint64_t ticks_ = 0;
  size_t reports_since_miss_ = 0;
  size_t script_bytes_ = 0;  // The writes and messages of scripts.
  std::string_view error_;
  // The running command, or the last one of the running script.
  const Command* command_ = nullptr;
  std::span<const std::string_view> args_;
  std::vector<StoredCommand> effects_;
  std::set<KeyName> changed_;
};

}  // namespace server
