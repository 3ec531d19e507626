# The commands backup and restore of loomcache-admin, and the timer that schedules backups.

loom_library(loom_backup SOURCES *.cc LINK loom_admin_frame loom_changes loom_copier loom_inspector)

install(FILES systemd/loomcache-backup.timer DESTINATION lib/systemd/system)
install(SCRIPT systemd/install.cmake)
