# A job for GitHub Actions. The project has ql3 as the submodule vendor/ql3, and template.sql in its top directory.
name: tests
on: push
jobs:
  tests:
    runs-on: ubuntu-latest
    container: python:3.15
    env:
      LANG: C.UTF-8  # without a locale, the server's encoding would be SQL_ASCII
      SHOP_PASSWORD: shop
    steps:
      - run: pip install 'psycopg[binary]' pytest-xdist
      - uses: actions/checkout@v4
        with:
          submodules: true
      - run: make -C vendor/ql3 deps install-extension
      - run: >
          pg_virtualenv -o ql3.testing=on sh -ec 'psql -v ON_ERROR_STOP=1 -f template.sql;
          PGUSER=shop PGPASSWORD=$SHOP_PASSWORD PYTHONPATH=vendor/ql3/clients/python python3 -m pytest -n 2 --ignore vendor'
