// Runs nested commands, such as a script's, as part of the outer command.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "discovery/slots.h"
#include "resp/writer.h"
#include "server/call/subscriptions.h"

namespace server {

struct Command;

namespace scripting {
class Engine;
}

// Makes each run of a script see the same random numbers and times, so that it names the same keys.
struct Repetition {
  uint64_t random = 0;             // A generator's state.
  std::vector<std::string> times;  // The first replies of TIME.
  size_t times_used = 0;
};

// What one run of a function has changed in the variables of its library. Destroying it keeps that.
class VariableChange {
 public:
  virtual ~VariableChange() = default;
  // Takes the change back, unless a later one is in effect, which may build on it.
  virtual void Undo() = 0;
};

class CommandRunner {
 public:
  virtual ~CommandRunner() = default;
  // `command` runs on the same partition. Its effects belong to the outer command.
  virtual void RunNested(const Command& command, std::span<const std::string_view> args,
                         int database, resp::Writer& reply) = 0;
  // Returns how many clients of this node receive the message.
  virtual int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) = 0;
  // Returns the error reply if such a command may not run here now, otherwise an empty string.
  virtual std::string_view RefusalOf(const Command& command) = 0;
  // Returns the error reply if this write or message would exceed the outer command's size limit or
  // the spare memory. Otherwise counts the write, and returns an empty string.
  virtual std::string_view WhyTooLarge(std::span<const std::string_view> args) = 0;
  // A script calls this regularly, so that IsAbandoned can limit its work.
  virtual void OnProgress() {}
  virtual uint16_t SlotOf(std::string_view key) const { return discovery::SlotOf(key); }
  // In a cluster, whether this partition holds the slot.
  virtual bool HasSlot(uint16_t slot) const = 0;
  // Asks to rerun the outer command on the slot's partition. Used by scripts that declare no keys.
  virtual void WantSlot(uint16_t slot) = 0;
  // With KeyScope::kAll, whether the command's keys are available here.
  virtual bool MayRun(const Command& command, std::span<const std::string_view> args) = 0;
  // Whether this run will be discarded and should end as soon as possible.
  virtual bool IsAbandoned() = 0;
  // SCRIPT KILL or FUNCTION KILL has ended the running script, which must not start again.
  virtual void OnKilled() {}
  // If the outer command is discarded, the runner undoes the change.
  virtual void HoldVariables(std::unique_ptr<VariableChange> change) = 0;
  // Null unless the script may run several times.
  virtual Repetition* repetition() { return nullptr; }
  // This thread's script engine, or null.
  virtual scripting::Engine* scripts() = 0;
};

}  // namespace server
