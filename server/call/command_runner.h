// Runs commands on behalf of another one, in its turn: a script's.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "resp/writer.h"
#include "server/call/subscriptions.h"

namespace server {

struct Command;

namespace scripting {
class Engine;
}

class CommandRunner {
 public:
  virtual ~CommandRunner() = default;
  // `command` runs on the same partition, and what it does belongs to the command that asks.
  virtual void RunNested(const Command& command, std::span<const std::string_view> args,
                         int database, resp::Writer& reply) = 0;
  // PUBLISH: how many clients of this node get the message.
  virtual int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) = 0;
  // Why a command of this kind may not run here now, as a reply says it; empty: it may.
  virtual std::string_view RefusalOf(const Command& command) = 0;
  // Why a write with these arguments would be too much for the command that asks; empty: it is not.
  virtual std::string_view WhyTooLarge(std::span<const std::string_view> args) const = 0;
  // The command that asks is at work for long, and goes on: see ProgressWatch.
  virtual void OnProgress() = 0;
  // Whether the keys of a slot are here, in a cluster.
  virtual bool HasSlot(uint16_t slot) const = 0;
  // The command that asks had better run where that slot is: a script that named no keys.
  virtual void WantSlot(uint16_t slot) = 0;
  // What runs scripts on this thread; null: nothing does.
  virtual scripting::Engine* scripts() = 0;
};

}  // namespace server
