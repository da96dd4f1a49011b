/** Commands on the server: CONFIG, INFO, COMMAND, SLOWLOG, LATENCY, MEMORY, DEBUG and persistence. */
import { nowMicros } from "../../../_internal/time.ts";
import { helpRow } from "./help.ts";
import { type Caller, type CommandRow, NO_KEYS, SECOND_KEY } from "./caller.ts";
import type { Command } from "../_command.ts";
import { EXPIRE_OVERHEAD, KEY_OVERHEAD } from "../_db.ts";
import type { Engine } from "../_engine.ts";
import { formatNotifyFlags, parseNotifyFlags } from "../_pubsub.ts";
import { memoryUsage } from "./keys.ts";
import { integer } from "./args.ts";
import { commandAll } from "./command.ts";
import { debug } from "./debug.ts";
import { ConfigError } from "../_config.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";

function configGet(client: Caller, args: string[]): void {
  const { config } = client.engine;
  const found = config.matching(args.slice(2));
  client.map(found.length);
  for (const [name, value] of found) {
    client.bulk(name);
    client.bulk(
      name === "notify-keyspace-events"
        ? formatNotifyFlags(parseNotifyFlags(value) ?? 0, config.version.has("8.8"))
        : value,
    );
  }
}

function configFailure(name: string, why: string): CommandError {
  return new CommandError(
    `ERR CONFIG SET failed (possibly related to argument '${name}') - ${why}`,
  );
}

/** The values that CONFIG SET asks for. @throws the reply when one is refused. */
function checkedChanges(client: Caller, args: string[]): Map<string, string> {
  const { engine } = client;
  const { config } = engine;
  const changes = new Map<string, string>();
  for (let i = 2; i < args.length; i += 2) {
    const name = args[i]!.toLowerCase();
    const text = args[i + 1]!;
    if (!config.has(name)) {
      throw new CommandError(
        `ERR Unknown option or number of arguments for CONFIG SET - '${args[i]!}'`,
      );
    }
    if (changes.has(name)) throw configFailure(name, "duplicate parameter");
    if (config.isImmutable(name)) throw configFailure(name, "can't set immutable config");
    if (PROTECTED.has(name) && !engine.allows("enable-protected-configs", client)) {
      throw configFailure(name, "can't set protected config");
    }
    if (name === "dbfilename" && /[/\\]/.test(text)) {
      throw configFailure(name, "dbfilename can't be a path, just a filename");
    }
    try {
      const value = config.check(name, text);
      const refusal = config.refusal(name, value);
      if (refusal !== undefined) throw new ConfigError(refusal);
      engine.host?.checkConfig(name, value);
      if (config.isIdle(name, value)) engine.log("notice", `${name} has no effect here`);
      changes.set(name, value);
    } catch (error) {
      if (!(error instanceof ConfigError || error instanceof CommandError)) throw error;
      throw configFailure(name, error.message);
    }
  }
  return changes;
}

/** Parameters that say where files are written. */
const PROTECTED = new Set(["dir", "dbfilename"]);

function configSet(client: Caller, args: string[]): void {
  const { engine } = client;
  const { config } = engine;
  engine.timing.redacted = args.map((arg, i) =>
    /^(?:requirepass|masterauth|primaryauth|tls-.*-pass)$/i.test(args[i - 1] ?? "")
      ? "(redacted)"
      : arg
  );
  if (args.length % 2 !== 0) {
    throw new CommandError("ERR wrong number of arguments for 'config|set' command");
  }
  const changes = checkedChanges(client, args);
  const before = [...changes.keys()].map((name) => [name, config.text(name)] as const);
  for (const [name, value] of changes) config.set(name, value);
  engine.applyConfig();
  for (const name of changes.keys()) {
    try {
      engine.host!.configChanged(name);
    } catch (error) {
      // All of them or none.
      for (const [each, value] of before) config.set(each, value);
      engine.applyConfig();
      throw configFailure(name, (error as Error).message.replace(/^ERR /, ""));
    }
  }
  for (const name of changes.keys()) config.assigned.add(name);
  // Last, since restoring the parameter would not restore the passwords that it replaces.
  if (changes.has("requirepass")) {
    config.passwordOverrides = false;
    engine.acl.applyPassword();
  }
  engine.tracking.trim();
  client.ok();
}

function resetStatistics(engine: Engine): void {
  const { stats } = engine;
  const zeroed = new (stats.constructor as new () => typeof stats)();
  Object.assign(stats, zeroed, { peakMemory: stats.peakMemory });
  for (const command of engine.commands.everything()) {
    command.calls =
      command.usec =
      command.rejected =
      command.failed =
        0;
    command.histogram = undefined;
  }
}

const IN_ALL = ["all", "everything"];
const BY_DEFAULT = ["default", ...IN_ALL];

