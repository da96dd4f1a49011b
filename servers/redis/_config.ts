/** Parameters of CONFIG and redis.conf: kinds, defaults, checks. */
import { resolve } from "@std/path";
import { findFiles, isPattern } from "../common/cli/find_files.ts";
import { decodeText } from "../../_internal/decode_text.ts";
import { globMatch } from "./_glob.ts";
import { Version } from "./_version.ts";
import { toBytes, utf8 } from "./data/values.ts";
import { splitArguments } from "./resp.ts";

type Kind = "number" | "memory" | "bool" | "text" | "enum" | "special";

interface Parameter {
  kind: Kind;
  min: number;
  max: number;
  choices: readonly string[];
  immutable: boolean;
  isTuning: boolean;
}

const MEMORY_UNITS: Record<string, number> = {
  "": 1,
  b: 1,
  k: 1000,
  kb: 1024,
  m: 1e6,
  mb: 1024 ** 2,
  g: 1e9,
  gb: 1024 ** 3,
};

/** Bytes of a text such as `100mb`, or undefined. */
export function parseMemory(text: string): number | undefined {
  const match = /^([0-9]{1,15})([a-z]{0,2})$/i.exec(text);
  const unit = match === null ? undefined : MEMORY_UNITS[match[2]!.toLowerCase()];
  return unit === undefined ? undefined : Number(match![1]) * unit;
}

