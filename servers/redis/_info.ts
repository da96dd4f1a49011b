/** The sections of INFO. */
import { VERSION } from "../../_internal/version.ts";
import { nowMicros } from "../../_internal/time.ts";
import { modulesInfo } from "./_modules.ts";
import { totalmem } from "node:os";
import { cpuUsage } from "node:process";
import type { Engine } from "./_engine.ts";
import { percentiles } from "./commands/server.ts";
import { replicationInfo } from "./replication/info.ts";

/** The field `miniredis_version` of INFO, which programs may read. */
const MINIREDIS_VERSION = "1.0.0";

/** The fields of INFO that come from persistence and sockets. */
export interface InfoExtras {
  /** Port that is listened on. */
  port: number;
  /** Path of the configuration file, or empty. */
  configFile: string;
  /** Fields of the persistence section. */
  persistence: Record<string, string | number>;
}

function human(bytes: number): string {
  if (bytes < 1024) return `${bytes}B`;
  const units = ["K", "M", "G", "T"];
  let value = bytes / 1024;
  let unit = 0;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${value.toFixed(2)}${units[unit]}`;
}

function commandStats(engine: Engine): Record<string, string> {
  const used = engine.commands.everything().filter(({ calls, rejected }) => calls + rejected > 0);
  return Object.fromEntries(used.map(({ fullName, calls, usec, rejected, failed }) => [
    `cmdstat_${fullName}`,
    `calls=${calls},usec=${Math.round(usec)},usec_per_call=${(calls && usec / calls).toFixed(2)},` +
    `rejected_calls=${rejected},failed_calls=${failed}`,
  ]));
}

function latencyStats({ commands, config }: Engine): Record<string, string> {
  if (!config.yes("latency-tracking")) return {};
  const wanted = config.text("latency-tracking-info-percentiles").split(" ").filter(Boolean).map(
    Number,
  );
  const used = commands.everything().filter(({ calls }) => calls > 0);
  return Object.fromEntries(
    used.map((one) => [`latency_percentiles_usec_${one.fullName}`, percentiles(one, wanted)]),
  );
}

/** Like Redis, INFO reports the memory of the process as of the last tenth of a second. */
const SAMPLE_MS = 100;
let sample: { takenAt: number; usage: Deno.MemoryUsage } | undefined;
let systemBytes: number | undefined;

/** 0 where the server may not ask: it needs no `--allow-sys`. */
function systemMemory(): number {
  const permission = globalThis.Deno?.permissions.querySync({
    name: "sys",
    kind: "systemMemoryInfo",
  });
  return permission && permission.state !== "granted" ? 0 : systemBytes ??= totalmem();
}

function processMemory(now: number): Deno.MemoryUsage {
  if (sample === undefined || Math.abs(now - sample.takenAt) > SAMPLE_MS) {
    sample = { takenAt: now, usage: Deno.memoryUsage() };
  }
  return sample.usage;
}

/** Every section: fields in order. */
export function infoSections(
  engine: Engine,
  extras: InfoExtras,
): Record<string, Record<string, string | number>> {
  const { stats, config } = engine;
  const uptime = Math.max(0, Math.floor((engine.now - engine.started) / 1000));
  const used = engine.memory.used();
  const process = processMemory(engine.now);
  const { user, system } = cpuUsage();
  const dataset = engine.dbs.reduce((sum, db) => sum + db.bytes, 0);
  const maxMemory = config.number("maxmemory");
  const backlogBytes = engine.followers.history.memoryBytes;
  // Replicas share the bytes of the stream, so the one that is furthest behind holds them all.
  const replicaBytes = Math.max(
    0,
    ...engine.followers.list().map((each) =>
      each.heldBytes + each.client.transport!.pendingBytes()
    ),
  );
  let inputMax = 0;
  let outputMax = 0;
  let subscribers = 0;
  let watching = 0;
  let watchedKeys = 0;
  for (const client of engine.clients.values()) {
    inputMax = Math.max(inputMax, client.parser.bufferBytes);
    outputMax = Math.max(outputMax, client.transport?.pendingBytes() ?? 0);
    if (client.subscribed) subscribers++;
    if (client.watching.length > 0) watching++;
  }
  for (const db of engine.dbs) watchedKeys += db.watched.size;
  const blockingKeys = engine.dbs.reduce((sum, db) => sum + db.blocked.size, 0);
  const hasFieldExpiry = config.version.has("7.4");
  const keyspace: Record<string, string> = {};
  for (const db of engine.dbs) {
    if (db.size === 0) continue;
    keyspace[`db${db.index}`] = `keys=${db.size},expires=${db.expires.size},avg_ttl=${
      Math.round(db.averageTtl)
    }${hasFieldExpiry ? `,subexpiry=${db.expiringHashes.size}` : ""}`;
  }
  const errors: Record<string, string> = {};
  for (const [code, count] of engine.stats.errorCounts) {
    errors[`errorstat_${code}`] = `count=${count}`;
  }
  const mode = engine.cluster === null ? "standalone" : "cluster";
  const links = [...engine.cluster?.bus.links ?? []];
  return {
    server: {
      groundwork_version: VERSION,
      redis_version: engine.config.version.text,
      redis_mode: mode,
      server_mode: mode,
      server_name: "groundwork",
      miniredis_version: MINIREDIS_VERSION,
      os: `${Deno.build.os} ${Deno.build.arch}`,
      arch_bits: 64,
      multiplexing_api: "deno",
      process_id: Deno.pid,
      run_id: engine.runId,
      tcp_port: extras.port,
      server_time_usec: nowMicros(engine.clock),
      uptime_in_seconds: uptime,
      uptime_in_days: Math.floor(uptime / 86_400),
      hz: config.number("hz"),
      configured_hz: config.number("hz"),
      lru_clock: Math.floor(engine.now / 1000) & 0xffffff,
      executable: "",
      config_file: extras.configFile,
    },
    clients: {
      connected_clients: engine.clients.size - engine.followers.size,
      cluster_connections: links.length,
      maxclients: config.number("maxclients"),
      client_recent_max_input_buffer: inputMax,
      client_recent_max_output_buffer: outputMax,
      blocked_clients: engine.blocking.count,
      tracking_clients: engine.tracking.clients,
      pubsub_clients: subscribers,
      watching_clients: watching,
      clients_in_timeout_table: 0,
      total_watched_keys: watchedKeys,
      total_blocking_keys: blockingKeys,
      total_blocking_keys_on_nokey: engine.blocking.keysWaitedForGone(),
      paused_reason: engine.pause.isActive ? "client_pause" : "none",
      paused_actions: engine.pause.isActive ? (engine.pause.writesOnly ? "write" : "all") : "none",
      paused_timeout_milliseconds: Math.max(0, engine.pause.until - engine.now),
    },
    memory: {
      used_memory: used,
      used_memory_human: human(used),
      used_memory_rss: process.rss,
      used_memory_rss_human: human(process.rss),
      used_memory_peak: stats.peakMemory,
      used_memory_peak_human: human(stats.peakMemory),
      used_memory_peak_perc: `${(used * 100 / Math.max(1, stats.peakMemory)).toFixed(2)}%`,
      used_memory_overhead: used - dataset,
      used_memory_startup: 1_000_000,
      used_memory_dataset: dataset,
      used_memory_dataset_perc: `${(dataset * 100 / used).toFixed(2)}%`,
      used_memory_vm_eval: engine.scripts.bytes,
      used_memory_lua: engine.scripts.bytes,
      used_memory_lua_human: human(engine.scripts.bytes),
      used_memory_scripts_eval: engine.scripts.bytes,
      number_of_cached_scripts: engine.scripts.size,
      number_of_functions: engine.functions.count,
      number_of_libraries: engine.functions.size,
      used_memory_vm_functions: engine.functions.bytes,
      used_memory_vm_total: engine.scripts.bytes + engine.functions.bytes,
      used_memory_vm_total_human: human(engine.scripts.bytes + engine.functions.bytes),
      used_memory_functions: engine.functions.bytes,
      used_memory_scripts: engine.scripts.bytes + engine.functions.bytes,
      used_memory_scripts_human: human(engine.scripts.bytes + engine.functions.bytes),
      maxmemory: maxMemory,
      maxmemory_human: human(maxMemory),
      maxmemory_policy: config.text("maxmemory-policy"),
      mem_fragmentation_ratio: (process.rss / used).toFixed(2),
      mem_not_counted_for_evict: 0,
      mem_clients_normal: used - dataset - 1_000_000,
      mem_allocator: "v8",
      mem_fragmentation_bytes: process.rss - used,
      mem_clients_slaves: replicaBytes,
      mem_replication_backlog: backlogBytes,
      mem_total_replication_buffers: backlogBytes + replicaBytes,
      mem_cluster_links: links.reduce((sum, link) => sum + link.pendingBytes, 0),
      allocator_allocated: process.heapUsed,
      allocator_active: process.heapTotal,
      allocator_resident: process.rss,
      allocator_frag_ratio: (process.heapTotal / process.heapUsed).toFixed(2),
      allocator_frag_bytes: process.heapTotal - process.heapUsed,
      allocator_rss_ratio: (process.rss / process.heapTotal).toFixed(2),
      allocator_rss_bytes: process.rss - process.heapTotal,
      rss_overhead_ratio: "1.00",
      rss_overhead_bytes: 0,
      total_system_memory: systemMemory(),
      total_system_memory_human: human(systemMemory()),
      active_defrag_running: 0,
      lazyfree_pending_objects: 0,
      lazyfreed_objects: 0,
    },
    persistence: { loading: engine.loading ? 1 : 0, async_loading: 0, ...extras.persistence },
    stats: {
      total_connections_received: stats.connections,
      total_commands_processed: stats.commands,
      instantaneous_ops_per_sec: stats.opsPerSecond,
      total_net_input_bytes: stats.bytesIn,
      total_net_output_bytes: stats.bytesOut,
      total_net_repl_input_bytes: stats.replicationBytesIn,
      total_net_repl_output_bytes: stats.replicationBytesOut,
      instantaneous_input_kbps: (stats.inputPerSecond / 1024).toFixed(2),
      instantaneous_output_kbps: (stats.outputPerSecond / 1024).toFixed(2),
      rejected_connections: stats.rejectedConnections,
      sync_full: stats.fullSyncs,
      sync_partial_ok: stats.partialSyncs,
      sync_partial_err: stats.refusedPartialSyncs,
      ...hasFieldExpiry && { expired_subkeys: stats.expiredFields },
      expired_keys: stats.expiredKeys,
      expired_stale_perc: stats.expiredStalePercent.toFixed(2),
      expired_time_cap_reached_count: stats.timeCapReached,
      expire_cycle_cpu_milliseconds: Math.round(stats.expireCycleUsec / 1000),
      evicted_keys: stats.evictedKeys,
      evicted_clients: stats.evictedClients,
      evicted_scripts: engine.scripts.evicted,
      total_eviction_exceeded_time: 0,
      current_eviction_exceeded_time: 0,
      keyspace_hits: stats.keyspaceHits,
      keyspace_misses: stats.keyspaceMisses,
      pubsub_channels: engine.pubsub.channels.size,
      pubsub_patterns: engine.pubsub.patterns.size,
      pubsubshard_channels: engine.pubsub.shardChannels.size,
      latest_fork_usec: 0,
      total_forks: 0,
      migrate_cached_sockets: engine.targets.size,
      slave_expires_tracked_keys: engine.dbs.reduce((sum, db) => sum + db.ownExpiries.size, 0),
      active_defrag_hits: 0,
      active_defrag_misses: 0,
      active_defrag_key_hits: 0,
      active_defrag_key_misses: 0,
      total_active_defrag_time: 0,
      current_active_defrag_time: 0,
      instantaneous_input_repl_kbps: "0.00",
      instantaneous_output_repl_kbps: "0.00",
      io_threads_active: 0,
      io_threaded_reads_processed: 0,
      io_threaded_writes_processed: 0,
      tracking_total_keys: engine.tracking.readers.keyCount,
      tracking_total_items: engine.tracking.readers.pairCount,
      tracking_total_prefixes: engine.tracking.prefixes.size,
      eventloop_cycles: stats.cycles.count,
      eventloop_duration_sum: Math.round(stats.cycles.usec),
      eventloop_duration_cmd_sum: Math.round(stats.cycles.commandUsec),
      instantaneous_eventloop_cycles_per_sec: stats.cycles.perSecond,
      instantaneous_eventloop_duration_usec: Math.round(stats.cycles.recentUsec),
      unexpected_error_replies: stats.unexpectedErrors,
      total_error_replies: stats.errorReplies,
      dump_payload_sanitizations: 0,
      total_reads_processed: stats.totalReads,
      total_writes_processed: stats.totalWrites,
      client_query_buffer_limit_disconnections: stats.queryBufferDisconnects,
      client_output_buffer_limit_disconnections: stats.outputBufferDisconnects,
      acl_access_denied_auth: stats.denied.auth,
      acl_access_denied_cmd: stats.denied.command,
      acl_access_denied_key: stats.denied.key,
      acl_access_denied_channel: stats.denied.channel,
    },
    replication: replicationInfo(engine.replication),
    cpu: {
      used_cpu_sys: (system / 1e6).toFixed(6),
      used_cpu_user: (user / 1e6).toFixed(6),
      used_cpu_sys_children: "0.000000",
      used_cpu_user_children: "0.000000",
      used_cpu_sys_main_thread: (system / 1e6).toFixed(6),
      used_cpu_user_main_thread: (user / 1e6).toFixed(6),
    },
    modules: modulesInfo(engine),
    // Clients send a plain INFO on each connection, which has neither of these two.
    get commandstats() {
      return commandStats(engine);
    },
    get latencystats() {
      return latencyStats(engine);
    },
    errorstats: errors,
    debug: {
      eventloop_duration_aof_sum: Math.round(stats.cycles.aofUsec),
      eventloop_duration_cron_sum: Math.round(stats.cycles.cronUsec),
      eventloop_duration_max: Math.round(stats.cycles.maxUsec),
      eventloop_cmd_per_cycle_max: stats.cycles.maxCommands,
    },
    cluster: { cluster_enabled: Number(engine.cluster !== null) },
    keyspace,
  };
}
