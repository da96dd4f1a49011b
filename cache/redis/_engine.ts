/**
 * The server without sockets: it checks, queues and calls commands, and collects their effects.
 *
 * Everything runs on one thread. Every change that has to reach the append-only file passes through
 * {@linkcode Engine.alsoPropagate} or is the command itself; effects of one command or transaction leave
 * together, between MULTI and EXEC when there are several.
 *
 * A script that runs long is suspended, so that the event loop goes on: {@linkcode Engine.suspend}. Until it has
 * ended, commands of other clients wait or are told that the server is busy, so nobody sees it half done.
 */
import { Access } from "./_access.ts";
import { Blocking } from "./_blocking.ts";
import { turn } from "../../parser/event_loop.ts";
import type { Client } from "./_client.ts";
import { type Command, type CommandRow, CommandTable } from "./_command.ts";
import type { Config } from "./_config.ts";
import { Db, type SnapshotObserver } from "./_db.ts";
import { FLAG, TO_FILES, TO_FOLLOWERS } from "./_flags.ts";
import { Functions } from "./_functions.ts";
import { logWarnings, type RedisLogEntry } from "./_log.ts";
import { showToMonitors } from "./_monitor.ts";
import { exceedsOutputLimit } from "./_output.ts";
import { PubSub } from "./_pubsub.ts";
import { ScriptCache } from "./_script_cache.ts";
import type { RunningScript } from "./_scripting.ts";
import { Stats } from "./_stats.ts";
import { Timing } from "./_timing.ts";
import { Followers } from "./_followers.ts";
import type { ImageTarget } from "./_image.ts";
import { Tracking } from "./_tracking.ts";
import { CommandError, type Value } from "./_values.ts";

/** A change that has to reach files and followers. */
export interface Effect {
  /** Number of the database. */
  db: number;
  /** The command. */
  args: string[];
  /** Who gets it: {@linkcode TO_FILES}, {@linkcode TO_FOLLOWERS}, or both. */
  to: number;
}

/** Where effects go. */
export interface EffectSink {
  /** Takes the effects of one unit. */
  append(effects: readonly Effect[]): void;
  /** Puts all effects so far on the disk; false when that failed. */
  makeDurable?(): boolean;
}

/** What the server around the engine does for commands. */
export interface EngineHost {
  save(): void;
  flushed(): void;
  backgroundSave(schedule: boolean): string;
  rewriteAof(): string;
  shutdown(options: { save?: boolean; force: boolean }): Promise<void>;
  reload(options: { save: boolean; flush: boolean; merge: boolean }): void;
  loadAof(): void;
  checkConfig(name: string, value: string): void;
  configChanged(name: string): void;
  rewriteConfig(): void;
  info(): Record<string, Record<string, string | number>>;
  digest(keys: string[] | undefined, db: Db): string[];
  /** Sends an image of all data in steps; false when it was dropped meanwhile. */
  image(target: ImageTarget): Promise<boolean>;
  dump(value: Value): string;
  restore(payload: string): Value;
  lastSave(): number;
  resume(client: Client): void;
}

/** A command that has given way to the event loop, with what the engine was about to do. */
interface Suspension {
  /** Who sent it. */
  client: Client;
  /** When it gave way for the first time, by the monotonic clock. */
  since: number;
  /** Goes on for a while; true when the command has ended. */
  step: () => boolean;
  /** Waits between two steps. */
  wait: () => Promise<void>;
  /** What follows its end, from the inside out. */
  rest: (() => void)[];
  /** State of the engine in the middle of the command. */
  state: EngineState;
}

interface EngineState {
  depth: number;
  writes: boolean;
  current: Client | null;
  currentName: string;
  rewritten: string[][] | null;
  effects: Effect[];
  readyKeys: { db: Db; key: string }[];
  now: number;
}

