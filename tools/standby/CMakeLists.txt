# The commands of loomcache-admin for a standby.

loom_library(loom_standby SOURCES *.cc LINK loom_backup)
