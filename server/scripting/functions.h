// Runs library functions (FCALL) for one thread. Each thread loads all libraries itself, so their
// variables are not shared between threads.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <unordered_map>

#include "server/scripting/function_set.h"
#include "server/scripting/interpreter.h"

namespace server {
class Call;
}

namespace server::scripting {

class Functions {
 public:
  // `host` may be null.
  Functions(const FunctionStore& store, Host* host);

  void Call(server::Call& call, bool may_write);

  // Returns the library that the code registers, or an error reply's text. See Interpreter::Load.
  std::expected<FunctionLibraryPtr, std::string> Read(std::string_view code,
                                                      std::chrono::milliseconds limit,
                                                      base::BudgetRef budget);

  void OnSuspended() { interpreter_.OnSuspended(); }
  const FunctionStore& store() const { return store_; }
  size_t memory_bytes() const { return interpreter_.memory_bytes(); }

 private:
  struct Loaded {
    FunctionLibraryPtr library;
    std::string name;
    uint32_t flags = 0;
    int function = 0;  // In the interpreter.
  };

  void FollowStore();
  void Forget(const FunctionLibraryPtr& library);
  void Load(const FunctionLibraryPtr& library);

  const FunctionStore& store_;
  Interpreter interpreter_;
  uint64_t generation_ = 0;
  FunctionSetPtr loaded_ = std::make_shared<const FunctionSet>();
  std::unordered_map<std::string, Loaded> functions_;  // By name, in lower case.
};

}  // namespace server::scripting
