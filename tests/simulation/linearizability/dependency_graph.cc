#include "tests/simulation/linearizability/dependency_graph.h"

#include <algorithm>
#include <deque>

namespace linearizability {

void DependencyGraph::Add(const Edge& edge) {
  if (edge.from != edge.to) out_[edge.from].push_back(edge);
}

// A depth-first search. It has its own stack, because paths are as long as the history.
std::vector<DependencyGraph::Edge> DependencyGraph::FindCycle() const {
  std::vector<size_t> followed(out_.size());
  std::vector<bool> on_path(out_.size());
  for (size_t root = 0; root < out_.size(); ++root) {
    for (std::vector<size_t> path = {root}; !path.empty();) {
      const size_t node = path.back();
      on_path[node] = followed[node] < out_[node].size();
      if (!on_path[node]) {
        path.pop_back();
        continue;
      }
      const size_t next = out_[node][followed[node]++].to;
      if (on_path[next]) return ShortestCycleThrough(next);
      path.push_back(next);
    }
  }
  return {};
}

std::vector<DependencyGraph::Edge> DependencyGraph::ShortestCycleThrough(size_t start) const {
  std::vector<const Edge*> reached_by(out_.size());
  for (std::deque<size_t> queue = {start}; reached_by[start] == nullptr; queue.pop_front()) {
    for (const Edge& edge : out_[queue.front()]) {
      if (reached_by[edge.to] != nullptr) continue;
      reached_by[edge.to] = &edge;
      queue.push_back(edge.to);
    }
  }
  std::vector<Edge> cycle = {*reached_by[start]};
  while (cycle.back().from != start) cycle.push_back(*reached_by[cycle.back().from]);
  std::ranges::reverse(cycle);
  return cycle;
}

}  // namespace linearizability
