#include "apps/serve/redis/unused_directives.hpp"

namespace crema::cli::serving {

const std::vector<unused_directives>& all_unused_directives() {
  constexpr auto logged = unused_directives::treatment::logged, refused = unused_directives::treatment::refused;
  static const std::vector<unused_directives> all{
      {refused, "replicaof=no_one slaveof=no_one",
       "a node cannot follow a master. Nodes replicate each other: start this one with --join, or copy the data of a "
       "running Redis with `crema import redis://HOST:PORT`"},
      {refused, "loadmodule", "crema has no modules. Remove it if your clients use none of the module's commands"},
      {refused, "sentinel",
       "crema needs no separate Sentinel, because every node answers as one. --sentinel-port opens Sentinel's port"},
      {refused, "rdma-port=0", "crema does not support RDMA. Remove it, and point the clients at the port"},
      {refused, "tls-key-file-pass=", "crema reads only keys without a passphrase. `openssl pkey` removes it"},

      {logged, "maxmemory-samples maxmemory-eviction-tenacity lfu-*",
       "crema ranks all keys for eviction instead of sampling some, and needs no tuning"},
      {logged,
       "save appendfsync=always no-appendfsync-on-rewrite auto-aof-rewrite-* aof-* aof_* rdb-* rdbcompression "
       "rdbchecksum stop-writes-on-bgsave-error shutdown-on-sigint shutdown-on-sigterm",
       "crema syncs every write to its own database, and writes no RDB or append-only file. `crema backup` makes "
       "backups"},
      {logged, "daemonize=no pidfile= supervised syslog-*",
       "crema stays in the foreground, for a supervisor such as systemd or Docker"},
      {logged, "proto-max-bulk-len client-query-buffer-limit client-output-buffer-limit maxmemory-clients=0",
       "crema has fixed limits for clients, such as 16 MiB for a string"},
      {logged, "min-replicas-to-write=0 min-slaves-to-write=0",
       "a single node accepts writes, and a cluster needs two copies. `crema ctl bucket set NAME min_in_sync=N` "
       "changes that"},
      {logged, "cluster-announce-* replica-announce-* slave-announce-*", "--advertise sets the address of a node"},
      {logged,
       "repl-* replica-* slave-* masterauth masteruser primaryauth primaryuser min-replicas-max-lag min-slaves-max-lag "
       "dual-channel-replication-enabled propagation-error-behavior cluster-* slot-migration-* availability-zone "
       "import-mode shutdown-timeout",
       "nodes replicate and fail over by themselves, once others --join"},
      {logged,
       "tls-protocols tls-ciphers tls-ciphersuites tls-prefer-server-ciphers tls-dh-params-file tls-session-* "
       "tls-client-* tls-ca-cert-dir tls-auto-reload-interval",
       "crema offers TLS 1.2 and 1.3 with OpenSSL's default ciphers, and has one certificate and one authority file"},
      {logged,
       "*-max-listpack-* *-max-ziplist-* set-max-intset-entries list-compress-depth hll-sparse-max-bytes stream-* "
       "array-* hash-seed lazyfree-* activedefrag active-defrag-* active-expire-effort activerehashing hz dynamic-hz "
       "io-threads io-threads-do-reads events-per-io-thread *-cpulist *_cpulist jemalloc-bg-thread disable-thp "
       "oom-score-adj* lookahead prefetch-batch-max-size max-new-*-per-cycle key-memory-histograms tcp-backlog "
       "tcp-keepalive=300 mptcp socket-mark-id bind-source-addr unixsocketgroup rdma-* always-show-logo "
       "set-proc-title proc-title-template locale-collate crash-* ignore-warnings hide-user-data-from-log "
       "log-timestamp-format acllog-max-len latency-tracking=yes latency-tracking-info-percentiles commandlog-* "
       "slowlog-entry-* enable-*-command enable-protected-configs enable-debug-assert sanitize-dump-payload "
       "lua-replicate-commands lua-enable-* extended-redis-compatibility use-exit-on-panic watchdog-period "
       "gopher-enabled=no vset-* search-* ts-* bf-* cf-*",
       "crema has no such settings"},
  };
  return all;
}

} // namespace crema::cli::serving
