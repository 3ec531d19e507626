#include "server/platform/config/config.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include "server/platform/config/version.h"

namespace {

using server::Config;
using server::ConfigError;

// A directory that is removed after the test.
class Directory {
 public:
  Directory() {
    std::string pattern = std::filesystem::temp_directory_path() / "loom-config-XXXXXX";
    path_ = mkdtemp(pattern.data());
  }
  ~Directory() { std::filesystem::remove_all(path_); }
  Directory(const Directory&) = delete;
  Directory& operator=(const Directory&) = delete;

  std::string Write(const std::string& name, std::string_view text) const {
    std::ofstream(path_ + "/" + name) << text;
    return path_ + "/" + name;
  }
  std::string Read(const std::string& name) const {
    std::ostringstream text;
    text << std::ifstream(path_ + "/" + name).rdbuf();
    return text.str();
  }
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

Config Loaded(const Config::Sources& sources) {
  std::expected<Config, ConfigError> config = Config::Load(sources);
  REQUIRE_MESSAGE(config.has_value(), config.error().what);
  return std::move(*config);
}

std::string LoadError(const Config::Sources& sources) {
  const std::expected<Config, ConfigError> config = Config::Load(sources);
  REQUIRE_FALSE(config.has_value());
  return config.error().what;
}

std::string GetOne(const Config& config, std::string_view name) {
  const Config::NamesAndValues found = config.Get(std::vector<std::string_view>{name});
  return found.size() == 1 ? found[0].second : "found " + std::to_string(found.size());
}

// The error reply, or "OK".
std::string Set(Config& config, const std::vector<std::string_view>& pairs) {
  const Config::SetResult result = config.Set(pairs);
  return result ? "OK" : result.error();
}

bool Contains(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

TEST_CASE("config: without any source there are the defaults of Redis and ours") {
  const Config config = Loaded({});
  const server::Settings& settings = config.settings();
  CHECK(settings.port == 6379);
  CHECK(settings.bind == std::vector<std::string>{"*", "-::*"});
  CHECK(settings.threads == 1);
  CHECK(settings.appendonly);
  CHECK(settings.appendfsync == server::AppendFsync::kEverySec);
  CHECK(settings.save.size() == 3);
  CHECK(settings.client_output_buffer_limit[server::kReplicaClient].hard_bytes == 256 << 20);
  CHECK(settings.wal_segment_size == 64 << 20);
  CHECK(settings.proto_max_bulk_len == 512 << 20);
  CHECK(GetOne(config, "client-output-buffer-limit") ==
        "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60");
  CHECK(GetOne(config, "save") == "3600 1 300 100 60 10000");
  CHECK(GetOne(config, "bind") == "* -::*");
}

TEST_CASE("config: the environment overrules the file, and the command line both") {
  const Directory directory;
  const std::string file = directory.Write("a.conf",
                                           "# comment\n\n  port 1001\r\nTIMEOUT 5\n"
                                           "maxmemory 1gb\nrequirepass \"a \\x41'\"\n");
  const Config config = Loaded({.arguments = {file, "--port", "1003", "--maxclients", "7"},
                                .environment = {"PATH=/", "LOOMCACHE_PORT=1002",
                                                "LOOMCACHE_MAXMEMORY=2mb", "LOOMCACHE_SAVE=9 8"}});
  CHECK(config.settings().port == 1003);
  CHECK(config.settings().maxmemory == 2 << 20);
  CHECK(config.settings().timeout == 5);
  CHECK(config.settings().maxclients == 7);
  CHECK(config.settings().requirepass == "a A'");
  CHECK(GetOne(config, "save") == "9 8");
  CHECK(config.file() == file);
}

TEST_CASE("config: lists gather lines of one source and replace those of another") {
  const Directory directory;
  const std::string file = directory.Write("a.conf", "save 60 1\nsave 30 2\n");
  CHECK(GetOne(Loaded({.arguments = {file}}), "save") == "60 1 30 2");
  CHECK(GetOne(Loaded({.arguments = {file, "--save", "5", "6"}}), "save") == "5 6");
  CHECK(GetOne(Loaded({.arguments = {file, "--save", "5 6 7 8"}}), "save") == "5 6 7 8");
  CHECK(GetOne(Loaded({.arguments = {file, "--save", ""}}), "save").empty());
  CHECK(GetOne(Loaded({.arguments = {file, "--save", "--port", "1"}}), "save").empty());
  CHECK(GetOne(Loaded({.arguments = {"--client-output-buffer-limit", "pubsub", "1mb", "2", "3"}}),
               "client-output-buffer-limit") ==
        "normal 0 0 0 slave 268435456 67108864 60 pubsub 1048576 2 3");
}

TEST_CASE("config: files that were written for Redis are taken") {
  const Directory directory;
  const std::string file = directory.Write(
      "redis.conf",
      "daemonize yes\nsupervised auto\noom-score-adj-values 0 200 800\nio-threads 4\n"
      "cluster-enabled yes\nseeds a:1\ncluster-config-file nodes.conf\n"
      "cluster-node-timeout 5000\nmasterauth secret\nmin-slaves-to-write 1\n"
      "rename-command FLUSHALL \"\"\nrename-command config cfg\nserver_cpulist 0-7:2\n"
      "maxmemory-clients 5%\nshutdown-on-sigterm NoSave now\n");
  const Config config = Loaded({.arguments = {file}});
  CHECK(GetOne(config, "oom-score-adj-values") == "0 200 800");
  CHECK(GetOne(config, "io-threads") == "4");
  CHECK(GetOne(config, "threads") == "1");
  CHECK(GetOne(config, "maxmemory-clients") == "5%");
  CHECK(GetOne(config, "shutdown-on-sigterm") == "nosave now");
  REQUIRE(config.settings().renamed_commands.size() == 2);
  CHECK(config.settings().renamed_commands[0].new_name.empty());
  CHECK(config.settings().renamed_commands[1].new_name == "cfg");
  CHECK(Loaded({.arguments = {file, "--rename-command", "get", "x"}})
            .settings()
            .renamed_commands.size() == 3);

  const std::string distributions = "/etc/redis/redis.conf";
  if (std::ifstream(distributions)) {
    CHECK(GetOne(Loaded({.arguments = {distributions}}), "port") == "6379");
  }
}

TEST_CASE("config: files include others, and standard input is one") {
  const Directory directory;
  directory.Write("x1.conf", "port 11\ntimeout 1\n");
  directory.Write("x2.conf", "timeout 2\n");
  const std::string file =
      directory.Write("a.conf", "include " + directory.path() + "/x*.conf\nport 12\n");
  const Config config = Loaded({.arguments = {file}});
  CHECK(config.settings().port == 12);
  CHECK(config.settings().timeout == 2);

  std::istringstream input("port 13\n");
  CHECK(Loaded({.arguments = {file, "-"}, .standard_input = &input}).settings().port == 13);
  std::istringstream bad("port 13\nfoo\n");
  CHECK(Contains(LoadError({.arguments = {"-"}, .standard_input = &bad}),
                 "at line 2 of standard input\n>>> 'foo'\n"));

  const std::string loop =
      directory.Write("loop.conf", "include " + directory.path() + "/loop.conf");
  CHECK(Contains(LoadError({.arguments = {loop}}), "nested too deeply"));
  CHECK(LoadError({.arguments = {"/nonexistent/x.conf"}}) ==
        "Fatal error, can't open config file '/nonexistent/x.conf': No such file or directory");
  CHECK(Contains(LoadError({.arguments = {directory.path()}}), "can't open config file"));
}

TEST_CASE("config: a refused secret is not repeated") {
  const Directory directory;
  for (const std::string& error :
       {LoadError({.arguments = {"--cluster-secret", "sesame"}}),
        LoadError({.arguments = {"--requirepass 'sesame"}}),
        LoadError({.arguments = {"--requirepass=sesame"}}),
        LoadError({.arguments = {directory.Write("a.conf", "RequirePass open sesame")}}),
        LoadError({.arguments = {directory.Write("b.conf", "user alice on \">sesame")}}),
        LoadError({.environment = {"LOOMCACHE_CLUSTER_SECRET=sesame"}})}) {
    CAPTURE(error);
    CHECK(Contains(error, " ***'"));
    CHECK_FALSE(Contains(error, "sesame"));
  }
}

TEST_CASE("config: a fault is refused with its file and line") {
  const Directory directory;
  const auto error = [&](const std::string& line) {
    const std::string file = directory.Write("a.conf", "port 1\n" + line + "\nport 2\n");
    const std::string what = LoadError({.arguments = {file}});
    const std::string head = "*** FATAL CONFIG FILE ERROR (LoomCache " +
                             std::string(server::kVersion) +
                             ") ***\n"
                             "Reading the configuration file, at line 2 of " +
                             file + "\n>>> '" + line + "'\n";
    CHECK(what.substr(0, head.size()) == head);
    return what.substr(std::min(what.size(), head.size()));
  };
  CHECK(error("foo bar") == "Bad directive or wrong number of arguments");
  CHECK(error("hz") == "wrong number of arguments");
  CHECK(error("hz 1 2") == "wrong number of arguments");
  CHECK(error("hz abc") == "argument couldn't be parsed into an integer");
  CHECK(error("hz 5x") == "argument couldn't be parsed into an integer");
  CHECK(error("port 77777") == "argument must be between 0 and 65535 inclusive");
  CHECK(error("logfile \"77") == "Unbalanced quotes in configuration line");
  CHECK(error("appendfsync foo") ==
        "argument(s) must be one of the following: everysec, always, no");
  CHECK(error("appendonly maybe") == "argument must be 'yes' or 'no'");
  const std::string not_memory =
      "argument must be a memory value: a number of bytes, or one with k, m, g, t (powers of "
      "1000), kb, mb, gb, tb, Ki, Mi, Gi or Ti (powers of 1024)";
  CHECK(error("maxmemory 5x") == not_memory);
  CHECK(error("maxmemory 1.5mb") == not_memory);
  CHECK(error("maxmemory 99999999999gb") == not_memory);
  CHECK(error("proto-max-bulk-len 10") ==
        "argument must be between 1048576 and 2147483647 inclusive");
  CHECK(error("save a b") == "Invalid save parameters");
  CHECK(error("save 5") == "Invalid save parameters");
  CHECK(error("client-output-buffer-limit normal 0 0") ==
        "Wrong number of arguments in buffer limit configuration.");
  CHECK(error("client-output-buffer-limit foo 0 0 0") ==
        "Invalid client class specified in buffer limit configuration.");
  CHECK(error("seeds a:1,b") == "seed 'b' is not host:port");
  CHECK(error("seeds ::1:7000") == "seed '::1:7000' is not host:port");
  CHECK(Contains(error("maxmemory-policy lru"), "volatile-lhd, allkeys-lru"));
  CHECK(error("enable-module-command maybe") == "only 'no' is accepted: modules cannot be loaded");
  CHECK(error("repl-backlog-size x") == not_memory);
  CHECK(Contains(error("discovery gossip"), "static, env, dns"));
  CHECK(error("databases 0") == "argument must be between 1 and 1024 inclusive");
  CHECK(error("server_cpulist 3-1") == "processors are listed like 0,2-4 or 0-7:2");
  CHECK(error("bind-source-addr 1.2.3") == "argument must be an IP address");
  CHECK(error("maxmemory-clients 101%") == "percentage argument must be less or equal to 100");
  CHECK(error("maxmemory-clients -5") == "argument must be a memory or percent value");
  CHECK(Contains(error("shutdown-on-sigterm now later"), "default, save, nosave, now, force"));
  CHECK(error("rename-command get") == "wrong number of arguments");
  CHECK(error("shutdown-on-sigint save nosave") ==
        "shutdown options SAVE and NOSAVE can't be used simultaneously");
  CHECK(error("oom-score-adj-values 1 2 3000") ==
        "Invalid oom-score-adj-values, elements must be between -2000 and 2000.");
  CHECK(error("discovery-dns-servers 10.0.0.10") == "DNS server '10.0.0.10' is not host:port");
  CHECK(error("replicaof 1 x") == "Invalid master port");
}

TEST_CASE("config: a fault on the command line or in the environment says so") {
  CHECK(LoadError({.arguments = {"--foo", "bar"}}) ==
        "*** FATAL CONFIG FILE ERROR (LoomCache " + std::string(server::kVersion) +
            ") ***\nReading the command line\n"
            ">>> 'foo \"bar\"'\nBad directive or wrong number of arguments");
  CHECK(Contains(LoadError({.arguments = {"--hz"}}), "wrong number of arguments"));
  CHECK(Contains(LoadError({.arguments = {"--hz", "--port", "3"}}), ">>> 'hz \"--port\" \"3\"'"));
  CHECK(Contains(LoadError({.arguments = {"-x"}}), ">>> '-x'\nBad directive"));
  CHECK(Contains(LoadError({.environment = {"LOOMCACHE_HZ=x"}}),
                 "Reading the environment\n>>> 'LOOMCACHE_HZ=x'\n"));
  CHECK(Loaded({.environment = {"LOOMCACHE_FAILPOINTS=wal.rotate=crash"}}).settings().port != 0);
}

TEST_CASE("config: a cluster node's settings must agree") {
  const auto with = [](std::vector<std::string> more) {
    std::vector<std::string> arguments = {"--cluster-enabled", "yes"};
    arguments.insert(arguments.end(), more.begin(), more.end());
    return Config::Sources{.arguments = arguments};
  };
  const Config config = Loaded(with({"--port", "7001", "--seeds", "a:1,[::1]:2,c:3"}));
  CHECK(config.settings().cluster_port == 17001);
  CHECK(config.settings().bootstrap_expect == 3);
  CHECK(config.settings().seeds == std::vector<std::string>{"a:1", "[::1]:2", "c:3"});
  CHECK(config.settings().appendfsync == server::AppendFsync::kAlways);
  CHECK(GetOne(config, "seeds") == "a:1,[::1]:2,c:3");
  CHECK(Loaded(with({"--seeds", "a:1", "--appendfsync", "everysec"})).settings().appendfsync ==
        server::AppendFsync::kEverySec);

  CHECK(Contains(LoadError(with({})), "needs 'seeds"));
  CHECK_FALSE(Loaded(with({"--seeds", "a:1", "--appendonly", "no"})).settings().appendonly);
  CHECK(Contains(LoadError(with({"--seeds", "a:1", "--port", "60000"})), "above 65535"));
  CHECK(Contains(LoadError(with({"--seeds", "a:1", "--cluster-port", "6379"})), "must differ"));
  CHECK(Contains(LoadError(with({"--seeds", "a:1", "--port", "0"})), "needs a 'port'"));
  CHECK(Contains(LoadError({.arguments = {"--port", "0"}}), "not listen anywhere"));
  CHECK(Contains(LoadError({.arguments = {"--heartbeat-interval-ms", "300"}}), "at most half"));
}

TEST_CASE("config: a cluster port that was derived, and that no seed has, is named") {
  const auto warnings = [](std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"--cluster-enabled", "yes", "--seeds", "a:16379,b:16379"});
    return Loaded({.arguments = std::move(arguments)}).TakeWarnings();
  };
  CHECK(Contains(warnings({"--port", "0", "--tls-port", "6380"}).at(0), "port 16380"));
  CHECK(Contains(warnings({"--port", "7000"}).at(0), "port 17000"));
  CHECK(warnings({}).empty());
  CHECK(warnings({"--port", "0", "--tls-port", "6380", "--cluster-port", "16379"}).empty());
  CHECK(warnings({"--port", "7000", "--cluster-announce-bus-port", "16379"}).empty());
}

TEST_CASE("config: no two listeners are given one port") {
  const auto clash = [](std::vector<std::string> arguments) {
    return LoadError({.arguments = std::move(arguments)});
  };
  CHECK(Contains(clash({"--port", "7000", "--tls-port", "7000"}),
                 "'port' and 'tls-port' must differ, and both are 7000"));
  CHECK(Contains(clash({"--http-port", "6379"}), "'port' and 'http-port' must differ"));
  CHECK(Contains(clash({"--master-port", "6379"}), "'port' and 'master-port' must differ"));
  CHECK(Contains(clash({"--tls-master-port", "6379"}), "and 'tls-master-port' must differ"));
  CHECK(Contains(clash({"--tls-port", "8080", "--http-port", "8080"}),
                 "'tls-port' and 'http-port' must differ"));
  const std::vector<std::string> cluster = {"--cluster-enabled", "yes", "--seeds", "a:1"};
  const auto clustered = [&](std::vector<std::string> more) {
    more.insert(more.begin(), cluster.begin(), cluster.end());
    return more;
  };
  // Also where it was derived from `port`.
  CHECK(Contains(clash(clustered({"--http-port", "16379"})),
                 "'cluster-port' and 'http-port' must differ"));
  CHECK(Contains(clash(clustered({"--tls-port", "7", "--cluster-port", "7"})),
                 "'tls-port' and 'cluster-port' must differ"));

  // Port 0 is disabled, and a server outside a cluster does not listen on the bus port.
  CHECK(Loaded({.arguments = {"--port", "0", "--unixsocket", "s"}}).settings().http_port == 0);
  Loaded({.arguments = {"--cluster-port", "6379"}});
  Loaded({.arguments = clustered({"--http-port", "8080", "--tls-port", "6380"})});
}

TEST_CASE("config: what the HTTP port is to do needs the port") {
  CHECK(Contains(LoadError({.arguments = {"--http-data", "yes"}}),
                 "'http-data yes' needs an 'http-port'"));
  CHECK(Contains(LoadError({.environment = {"LOOMCACHE_HTTP_TLS=yes"}}),
                 "'http-tls yes' needs an 'http-port'"));
  Loaded({.arguments = {"--http-data", "no", "--http-tls", "no"}});
  Config with = Loaded({.arguments = {"--http-port", "8080", "--http-tls", "yes"}});
  CHECK(Set(with, {"http-data", "yes"}) == "OK");
  CHECK(with.settings().http_data);
  CHECK(Set(with, {"http-data", "no"}) == "OK");

  Config without = Loaded({});
  CHECK(Contains(Set(without, {"http-data", "yes"}), "needs an 'http-port'"));
  CHECK_FALSE(without.settings().http_data);
  CHECK(Set(without, {"http-data", "no"}) == "OK");
}

TEST_CASE("config: discovery by DNS needs a service, and how many nodes found a cluster") {
  const std::vector<std::string> dns = {"--cluster-enabled", "yes", "--discovery", "dns"};
  CHECK(Contains(LoadError({.arguments = dns}), "needs 'discovery-dns-service'"));
  const std::vector<std::string> service = {"LOOMCACHE_DISCOVERY_DNS_SERVICE=cache-headless"};
  CHECK(
      Contains(LoadError({.arguments = dns, .environment = service}), "needs 'bootstrap-expect'"));
}

TEST_CASE("config: a pod's name and namespace make the hostname that it announces") {
  const auto hostname = [](std::vector<std::string> environment) {
    std::vector<std::string> all = {"LOOMCACHE_CLUSTER_ENABLED=yes", "LOOMCACHE_DISCOVERY=dns",
                                    "LOOMCACHE_BOOTSTRAP_EXPECT=3",
                                    "LOOMCACHE_DISCOVERY_DNS_SERVICE=cache-headless"};
    all.insert(all.end(), environment.begin(), environment.end());
    return Loaded({.environment = all}).settings().cluster_announce_hostname;
  };
  CHECK(hostname({"HOSTNAME=cache-0.x", "POD_NAMESPACE=prod"}) ==
        "cache-0.cache-headless.prod.svc");
  CHECK(hostname({"HOSTNAME=node-7", "POD_NAME=cache-0", "POD_NAMESPACE=prod",
                  "LOOMCACHE_DISCOVERY_DNS_DOMAIN=cluster.local"}) ==
        "cache-0.cache-headless.prod.svc.cluster.local");
  CHECK(hostname({"LOOMCACHE_POD_NAME=a", "LOOMCACHE_POD_NAMESPACE=b", "POD_NAME=c"}) ==
        "a.cache-headless.b.svc");
  CHECK(hostname({"HOSTNAME=cache-0", "POD_NAMESPACE=prod",
                  "LOOMCACHE_CLUSTER_ANNOUNCE_HOSTNAME=example.org"}) == "example.org");
  CHECK(hostname({"HOSTNAME=cache-0"}).empty());
}

TEST_CASE("config: with discovery env each peer may have a variable of its own") {
  const std::vector<std::string> env = {"--cluster-enabled", "yes", "--discovery", "env"};
  const Config config =
      Loaded({.arguments = env,
              .environment = {"LOOMCACHE_SEEDS=a:1", "LOOMCACHE_SEED_2=b:2",
                              "LOOMCACHE_0_SERVICE_HOST=10.0.0.1",
                              "LOOMCACHE_0_SERVICE_PORT_BUS=17001", "LOOMCACHE_SEED_1=a:1"}});
  CHECK(config.settings().seeds == std::vector<std::string>{"a:1", "b:2", "10.0.0.1:17001"});
  CHECK(config.settings().bootstrap_expect == 3);
  CHECK(Contains(LoadError({.arguments = env}), "LOOMCACHE_SEED_<n>"));
  CHECK(Contains(LoadError({.arguments = env, .environment = {"LOOMCACHE_SEED_1=here"}}),
                 "seed \"here\""));
  CHECK(Contains(LoadError({.arguments = {"--cluster-enabled", "yes", "--seeds", "a:1"},
                            .environment = {"LOOMCACHE_SEED_1=b:1"}}),
                 "counts only with 'discovery env'"));
}

TEST_CASE("config: GET takes several patterns and names each match once") {
  const Config config = Loaded({});
  const auto names = [&](const std::vector<std::string_view>& patterns) {
    std::string joined;
    for (const auto& [name, value] : config.Get(patterns)) joined += name + " ";
    return joined;
  };
  CHECK(names({"PORT", "p?rt"}) == "port ");
  CHECK(names({"zset-max-*"}) ==
        "zset-max-listpack-entries zset-max-ziplist-entries zset-max-listpack-value "
        "zset-max-ziplist-value ");
  CHECK(names({"foo"}).empty());
  CHECK(names({"loadmodule"}).empty());
  CHECK(config.Get(std::vector<std::string_view>{"*"}).size() > 60);
}

TEST_CASE("config: SET changes all or nothing, with the errors of Redis") {
  Config config = Loaded({});
  const auto failed = [](const std::string& name, const std::string& why) {
    return "ERR CONFIG SET failed (possibly related to argument '" + name + "') - " + why;
  };
  CHECK(Set(config, {"maxmemory", "1mb", "hz", "20"}) == "OK");
  CHECK(config.settings().maxmemory == 1 << 20);
  CHECK(config.settings().hz == 20);

  CHECK(Set(config, {"maxmemory", "2mb", "hz", "abc"}) ==
        failed("hz", "argument couldn't be parsed into an integer"));
  CHECK(config.settings().maxmemory == 1 << 20);
  CHECK(Set(config, {"maxmemory", "abc"}) ==
        failed("maxmemory", "argument must be a memory value"));
  CHECK(Set(config, {"maxmemory", "-1"}) == failed("maxmemory", "argument must be a memory value"));
  CHECK(Set(config, {"foo", "bar"}) ==
        "ERR Unknown option or number of arguments for CONFIG SET - 'foo'");
  CHECK(Set(config, {"maxmemory", "5mb", "foo", "1"}) ==
        "ERR Unknown option or number of arguments for CONFIG SET - 'foo'");
  CHECK(Set(config, {"maxmemory", "5mb", "foo"}) == "ERR syntax error");
  CHECK(Set(config, {"databases", "3", "foo", "2"}) ==
        failed("databases", "can't set immutable config"));
  CHECK(Set(config, {"appendonly", "yes", "port", "6379"}) == "OK");  // Unchanged values.
  CHECK(Set(config, {"port", "6380"}) == failed("port", "can't set immutable config"));
  CHECK(Set(config, {"hz", "5x", "hz", "6"}) == failed("hz", "duplicate parameter"));
  CHECK(Set(config, {"timeout", "-1"}) ==
        failed("timeout", "argument must be between 0 and 2147483647 inclusive"));
  CHECK(Set(config, {"maxclients", "0"}) ==
        failed("maxclients", "argument must be between 1 and 4294967295 inclusive"));
  CHECK(Set(config, {"maxmemory-policy", "noeviction"}) == "OK");
  CHECK(Set(config, {"APPENDFSYNC", "No"}) == "OK");
  CHECK(config.settings().appendfsync == server::AppendFsync::kNo);
  CHECK(Set(config, {"save", "60 1 30 2"}) == "OK");
  CHECK(GetOne(config, "save") == "60 1 30 2");
  CHECK(Set(config, {"save", "9 9 x"}) == failed("save", "Invalid save parameters"));
  CHECK(GetOne(config, "save") == "60 1 30 2");
  CHECK(Set(config, {"save", ""}) == "OK");
  CHECK(Set(config, {"notify-keyspace-events", "\"\""}) ==  // A value is not quoted.
        failed("notify-keyspace-events", "Invalid event class character. Use 'Ag$lshzxeKEtmdn'."));
  CHECK(GetOne(config, "save").empty());
  CHECK(Set(config, {"hz", "9999"}) == "OK");
  CHECK(GetOne(config, "hz") == "500");
  CHECK(Set(config, {"zset-max-ziplist-entries", "5"}) == "OK");
  CHECK(GetOne(config, "zset-max-listpack-entries") == "5");
  CHECK(Set(config, {"client-output-buffer-limit", "foo"}) ==
        failed("client-output-buffer-limit",
               "Wrong number of arguments in buffer limit configuration."));
}

TEST_CASE("config: REWRITE keeps comments and order, and what it writes reads back the same") {
  const Directory directory;
  const std::string file =
      directory.Write("a.conf",
                      "# my server\nport 7000\n\nsave 1 2\n# points\nsave 3 4\n"
                      "maxmemory 1000000000  \n  hz 10\n");
  Config config =
      Loaded({.arguments = {file, "--timeout", "7"}, .environment = {"LOOMCACHE_MAXCLIENTS=99"}});
  REQUIRE(Set(config, {"save", "5 6", "hz", "50", "requirepass", "a \"b\"\n"}) == "OK");
  REQUIRE(Set(config, {"proto-max-bulk-len", "2mb"}) == "OK");
  std::filesystem::permissions(file, std::filesystem::perms(0640));
  REQUIRE(config.Rewrite().has_value());
  const std::string expected =
      "# my server\nport 7000\n\n# points\nsave 5 6\nmaxmemory 1000000000  \nhz 50\n"
      "# Generated by CONFIG REWRITE\ntimeout 7\nproto-max-bulk-len 2mb\n"
      "requirepass \"a \\\"b\\\"\\n\"\n";
  CHECK(directory.Read("a.conf") == expected);
  REQUIRE(config.Rewrite().has_value());
  CHECK(directory.Read("a.conf") == expected);

  CHECK(std::filesystem::status(file).permissions() == std::filesystem::perms(0640));

  const Config again = Loaded({.arguments = {file}});
  CHECK(again.settings().requirepass == "a \"b\"\n");
  CHECK(GetOne(again, "save") == "5 6");
  CHECK(std::distance(std::filesystem::directory_iterator(directory.path()), {}) == 1);

  Config without_file = Loaded({});
  CHECK(without_file.Rewrite().error() == "ERR The server is running without a config file");
}

TEST_CASE("config: threads auto follows the cores in a cluster, and REWRITE keeps the word") {
  const auto threads = [](int64_t cores, const char* allows_join) {
    return GetOne(Loaded({.arguments = {"--threads", "auto", "--cluster-allow-join", allows_join},
                          .cores = cores}),
                  "threads");
  };
  CHECK(threads(3, "yes") == "3");
  CHECK(threads(64, "yes") == "8");
  CHECK(threads(64, "no") == "1");
  for (const char* wrong : {"0", "-1", "many", ""})
    CHECK_FALSE(Config::Load({.arguments = {"--threads", wrong}}).has_value());

  const Directory directory;
  const std::string file = directory.Write("a.conf", "threads 2\n");
  REQUIRE(Loaded({.arguments = {file, "--threads", "auto"}}).Rewrite().has_value());
  CHECK(directory.Read("a.conf") == "threads auto\n");
}

TEST_CASE("config: io-threads auto leaves one core, and is at least threads") {
  const auto io_threads = [](int64_t cores, const char* threads) {
    return GetOne(Loaded({.arguments = {"--threads", threads}, .cores = cores}), "io-threads");
  };
  CHECK(io_threads(1, "1") == "1");
  CHECK(io_threads(4, "1") == "3");
  CHECK(io_threads(64, "1") == "9");
  CHECK(io_threads(2, "2") == "2");
}

TEST_CASE("config: availability-zone is node-zone, also on a single server") {
  const Directory directory;
  const std::string file = directory.Write("a.conf", "availability-zone west\n");
  Config config = Loaded({.arguments = {file}, .environment = {"LOOMCACHE_NODE_ZONE="}});
  CHECK(GetOne(config, "node-zone") == "west");
  CHECK(config.TakeWarnings().empty());
  CHECK(Set(config, {"availability-zone", "east\r\nrole:slave"}) != "OK");
  CHECK(Set(config, {"availability-zone", "east"}) == "OK");
  CHECK(GetOne(config, "availability-zone") == "east");
  const Config both = Loaded({.arguments = {"--node-zone", "a", "--availability-zone", "b"}});
  CHECK(both.settings().node_zone == "a");
}

TEST_CASE("config: REWRITE is not overruled by an include, and writes an empty list") {
  const Directory directory;
  const std::string other = directory.Write("b.conf", "hz 20\nsave 1 1\n");
  const std::string file = directory.Write("a.conf", "hz 30\ninclude " + other + "\n");
  Config config = Loaded({.arguments = {file}});
  REQUIRE(Set(config, {"hz", "40", "save", ""}) == "OK");
  REQUIRE(config.Rewrite().has_value());
  const Config again = Loaded({.arguments = {file}});
  CHECK(again.settings().hz == 40);
  CHECK(again.settings().save.empty());

  REQUIRE(Set(config, {"save", "7 7"}) == "OK");
  REQUIRE(config.Rewrite().has_value());
  CHECK(GetOne(Loaded({.arguments = {file}}), "save") == "7 7");
  const std::string once = directory.Read("a.conf");
  REQUIRE(config.Rewrite().has_value());
  CHECK(directory.Read("a.conf") == once);
}

TEST_CASE("config: every default survives being written and read") {
  const Directory directory;
  const Config config = Loaded({});
  std::string text;
  for (const server::Setting& setting : server::AllSettings()) {
    if (!setting.is_refused()) text += server::FormatLine(setting, config.settings()) + "\n";
  }
  const Config again = Loaded({.arguments = {directory.Write("a.conf", text)}});
  for (const auto& [name, value] : config.Get(std::vector<std::string_view>{"*"})) {
    CHECK(GetOne(again, name) == value);
  }
}

}  // namespace
