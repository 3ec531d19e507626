#include "server/interop/entry_commands.h"

#include <cassert>
#include <string_view>
#include <utility>

#include "server/interop/encode_command.h"
#include "server/partition/batch.h"
#include "server/partition/receipts.h"

namespace server {
namespace {

// Encodes the effect again, because clients may end an argument with any two bytes.
void AppendEffect(std::span<std::string_view> args, const CommandNames& names, std::string& out) {
  if (const std::string_view name = names.NewNameOf(args[0]); !name.empty()) args[0] = name;
  resp::Writer writer(out, 2);
  writer.Array(args.size());
  for (const std::string_view arg : args) writer.Bulk(arg);
}

}  // namespace

EntryScope AppendEntryCommands(const raft::Entry& entry, const CommandNames& names,
                               std::string& out) {
  EntryScope scope = EntryScope::kKeys;
  if (entry.kind != raft::EntryKind::kCommands || !entry.payload) return scope;

  int selected = 0;
  const auto select = [&](int index) {
    if (std::exchange(selected, index) != index)
      out += EncodeCommand({"SELECT", std::to_string(index)});
  };
  size_t group_at = 0;
  size_t grouped = 0;
  const auto end_group = [&] {
    if (std::exchange(grouped, 0) > 1) out += "*1\r\n$4\r\nEXEC\r\n";
  };

  BatchReader reader(*entry.payload);
  resp::Parser::Command effect;
  for (int database = 0; reader.Next(database, effect);) {
    if (database == kMarkerDatabase || IsReceipt(effect.args)) continue;
    const Command* row = FindCommand(effect.args[0]);
    const Flags flags = row != nullptr ? row->flags : 0;
    if ((flags & kAllKeys) != 0) scope = EntryScope::kDatabases;
    if ((flags & kFieldDeadlines) != 0) {
      end_group();
    } else if (++grouped == 1) {
      group_at = out.size();
    } else if (grouped == 2) {
      out.insert(group_at, "*1\r\n$5\r\nMULTI\r\n");
    }
    select(database);
    AppendEffect(effect.args, names, out);
  }
  assert(reader.valid() && "an effect in the log does not parse");
  end_group();
  select(0);
  return scope;
}

}  // namespace server
