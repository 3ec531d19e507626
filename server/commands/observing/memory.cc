#include "server/commands/observing/memory.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "server/api/memory_report.h"
#include "server/api/services.h"
#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/platform/config/settings.h"
#include "storage/keyspace/tiering/compressor.h"

namespace server::commands {
namespace {

constexpr uint64_t kMegabyte = 1 << 20;

// Whether `whole` exceeds `part` both by `factor` and by a significant number of bytes.
bool Exceeds(uint64_t whole, uint64_t part, double factor) {
  return whole > part + 10 * kMegabyte &&
         static_cast<double>(whole) > factor * static_cast<double>(part);
}

// Thresholds are those of getMemoryDoctorReport in Redis's object.c.
std::string DiagnoseMemory(const MemoryReport& memory) {
  if (memory.allocated < 5 * kMegabyte) {
    return "Less than 5 MB are in use, which is too little for a diagnosis.\n";
  }
  struct Finding {
    bool found;
    std::string_view text;
  };
  const Finding findings[] = {
      {static_cast<double>(memory.peak_allocated) > 1.5 * static_cast<double>(memory.allocated),
       " * Peak memory: the peak was over 1.5 times the present use. The allocator may still hold "
       "those pages for new data. MEMORY PURGE returns them.\n\n"},
      {Exceeds(memory.resident, memory.allocated, 1.4),
       " * High total RSS: the process is over 1.4 times as large as its allocations, because of "
       "an earlier peak or fragmentation.\n\n"},
      {Exceeds(memory.active, memory.allocated, 1.1),
       " * High allocator fragmentation: pages in use exceed allocations by over a tenth. This is "
       "common after many deletions, and new values fill the gaps.\n\n"},
      {Exceeds(memory.mapped, memory.active, 1.1),
       " * High allocator RSS overhead: the allocator holds over a tenth more pages than it uses. "
       "MEMORY PURGE returns them.\n\n"},
      {memory.clients > 0 && memory.client_bytes / memory.clients > 200 * 1024,
       " * Big client buffers: clients take over 200 kB each on average. Look in CLIENT LIST for "
       "slow subscribers, large replies and long pipelines.\n\n"},
  };
  std::string found;
  for (const Finding& finding : findings) {
    if (finding.found) found += finding.text;
  }
  if (found.empty()) {
    return "The use of memory looks normal.\n";
  }
  return "Findings:\n\n" + found;
}

double Ratio(uint64_t whole, uint64_t part) {
  return part == 0 ? 0 : static_cast<double>(whole) / static_cast<double>(part);
}

int64_t Difference(uint64_t whole, uint64_t part) {
  return static_cast<int64_t>(whole) - static_cast<int64_t>(part);
}

// Uses Redis's field names and order, including fields that do not apply here.
std::string StatsReply(const MemoryReport& memory, int resp_version) {
  std::string out;
  resp::Writer reply(out, resp_version);
  size_t fields = 0;
  const auto add = [&](std::string_view name, uint64_t value) {
    ++fields;
    reply.Bulk(name);
    reply.Integer(static_cast<int64_t>(value));
  };
  const auto add_double = [&](std::string_view name, double value) {
    ++fields;
    reply.Bulk(name);
    reply.Double(value);
  };
  const auto compare = [&](const std::string& name, uint64_t whole, uint64_t part) {
    add_double(name + (name == "fragmentation" ? "" : ".ratio"), Ratio(whole, part));
    add(name + ".bytes", static_cast<uint64_t>(Difference(whole, part)));
  };
  const uint64_t overhead = memory.overhead_bytes();
  const uint64_t dataset = memory.allocated - std::min(overhead, memory.allocated);
  const uint64_t net = memory.allocated - std::min(memory.startup_allocated, memory.allocated);
  add("peak.allocated", memory.peak_allocated);
  add("total.allocated", memory.allocated);
  add("startup.allocated", memory.startup_allocated);
  add("replication.backlog", 0);
  add("clients.slaves", 0);
  add("clients.normal", memory.client_bytes);
  add("cluster.links", 0);
  add("aof.buffer", 0);
  add("lua.caches", 0);
  add("functions.caches", 0);
  for (const auto& [index, database] : memory.databases) {
    ++fields;
    reply.Bulk("db." + std::to_string(index));
    reply.Map(3);
    reply.Bulk("overhead.hashtable.main");
    reply.Integer(static_cast<int64_t>(database.main_bytes));
    reply.Bulk("overhead.hashtable.expires");
    reply.Integer(static_cast<int64_t>(database.expires_bytes));
    reply.Bulk("overhead.hashtable.slot-to-keys");
    reply.Integer(0);  // Keys are not kept by slot.
  }
  add("overhead.total", overhead);
  add("keys.count", memory.keys());
  add("keys.bytes-per-key", memory.keys() == 0 ? 0 : net / memory.keys());
  add("dataset.bytes", dataset);
  add_double("dataset.percentage", 100 * Ratio(dataset, net));
  add_double("peak.percentage", 100 * Ratio(memory.allocated, memory.peak_allocated));
  add("allocator.allocated", memory.allocated);
  add("allocator.active", memory.active);
  add("allocator.resident", memory.mapped);
  compare("allocator-fragmentation", memory.active, memory.allocated);
  compare("allocator-rss", memory.mapped, memory.active);
  compare("rss-overhead", memory.resident, memory.mapped);
  compare("fragmentation", memory.resident, memory.allocated);
  std::string whole;
  resp::Writer(whole, resp_version).Map(fields);
  return whole + out;
}

}  // namespace

// SAMPLES is ignored, because the exact size of every value is known.
void MemoryUsage(Call& call) {
  for (size_t i = 3; i < call.args.size(); i += 2) {
    if (!EqualsIgnoreCase(call.args[i], "samples") || i + 1 == call.args.size()) {
      return call.reply.Error(kSyntaxError);
    }
    const std::optional<int64_t> samples = ParseInteger(call.args[i + 1]);
    if (!samples) return call.reply.Error(kNotAnInteger);
    if (*samples < 0) return call.reply.Error(kSyntaxError);
  }
  const storage::Item* item = call.Find(call.args[2]);
  if (item == nullptr) return call.reply.Null();
  constexpr size_t kTableBytesPerKey = 12;  // One hash table entry at the usual load factor.
  // A load drops spare capacity, which would show whether the value has been compressed.
  const storage::Compressor* const compressor = call.keyspace().compressor();
  const bool hides_capacity = compressor != nullptr && !compressor->terms().realms &&
                              call.user() != nullptr && call.user()->IsTenant();
  const size_t bytes = hides_capacity ? storage::BytesByContents(*item) : item->loaded_bytes();
  call.reply.Integer(static_cast<int64_t>(bytes + kTableBytesPerKey));
}

// With `auto`, a tenant's dictionaries learn only from keys that it may read; see storage::Realms.
bool HidesSizes(const SessionCall& call) {
  const acl::User* const user = call.session.login.rights.get();
  return call.node.settings().compression == CompressionMode::kYes && user != nullptr &&
         user->IsTenant();
}

bool RefuseIfSizesAreHidden(SessionCall& call) {
  if (!HidesSizes(call)) return false;
  call.reply.Error(
      "NOPERM with compression yes, a user who may write keys gets this report only if it may "
      "read all keys");
  return true;
}

void MemoryStats(SessionCall& call) {
  if (RefuseIfSizesAreHidden(call)) return;
  call.node.reports.Memory(
      [answer = call.session.Defer(), version = call.reply.version()](const MemoryReport& memory) {
        answer(StatsReply(memory, version));
      });
}

void MemoryDoctor(SessionCall& call) {
  if (RefuseIfSizesAreHidden(call)) return;
  call.node.reports.Memory(
      [answer = call.session.Defer(), version = call.reply.version()](const MemoryReport& memory) {
        answer(VerbatimReply(DiagnoseMemory(memory), version));
      });
}

void MemoryPurge(SessionCall& call) {
  call.node.reports.PurgeMemory();
  call.reply.Ok();
}

void MemoryMallocStats(SessionCall& call) {
  if (RefuseIfSizesAreHidden(call)) return;
  call.reply.Verbatim(call.node.reports.DescribeAllocator(), "txt");
}

}  // namespace server::commands
