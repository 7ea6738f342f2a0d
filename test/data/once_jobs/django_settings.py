"""A Django project for the django-tasks recipe of docs/4-at-most-once/jobs.md. libpq's environment names the server."""
import os

SECRET_KEY = "test"
USE_TZ = True
INSTALLED_APPS = ["django_tasks_db"]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}}
TASKS = {"default": {"BACKEND": "django_tasks_db.DatabaseBackend"}}
