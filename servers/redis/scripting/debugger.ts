/**
 * SCRIPT DEBUG: the server's side of `redis-cli --ldb`.
 *
 * While a script is being debugged, requests of its client are commands of the debugger. Each is answered by an
 * array of status lines; the line `<endsession>` announces the reply of the script, and the connection ends.
 */
import { turn } from "../../../_internal/event_loop.ts";
import { type Lua, LuaError, type LuaLine, LuaTable } from "../../../parser/lua/mod.ts";
import { sleep } from "../../../_internal/time.ts";
import type { Client } from "../_client.ts";
import { quote } from "../_quote.ts";
import { parseInteger } from "../data/numbers.ts";
import { toBytes } from "../data/values.ts";

/** How often a stopped script looks for commands, and for the end of its client or server. */
const POLL_MS = 10;
/** Commands that may wait, and lines of one answer. */
const MAX_COMMANDS = 1_000;
const MAX_LINES = 100_000;
/** Values that are shown of one table, with those of the tables inside it. */
const MAX_SHOWN_VALUES = 1_000;
/** How long an expression of `eval` may run. */
const EVAL_MS = 1_000;

const HELP = [
  "[s]tep, [n]ext      Runs one statement.",
  "[c]ontinue          Runs to the next breakpoint.",
  "[a]bort             Ends the script.",
  "[b]reak [line ...]  Lists or sets breakpoints; -line removes one, 0 all.",
  "[l]ist [line [n]]   Shows the source around a line; [w]hole shows all of it.",
  "[p]rint [name]      Shows local variables, KEYS or ARGV.",
  "[t]race             Shows the open calls.",
  "[e]val code         Runs Lua, without the local variables.",
  "[r]edis command     Runs a command.",
  "[m]axlen [bytes]    Cuts long values; 0 for never.",
  "In the script, redis.debug(...) logs values and redis.breakpoint() stops.",
];

/** One debugging session. */
export class Debugger {
  /** Whether the user has ended the script. */
  isAborted = false;
  readonly #source: string[];
  readonly #breakpoints = new Set<number>();
  readonly #commands: string[][] = [];
  readonly #left = new AbortController();
  #output: string[] = [];
  #at: LuaLine = { line: 0, variables: new Map<string, unknown>(), callers: [] };
  /** Why the script stops before its next statement, if it does. */
  #reason: string | undefined = "step over";
  #isStopped = false;
  #hasEnded = false;
  #showsCommands = true;
  #maxLength = 256;

  /**
   * @param client The connection.
   * @param lua The state that the script runs in.
   * @param source The script.
   */
  constructor(readonly client: Client, readonly lua: Lua, source: string) {
    this.#source = source.trimEnd().split("\n");
  }

