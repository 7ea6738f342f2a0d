// The order of precedence among all evidence about a worker. Each row can decide whether a job runs
// twice. README.md prints this table, and a unit test compares the two.
#pragma once

#include <span>
#include <string_view>

#include "client/worker/evidence.hpp"

namespace ql3 {

struct EvidenceRank {
  Sign sign;
  Verdict verdict;
  std::string_view source;
  std::string_view description;
};

// Strongest first.
inline constexpr EvidenceRank evidence_ranks[] = {
    // Containers that share a host name also share PIDs, so `process:` can match a twin. A pod's
    // status lags, and a supervising process may keep the container up. The tag is unique.
    {Sign::wrapper_exit, Verdict::not_running, "`ql3 run`",
     "The wrapper observed the exit of the worker's process tree, or of the job's process"},

    // An OOM kill takes the wrapper with it, and leaves a lease that is valid for a while. The
    // restarted container usually has the same PIDs.
    {Sign::container_exit, Verdict::not_running, "`kubernetes:`",
     "The kubelet reported the exit of the worker's container"},

    // A process that left the wrapper's tree, as under pm2 or sudo, is not frozen when the lease
    // expires. A pod can vanish from the API while its processes run.
    {Sign::process_running, Verdict::running, "`process:`",
     "The job's process exists, and is not frozen"},

    // A child of a prefork server or of a Node.js cluster dies, while its parent, its wrapper and
    // its pod stay up.
    {Sign::process_exit, Verdict::not_running, "`process:`",
     "The job's process is gone, and was seen here or stated its namespace"},

    // A pod that is cut off from the database but not from its kubelet keeps running, while its
    // wrapper has frozen the worker for good.
    {Sign::lease_expired, Verdict::not_running, "`ql3 run`", "The wrapper's lease has expired"},

    // Either a child died before a survey saw it, or the worker is alive on a host of the same name
    // or calls itself HOST:PORT. The lease and the pod would hide the first case indefinitely.
    {Sign::process_unseen, Verdict::unknown, "`process:`",
     "The job's process is missing under a live wrapper, and was never seen"},

    // A child of Celery's prefork pool is killed. Its pod keeps running.
    {Sign::child_missing, Verdict::unknown, "`ql3 run`",
     "The wrapper is alive, but the process that took the job may have ended"},

    // During a partition, and after it if no other wrapper is left to expire the lease.
    {Sign::maybe_frozen, Verdict::unknown, "Either probe",
     "The lease has lapsed, and the process is frozen or only the pod is known to run"},

    // The supervisor of one pod does not see the processes of another with the same host name.
    {Sign::pod_running, Verdict::running, "`kubernetes:`", "The worker's container runs"},

    // The usual death of an unwrapped worker. A wrapped one gets here after a reboot or a container
    // restart, whose stale lease would only delay its jobs.
    {Sign::process_missing, Verdict::not_running, "`process:`",
     "The host that the job names has no such process"},

    // A force-deleted pod that outlives every bound still renews its lease.
    {Sign::lease_held, Verdict::running, "`ql3 run`", "The wrapper holds its lease"},

    // The death is only inferred, from the node's heartbeat or from an operator's taint.
    {Sign::pod_gone, Verdict::not_running, "`kubernetes:`",
     "The pod is gone without a final status, and its node must have stopped it"},

    // With a supervisor on each host, only one can see that a silent wrapper's worker still runs.
    {Sign::process_elsewhere, Verdict::unknown, "`process:`",
     "The wrapper is silent, but the supervisor on its host has since seen the process"},

    // Not evidence: a lost host and a host that is cut off look the same. The user asked for it.
    {Sign::presumed_dead, Verdict::not_running, "`ql3 run`",
     "The wrapper is presumed dead, under `--presume-dead`"},
};

// The answer of the strongest evidence. If there is none, the first unknown answer from a source
// that can reach the worker, because its reason names the remedy.
ProbeAnswer prevailing_answer(std::span<Evidence> evidence);

}  // namespace ql3
