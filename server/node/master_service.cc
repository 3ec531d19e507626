#include "server/node/master_service.h"

#include <utility>

#include "server/platform/logging/logging.h"

namespace server {
namespace {

// Well within the preStop pause, so that all pods are selected before a deleted master stops.
constexpr uint64_t kServiceReviewEveryMs = 2000;
constexpr uint64_t kServiceWarnEveryMs = 60'000;
// A deposed master learns of its successor long before that many reviews. A master that outlasts
// them has found the term of an earlier cluster, such as one whose volumes were deleted.
constexpr int kOutrankedReviewsMax = 5;

KubernetesApi::Selection MasterPodOf(const Topology& topology) {
  const PartitionPlacement& partition = topology.partitions[kMasterPartition];
  const ClusterNode* const node = topology.Find(partition.leader);
  if (node == nullptr) return {};
  return {.pod = node->hostname.substr(0, node->hostname.find('.')), .term = partition.term};
}

}  // namespace

MasterService::MasterService(std::string name, const std::string& namespace_name)
    : name_(std::move(name)), api_(namespace_name) {}

void MasterService::Tick(const Topology& topology, uint64_t now_ms) {
  if (stage_ == Stage::kReviewed) OnReviewed(now_ms);
  if (stage_ != Stage::kIdle || !topology.formed) return;
  const bool is_master = topology.partitions[kMasterPartition].leader == topology.self;
  if (Selection master = MasterPodOf(topology); master != master_) {
    master_ = std::move(master);
    outranked_count_ = 0;
  } else if (now_ms < due_ms_ || (is_settled_ && !is_master)) {
    return;
  }
  const bool overrules = is_master && outranked_count_ >= kOutrankedReviewsMax;
  stage_ = Stage::kReviewing;
  worker_.Submit([this, master = master_, overrules] {
    outcome_ = Review(master, overrules);
    stage_ = Stage::kReviewed;
  });
}

// The term in the Service fences a node whose master is outdated, and the Service's version fences
// a write that was delayed. Any node may remove a pod that is not ready, because that is never
// wrong.
//
// The selector leaves readiness and addresses to Kubernetes. With an EndpointSlice of our own, the
// Service would have no endpoints until a pod has reached the API.
MasterService::Outcome MasterService::Review(const Selection& master, bool overrules) {
  const auto service = api_.Read(name_);
  if (!service) return {.selection = {}, .error = service.error()};
  const bool is_current =
      !master.pod.empty() && (master.term >= service->selection.term || overrules);
  Selection wanted = is_current ? master : service->selection;
  Outcome outcome{.selection = service->selection};
  if (!wanted.pod.empty()) {
    const auto is_ready = api_.IsReady(wanted.pod);
    if (!is_ready) outcome.error = is_ready.error();
    if (!is_ready.value_or(false)) wanted.pod.clear();
  }

  KubernetesApi::Result<std::optional<KubernetesApi::Service>> written = std::optional(*service);
  if (wanted != service->selection) {
    written = api_.Select(*service, wanted);
    if (written && *written) {
      outcome.selection = (*written)->selection;
      logging::Info("Service {} now leads to {} term={}", name_,
                    wanted.pod.empty() ? "all pods" : wanted.pod, wanted.term);
    }
  }
  if (written && *written) written = api_.Disown(**written);
  if (!written) outcome.error = written.error();
  outcome.has_lost_race = written && !*written;
  return outcome;
}

void MasterService::OnReviewed(uint64_t now_ms) {
  constexpr uint64_t kAfterRaceMs = 100;
  stage_ = Stage::kIdle;
  const Selection& found = outcome_.selection;
  const bool has_failed = !outcome_.error.empty();
  due_ms_ = now_ms + (outcome_.has_lost_race ? kAfterRaceMs : kServiceReviewEveryMs);
  is_settled_ =
      !has_failed && !outcome_.has_lost_race && (found.pod.empty() || found.pod == master_.pod);
  outranked_count_ = found.term > master_.term ? outranked_count_ + 1 : 0;

  if (has_failed && (!is_failing_ || now_ms - warned_ms_ >= kServiceWarnEveryMs)) {
    warned_ms_ = now_ms;
    logging::Warn("Service {} may not lead to the master: {}", name_, outcome_.error);
  }
  if (!has_failed && is_failing_) logging::Info("Service {} follows the master again", name_);
  is_failing_ = has_failed;
}

}  // namespace server
