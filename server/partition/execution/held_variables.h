// What functions have changed in their libraries' variables, in a run that may be discarded.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "server/call/command_runner.h"

namespace server {

class HeldVariables {
 public:
  HeldVariables() = default;
  ~HeldVariables() { Undo(); }
  HeldVariables(const HeldVariables&) = delete;
  HeldVariables& operator=(const HeldVariables&) = delete;

  void Add(std::unique_ptr<VariableChange> change) { changes_.push_back(std::move(change)); }
  void Keep() { changes_.clear(); }
  void Undo() {
    for (; !changes_.empty(); changes_.pop_back()) changes_.back()->Undo();
  }

 private:
  std::vector<std::unique_ptr<VariableChange>> changes_;
};

}  // namespace server
