/** CLIENT PAUSE. */
import type { Client } from "./_client.ts";
import { FLAG } from "./_flags.ts";
import type { CommandTable } from "./_command.ts";
import type { ScriptCache } from "./scripting/script_cache.ts";
import type { Functions } from "./scripting/functions.ts";

/** The parts of the engine that a pause needs. */
export interface PauseHost {
  readonly now: number;
  readonly commands: CommandTable;
  readonly functions: Pick<Functions, "get">;
  readonly scripts: Pick<ScriptCache, "get">;
  readonly host: { resume(client: Client): void } | null;
}

/** The pause of a server, and the clients that it has stopped. */
export class Pause {
  /** Its end, epoch milliseconds. */
  until = 0;
  /** Whether only writes are paused. */
  writesOnly = false;
  /** Whether writes wait for a failover or a shutdown. */
  holdsWrites = false;
  /** The clients that wait. */
  clients: Client[] = [];

  /** @param engine The server's state. */
  constructor(readonly engine: PauseHost) {}

  /** Whether a pause is in force; expiry and eviction wait too then. */
  get isActive(): boolean {
    return this.holdsWrites || this.isRequested;
  }

  /** Whether a client's CLIENT PAUSE is in force. */
  get isRequested(): boolean {
    return this.until > this.engine.now;
  }

  /** Starts a pause; one that is in force becomes neither shorter nor weaker. */
  begin(ms: number, writesOnly: boolean): void {
    if (!this.isRequested || !writesOnly) this.writesOnly = writesOnly;
    this.until = Math.max(this.until, this.engine.now + ms);
  }

  /** Stops a client whose request has to wait; true when it did. */
  mustWait(client: Client, args: readonly string[]): boolean {
    if (!this.isActive || client.role === "replica") return false;
    const writesOnly = this.writesOnly || !this.isRequested;
    if (writesOnly ? !mayWrite(this.engine, client, args) : args[0]!.toLowerCase() === "client") {
      return false;
    }
    client.paused = true;
    this.clients.push(client);
    return true;
  }

  /** Resumes the clients once the pause is over. */
  tick(): void {
    if (this.isActive) return;
    for (const client of this.clients.splice(0)) {
      if (!client.closing) this.engine.host?.resume(client);
    }
  }
}

const SPREADING = new Set(["publish", "spublish", "pfcount"]);

/** Whether a script or a function may write: unless it declares that it does not. */
function scriptMayWrite(
  { scripts, functions }: PauseHost,
  name: string,
  args: readonly string[],
): boolean {
  const called = args[1] ?? "";
  switch (name) {
    case "eval":
      return !/^#!lua\b[^\n]*\bno-writes\b/.test(called);
    case "evalsha":
      return scripts.get(called.toLowerCase())?.flags.noWrites !== true;
    case "fcall":
      return functions.get(called)?.flags.noWrites !== true;
  }
  return false;
}

/** Whether a command may change data: CLIENT PAUSE WRITE. */
function mayWrite(engine: PauseHost, { queue }: Client, args: readonly string[]): boolean {
  const command = engine.commands.lookup(args);
  if (command === undefined) return false;
  const { name, flags } = command;
  if (name === "exec") {
    return queue?.some((each) =>
      (each.command.flags & FLAG.write) !== 0 || SPREADING.has(each.command.name) ||
      scriptMayWrite(engine, each.command.name, each.args)
    ) ?? false;
  }
  return (flags & FLAG.write) !== 0 || SPREADING.has(name) || scriptMayWrite(engine, name, args);
}
