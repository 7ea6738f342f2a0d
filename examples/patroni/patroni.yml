# One node of three, for ql3 in synchronous mode; docs/4-at-most-once/failover.md says why each setting is so.
scope: control
namespace: /service/
name: db1

restapi:
  listen: 0.0.0.0:8008
  connect_address: db1:8008

etcd3:
  hosts: [etcd1:2379, etcd2:2379, etcd3:2379]

bootstrap:
  dcs:
    ttl: 30
    loop_wait: 10
    retry_timeout: 10
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      parameters:
        synchronous_commit: "on"
        wal_log_hints: "on"
  initdb:
    - encoding: UTF8
    - data-checksums

postgresql:
  listen: 0.0.0.0:5432
  connect_address: db1:5432
  data_dir: /var/lib/postgresql/15/control
  bin_dir: /usr/lib/postgresql/15/bin
  authentication:
    superuser: {username: postgres}
    replication: {username: replicator}
  callbacks:
    on_role_change: &confirm >-
      /usr/local/lib/ql3-patroni-confirm --name db1 --prefix /service/control
      --dsn "host=/run/postgresql dbname=control user=postgres"
    on_start: *confirm

watchdog:
  mode: required
