#include "server/scripting/functions.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/ascii.h"
#include "server/call/call.h"
#include "server/scripting/start.h"

namespace server::scripting {

Functions::Functions(const FunctionStore& store, Host* host)
    : store_(store), interpreter_(Kind::kFunction, host) {}

void Functions::Call(server::Call& call, bool may_write) {
  FollowStore();
  const auto found = functions_.find(base::ToLower(call.args[1]));
  if (found == functions_.end()) return call.reply.Error("ERR Function not found");
  const std::optional<size_t> keys = ReadKeyCount(call, "ERR Bad number of keys provided");
  if (!keys) return;
  const Loaded& loaded = found->second;
  Start(call,
        {.name = loaded.name,
         .flags = loaded.flags,
         .function = loaded.function,
         .keys = *keys,
         .may_write = may_write},
        interpreter_);
}

std::expected<FunctionLibraryPtr, std::string> Functions::Read(std::string_view code,
                                                               std::chrono::milliseconds limit,
                                                               base::BudgetRef budget) {
  const std::expected<LibraryHeader, std::string> header = ReadLibraryHeader(code);
  if (!header) return std::unexpected(header.error());
  auto registered = interpreter_.Load(code.substr(header->size), limit, budget);
  if (!registered) return std::unexpected(std::move(registered.error()));
  auto library = std::make_shared<FunctionLibrary>();
  library->name = header->name;
  library->code = code;
  for (Interpreter::Registered& one : *registered) {
    interpreter_.Release(one.callback);
    library->functions.push_back(std::move(one.function));
  }
  if (library->functions.empty()) {
    return std::unexpected(std::string("ERR No functions registered"));
  }
  std::ranges::sort(library->functions, {}, &Function::name);
  return library;
}

void Functions::FollowStore() {
  const uint64_t generation = store_.generation();
  if (generation == generation_) return;
  generation_ = generation;
  const FunctionSetPtr wanted = store_.Get();
  const auto has = [](const FunctionSet& set, const FunctionLibraryPtr& library) {
    const auto found = set.libraries.find(library->name);
    return found != set.libraries.end() && found->second == library;
  };
  for (const auto& [name, library] : loaded_->libraries) {
    if (!has(*wanted, library)) Forget(library);
  }
  for (const auto& [name, library] : wanted->libraries) {
    if (!has(*loaded_, library)) Load(library);
  }
  loaded_ = wanted;
}

void Functions::Forget(const FunctionLibraryPtr& library) {
  std::erase_if(functions_, [&](const auto& entry) {
    if (entry.second.library != library) return false;
    interpreter_.Release(entry.second.function);
    return true;
  });
}

void Functions::Load(const FunctionLibraryPtr& library) {
  const std::expected<LibraryHeader, std::string> header = ReadLibraryHeader(library->code);
  if (!header) return;
  // The library has loaded before. Allow more time, because this thread may be busier.
  auto registered = interpreter_.Load(std::string_view(library->code).substr(header->size),
                                      kStoredLoadingMax, base::kUnlimitedMemory);
  if (!registered) return;
  for (Interpreter::Registered& one : *registered) {
    std::string name = base::ToLower(one.function.name);
    functions_.insert_or_assign(std::move(name), Loaded{library, std::move(one.function.name),
                                                        one.function.flags, one.callback});
  }
}

}  // namespace server::scripting
