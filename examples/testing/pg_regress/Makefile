# "make installcheck" runs these tests in the existing database test_shop, so it needs no superuser.
REGRESS = fenced due
REGRESS_OPTS = --use-existing
override CONTRIB_TESTDB = test_shop

PG_CONFIG ?= pg_config
PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)
