/** Channels, patterns, shard channels, and the events of keys that are sent through them. */
import type { Client } from "./_client.ts";
import { globMatch } from "./_glob.ts";
import type { Config } from "./_config.ts";
import type { Output } from "./_output.ts";

/** Why a key was removed or changed, for CONFIG notify-keyspace-events. */
const NOTIFY_CLASSES: Record<string, number> = {
  K: 1,
  E: 2,
  g: 4,
  $: 8,
  l: 16,
  s: 32,
  h: 64,
  z: 128,
  x: 256,
  e: 512,
  t: 1024,
  m: 2048,
  d: 4096,
  n: 8192,
  o: 2 ** 14,
  c: 2 ** 15,
  a: 2 ** 16,
  S: 2 ** 17,
  T: 2 ** 18,
  I: 2 ** 19,
  V: 2 ** 20,
};
/** The kinds of channels that name the fields of a hash. */
const FIELD_CHANNELS = 2 ** 17 | 2 ** 18 | 2 ** 19 | 2 ** 20;
const NOTIFY_ALL = 4 | 8 | 16 | 32 | 64 | 128 | 256 | 512 | 1024 | 4096 | 2 ** 16;

/** Clients by what they listen to. */
export type Subscribers = Map<string, Set<Client>>;

/** The parts of the engine that Pub/Sub needs. */
export interface PubSubHost {
  readonly config: Config;
  readonly output: Pick<Output, "pushTo">;
}

/** Subscriptions of a server. */
export class PubSub {
  /** Subscribers of channels. */
  readonly channels: Subscribers = new Map<string, Set<Client>>();
  /** Subscribers of patterns. */
  readonly patterns: Subscribers = new Map<string, Set<Client>>();
  /** Subscribers of shard channels. */
  readonly shardChannels: Subscribers = new Map<string, Set<Client>>();
  /** Event classes of keyspace notifications, as bits. */
  notifyFlags = 0;

  /** @param engine The server's state. */
  constructor(readonly engine: PubSubHost) {}

  /** Takes the classes of events over. */
  applyConfig(): void {
    this.notifyFlags = parseNotifyFlags(this.engine.config.text("notify-keyspace-events")) ?? 0;
  }

  /** Sends a keyspace event to subscribers. */
  notify(kind: string, event: string, key: string, db: number, fields?: readonly string[]): void {
    const flags = this.notifyFlags;
    if (flags === 0 || (flags & NOTIFY_CLASSES[kind]!) === 0) return;
    if ((flags & 1) !== 0) this.publish(`__keyspace@${db}__:${key}`, event);
    if ((flags & 2) !== 0) this.publish(`__keyevent@${db}__:${event}`, key);
    if ((flags & FIELD_CHANNELS) !== 0 && fields) this.#notifyOfFields(event, key, db, fields);
  }

  #notifyOfFields(event: string, key: string, db: number, fields: readonly string[]): void {
    const isOn = (letter: string): boolean => (this.notifyFlags & NOTIFY_CLASSES[letter]!) !== 0;
    const list = fields.map((field) => `${field.length}:${field}`).join();
    if (isOn("S")) this.publish(`__subkeyspace@${db}__:${key}`, `${event}|${list}`);
    if (isOn("T")) this.publish(`__subkeyevent@${db}__:${event}`, `${key.length}:${key}|${list}`);
    if (isOn("I") && !key.includes("\n")) {
      for (const field of fields) this.publish(`__subkeyspaceitem@${db}__:${key}\n${field}`, event);
    }
    if (isOn("V")) this.publish(`__subkeyspaceevent@${db}__:${event}|${key}`, list);
  }

  /** Delivers a message; returns how many got it. */
  publish(channel: string, message: string): number {
    let count = 0;
    const direct = this.channels.get(channel);
    if (direct !== undefined) {
      for (const client of direct) {
        this.engine.output.pushTo(client, ["message", channel, message]);
        count++;
      }
    }
    for (const [pattern, clients] of this.patterns) {
      if (!globMatch(pattern, channel)) continue;
      for (const client of clients) {
        this.engine.output.pushTo(client, ["pmessage", pattern, channel, message]);
        count++;
      }
    }
    return count;
  }

  /** Delivers a message to a shard channel; returns how many got it. */
  publishToShard(channel: string, message: string): number {
    const clients = this.shardChannels.get(channel);
    if (clients === undefined) return 0;
    for (const client of clients) this.engine.output.pushTo(client, ["smessage", channel, message]);
    return clients.size;
  }

  /** Ends all subscriptions of a client. */
  drop(client: Client): void {
    for (const channel of client.channels) removeFrom(this.channels, channel, client);
    for (const pattern of client.patterns) removeFrom(this.patterns, pattern, client);
    for (const channel of client.shardChannels) removeFrom(this.shardChannels, channel, client);
    client.channels.clear();
    client.patterns.clear();
    client.shardChannels.clear();
  }
}

/** Removes a client from a table of sets. */
export function removeFrom(table: Map<string, Set<Client>>, key: string, client: Client): void {
  const set = table.get(key);
  if (set === undefined) return;
  set.delete(client);
  if (set.size === 0) table.delete(key);
}

/** Bits of a notify-keyspace-events text, or undefined when a letter is unknown. */
export function parseNotifyFlags(text: string): number | undefined {
  let flags = 0;
  for (const letter of text) {
    if (letter === "A") flags |= NOTIFY_ALL;
    else if (NOTIFY_CLASSES[letter] === undefined) return undefined;
    else flags |= NOTIFY_CLASSES[letter]!;
  }
  return flags;
}

/** Canonical text of notify-keyspace-events bits. */
export function formatNotifyFlags(flags: number, hasArrays: boolean): string {
  const all = hasArrays ? NOTIFY_ALL : NOTIFY_ALL & ~NOTIFY_CLASSES["a"]!;
  const setOf = (letters: string): string =>
    [...letters].filter((letter) => flags & NOTIFY_CLASSES[letter]!).join("");
  const classes = (flags & all) === all ? "A" : setOf("g$lshzxetda");
  return classes + setOf("nocKEmSTIV");
}
