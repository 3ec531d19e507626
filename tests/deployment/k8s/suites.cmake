# The manifests, the chart and the alerts.

foreach(area alerts chart compose manifests)
  loom_test(k8s.${area} 300 tests/run tests/deployment/k8s/test_${area}.py)
endforeach()
foreach(area backup server)
  loom_test(k8s.${area} 300 tests/run tests/deployment/k8s/test_${area}.py ${server})
endforeach()
foreach(area chart_running master_service scale)
  loom_test(k8s.${area} 600 tests/run tests/deployment/k8s/test_${area}.py ${server} $<TARGET_FILE:loomcache_admin>)
endforeach()
loom_test(k8s.real_api 1800 tests/run tests/deployment/k8s/test_real_api.py ${server})
loom_test(nightly.kubernetes 7200 tests/run kubernetes --without upgrade-*)
loom_test(release.kubernetes_upgrades 7200 tests/run kubernetes upgrade-*)