/** Output of a write at which it leaves although the write is not in the append-only file yet. */
const MAX_HELD_CHARS = 64 * 1024 * 1024;
/** Most names of errors that are counted. */
const MAX_ERROR_KINDS = 128;
/** Longest string value: V8 has no longer strings. */
const MAX_BULK_BYTES = 536_870_000;
/** How often a state that lasts is logged, in milliseconds. */
const SELDOM_MS = 60_000;

/** The server's state. */
export class Engine {
  /** Current time, epoch milliseconds; read once per batch. */
  now: number = Date.now();
  /** When the server started, epoch milliseconds. */
  readonly started: number = Date.now();
  /** Random identity of this run. */
  readonly runId: string;
  /** Databases. */
  readonly dbs: Db[] = [];
  /** Connections by number. */
  readonly clients: Map<number, Client> = new Map<number, Client>();
  /** Clients that run MONITOR. */
  readonly monitors: Set<Client> = new Set<Client>();
  /** Clients that follow the effects with SYNC. */
  readonly followers: Followers = new Followers(this);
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
  /** Next connection number. */
  nextClientId = 1;
  /** Longest bulk string. */
  maxBulkBytes = 512 * 1024 * 1024;
  /** Changes since the last save. */
  dirty = 0;
  /** Whether files are being loaded. */
  loading = false;
  /** A walk that must see the state before changes. */
  snapshot: SnapshotObserver | null = null;
  /** Clients with output. */
  withOutput: Client[] = [];
  /** Takes effects, or null. */
  sink: EffectSink | null = null;
  /** Takes effects for clients that follow with SYNC, or null. */
  feed: EffectSink | null = null;
  /** What the running command is propagated as, when not verbatim. */
  rewritten: string[][] | null = null;
  /** Error counts by code. */
  readonly errorCounts: Map<string, number> = new Map<string, number>();
  /** End of CLIENT PAUSE, epoch milliseconds. */
  pauseUntil = 0;
  /** Whether only writes are paused. */
  pauseWritesOnly = false;
  /** Clients that were stopped by CLIENT PAUSE. */
  pausedClients: Client[] = [];
  /** The server around the engine. */
  host: EngineHost | null = null;
  /** Whether keys are expired in the background. */
  activeExpire = true;
  /** The client whose command runs. */
  current: Client | null = null;
  /** Name of the command that runs. */
  currentName = "";
  /** Why the last snapshot failed, while save points are set, or empty. */
  saveFailed = "";
  /** Why the append-only file cannot be written, or empty. */
  sinkFault = "";
  /** Called before replies leave: appendfsync always. */
  beforeFlush: (() => void) | null = null;
  /** Frees memory by the policy; false when it cannot. */
  makeRoom: () => boolean = () => true;
  /** Whether memory was over the limit when the running request began; nothing is evicted inside one. */
  wasFull = false;
  /** Takes entries of the log. */
  onLog: (entry: RedisLogEntry) => void = logWarnings;
  /** Whether scripts may run commands that they may not run: DEBUG SET-DISABLE-DENY-SCRIPTS. */
  scriptsMayAll = false;
  /** The script that runs. */
  script: RunningScript | undefined;
  /** Who gets the effects of the running script: redis.set_repl(). */
  effectsTo: number = TO_FILES | TO_FOLLOWERS;
  /** Effects of the running unit. */
  #effects: Effect[] = [];
  /** Commands on the stack. */
  #depth = 0;
  /** Whether the command on the stack may change data, which its effects have yet to tell. */
  #writes = false;
  /** The command that is suspended. */
  #suspension: Suspension | null = null;
  /** A command that is being suspended: what called it has yet to return. */
  #leaving: Suspension | null = null;
  /** Clients whose requests wait for the end of a suspended command. */
  #waiting: Client[] = [];
  #evictable = false;
  #minReplicas = 0;
  #clientBytes = 0;
  #finishing = false;
  /** When warnings about states that last were logged. */
  readonly #loggedAt: Map<string, number> = new Map<string, number>();

