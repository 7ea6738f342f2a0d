"""ql3 watch finds a queue by its tables. Every cell of that mode shows that it does."""

from suite import PROGRAM, only, scenario

# Applications use these names for tables of their own.
OTHER_COLUMNS = {"laravel": "jobs DROP available_at", "db_scheduler": "scheduled_tasks DROP last_success"}


@scenario(only("watch", because="ql3 supervise detects no queue"),
          lambda source, _: "--table is never detected" if source.kind == "tasks" else None,
          ci=["db_scheduler", "delayed_job", "django_tasks_db", "laravel", "pgqueuer"])
def by_columns(site):
    site.has(site.ql3("watch", "--dry-run"), f"ql3_queue_{site.kind}", "the queue is detected")
    if site.kind in OTHER_COLUMNS:
        site.db.rows(f"ALTER TABLE {OTHER_COLUMNS[site.kind]}")
        site.ok(site.start(PROGRAM, "watch", "--dry-run").expect("found no queue"), "a table of that name with other columns is not")
