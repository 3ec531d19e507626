// The last two steps of a node's start: letting clients in, and reporting that the node is ready.
#pragma once

#include <cstdint>

#include "server/info/probes.h"
#include "server/platform/config/settings.h"

namespace server {

// Decides when to accept clients. A refused client tries another node at once, whereas an
// incomplete slot map, LOADING or CLUSTERDOWN would fail its commands. Each stage has a time limit,
// so that operators can look into a slow start.
class ListenGate {
 public:
  enum class Stage {
    kSearching,  // It has no cluster, and has not tried all of its seeds.
    kJoining,    // It has found a cluster that has not admitted it yet.
    kNoUsers,    // It is a member, but does not know the cluster's users. This has no limit.
    kLoading,    // It loads its data, or does not know every leader.
    kDone,       // It can serve, or it waits to found a cluster.
  };

  // Returns true once, when the ports are to be opened.
  bool Opens(Stage stage, uint64_t now_ms);
  bool open() const { return open_; }
  void OnListening() { listening_ = true; }
  bool listening() const { return listening_; }  // The client ports accept connections.

 private:
  Stage stage_ = Stage::kDone;
  uint64_t since_ms_ = 0;
  bool open_ = false;
  bool listening_ = false;
};

// Judges the node's readiness until it is first ready, and keeps the service manager informed.
class StartWatch {
 public:
  StartWatch(const Settings& settings, Probes& probes) : settings_(settings), probes_(probes) {}

  void Tick(uint64_t now_ms);

 private:
  void OnVerdict(const http::ReadyVerdict& verdict);

  const Settings& settings_;
  Probes& probes_;
  uint64_t now_ms_ = 0;
  uint64_t next_poll_ms_ = 0;
  uint64_t next_status_ms_ = 0;
  bool ready_ = false;
};

}  // namespace server