/** name kind default [min max | choices], one a line; `!` marks what cannot be changed at run time. */
const TABLE = `
port number 6379 0 65535
bind text * !
unixsocket text - !
unixsocketperm text 0 !
dir text .
dbfilename text dump.rdb
databases number 16 1 1000000 !
timeout number 0 0 2147483647
tcp-keepalive number 300 0 2147483647
maxclients number 10000 1 1000000
maxmemory memory 0
maxmemory-clients memory 0
maxmemory-policy enum noeviction volatile-lru,allkeys-lru,volatile-lfu,allkeys-lfu,volatile-random,allkeys-random,volatile-ttl,noeviction
maxmemory-samples number 5 1 64
protected-mode bool yes
requirepass text -
save special 3600_1_300_100_60_10000
appendonly bool no
appendfsync enum everysec always,everysec,no
appendfilename text appendonly.aof !
appenddirname text appendonlydir !
aof-load-truncated bool yes
aof-timestamp-enabled bool no
auto-aof-rewrite-percentage number 100 0 2147483647
auto-aof-rewrite-min-size memory 67108864
rdbchecksum bool yes
rdb-key-save-delay number 0 -2147483648 2147483647
stop-writes-on-bgsave-error bool yes
hash-max-listpack-entries number 512 0 2147483647
hash-max-listpack-value memory 64
list-max-listpack-size number -2 -2147483648 2147483647
set-max-intset-entries number 512 0 2147483647
set-max-listpack-entries number 128 0 2147483647
set-max-listpack-value number 64 0 2147483647
zset-max-listpack-entries number 128 0 2147483647
zset-max-listpack-value memory 64
stream-node-max-bytes memory 4096
stream-node-max-entries number 100 0 2147483647
stream-idmp-duration number 100 1 86400
stream-idmp-maxsize number 100 1 10000
hll-sparse-max-bytes memory 3000
lfu-log-factor number 10 0 2147483647
lfu-decay-time number 1 0 2147483647
hz number 10 0 2147483647
activedefrag bool no
lazyfree-lazy-eviction bool no
lazyfree-lazy-expire bool no
lazyfree-lazy-server-del bool no
slowlog-log-slower-than number 10000 -1 9007199254740991
slowlog-max-len number 128 0 2147483647
latency-monitor-threshold number 0 0 9007199254740991
latency-tracking bool yes
latency-tracking-info-percentiles special 50_99_99.9
notify-keyspace-events special -
client-output-buffer-limit special normal_0_0_0_slave_268435456_67108864_60_pubsub_33554432_8388608_60
client-query-buffer-limit memory 1073741824
proto-max-bulk-len memory 536870912
tracking-table-max-keys number 1000000 0 9007199254740991
enable-debug-command enum no no,yes,local !
enable-protected-configs enum no no,yes,local !
enable-module-command enum no no,yes,local !
loglevel enum notice debug,verbose,notice,warning,nothing
logfile text - !
daemonize bool no !
pidfile text - !
supervised enum no no,auto,upstart,systemd !
syslog-enabled bool no !
watchdog-period number 0 0 2147483647
aclfile text - !
acllog-max-len number 128 0 2147483647
acl-pubsub-default enum resetchannels allchannels,resetchannels
busy-reply-threshold number 5000 0 9007199254740991
close-on-oom bool no
oom-score-adj enum no no,yes,relative,absolute
repl-backlog-size memory 1048576
repl-backlog-ttl number 3600 0 2147483647
repl-diskless-sync bool yes
repl-diskless-sync-delay number 0 0 2147483647
repl-timeout number 60 1 2147483647
repl-ping-replica-period number 10 1 2147483647
replica-serve-stale-data bool yes
replica-read-only bool yes
replica-priority number 100 0 2147483647
replica-announce-ip text -
replica-announce-port number 0 0 65535
replicaof special - !
masterauth text -
masteruser text -
tls-port number 0 0 65535
tls-cert-file text -
tls-key-file text -
tls-key-file-pass text -
tls-client-cert-file text -
tls-client-key-file text -
tls-client-key-file-pass text -
tls-ca-cert-file text -
tls-auth-clients enum yes yes,no,optional
tls-replication bool no
tls-cluster bool no
tls-protocols text -
tls-ciphers text -
tls-ciphersuites text -
tls-prefer-server-ciphers bool no
min-replicas-to-write number 0 0 2147483647
min-replicas-max-lag number 10 0 2147483647
cluster-enabled bool no !
cluster-require-full-coverage bool yes
cluster-node-timeout number 15000 0 9007199254740991
cluster-allow-pubsubshard-when-down bool yes
cluster-allow-reads-when-down bool no
cluster-allow-replica-migration bool yes
cluster-config-file text nodes.conf !
cluster-port number 0 0 65535 !
cluster-ping-interval number 0 0 9007199254740991
cluster-migration-barrier number 1 0 2147483647
cluster-replica-no-failover bool no
cluster-replica-validity-factor number 10 0 2147483647
cluster-link-sendbuf-limit memory 0
cluster-preferred-endpoint-type enum ip ip,hostname,unknown-endpoint
cluster-announce-ip special -
cluster-announce-hostname special -
cluster-announce-human-nodename special -
cluster-announce-port number 0 0 65535
cluster-announce-tls-port number 0 0 65535
cluster-announce-bus-port number 0 0 65535
import-mode bool no
hide-user-data-from-log bool no
extended-redis-compatibility bool no
shutdown-timeout number 0 0 2147483647
shutdown-on-sigint text default
shutdown-on-sigterm text default
propagation-error-behavior text ignore
locale-collate text -
repl-diskless-sync-max-replicas number 0 0 2147483647
replica-ignore-maxmemory bool yes
replica-announced bool yes
syslog-ident text redis
syslog-facility text local0
tls-ca-cert-dir text -
tls-auth-clients-user enum off off,cn
bind-source-addr text -
socket-mark-id number 0 0 4294967295 !
aof-load-corrupt-tail-max-size number 0 0 9007199254740991
lua-enable-deprecated-api bool no !
gopher-enabled bool no
`;
/** The same for those that only tune the insides of Redis, or are obsolete: they are stored and have no effect. */
const TUNING = `
tcp-backlog number 511 0 2147483647 !
maxmemory-eviction-tenacity number 10 0 100
aof-use-rdb-preamble bool yes
aof-rewrite-incremental-fsync bool no
no-appendfsync-on-rewrite bool no
rdbcompression bool no
rdb-save-incremental-fsync bool no
rdb-del-sync-files bool no
key-load-delay number 0 -2147483648 2147483647
sanitize-dump-payload enum no no,yes,clients
list-compress-depth number 0 0 2147483647
dynamic-hz bool no
activerehashing bool yes
active-expire-effort number 1 1 10
lazyfree-lazy-user-del bool no
lazyfree-lazy-user-flush bool no
replica-lazy-flush bool no
always-show-logo bool no !
set-proc-title bool no !
crash-log-enabled bool no
crash-memcheck-enabled bool no
disable-thp bool no !
jemalloc-bg-thread bool no
io-threads number 1 1 128 !
io-threads-do-reads bool no !
repl-diskless-load enum disabled disabled,on-empty-db,swapdb,flushdb
tls-dh-params-file text -
ignore-warnings text -
max-new-connections-per-cycle number 10 1 1000
proc-title-template text {title}_{listen-addr}_{server-mode}
oom-score-adj-values text 0_200_800
repl-disable-tcp-nodelay bool no
dual-channel-replication-enabled bool no
replica-lazy-expire bool no
replica-ignore-disk-write-errors bool no
active-defrag-ignore-bytes memory 104857600
active-defrag-threshold-lower number 10 0 1000
active-defrag-threshold-upper number 100 0 1000
active-defrag-cycle-min number 1 1 99
active-defrag-cycle-max number 25 1 99
active-defrag-max-scan-fields number 1000 1 9007199254740991
aof-disable-auto-gc bool no
aof-rewrite-cpulist text - !
bgsave-cpulist text - !
bio-cpulist text - !
server-cpulist text - !
array-slice-size number 4096 256 65536
array-sparse-kmax number 10 0 256
array-sparse-kmin number 5 0 256
cluster-compatibility-sample-ratio number 0 0 100
cluster-slot-migration-handoff-max-lag-bytes memory 1048576
cluster-slot-migration-max-archived-tasks number 32 1 2147483647
cluster-slot-migration-sync-buffer-drain-timeout number 60000 0 9007199254740991
cluster-slot-migration-write-pause-timeout number 10000 0 9007199254740991
cluster-slot-stats-enabled text no
key-memory-histograms bool no
lazyexpire-nested-arbitrary-keys bool yes
list-max-ziplist-entries text -
list-max-ziplist-value text -
loading-process-events-interval-bytes number 2097152 1024 2147483647
lookahead number 16 1 2147483647
lua-replicate-commands bool yes
max-new-tls-connections-per-cycle number 1 1 1000
prefetch-batch-max-size number 16 0 128
repl-rdb-channel bool yes
replica-full-sync-buffer-limit memory 0
slowlog-entry-max-argc number 32 2 2147483647
slowlog-entry-max-string-len number 128 1 9007199254740991
tls-session-cache-size number 20480 0 2147483647
tls-session-cache-timeout number 300 0 2147483647
tls-session-caching bool yes
use-exit-on-panic bool no
vset-force-single-threaded-execution bool no
`;

