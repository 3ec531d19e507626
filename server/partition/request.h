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
  std::string_view raw;  // As it came, if it came as a bulk array.
  int database = 0;
  bool stale = false;  // READONLY: a follower may answer.
  std::optional<storage::HashedKey> first_key;
  BlockRequest* block = nullptr;  // Set where the command may wait, and filled if it does.
  bool touches = true;            // False: CLIENT NO-TOUCH.
  uint64_t client = 0;            // Who asks; 0: nobody who could be told of its own changes.
  std::shared_ptr<const Tracker> tracker =
      nullptr;                      // Of a client that keeps copies of what it reads.
  const acl::User* user = nullptr;  // See Call::user.
  bool any_slot = false;            // The client's node forwards; see KeyScope.
};

}  // namespace server
