// The messages that a transaction publishes. They wait until it is certain to take effect.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/partition/execution/command_services.h"

namespace server {

class HeldMessages {
 public:
  explicit HeldMessages(CommandServices& services) : services_(services) {}

  // Returns the reply of PUBLISH.
  int64_t Add(ChannelKind kind, std::string_view channel, std::string_view message) {
    messages_.push_back({kind, std::string(channel), std::string(message)});
    return services_.CountReceivers(kind, channel);
  }

  void Publish() {
    for (const Message& each : std::exchange(messages_, {}))
      services_.Publish(each.kind, each.channel, each.text);
  }

 private:
  struct Message {
    ChannelKind kind;
    std::string channel;
    std::string text;
  };

  CommandServices& services_;
  std::vector<Message> messages_;
};

}  // namespace server