/** The sections of INFO in their order, each with the further words that select it. */
const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  server: BY_DEFAULT,
  clients: BY_DEFAULT,
  memory: BY_DEFAULT,
  persistence: BY_DEFAULT,
  stats: BY_DEFAULT,
  replication: BY_DEFAULT,
  cpu: BY_DEFAULT,
  modules: BY_DEFAULT,
  commandstats: IN_ALL,
  errorstats: BY_DEFAULT,
  latencystats: IN_ALL,
  cluster: BY_DEFAULT,
  keyspace: BY_DEFAULT,
  debug: [],
};

function info(client: Caller, args: string[]): void {
  const asked = args.length === 1 ? ["default"] : args.slice(1).map((arg) => arg.toLowerCase());
  const sections = client.engine.host!.info();
  const parts: string[] = [];
  for (const [name, groups] of Object.entries(SECTIONS)) {
    const isWanted = asked.some((word) => word === name || groups.includes(word));
    const fields = isWanted ? sections[name] : undefined;
    if (fields === undefined) continue;
    const title = TITLES[name] ?? name[0]!.toUpperCase() + name.slice(1);
    let lines = "";
    for (const field in fields) lines += `${field}:${fields[field]}\r\n`;
    parts.push(`# ${title}\r\n${lines}`);
  }
  client.verbatim(parts.join("\r\n"));
}

const TITLES: Record<string, string> = { cpu: "CPU" };

function slowlogGet(client: Caller, args: string[]): void {
  const count = args[2] === undefined ? 10 : integer(args[2]);
  if (count < -1) throw new CommandError("ERR count should be greater than or equal to -1");
  const { slowLog } = client.engine.timing;
  const entries = count === -1 ? slowLog : slowLog.slice(0, count);
  client.array(entries.length);
  for (const entry of entries) {
    client.array(6);
    client.int(entry.id);
    client.int(entry.time);
    client.int(entry.usec);
    client.bulks(entry.args);
    client.bulk(entry.peer);
    client.bulk(entry.name);
  }
}

function latencyLatest(client: Caller): void {
  const { latency } = client.engine.timing;
  client.array(latency.size);
  for (const [event, spikes] of latency) {
    const last = spikes.at(-1)!;
    client.array(4);
    client.bulk(event);
    client.int(last.time);
    client.int(last.ms);
    client.int(Math.max(...spikes.map((spike) => spike.ms)));
  }
}

function latencyHistogram(client: Caller, args: string[]): void {
  const { engine } = client;
  const all = engine.commands.all().flatMap((command) =>
    command.children === undefined ? [command] : [...command.children.values()]
  );
  const wanted = args.slice(2).map((name) => name.toLowerCase());
  const found = all.filter((each) =>
    each.histogram !== undefined &&
    (wanted.length === 0 || wanted.includes(each.fullName) ||
      wanted.includes(each.fullName.split("|")[0]!))
  );
  client.map(found.length);
  for (const command of found) {
    client.bulk(command.fullName);
    client.map(2);
    client.bulk("calls");
    client.int(command.calls);
    client.bulk("histogram_usec");
    let total = 0;
    const rows: [number, number][] = [];
    command.histogram!.forEach((count, i) => {
      if (count === 0) return;
      total += count;
      rows.push([2 ** i, total]);
    });
    client.map(rows.length);
    for (const [limit, count] of rows) {
      client.int(limit);
      client.int(count);
    }
  }
}

/** Percentiles of a command's duration, in microseconds. */
export function percentiles(command: Command, wanted: readonly number[]): string {
  const { histogram } = command;
  if (histogram === undefined) return "";
  const total = histogram.reduce((sum, count) => sum + count, 0);
  return wanted.map((percent) => {
    let seen = 0;
    let value = 0;
    for (let i = 0; i < histogram.length; i++) {
      seen += histogram[i]!;
      if (seen >= total * percent / 100) {
        value = 2 ** i;
        break;
      }
    }
    return `p${percent}=${value.toFixed(3)}`;
  }).join(",");
}

