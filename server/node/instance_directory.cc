#include "server/node/instance_directory.h"

#include <filesystem>
#include <string_view>

#include "server/platform/config/growth_mode.h"
#include "storage/disk/file.h"
#include "storage/disk/small_file.h"

namespace server {
namespace {

constexpr std::string_view kDefaultName = "dump.rdb";

// The first file name that differs from its default identifies the instance.
std::string NameOf(const Settings& settings) {
  if (settings.dbfilename != kDefaultName) return settings.dbfilename;
  if (settings.appenddirname != "appendonlydir") return settings.appenddirname;
  if (settings.appendfilename != "appendonly.aof") return settings.appendfilename;
  const std::string nodes = std::filesystem::path(settings.cluster_config_file).filename().string();
  // A single server that becomes a cluster must keep its directory.
  const bool differs = settings.cluster_enabled && !GrowsFromOne(settings) && !nodes.empty() &&
                       nodes != "nodes.conf";
  return differs ? nodes : std::string(kDefaultName);
}

bool Exists(const std::string& path) { return storage::SystemDisk().Exists(path); }

std::string OwnerOf(const std::string& directory) {
  const std::string text = storage::ReadSmallFile(directory + "/instance");
  return text.substr(0, text.find('\n'));
}

// Tests the lock that storage::DataDirectory takes.
bool IsInUse(const std::string& directory) {
  const std::string path = directory + "/LOCK";
  if (!Exists(path)) return false;
  const auto lock = storage::SystemDisk().Lock(path);
  return !lock && lock.error().code == storage::Code::kInvalid;
}

}  // namespace

std::string InstanceDirectory(const Settings& settings) {
  const std::string directory = settings.dir.empty() ? "." : settings.dir;
  const std::string name = NameOf(settings);
  const std::string own = directory + "/" + (name.empty() ? "unnamed" : name) + ".d";
  const bool is_default = name == kDefaultName;
  if (!Exists(directory + "/node.meta")) return is_default ? directory : own;
  const std::string owner = OwnerOf(directory);
  if (!owner.empty()) return owner == name ? directory : own;
  return Exists(own + "/node.meta") || (!is_default && IsInUse(directory)) ? own : directory;
}

storage::Status ClaimDirectory(const Settings& settings, const std::string& directory,
                               storage::Disk& disk) {
  const std::string path = directory + "/instance";
  const bool is_shared = directory == (settings.dir.empty() ? "." : settings.dir);
  if (!is_shared || Exists(path)) return {};
  const std::string text = NameOf(settings) + "\n";
  auto file = disk.CreatePreallocated(path + ".tmp", text.size());
  if (!file) return std::unexpected(file.error());
  if (storage::Status status = (*file)->WriteAt(0, text); !status) return status;
  if (storage::Status status = (*file)->SyncData(); !status) return status;
  return disk.Rename(path + ".tmp", path);
}

std::vector<std::string> FilesOfRedis(const Settings& settings) {
  std::vector<std::string> found;
  for (const std::string& name :
       {settings.dbfilename, settings.appenddirname, settings.appendfilename}) {
    const std::string path = settings.dir + "/" + name;
    if (!name.empty() && Exists(path)) found.push_back(path);
  }
  return found;
}

}  // namespace server
