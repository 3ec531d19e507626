// Takes the place of the server's sources that CMakeLists.txt marks as REPLACEABLE. They read
// /proc, the allocator, DNS and the disk.
#include <algorithm>

#include "server/call/ticks.h"
#include "server/platform/io/container_account.h"
#include "server/platform/io/dns_resolver.h"
#include "server/platform/io/process_memory.h"
#include "server/platform/io/spare_memory.h"
#include "server/platform/io/thread_probe.h"
#include "storage/disk/data_directory.h"
#include "tests/simulation/machine/machine.h"
#include "tests/simulation/simulated_disk.h"

using sim::Machine;

namespace storage {

Disk& SystemDisk() { return Machine::current().disk(); }
std::string CurrentBootId() { return std::to_string(Machine::current().boots()); }

}  // namespace storage

namespace server {
namespace {

const sim::Thread& ThreadAt(pid_t index) {
  return sim::Process::current()->threads()[static_cast<size_t>(index)];
}

template <typename Record>
discovery::Answer<Record> AnswerWith(std::vector<Record> records) {
  if (Machine::current().world().dns.failing) return {.why = "the DNS server does not answer"};
  if (records.empty()) return {.outcome = discovery::Lookup::kNoSuchName, .why = "no such name"};
  return {.outcome = discovery::Lookup::kFound, .records = std::move(records), .ttl_s = 5};
}

}  // namespace

uint64_t ReadTicks() {
  if (sim::Process::current() == nullptr) return 0;
  return static_cast<uint64_t>(Machine::current().clock().monotonic()) * 1000;
}

AllocatorMemory ReadAllocatorMemory() {
  const uint64_t allocated = Machine::current().used_bytes();
  const uint64_t active = allocated + Machine::current().faults.fragmented_bytes;
  return {.allocated = allocated, .active = active, .resident = active};
}

uint64_t ResidentBytes() { return ReadAllocatorMemory().resident; }
uint64_t MachineMemoryBytes() { return Machine::current().hardware.memory_bytes; }
uint64_t ContainerMemoryBytes() { return Machine::current().hardware.container_bytes; }
ContainerAccount RecentContainerAccount() { return {}; }
uint64_t SpareBytesBelow(uint64_t limit, bool /*purges*/) {
  return limit - std::min(limit, ResidentBytes());
}
bool AreAddressesLimited() { return true; }  // See Heap.
std::string_view AllocatorName() { return "simulated"; }
std::string DescribeAllocator() { return "simulated"; }
void PurgeAllocator() {}
void DropThreadCache() {}
void MakeHugePages(const std::stop_token& /*stop*/) {}

SparseSlabs::SparseSlabs() : can_query_(true) {}
SparseSlabs::~SparseSlabs() = default;
bool SparseSlabs::Contain(const void* /*allocation*/) const {
  return can_query_ && Machine::current().world().random.Percent(50);
}

ThreadProbe::ThreadProbe() : thread_id_(0) {
  while (&ThreadAt(thread_id_) != sim::Thread::current()) ++thread_id_;
}
uint64_t ThreadProbe::ReadCpuNs() const {
  return static_cast<uint64_t>(ThreadAt(thread_id_).cpu_time()) * 1000;
}
bool ThreadProbe::IsRunnable() const { return ThreadAt(thread_id_).computing(); }

DnsResolver::DnsResolver(EventLoop& loop, Options options)
    : loop_(loop.raw()),
      options_(std::move(options)),
      timer_(MakeHandle<uv_timer_t>([this](uv_timer_t* raw) { return uv_timer_init(loop_, raw); },
                                    this)) {}

DnsResolver::~DnsResolver() = default;

template <typename Answer>
bool DnsResolver::Join(Questions<Answer>& questions, const std::string& name,
                       std::function<void(const Answer&)> done) {
  sim::World& world = Machine::current().world();
  const uint64_t delay_ms = world.random.Below(world.dns.failing ? options_.total_timeout_ms : 5);
  const auto on_due = [](uv_timer_t* raw) { static_cast<DnsResolver*>(raw->data)->OnTimer(); };
  if (in_flight() == 0) uv_timer_start(timer_.get(), on_due, delay_ms, 0);
  questions[name].waiters.push_back({.deadline_ms = 0, .done = std::move(done)});
  return true;
}

void DnsResolver::AskSrv(const std::string& name,
                         std::function<void(const discovery::SrvAnswer&)> done) {
  Join(srv_, name, std::move(done));
}

void DnsResolver::AskAddresses(const std::string& name,
                               std::function<void(const discovery::AddressAnswer&)> done) {
  Join(addresses_, name, std::move(done));
}

void DnsResolver::OnTimer() {
  const auto& hosts = Machine::current().world().dns.hosts;
  const auto services = std::exchange(srv_, {});
  for (const auto& [name, question] : std::exchange(addresses_, {})) {
    std::vector<std::string> found;
    for (const auto& [host, address] : hosts) {
      if (host == name || host + "." == name || host.ends_with("." + name))
        found.push_back(address.host());
    }
    for (const auto& waiter : question.waiters) waiter.done(AnswerWith(found));
  }
  for (const auto& [name, question] : services) {
    std::vector<discovery::SrvRecord> found;
    for (const auto& [host, address] : hosts) {
      if (name.ends_with(host.substr(host.find('.') + 1))) found.push_back({host, address.port});
    }
    for (const auto& waiter : question.waiters) waiter.done(AnswerWith(found));
  }
}

}  // namespace server
