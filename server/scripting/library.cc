#include "server/scripting/library.h"

#include <utility>

#include "base/ascii.h"

namespace server::scripting {

void Library::Add(std::string_view digest, Source source) {
  const std::lock_guard lock(mutex_);
  sources_.try_emplace(std::string(digest), std::move(source));
}

Library::Source Library::Find(std::string_view digest) const {
  const std::lock_guard lock(mutex_);
  const auto found = sources_.find(base::ToLower(digest));
  return found != sources_.end() ? found->second : nullptr;
}

size_t Library::source_bytes() const {
  const std::lock_guard lock(mutex_);
  size_t bytes = 0;
  for (const auto& [digest, source] : sources_) bytes += digest.size() + source->size();
  return bytes;
}

void Library::Forget() {
  const std::lock_guard lock(mutex_);
  sources_.clear();
  generation_.fetch_add(1, std::memory_order_release);
}

}  // namespace server::scripting
