/** Takes a request to its command: looks it up, has it admitted, then queues or calls it. */
import type { Client } from "./_client.ts";
import type { Command, CommandTable } from "./_command.ts";
import type { Config } from "./_config.ts";
import { FLAG } from "./_flags.ts";
import type { HotKeys } from "./_hot_keys.ts";
import { whyMissing } from "./_modules.ts";
import { type MonitorHost, showToMonitors } from "./_monitor.ts";
import { CommandError } from "./data/values.ts";
import type { Stats } from "./_stats.ts";
import type { Running } from "./_running.ts";
import type { Admission } from "./_admission.ts";
import type { Blocking } from "./_blocking.ts";
import type { Effects } from "./_effects.ts";
import type { Output } from "./_output.ts";
import type { Suspension } from "./_suspension.ts";
import type { Timing } from "./_timing.ts";
import type { Tracking } from "./_tracking.ts";

const NOT_QUEUED = new Set(["exec", "discard", "multi", "watch", "quit", "reset"]);

/** The parts of the engine that running a command needs. */
export interface DispatcherHost extends MonitorHost {
  readonly now: number;
  readonly commands: CommandTable;
  readonly config: Config;
  readonly dirty: number;
  readonly running: Running;
  readonly hotKeys: Pick<HotKeys, "run"> | null;
  readonly stats: Stats;
  readonly script: { readonly client: Client } | undefined;
  readonly admission: Pick<Admission, "refusal">;
  readonly blocking: Pick<Blocking, "readyKeys" | "serve">;
  readonly effects: Pick<Effects, "collect">;
  readonly output: Pick<Output, "pushRaw" | "sendDeferred">;
  readonly suspension: Pick<Suspension, "afterwards" | "detach" | "hasGivenWay">;
  readonly timing: Pick<Timing, "begin" | "end">;
  readonly tracking: Pick<Tracking, "remember">;
  readonly onRefusal: ((message: string) => void) | undefined;
  logSeldom(message: string): void;
}

/** Runs the commands of a server. */
export class Dispatcher {
  /** @param engine The server's state. */
  constructor(readonly engine: DispatcherHost) {}

  /** Runs one request of a client: checks, queues or calls. */
  execute(client: Client, args: string[]): void {
    let command = this.engine.commands.get(args[0]!);
    client.errors = 0;
    client.lastActive = this.engine.now;
    if (client.replyMode !== "on") {
      if (client.replyMode === "skip-next") client.replyMode = "skip";
      client.outBefore = client.out;
    }
    if (command === undefined) {
      if (/^(?:post|host:)$/i.test(args[0]!)) return this.#endCrossProtocol(client);
      this.#reject(client, undefined, unknownCommand(this.engine, args));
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
    const problem = this.engine.admission.refusal(client, command, args);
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
    if (this.engine.suspension.hasGivenWay) this.#giveWay(client);
    else this.#afterCall(client);
  }

  #giveWay(client: Client): void {
    this.engine.suspension.afterwards(() => this.#afterCall(client));
    this.engine.suspension.detach();
  }

  /** Refuses a command before it runs. */
  #reject(client: Client, command: Command | undefined, message: string): void {
    if (command !== undefined) command.rejected++;
    if (client.queue !== null) client.queueFailed = true;
    else client.tracking.caching = null;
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
    this.engine.logSeldom(
      "Possible SECURITY ATTACK detected: a client sent POST or Host:, as a web page does that tries to reach " +
        "this server through a browser. Connection aborted.",
    );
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
    if (this.engine.blocking.readyKeys.length > 0 && this.engine.running.depth === 0) {
      this.engine.blocking.serve();
    }
    this.#afterReply(client);
  }

