#include "server/node/shard_services.h"

#include <cstdlib>
#include <utility>
#include <variant>

#include "server/call/replies.h"
#include "server/commands/scripts.h"
#include "server/info/shard_info.h"
#include "server/platform/io/process_memory.h"
#include "server/platform/logging/logging.h"
#include "server/shard/gather_reports.h"
#include "server/shard/memory/limit_room.h"
#include "server/shard/peers/node_relay.h"
#include "server/shard/shard.h"

namespace server {

void ShardUsers::Change(Edit edit, Answer answer) {
  home_.Run([this, edit = std::move(edit), reply = home_.ReplyTo(std::move(answer))] {
    users_.Change(edit, reply);
  });
}

void ShardUsers::Load(Answer answer) {
  home_.Run([this, reply = home_.ReplyTo(std::move(answer))] { users_.Load(reply); });
}

void ShardUsers::Save(Answer answer) {
  home_.Run([this, reply = home_.ReplyTo(std::move(answer))] { users_.Save(reply); });
}

void ShardUsers::Note(acl::Denial denial) {
  home_.Run([this, denial = std::move(denial)] { users_.AddDenial(denial); });
}

void ShardUsers::Denials(std::function<void(const std::deque<acl::Denial>& all)> answer) {
  home_.Call([this] { return users_.denials().all(); }, std::move(answer));
}

void ShardUsers::ForgetDenials() {
  home_.Run([this] { users_.denials().Clear(); });
}

void ShardServices::ConfigGet(std::vector<std::string> patterns, int resp_version, Answer answer) {
  const auto get = [=, this] {
    return node_.config.Get(patterns, resp_version, node_.rebalancing.SettingsInForce());
  };
  home_.Call(get, std::move(answer));
}

void ShardServices::ConfigSet(Pairs pairs, bool whole_cluster, Answer answer) {
  home_.Run([=, this, pairs = std::move(pairs), reply = home_.ReplyTo(std::move(answer))] {
    const auto set = [=, this](const std::string& error) {
      if (!error.empty()) return reply(commands::ErrorReply(error));
      node_.definitions.shared_settings().Set(pairs, whole_cluster,
                                              commands::AnswerOkOrError(reply));
    };
    if (node_.log_start.IsAskedBy(pairs)) return node_.log_start.Run(set);
    set("");
  });
}

void ShardServices::ConfigRewrite(Answer answer) {
  home_.Run([this, reply = home_.ReplyTo(std::move(answer))] {
    const auto written = node_.config.Rewrite();
    if (!written) return reply(commands::ErrorReply(written.error()));
    node_.definitions.RecordFile(commands::AnswerOkOrError(reply));
  });
}

void ShardServices::ChangeDefinitions(DefinitionEdit edit, Done answer) {
  home_.Run([this, edit = std::move(edit), reply = home_.ReplyTo(std::move(answer))] {
    node_.definitions.Change(edit, reply);
  });
}

void ShardServices::Info(InfoQuery query, Answer answer) {
  GatherInfo(node_.shards[shard_], node_.status, node_.sampler, std::move(query),
             std::move(answer));
}

void ShardServices::Memory(std::function<void(const MemoryReport&)> answer) {
  GatherMemory(node_.shards[shard_], node_.sampler, std::move(answer));
}

void ShardServices::Observe(std::function<void(size_t, Observations&)> work,
                            std::function<void()> done) {
  const auto visit = [work = std::move(work)](Shard& shard) {
    work(shard.index(), shard.command_stats().observations());
    return std::monostate();
  };
  GatherReports<std::monostate>(node_.shards[shard_], visit,
                                [done = std::move(done)](const auto&) { done(); });
}

void ShardServices::ResetStats() {
  home_.Run([this] {
    node_.shards.OnAll([](Shard& shard) { shard.ResetStats(); });
    const auto settle = [](Shard& shard) {
      shard.clients().ForEach([](ClientSession& session) { session.SettleUsage(); });
      return std::monostate();
    };
    node_.shards.Gather<std::monostate>(
        0, settle, [this](const auto&) { node_.shards.shared().counters.usages.Reset(); });
    node_.shards.shared().lazy_free.ResetStats();
    for (std::atomic<uint64_t>& count : node_.shards.shared().counters.denials) count = 0;
    node_.shards.shared().scripts.library.ResetStats();
    node_.sampler.Reset();
    node_.saves.ResetStats();
    node_.replication->server().ResetStats();
  });
}

void ShardServices::PurgeMemory() { PurgeAllocator(); }

std::string ShardServices::DescribeAllocator() { return server::DescribeAllocator(); }

void ShardServices::Checkpoint(bool with_file, Done answer) {
  node_.saves.Start(shard_, with_file ? Saves::Cause::kCommand : Saves::Cause::kRewrite, answer);
}

bool ShardServices::checkpoint_running() const { return node_.saves.status().running; }

void ShardServices::CancelSave() {
  node_.shards.On(0, [this](Shard&) { node_.saves.Cancel(); });  // Behind the start of the save.
}

void ShardServices::ConfirmSync(raft::NodeId node, uint32_t partition, raft::Index index,
                                std::function<void()> done) {
  node_.shards[shard_].sync_requests().Ask(node, partition, index, std::move(done));
}

int64_t ShardServices::last_checkpoint_s() const { return node_.saves.status().last_s; }

void ShardServices::Shutdown(FinalSave save, Done done) {
  if (save != FinalSave::kAlways && commands::LongScriptOf(node_.shards[shard_].services())) {
    // A busy thread cannot take part in an orderly shutdown. Its script's changes are in no log
    // yet, and every acknowledged write is.
    logging::Warn("ends at once: a script is still running, and SHUTDOWN NOSAVE was asked for");
    logging::Flush();
    std::_Exit(0);
  }
  home_.Run([this, save, reply = home_.ReplyTo(std::move(done))] {
    node_.shutdown.Request(save, reply);
  });
}

void ShardServices::Forget(std::string name, Done answer) {
  home_.Call([this, name] { return node_.membership.cluster()->Forget(name).value_or(""); },
             std::move(answer));
}

void ShardServices::GiveUp(std::vector<std::string> names, std::function<void(GivenUp)> answer) {
  home_.Run([this, names, reply = home_.ReplyTo(std::move(answer))] {
    node_.rebalancing.GiveUp(names, reply);
  });
}

void ShardServices::Drain(std::string name, Until until, Done answer) {
  home_.Run([this, name, until, reply = home_.ReplyTo(std::move(answer))] {
    node_.rebalancing.Drain(name, until, reply);
  });
}

void ShardServices::Admit(Applicant applicant, Done answer) {
  home_.Call([this, applicant] { return node_.membership.Admit(applicant); }, std::move(answer));
}

void ShardServices::Maintain(uint64_t seconds, Done answer) {
  home_.Run([this, seconds, reply = home_.ReplyTo(std::move(answer))] {
    node_.rebalancing.Maintain(seconds, reply);
  });
}

void ShardServices::Undrain(std::string name, Done answer) {
  home_.Call([this, name] { return node_.membership.cluster()->Undrain(name).value_or(""); },
             std::move(answer));
}

void ShardServices::Resize(const ResizeRequest& request, Done answer) {
  home_.Run([this, request, reply = home_.ReplyTo(std::move(answer))] {
    node_.rebalancing.Resize(request, reply);
  });
}

RegistryStatus ShardServices::registry_status() const {
  RegistryStatus status = node_.membership.registry_status();
  status.slot_moves = node_.rebalancing.slot_moves();
  return status;
}

std::vector<LinkStatus> ShardServices::PeerLinks() const {
  return node_.shards[shard_].peers().Status();
}

void ShardServices::PeerHealth(std::function<void(std::vector<PeerStatus>)> answer) {
  home_.Call([this] { return node_.membership.PeerHealth(); }, std::move(answer));
}

void ShardServices::RebalanceStatus(Answer answer) {
  home_.Call([this] { return node_.rebalancing.StatusText(); }, std::move(answer));
}

void ShardServices::AnswerOverview(const overview::Question& question, Answer answer) {
  home_.Run([this, question, reply = home_.ReplyTo(std::move(answer))] {
    node_.overview.Answer(question, reply);
  });
}

void ShardServices::DescribeCluster(std::function<void(overview::ClusterFacts)> answer) {
  home_.Call([this] { return node_.overview.DescribeCluster(); }, std::move(answer));
}

overview::MemoryLimit ShardServices::DescribeLimit() const {
  return MemoryLimitOf(node_.shards[shard_].loop());
}

overview::Gauges ShardServices::OverviewGauges() const { return node_.overview.ReadGauges(); }

}  // namespace server
