"""Workers that are only a tagged session, for scenarios that need each statement under their control."""

import itertools

from wrapped import until

numbers = itertools.count(1)
# For the sources of table.sql, as SET lists: how a worker takes a job, how the queue's timeout gives it to another, a harmless edit,
# and the end of a job. None deletes the row.
WRITES = {
    "db_scheduler": ("picked = true, picked_by = %(me)s, last_heartbeat = now()", "picked_by = %(me)s, last_heartbeat = now()",
                     "priority = 9", None),
    "delayed_job": ("locked_at = now(), locked_by = %(me)s", "locked_at = now(), locked_by = %(me)s", "priority = 9", None),
    "django_tasks_db": ("status = 'RUNNING', started_at = now()", "started_at = now()", "priority = 9", "status = 'SUCCESSFUL'"),
    "laravel": ("reserved_at = 1, attempts = attempts + 1", "reserved_at = reserved_at + 90, attempts = attempts + 1",
                "queue = 'high'", None),
    "pgqueuer": ("status = 'picked', queue_manager_id = gen_random_uuid(), heartbeat = now()",
                 "queue_manager_id = gen_random_uuid(), heartbeat = now()", "created = '2020-01-01'", None),
    "symfony_messenger": ("delivered_at = timezone('UTC', now())", "delivered_at = delivered_at + interval '1 hour'", "queue_name = 'high'", None),
    "tasks": ("status = 'running', attempts = attempts + 1", "attempts = attempts + 1", "priority = 9", "status = 'done'")}


class SessionWorker:
    def __init__(self, site, wrapped=True):
        self.site, self.tag = site, f"ql3:{next(numbers):016x}" if wrapped else "web"
        self.db, self.jobs = site.connect(application_name=self.tag), set()
        site.outcome.sessions.append(self)
        if wrapped:
            self.call("register(%s, '1 hour', 'elsewhere', 1, '1 second', false)", self.tag)

    def call(self, function, *values):
        return self.site.db.rows(f"SELECT {self.site.own('incarnation')}_{function}", *values)

    def write(self, job, assignments):
        source = self.site.source
        change = f"UPDATE {source.table} SET {assignments}" if assignments else f"DELETE FROM {source.table}"
        key = "ROW(task_name, task_instance)::text" if source.kind == "db_scheduler" else "id"
        with self.db.connection.cursor() as cursor:
            cursor.execute(f"{change} WHERE {key} = %(id)s", {"id": self.site.ids[job], "me": self.tag})
            assert cursor.rowcount == 1

    def take(self, job):
        self.write(job, WRITES[self.site.kind][0])
        for other in self.site.outcome.sessions:
            other.jobs.discard(job)
        self.jobs.add(job)

    def take_over(self, job):
        self.write(job, WRITES[self.site.kind][1])
        self.jobs.add(job)

    def edit(self, job):
        self.write(job, WRITES[self.site.kind][2])

    def finish(self, job):
        self.write(job, WRITES[self.site.kind][3])

    def die(self):
        self.db.connection.close()
        self.call("exit(%s, 9)", self.tag)
        until(lambda: not self.call("release()"), "the release")
