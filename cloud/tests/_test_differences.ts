/** The rows of `pg_settings`, `pg_database` and `CONFIG GET *` in which `run` and `run --real` differ. */

/** Stands for the value of a row that a server lacks. */
export const MISSING = "(missing)";
const ANY = /^(?!\(missing\))/;
const NUMBER = /^\d+$/;

/** Our value and the installed program's. */
type Values = readonly [string | RegExp, string | RegExp];

interface KnownDifference {
  readonly because: string;
  /** By the name of a setting, or of a column of `pg_database`. */
  readonly rows: Readonly<Record<string, Values>>;
  /** Whether a service that is started by its name does not have it. */
  readonly needsImage?: true;
  /** Whether it depends on the project, the build or the machine. Any other fails the test once it is gone. */
  readonly varies?: true;
}

function each(names: readonly string[], values: Values): Record<string, Values> {
  return Object.fromEntries(names.map((name) => [name, values]));
}

const OWN_PORT: KnownDifference = {
  because: "Each server takes a free port.",
  varies: true,
  rows: { port: [NUMBER, NUMBER] },
};

/** With PostgreSQL 15. */
const POSTGRES: readonly KnownDifference[] = [OWN_PORT, {
  because: "Only an installed server has files and a socket.",
  rows: {
    ...each(
      ["config_file", "data_directory", "hba_file", "ident_file", "unix_socket_directories"],
      ["", /groundwork-real-/],
    ),
    listen_addresses: ["localhost", "127.0.0.1"],
  },
}, {
  because:
    "Ours shows the defaults and has no disk. The installed one syncs nothing, and has a small log for quick forks.",
  rows: {
    ...each(["fsync", "full_page_writes"], ["on", "off"]),
    max_wal_size: ["1024", "64"],
    min_wal_size: ["80", "5"],
    wal_buffers: ["512", "128"],
    wal_segment_size: ["16777216", "1048576"],
  },
}, {
  because:
    "Ours has no JIT, parallel workers, shared scans, shared memory or frozen transaction IDs.",
  rows: {
    ...each(["jit", "synchronize_seqscans"], ["off", "on"]),
    ...each(["max_parallel_maintenance_workers", "max_parallel_workers_per_gather"], ["0", "2"]),
    max_parallel_workers: ["0", "8"],
    ...each(["shared_memory_size", "datfrozenxid", "datminmxid"], ["0", NUMBER]),
  },
}, {
  because:
    "These limit our own executor, whose rows take more room. The installed one keeps its plans.",
  rows: { work_mem: ["65536", "4096"], temp_file_limit: ["4194304", "-1"] },
}, {
  because:
    "The image refuses PREPARE TRANSACTION by default. Ours has always taken it, and tests may rely on that.",
  needsImage: true,
  rows: { max_prepared_transactions: ["100", "0"] },
}, {
  because: "Our log is always in UTC, whatever TZ the container has.",
  needsImage: true,
  rows: { log_timezone: ["UTC", "Asia/Tokyo"] },
}, {
  because: "Our orders come from no C library, so they have no version.",
  needsImage: true,
  rows: { datcollversion: ["null", /^[\d.]+$/] },
}, {
  because:
    "The values are the same. PostgreSQL prints modes in octal, and hides the command while archiving is off.",
  rows: {
    archive_command: ["", "(disabled)"],
    data_directory_mode: ["448", "0700"],
    log_file_mode: ["384", "0600"],
    unix_socket_permissions: ["511", "0777"],
  },
}, {
  because: "They describe the release, its build or the kernel.",
  varies: true,
  rows: {
    server_version: ["15.0", /^15\./],
    server_version_num: ["150000", /^15/],
    ssl_library: ["", "OpenSSL"],
    // PostgreSQL has it from 15.20 on.
    composite_type_mismatch: ["error", MISSING],
    shared_memory_size_in_huge_pages: ["-1", NUMBER],
    ...each(["tcp_keepalives_count", "tcp_keepalives_idle", "tcp_keepalives_interval"], [
      "0",
      NUMBER,
    ]),
    ...each(["extension_destdir", "output_plugin_libraries", "restrict_nonsystem_relation_kind"], [
      MISSING,
      ANY,
    ]),
  },
}, {
  because: "They switch off parts of our own planner.",
  rows: each([
    "enable_constant_folding",
    "enable_decorrelation",
    "enable_join_reordering",
    "enable_postgres_order",
    "enable_pushdown",
  ], ["on", MISSING]),
}, {
  because:
    "PostgreSQL hides the first, and lists the others only once a session has loaded their library.",
  rows: each([
    "default_with_oids",
    "pg_trgm.similarity_threshold",
    "pg_trgm.strict_word_similarity_threshold",
    "pg_trgm.word_similarity_threshold",
    "plpgsql.check_asserts",
    "plpgsql.extra_errors",
    "plpgsql.extra_warnings",
    "plpgsql.print_strict_params",
    "plpgsql.variable_conflict",
  ], [ANY, MISSING]),
}];

