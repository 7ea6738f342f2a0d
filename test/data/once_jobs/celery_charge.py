"""A Celery task that is itself the action, and has a result."""
import os

import ql3
from celery_tasks import app


@app.task(name="charge")
@ql3.once_or_raise(os.environ["DATABASE_URL"], request="order-{order}", item="card", action="charge")
def charge(order):
    return {"id": os.urandom(8).hex()}


def run_task():
    return charge.delay(17).get(timeout=240)
