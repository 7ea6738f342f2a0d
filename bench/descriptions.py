"""The name and method of each engine benchmark, by the code that selects it on the command line."""

BENCHMARKS: dict[str, tuple[str, str]] = {
    "S1": ("Backlog size", "The cost of claiming 16 jobs from a large backlog, relative to a small one."),
    "S2": ("Claim overhead", "One client claims and settles batches of 128, relative to bare statements."),
    "S3": ("Throughput against plain SQL", "One client claims batches of 16 behind jobs that await a retry, or from a burst."),
    "S4": ("Unclaimable jobs", "The cost of a claim behind parked, waiting, resolved and claimed jobs, relative to none."),
    "S5": ("Concurrent supervisors", "The throughput of four clients, relative to one."),
    "S6": ("Old snapshot", "The throughput of two clients while another session holds a snapshot open."),
    "S7": ("Idle claims", "The cost of a claim that finds no job."),
    "S8": ("Backend memory", "Memory growth for one claim of 128 jobs, and over a long session."),
    "S9": ("Dispatch throughput", "Claim, permit and settle, each flushed to disk, relative to three bare statements."),
    "S10": ("Late jobs", "Passes until a job listed behind claimed ones is found, relative to the documented bound."),
    "S12": ("Custom probes", "Requeueing a dead node's jobs with a Python probe that takes batches, or starts for each job."),
    "S13": ("Real queues", "The time from killing a real queue's worker until its jobs run again."),
}

# The figures that docs/6-reference/performance.md shows, by benchmark and by the start of the figure's description.
SUMMARY: dict[str, tuple[str, ...]] = {
    "S1": ("1,000,000 new jobs relative to 1,000: time",),
    "S2": ("throughput relative to",),
    "S3": ("1,000 older jobs", "100,000 older jobs", "a burst of"),
    "S5": ("new jobs", "previously claimed jobs"),
    "S6": ("last 10 s", "after the snapshot", "without a snapshot: last 10 s", "plain SQL"),
    "S7": ("100,000 listed, none claimable: WAL", "100,000 listed, none claimable: time", "plain SQL"),
    "S9": ("dispatches/s",),
}