/** Directives that would change what clients see, and stop the start unless they have their default. */
const UNSUPPORTED: Record<string, string> = {
  "loadmodule": "there are no modules, except the built-in rejson.so",
  "sentinel": "run redis-sentinel for this file",
  "gopher-enabled": "Redis 7 has dropped that protocol",
  "tls-auth-clients-user": "clients log in with AUTH",
  "lua-enable-deprecated-api": "scripts have no getfenv, setfenv or newproxy",
  "tls-ciphers": "the runtime chooses ciphers",
  "tls-ciphersuites": "the runtime chooses ciphers",
  "import-mode": "Redis 7.2 has no such mode",
  "extended-redis-compatibility": "Redis 7.2 has no such mode",
  "locale-collate": "strings are compared by their bytes",
};

/** Parameters that have one value here, with the reason. No client sees another, so that only gets a warning. */
const FIXED: Record<string, string> = {
  "daemonize": "it stays in the foreground: a supervisor can put it into the background",
  "supervised": "it does not notify a supervisor",
  "syslog-enabled": "there is no syslog: use logfile",
  "activedefrag": "the JavaScript engine moves its values itself",
  "oom-score-adj": "scores are not adjusted: a supervisor can do it",
  "watchdog-period": "there is no watchdog",
  "syslog-ident": "there is no syslog: use logfile",
  "syslog-facility": "there is no syslog: use logfile",
  "aof-timestamp-enabled": "the append-only file has no timestamps",
  "close-on-oom": "clients get an OOM error",
  "tls-prefer-server-ciphers": "the runtime chooses ciphers",
  "propagation-error-behavior": "it cannot be chosen",
  "hide-user-data-from-log": "Redis 7.2 has no such mode",
  "bind-source-addr": "the system chooses the address of outgoing connections",
  "socket-mark-id": "sockets are not marked",
  "aof-load-corrupt-tail-max-size": "a damaged file is cut only by the command repair",
};