/** With Redis 7.0. */
const REDIS: readonly KnownDifference[] = [OWN_PORT, {
  because: "Only an installed server has a folder.",
  rows: { dir: [".", /groundwork-real-/] },
}, {
  because: "Ours has no files in memory, whatever the project asks for.",
  rows: { appendonly: ["no", "yes"] },
  varies: true,
}, {
  because: "A reset needs DEBUG, which has a secret name.",
  rows: { "enable-debug-command": ["no", "yes"] },
}, {
  because:
    "They tune the process, the allocator and the files of Redis, and no reply depends on them.",
  rows: {
    ...each([
      "aof-rewrite-incremental-fsync",
      "crash-log-enabled",
      "crash-memcheck-enabled",
      "disable-thp",
      "dynamic-hz",
      "jemalloc-bg-thread",
      "rdb-save-incremental-fsync",
      "rdbcompression",
      "set-proc-title",
    ], ["no", "yes"]),
    ...each(["aof_rewrite_cpulist", "bgsave_cpulist", "bio_cpulist", "server_cpulist"], [
      MISSING,
      "",
    ]),
  },
}, {
  because: "Ours does not wait for replicas unless it is told to.",
  rows: { "repl-diskless-sync-delay": ["0", "5"], "shutdown-timeout": ["0", "10"] },
}, {
  because:
    "Ours also lists hidden settings, and those of other versions and of Valkey, since it reads their files.",
  rows: each([
    "aof-load-corrupt-tail-max-size",
    "aof-rewrite-cpulist",
    "array-slice-size",
    "array-sparse-kmax",
    "array-sparse-kmin",
    "bgsave-cpulist",
    "bio-cpulist",
    "close-on-oom",
    "cluster-announce-human-nodename",
    "cluster-compatibility-sample-ratio",
    "cluster-ping-interval",
    "cluster-slot-migration-handoff-max-lag-bytes",
    "cluster-slot-migration-max-archived-tasks",
    "cluster-slot-migration-sync-buffer-drain-timeout",
    "cluster-slot-migration-write-pause-timeout",
    "cluster-slot-stats-enabled",
    "dual-channel-replication-enabled",
    "extended-redis-compatibility",
    "gopher-enabled",
    "hide-user-data-from-log",
    "import-mode",
    "key-load-delay",
    "key-memory-histograms",
    "lazyexpire-nested-arbitrary-keys",
    "list-max-ziplist-entries",
    "list-max-ziplist-value",
    "loading-process-events-interval-bytes",
    "locale-collate",
    "lookahead",
    "lua-enable-deprecated-api",
    "lua-replicate-commands",
    "max-new-connections-per-cycle",
    "max-new-tls-connections-per-cycle",
    "prefetch-batch-max-size",
    "primaryauth",
    "primaryuser",
    "rdb-key-save-delay",
    "repl-rdb-channel",
    "replica-full-sync-buffer-limit",
    "replica-lazy-expire",
    "server-cpulist",
    "set-max-listpack-entries",
    "set-max-listpack-value",
    "slowlog-entry-max-argc",
    "slowlog-entry-max-string-len",
    "stream-idmp-duration",
    "stream-idmp-maxsize",
    "tls-auth-clients-user",
    "use-exit-on-panic",
    "vset-force-single-threaded-execution",
    "watchdog-period",
  ], [ANY, MISSING]),
}];

export const DIFFERENCES = { postgres: POSTGRES, redis: REDIS };