/** The figures of MEMORY STATS, each by the field of INFO that has it. A name in the second list has a fraction. */
const MEMORY_SIZES: Readonly<Record<string, string>> = {
  "peak.allocated": "used_memory_peak",
  "total.allocated": "used_memory",
  "startup.allocated": "used_memory_startup",
  "replication.backlog": "mem_replication_backlog",
  "clients.slaves": "mem_clients_slaves",
  "clients.normal": "mem_clients_normal",
  "cluster.links": "mem_cluster_links",
  "aof.buffer": "aof_buffer_length",
  "lua.caches": "used_memory_scripts_eval",
  "functions.caches": "used_memory_functions",
  "overhead.total": "used_memory_overhead",
  "dataset.bytes": "used_memory_dataset",
  "allocator.allocated": "allocator_allocated",
  "allocator.active": "allocator_active",
  "allocator.resident": "allocator_resident",
  "allocator-fragmentation.bytes": "allocator_frag_bytes",
  "allocator-rss.bytes": "allocator_rss_bytes",
  "rss-overhead.bytes": "rss_overhead_bytes",
  "fragmentation.bytes": "mem_fragmentation_bytes",
};
const MEMORY_RATIOS: Readonly<Record<string, string>> = {
  "dataset.percentage": "used_memory_dataset_perc",
  "peak.percentage": "used_memory_peak_perc",
  "allocator-fragmentation.ratio": "allocator_frag_ratio",
  "allocator-rss.ratio": "allocator_rss_ratio",
  "rss-overhead.ratio": "rss_overhead_ratio",
  "fragmentation": "mem_fragmentation_ratio",
};

function memoryStats(client: Caller): void {
  const { engine } = client;
  const { memory, persistence } = engine.host!.info();
  const figure = (field: string) => parseFloat(String(memory![field] ?? persistence![field] ?? 0));
  const dbs = engine.dbs.filter((db) => db.size > 0);
  const keyCount = dbs.reduce((sum, db) => sum + db.size, 0);
  const sizes = Object.entries(MEMORY_SIZES);
  const ratios = Object.entries(MEMORY_RATIOS);

  client.map(sizes.length + dbs.length + 2 + ratios.length);
  for (const [name, field] of sizes) client.field(name, figure(field));
  for (const db of dbs) {
    client.bulk(`db.${db.index}`);
    client.map(2);
    client.field("overhead.hashtable.main", db.size * KEY_OVERHEAD);
    client.field("overhead.hashtable.expires", db.expires.size * EXPIRE_OVERHEAD);
  }
  client.field("keys.count", keyCount);
  client.field(
    "keys.bytes-per-key",
    keyCount && Math.floor(figure("used_memory_dataset") / keyCount),
  );
  for (const [name, field] of ratios) {
    client.bulk(name);
    client.double(figure(field));
  }
}

function shutdown(client: Caller, args: string[]): void {
  const { engine } = client;
  const options: { save?: boolean; force: boolean } = { force: false };
  const words = args.slice(1).map((arg) => arg.toLowerCase());
  if (words.includes("abort")) {
    throw words.length > 1 ? SYNTAX_ERROR : new CommandError("ERR No shutdown in progress.");
  }
  for (const word of words) {
    if (word === "force") options.force = true;
    else if (word === "save" || word === "nosave") {
      if (options.save !== undefined && options.save !== (word === "save")) throw SYNTAX_ERROR;
      options.save = word === "save";
    } else if (word !== "now") throw SYNTAX_ERROR;
  }
  if (engine.suspension.isActive && options.save !== false) {
    throw new CommandError(engine.suspension.busyReply);
  }
  client.paused = true;
  engine.host!.shutdown(options).catch(() => {
    client.error("ERR Errors trying to SHUTDOWN. Check logs.");
    engine.host!.resume(client);
    engine.finish();
  });
}

function time(client: Caller): void {
  const { engine } = client;
  // For scripts and transactions time stands still.
  const micros = client.inExec ? engine.frozenMicros() : nowMicros(engine.clock);
  client.bulks([String(Math.floor(micros / 1e6)), String(micros % 1e6)]);
}

/** The table. */
export const SERVER_COMMANDS: readonly CommandRow[] = [
  ["info", -1, "ltd", NO_KEYS, info, "State of the server"],
  ["time", 1, "ltF", NO_KEYS, (c) => time(c), "The server's clock"],
  ["command", -1, "lt", NO_KEYS, (c) => commandAll(c), "Describes the commands"],
  ["config", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "Parameters of the server"],
  ["acl", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "Users and their permissions"],
  ["slowlog", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "Slow commands"],
  ["latency", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "Latency spikes"],
  ["memory", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "Use of memory"],
  ["monitor", 1, "aslt", NO_KEYS, (c) => {
    c.monitor = true;
    c.engine.monitors.add(c);
    c.ok();
  }, "Shows every command that is run"],
  ["debug", -2, "aslt", NO_KEYS, debug, "What tests of the server need"],
  ["save", 1, "asx", NO_KEYS, (c) => {
    c.engine.host!.save();
    c.ok();
  }, "Writes a snapshot now"],
  ["bgsave", -1, "as", NO_KEYS, (c, a) => {
    const schedule = a[1]?.toLowerCase() === "schedule";
    if (a.length > 2 || (a.length === 2 && !schedule)) throw SYNTAX_ERROR;
    c.simple(c.engine.host!.backgroundSave(schedule));
  }, "Writes a snapshot in the background"],
  [
    "bgrewriteaof",
    1,
    "as",
    NO_KEYS,
    (c) => c.simple(c.engine.host!.rewriteAof()),
    "Rewrites the append-only file in the background",
  ],
  [
    "lastsave",
    1,
    "ltFd",
    NO_KEYS,
    (c) => c.int(c.engine.host!.lastSave()),
    "When the last snapshot was written",
  ],
  ["shutdown", -1, "asltxB", NO_KEYS, shutdown, "Ends the server"],
  ["lolwut", -1, "rF", NO_KEYS, (c) => c.verbatim("groundwork\n"), "Says which server this is"],
  ["module", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "Modules"],
];