/** Pairs of names for one parameter. */
const ALIASES: Record<string, string> = {
  "cluster-slave-no-failover": "cluster-replica-no-failover",
  "cluster-slave-validity-factor": "cluster-replica-validity-factor",
  "hash-max-ziplist-entries": "hash-max-listpack-entries",
  "hash-max-ziplist-value": "hash-max-listpack-value",
  "list-max-ziplist-size": "list-max-listpack-size",
  "lua-time-limit": "busy-reply-threshold",
  "min-slaves-max-lag": "min-replicas-max-lag",
  "min-slaves-to-write": "min-replicas-to-write",
  "primaryauth": "masterauth",
  "primaryuser": "masteruser",
  "repl-ping-slave-period": "repl-ping-replica-period",
  "slave-announce-ip": "replica-announce-ip",
  "slave-announce-port": "replica-announce-port",
  "slave-ignore-maxmemory": "replica-ignore-maxmemory",
  "slave-lazy-flush": "replica-lazy-flush",
  "slave-priority": "replica-priority",
  "slave-read-only": "replica-read-only",
  "slave-serve-stale-data": "replica-serve-stale-data",
  "slaveof": "replicaof",
  "zset-max-ziplist-entries": "zset-max-listpack-entries",
  "zset-max-ziplist-value": "zset-max-listpack-value",
};

const TWINS = new Map(Object.entries(ALIASES).flatMap(([old, name]) => [[old, name], [name, old]]));
/** The eviction policies since Redis 8.6, which adds those that go by the last change of a key. */
const NEWER_POLICIES = [
  ...["lru", "lfu", "random", "ttl", "lrm"].map((kind) => `volatile-${kind}`),
  ...["lru", "lfu", "random", "lrm"].map((kind) => `allkeys-${kind}`),
  "noeviction",
];
const BYTE_ORDER = /^(?:C(?:\..*)?|POSIX)$/;
const MAX_HZ = 500;
const MAX_INCLUDE_DEPTH = 16;

/** Returns the current name of a parameter that is written in any case, or by an older name. */
export function canonicalName(word: string): string {
  const name = word.toLowerCase().replace(/^\w+_cpulist$/, (old) => old.replaceAll("_", "-"))
    .replace(/^slave-/, "replica-");
  return Object.hasOwn(ALIASES, name) ? ALIASES[name]! : name;
}

/** Tells whether the path of a `loadmodule` line is that of RedisJSON. The file is never opened. */
function isJsonModule(path: string): boolean {
  return /(?:^|[\\/])(?:lib)?re(?:dis)?json[\w.-]*\.(?:so|dylib)$/i.test(path);
}

/** Limits of output of a class of clients. */
export interface OutputLimit {
  /** Bytes at which the connection is closed. */
  hard: number;
  /** Bytes that may be exceeded for a while only. */
  soft: number;
  /** That while, in seconds. */
  softSeconds: number;
}

/** A line of a configuration, or a value, that is refused. */
export class ConfigError extends Error {
  /** Always `"ConfigError"`. */
  override readonly name = "ConfigError";
}

/** Runs a step, and puts a place in front of its error. */
function within(place: string, step: () => void): void {
  try {
    step();
  } catch (cause) {
    throw new ConfigError(`${place}: ${(cause as Error).message}`, { cause });
  }
}

/** Refuses a name of this node that would not fit a packet of the bus or a line of nodes.conf. */
function checkAnnounced(name: string, value: string): string {
  if (name === "cluster-announce-ip") {
    if (/^[\w.:%-]{0,45}$/.test(value)) return value;
    throw new ConfigError("argument must be an IP address or a host name of up to 45 characters");
  }
  const what = name === "cluster-announce-hostname" ? "Hostnames" : "Node names";
  if (value.length > 255) throw new ConfigError(`${what} must be less than 256 characters`);
  if ((what === "Hostnames" ? /^[a-z0-9.-]*$/i : /^[\w.:-]*$/).test(value)) return value;
  throw new ConfigError(`${what} may only contain alphanumeric characters, hyphens or dots`);
}

