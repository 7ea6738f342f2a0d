"""A Django project for the django-tasks recipe of docs/jobs.md. libpq's environment names the server."""
import os

SECRET_KEY = "test"
USE_TZ = True
INSTALLED_APPS = ["django_tasks", "django_tasks_db"]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": os.environ["PGDATABASE"]}}
TASKS = {"default": {"BACKEND": "django_tasks_db.DatabaseBackend"}}
