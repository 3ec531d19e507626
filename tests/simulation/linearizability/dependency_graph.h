// A directed graph with labelled edges that finds a short cycle.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

namespace linearizability {

class DependencyGraph {
 public:
  struct Edge {
    size_t from;
    size_t to;
    std::string_view label;  // It must outlive the graph.
  };

  explicit DependencyGraph(size_t nodes) : out_(nodes) {}

  // Ignores an edge from a node to itself.
  void Add(const Edge& edge);
  // Returns the edges of a cycle in order, or none.
  std::vector<Edge> FindCycle() const;

 private:
  std::vector<Edge> ShortestCycleThrough(size_t start) const;

  std::vector<std::vector<Edge>> out_;
};

}  // namespace linearizability