/** The parameters of a server. */
export class Config {
  readonly #parameters: Map<string, Parameter> = new Map<string, Parameter>();
  readonly #texts: Map<string, string> = new Map<string, string>();
  readonly #numbers: Map<string, number> = new Map<string, number>();
  readonly #limits: Map<string, OutputLimit> = new Map<string, OutputLimit>();
  readonly #given: Set<string> = new Set<string>();
  #hasSaveLine = false;
  readonly #defaults: Map<string, string> = new Map<string, string>();
  /** Settings of a redis.conf that have no effect, one line each. */
  readonly warnings: string[] = [];
  /** The parameters that were given and only tune Redis. */
  readonly idle: Set<string> = new Set<string>();
  /** The parameters that CONFIG SET has given a value. */
  readonly assigned: Set<string> = new Set<string>();
  /** The `rename-command` lines: a name, and the new one or none. */
  readonly renames: [string, string][] = [];
  /** The `user` lines of a redis.conf. */
  readonly users: { line: number; words: string[]; isIncluded: boolean }[] = [];
  /** Whether `requirepass` replaces the passwords of a defined default user: as an option, or in a later line. */
  passwordOverrides = false;
  /** Whether the `JSON.*` commands are asked for by a `loadmodule` line. */
  wantsJson = false;
  /** Whether that line names the module of Redis Stack, RedisJSON 2, and not that of Redis 8. */
  isRedisStack = false;

  /** The version of Redis that the server is. */
  readonly version: Version;

  /** Everything at its default. */
  constructor(version?: string | number) {
    this.version = new Version(version);
    let isTuning = false;
    for (const line of (TABLE + TUNING).trim().split("\n")) {
      isTuning ||= line === "";
      if (line === "") continue;
      const parts = line.split(" ");
      const immutable = parts.at(-1) === "!";
      if (immutable) parts.pop();
      const [name, kind, initial] = parts as [string, Kind, string];
      const parameter: Parameter = {
        kind,
        min: kind === "memory" ? 0 : Number(parts[3] ?? 0),
        max: kind === "memory" ? Number.MAX_SAFE_INTEGER : Number(parts[4] ?? 0),
        choices: kind === "enum" ? parts[3]!.split(",") : [],
        immutable,
        isTuning,
      };
      const text = initial === "-" ? "" : initial.replaceAll("_", " ");
      for (const each of TWINS.has(name) ? [name, TWINS.get(name)!] : [name]) {
        this.#parameters.set(each, parameter);
        this.#store(each, text);
        this.#defaults.set(each, text);
      }
    }
    if (this.version.has("8.6")) this.#parameters.get("maxmemory-policy")!.choices = NEWER_POLICIES;
  }

