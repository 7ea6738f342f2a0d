"""A Django project with one task. test/sources/suite/sources.py describes the commands."""

import os
import sys
import time
from pathlib import Path

import django
from django.conf import settings
from django.core.management import call_command

settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}},
    INSTALLED_APPS=["django_tasks_db"],
    TASKS={"default": {"BACKEND": "django_tasks_db.DatabaseBackend"}},
)
django.setup()

from django.tasks import task  # noqa: E402


@task
def hold(name):
    with open(name, "a", encoding="ascii") as starts:
        print(os.environ["WORKER"], file=starts)
    while not Path(f"{name}.finish").exists():
        time.sleep(0.1)
    if Path(f"{name}.fail").exists():
        raise RuntimeError("the job failed")


if sys.argv[1] == "install":
    call_command("migrate", verbosity=0)
if sys.argv[1] == "work":
    named = ["--worker-id", os.environ.get("QL3_WORKER", "worker")] if os.environ.get("NAMED") else []
    call_command("db_worker", "--interval=0.3", "--no-startup-delay", *named)
for job in sys.argv[2:]:
    hold.enqueue(job)
