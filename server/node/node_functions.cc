// Libraries of functions: of the documents that hold their code, what all threads run.
#include <memory>
#include <utility>

#include "server/commands/functions.h"
#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/scripting/engine.h"

namespace server {

void Node::OnFunctions(const DocumentsPtr& all) {
  const scripting::FunctionSetPtr known = shards_.shared().scripts.functions.Get();
  auto functions = std::make_shared<scripting::FunctionSet>();
  for (auto next = all->all.lower_bound(commands::kFunctionDocuments);
       next != all->all.end() && next->first.starts_with(commands::kFunctionDocuments); ++next) {
    const std::string name = next->first.substr(commands::kFunctionDocuments.size());
    const std::string& code = next->second.bytes;
    const auto same = known->libraries.find(name);
    if (same != known->libraries.end() && same->second->code == code) {
      functions->libraries.emplace(name, same->second);
      continue;
    }
    auto library =
        shards_[0].scripts().engine().functions().Read(code, scripting::kStoredLoadingMax);
    if (library) {
      functions->libraries.emplace(name, std::move(*library));
    } else {
      logging::Error("the functions of library {} cannot be used here: {}", name, library.error());
    }
  }
  shards_.shared().scripts.functions.Set(std::move(functions));
}

}  // namespace server