  #store(name: string, text: string): void {
    this.#texts.set(name, text);
    const kind = this.#parameters.get(name)!.kind;
    if (kind === "number") this.#numbers.set(name, Number(text));
    if (kind === "memory") this.#numbers.set(name, parseMemory(text) ?? Number(text));
    if (name === "client-output-buffer-limit") {
      const parts = text.split(" ");
      for (let i = 0; i + 3 < parts.length; i += 4) {
        const kindName = parts[i] === "slave" ? "replica" : parts[i]!;
        this.#limits.set(kindName, {
          hard: Number(parts[i + 1]),
          soft: Number(parts[i + 2]),
          softSeconds: Number(parts[i + 3]),
        });
      }
    }
  }

  /** Whether a parameter was given a value at the start, by a file or an option. */
  isGiven(name: string): boolean {
    return this.#given.has(name);
  }

  /** Why a parameter cannot have a value, or undefined. */
  refusal(name: string, text: string): string | undefined {
    if (name === "locale-collate" && BYTE_ORDER.test(text)) return undefined;
    return text === this.#defaults.get(name) ? undefined : FIXED[name] ?? UNSUPPORTED[name];
  }

  /** Whether a value is one that tunes Redis and has no effect here. */
  isIdle(name: string, text: string): boolean {
    return this.#parameters.get(name)!.isTuning && text !== this.#defaults.get(name);
  }

  /** Sets a parameter at the start; what cannot be done is a warning. @throws {ConfigError} */
  give(name: string, value: string): void {
    this.#giveBytes(name, utf8(value));
    if (name === "requirepass") this.passwordOverrides = true;
  }

  #giveBytes(name: string, value: string): void {
    const text = this.check(name, value);
    const refusal = this.refusal(name, text);
    if (this.isIdle(name, text)) this.idle.add(name);
    this.#given.add(name);
    if (refusal === undefined) return this.set(name, text);
    if (name in UNSUPPORTED) throw new ConfigError(`${text} is not supported: ${refusal}`);
    this.warnings.push(`${name} ${text}: ${refusal}`);
  }

  /** A number, or a size in bytes. */
  number(name: string): number {
    return this.#numbers.get(name)!;
  }

  /** The path of a file or a folder. */
  path(name: string): string {
    return new TextDecoder().decode(toBytes(this.text(name)));
  }

  /** A text, as the bytes that clients send. */
  text(name: string): string {
    return this.#texts.get(name)!;
  }

  /** Whether a switch is on. */
  yes(name: string): boolean {
    return this.#texts.get(name) === "yes";
  }

  /** Limits of a class of clients: normal, replica or pubsub. */
  outputLimit(kind: string): OutputLimit {
    return this.#limits.get(kind)!;
  }

  /** Whether a parameter exists. */
  has(name: string): boolean {
    return this.#parameters.has(name);
  }

  /** Whether a parameter is fixed while the server runs. */
  isImmutable(name: string): boolean {
    return this.#parameters.get(name)?.immutable ?? false;
  }

  /** Names and values that match one of the patterns. */
  matching(patterns: readonly string[]): [string, string][] {
    const found: [string, string][] = [];
    for (const [name, text] of this.#texts) {
      if (patterns.some((pattern) => globMatch(pattern, name, true))) found.push([name, text]);
    }
    return found;
  }

  /** Every name and value. */
  entries(): [string, string][] {
    return [...this.#texts];
  }

  /**
   * The canonical text of a value.
   *
   * @throws {ConfigError} when the value is refused.
   */
  check(name: string, value: string): string {
    const parameter = this.#parameters.get(name)!;
    switch (parameter.kind) {
      case "bool": {
        const text = value.toLowerCase();
        if (text !== "yes" && text !== "no") {
          throw new ConfigError("argument must be 'yes' or 'no'");
        }
        return text;
      }
      case "enum": {
        const text = value.toLowerCase();
        if (!parameter.choices.includes(text)) {
          throw new ConfigError(
            `argument(s) must be one of the following: ${parameter.choices.join(", ")}`,
          );
        }
        return text;
      }
      case "number":
        if (!/^-?[0-9]{1,16}$/.test(value)) {
          throw new ConfigError("argument couldn't be parsed into an integer");
        }
        if (Number(value) < parameter.min || Number(value) > parameter.max) {
          throw new ConfigError(
            `argument must be between ${parameter.min} and ${parameter.max} inclusive`,
          );
        }
        return String(name === "hz" ? Math.min(Math.max(Number(value), 1), MAX_HZ) : Number(value));
      case "memory": {
        if (name === "maxmemory-clients" && /^(?:\d\d?|100)%$/.test(value)) return value;
        const bytes = parseMemory(value);
        if (bytes === undefined) throw new ConfigError("argument must be a memory value");
        return String(bytes);
      }
      case "special":
        return this.#checkSpecial(name, value);
      default:
        return value;
    }
  }

  #checkSpecial(name: string, value: string): string {
    if (name.startsWith("cluster-announce-")) return checkAnnounced(name, value);
    const parts = value.split(/\s+/).filter((part) => part !== "");
    if (name === "replicaof" || name === "slaveof") {
      const text = parts.join(" ");
      if (text === "" || text.toLowerCase() === "no one") return "";
      if (/^[\w.:%-]{1,255} \d{1,5}$/.test(text) && Number(parts[1]) <= 65_535) return text;
      throw new ConfigError("argument must be a host and a port");
    }
    if (name === "save") {
      if (parts.length % 2 !== 0) throw new ConfigError("Invalid save parameters");
      for (let i = 0; i < parts.length; i += 2) {
        if (
          !/^[0-9]+$/.test(parts[i]!) || !/^[0-9]+$/.test(parts[i + 1]!) || Number(parts[i]) < 1
        ) {
          throw new ConfigError("Invalid save parameters");
        }
      }
      return parts.join(" ");
    }
    if (name === "latency-tracking-info-percentiles") {
      return parts.map((part) => {
        const percent = /^[0-9]{1,3}(?:\.[0-9]{1,9})?$/.test(part) ? Number(part) : NaN;
        if (!(percent <= 100)) {
          throw new ConfigError("each percentile must be a number between 0 and 100");
        }
        return String(percent);
      }).join(" ");
    }
    if (name === "notify-keyspace-events") {
      const newer = this.version.has("8.8") ? "ocaSTIV" : this.version.has("8.2") ? "oc" : "";
      const letters = `Ag$lshzxeKEtmdn${newer}`;
      if ([...value].some((letter) => !letters.includes(letter))) {
        throw new ConfigError(`Invalid event class character. Use '${letters}'.`);
      }
      return value;
    }
    if (parts.length % 4 !== 0 || parts.length === 0) {
      throw new ConfigError("Wrong number of arguments in buffer limit configuration.");
    }
    const limits = new Map(this.#limits);
    for (let i = 0; i < parts.length; i += 4) {
      const kind = parts[i]!.toLowerCase();
      if (!["normal", "slave", "replica", "pubsub"].includes(kind)) {
        throw new ConfigError("Invalid client class specified in buffer limit configuration.");
      }
      const hard = parseMemory(parts[i + 1]!);
      const soft = parseMemory(parts[i + 2]!);
      if (hard === undefined || soft === undefined || !/^[0-9]+$/.test(parts[i + 3]!)) {
        throw new ConfigError(
          "Error in hard, soft or soft_seconds setting in buffer limit configuration.",
        );
      }
      limits.set(kind === "slave" ? "replica" : kind, {
        hard,
        soft,
        softSeconds: Number(parts[i + 3]),
      });
    }
    return ["normal", "replica", "pubsub"].map((kind) => {
      const limit = limits.get(kind)!;
      return `${
        kind === "replica" ? "slave" : kind
      } ${limit.hard} ${limit.soft} ${limit.softSeconds}`;
    }).join(" ");
  }

  /** Sets a parameter to a text that {@linkcode Config.check} gave. */
  set(name: string, text: string): void {
    this.#store(name, text);
    const twin = TWINS.get(name);
    if (twin !== undefined) this.#store(twin, text);
  }

  /**
   * Reads the text of a redis.conf. Names that are not known are an error, as in Redis.
   *
   * @throws {ConfigError} with the line.
   */
  load(text: string, depth = 0): void {
    text.split("\n").forEach((line, at) => {
      const trimmed = line.trim();
      if (trimmed === "" || trimmed.startsWith("#")) return;
      const words = splitArguments(utf8(trimmed));
      within(`Line ${at + 1}`, () => this.#loadLine(words ?? [], at + 1, depth));
    });
  }

  #loadLine(words: string[], line: number, depth: number): void {
    if (words.length === 0) throw new ConfigError("quotes do not balance");
    const name = canonicalName(words[0]!);
    let value = words.slice(1).join(" ");
    if (name === "user") {
      // CONFIG REWRITE writes all users to the main file, also those of an included one.
      const at = this.users.findIndex((user) => user.isIncluded && user.words[1] === words[1]);
      if (at >= 0 && depth === 0) this.users.splice(at, 1);
      return void this.users.push({ line, words, isIncluded: depth > 0 });
    }
    if (name === "include" || name === "rename-command") {
      if (name === "include" && words.length === 2) return this.#include(value, depth);
      if (name !== "include" && words.length === 3) {
        return void this.renames.push([words[1]!, words[2]!]);
      }
      throw new ConfigError(`${name}: wrong number of arguments`);
    }
    if (name === "loadmodule" && isJsonModule(words[1] ?? "")) {
      this.wantsJson = true;
      this.isRedisStack ||= words[1]!.includes("redis-stack");
      return;
    }
    if (!this.has(name)) {
      if (!Object.hasOwn(UNSUPPORTED, name)) throw new ConfigError(`unknown parameter "${name}"`);
      throw new ConfigError(`${name} is not supported: ${UNSUPPORTED[name]}`);
    }
    if (name === "requirepass") {
      this.passwordOverrides = value !== "" &&
        this.users.some(({ words }) => words[1] === "default");
    }
    if (name === "save") {
      if (this.#hasSaveLine && value !== "") value = `${this.text("save")} ${value}`.trim();
      this.#hasSaveLine = true;
    }
    within(name, () => this.#giveBytes(name, value));
  }

  /** As in Redis, a relative path starts at the `dir` of the lines so far, and a pattern may match nothing. */
  #include(bytes: string, depth: number): void {
    if (depth === MAX_INCLUDE_DEPTH) throw new ConfigError("files include each other without end");
    const pattern = new TextDecoder().decode(toBytes(bytes));
    const absolute = resolve(this.path("dir"), pattern);
    for (const path of isPattern(pattern) ? findFiles(absolute) : [absolute]) {
      within(path, () => this.load(decodeText(Deno.readFileSync(path), path), depth + 1));
    }
  }
}
