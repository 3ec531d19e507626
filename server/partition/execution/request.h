// One command for a partition to run. It borrows its arguments.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "server/call/call.h"
#include "server/call/command.h"
#include "server/partition/execution/caller.h"

namespace server {

struct Request {
  const Command* command = nullptr;
  std::span<const std::string_view> args;
  std::string_view raw = {};  // The received bytes, if they were an array of bulk strings.
  int database = 0;
  bool is_decided = false;  // It is a part of a transaction that has committed elsewhere too.
  bool has_values = false;  // The caller knows that it needs no cold value.
  std::optional<storage::HashedKey> first_key = {};
  BlockRequest* block = nullptr;  // Set if the command may block, and filled if it does.
  Caller caller = {};
};

}  // namespace server
