"""Settings for "python -m django test --settings settings". PGHOST and the like name the test server."""
INSTALLED_APPS = ["shop"]
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "shop", "TEST": {"TEMPLATE": "shop_template"}}}
