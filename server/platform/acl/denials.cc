#include "server/platform/acl/denials.h"

#include <algorithm>
#include <cstdlib>

namespace server::acl {
namespace {

constexpr int64_t kAlikeMs = 60'000;
constexpr size_t kSearchedMax = 10;  // Redis searches no more entries for a match.

bool IsAlike(const Denial& a, const Denial& b) {
  return a.reason == b.reason && a.context == b.context && a.object == b.object &&
         a.user == b.user && std::abs(a.at_ms - b.at_ms) <= kAlikeMs;
}

}  // namespace

void Denials::Add(Denial denial, size_t kept_max) {
  constexpr size_t kNameBytesMax = 4096;
  for (std::string* name : {&denial.object, &denial.user}) {
    if (name->size() > kNameBytesMax) *name = name->substr(0, kNameBytesMax);
  }
  const auto end = all_.begin() + static_cast<ptrdiff_t>(std::min(all_.size(), kSearchedMax));
  const auto alike =
      std::find_if(all_.begin(), end, [&](const Denial& other) { return IsAlike(other, denial); });
  if (alike != end) {
    denial.count += alike->count;
    denial.id = alike->id;
    denial.first_at_ms = alike->first_at_ms;
    all_.erase(alike);
  } else {
    denial.id = next_id_++;
    denial.first_at_ms = denial.at_ms;
  }
  all_.push_front(std::move(denial));
  while (all_.size() > kept_max) all_.pop_back();
}

}  // namespace server::acl
