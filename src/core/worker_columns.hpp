// The columns of a source that identify a job's worker. The extension's survey and that of
// "ql3 watch" both group jobs by them.
#pragma once

namespace ql3 {

inline constexpr const char* identity_columns[] = {"worker_name",
                                                   "host",
                                                   "pid",
                                                   "pod",
                                                   "namespace",
                                                   "pod_uid",
                                                   "boot_id",
                                                   "pid_namespace",
                                                   "incarnation",
                                                   "incarnation_state",
                                                   "incarnation_status",
                                                   "incarnation_host",
                                                   "incarnation_silence",
                                                   "started_at"};

// A longer identity is reported as an empty one. Its jobs are then checked under a claim, from the
// whole row.
inline constexpr int worker_key_max = 2048;

}  // namespace ql3
