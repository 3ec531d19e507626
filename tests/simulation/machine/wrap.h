// Replaces a library's function for simulated processes. Other callers get the real one.
//
//   WRAP(getpid, pid_t, (), ()) { return 1; }
//
// The build collects the symbols of these definitions, and passes each to the linker's --wrap.
#pragma once

#include "tests/simulation/machine/process.h"

// NOLINTBEGIN(bugprone-macro-parentheses)
#define WRAP(symbol, Result, parameters, arguments)                                        \
  Result Real##symbol parameters __asm__("__real_" #symbol);                               \
  Result Wrap##symbol parameters __asm__("__wrap_" #symbol);                               \
  static Result Simulated##symbol parameters;                                              \
  Result Wrap##symbol parameters {                                                         \
    return sim::Process::current() ? Simulated##symbol arguments : Real##symbol arguments; \
  }                                                                                        \
  static Result Simulated##symbol parameters

// The same for all callers.
#define ALWAYS_WRAP(symbol, Result, parameters)              \
  Result Real##symbol parameters __asm__("__real_" #symbol); \
  Result Wrap##symbol parameters __asm__("__wrap_" #symbol); \
  Result Wrap##symbol parameters
// NOLINTEND(bugprone-macro-parentheses)
