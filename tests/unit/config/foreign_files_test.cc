// Configuration files that start Redis or Valkey must also start this server.
#include <doctest/doctest.h>

#include <algorithm>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "server/platform/config/config.h"

namespace {

using server::Config;

std::expected<Config, server::ConfigError> LoadText(const std::string& text) {
  std::istringstream input(text);
  return Config::Load({.arguments = {"-"}, .standard_input = &input});
}

Config FromText(const std::string& text) {
  auto config = LoadText(text);
  REQUIRE_MESSAGE(config.has_value(), config.error().what);
  return std::move(*config);
}

std::string FaultOfText(const std::string& text) {
  const auto config = LoadText(text);
  REQUIRE_FALSE(config.has_value());
  const std::string what = config.error().what;
  return what.substr(what.rfind('\n') + 1);
}

Config Started(const std::vector<std::string>& arguments) {
  auto config = Config::Load({.arguments = arguments});
  REQUIRE_MESSAGE(config.has_value(), config.error().what);
  return std::move(*config);
}

std::string ValueOf(const Config& config, std::string_view name) {
  const auto found = config.Get(std::vector<std::string_view>{name});
  return found.size() == 1 ? found[0].second : "found " + std::to_string(found.size());
}

std::string AllWarnings(Config config) {
  std::string joined;
  for (const std::string& warning : config.TakeWarnings()) joined += warning + "\n";
  return joined;
}

// The settings in the stock files of successive versions. Later lines override earlier ones.
constexpr std::string_view kStock[] = {
    // 2.6
    "daemonize no\npidfile /var/run/redis.pid\nport 6379\ntimeout 0\ntcp-keepalive 0\n"
    "loglevel notice\nlogfile stdout\ndatabases 16\nsave 900 1\nsave 300 10\nsave 60 10000\n"
    "stop-writes-on-bgsave-error yes\nrdbcompression yes\nrdbchecksum yes\ndbfilename dump.rdb\n"
    "dir ./\nslave-serve-stale-data yes\nslave-read-only yes\nrepl-disable-tcp-nodelay no\n"
    "slave-priority 100\nappendonly no\nappendfsync everysec\nno-appendfsync-on-rewrite no\n"
    "auto-aof-rewrite-percentage 100\nauto-aof-rewrite-min-size 64mb\nlua-time-limit 5000\n"
    "slowlog-log-slower-than 10000\nslowlog-max-len 128\nhash-max-ziplist-entries 512\n"
    "hash-max-ziplist-value 64\nlist-max-ziplist-entries 512\nlist-max-ziplist-value 64\n"
    "set-max-intset-entries 512\nzset-max-ziplist-entries 128\nzset-max-ziplist-value 64\n"
    "activerehashing yes\nclient-output-buffer-limit normal 0 0 0\n"
    "client-output-buffer-limit slave 256mb 64mb 60\nclient-output-buffer-limit pubsub 32mb 8mb "
    "60\nhz 10\naof-rewrite-incremental-fsync yes\n",
    // 3.0
    "tcp-backlog 511\nlogfile \"\"\nappendfilename \"appendonly.aof\"\nrepl-diskless-sync no\n"
    "repl-diskless-sync-delay 5\naof-load-truncated yes\nlatency-monitor-threshold 0\n"
    "notify-keyspace-events \"\"\n",
    // 3.2 and 4.0
    "bind 127.0.0.1\nprotected-mode yes\nsupervised no\nlist-max-ziplist-size -2\n"
    "list-compress-depth 0\nalways-show-logo yes\nlazyfree-lazy-eviction no\n"
    "lazyfree-lazy-expire no\nlazyfree-lazy-server-del no\nslave-lazy-flush no\n"
    "aof-use-rdb-preamble no\n",
    // 5.0 and 6.0
    "replica-serve-stale-data yes\nreplica-read-only yes\nreplica-priority 100\n"
    "replica-lazy-flush no\nstream-node-max-bytes 4096\nstream-node-max-entries 100\n"
    "dynamic-hz yes\nrdb-save-incremental-fsync yes\nrdb-del-sync-files no\n"
    "repl-diskless-load disabled\nacllog-max-len 128\nlazyfree-lazy-user-del no\n"
    "jemalloc-bg-thread yes\noom-score-adj no\noom-score-adj-values 0 200 800\n",
    // 6.2 and 7.0
    "bind 127.0.0.1 -::1\ndisable-thp yes\nlazyfree-lazy-user-flush no\nset-proc-title yes\n"
    "proc-title-template \"{title} {listen-addr} {server-mode}\"\nappenddirname "
    "\"appendonlydir\"\n"
    "aof-timestamp-enabled no\nrepl-diskless-sync-max-replicas 0\nhash-max-listpack-entries 512\n"
    "hash-max-listpack-value 64\nlist-max-listpack-size -2\nzset-max-listpack-entries 128\n"
    "zset-max-listpack-value 64\n",
    // 7.2 and later, Valkey
    "locale-collate \"\"\nset-max-listpack-entries 128\nset-max-listpack-value 64\n"
    "tls-replication no\ncluster-slot-stats-enabled no\n",
};

TEST_CASE("foreign files: the stock file of every version starts the server") {
  std::string text;
  for (const std::string_view added : kStock) {
    text += added;
    const Config config = FromText(text);
    CHECK(config.settings().save.size() == 3);
    CHECK(config.settings().logfile.empty());
    CHECK_FALSE(config.settings().appendonly);
  }
  CHECK(FromText(text).settings().bind == std::vector<std::string>{"127.0.0.1", "-::1"});
}

TEST_CASE("foreign files: a single server names the settings that only a cluster reads") {
  const std::string settings =
      "replication-factor 5\ncluster-view forwarding\nmin-replicas-to-write 1\n";
  CHECK(AllWarnings(FromText(settings)) ==
        "'replication-factor', 'cluster-view' have no effect: this is a single server, see "
        "cluster-enabled\n");
  CHECK(AllWarnings(FromText(settings + "cluster-enabled yes\nseeds a:16379,b:1,c:1\n")).empty());
}

TEST_CASE("foreign files: a setting without effect is named once, with the reason") {
  Config config = FromText(
      "shutdown-timeout 5\nshutdown-timeout 6\nslave-ignore-maxmemory no\nrepl-diskless-sync "
      "yes\ncluster-replica-no-failover yes\n"
      "repl-diskless-load swapdb\nsearch-timeout 500\njson.max-path-limit 1\n");
  const std::vector<std::string> warnings = config.TakeWarnings();
  CHECK(warnings ==
        std::vector<std::string>{
            "'cluster-replica-no-failover yes' has no effect: every replica may be elected: see "
            "CLUSTER DRAIN",
            "'search-timeout' has no effect: the built-in modules have no settings",
            "'json.max-path-limit' has no effect: the built-in modules have no settings",
            "'repl-diskless-load', 'replica-ignore-maxmemory', 'shutdown-timeout' have no effect: "
            "Redis's replication protocol has no such option here"});
  CHECK(ValueOf(config, "cluster-replica-no-failover") == "no");  // The effective value.

  const auto set = [&](std::string_view name, std::string_view value) {
    const auto result = config.Set(std::vector<std::string_view>{name, value});
    return result ? std::string("OK") : result.error();
  };
  CHECK(set("shutdown-timeout", "7") == "OK");
  CHECK(config.TakeWarnings().empty());
  CHECK(set("repl-diskless-sync-delay", "7") == "OK");
  CHECK(config.TakeWarnings().size() == 1);
  CHECK(set("cluster-replica-no-failover", "yes").find("only 'no' is accepted") !=
        std::string::npos);
  CHECK(set("lookahead", "5") == "OK");
  CHECK(ValueOf(config, "lookahead") == "5");
  CHECK(set("tls-auth-clients-user", "CN").find("only 'off' is accepted") != std::string::npos);
  CHECK(set("glueoutputbuf", "no").starts_with("ERR Unknown option"));
}

TEST_CASE("foreign files: values that Redis takes and this server does not have are replaced") {
  const Config config = FromText(
      "databases 5000\nproto-max-bulk-len 3gb\n"
      "tls-protocols \"TLSv1.1 TLSv1.2\"\nnotify-keyspace-events KEAo\nio-threads 200\n");
  CHECK(ValueOf(config, "databases") == "1024");
  CHECK(ValueOf(config, "proto-max-bulk-len") == "2147483647");
  CHECK(ValueOf(config, "tls-protocols") == "TLSv1.2");
  CHECK(ValueOf(config, "notify-keyspace-events") == "AKE");
  CHECK(ValueOf(config, "io-threads") == "128");
  const std::string warnings = AllWarnings(config);
  CHECK(std::ranges::count(warnings, '\n') == 5);
  CHECK(warnings.find("'databases 5000' is taken as '1024': more is not supported") !=
        std::string::npos);
  CHECK(FaultOfText("tls-protocols TLSv1\n").find("is not one of") != std::string::npos);
}

TEST_CASE("foreign files: what would lose data or weaken security is refused with the reason") {
  CHECK(FaultOfText("replicaof 10.0.0.1 6379\ncluster-enabled yes\n")
            .find("'replicaof' is for a single server") != std::string::npos);
  FromText("replicaof no one\n");
  CHECK(FaultOfText("loadmodule /x.so\n").starts_with("not supported: there are no modules"));
  FromText("loadmodule ./modules/redisjson/rejson.so\nloadmodule redisbloom.so\n");
  CHECK(FaultOfText("loadmodule redisbloom.so ERROR_RATE 0.1\n").find("no arguments") !=
        std::string::npos);
  CHECK(FaultOfText("sentinel monitor main 127.0.0.1 6379 2\n").find("no Sentinel") !=
        std::string::npos);
  CHECK(FaultOfText("tls-auth-clients-user CN\n").starts_with("only 'off' is accepted"));
  FromText("tls-auth-clients-user off\n");
  CHECK(FaultOfText("dbfilename a/b\n") == "dbfilename can't be a path, just a filename");
}

TEST_CASE("foreign files: a blank that is none is named") {
  CHECK(FaultOfText("requirepass\xc2\xa0secret\n").find("no-break space") != std::string::npos);
}

TEST_CASE("foreign files: tls-replication encrypts the links that replicas use here") {
  const std::string cluster = "cluster-enabled yes\nseeds a:1\n";
  CHECK_FALSE(FromText(cluster + "tls-replication no\n").settings().tls_cluster);
  CHECK(FromText(cluster + "tls-replication no\ntls-cluster yes\n").settings().tls_cluster);
  const Config config = FromText(cluster + "tls-replication yes\n");
  CHECK(ValueOf(config, "tls-cluster") == "yes");
  CHECK(AllWarnings(config).find("turns on 'tls-cluster'") != std::string::npos);
  CHECK_FALSE(FromText("tls-replication yes\n").settings().tls_cluster);
}

TEST_CASE("foreign files: options are read as redis-server reads them") {
  const Config config = Started({"redis-server", "--appendonly no", "--requirepass pw",
                                 "--save 60 1000", "--Timeout", "5", "--bind", "127.0.0.1", "::1"});
  CHECK_FALSE(config.settings().appendonly);
  CHECK(config.settings().requirepass == "pw");
  CHECK(ValueOf(config, "save") == "60 1000");
  CHECK(config.settings().timeout == 5);
  CHECK(config.settings().bind.size() == 2);
  CHECK(config.file().empty());

  CHECK(ValueOf(Started({"--save 60", "1000"}), "save") == "60 1000");
  CHECK(ValueOf(Started({"--save", "--hz", "20"}), "save").empty());
  CHECK(Started({"--requirepass", "--secret"}).settings().requirepass == "--secret");
  CHECK(Started({"--requirepass", ""}).settings().requirepass.empty());
  CHECK(Started({"--requirepass \"a b\""}).settings().requirepass == "a b");
  CHECK(Started({"--replicaof", "no", "one", "--hz", "20"}).settings().hz == 20);
  CHECK_FALSE(Config::Load({.arguments = {"--requirepass \"a"}}).has_value());
  CHECK_FALSE(Config::Load({.arguments = {"--include", "/nonexistent/x.conf"}}).has_value());
}

TEST_CASE("foreign files: sizes may have the units of Kubernetes") {
  CHECK(server::ParseMemory("4Gi") == int64_t{4} << 30);
  CHECK(server::ParseMemory("500Mi") == 500 << 20);
  CHECK(server::ParseMemory("64Ki") == 64 << 10);
  CHECK(server::ParseMemory("1Ti") == int64_t{1} << 40);
  CHECK(server::ParseMemory("4G") == 4000000000);
  CHECK(server::ParseMemory("4GB") == int64_t{4} << 30);
  CHECK_FALSE(server::ParseMemory("4Gb i").has_value());
}

}  // namespace
