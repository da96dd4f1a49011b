/**
 * Runs scripts and functions: the state of Lua that they share, the table `redis`, and the run itself.
 *
 * A script runs on the thread of the server. After {@linkcode SLICE_MS} it gives way to the event loop, as a
 * suspended command of the engine, so that others hear that the server is busy, and can end it.
 */
import { createHash } from "node:crypto";
import {
  Lua,
  LuaError,
  type LuaFunction,
  LuaLimitError,
  type LuaRun,
  type LuaRunOptions,
  LuaTable,
  raiseLuaError,
} from "../../../parser/lua/mod.ts";
import { detach, MIN_SLICE_LENGTH } from "../../../_internal/detach.ts";
import { heapLimitBytes, heapUsedBytes } from "../../../_internal/memory.ts";
import { systemClock } from "../../../_internal/time.ts";
import { type Acl, explain } from "../acl/acl.ts";
import type { Client, ClientHost } from "../_client.ts";
import { type Command, type CommandTable, fitsArity } from "../_command.ts";
import { FLAG, TO_FILES, TO_FOLLOWERS } from "../_flags.ts";
import type { RedisLogEntry } from "../_log.ts";
import { LuaClient, tableOf } from "./lua_client.ts";
import type { ScriptFlags } from "./script_flags.ts";
import { argumentOf, replyWith } from "./script_reply.ts";
import { CommandError, toBytes } from "../data/values.ts";
import { type Memory, OUT_OF_MEMORY } from "../_memory.ts";
import type { Config } from "../_config.ts";
import type { Admission } from "../_admission.ts";
import type { Router } from "../cluster/router.ts";
import type { Dispatcher } from "../_dispatcher.ts";
import type { Effects } from "../_effects.ts";
import type { Suspension } from "../_suspension.ts";
import type { Tracking } from "../_tracking.ts";

/** How long a script runs before others have a turn. */
const SLICE_MS = 10;
/** Least time for which a script may hold the thread where it cannot give way; then it ends with an error. */
const MIN_OVERRUN_MS = 5_000;
/** Steps that a command counts as when its time may grow with the data. */
const SLOW_COMMAND_STEPS = 500;
/** Memory that a script may add to the process, if that is no more than a quarter of the heap. */
const MAX_SCRIPT_BYTES = 1024 * 1024 * 1024;
/** How many words of a script's request are searched for the arguments of a command. */
const MAX_SEARCHED_WORDS = 16;
const LOG_LEVELS: RedisLogEntry["level"][] = ["debug", "verbose", "notice", "warning"];
const NOT_STRINGS = "Lua redis lib command arguments must be strings or integers";
/** Globals of Lua that are hidden from scripts. */
const HIDDEN = ["print"];
/** In Redis `pcall` gives the text of an error reply, not its table. */
const PCALL = `
  local pcall, type, rawget = pcall, type, rawget
  local function unwrap(ok, ...)
    local text = not ok and type((...)) == "table" and rawget((...), "err")
    if type(text) == "string" then return ok, text end
    return ok, ...
  end
  return function(callee, ...) return unwrap(pcall(callee, ...)) end`;

/** A script that is going to run. */
export interface ScriptCall {
  /** The calling client. */
  client: Client;
  /** Its function and arguments. */
  main: LuaFunction;
  args: unknown[];
  flags: ScriptFlags;
  /** Whether it was called by a command that only reads. */
  readOnly: boolean;
  /** Its name in errors and in FUNCTION STATS. */
  name: string;
  /** The command, for FUNCTION STATS. */
  command: string[];
  kind: "script" | "function";
}

/** A script that runs. */
export interface RunningScript extends Omit<ScriptCall, "main" | "args"> {
  /** Epoch milliseconds. */
  started: number;
  /** Whether it has called a command that writes: then it cannot be ended any more. */
  wrote: boolean;
  abort: AbortController;
}

/** The hash that a script is known by. */
export function sha1(text: string): string {
  return createHash("sha1").update(toBytes(text)).digest("hex");
}

