# Clusters that are larger than a unit test can be. docs/performance.md has the command for 200 nodes.
loom_library(loom_large_world SOURCES scale/*.cc LINK loom_peer)
loom_test_program(large_cluster SOURCES unit/cluster/world.cc large_cluster.cc LINK loom_large_world)
