// Function libraries as data: the source given to FUNCTION LOAD, and the functions that it
// registers. Libraries are immutable, and a change creates a new set.
#pragma once

#include <atomic>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/memory_budget.h"

namespace server::scripting {

struct Function {
  std::string name;
  std::optional<std::string> description;
  uint32_t flags = 0;  // ScriptFlag
};

struct FunctionLibrary {
  std::string name;
  std::string code;
  std::vector<Function> functions;  // Sorted by name.
};
using FunctionLibraryPtr = std::shared_ptr<const FunctionLibrary>;

struct FunctionSet {
  std::map<std::string, FunctionLibraryPtr, std::less<>> libraries;

  size_t function_count() const;
  // Adds all libraries or none. Returns an error if a function name is taken, or if a library name
  // is taken and `replace` is false.
  std::string Add(const std::vector<FunctionLibraryPtr>& added, bool replace);
  // Whether there is such a library with the same code.
  bool Has(const FunctionLibrary& library) const;
};
using FunctionSetPtr = std::shared_ptr<const FunctionSet>;

// The first line of a library's code: "#!lua name=mylib".
struct LibraryHeader {
  std::string name;
  size_t size = 0;  // Excludes the line break.
};
std::expected<LibraryHeader, std::string> ReadLibraryHeader(std::string_view code);

// Validates the name of a library or function.
bool IsFunctionName(std::string_view name);
inline constexpr std::string_view kBadFunctionName =
    "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least "
    "one character long";

// The payload of FUNCTION DUMP and RESTORE: library sources in the RDB format of Redis 7.0.
//
//   for each library: 245 u8 | string (storage/rdb/format.h)
//   then the footer of storage/rdb/payload.h
std::string EncodeFunctions(const FunctionSet& functions);
// Returns the sources, or an error reply's text. `payload` is untrusted.
std::expected<std::vector<std::string>, std::string> DecodeFunctions(std::string_view payload,
                                                                     base::BudgetRef budget);

// This node's current functions, shared by all its threads.
class FunctionStore {
 public:
  FunctionSetPtr Get() const {
    const std::lock_guard lock(mutex_);
    return functions_;
  }
  void Set(FunctionSetPtr functions) {
    const std::lock_guard lock(mutex_);
    for (const auto& [name, library] : functions_->libraries) {
      if (!functions->libraries.contains(name)) deleted_.insert(name);
    }
    for (const auto& [name, library] : functions->libraries) deleted_.erase(name);
    if (deleted_.size() > kDeletedMax) deleted_.clear();
    functions_ = std::move(functions);
    generation_.fetch_add(1, std::memory_order_release);
  }
  // Cluster clients send FUNCTION DELETE to every node, but the first node deletes the library
  // everywhere. Each other node remembers the deletion, so that it can confirm it once.
  bool WasDeleted(const std::string& name) const {
    const std::lock_guard lock(mutex_);
    return deleted_.contains(name);
  }
  void ForgetDeleted(const std::string& name) const {
    const std::lock_guard lock(mutex_);
    deleted_.erase(name);
  }
  // Increases with each Set, so that readers can skip Get while it is unchanged.
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }

 private:
  static constexpr size_t kDeletedMax = 1000;

  mutable std::mutex mutex_;
  mutable std::set<std::string> deleted_;  // Deletions not yet confirmed to a client here.
  FunctionSetPtr functions_ = std::make_shared<const FunctionSet>();
  std::atomic<uint64_t> generation_ = 0;
};

}  // namespace server::scripting
