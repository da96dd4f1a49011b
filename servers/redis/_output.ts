/** Replies on their way out: when they may leave, and how much of them may wait. */
import { heapLimitBytes } from "../../_internal/memory.ts";
import type { Client } from "./_client.ts";
import type { RedisLogEntry } from "./_log.ts";
import type { Config } from "./_config.ts";
import type { Stats } from "./_stats.ts";
import type { Running } from "./_running.ts";
import type { Effects } from "./_effects.ts";

/** Output that may wait in any case. */
const FREE_BYTES = 65_536;
/** Output of a write at which it leaves although the write is not in the append-only file yet. */
const MAX_HELD_CHARS = Math.min(64 * 1024 * 1024, heapLimitBytes() / 16);

/** The parts of the engine that output needs. */
export interface OutputHost {
  readonly now: number;
  readonly config: Config;
  readonly running: Running;
  readonly stats: Stats;
  readonly script: { readonly client: Client } | undefined;
  readonly effects: Pick<Effects, "pending">;
  log(level: RedisLogEntry["level"], message: string): void;
  readonly followers: { flush(): void };
  readonly suspension: { readonly client: Client | undefined };
}

/** The output of all clients. */
export class Output {
  /** Clients with output. */
  clients: Client[] = [];
  /** Called before replies leave: appendfsync always. */
  beforeFlush: (() => void) | null = null;

  /** @param engine The server's state. */
  constructor(readonly engine: OutputHost) {}

  /** Sends a push message; to the running client only after its reply. */
  pushTo(client: Client, items: string[]): void {
    let text = (client.resp === 2 ? "*" : ">") + items.length + "\r\n";
    for (const item of items) text += `$${item.length}\r\n${item}\r\n`;
    this.pushRaw(client, text);
  }

  /** Sends protocol text outside a reply. */
  pushRaw(client: Client, text: string): void {
    if (client.closing) return;
    const isRunning = client === this.engine.running.client ||
      client === this.engine.script?.client;
    if (isRunning && this.engine.running.depth > 0) client.deferredPushes.push(text);
    else client.raw(text);
  }

  /** Sends the push messages that had to follow the reply of the command that has just ended. */
  sendDeferred(client: Client): void {
    if (this.engine.running.depth > 0 || client.deferredPushes.length === 0) return;
    const pushes = client.deferredPushes;
    client.deferredPushes = [];
    for (const text of pushes) client.raw(text);
  }

  /**
   * Whether the beginning of a long output may leave before the batch has ended. What it acknowledges has to be
   * in the append-only file first, so the reply of a write stays until that has returned.
   */
  maySpill(length: number): boolean {
    if (this.beforeFlush === null) return true;
    const unlogged = this.engine.effects.pending.length > 0 ||
      (this.engine.running.depth > 0 && this.engine.running.writes);
    if (unlogged && length < MAX_HELD_CHARS) return false;
    this.beforeFlush();
    return true;
  }

  /** Hands the replies of all clients to their connections. */
  flush(): void {
    if (this.beforeFlush !== null) this.beforeFlush();
    this.engine.followers.flush();
    const list = this.clients;
    if (list.length === 0) return;
    this.clients = [];
    for (const client of list) {
      client.scheduled = false;
      // The reply of a command that has not ended stays.
      if (client === this.engine.suspension.client) client.schedule();
      else if (client.role === "replica") this.#refuseReply(client);
      else if (client.out.length > 0) client.spill();
      if (client.closing) client.transport?.close(false);
    }
  }

  /** Disconnects a replica whose command has a reply, which would corrupt its stream. */
  #refuseReply(client: Client): void {
    if (client.out === "") return;
    const reply = JSON.stringify(client.out.slice(0, 128));
    if (client.out.startsWith("-")) {
      this.engine.log(
        "warning",
        `An error goes to a replica, which may now differ: ${reply}`,
      );
    }
    this.engine.log(
      "warning",
      `Dropping a replica that answered '${client.lastCommand}': ${reply}`,
    );
    client.out = "";
    client.closing = true;
  }

  /** The class of a client in client-output-buffer-limit. */
  #classOf(client: Client): "normal" | "replica" | "pubsub" {
    if (client.monitor || client.role === "replica") return "replica";
    return client.subscribed ? "pubsub" : "normal";
  }

  /** Closes a client whose output, with what is to be added, is above the limits of its class; true when it did. */
  exceedsLimit(client: Client, added: number): boolean {
    const { engine } = this;
    const pending = client.transport!.pendingBytes() + added;
    if (pending < FREE_BYTES) {
      client.softLimitSince = 0;
      return false;
    }
    const limit = engine.config.outputLimit(this.#classOf(client));
    // A partial resynchronization queues up to the whole backlog, and must not end its own link.
    const least = client.role === "replica" ? engine.config.number("repl-backlog-size") : 0;
    let over = limit.hard > 0 && pending > Math.max(limit.hard, least);
    if (limit.soft > 0 && pending > limit.soft) {
      if (client.softLimitSince === 0) client.softLimitSince = engine.now;
      else if (engine.now - client.softLimitSince > limit.softSeconds * 1000) over = true;
    } else client.softLimitSince = 0;
    if (over && !client.closing) {
      engine.stats.outputBufferDisconnects++;
      engine.log(
        "warning",
        `Client ${
          client.transport!.peer
        } closed: ${pending} bytes wait for it, more than client-output-buffer-limit allows`,
      );
      client.closing = true;
      client.transport!.close(true);
    }
    return over;
  }
}
