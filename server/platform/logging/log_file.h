// The file that `logfile` names, for spdlog. It may be moved away, removed or truncated at any
// time: the next line goes into a file of that name again, so logrotate needs neither a signal nor
// `copytruncate`.
#pragma once

#include <spdlog/sinks/base_sink.h>

#include <mutex>
#include <string>

namespace server {

class LogFile : public spdlog::sinks::base_sink<std::mutex> {
 public:
  explicit LogFile(std::string path) : path_(std::move(path)) {}
  ~LogFile() override;

  // Creates the file and its directory if needed. Returns false and sets errno on failure.
  bool Open();

 protected:
  void sink_it_(const spdlog::details::log_msg& message) override;
  void flush_() override {}  // Each line is written at once.

 private:
  bool IsInPlace() const;

  const std::string path_;
  int fd_ = -1;
};

}  // namespace server
