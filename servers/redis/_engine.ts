/** The server without sockets: its data, its clients, and the parts that work on them, all on one thread. */
import type { Activity } from "../common/activity.ts";
import { type Clock, microtask, nowMicros, systemClock } from "../../_internal/time.ts";
import { Access } from "./_access.ts";
import { Acl } from "./acl/acl.ts";
import { Admission } from "./_admission.ts";
import { Blocking } from "./_blocking.ts";
import type { Client } from "./_client.ts";
import type { Cluster } from "./cluster/cluster.ts";
import { Targets } from "./cluster/targets.ts";
import { CommandTable } from "./_command.ts";
import type { Config } from "./_config.ts";
import { Db, type SnapshotObserver } from "./_db.ts";
import { Dispatcher } from "./_dispatcher.ts";
import { Effects } from "./_effects.ts";
import { Followers } from "./replication/followers.ts";
import { Replication } from "./replication/replication.ts";
import { Functions } from "./scripting/functions.ts";
import type { EngineHost } from "./_host.ts";
import type { HotKeys } from "./_hot_keys.ts";
import { logWarnings, type RedisLogEntry, redisLogEntry } from "./_log.ts";
import { Memory } from "./_memory.ts";
import { Output } from "./_output.ts";
import { Pause } from "./_pause.ts";
import { PubSub } from "./_pubsub.ts";
import { MAX_VERSION } from "./rdb/file.ts";
import { Running } from "./_running.ts";
import { ScriptCache } from "./scripting/script_cache.ts";
import type { RunningScript } from "./scripting/scripting.ts";
import { Stats } from "./_stats.ts";
import { Suspension } from "./_suspension.ts";
import { Timing } from "./_timing.ts";
import { Tracking } from "./_tracking.ts";

/** Longest string value: V8 has no longer strings. */
const MAX_BULK_BYTES = 536_870_000;
/** How often a state that lasts is logged, in milliseconds. */
const SELDOM_MS = 60_000;

/** The server's state. */
export class Engine {
  /** Current time, epoch milliseconds; read once per batch. */
  now: number;
  /** When the server started, epoch milliseconds. */
  readonly started: number;
  /** Random identity of this run. */
  readonly runId: string;
  /** Databases. */
  readonly dbs: Db[] = [];
  /** Connections by number. */
  readonly clients: Map<number, Client> = new Map<number, Client>();
  /** Clients that run MONITOR. */
  readonly monitors: Set<Client> = new Set<Client>();
  /** The last session of HOTKEYS. */
  hotKeys: HotKeys | null = null;
  /** The requests that the console shows. */
  activity: Activity | undefined;
  /** Runs requests. */
  readonly dispatcher: Dispatcher = new Dispatcher(this);
  /** Refuses requests. */
  readonly admission: Admission = new Admission(this);
  /** Changes for files and followers. */
  readonly effects: Effects = new Effects(this);
  /** Replies on their way out. */
  readonly output: Output = new Output(this);
  /** The script that has given way. */
  readonly suspension: Suspension = new Suspension(this);
  /** Used memory and eviction. */
  readonly memory: Memory = new Memory(this);
  /** CLIENT PAUSE. */
  readonly pause: Pause = new Pause(this);
  /** The role in replication. */
  readonly replication: Replication = new Replication(this);
  /** Replicas, and the stream that they get. */
  readonly followers: Followers = new Followers(this);
  /** The part in a cluster, in cluster mode. */
  cluster: Cluster | null = null;
  /** The connections of MIGRATE. */
  readonly targets: Targets = new Targets();
  /** Users. */
  readonly acl: Acl;
  /** Counters. */
  readonly stats: Stats = new Stats();
  /** Times of commands. */
  readonly timing: Timing = new Timing(this);
  /** When keys were used. */
  readonly access: Access = new Access(this);
  /** Subscriptions. */
  readonly pubsub: PubSub = new PubSub(this);
  /** Clients that wait for keys. */
  readonly blocking: Blocking = new Blocking(this);
  /** Scripts. */
  readonly scripts: ScriptCache = new ScriptCache(this);
  /** Libraries of functions. */
  readonly functions: Functions = new Functions(this);
  /** Client-side caching. */
  readonly tracking: Tracking = new Tracking(this);
  /** The command that runs. */
  running: Running = new Running();
  /** Next connection number. */
  nextClientId = 1;
  /** Longest bulk string. */
  maxBulkBytes = 512 * 1024 * 1024;
  /** Changes since the last save. */
  dirty = 0;
  /** Whether files are being loaded. */
  loading = false;
  /** Whether this server follows a primary. */
  isReplica = false;
  /** Whether the primary's commands are running. */
  applying = false;
  /** A walk that must see the state before changes. */
  snapshot: SnapshotObserver | null = null;
  /** The server around the engine. */
  host: EngineHost | null = null;
  /** Whether keys are expired in the background. */
  activeExpire = true;
  /** Takes entries of the log. */
  onLog: (entry: RedisLogEntry) => void = logWarnings;
  /** Takes the place of the snapshot of SAVE and BGSAVE in a server without a folder. */
  onSave: (() => void) | undefined;
  /** Hears the error for a command that Redis has and this server lacks. */
  onRefusal: ((message: string) => void) | undefined;
  /** Whether it ends even if its files cannot be written, since its owner cannot go on serving it. */
  mustEnd = false;
  /** Whether scripts may run commands that they may not run: DEBUG SET-DISABLE-DENY-SCRIPTS. */
  scriptsMayAll = false;
  /** The script that runs. */
  script: RunningScript | undefined;
  #finishing = false;
  /** When warnings about states that last were logged. */
  readonly #loggedAt: Map<string, number> = new Map<string, number>();