/** An error as scripts give and get it: `CODE text`, with ERR where there is no code. */
function errorText(text: string): string {
  const line = text.replace(/[\r\n]+$/, "");
  if (!line.startsWith("-")) return `ERR ${line}`;
  const bare = line.slice(1);
  return bare.includes(" ") ? bare : `ERR ${bare}`;
}

function refuse(text: string): never {
  raiseLuaError(tableOf("err", errorText(text)));
}

/** Turns the numbers among a script's arguments into strings; false when one is neither. */
function toRequest(values: unknown[]): values is string[] {
  for (let i = 0; i < values.length; i++) {
    const value = values[i];
    if (typeof value === "number") values[i] = argumentOf(value);
    else if (typeof value !== "string") return false;
  }
  return true;
}

/**
 * Copies arguments that are about to be stored, since a piece of a string keeps the whole alive. Most are
 * words of the script's own request, which are whole strings: finding them there is cheaper than a copy.
 */
function detachAll(args: string[], request: readonly string[]): void {
  for (let i = 1; i < args.length; i++) {
    const arg = args[i]!;
    if (arg.length < MIN_SLICE_LENGTH) continue;
    let at = Math.min(request.length, MAX_SEARCHED_WORDS) - 1;
    while (at >= 0 && (request[at]!.length !== arg.length || request[at] !== arg)) at--;
    args[i] = at < 0 ? detach(arg) : request[at]!;
  }
}

/** Makes the options that runs share. `Lua.start()` checks frozen ones only once. */
function runOptions(signal: AbortSignal, maxOverrunMs: number): LuaRunOptions {
  return Object.freeze({ signal, maxOverrunMs });
}

/** Makes a table of variables and what is in it read-only, and unknown names an error. */
export function protect(variables: LuaTable): void {
  variables.metatable = tableOf(
    "__index",
    (_: unknown, name: unknown) =>
      raiseLuaError(`Script attempted to access nonexistent global variable '${String(name)}'`),
  );
  variables.metatable.isReadOnly = true;
  for (const [, value] of variables) if (value instanceof LuaTable) value.isReadOnly = true;
  variables.isReadOnly = true;
}

/** The parts of the engine that scripts need. */
export interface ScriptingHost extends ClientHost {
  readonly commands: CommandTable;
  readonly config: Config;
  readonly loading: boolean;
  readonly admission: Pick<Admission, "wasFull" | "whyReadOnly">;
  readonly cluster: { readonly router: Pick<Router, "scriptRefusal"> } | null;
  readonly dispatcher: Pick<Dispatcher, "call">;
  readonly effects: Pick<Effects, "to">;
  readonly memory: Pick<Memory, "isExhausted">;
  readonly suspension: Pick<Suspension, "busyReply" | "suspend">;
  readonly tracking: Pick<Tracking, "remember">;
  log(level: RedisLogEntry["level"], message: string): void;
  readonly acl: Pick<Acl, "check" | "defaultUser" | "system">;
  readonly scriptsMayAll: boolean;
  script: RunningScript | undefined;
}

/** A state of Lua with the table `redis`, and the script that runs in it. */
export class Scripting {
  /** The state. */
  readonly lua: Lua;
  /** The table `redis`. */
  readonly api: LuaTable = new LuaTable();
  readonly #client: LuaClient;
  /** Shared by runs until one is killed: making one costs more than a short script. */
  #abort = new AbortController();
  #runOptions: LuaRunOptions = {};

