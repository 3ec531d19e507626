// Redis's replication protocol, as commands and INFO see it. services.h has the common rules.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/call/client_address.h"
#include "server/platform/config/master_address.h"

namespace server {

// What a client has declared with REPLCONF.
struct ReplicaOptions {
  std::string host = {};
  int64_t port = 0;
  bool psync2 = false;    // It can adopt a new replication id.
  bool rdb_only = false;  // It wants no stream after the RDB file.
  bool valkey_9 = false;  // It reads hash field deadlines only in Valkey's format.
  bool wants_keys = true;
  bool wants_functions = true;
  bool takes_incomplete = false;  // It checks the file for kRdbAuxMissing.
  bool wants_base = false;        // It continues the file with CHANGES; see base_mark.h.
};

struct SyncRequest {
  ClientAddress client;
  ReplicaOptions options;
  bool psync = false;      // SYNC gets no position, and sends no acknowledgements.
  std::string id = {};     // "?" asks for a full synchronisation.
  int64_t offset = -1;     // The number of bytes that the replica has.
  bool is_backup = false;  // It wants a file of the whole cluster, and no stream.
};

struct MasterLinkStatus {
  enum class State { kConnect, kConnecting, kHandshake, kSync, kConnected };  // As in ROLE.

  MasterAddress master;
  State state = State::kConnect;
  std::string id = {};  // Empty before the first synchronisation.
  int64_t offset = 0;
  int64_t silent_s = 0;
  int64_t down_s = -1;          // -1 if the link has never been up.
  int64_t transfer_bytes = -1;  // -1 if the master has not announced the size.
  int64_t received_bytes = 0;
};

// The running or last load of Redis's data.
struct LoadStatus {
  bool running = false;
  int64_t began_s = 0;  // Unix time; 0 if there was none.
  uint64_t bytes = 0;
  uint64_t total_bytes = 0;
  uint64_t keys = 0;
  uint64_t expired_keys = 0;
};

struct ReplicationStatus {
  struct Replica {
    std::string host;
    int64_t port;
    std::string_view state;  // A literal, as in INFO.
    int64_t offset;
    int64_t lag_s;
    int64_t synced_offset = -1;  // -1 unless it has reported one.
  };
  struct Syncs {
    uint64_t full = 0;
    uint64_t partial = 0;
    uint64_t partial_refused = 0;
  };

  std::optional<MasterLinkStatus> link;  // Set on a replica.
  std::vector<Replica> replicas;
  int64_t good_replicas = 0;  // They count for min-replicas-to-write.
  Syncs syncs;
  LoadStatus load;

  // The stream that this node serves. `id` is empty while there is none.
  std::string id;
  int64_t offset = 0;
  std::string previous_id;  // Set after a promotion.
  int64_t previous_offset = 0;
  int64_t backlog_offset = 0;  // The oldest offset at which a replica can resume.
  uint64_t backlog_memory_bytes = 0;
};

class ReplicationApi {
 public:
  virtual ~ReplicationApi() = default;
  // Nullopt promotes this server. `answer` gets a complete RESP reply.
  virtual void ReplicaOf(std::optional<MasterAddress> master,
                         std::function<void(std::string reply)> answer) = 0;
  // The server connects again by itself.
  virtual void DisconnectMaster(std::function<void(bool was_connected)> done) = 0;

  // The client gets everything else through Session::Push.
  virtual void AddReplica(SyncRequest request) = 0;
  // `synced` is the offset up to which its log is on disk, or -1.
  virtual void OnReplicaAcknowledged(ClientAddress client, int64_t offset, int64_t synced) = 0;
  virtual void OnReplicaClosed(ClientAddress client) = 0;

  virtual void DescribeReplication(std::function<void(ReplicationStatus)> done) = 0;
};

}  // namespace server
