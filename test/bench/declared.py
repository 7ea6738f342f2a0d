"""Workloads for the presets that only declare the options of --table. Each job is a copy of one that the real library has enqueued."""

from dataclasses import dataclass

from presets.batches import SERIES, Batch


@dataclass(frozen=True)
class Declared:
    name: str
    table: str
    waiting: str
    take: str
    finish: str = ""  # assignments; otherwise the library deletes a finished job
    key: str = "id"
    key_type: str = "bigint"
    leading: str = "id"  # the columns up to the key, and their values in a new job
    values: str = "nextval('numbers')"
    schema: str = "public"

    @property
    def kind(self) -> str:
        return self.name.replace("-", "_")

    @property
    def template(self) -> str:
        """Moves the library's only job aside."""
        drops = ", ".join(f"DROP {column}" for column in self.leading.split())
        return f"CREATE TABLE template AS TABLE {self.table}; ALTER TABLE template {drops}; DELETE FROM {self.table}; CREATE SEQUENCE numbers"

    @property
    def batch(self) -> Batch:
        chosen = f"SELECT {self.key} FROM {self.table} WHERE {self.waiting} LIMIT %(count)s FOR UPDATE SKIP LOCKED"
        finish = f"UPDATE {self.table} SET {self.finish}" if self.finish else f"DELETE FROM {self.table}"
        own = "task_name = 'hold' AND " if self.key == "task_instance" else ""
        return Batch(f"INSERT INTO {self.table} SELECT {self.values}, template.* {SERIES}, template",
                     f"UPDATE {self.table} SET {self.take} WHERE {own}{self.key} = ANY (ARRAY({chosen})) RETURNING {self.key}",
                     f"{finish} WHERE {own}{self.key} = ANY (%(ids)s::text[]::{self.key_type}[])", "")


NOW = "extract(epoch FROM now())"
DECLARED = (
    Declared("db-scheduler", "scheduled_tasks", "task_name = 'hold' AND NOT picked",
             "picked = true, picked_by = %(name)s, last_heartbeat = now(), version = version + 1",
             key="task_instance", key_type="text", leading="task_name task_instance", values="'hold', nextval('numbers')"),
    Declared("delayed-job", "delayed_jobs", "locked_at IS NULL", "locked_at = now(), locked_by = %(name)s"),
    Declared("django-tasks-db", "django_tasks_database_dbtaskresult", "status = 'READY'", "status = 'RUNNING', started_at = now()",
             "status = 'SUCCESSFUL', finished_at = now()", key_type="uuid", values="gen_random_uuid()"),
    Declared("laravel", "jobs", "reserved_at IS NULL", f"reserved_at = {NOW}, attempts = attempts + 1"),
    Declared("pgqueuer", "pgqueuer", "status = 'queued'",
             "status = 'picked', queue_manager_id = md5(%(name)s)::uuid, updated = now(), heartbeat = now()"),
    Declared("symfony-messenger", "messenger_messages", "delivered_at IS NULL", "delivered_at = now()"),
)
