#include "server/transfer/redis/backlog.h"

#include <algorithm>
#include <cassert>
#include <string_view>
#include <utility>

#include "server/partition/execution/borrowed_arguments.h"
#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/receipts.h"
#include "server/transfer/redis/encode_command.h"
#include "server/transfer/redis/tags_message.h"

namespace server {
namespace {

// Encodes the effect again, because clients may end an argument with any two bytes.
void AppendEffect(std::span<std::string_view> args, const CommandNames& names, std::string& out) {
  if (const std::string_view name = names.NewNameOf(args[0]); !name.empty()) args[0] = name;
  resp::Writer writer(out, 2);
  writer.Array(args.size());
  for (const std::string_view arg : args) writer.Bulk(arg);
}

constexpr size_t kBacklogBlockBytes = 64 << 10;
constexpr size_t kBacklogPartsBytesMax = 8 << 20;

}  // namespace

EntryScope AppendEntryCommands(const raft::Entry& entry, const CommandNames& names,
                               std::string& out) {
  EntryScope scope = EntryScope::kKeys;
  if (entry.kind != raft::EntryKind::kCommands || !entry.payload) return scope;

  const size_t begin = out.size();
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

  EffectBatchReader reader(*entry.payload);
  resp::Parser::Command effect;
  std::string message;
  for (int database = 0; reader.Next(database, effect);) {
    const bool borrows = database == kMarkerDatabase && effect.args[0] == kBorrowMarker;
    if (!borrows && (database == kMarkerDatabase || IsReceipt(effect.args))) continue;
    const Command* row = FindCommand(effect.args[0]);
    const Flags flags = row != nullptr ? row->flags : 0;
    const bool flushes_some = (flags & kOwnEffect) != 0 && (flags & kAllKeys) != 0;
    if (borrows || flushes_some || (row != nullptr && row->verb() == Verb::kStoreStaged)) {
      out.resize(begin);  // Replicas must not see a part of the entry.
      return EntryScope::kStaged;
    }
    if (row != nullptr && row->verb() == Verb::kHideKey) {
      effect.args = {"DEL", effect.args[1]};
    } else if (row != nullptr && row->verb() == Verb::kNoteKey) {
      const auto note = storage::Note::Decode(effect.args[2]);
      if (!note || note->tags.empty()) continue;
      message = TagsMessage(effect.args[1], note->tags);
      effect.args = {"PING", message};
    } else if ((flags & kOwnEffect) != 0) {
      continue;
    }
    if ((flags & kAllKeys) != 0) scope = EntryScope::kDatabases;
    if ((flags & kNewerEffect) != 0) {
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

EntryScope Backlog::AddEntry(uint32_t partition, const raft::Entry& entry) {
  Block& block = OpenBlock();
  const EntryScope scope = AppendEntryCommands(entry, names_, block.bytes);
  if (block.bytes.size() == block.size) return scope;
  const bool continues = !block.parts.empty() && block.parts.back().partition == partition &&
                         block.parts.back().end == entry.index;
  if (!continues) AddPart({.partition = partition, .first = entry.index});
  block.parts.back().end = entry.index + 1;
  block.parts.back().payload_bytes += entry.payload_bytes();
  CountAppended();
  return scope;
}

void Backlog::AddText(std::string_view commands) {
  OpenBlock().bytes += commands;
  AddPart({.text = std::string(commands)});
  CountAppended();
}

Backlog::Block& Backlog::OpenBlock() {
  if (blocks_.empty()) blocks_.push_back({.offset = end_});
  return blocks_.back();
}

void Backlog::AddPart(Part part) {
  parts_bytes_ += sizeof part + part.text.size();
  blocks_.back().parts.push_back(std::move(part));
}

void Backlog::CountAppended() {
  Block& block = blocks_.back();
  cached_bytes_ += block.bytes.size() - std::exchange(block.size, block.bytes.size());
  end_ = block.end();
  if (block.size < kBacklogBlockBytes) return;
  block.bytes.shrink_to_fit();  // The buffer limits count only the size.
  blocks_.push_back({.offset = end_});
}

bool Backlog::Read(int64_t from, int64_t to, std::string& out) {
  assert(to <= end_);
  if (from < begin()) return false;
  const auto first = std::partition_point(blocks_.begin(), blocks_.end(),
                                          [from](const Block& each) { return each.end() <= from; });
  for (auto index = static_cast<size_t>(first - blocks_.begin()); from < to; ++index) {
    Block& block = blocks_[index];
    if (block.bytes.empty() && !Rebuild(block)) {
      while (begin() <= from) DropFirst();
      return false;
    }
    released_ = std::min(released_, index);
    out.append(block.bytes, static_cast<size_t>(from - block.offset),
               static_cast<size_t>(to - from));
    from = block.end();
  }
  return true;
}

bool Backlog::Rebuild(Block& block) {
  if (!MayAdd(block.size)) return false;
  std::string bytes;
  bytes.reserve(block.size);
  for (const Part& part : block.parts) {
    bytes += part.text;
    for (raft::Index next = part.first; next < part.end;) {
      const std::vector<raft::Entry> entries = logs_.Read(part.partition, next, part.payload_bytes);
      if (entries.empty()) return false;
      for (const raft::Entry& entry : entries) {
        if (next++ < part.end) AppendEntryCommands(entry, names_, bytes);
      }
    }
  }
  assert(bytes.size() == block.size);  // Committed entries never change.
  block.bytes = std::move(bytes);
  cached_bytes_ += block.size;
  return true;
}

void Backlog::ReleaseBelow(int64_t offset) {
  // The last block is still open.
  for (; released_ + 1 < blocks_.size() && blocks_[released_].end() <= offset; ++released_) {
    std::string released;
    released.swap(blocks_[released_].bytes);
    cached_bytes_ -= released.size();
  }
  while (released_ > 0 && parts_bytes_ > kBacklogPartsBytesMax) DropFirst();
}

void Backlog::ForgetReleased() {
  const auto is_gone = [this](const Part& part) {
    return part.text.empty() && !logs_.Has(part.partition, part.first);
  };
  while (released_ > 0 && std::ranges::any_of(blocks_.front().parts, is_gone)) DropFirst();
}

void Backlog::DropFirst() {
  assert(cached_bytes_ >= blocks_.front().bytes.size());
  cached_bytes_ -= blocks_.front().bytes.size();
  for (const Part& part : blocks_.front().parts) parts_bytes_ -= sizeof part + part.text.size();
  blocks_.pop_front();
  if (released_ > 0) --released_;
}

}  // namespace server
