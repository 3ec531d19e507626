#include "server/commands/scan_options.h"

#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/platform/config/glob.h"

namespace server::commands {

bool ScanOptions::Matches(std::string_view name) const {
  return pattern == "*" || GlobMatch(pattern, name);
}

std::optional<ScanOptions> ParseScanOptions(Call& call, size_t first, Scanned scanned) {
  ScanOptions options;
  for (size_t i = first; i < call.args.size(); ++i) {
    const std::string_view name = call.args[i];
    const bool has_value = i + 1 < call.args.size();
    if (has_value && EqualsIgnoreCase(name, "count")) {
      const std::optional<int64_t> count = ParseInteger(call.args[++i]);
      if (!count || *count < 1) return call.reply.Fail(count ? kSyntaxError : kNotAnInteger);
      options.count = static_cast<size_t>(*count);
    } else if (has_value && EqualsIgnoreCase(name, "match")) {
      options.pattern = call.args[++i];
    } else if (has_value && scanned == Scanned::kKeys && EqualsIgnoreCase(name, "type")) {
      options.type = call.args[++i];
    } else if (EqualsIgnoreCase(name, "novalues")) {
      if (scanned != Scanned::kHash)
        return call.reply.Fail("ERR NOVALUES option can only be used in HSCAN");
      options.names_only = true;
    } else if (scanned == Scanned::kSortedSet && EqualsIgnoreCase(name, "noscores")) {
      options.names_only = true;
    } else {
      return call.reply.Fail(kSyntaxError);
    }
  }
  return options;
}

bool CountedBulks::Reserve(size_t bytes) {
  if (text_.size() + bytes > text_.capacity())
    memory_->Allows({.used = 2 * (text_.size() + bytes)});
  return memory_->Add(bytes);
}

void ReplyScan(Call& call, uint64_t cursor, CountedBulks& found) {
  if (!found.Check()) return;
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(cursor));
  found.SendTo(call.reply);
}

}  // namespace server::commands
