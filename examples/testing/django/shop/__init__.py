"""A Django application with one payment."""
