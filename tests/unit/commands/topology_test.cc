#include "server/api/topology.h"

#include <doctest/doctest.h>

TEST_CASE("topology: a node's name is found in the log, whatever it begins with") {
  server::Topology topology;
  const std::string name = "00ab00cd00ef0000000000000000000000000001";
  server::ClusterNode& node = topology.nodes.emplace_back();
  node.id = 0x00ab'00cd'00ef'0000;
  node.name = name;
  CHECK(server::NameOf(topology, node.id) == name);
  CHECK(server::NameOf(server::Topology(), node.id) == name.substr(0, 12));
}