/** Subcommands of CONFIG. */
export const CONFIG_COMMANDS: readonly CommandRow[] = [
  ["get", -3, "aslt", NO_KEYS, configGet, "Values of parameters"],
  ["set", -4, "aslt", NO_KEYS, configSet, "Changes parameters"],
  ["resetstat", 2, "aslt", NO_KEYS, (c) => {
    resetStatistics(c.engine);
    c.ok();
  }, "Clears the statistics"],
  ["rewrite", 2, "aslt", NO_KEYS, (c) => {
    c.engine.host!.rewriteConfig();
    c.ok();
  }, "Writes the parameters to the configuration file"],
  helpRow("CONFIG", [
    "GET <pattern>",
    "    Values of parameters.",
    "SET <name> <value>",
    "    Changes a parameter.",
  ]),
];

/** Subcommands of SLOWLOG. */
export const SLOWLOG_COMMANDS: readonly CommandRow[] = [
  ["get", -2, "alt", NO_KEYS, slowlogGet, "Slow commands"],
  [
    "len",
    2,
    "alt",
    NO_KEYS,
    (c) => c.int(c.engine.timing.slowLog.length),
    "Number of slow commands",
  ],
  ["reset", 2, "alt", NO_KEYS, (c) => {
    c.engine.timing.slowLog = [];
    c.ok();
  }, "Forgets the slow commands"],
  helpRow("SLOWLOG", [
    "GET [<count>]",
    "    Slow commands, newest first.",
    "LEN",
    "    Number of slow commands.",
    "RESET",
    "    Forgets them.",
  ]),
];

/** Subcommands of LATENCY. */
export const LATENCY_COMMANDS: readonly CommandRow[] = [
  ["latest", 2, "aslt", NO_KEYS, (c) => latencyLatest(c), "Latest spikes"],
  ["history", 3, "aslt", NO_KEYS, (c, a) => {
    const spikes = c.engine.timing.latency.get(a[2]!) ?? [];
    c.array(spikes.length);
    for (const spike of spikes) {
      c.array(2);
      c.int(spike.time);
      c.int(spike.ms);
    }
  }, "Spikes of an event"],
  ["reset", -2, "aslt", NO_KEYS, (c, a) => {
    let count = 0;
    if (a.length === 2) {
      count = c.engine.timing.latency.size;
      c.engine.timing.latency.clear();
    } else for (const event of a.slice(2)) if (c.engine.timing.latency.delete(event)) count++;
    c.int(count);
  }, "Forgets spikes"],
  ["histogram", -2, "aslt", NO_KEYS, latencyHistogram, "Durations of commands"],
  [
    "doctor",
    2,
    "aslt",
    NO_KEYS,
    (c) => c.verbatim(`${c.engine.timing.latency.size} events with spikes are recorded.\n`),
    "Summary of latency",
  ],
  ["graph", 3, "aslt", NO_KEYS, (c, a) => {
    const spikes = c.engine.timing.latency.get(a[2]!);
    if (spikes === undefined) {
      throw new CommandError(`ERR No samples available for event '${a[2]!}'`);
    }
    c.verbatim(spikes.map((spike) => `${spike.time} ${spike.ms} ms\n`).join(""));
  }, "Spikes of an event as text"],
  helpRow("LATENCY", ["LATEST", "    Latest spikes."]),
];

/** Subcommands of MEMORY. */
export const MEMORY_COMMANDS: readonly CommandRow[] = [
  ["usage", -3, "r", SECOND_KEY, memoryUsage, "Estimated bytes of a key"],
  ["stats", 2, "", NO_KEYS, (c) => memoryStats(c), "Use of memory by purpose"],
  [
    "doctor",
    2,
    "",
    NO_KEYS,
    (c) => c.verbatim("Memory is accounted by estimate.\n"),
    "Summary of memory",
  ],
  ["purge", 2, "", NO_KEYS, (c) => c.ok(), "Returns memory to the system, where possible"],
  [
    "malloc-stats",
    2,
    "",
    NO_KEYS,
    (c) => c.verbatim("Memory is managed by the JavaScript engine.\n"),
    "Statistics of the allocator",
  ],
  helpRow("MEMORY", ["USAGE <key>", "    Estimated bytes of a key."]),
];
