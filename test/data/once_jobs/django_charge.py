"""A task of django-tasks that is itself the action, and has a result."""
import os
import time

import django
import ql3
from django_jobs import task

django.setup()


@task()
@ql3.once_or_raise("default", request="order-{order}", item="card", action="charge")
async def charge(order):
    return {"id": os.urandom(8).hex()}


def run_task():
    result = charge.enqueue(17)
    while not result.is_finished:
        time.sleep(0.2)
        result.refresh()
    return result.return_value  # raises if the task failed