  /**
   * @param config Parameters.
   * @param commands Commands by name.
   */
  constructor(readonly config: Config, readonly commands: CommandTable = new CommandTable()) {
    const id = crypto.getRandomValues(new Uint8Array(20));
    this.runId = Array.from(id, (byte) => byte.toString(16).padStart(2, "0")).join("");
    const count = config.number("databases");
    for (let i = 0; i < count; i++) this.dbs.push(new Db(this, i));
    this.applyConfig();
  }

  /** Takes over the parameters that are kept in fields. */
  applyConfig(): void {
    const config = this.config;
    this.access.applyConfig();
    this.timing.applyConfig();
    this.pubsub.applyConfig();
    this.#evictable = config.number("maxmemory") > 0;
    this.#minReplicas = config.number("min-replicas-to-write");
    this.maxBulkBytes = Math.min(config.number("proto-max-bulk-len"), MAX_BULK_BYTES);
    for (const client of this.clients.values()) client.parser.maxBulkBytes = this.maxBulkBytes;
  }

  /** Writes to the log. */
  log(level: RedisLogEntry["level"], message: string): void {
    this.onLog({ level, timeMs: Date.now(), message });
  }

  /** Writes a warning about a state that lasts, once a minute. */
  logSeldom(message: string): void {
    if (this.now - (this.#loggedAt.get(message) ?? -Infinity) < SELDOM_MS) return;
    this.#loggedAt.set(message, this.now);
    this.log("warning", message);
  }

  /** Adds commands of a group. */
  register(group: string, rows: readonly CommandRow[], container?: string): void {
    this.commands.register(group, rows, container);
  }

  /** The command that a deletion by the server is propagated as. */
  get deletion(): string {
    return this.config.yes("lazyfree-lazy-server-del") ? "UNLINK" : "DEL";
  }

  /** The command that the removal of an expired key is propagated as. */
  get expiryDeletion(): string {
    return this.config.yes("lazyfree-lazy-expire") ? "UNLINK" : "DEL";
  }

  /** The command that an eviction is propagated as. */
  get evictionDeletion(): string {
    return this.config.yes("lazyfree-lazy-eviction") ? "UNLINK" : "DEL";
  }

  /** Whether writes are paused by CLIENT PAUSE; expiry waits too then. */
  get pausedWrites(): boolean {
    return this.pauseUntil > this.now;
  }

  /** Whether a client may do what a parameter such as enable-debug-command guards: no, yes or local. */
  allows(parameter: string, client: Client): boolean {
    const allowed = this.config.text(parameter);
    if (allowed !== "local") return allowed === "yes";
    return /^(?:127\.|\[::1\]|\[::ffff:127\.|unix:)/.test(client.transport?.peer ?? "");
  }

  /** Used memory by estimate, in bytes: keys, buffers, tables. */
  usedMemory(): number {
    let clients = 0;
    for (const client of this.clients.values()) clients += client.memoryBytes;
    this.#clientBytes = clients;
    return this.roughMemory();
  }

  /** Used memory like {@linkcode Engine.usedMemory}, with the buffers of clients as they were at the last look. */
  roughMemory(): number {
    let total = 1_000_000 + this.#clientBytes + this.tracking.bytes;
    for (const db of this.dbs) total += db.bytes;
    if (total > this.stats.peakMemory) this.stats.peakMemory = total;
    return total;
  }

  /** Sends a push message; to the running client only after its reply. */
  pushTo(client: Client, items: string[]): void {
    let text = (client.resp === 2 ? "*" : ">") + items.length + "\r\n";
    for (const item of items) text += `$${item.length}\r\n${item}\r\n`;
    this.pushRaw(client, text);
  }

  /** Sends protocol text outside a reply. */
  pushRaw(client: Client, text: string): void {
    if (client.closing) return;
    const isRunning = client === this.current || client === this.script?.client;
    if (isRunning && this.#depth > 0) client.deferredPushes.push(text);
    else client.raw(text);
  }

  /** Sends the push messages that had to follow the reply of the command that has just ended. */
  #sendDeferred(client: Client): void {
    if (this.#depth > 0 || client.deferredPushes.length === 0) return;
    const pushes = client.deferredPushes;
    client.deferredPushes = [];
    for (const text of pushes) client.raw(text);
  }

  /** Adds an effect of the running unit. */
  alsoPropagate(db: number, args: string[]): void {
    if ((this.sink === null && this.feed === null) || this.loading) return;
    const targets = NOT_IN_FILES.has(args[0]!.toLowerCase())
      ? TO_FOLLOWERS
      : TO_FILES | TO_FOLLOWERS;
    this.#effects.push({ db, args, to: this.effectsTo & targets });
    if (this.#depth === 0) this.flushEffects();
  }

  /** Hands the effects of the unit on; each on its own when they do not belong together. */
  flushEffects(together = true): void {
    if (this.#effects.length === 0) return;
    const effects = this.#effects;
    this.#effects = [];
    if (together) this.#emit(effects);
    else for (const effect of effects) this.#emit([effect]);
  }

  #emit(effects: Effect[]): void {
    if (this.feed !== null) deliver(effects, TO_FOLLOWERS, this.feed);
    if (this.sink !== null) deliver(effects, TO_FILES, this.sink);
  }

  /** Counts an error reply by its code. */
  countError(text: string): void {
    this.stats.errorReplies++;
    const space = text.indexOf(" ");
    const code = space < 0 ? text : text.slice(0, space);
    const count = this.errorCounts.get(code);
    if (count !== undefined) this.errorCounts.set(code, count + 1);
    else if (this.errorCounts.size < MAX_ERROR_KINDS) this.errorCounts.set(code, 1);
  }

  /** Refuses a command before it runs. */
  #reject(client: Client, command: Command | undefined, message: string): void {
    if (command !== undefined) command.rejected++;
    if (client.queue !== null) client.queueFailed = true;
    client.error(message);
  }

  /**
   * Ends a connection whose first word is that of an HTTP request: a web page can make a browser send one
   * here, with commands in its body. Logged once a minute.
   */
  #endCrossProtocol(client: Client): void {
    client.closing = true;
    client.out = "";
    client.transport?.close(true);
    this.logSeldom(
      "Possible SECURITY ATTACK detected: a client sent POST or Host:, as a web page does that tries to reach " +
        "this server through a browser. Connection aborted.",
    );
  }

  /** Runs one request of a client: checks, queues or calls. */
  execute(client: Client, args: string[]): void {
    let command = this.commands.get(args[0]!);
    client.errors = 0;
    client.lastActive = this.now;
    if (client.replyMode !== "on") {
      if (client.replyMode === "skip-next") client.replyMode = "skip";
      client.outBefore = client.out;
    }
    if (command === undefined) {
      if (/^(?:post|host:)$/i.test(args[0]!)) return this.#endCrossProtocol(client);
      this.#reject(client, undefined, unknownCommand(args));
      return this.#afterReply(client);
    }
    if (command.children !== undefined && args.length > 1) {
      const child = command.children.get(args[1]!.toLowerCase());
      if (child === undefined) {
        this.#reject(client, command, unknownSubcommand(command, args[1]!));
        return this.#afterReply(client);
      }
      command = child;
    }
    client.lastCommand = command.fullName;
    const problem = this.#check(client, command, args);
    if (problem !== undefined) {
      if (command.name === "exec" && client.queue !== null) {
        client.leaveTransaction();
        command.rejected++;
        client.error(`EXECABORT Transaction discarded because of: ${problem}`);
      } else this.#reject(client, command, problem);
      return this.#afterReply(client);
    }
    if (client.queue !== null && !NOT_QUEUED.has(command.name)) {
      this.#enqueue(client, command, args);
      return this.#afterReply(client);
    }
    this.call(client, command, args);
    if (this.#leaving === null) return this.#afterCall(client);
    this.#giveWay(this.#leaving, client);
  }

  #giveWay(suspension: Suspension, client: Client): void {
    suspension.rest.push(() => this.#afterCall(client));
    this.#setAside(suspension);
  }

  #enqueue(client: Client, command: Command, args: string[]): void {
    if (command.flags & FLAG.noMulti) {
      return this.#reject(client, command, "ERR Command not allowed inside a transaction");
    }
    client.queue!.push({ command, args });
    for (const arg of args) client.queueBytes += arg.length + 32;
    client.raw("+QUEUED\r\n");
  }

  #afterCall(client: Client): void {
    if (this.blocking.readyKeys.length > 0 && this.#depth === 0) this.blocking.serve();
    this.#afterReply(client);
  }

  #afterReply(client: Client): void {
    const mode = client.replyMode;
    if (mode === "on") return;
    if (mode === "off" || mode === "skip") {
      // Push messages are no replies: they pass.
      if (!client.lastCommand.endsWith("subscribe")) client.out = client.outBefore;
      if (mode === "skip") client.replyMode = "on";
    }
  }

  #check(client: Client, command: Command, args: string[]): string | undefined {
    const { arity, flags } = command;
    if (arity > 0 ? args.length !== arity : args.length < -arity) return wrongArity(command);
    if (!client.authenticated && (flags & FLAG.noAuth) === 0) {
      return "NOAUTH Authentication required.";
    }
    if (this.loading && (flags & FLAG.loading) === 0) {
      return "LOADING Redis is loading the dataset in memory";
    }
    if (this.#suspension !== null && (flags & FLAG.allowBusy) === 0) return this.busyReply;
    if (client.resp === 2 && client.subscribed && !SUBSCRIBED_COMMANDS.has(command.name)) {
      return `ERR Can't execute '${command.fullName}': only (P|S)SUBSCRIBE / ` +
        "(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context";
    }
    if (this.#suspension === null && (this.wasFull = this.#evictable && !this.makeRoom())) {
      const queued = command.name === "exec" && client.queue !== null &&
        client.queue.some((entry) => (entry.command.flags & FLAG.denyoom) !== 0);
      if ((flags & FLAG.denyoom) !== 0 || queued) return OUT_OF_MEMORY;
    }
    const writes = (flags & FLAG.write) !== 0 ||
      (command.name === "exec" && client.queue !== null &&
        client.queue.some((entry) => (entry.command.flags & FLAG.write) !== 0));
    if (writes) return this.whyReadOnly();
    // What looks after a server by PING hears of a disk that fails.
    return command.name === "ping" ? this.#diskFault() : undefined;
  }

  /** Why no command may change data now, as an error reply, or undefined. */
  whyReadOnly(): string | undefined {
    const fault = this.#diskFault();
    if (fault !== undefined) return fault;
    if (this.#minReplicas === 0) return undefined;
    const maxLagMs = this.config.number("min-replicas-max-lag") * 1000;
    if (maxLagMs === 0 || this.followers.countGood(maxLagMs) >= this.#minReplicas) return undefined;
    return "NOREPLICAS Not enough good replicas to write.";
  }

  #diskFault(): string | undefined {
    if (this.saveFailed !== "" && this.config.yes("stop-writes-on-bgsave-error")) {
      return `MISCONF Errors writing snapshots to disk: ${this.saveFailed}. Commands that may modify the data set ` +
        "are disabled until one succeeds (stop-writes-on-bgsave-error).";
    }
    return this.sinkFault === "" ? undefined : `MISCONF ${this.sinkFault}`;
  }

  /** Runs a command now: statistics, effects, MONITOR. */
  call(client: Client, command: Command, args: string[]): void {
    const outer = this.current;
    const outerName = this.currentName;
    const outerRewritten = this.rewritten;
    const outerWrites = this.#writes;
    this.#writes = (command.flags & FLAG.write) !== 0;
    this.current = client;
    this.currentName = command.name;
    this.rewritten = null;
    this.#depth++;
    if (this.monitors.size > 0) showToMonitors(this, client, command, args);
    const dirtyBefore = this.dirty;
    const errorsBefore = client.errors;
    const start = this.timing.begin(command, args);
    try {
      command.run(client, args);
    } catch (error) {
      client.error(errorReply(command, error));
    }
    if (this.#leaving === null) {
      this.#leave(client, command, args, start, dirtyBefore, errorsBefore);
      this.#return(outer, outerName, outerRewritten, outerWrites);
    } else {
      this.#leaveLater(client, command, args, start, dirtyBefore, errorsBefore);
      this.#returnLater(outer, outerName, outerRewritten, outerWrites);
    }
  }

  /** Ends a command: statistics, effects, caches of clients. */
  #leave(
    client: Client,
    command: Command,
    args: string[],
    start: number,
    dirtyBefore: number,
    errorsBefore: number,
  ): void {
    this.#depth--;
    command.calls++;
    this.stats.commands++;
    client.commands++;
    if (client.errors > errorsBefore) command.failed++;
    this.timing.end(start, command, client, args);
    if ((this.sink !== null || this.feed !== null) && !this.loading) {
      this.#collect(client, command, args, dirtyBefore);
    }
    const caller = this.script?.client ?? client;
    if (caller.tracking.on && (this.#depth === 0 || client.inExec || caller !== client)) {
      this.tracking.remember(caller, command, args, caller !== client);
    }
    this.#sendDeferred(client);
  }

  /** Goes back to the command that has called the one that ended. */
  #return(
    outer: Client | null,
    outerName: string,
    outerRewritten: string[][] | null,
    outerWrites: boolean,
  ): void {
    this.current = outer;
    this.currentName = outerName;
    this.rewritten = outerRewritten;
    this.#writes = outerWrites;
  }

  /** What {@linkcode Engine.call} does in the end, once a suspended command has ended. */
  #leaveLater(
    client: Client,
    command: Command,
    args: string[],
    start: number,
    dirtyBefore: number,
    errorsBefore: number,
  ): void {
    // A method of its own, so that only suspended commands pay for the closure.
    this.#leaving!.rest.push(() =>
      this.#leave(client, command, args, start, dirtyBefore, errorsBefore)
    );
  }

