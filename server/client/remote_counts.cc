#include "server/client/remote_counts.h"

#include <algorithm>
#include <utility>

#include "base/field_codec.h"

namespace server {
namespace {

enum class Record : uint8_t { kRow, kError, kSlow, kBlocked, kBusy, kAudit };

auto NumbersOfRow(auto& row) {
  return std::tie(row.ns, row.nested, row.nested_ns, row.failed, row.rejected);
}

auto FieldsOfAudit(auto& audit) {
  return std::tie(audit.client, audit.database, audit.args, audit.error, audit.moment);
}

std::string_view TakeCountsText(base::Reader& in) { return in.TakeBytes(in.Take<uint32_t>()); }

// A subcommand is named "object|encoding".
const Command* TakeCommand(base::Reader& in) {
  const std::string_view name = TakeCountsText(in);
  const size_t bar = name.find('|');
  const Command* command = FindCommand(name.substr(0, bar));
  if (command == nullptr || bar == std::string_view::npos) return command;
  return FindSubcommand(*command, name.substr(bar + 1));
}

void TakeRecord(base::Reader& in, RemoteCounts& counts) {
  switch (in.Take<Record>()) {
    case Record::kRow: {
      RemoteCounts::Row row{.command = TakeCommand(in)};
      base::TakeFields(in, NumbersOfRow(row));
      if (row.command != nullptr) counts.rows.push_back(row);
      return;
    }
    case Record::kError: {
      const std::string code(TakeCountsText(in));
      if (code.find_first_of(" \r") != std::string::npos) in.Fail();
      counts.errors[code] = in.Take<uint64_t>();
      return;
    }
    case Record::kSlow: {
      RemoteCounts::Slow slow{TakeCommand(in), in.Take<uint64_t>(), in.Take<uint64_t>(), {}};
      for (auto left = in.Take<uint8_t>(); left > 0; --left)
        slow.args.emplace_back(TakeCountsText(in));
      if (slow.command != nullptr) counts.slow.push_back(std::move(slow));
      return;
    }
    case Record::kBlocked:
      return counts.blocked.push_back({in.Take<uint64_t>(), in.TakeBool()});
    case Record::kBusy:
      return counts.busy.push_back({in.Take<uint64_t>(), in.Take<uint64_t>()});
    case Record::kAudit: {
      NestedAudit audit;
      audit.command = TakeCommand(in);
      base::TakeFields(in, FieldsOfAudit(audit));
      if (audit.command != nullptr && audit.command->handler != nullptr &&
          IsAudited(*audit.command) && ArityFits(*audit.command, audit.args.size()))
        counts.audits.push_back(std::move(audit));
      return;
    }
  }
  in.Fail();
}

}  // namespace

RemoteCounts::Row& RemoteCounts::Of(const Command& command) {
  const auto found = std::ranges::find(rows, &command, &Row::command);
  return found != rows.end() ? *found : rows.emplace_back(Row{.command = &command});
}

bool RemoteCounts::empty() const {
  return hits + misses == 0 && rows.empty() && errors.empty() && slow.empty() && blocked.empty() &&
         busy.empty() && audits.empty();
}

void RemoteCounts::Clear() {
  hits = misses = 0;
  rows.clear();
  errors.clear();
  slow.clear();
  blocked.clear();
  busy.clear();
  audits.clear();
}

// Little-endian. A text is its length u32 and its bytes.
//   hits u64 | misses u64 | record*
//   0 u8 | command text | ns u64 | nested u64 | nested_ns u64 | failed u64 | rejected u64
//   1 u8 | error code text | count u64
//   2 u8 | command text | client u64 | ns u64 | arguments u8 | each a text
//   3 u8 | blocked client u64 | has_timeout u8
//   4 u8 | client u64 | ns u64
//   5 u8 | command text | client u64 | database i32 | arguments u32 | each a text | error text |
//          moment u64
void Encode(const RemoteCounts& counts, std::string& out) {
  const auto put = [&out](const auto&... each) { (base::PutFields(each, out), ...); };
  put(counts.hits, counts.misses);
  for (const RemoteCounts::Row& row : counts.rows)
    put(Record::kRow, row.command->name, NumbersOfRow(row));
  for (const auto& [code, count] : counts.errors) put(Record::kError, code, count);
  for (const RemoteCounts::Slow& slow : counts.slow) {
    put(Record::kSlow, slow.command->name, slow.client, slow.ns,
        static_cast<uint8_t>(slow.args.size()));
    for (const std::string& arg : slow.args) put(arg);
  }
  for (const RemoteCounts::Blocked& blocked : counts.blocked)
    put(Record::kBlocked, blocked.client, blocked.has_timeout);
  for (const RemoteCounts::Busy& busy : counts.busy) put(Record::kBusy, busy.client, busy.ns);
  for (const NestedAudit& audit : counts.audits)
    put(Record::kAudit, audit.command->name, FieldsOfAudit(audit));
}

bool Decode(std::string_view bytes, RemoteCounts& counts) {
  base::Reader in(bytes);
  counts.Clear();
  counts.hits = in.Take<uint64_t>();
  counts.misses = in.Take<uint64_t>();
  while (in.ok() && !in.AtEnd()) TakeRecord(in, counts);
  return in.ok();
}

}  // namespace server
