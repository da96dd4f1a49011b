/** Clients that wait for keys, and serving them in order of arrival. */
import { turn } from "../../_internal/event_loop.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import { type Acl, explain } from "./acl/acl.ts";
import type { Blocked, Client } from "./_client.ts";
import type { Db } from "./_db.ts";
import { addTime } from "./_timing.ts";
import type { Command, CommandTable } from "./_command.ts";
import type { Running } from "./_running.ts";
import type { Suspension } from "./_suspension.ts";

/** The parts of the engine that blocked clients need. */
export interface BlockingHost {
  now: number;
  readonly clock: Clock;
  readonly clients: ReadonlyMap<number, Client>;
  readonly commands: CommandTable;
  readonly running: Running;
  readonly acl: Pick<Acl, "check">;
  readonly suspension: Pick<Suspension, "isActive">;
  readonly host: { resume(client: Client): void } | null;
  finish(): void;
  readonly dispatcher: { callAgain(client: Client, command: Command, run: () => boolean): boolean };
}

/**
 * Confirms a client ahead of time, so that one that has waited for a while is served at once. On a busy
 * machine the first timer can be due in this very turn; before the second, every socket is looked at.
 */
function confirmLater(blocked: Blocked): void {
  const confirm = (): void => {
    if (blocked.presence === "unknown") blocked.presence = "confirmed";
  };
  blocked.presenceTimer = systemClock.after(1, () => {
    blocked.presenceTimer = systemClock.after(1, confirm);
  });
}

/** The waiting clients of a server. */
export class Blocking {
  /** Keys that changed while a client waits for them. */
  readyKeys: { db: Db; key: string }[] = [];
  /** Number of clients that wait. */
  count = 0;
  /** Clients whose waiting has ended and whose further input was not run yet. */
  #released: Client[] = [];
  #serving = false;
  /** The number of clients that are served once they are known to be there, and those that wait for that. */
  #confirming = 0;
  readonly #held: Client[] = [];

  /** @param engine The server's state. */
  constructor(readonly engine: BlockingHost) {}

  /** Suspends a client until a key changes or the time is over. `timeoutMs` 0 waits for ever. */
  block(
    client: Client,
    keys: string[],
    timeoutMs: number,
    retry: (key: string) => boolean,
    timedOut: () => void,
  ): void {
    const { engine } = this;
    const db = client.db;
    client.blocked = {
      keys,
      db,
      retry,
      timedOut,
      timer: undefined,
      presence: "unknown",
      args: [],
      usec: 0,
      command: engine.commands.get(engine.running.name)!,
    };
    this.count++;
    confirmLater(client.blocked);
    if (timeoutMs > 0) {
      const late = (): void => {
        if (client.blocked === null) return;
        // A script is half done: whoever waits does so until it has ended.
        if (engine.suspension.isActive) {
          client.blocked.timer = systemClock.after(1, late);
          return;
        }
        engine.now = engine.clock.now();
        this.release(client);
        timedOut();
        engine.finish();
      };
      client.blocked.timer = engine.clock.after(timeoutMs, late);
    }
    for (const key of keys) {
      let waiting = db.blocked.get(key);
      if (waiting === undefined) db.blocked.set(key, waiting = new Set<Client>());
      waiting.add(client);
    }
  }

  /** Whether a client's next request must wait, since it would see an element that is owed to another. */
  mustWait(client: Client): boolean {
    if (this.#confirming === 0) return false;
    client.paused = true;
    this.#held.push(client);
    return true;
  }

  /**
   * A client may have left right after its request. The end of its socket shows only in a later turn
   * of the event loop, and an element that it is given before then would be lost.
   */
  async #confirm(blocked: Blocked): Promise<void> {
    blocked.presence = "confirming";
    this.#confirming++;
    // In the first turn the sockets may be looked at last, too late for a read to report their end.
    await turn();
    await turn();

    blocked.presence = "confirmed";
    if (--this.#confirming === 0) this.#released.push(...this.#held.splice(0));
    this.#serveNow(blocked);
  }

  #serveNow({ db, keys }: Blocked): void {
    const { engine } = this;
    for (const key of keys) this.readyKeys.push({ db, key });
    // A script that is half done keeps its time, and its end serves these keys.
    if (engine.suspension.isActive) return;
    engine.now = engine.clock.now();
    engine.finish();
  }

