"""A number in a worker's name counts as a PID only after that process was seen. This records a sighting of one that has ended."""

import json
import os
import socket
from pathlib import Path

DEAD_PID = 4194303  # the kernel's highest number is one less


def facts_of_a_sighting(pid):
    """As src/client/evidence/process/facts.cpp stores them, for a process that started with this host or container."""
    namespace = os.readlink("/proc/self/ns/pid").strip("pid:[]")
    ticks = 0 if namespace == "4026531836" else int(Path("/proc/1/stat").read_text().rpartition(")")[2].split()[19])
    return {"host": socket.gethostname().lower(), "machine": "", "boot_id": Path("/proc/sys/kernel/random/boot_id").read_text().strip(),
            "pid_namespace": namespace, "created": ticks * 1_000_000 // os.sysconf("SC_CLK_TCK"), "pid": pid, "shared": False,
            **dict.fromkeys(("started", "since", "surely_since", "job", "seen_at"), 0)}


def sighting_of_the_dead(watcher_schema=None, pid=DEAD_PID):
    """The statement that records it for every kind of the extension, or of the watchers whose tables are in that schema."""
    table, kinds = ((f"{watcher_schema}.ql3_watch_sightings", f"{watcher_schema}.ql3_watch_sources") if watcher_schema
                    else ("ql3.worker_sightings", "ql3.ql3_kinds()"))
    facts = facts_of_a_sighting(pid)
    return (f"INSERT INTO {table} SELECT kind, 'process:{facts['host'].partition('.')[0]}:{pid}', 'test', '{json.dumps(facts)}', now(), now()"
            f" FROM {kinds} ON CONFLICT DO NOTHING")