  /** @param engine The server's state. */
  constructor(readonly engine: ScriptingHost) {
    this.#client = new LuaClient(engine);
    this.lua = new Lua({
      print: () => {},
      limits: { maxBytes: Math.min(MAX_SCRIPT_BYTES, heapLimitBytes() / 4) },
      memoryUsage: heapUsedBytes,
    });
    const { globals } = this.lua;
    for (const name of HIDDEN) globals.set(name, undefined);
    for (const [name, value] of Object.entries(this.#functions())) this.api.set(name, value);
    globals.set("os", tableOf("clock", () => systemClock.monotonic() / 1000));
    globals.set("redis", this.api);
    globals.set("server", this.api);
    globals.set("pcall", this.lua.run(PCALL)[0]);
    (this.lua.run("return getmetatable('')")[0] as LuaTable).isReadOnly = true;
  }

  /** Makes the global variables read-only, and unknown ones an error. */
  protect(): void {
    protect(this.lua.globals);
  }

  #functions(): Record<string, unknown> {
    const { engine } = this;
    const session = () => engine.script?.client.debugger;
    const call = (args: unknown[], isProtected: boolean): unknown => {
      const reply = this.#call(args);
      session()?.logCommand(args, reply);
      const error = reply instanceof LuaTable ? reply.get("err") : undefined;
      if (!isProtected && error !== undefined) raiseLuaError(reply);
      return reply;
    };
    const single = (name: "err" | "ok", args: unknown[]): unknown => {
      const [text] = args;
      if (args.length !== 1 || typeof text !== "string") {
        return tableOf("err", "ERR wrong number or type of arguments");
      }
      if (name === "ok") return tableOf(name, text);
      return tableOf(name, errorText(text.startsWith("-") ? text : `-${text}`));
    };
    return {
      call: (...args: unknown[]) => call(args, false),
      pcall: (...args: unknown[]) => call(args, true),
      error_reply: (...args: unknown[]) => single("err", args),
      status_reply: (...args: unknown[]) => single("ok", args),
      sha1hex: (...args: unknown[]) => {
        if (args.length !== 1) refuse("wrong number of arguments");
        const [value] = args;
        const text = typeof value === "number"
          ? argumentOf(value)
          : typeof value === "string"
          ? value
          : "";
        this.lua.spend(text.length >> 4);
        return sha1(text);
      },
      log: (...args: unknown[]) => {
        if (args.length < 2) refuse("redis.log() requires two arguments or more.");
        const [level, ...texts] = args;
        if (typeof level !== "number") refuse("First argument must be a number (log level).");
        const name = LOG_LEVELS[level];
        if (name === undefined) refuse("Invalid debug level.");
        engine.log(
          name,
          texts.filter((text) => typeof text === "string" || typeof text === "number").join(" "),
        );
        return [];
      },
      setresp: (...args: unknown[]) => {
        if (args.length !== 1) refuse("redis.setresp() requires one argument.");
        if (args[0] !== 2 && args[0] !== 3) refuse("RESP version must be 2 or 3.");
        this.#client.resp = args[0];
        return [];
      },
      set_repl: (...args: unknown[]) => {
        const [targets] = args;
        if (args.length !== 1) refuse("redis.set_repl() requires one argument.");
        if (typeof targets !== "number" || (targets & ~3) !== 0) {
          refuse("Invalid replication flags. Give REPL_ALL, REPL_NONE, REPL_AOF or REPL_REPLICA.");
        }
        engine.effects.to = targets;
        return [];
      },
      replicate_commands: () => true,
      acl_check_cmd: (...args: unknown[]) => {
        if (args.length === 0) {
          refuse("Please specify at least one argument for this redis.acl_check_cmd() call");
        }
        if (!toRequest(args)) refuse(NOT_STRINGS);
        const command = engine.commands.lookup(engine.commands.resolve(args));
        if (command === undefined) refuse("Invalid command passed to redis.acl_check_cmd()");
        if (!fitsArity(command, args)) refuse("Wrong number of args for redis.acl_check_cmd()");
        return this.#client.user.denial(command, args) === undefined;
      },
      breakpoint: () => session()?.stopSoon() ?? false,
      debug: (...args: unknown[]) => {
        session()?.logValues(args);
        return [];
      },
      LOG_DEBUG: 0,
      LOG_VERBOSE: 1,
      LOG_NOTICE: 2,
      LOG_WARNING: 3,
      REPL_NONE: 0,
      REPL_AOF: TO_FILES,
      REPL_REPLICA: TO_FOLLOWERS,
      REPL_SLAVE: TO_FOLLOWERS,
      REPL_ALL: TO_FILES | TO_FOLLOWERS,
      REDIS_VERSION: engine.config.version.text,
      REDIS_VERSION_NUM: engine.config.version.text.split(".").reduce(
        (number, part) => number << 8 | Number(part),
        0,
      ),
    };
  }

  /** Runs a command for the script; returns its reply as a value. */
  #call(args: unknown[]): unknown {
    const running = this.engine.script;
    if (running === undefined) {
      refuse("redis.call/pcall can only be called inside a script invocation");
    }
    if (args.length === 0) {
      return tableOf("err", "ERR Please specify at least one argument for this redis lib call");
    }
    if (!toRequest(args)) return tableOf("err", errorText(NOT_STRINGS));
    const { engine } = this;
    const command = engine.commands.lookup(engine.commands.resolve(args));
    const problem = this.#problem(running, command, args);
    if (problem !== undefined) {
      if (command !== undefined) command.rejected++;
      engine.stats.countError(errorText(problem));
      const table = tableOf("err", errorText(problem));
      table.set("ignore_error_stats_update", true);
      return table;
    }
    if (!command!.quick) this.lua.spend(SLOW_COMMAND_STEPS);
    if (command!.flags & FLAG.write) {
      running.wrote = true;
      detachAll(args, running.command);
    }
    const client = this.#client;
    client.begin();
    engine.dispatcher.call(client, command!, args);
    if (running.client.tracking.on) engine.tracking.remember(running.client, command!, args);
    const { reply } = client;
    // A large reply must not stay on the heap until the next script.
    client.reply = undefined;
    return reply;
  }