  /** Has a waiting client try again at a time in epoch milliseconds, in place of an earlier such wish. */
  retryAt(client: Client, at: number): void {
    const { engine } = this;
    const blocked = client.blocked!;
    blocked.retryTimer?.cancel();
    if (at === Infinity) return;
    blocked.retryTimer = engine.clock.after(
      Math.max(1, at - engine.now),
      () => this.#serveNow(blocked),
    );
  }

  /** Number of keys whose absence, too, ends the waiting of a client. */
  keysWaitedForGone(): number {
    const found = new Set<string>();
    for (const client of this.engine.clients.values()) {
      if (client.blocked?.command.name !== "xreadgroup") continue;
      for (const key of client.blocked.keys) found.add(key);
    }
    return found.size;
  }

  /** Takes a client off the waiting lists; its further input runs at the end of the batch. */
  release(client: Client): void {
    const blocked = client.blocked;
    if (blocked === null) return;
    blocked.command.calls++;
    addTime(blocked.command, blocked.usec);
    this.#remove(client, blocked);
  }

  #remove(client: Client, blocked: Blocked): void {
    blocked.timer?.cancel();
    blocked.presenceTimer?.cancel();
    blocked.retryTimer?.cancel();
    for (const key of blocked.keys) {
      const waiting = blocked.db.blocked.get(key);
      if (waiting === undefined) continue;
      waiting.delete(client);
      if (waiting.size === 0) blocked.db.blocked.delete(key);
    }
    client.blocked = null;
    this.count--;
    this.#released.push(client);
  }

  /** Serves clients that wait for keys that changed. */
  serve(): void {
    if (this.#serving) return;
    this.#serving = true;
    try {
      while (this.readyKeys.length > 0) {
        const ready = this.readyKeys;
        this.readyKeys = [];
        const done = new Set<string>();
        for (const { db, key } of ready) {
          const mark = `${db.index} ${key}`;
          if (done.has(mark)) continue;
          done.add(mark);
          const waiting = db.blocked.get(key);
          if (waiting === undefined) continue;
          for (const client of [...waiting]) {
            const { blocked } = client;
            if (blocked === null || blocked.db !== db || client.closing) continue;
            // A look at an expired key would delete it; only who reads for a group waits for absence.
            const gone = !db.dict.has(key) || db.isExpired(key);
            if (gone && blocked.command.name !== "xreadgroup") continue;
            if (blocked.presence === "unknown") void this.#confirm(blocked);
            // Those behind it wait too, since clients are served in order of arrival.
            if (blocked.presence === "confirming") break;
            this.#retry(client, blocked, key);
          }
        }
      }
    } finally {
      this.#serving = false;
    }
  }

  #retry(client: Client, blocked: Blocked, key: string): void {
    const { acl, dispatcher } = this.engine;
    const { command, args } = blocked;
    const denial = acl.check(client, command, args);
    if (denial !== undefined) {
      command.rejected++;
      client.error(`NOPERM ${explain(client.user, denial)}`);
      this.#remove(client, blocked);
    } else if (dispatcher.callAgain(client, command, () => blocked.retry(key))) {
      this.release(client);
    }
  }

  /** Serves who can be served, and lets them go on with their further input. */
  finish(): void {
    if (this.readyKeys.length > 0) this.serve();
    while (this.#released.length > 0) {
      const list = this.#released;
      this.#released = [];
      for (const client of list) if (!client.closing) this.engine.host?.resume(client);
      if (this.readyKeys.length > 0) this.serve();
    }
  }
}
