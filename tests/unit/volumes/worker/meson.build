unit_sources += files(
  'test_intent.cpp',
  'test_intent_log.cpp',
  'test_new_volume.cpp',
  'test_plan_create.cpp',
  'test_plan_remove.cpp',
  'test_plan_resize.cpp',
  'test_plan_snapshot.cpp',
  'test_plan_tags.cpp',
  'test_removal.cpp',
  'test_repair.cpp',
  'test_udev_backlog.cpp',
  'test_udev_scans.cpp',
  'test_volume_node.cpp',
)
unit_deps += [worker_dep]
