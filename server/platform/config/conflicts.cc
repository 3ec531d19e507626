#include "server/platform/config/conflicts.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <string_view>
#include <utility>

#include "server/platform/config/growth_mode.h"
#include "server/platform/config/setting_table.h"

namespace server {
namespace {

// Checks a cluster node's settings for consistency. Returns the error, or an empty string.
std::string FaultOfCluster(const Settings& settings) {
  if (settings.replicaof || !settings.import_file.empty()) {
    return std::string(settings.replicaof ? "'replicaof'" : "'import'") +
           " is for a single server: " +
           (IsFirstNode(settings) ? "remove it once the data is here, then let the server grow"
                                  : "fill a cluster with loomcache-copy-from-redis");
  }
  if (settings.port == 0 && settings.tls_port == 0) {
    return "a node of a cluster needs a 'port' or 'tls-port' that clients can be sent to";
  }
  if (settings.cluster_port > UINT16_MAX) {
    return "'cluster-port' is 'port' + 10000 unless set, which is above 65535 here: set "
           "'cluster-port', or a 'port' of 55535 or less";
  }
  return {};
}

std::string FaultOfSingleServer(const Settings& settings) {
  if (settings.port != 0 || settings.tls_port != 0 || !settings.unixsocket.empty()) return {};
  return "Configured to not listen anywhere: 'port' and 'tls-port' are 0 and there is no "
         "'unixsocket'";
}

// A second listener on the same port would fail to bind, or would get clients of the first.
std::string FaultOfPorts(const Settings& settings) {
  const std::pair<std::string_view, int64_t> ports[] = {
      {"port", settings.port},
      {"tls-port", settings.tls_port},
      {"master-port", settings.master_port},
      {"tls-master-port", settings.tls_master_port},
      {"cluster-port", settings.cluster_enabled ? settings.cluster_port : 0},
      {"http-port", settings.http_port},
      {"sentinel-port", settings.sentinel_port},
      {"redis-cluster-port", settings.redis_cluster_port},
      {"redis-cluster-replica-port", settings.redis_cluster_replica_port},
      {"https-port", settings.https_port},
  };
  for (const auto* one = std::begin(ports); one != std::end(ports); ++one) {
    const auto* same = std::find_if(std::begin(ports), one,
                                    [&](const auto& other) { return other.second == one->second; });
    if (one->second == 0 || same == one) continue;
    return "'" + std::string(same->first) + "' and '" + std::string(one->first) +
           "' must differ, and both are " + std::to_string(one->second);
  }
  return {};
}

std::string FaultOfRedisClusterPort(const Settings& settings) {
  const bool has_port = settings.redis_cluster_port != 0;
  if (settings.redis_cluster_replica_port != 0) {
    if (!settings.cluster_enabled || (settings.forwards() && !has_port))
      return "'redis-cluster-replica-port' needs 'cluster-view redis-cluster' or a "
             "'redis-cluster-port'";
  } else if (settings.redis_cluster_tls && !has_port) {
    return "'redis-cluster-tls yes' needs a 'redis-cluster-port'";
  }
  if (settings.redis_cluster_announce_port != 0 && !has_port)
    return "'redis-cluster-announce-port' needs a 'redis-cluster-port'";
  if (has_port && !settings.one_redis())
    return "'redis-cluster-port' needs 'cluster-view one-redis'";
  if (settings.redis_cluster_tls && settings.tls_port == 0)
    return "'redis-cluster-tls yes' needs a 'tls-port'";
  return {};
}

std::string FaultOfSentinel(const Settings& settings) {
  // It becomes a field of INFO and of events.
  const std::string& name = settings.sentinel_master_name;
  if (name.empty() ||
      std::ranges::any_of(name, [](unsigned char c) { return c <= ' ' || c == ','; })) {
    return "'sentinel-master-name' must be a word without commas or control characters";
  }
  if (!settings.one_redis()) {
    if (settings.sentinel_port != 0) return "'sentinel-port' needs 'cluster-view one-redis'";
    if (name != FindSetting("sentinel-master-name")->default_text)
      return "'sentinel-master-name' needs 'cluster-view one-redis'";
  }
  if (settings.sentinel_tls && settings.tls_port == 0)
    return "'sentinel-tls yes' needs a 'tls-port'";
  if (settings.sentinel_port != 0) return {};
  if (settings.sentinel_tls) return "'sentinel-tls yes' needs a 'sentinel-port'";
  if (settings.sentinel_announce_port != 0)
    return "'sentinel-announce-port' needs a 'sentinel-port'";
  if (!settings.sentinel_requirepass.empty())
    return "'sentinel-requirepass' needs a 'sentinel-port'";
  return {};
}

// These settings name a directory within `dir`.
std::string FaultOfFileNames(const Settings& settings) {
  const std::pair<std::string_view, const std::string&> names[] = {
      {"dbfilename", settings.dbfilename},
      {"appenddirname", settings.appenddirname},
      {"appendfilename", settings.appendfilename}};
  for (const auto& [setting, name] : names) {
    if (name.find('/') != std::string::npos) {
      return std::string(setting) + " can't be a path, just a filename";
    }
  }
  return {};
}

}  // namespace

std::string FaultOfDiscovery(const Settings& settings, bool knows_cluster) {
  const bool grows = knows_cluster || settings.cluster_allow_join;
  if (settings.discovery == DiscoveryKind::kDns) {
    if (settings.discovery_dns_service.empty()) {
      return "'discovery dns' needs 'discovery-dns-service', the name of a headless service";
    }
    if (settings.bootstrap_expect != 0) return {};
    // A DNS answer cannot give the cluster's size, because it may come before all nodes exist.
    if (!grows) {
      return "'discovery dns' needs 'bootstrap-expect', the number of nodes that found the cluster";
    }
    const std::string& pod = settings.pod_name;
    const size_t dash = pod.find_last_not_of("0123456789");
    if (dash != std::string::npos && dash + 1 < pod.size() && pod[dash] == '-') return {};
    return "without 'bootstrap-expect', 'discovery dns' needs the 'pod-name' of a StatefulSet's "
           "pod, such as loomcache-0";
  }
  if (!settings.seeds.empty() || !settings.cluster_join.empty()) return {};
  if (settings.discovery == DiscoveryKind::kEnv) {
    return "'discovery env' needs LOOMCACHE_SEEDS=host:port,... or LOOMCACHE_SEED_<n>=host:port "
           "in the environment, or Services loomcache-<n> with a port named bus";
  }
  if (grows && settings.bootstrap_expect == 0) return {};
  return "a node of a cluster needs 'seeds host:port,...', the cluster ports of the nodes, or "
         "'cluster-join' or 'cluster-allow-join yes'";
}

std::string FaultOfMasterService(const Settings& settings) {
  if (settings.master_service.empty()) return {};
  if (!settings.one_redis() || settings.discovery != DiscoveryKind::kDns)
    return "'master-service' needs 'cluster-view one-redis' and 'discovery dns'";
  // Both become parts of a URL.
  for (const std::string& name : {settings.master_service, settings.pod_namespace}) {
    if (name.empty() ||
        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos)
      return "'master-service' and 'pod-namespace' must be names of Kubernetes";
  }
  return {};
}

std::string WarningOfSeeds(const Settings& settings) {
  const std::string port = std::to_string(settings.cluster_port);
  const auto has_port = [&port](const std::string& seed) { return seed.ends_with(":" + port); };
  if (settings.seeds.empty() || settings.cluster_announce_bus_port != 0 ||
      std::ranges::any_of(settings.seeds, has_port))
    return {};
  return "no seed has the port " + port + ", on which this node listens for other nodes ('" +
         (settings.port != 0 ? "port" : "tls-port") +
         "' + 10000): set 'cluster-port' if 'seeds' should name this node";
}

// HTTP features without an HTTP port would silently do nothing.
std::string FaultOfHttp(const Settings& settings) {
  if (settings.http_port != 0) return {};
  if (settings.https_port != 0) return "'https-port' needs an 'http-port'";
  if (settings.http_tls) return "'http-tls yes' needs an 'http-port'";
  if (settings.http_data) return "'http-data yes' needs an 'http-port'";
  if (settings.http_console_data) return "'http-console-data yes' needs an 'http-port'";
  return {};
}

// INFO and announcements consist of lines.
std::string FaultOfZone(const Settings& settings) {
  if (settings.node_zone.find_first_of("\r\n") == std::string::npos) return {};
  return "'node-zone' must not contain a line break";
}

std::string FaultOfSettings(const Settings& settings) {
  for (const auto check : {settings.cluster_enabled ? FaultOfCluster : FaultOfSingleServer,
                           FaultOfRedisClusterPort, FaultOfSentinel, FaultOfPorts, FaultOfHttp,
                           FaultOfZone, FaultOfFileNames, FaultOfMasterService}) {
    if (std::string fault = check(settings); !fault.empty()) return fault;
  }
  return {};
}

}  // namespace server