  #afterReply(client: Client): void {
    const mode = client.replyMode;
    if (mode === "on") return;
    if (mode === "off" || mode === "skip") {
      // Push messages are not replies, so they are still sent.
      if (!client.lastCommand.endsWith("subscribe")) client.out = client.outBefore;
      if (mode === "skip") client.replyMode = "on";
    }
  }

  /** Runs a command now: statistics, effects, MONITOR. */
  call(client: Client, command: Command, args: string[]): void {
    const { engine } = this;
    const { running, dirty } = engine;
    const { client: outer, name, writes, rewritten } = running;
    const { errors } = client;
    running.set(client, command.name, (command.flags & FLAG.write) !== 0, null);
    running.depth++;
    if (engine.monitors.size > 0) showToMonitors(engine, client, command, args);
    const start = engine.timing.begin(command, args);
    try {
      if (engine.hotKeys === null) command.run(client, args);
      else engine.hotKeys.run(client, command, args);
    } catch (error) {
      client.error(errorReply(command, error));
    }
    if (engine.suspension.hasGivenWay) {
      // Bound functions: closures would make every call allocate a context.
      engine.suspension.afterwards(
        this.#leave.bind(this, client, command, args, start, dirty, errors),
      );
      engine.suspension.afterwards(running.set.bind(running, outer, name, writes, rewritten));
    } else {
      this.#leave(client, command, args, start, dirty, errors);
      running.set(outer, name, writes, rewritten);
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
    const { engine } = this;
    engine.running.depth--;
    if (client.blocked === null) command.calls++;
    else client.blocked.args = args;
    engine.stats.commands++;
    client.commands++;
    if (client.errors > errorsBefore) command.failed++;
    engine.timing.end(start, command, client, args);
    engine.effects.collect(client.db.index, command, args, engine.dirty !== dirtyBefore);
    const caller = engine.script?.client ?? client;
    if (caller.tracking.on && (engine.running.depth === 0 || client.inExec || caller !== client)) {
      engine.tracking.remember(caller, command, args, caller !== client);
    }
    engine.output.sendDeferred(client);
  }

  /** Runs a command of a client again that waited; true when it was served. */
  callAgain(client: Client, command: Command, run: () => boolean): boolean {
    const { engine } = this;
    const { running, dirty } = engine;
    const { client: outer, name, writes, rewritten } = running;
    const { errors } = client;
    // A command that blocks is never propagated verbatim.
    running.set(client, command.name, (command.flags & FLAG.write) !== 0, []);
    running.depth++;
    let served = true;
    try {
      served = run();
    } catch (error) {
      client.error(errorReply(command, error));
    }
    if (client.errors > errors) command.failed++;
    running.depth--;
    engine.effects.collect(client.db.index, command, [], engine.dirty !== dirty);
    running.set(outer, name, writes, rewritten);
    engine.output.sendDeferred(client);
    return served;
  }
}

function clip(text: string): string {
  return text.slice(0, 128).split("\0", 1)[0]!;
}

function unknownCommand(engine: DispatcherHost, args: readonly string[]): string {
  const reason = whyMissing(engine, args[0]!);
  if (reason !== undefined) {
    const message = `ERR unknown command '${clip(args[0]!)}': ${reason}`;
    engine.onRefusal?.(message);
    return message;
  }
  if (args.length === 1 && engine.config.version.has("8.6")) {
    return `ERR unknown command '${clip(args[0]!)}'`;
  }

  let shown = "";
  for (let i = 1; i < args.length && shown.length < 128; i++) {
    shown += `'${args[i]!.slice(0, 128 - shown.length)}' `;
  }
  return `ERR unknown command '${clip(args[0]!)}', with args beginning with: ${shown}`;
}

function unknownSubcommand(command: Command, name: string): string {
  return `ERR unknown subcommand '${clip(name)}'. Try ${command.name.toUpperCase()} HELP.`;
}

/** The reply for what a command has thrown. A defect of this server must not end the program that it is a part of. */
function errorReply(command: Command, error: unknown): string {
  if (error instanceof CommandError) return error.message;
  const what = error instanceof RangeError ? "out of memory or range" : "internal error";
  return `ERR ${what} in '${command.fullName}': ${(error as Error).message}`;
}