  /** Why a script may not run a command. */
  #problem(
    running: RunningScript,
    command: Command | undefined,
    args: string[],
  ): string | undefined {
    if (command === undefined) {
      return "Unknown Redis command called from script";
    }
    const { flags } = command;
    if (!fitsArity(command, args)) {
      return "Wrong number of args calling Redis command from script";
    }
    if (flags & FLAG.noscript && !this.engine.scriptsMayAll) {
      return "This Redis command is not allowed from script";
    }
    const denial = this.engine.acl.check(running.client, command, args);
    if (denial !== undefined) {
      return `ACL failure in script: ${explain(running.client.user, denial)}`;
    }
    const mayReplicate = command.name === "publish" || command.name === "spublish" ||
      command.name === "pfcount";
    if (running.readOnly && (flags & FLAG.write || mayReplicate)) {
      return "Write commands are not allowed from read-only scripts.";
    }
    if (this.engine.cluster !== null) {
      const { router } = this.engine.cluster;
      const refusal = router.scriptRefusal(running.client, running.flags, command, args);
      if (refusal !== undefined) return refusal;
    }
    // Neither allow-oom nor an earlier write lets a script reach the end of the heap.
    if (flags & FLAG.denyoom && this.engine.memory.isExhausted(command, args, this.#client.db)) {
      return `-${OUT_OF_MEMORY}`;
    }
    if (!(flags & FLAG.write) || running.wrote) return undefined;
    const fault = this.engine.admission.whyReadOnly();
    if (fault !== undefined) return `-${fault}`;
    if (this.engine.admission.wasFull && !running.flags.allowOom && flags & FLAG.denyoom) {
      return `-${OUT_OF_MEMORY}`;
    }
    return undefined;
  }

  /** Checks the flags that a script declares against the state of the server. @throws the reply. */
  #admit({ flags, readOnly }: ScriptCall): void {
    if (flags.noCluster && this.engine.cluster !== null) {
      throw new CommandError("ERR Can not run script on cluster, 'no-cluster' flag is set.");
    }
    if (!flags.declared || flags.noWrites) return;
    const fault = this.engine.admission.whyReadOnly();
    if (fault?.startsWith("MISCONF")) {
      throw new CommandError(
        `${fault} Writable scripts are blocked. A script with the flag 'no-writes' still ` +
          "runs.",
      );
    }
    if (fault !== undefined) throw new CommandError(fault);
    if (readOnly) {
      throw new CommandError("ERR Can not execute a script with write flag using *_ro command.");
    }
    if (this.engine.admission.wasFull && !flags.allowOom) {
      throw new CommandError(
        "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'",
      );
    }
  }

  /** Runs a script and replies with what it returns, now or later. @throws the reply when it may not run. */
  run(call: ScriptCall): void {
    this.#admit(call);
    const { engine } = this;
    const { client, flags, name, command, kind } = call;
    if (this.#abort.signal.aborted) this.#abort = new AbortController();
    const abort = this.#abort;
    const readOnly = call.readOnly || flags.noWrites;
    engine.script = {
      client,
      flags,
      name,
      command,
      kind,
      readOnly,
      abort,
      started: engine.now,
      wrote: false,
    };
    this.#client.db = client.db;
    this.#client.user = client.user;
    this.#client.resp = 2;
    const maxOverrunMs = Math.max(MIN_OVERRUN_MS, engine.config.number("busy-reply-threshold"));
    if (
      this.#runOptions.signal !== abort.signal || this.#runOptions.maxOverrunMs !== maxOverrunMs
    ) {
      this.#runOptions = runOptions(abort.signal, maxOverrunMs);
    }
    const run = this.lua.start(call.main, call.args, this.#runOptions);
    // Files that are loaded wait for nobody.
    const budget = engine.loading || client.transport === null ? Infinity : SLICE_MS;
    if (!this.#step(run, budget)) {
      engine.suspension.suspend(client, () => this.#step(run, SLICE_MS), client.debugger?.wait);
    }
  }

  /** Goes on with the script; true when it has ended and the reply is written. */
  #step(run: LuaRun, budgetMs: number): boolean {
    const running = this.engine.script!;
    const { client } = running;
    try {
      if (client.debugger?.serve() === false && !running.abort.signal.aborted) return false;
      if (client.debugger?.isAborted) running.abort.abort();
      if (!run.step(budgetMs)) return false;
      this.#end(client);
      replyWith(client, run.results[0], this.#client.resp);
    } catch (error) {
      this.#end(client);
      const isCounted = error instanceof LuaError && error.value instanceof LuaTable &&
        error.value.get("ignore_error_stats_update") === true;
      client.error(this.#errorReply(running, error), isCounted);
    }
    return true;
  }

  #end(client: Client): void {
    client.debugger?.end();
    client.closing ||= client.debugger !== undefined;
    this.engine.script = undefined;
    this.engine.effects.to = TO_FILES | TO_FOLLOWERS;
  }

  #errorReply(running: RunningScript, error: unknown): string {
    if (error instanceof LuaLimitError) {
      const why = running.client.debugger?.isAborted
        ? "script aborted for user request"
        : error.code === "aborted"
        ? `Script killed by user with ${running.kind.toUpperCase()} KILL...`
        : error.message;
      return `ERR ${why} script: ${running.name}.`;
    }
    // Nothing catches an exception of a script that has given way: it would end the process.
    if (!(error instanceof LuaError)) {
      return `ERR internal error: ${error} script: ${running.name}.`;
    }
    const { value, trace } = error;
    let text = `ERR ${value instanceof Object ? "unknown error" : value ?? "nil"}`;
    let place = trace[0] === undefined ? undefined : `@${trace[0]}`;
    if (value instanceof LuaTable) {
      const given = value.get("err");
      text = typeof given === "string" ? given : "ERR unknown error";
      if (value.get("source") !== undefined) place = `${value.get("source")}:${value.get("line")}`;
    }
    return place === undefined ? text : `${text} script: ${running.name}, on ${place}.`;
  }
}

/** SCRIPT KILL and FUNCTION KILL. @throws the reply when nothing can be ended. */
export function killScript(engine: ScriptingHost, kind: ScriptCall["kind"]): void {
  const { script } = engine;
  if (script === undefined) throw new CommandError("NOTBUSY No scripts in execution right now.");
  if (script.wrote) {
    throw new CommandError(
      "UNKILLABLE Sorry the script already executed write commands against the dataset. Let " +
        "it finish, or end the server with SHUTDOWN NOSAVE.",
    );
  }
  if (script.kind !== kind) throw new CommandError(engine.suspension.busyReply);
  script.abort.abort();
}
