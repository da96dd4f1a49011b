/** CLIENT TRACKING: which client may have cached which key, and the messages that end that. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { Client } from "./_client.ts";
import { type Command, keyPositions } from "./_command.ts";
import { FLAG } from "./_flags.ts";
import type { Config } from "./_config.ts";
import type { Output } from "./_output.ts";

const SCRIPTS = new Set(["eval_ro", "evalsha_ro", "fcall_ro"]);

/** The parts of the engine that tracking needs. */
export interface TrackingHost {
  readonly config: Config;
  readonly clients: ReadonlyMap<number, Client>;
  readonly script: { readonly client: Client } | undefined;
  readonly output: Pick<Output, "pushRaw">;
}

const CHANNEL = "__redis__:invalidate";

function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}

/** The frame of an invalidation in each protocol: the part before the keys, and the value for "all keys". */
const FRAMES = {
  2: { head: `*3\r\n${bulk("message")}${bulk(CHANNEL)}`, everything: "*-1\r\n" },
  3: { head: `>2\r\n${bulk("invalidate")}`, everything: "_\r\n" },
};

function encodeInvalidation(protocol: 2 | 3, keys: string[] | null): string {
  const { head, everything } = FRAMES[protocol];
  return head + (keys === null ? everything : `*${keys.length}\r\n${keys.map(bulk).join("")}`);
}

/** Tells whether a client wants to hear, in a mode, of a change that `author` made. */
function listens(client: Client, mode: "keys" | "prefixes", author: Client | null): boolean {
  const { on, bcast, noloop } = client.tracking;
  return on && bcast === (mode === "prefixes") && !(noloop && client === author);
}

const NO_READERS: ReadonlySet<number> = new Set();

/** The IDs of the clients that have read each key since it last changed. */
class Readers {
  readonly #byKey = new Map<string, Set<number>>();
  /** The number of (key, client) pairs. */
  pairCount = 0;

  get keyCount(): number {
    return this.#byKey.size;
  }

  get oldestKey(): string | undefined {
    return this.#byKey.keys().next().value;
  }

  add(key: string, id: number): void {
    const ids = getOrInsert(this.#byKey, key, () => new Set<number>());
    this.pairCount += Number(!ids.has(id));
    ids.add(id);
  }

  /** Forgets a key, and returns its readers. */
  take(key: string): ReadonlySet<number> {
    const ids = this.#byKey.get(key) ?? NO_READERS;
    this.#byKey.delete(key);
    this.pairCount -= ids.size;
    return ids;
  }
}

/** Tables of client-side caching. */
export class Tracking {
  /** Whether any client tracks. */
  active = false;
  /** Clients by key, for the default mode. */
  readers: Readers = new Readers();
  /** Clients by prefix, for broadcasting. */
  readonly prefixes: Map<string, Set<Client>> = new Map<string, Set<Client>>();
  #clients = 0;

  /** @param engine The server's state. */
  constructor(readonly engine: TrackingHost) {}

  /** Clients that track. */
  get clients(): number {
    return this.#clients;
  }

  /** Estimated bytes. */
  get bytes(): number {
    return this.readers.keyCount * 120 + this.readers.pairCount * 24;
  }

  /** Turns tracking on. */
  enable(client: Client): void {
    if (!client.tracking.on) this.#clients++;
    client.tracking.on = true;
    this.active = true;
  }

  /** Turns tracking off. */
  disable(client: Client): void {
    const state = client.tracking;
    if (!state.on) return;
    for (const prefix of state.prefixes) {
      const clients = this.prefixes.get(prefix);
      clients?.delete(client);
      if (clients?.size === 0) this.prefixes.delete(prefix);
    }
    state.on = false;
    state.bcast =
      state.optin =
      state.optout =
      state.noloop =
      state.redirectBroken =
        false;
    state.redirect = 0;
    state.prefixes = [];
    state.caching = null;
    this.#clients--;
    if (this.#clients === 0) {
      this.active = false;
      this.readers = new Readers();
    }
  }