  /** Takes a request of the client. */
  take(args: string[]): void {
    if (this.#commands.push(args) > MAX_COMMANDS) this.client.transport!.close(true);
  }

  /** Called before each statement; true when the script stops there. */
  readonly onLine = (at: LuaLine): boolean => {
    this.#at = at;
    const reason = this.#breakpoints.has(at.line) ? "break point" : this.#reason;
    if (reason === undefined || this.client.closing) return false;
    this.#log(`* Stopped at ${at.line}, stop reason = ${reason}`);
    this.#list(at.line, 0);
    this.#send();
    return this.#isStopped = this.#showsCommands = true;
  };

  /** Waits until it is worth calling {@linkcode Debugger.serve} again. */
  readonly wait = (): Promise<void> =>
    this.#isStopped ? sleep(POLL_MS, { signal: this.#left.signal }) : turn();

  /** Notes that the connection has ended, so that no timer outlives the server. */
  leave(): void {
    this.#left.abort();
  }

  /** Runs the commands that have come; true when the script goes on. */
  serve(): boolean {
    while (this.#isStopped && this.#commands.length > 0) {
      const [name, ...args] = this.#commands.shift()!;
      this.#run(name!.toLowerCase(), args);
      if (this.#isStopped) this.#send();
    }
    if (!this.client.closing) return !this.#isStopped;
    // Without its client, a script on the real data runs to its end; one on a copy has no purpose.
    this.isAborted ||= this.client.debugMode === "yes";
    this.#isStopped = false;
    return true;
  }

  /** `redis.breakpoint()`. */
  stopSoon(): true {
    this.#reason = "redis.breakpoint() called";
    return true;
  }

  /** `redis.debug()`. */
  logValues(values: unknown[]): void {
    this.#log(`<debug> line ${this.#at.line}: ${values.map((value) => show(value)).join(", ")}`);
  }

  /** Shows a command and its reply, unless the user has said `continue`. */
  logCommand(args: unknown[], reply: unknown): void {
    if (!this.#showsCommands) return;
    this.#logCut(`<redis> ${args.join(" ")}`);
    this.#logCut(`<reply> ${showReply(reply)}`);
  }

  /** Announces the reply of the script. */
  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#output.push("<endsession>");
    this.#send();
  }

  #run(name: string, args: string[]): void {
    const is = (command: string): boolean => name === command || name === command[0];
    if (is("step") || is("next") || is("continue") || is("abort")) {
      this.#isStopped = false;
      this.isAborted = is("abort");
      this.#showsCommands = !is("continue");
      this.#reason = is("continue") ? undefined : "step over";
    } else if (is("help")) this.#output.push(...HELP);
    else if (is("break") && args.length === 0) this.#listBreakpoints();
    else if (is("break")) args.forEach((arg) => this.#setBreakpoint(arg));
    else if (is("list")) this.#list(Number(args[0]) || this.#at.line, Number(args[1] ?? 5));
    else if (is("whole")) this.#list(1, Infinity);
    else if (is("print")) this.#print(args[0]);
    else if (is("trace")) this.#trace();
    else if (is("eval")) this.#evaluate(args.join(" "));
    else if (is("redis") && args.length > 0) this.lua.run("redis.pcall(...)", args);
    else if (is("maxlen")) this.#setMaxLength(args[0]);
    else this.#log("<error> Unknown Redis Lua debugger command or wrong number of arguments.");
  }

  #list(around: number, context: number): void {
    const last = Math.min(this.#source.length, around + context);
    for (let line = Math.max(1, Math.ceil(around - context)); line <= last; line++) {
      const marks = (line === this.#at.line ? "->" : "  ") +
        (this.#breakpoints.has(line) ? "#" : " ");
      this.#log(`${marks}${String(line).padEnd(3)} ${this.#source[line - 1]}`);
    }
  }

  #listBreakpoints(): void {
    const { size } = this.#breakpoints;
    this.#log(
      size > 0 ? `${size} breakpoints set:` : "No breakpoints set. 'b LINE' sets one.",
    );
    for (const line of this.#breakpoints) this.#list(line, 0);
  }

  #setBreakpoint(text: string): void {
    const line = parseInteger(text);
    if (line === undefined) this.#log(`Invalid argument:'${text}'`);
    else if (line > this.#source.length) this.#log("Wrong line number.");
    else if (line > 0) {
      this.#breakpoints.add(line);
      this.#list(line, 1);
    } else if (line === 0) {
      this.#breakpoints.clear();
      this.#log("All breakpoints removed.");
    } else if (this.#breakpoints.delete(-line)) this.#log("Breakpoint removed.");
    else this.#log("No breakpoint in the specified line.");
  }

  #print(name: string | undefined): void {
    const { variables } = this.#at;
    if (name === undefined) {
      if (variables.size === 0) this.#log("No local variables in the current context.");
      for (const [each, value] of variables) this.#logCut(`<value> ${each} = ${show(value)}`);
    } else if (variables.has(name)) this.#logCut(`<value> ${show(variables.get(name))}`);
    else if (name !== "KEYS" && name !== "ARGV") this.#log("No such variable.");
    else this.#logCut(`<value> ${show(this.lua.globals.get(name))}`);
  }

  #trace(): void {
    const lines = [this.#at.line, ...this.#at.callers];
    lines.forEach((line, i) => {
      this.#log(
        `${i === 0 ? "In" : "From"} ${i === lines.length - 1 ? "top level" : "a function"}:`,
      );
      this.#list(line, 0);
    });
  }

  #evaluate(code: string): void {
    const compile = () => {
      try {
        return this.lua.loadBytes(`return ${code}`, "@ldb_eval");
      } catch {
        return this.lua.loadBytes(code, "@ldb_eval");
      }
    };
    try {
      const run = this.lua.start(compile(), [], { maxOverrunMs: 0 });
      run.step(EVAL_MS);
      this.#logCut(`<retval> ${show(run.results[0])}`);
    } catch (error) {
      if (!(error instanceof LuaError)) return this.#log("<error> the code has reached a limit");
      this.#log(`<error> ${typeof error.value === "string" ? error.value : show(error.value)}`);
    }
  }

  #setMaxLength(text: string | undefined): void {
    if (text !== undefined) this.#maxLength = Math.max(60, parseInteger(text) || Infinity);
    const limit = this.#maxLength === Infinity
      ? "unlimited"
      : `truncated at ${this.#maxLength} bytes`;
    this.#log(`<value> replies are ${limit}.`);
  }

  #log(line: string): void {
    if (this.#output.length < MAX_LINES) this.#output.push(line.replace(/[\r\n]/g, " "));
  }

  #logCut(line: string): void {
    this.#log(line.length > this.#maxLength ? `${line.slice(0, this.#maxLength)} ...` : line);
  }

  /** Writes to the connection itself: the engine holds back the output of a client whose command has not ended. */
  #send(): void {
    const lines = this.#output.map((line) => `+${line}\r\n`);
    this.#output = [];
    this.client.transport!.write(toBytes(`*${lines.length}\r\n${lines.join("")}`));
  }
}

function show(value: unknown, budget = { left: MAX_SHOWN_VALUES }): string {
  if (typeof value === "string") return quote(value);
  if (typeof value === "function") return '"function"';
  if (!(value instanceof LuaTable)) {
    return typeof value === "object" ? '"userdata"' : String(value ?? "nil");
  }
  const entries = [...value];
  const isArray = entries.every(([key], i) => key === i + 1);
  const parts: string[] = [];
  for (const [key, item] of entries) {
    if (--budget.left < 0) return `{${[...parts, "..."].join("; ")}}`;
    parts.push(`${isArray ? "" : `[${show(key, budget)}]=`}${show(item, budget)}`);
  }
  return `{${parts.join("; ")}}`;
}

function showReply(reply: unknown): string {
  if (reply === false) return "NULL";
  if (!(reply instanceof LuaTable)) return show(reply);
  if (reply.get("ok") !== undefined) return quote(`+${reply.get("ok")}`);
  if (reply.get("err") !== undefined) return quote(`-${reply.get("err")}`);
  return reply.length === [...reply].length
    ? `[${reply.toArray().map(showReply).join(",")}]`
    : show(reply);
}
