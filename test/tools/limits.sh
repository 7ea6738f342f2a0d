# shellcheck shell=bash
# The product's time limits are out of reach, so that a slow machine fails no test. The test of a limit sets its own value.
export QL3_LOCK_LIMIT=1min
export QL3_SERVER_SETTINGS='ql3.source_timeout=5min ql3.transition_timeout=5min ql3.claim_transaction_timeout=5min'
# glibc fills freed and new memory with a pattern, so that a use after free fails a test. Its per-thread cache would skip that.
export GLIBC_TUNABLES=${GLIBC_TUNABLES:+$GLIBC_TUNABLES:}glibc.malloc.perturb=165:glibc.malloc.tcache_count=0
