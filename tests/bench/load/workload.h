// What a load generator sends: which command, on which keys.
#pragma once

#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "tests/bench/load/zipf.h"

namespace load {

enum class Values {
  kConstant,  // One letter, repeated.
  kKeyed,     // Incompressible, and a function of the key, so that a reply can be checked.
  kRandom,    // Incompressible, and new for each write.
  kText,      // A piece of `text`, new for each write.
};

struct WorkloadOptions {
  std::string operation = "set";  // set, get, incr, transfer (MULTI) or transfer-script.
  // Replaces `operation`: commands separated by ';', which count as one operation. A word may end
  // in __key__, for the next key, or be __value__.
  std::string commands;
  // A transfer's second key is in another one of this many partitions. With 1, both have one tag.
  uint32_t partitions = 1;
  uint64_t keys = 1'000'000;
  size_t key_bytes = 16;
  size_t value_bytes = 32;
  bool sequential = false;  // Each key once, in order, instead of random ones.
  std::string follow_up;    // A command sent after each, as part of it: "WAIT 1 0".
  // The follow-up leaves only when the command's own reply has come, as most clients use WAIT.
  bool follow_up_apart = false;
  uint64_t seed = 1;
  double zipf = 0;       // The exponent, below 1. With 0, all keys are equally likely.
  uint64_t hottest = 0;  // Only so many keys are used: those that `zipf` draws most often.
  // The rest is only for the operations set and get.
  Values values = Values::kConstant;
  std::string text;
  uint32_t write_percent = 0;  // This share of the gets become sets.
  uint32_t ttl_s = 0;
  bool memcached = false;  // Its text protocol instead of RESP.
  bool http = false;       // The routes under /v1/keys/ instead of RESP.

  // Whether commands are encoded one by one, instead of in advance.
  bool is_varied() const {
    return values != Values::kConstant || write_percent > 0 || ttl_s > 0 || memcached || http;
  }
};

// Whether the options make sense together.
bool IsValid(const WorkloadOptions& options);

class Workload {
 public:
  explicit Workload(const WorkloadOptions& options);

  // The next key; with `sequential` each of them once.
  const std::string& NextKey();
  // Appends the command for `key` to `out`; a follow-up is part of it unless it is to be sent
  // apart. Returns whether it is a get whose reply can be checked with IsValueOf.
  bool AppendCommand(const std::string& key, std::string& out);
  bool IsValueOf(std::string_view key, std::string_view value);
  // What is to be sent for each operation once its first reply is there; empty if nothing.
  std::string_view FollowUpApart() const {
    return options_.follow_up_apart ? std::string_view(follow_up_) : std::string_view();
  }
  // Replies to one operation.
  uint32_t replies() const {
    return (is_transaction_ ? 4 : command_count_) + (follow_up_.empty() ? 0 : 1);
  }

 private:
  void AddCommand(const std::string& line);
  uint64_t NextNumber();
  const std::string& ValueFor(std::string_view key);
  void AppendGet(const std::string& key, std::string& out) const;
  void AppendSet(const std::string& key, std::string& out);
  void AppendTransfer(const std::string& from, std::string& out);
  std::string PayeeOf(const std::string& from);

  const WorkloadOptions options_;
  const bool is_transfer_ = options_.commands.empty() && options_.operation.starts_with("transfer");
  const bool is_transaction_ = is_transfer_ && options_.operation == "transfer";
  const uint64_t ranks_ = options_.hottest > 0 ? options_.hottest : options_.keys;
  const Zipf zipf_ = Zipf(ranks_, options_.zipf);
  std::mt19937_64 random_;
  uint64_t next_ = 0;
  std::string key_;
  std::string value_ = std::string(options_.value_bytes, 'x');
  std::vector<std::string> pieces_ = {""};  // The encoded commands. A key goes between two pieces.
  uint32_t command_count_ = 0;
  std::string follow_up_;
};

}  // namespace load