  /** Notes what a client has read. */
  remember(client: Client, command: Command, args: string[], isInScript = false): void {
    const state = client.tracking;
    // The choice of CLIENT CACHING is for the next command other than CLIENT.
    if (command.fullName.startsWith("client|")) return;
    const caching = state.caching;
    const over = command.name === "exec" || (!client.inExec && client.queue === null);
    if (over && !isInScript && command.name !== "multi") state.caching = null;
    if ((command.flags & FLAG.readonly) === 0 || state.bcast) return;
    // Of a script only what it reads counts.
    if (SCRIPTS.has(command.name)) return;
    const isCached = state.optin ? caching === true : !state.optout || caching !== false;
    if (!isCached) return;

    for (const at of keyPositions(command, args) ?? []) this.readers.add(args[at]!, client.id);
    this.trim();
  }

  /** Keeps the table within tracking-table-max-keys by invalidating keys as if they had changed. */
  trim(): void {
    const max = this.engine.config.number("tracking-table-max-keys");
    if (max === 0) return;
    while (this.readers.keyCount > max) this.#tellReaders(this.readers.oldestKey!, null);
  }

  /** A key was changed by a client; by null, it expired or was evicted. */
  invalidate(key: string, by: Client | null): void {
    if (by !== null) by = this.engine.script?.client ?? by;
    for (const [prefix, clients] of this.prefixes) {
      if (!key.startsWith(prefix)) continue;
      for (const client of clients) {
        if (listens(client, "prefixes", by)) this.#queueBroadcast(client, prefix, key);
      }
    }
    this.#tellReaders(key, by);
  }

  #tellReaders(key: string, by: Client | null): void {
    for (const id of this.readers.take(key)) {
      const reader = this.engine.clients.get(id);
      if (reader !== undefined && listens(reader, "keys", by)) this.#send(reader, [key]);
    }
  }

  #broadcasts: Map<Client, Map<string, Set<string>>> = new Map<Client, Map<string, Set<string>>>();

  #queueBroadcast(client: Client, prefix: string, key: string): void {
    const prefixes = getOrInsert(this.#broadcasts, client, () => new Map<string, Set<string>>());
    let keys = prefixes.get(prefix);
    if (keys === undefined) prefixes.set(prefix, keys = new Set<string>());
    keys.add(key);
  }

  /** Sends what broadcasting clients have to hear, one message a prefix, at the end of a batch. */
  flushBroadcasts(): void {
    if (this.#broadcasts.size === 0) return;
    const all = this.#broadcasts;
    this.#broadcasts = new Map<Client, Map<string, Set<string>>>();
    for (const [client, prefixes] of all) {
      for (const keys of prefixes.values()) {
        if (listens(client, "prefixes", null)) this.#send(client, [...keys]);
      }
    }
  }

  /** Everything was flushed. */
  invalidateAll(): void {
    if (!this.active) return;
    for (const client of this.engine.clients.values()) {
      if (client.tracking.on) this.#send(client, null);
    }
    this.readers = new Readers();
  }

  /** Finds the connection for a client's messages: it is `gone` if closed, and `deaf` if it cannot take them. */
  #recipientOf(client: Client): Client | "gone" | "deaf" {
    const { redirect } = client.tracking;
    if (redirect === 0) return client.resp === 3 ? client : "deaf";

    const delegate = this.engine.clients.get(redirect);
    if (delegate === undefined || delegate.closing) return "gone";
    return delegate.resp === 3 || delegate.channels.has(CHANNEL) ? delegate : "deaf";
  }

  #reportBrokenRedirect(client: Client): void {
    client.tracking.redirectBroken = true;
    const notice = `>2\r\n${bulk("tracking-redir-broken")}:${client.tracking.redirect}\r\n`;
    if (client.resp === 3) this.engine.output.pushRaw(client, notice);
  }

  #send(client: Client, keys: string[] | null): void {
    const recipient = this.#recipientOf(client);
    if (recipient === "gone") this.#reportBrokenRedirect(client);
    else if (recipient !== "deaf") {
      this.engine.output.pushRaw(recipient, encodeInvalidation(recipient.resp, keys));
    }
  }
}
