// The clients' operations on small objects, both in the terms of the linearizability model and as
// Redis commands.
#pragma once

#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "tests/harness/crash/cluster_client.h"
#include "tests/simulation/linearizability/history.h"

namespace crash {

enum class Kind { kRegister, kCounter, kList, kSet, kBank };
inline constexpr Kind kKinds[] = {Kind::kRegister, Kind::kCounter, Kind::kList, Kind::kSet,
                                  Kind::kBank};
const char* NameOf(Kind kind);

// One operation. All keys of an object have its slot.
struct Step {
  std::vector<std::string> operation;  // As in linearizability::Operation::command.
  std::vector<Command> wire;
  bool is_write = false;
};

// Returns a random operation. `unique` must not be used twice for this object.
Step RandomStep(Kind kind, const std::string& object, const std::string& unique,
                std::mt19937_64& random);

// Reads the whole object.
Step FinalRead(Kind kind, const std::string& object);

// Reads a bank's journal, which has one id per transfer and is not part of the model.
Command ReadJournal(const std::string& object);
std::string JournalId(const Step& transfer);  // The id that the transfer pushes.

// The reply in the canonical text of history.h.
std::string Canonical(const Step& step, const redisReply& reply);

std::vector<std::string> StringsOf(const redisReply& reply);

extern const std::vector<std::string> kAccounts;

}  // namespace crash
