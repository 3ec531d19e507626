#include "server/platform/logging/destinations.h"

#include <spdlog/sinks/stdout_color_sinks.h>
#include <spdlog/sinks/syslog_sink.h>
#include <spdlog/spdlog.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include <vector>

#include "server/platform/logging/log_file.h"

namespace server::logging {
namespace {

// In the order of SyslogFacility.
constexpr int kSyslogFacilities[] = {LOG_USER,   LOG_LOCAL0, LOG_LOCAL1, LOG_LOCAL2, LOG_LOCAL3,
                                     LOG_LOCAL4, LOG_LOCAL5, LOG_LOCAL6, LOG_LOCAL7};

}  // namespace

void SetFormat() { spdlog::set_pattern("%Y-%m-%dT%H:%M:%S.%e %P %l %v"); }

bool OpenDestinations(const Settings& settings) {
  std::vector<spdlog::sink_ptr> sinks;
  if (settings.logfile.empty()) {
    sinks.push_back(std::make_shared<spdlog::sinks::stdout_color_sink_mt>());
  } else {
    auto file = std::make_shared<LogFile>(settings.logfile);
    if (!file->Open()) {
      std::fprintf(stderr, "cannot open the log file %s: %s\n", settings.logfile.c_str(),
                   std::strerror(errno));
      return false;
    }
    sinks.push_back(std::move(file));
  }
  if (settings.syslog_enabled) {
    sinks.push_back(std::make_shared<spdlog::sinks::syslog_sink_mt>(
        settings.syslog_ident, LOG_PID | LOG_NDELAY | LOG_NOWAIT,
        kSyslogFacilities[static_cast<size_t>(settings.syslog_facility)],
        /*enable_formatting=*/false));
  }
  spdlog::set_default_logger(
      std::make_shared<spdlog::logger>("loomcache", sinks.begin(), sinks.end()));
  SetFormat();
  spdlog::flush_on(spdlog::level::info);
  return true;
}

}  // namespace server::logging
