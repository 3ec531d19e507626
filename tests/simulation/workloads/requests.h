// Generates client requests. Replies for registers, counters, lists, sets and accounts are checked
// afterwards. Commands that involve expiry or randomness use separate keys.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/simulation/random.h"
#include "tests/simulation/workloads/wire.h"

namespace sim {

struct Request {
  std::string object;           // Its name in the history; empty if unchecked.
  Words recorded;               // The operation in the history; empty if unchecked.
  std::vector<Words> commands;  // Several commands are sent as a transaction.
};

class Requests {
 public:
  // `objects` of each kind. `moves` adds the values and commands that a copy of slots finds hard.
  Requests(size_t objects, bool moves) : objects_(objects), moves_(moves) {}

  // Returns the requests that initialize objects. Send them first.
  std::vector<Request> Setup() const;
  Request Draw(Random& random);
  Request DrawRead(Random& random);         // Reads a checked object.
  std::vector<Request> ReadsOfAll() const;  // Reads every checked object.

 private:
  std::string Object(Random& random) const;
  Request OnRegister(Random& random, const std::string& key);
  Request OnCounter(Random& random, const std::string& key);
  Request OnList(Random& random, const std::string& key);
  Request OnSet(Random& random, const std::string& key);
  Request OnBank(Random& random, const std::string& name);
  Request Unchecked(Random& random);
  Request HardToCopy(Random& random) const;

  const size_t objects_;
  const bool moves_;
  uint64_t last_value_ = 0;  // Every value is written once.
};

// A reply in the canonical text of a history: see linearizability::Operation.
std::string CanonicalReply(const Request& request, const std::string& resp);

}  // namespace sim
