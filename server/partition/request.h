// One command for a partition to run. It borrows its arguments.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "server/call/call.h"
#include "server/call/command.h"
#include "server/call/tracker.h"

namespace server {

struct Request {
  const Command* command = nullptr;
  std::span<const std::string_view> args;
  std::string_view raw;  // The received bytes, if they were an array of bulk strings.
  int database = 0;
  bool stale = false;  // READONLY: a follower may answer.
  std::optional<storage::HashedKey> first_key;
  BlockRequest* block = nullptr;  // Set if the command may block, and filled if it does.
  bool touches = true;            // False: CLIENT NO-TOUCH.
  uint64_t client = 0;            // The client's id for NOLOOP tracking, or 0.
  // Set if CLIENT TRACKING covers this command.
  std::shared_ptr<const Tracker> tracker = nullptr;
  const acl::User* user = nullptr;  // See Call::user.
  bool any_slot = false;            // The client's node forwards; see KeyScope.
};

}  // namespace server
