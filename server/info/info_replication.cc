// INFO replication. The fields and their order are those of Redis 8.0.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>

#include "server/commands/roles/roles.h"
#include "server/info/info_parts.h"
#include "server/shard/shard.h"

namespace server {
namespace {

void AddMasterLink(const MasterLinkStatus& link, const Settings& settings, InfoSection& section) {
  const bool up = link.state == MasterLinkStatus::State::kConnected;
  const bool syncs = link.state == MasterLinkStatus::State::kSync;
  section.Add("master_host", link.master.host);
  section.Add("master_port", link.master.port);
  section.Add("master_link_status", up ? "up" : "down");
  section.Add("master_last_io_seconds_ago", up ? link.silent_s : -1);
  section.Add("master_sync_in_progress", syncs ? 1 : 0);
  section.Add("slave_read_repl_offset", link.offset);
  section.Add("slave_repl_offset", link.offset);
  // The master holds the changes during a full synchronisation.
  section.Add("replica_full_sync_buffer_size", 0);
  section.Add("replica_full_sync_buffer_peak", 0);
  if (syncs) {
    const double share = link.transfer_bytes <= 0 ? 0
                                                  : static_cast<double>(link.received_bytes) /
                                                        static_cast<double>(link.transfer_bytes);
    section.Add("master_sync_total_bytes", link.transfer_bytes);
    section.Add("master_sync_read_bytes", link.received_bytes);
    section.Add("master_sync_left_bytes", link.transfer_bytes - link.received_bytes);
    section.Add("master_sync_perc", fmt::format("{:.2f}", 100 * share));
    section.Add("master_sync_last_io_seconds_ago", link.silent_s);
  }
  if (!up) section.Add("master_link_down_since_seconds", link.down_s);
  section.Add("slave_priority", settings.replica_priority);
  section.Add("slave_read_only", settings.replica_read_only ? 1 : 0);
  section.Add("replica_announced", settings.replica_announced ? 1 : 0);
}

void AddReplicaLines(std::string_view prefix, const ReplicationStatus& status,
                     InfoSection& section) {
  for (size_t i = 0; i < status.replicas.size(); ++i) {
    const ReplicationStatus::Replica& replica = status.replicas[i];
    section.Add(fmt::format("{}{}", prefix, i),
                fmt::format("ip={},port={},state={},offset={},lag={}", replica.host, replica.port,
                            replica.state, replica.offset, replica.lag_s));
  }
}

void AddRedisRole(const InfoParts& parts, InfoSection& section) {
  const ReplicationStatus& status = parts.home.replication;
  const Settings& settings = parts.caller.settings();
  section.Add("role", status.link ? "slave" : "master");
  if (status.link) AddMasterLink(*status.link, settings, section);
  section.Add("connected_slaves", status.replicas.size());
  if (settings.min_replicas_to_write != 0 && !settings.cluster_enabled)
    section.Add("min_slaves_good_slaves", status.good_replicas);
  AddReplicaLines("slave", status, section);
}

void AddStandby(const ShardState& state, InfoSection& section) {
  const StandbyState standby = state.counters.standby_state;
  if (!IsStandby(standby)) return;
  const auto until_ms = static_cast<int64_t>(state.counters.standby_until / 1000);
  section.Add("standby_state", WordOf(standby));
  section.Add("standby_lag_ms",
              until_ms == 0 ? -1 : std::max<int64_t>(state.time.wall_ms - until_ms, 0));
}

}  // namespace

std::string ReplicationSection(const InfoParts& parts) {
  const ReplicationStatus& status = parts.home.replication;
  const bool shows_raft = parts.sees_one_redis();
  InfoSection section("Replication");
  if (shows_raft) {
    for (const auto& [name, value] :
         commands::RoleFields(commands::PresentedSetFor(parts.caller.services(), parts.client))) {
      section.Add(name, value);
    }
    // `role` is always master on the master ports.
    const bool is_master =
        commands::ReplicaSetFor(parts.caller.services(), parts.client).is_master();
    section.Add("true_role", is_master ? "master" : "slave");
    AddReplicaLines("psync_replica", status, section);
  } else {
    AddRedisRole(parts, section);
  }

  const std::string_view id = status.link ? status.link->id : status.id;
  const bool promoted = !status.previous_id.empty();
  const bool streams = !status.id.empty();
  if (!parts.caller.settings().master_service.empty())
    section.Add("master_service_status", parts.node.master_service_failing ? "err" : "ok");
  AddStandby(parts.caller.services().state, section);
  section.Add("master_failover_state", "no-failover");
  if (!shows_raft) section.Add("master_replid", id.empty() ? parts.node.id : id);
  section.Add("master_replid2", promoted ? status.previous_id : std::string(40, '0'));
  if (!shows_raft)
    section.Add("master_repl_offset", status.link ? status.link->offset : status.offset);
  section.Add("second_repl_offset", promoted ? status.previous_offset + 1 : -1);
  section.Add("repl_backlog_active", streams ? 1 : 0);
  section.Add("repl_backlog_size", parts.caller.settings().repl_backlog_size);
  section.Add("repl_backlog_first_byte_offset", streams ? status.backlog_offset + 1 : 0);
  section.Add("repl_backlog_histlen", status.offset - status.backlog_offset);
  if (streams) {
    section.Add("psync_replid", status.id);
    section.Add("psync_offset", status.offset);
  }
  section.Add("partitions_hosted", parts.Sum(&ShardInfo::hosted));
  section.Add("partitions_leading", parts.Sum(&ShardInfo::leading));
  return section.text();
}

}  // namespace server