  /**
   * @param config Parameters.
   * @param clock The source of all time that clients can observe.
   * @param commands Commands by name.
   */
  #frozenMicros = 0;

  constructor(
    readonly config: Config,
    readonly clock: Clock = systemClock,
    readonly commands: CommandTable = new CommandTable(),
  ) {
    this.now = this.started = clock.now();
    const id = crypto.getRandomValues(new Uint8Array(20));
    this.runId = Array.from(id, (byte) => byte.toString(16).padStart(2, "0")).join("");
    this.acl = new Acl(this);
    const count = config.number("databases");
    for (let i = 0; i < count; i++) this.dbs.push(new Db(this, i));
    this.isReplica = config.text("replicaof") !== "";
    this.applyConfig();
  }

  /** Whether commands repeat what has happened elsewhere or earlier, so that no key counts as expired. */
  get isReplaying(): boolean {
    return this.loading || this.applying;
  }

  /** Tells whether an option that came with a version can be used. A file or a primary may use any. */
  has(since: string): boolean {
    return this.isReplaying || this.config.version.has(since);
  }

  /** The newest RDB version of a payload that RESTORE takes. */
  get maxPayloadVersion(): number {
    return this.isReplaying ? MAX_VERSION : this.config.version.rdbVersion;
  }

  /** Takes over the parameters that are kept in fields. */
  applyConfig(): void {
    const config = this.config;
    this.access.applyConfig();
    this.timing.applyConfig();
    this.pubsub.applyConfig();
    this.admission.applyConfig();
    this.followers.history.fit();
    this.maxBulkBytes = Math.min(config.number("proto-max-bulk-len"), MAX_BULK_BYTES);
    for (const client of this.clients.values()) client.parser.maxBulkBytes = this.maxBulkBytes;
  }

  /** `now` in microseconds. The digits after its milliseconds are those of the first call. */
  frozenMicros(): number {
    if (Math.floor(this.#frozenMicros / 1000) !== this.now) {
      this.#frozenMicros = this.now * 1000 + nowMicros(this.clock) % 1000;
    }
    return this.#frozenMicros;
  }

  /** Writes to the log. */
  log(level: RedisLogEntry["level"], message: string): void {
    this.onLog(redisLogEntry(level, message, this.clock));
  }

  /** Writes a warning about a state that lasts, once a minute. */
  logSeldom(message: string): void {
    if (this.now - (this.#loggedAt.get(message) ?? -Infinity) < SELDOM_MS) return;
    this.#loggedAt.set(message, this.now);
    this.log("warning", message);
  }

  /** Whether a client may do what a parameter such as enable-debug-command guards: no, yes or local. */
  allows(parameter: string, client: Client): boolean {
    const allowed = this.config.text(parameter);
    if (allowed !== "local") return allowed === "yes";
    return /^(?:127\.|\[::1\]|\[::ffff:127\.|unix:)/.test(client.transport?.peer ?? "");
  }

  /**
   * Calls {@linkcode Engine.finish} when every connection that has become readable in this turn of the event
   * loop was served: one sync of the append-only file then stands for all of them.
   */
  finishSoon(): void {
    if (this.#finishing) return;
    this.#finishing = true;
    microtask(() => {
      this.#finishing = false;
      this.finish();
    });
  }

  /** Ends a batch: unblocked clients go on, output leaves. */
  finish(): void {
    if (!this.suspension.isActive) {
      this.blocking.finish();
      this.tracking.flushBroadcasts();
    }
    this.output.flush();
  }

  /** Forgets a connection that ended. */
  drop(client: Client): void {
    client.closing = true;
    this.blocking.release(client);
    client.unwatch();
    this.pubsub.drop(client);
    this.monitors.delete(client);
    this.followers.delete(client);
    this.tracking.disable(client);
    this.clients.delete(client.id);
  }
}
