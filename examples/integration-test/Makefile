# Tests of a project that uses ql3, run by pg_regress against a server that has ql3 installed, and ql3.testing = on:
#
#   make installcheck                                   the server that PGHOST, PGPORT, ... name
#   pg_virtualenv -o ql3.testing=on make installcheck   a throw-away one (Debian's postgresql-common)
REGRESS = attach judge rights

PG_CONFIG ?= pg_config
PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)
