#include "server/node/shard_services.h"

#include <memory>
#include <utility>

#include "server/commands/scripts.h"
#include "server/io/process_memory.h"
#include "server/logging/logging.h"
#include "server/node/node.h"

namespace server {

void ShardServices::ConfigGet(std::vector<std::string> patterns, int resp_version,
                              std::function<void(std::string)> answer) {
  node_.OnHome(
      shard_,
      [patterns = std::move(patterns), resp_version](Node& node) {
        return node.ConfigGet(patterns, resp_version);
      },
      std::move(answer));
}

void ShardServices::ConfigSet(std::vector<std::pair<std::string, std::string>> pairs,
                              std::function<void(std::string)> answer) {
  node_.OnHome(
      shard_,
      [pairs = std::move(pairs)](Node& node) {
        std::string reply = node.ConfigSet(pairs);
        if (node.standalone() != nullptr && !reply.starts_with('-'))
          node.standalone()->ShareSettings(pairs);
        return reply;
      },
      std::move(answer));
}

void ShardServices::ConfigRewrite(std::function<void(std::string)> answer) {
  node_.OnHome(
      shard_, [](Node& node) { return node.ConfigRewrite(); }, std::move(answer));
}

void ShardServices::ResetStats() {
  node_.OnHome(
      shard_,
      [](Node& node) {
        node.ResetStats();
        return std::string();
      },
      [](const std::string&) {});
}

void ShardServices::Info(std::vector<std::string> sections, const ClientRoute& client,
                         std::function<void(std::string)> answer) {
  node_.Info(shard_, std::move(sections), client, std::move(answer));
}

void ShardServices::Checkpoint(std::function<void(std::string)> answer) {
  node_.Checkpoint(shard_, std::move(answer));
}

bool ShardServices::checkpoint_running() const { return node_.checkpoint_running(); }

int64_t ShardServices::last_checkpoint_s() const { return node_.last_checkpoint_s(); }

void ShardServices::Shutdown(bool save, std::function<void(std::string)> done) {
  if (!save && commands::LongScriptOf(shard_.services())) {
    // A busy thread cannot take part in an orderly shutdown. Its script's changes are in no log
    // yet, and every acknowledged write is.
    logging::Warn("ends at once: a script is still running, and SHUTDOWN NOSAVE was asked for");
    logging::Flush();
    std::_Exit(0);
  }
  node_.RequestShutdown(shard_, save, std::move(done));
}

void ShardServices::Forget(std::string name, std::function<void(std::string error)> answer) {
  node_.OnHome(
      shard_, [name = std::move(name)](Node& node) { return node.Forget(name); },
      std::move(answer));
}

void ShardServices::Drain(std::string name, std::function<void(std::string error)> answer) {
  node_.Drain(shard_, name, std::move(answer));
}

void ShardServices::Undrain(std::string name, std::function<void(std::string error)> answer) {
  node_.OnHome(
      shard_, [name = std::move(name)](Node& node) { return node.Undrain(name); },
      std::move(answer));
}

void ShardServices::RebalanceStatus(std::function<void(std::string text)> answer) {
  node_.OnHome(
      shard_, [](Node& node) { return node.RebalanceText(); }, std::move(answer));
}

void ShardServices::ChangeDocuments(DocumentEdit edit,
                                    std::function<void(std::string error)> answer) {
  node_.ChangeDocuments(shard_, std::move(edit), std::move(answer));
}

void ShardServices::PeerHealth(std::function<void(std::vector<PeerStatus>)> answer) {
  auto peers = std::make_shared<std::vector<PeerStatus>>();
  node_.OnHome(
      shard_,
      [peers](Node& node) {
        *peers = node.PeerHealth();
        return std::string();
      },
      [peers, answer = std::move(answer)](const std::string&) { answer(std::move(*peers)); });
}

RegistryStatus ShardServices::registry_status() const { return node_.registry_status(); }

void ShardServices::Observe(std::function<void(size_t, Observations&)> work,
                            std::function<void()> done) {
  node_.OnEveryShard(
      shard_,
      [work = std::move(work)](Shard& shard) {
        work(static_cast<size_t>(shard.index()), shard.command_stats().observations());
        return std::string();
      },
      [done = std::move(done)](const std::string&) { done(); });
}

void ShardServices::Memory(std::function<void(const MemoryReport&)> answer) {
  node_.Memory(shard_, std::move(answer));
}

void ShardServices::PurgeMemory() { PurgeAllocator(); }

std::string ShardServices::DescribeAllocator() { return server::DescribeAllocator(); }

std::vector<LinkStatus> ShardServices::PeerLinks() const { return shard_.peers().Status(); }

}  // namespace server