  #returnLater(
    outer: Client | null,
    outerName: string,
    outerRewritten: string[][] | null,
    outerWrites: boolean,
  ): void {
    this.#leaving!.rest.push(() => this.#return(outer, outerName, outerRewritten, outerWrites));
  }

  /** Notes the effects of a command that has just ended. */
  #collect(client: Client, command: Command, args: string[], dirtyBefore: number): void {
    if (this.dirty !== dirtyBefore && (command.flags & FLAG.write) !== 0) {
      const db = client.db.index;
      const to = this.effectsTo;
      if (this.rewritten === null && this.#depth === 0 && this.#effects.length === 0) {
        return this.#emit([{ db, args, to }]);
      }
      if (this.rewritten === null) this.#effects.push({ db, args, to });
      else for (const each of this.rewritten) this.#effects.push({ db, args: each, to });
    }
    if (this.#depth === 0) this.flushEffects(!ARBITRARY_KEYS.has(command.name));
  }

  /** Runs a command of a client again that waited; true when it was served. */
  callAgain(client: Client, command: Command, run: () => boolean): boolean {
    const outer = this.current;
    this.current = client;
    this.#depth++;
    this.rewritten = null;
    const dirtyBefore = this.dirty;
    const errorsBefore = client.errors;
    let served = true;
    try {
      served = run();
    } catch (error) {
      client.error(errorReply(command, error));
    }
    if (client.errors > errorsBefore) command.failed++;
    this.#depth--;
    this.current = outer;
    if (this.dirty !== dirtyBefore && (this.sink !== null || this.feed !== null)) {
      for (const args of (this.rewritten ?? []) as string[][]) {
        this.#effects.push({ db: client.db.index, args, to: this.effectsTo });
      }
    }
    if (this.#depth === 0) this.flushEffects();
    this.rewritten = null;
    this.#sendDeferred(client);
    return served;
  }

  /** What clients are told while a script runs. */
  get busyReply(): string {
    const kind = this.script?.kind === "function" ? "FUNCTION" : "SCRIPT";
    return `BUSY Redis is busy running a script. You can only call ${kind} KILL or SHUTDOWN NOSAVE.`;
  }

  /** Whether the command that was just called has given way to the event loop. */
  get hasGivenWay(): boolean {
    return this.#leaving !== null;
  }

  /** Whether a command has given way to the event loop and has not ended. */
  get isSuspended(): boolean {
    return this.#suspension !== null;
  }

  /** Whether the suspended command runs so long that others are told instead of waiting. */
  get isBusy(): boolean {
    return this.#suspension !== null &&
      performance.now() - this.#suspension.since > this.config.number("busy-reply-threshold");
  }

  /** Whether the next request of a client has to wait for the end of a suspended command. */
  mustWait(client: Client): boolean {
    if (this.#suspension === null || (client !== this.#suspension.client && this.isBusy)) {
      return false;
    }
    client.paused = true;
    this.#waiting.push(client);
    return true;
  }

  /** Lets the clients go on that waited for a suspended command. */
  #resumeWaiting(): void {
    const list = this.#waiting;
    this.#waiting = [];
    for (const client of list) if (!client.closing) this.host?.resume(client);
  }

  /**
   * Called by a running command that wants to give way to the event loop: `step` goes on with it, and returns
   * true when it has ended.
   */
  suspend(client: Client, step: () => boolean, wait: () => Promise<void> = turn): void {
    this.#leaving = {
      client,
      since: performance.now(),
      step,
      wait,
      rest: [],
      state: this.#state(),
    };
  }

  /** Called by a command that runs others, such as EXEC: what it does after a suspended one. */
  afterSuspension(rest: () => void): void {
    this.#leaving!.rest.push(rest);
  }

  #state(): EngineState {
    return {
      depth: this.#depth,
      writes: this.#writes,
      current: this.current,
      currentName: this.currentName,
      rewritten: this.rewritten,
      effects: this.#effects,
      readyKeys: this.blocking.readyKeys,
      now: this.now,
    };
  }

  #restore(state: EngineState): void {
    this.#depth = state.depth;
    this.#writes = state.writes;
    this.current = state.current;
    this.currentName = state.currentName;
    this.rewritten = state.rewritten;
    this.#effects = state.effects;
    this.blocking.readyKeys = state.readyKeys;
    this.now = state.now;
  }

  /** Keeps the state of a suspended command, and lets the few commands run that are allowed meanwhile. */
  #setAside(suspension: Suspension): void {
    this.#leaving = null;
    this.#suspension = suspension;
    suspension.state = this.#state();
    this.#restore({
      depth: 0,
      writes: false,
      current: null,
      currentName: "",
      rewritten: null,
      effects: [],
      readyKeys: [],
      now: Date.now(),
    });
    if (this.#waiting.length > 0 && this.isBusy) this.#resumeWaiting();
    suspension.wait().then(() => this.#goOn(suspension));
  }

  #goOn(suspension: Suspension): void {
    this.#restore(suspension.state);
    if (!suspension.step()) return this.#setAside(suspension);
    this.#suspension = null;
    const { rest } = suspension;
    while (rest.length > 0) {
      rest.shift()!();
      // What follows, the next command of a transaction say, may give way as well.
      const next = this.#leaving as Suspension | null;
      if (next !== null) {
        next.rest.push(...rest);
        return this.#setAside(next);
      }
    }
    this.now = Date.now();
    this.#resumeWaiting();
    this.finish();
  }

  /**
   * Calls {@linkcode Engine.finish} when every connection that has become readable in this turn of the event
   * loop was served: one sync of the append-only file then stands for all of them.
   */
  finishSoon(): void {
    if (this.#finishing) return;
    this.#finishing = true;
    queueMicrotask(() => {
      this.#finishing = false;
      this.finish();
    });
  }

  /** Ends a batch: unblocked clients go on, output leaves. */
  finish(): void {
    if (this.#suspension === null) {
      this.blocking.finish();
      this.tracking.flushBroadcasts();
    }
    this.flushOutput();
  }

  /**
   * Whether the beginning of a long output may leave before the batch has ended. What it acknowledges has to be
   * in the append-only file first, so the reply of a write stays until that has returned.
   */
  maySpill(length: number): boolean {
    if (this.beforeFlush === null) return true;
    const unlogged = this.#effects.length > 0 || (this.#depth > 0 && this.#writes);
    if (unlogged && length < MAX_HELD_CHARS) return false;
    this.beforeFlush();
    return true;
  }

  /** Hands the replies of all clients to their connections. */
  flushOutput(): void {
    if (this.beforeFlush !== null) this.beforeFlush();
    const list = this.withOutput;
    if (list.length === 0) return;
    this.withOutput = [];
    for (const client of list) {
      client.scheduled = false;
      // The reply of a command that has not ended stays.
      if (client === this.#suspension?.client) client.schedule();
      else if (client.out.length > 0) client.spill();
      if (client.closing) client.transport?.close(false);
    }
  }

  /** Closes a client whose output, with what is to be added, is above the limits of its class; true when it did. */
  checkOutputLimit(client: Client, added: number): boolean {
    return exceedsOutputLimit(this, client, added);
  }

  /** Forgets a connection that ended. */
  drop(client: Client): void {
    client.closing = true;
    this.blocking.release(client);
    this.unwatch(client);
    this.pubsub.drop(client);
    this.monitors.delete(client);
    this.followers.delete(client);
    this.tracking.disable(client);
    this.clients.delete(client.id);
  }

  /** Forgets what a client watches. */
  unwatch(client: Client): void {
    for (const { db, key } of client.watching) {
      const watchers = db.watched.get(key);
      watchers?.delete(client);
      if (watchers?.size === 0) db.watched.delete(key);
    }
    client.watching = [];
    client.staleWatches = 0;
    client.dirtyWatch = false;
  }
}

const OUT_OF_MEMORY = "OOM command not allowed when used memory > 'maxmemory'.";
/** Commands that meet keys by chance: those that they find expired have nothing to do with each other. */
const ARBITRARY_KEYS = new Set(["scan", "randomkey"]);
/** Effects that followers get and files do not. */
const NOT_IN_FILES = new Set(["publish", "spublish"]);
const NOT_QUEUED = new Set(["exec", "discard", "multi", "watch", "quit", "reset"]);
const SUBSCRIBED_COMMANDS = new Set([
  "subscribe",
  "psubscribe",
  "ssubscribe",
  "unsubscribe",
  "punsubscribe",
  "sunsubscribe",
  "ping",
  "quit",
  "reset",
]);

/** Hands a sink the effects that are meant for it. */
function deliver(effects: Effect[], target: number, sink: EffectSink): void {
  const isMeant = (effect: Effect): boolean => (effect.to & target) !== 0;
  const meant = effects.every(isMeant) ? effects : effects.filter(isMeant);
  if (meant.length > 0) sink.append(meant);
}

function clip(text: string): string {
  return text.length > 128 ? text.slice(0, 128) : text;
}

function unknownCommand(args: readonly string[]): string {
  let shown = "";
  for (let i = 1; i < args.length && shown.length < 128; i++) {
    shown += `'${args[i]!.slice(0, 128 - shown.length)}' `;
  }
  return `ERR unknown command '${clip(args[0]!)}', with args beginning with: ${shown}`;
}

function unknownSubcommand(command: Command, name: string): string {
  return `ERR unknown subcommand '${clip(name)}'. Try ${command.name.toUpperCase()} HELP.`;
}

function wrongArity(command: Command): string {
  return `ERR wrong number of arguments for '${command.fullName}' command`;
}

/** The reply for what a command has thrown. A defect of this server must not end the program that it is a part of. */
function errorReply(command: Command, error: unknown): string {
  if (error instanceof CommandError) return error.message;
  const what = error instanceof RangeError ? "out of memory or range" : "internal error";
  return `ERR ${what} in '${command.fullName}': ${(error as Error).message}`;
}
