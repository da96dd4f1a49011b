/** A connection as the commands see it: replies, modes, transaction, subscriptions. */
import type { Timer } from "../../_internal/time.ts";
import type { User } from "./acl/user.ts";
import type { Db } from "./_db.ts";
import type { Command } from "./_command.ts";
import type { Debugger } from "./scripting/debugger.ts";
import { formatDouble } from "./data/numbers.ts";
import { RequestParser } from "./resp.ts";
import {
  allocate,
  LARGE_STRING_BYTES,
  toBytes,
  toHeapString,
  utf8,
  writeLatin1,
} from "./data/values.ts";
import type { Stats } from "./_stats.ts";
import type { Running } from "./_running.ts";

/** Where replies go and how a connection ends. */
export interface Transport {
  /** Queues bytes; they are not touched afterwards. */
  write(bytes: Uint8Array): void;
  /** Bytes queued and not yet handed to the system. */
  pendingBytes(): number;
  /** Ends the connection after what is queued, or at once. */
  close(now: boolean): void;
  /** Peer's address, `ip:port`. */
  readonly peer: string;
  /** Own address, `ip:port`. */
  readonly local: string;
}

/** The state of a blocked client. */
export interface Blocked {
  /** Keys, in order. */
  keys: string[];
  /** Database of the keys. */
  db: Db;
  /** Tries to serve; true when the reply was written. */
  retry: (key: string) => boolean;
  /** Writes the reply of a timeout. */
  timedOut: () => void;
  /** Timer, or undefined. */
  timer: Timer | undefined;
  /** The timer that tries again although no key has changed. */
  retryTimer?: Timer | undefined;
  /** Whether its socket has been looked at since it blocked, so that it is known not to have left. */
  presence: "unknown" | "confirming" | "confirmed";
  presenceTimer?: Timer;
  /** Command that blocks. */
  command: Command;
  /** Its request. */
  args: string[];
  /** Microseconds that it ran; they count once it has ended. */
  usec: number;
}

const SPILL_CHARS = 64 * 1024;

/** State of CLIENT TRACKING. */
export interface TrackingState {
  on: boolean;
  bcast: boolean;
  optin: boolean;
  optout: boolean;
  noloop: boolean;
  redirect: number;
  redirectBroken: boolean;
  prefixes: string[];
  caching: boolean | null;
}

/** The parts of the engine that a client needs. */
export interface ClientHost {
  readonly now: number;
  readonly dbs: readonly Db[];
  readonly running: Running;
  readonly stats: Stats;
  nextClientId: number;
  readonly maxBulkBytes: number;
  readonly acl: { readonly system: User; readonly defaultUser: User };
  readonly output: {
    readonly clients: Client[];
    maySpill(length: number): boolean;
    exceedsLimit(client: Client, added: number): boolean;
  };
}

/** One connection. Commands see it with the whole engine; the parts of the engine do not. */
export class Client<Host extends ClientHost = ClientHost> {
  /** Number, unique in the server. */
  readonly id: number;
  /** Parser of its requests. */
  readonly parser: RequestParser = new RequestParser();
  /** Selected database. */
  db: Db;
  /** Reply of the batch, not yet handed on. */
  out = "";
  /** Protocol version. */
  resp: 2 | 3 = 2;
  /** Name by CLIENT SETNAME. */
  name = "";
  /** Library by CLIENT SETINFO. */
  libName = "";
  /** Library version by CLIENT SETINFO. */
  libVersion = "";
  /** Whose permissions it has. */
  user: User;
  /** Whether it has logged in, or came when that was not needed. */
  authenticated = true;
  /** Queued commands of MULTI, or null. */
  queue: { command: Command; args: string[] }[] | null = null;
  /** Bytes of the queue. */
  queueBytes = 0;
  /** Whether queueing a command failed. */
  queueFailed = false;
  /** Whether a watched key changed. */
  dirtyWatch = false;
  /** Watched keys: database and key. */
  watching: { db: Db; key: string }[] = [];
  /** Subscribed channels. */
  readonly channels: Set<string> = new Set<string>();
  /** Subscribed patterns. */
  readonly patterns: Set<string> = new Set<string>();
  /** Subscribed shard channels. */
  readonly shardChannels: Set<string> = new Set<string>();
  /** What it waits for. */
  blocked: Blocked | null = null;
  /** Its part in replication: the primary that this server follows, or a replica that follows this server. */
  role: "normal" | "primary" | "replica" = "normal";
  /** Whether it runs MONITOR. */
  monitor = false;
  /** Output from before the command whose reply is dropped. */
  outBefore = "";
  /** CLIENT REPLY. */
  replyMode: "on" | "off" | "skip" | "skip-next" = "on";
  /** SCRIPT DEBUG. */
  debugMode: "no" | "yes" | "sync" = "no";
  /** The session that takes its requests, once a script is being debugged. */
  debugger: Debugger | undefined;
  /** CLIENT NO-EVICT. */
  noEvict = false;
  /** CLIENT NO-TOUCH. */
  noTouch = false;
  /** Whether READONLY lets it read from a replica of a cluster. */
  readsReplica = false;
  /** Whether ASKING lets its next command into a slot that is being imported. */
  asking = false;
  /** Client-side caching. */
  tracking: TrackingState = {
    on: false,
    bcast: false,
    optin: false,
    optout: false,
    noloop: false,
    redirect: 0,
    redirectBroken: false,
    prefixes: [],
    caching: null,
  };
  /** Push messages that must follow the reply of the running command. */
  deferredPushes: string[] = [];
  /** Whether the connection is ending. */
  closing = false;
  /** When it connected, epoch milliseconds. */
  readonly created: number;
  /** When it last sent a command, epoch milliseconds. */
  lastActive: number;
  /** Name of the last command. */
  lastCommand = "NULL";
  /** Since when its output is above the soft limit, or 0. */
  softLimitSince = 0;
  /** Whether it is in the list of clients with output. */
  scheduled = false;
  /** Whether a command of it is being run by EXEC. */
  inExec = false;
  /** Whether its requests wait: for a turn, the end of CLIENT PAUSE or that of a script. */
  paused = false;
  /** Bytes read. */
  bytesIn = 0;
  /** Bytes written. */
  bytesOut = 0;
  /** Commands run. */
  commands = 0;
  /** Errors replied by the running command. */
  errors = 0;
  /** The text of the latest, which a client without a connection cannot read from its output. */
  lastError = "";

  /**
   * @param engine The server's state.
   * @param transport The connection, or null for the client that replays files.
   */
  constructor(readonly engine: Host, readonly transport: Transport | null) {
    this.id = engine.nextClientId++;
    this.user = transport === null ? engine.acl.system : engine.acl.defaultUser;
    this.db = engine.dbs[0]!;
    this.created = this.lastActive = engine.now;
    this.parser.maxBulkBytes = engine.maxBulkBytes;
  }

  /** Estimated bytes of its buffers. */
  get memoryBytes(): number {
    return 2048 + this.parser.bufferBytes + this.queueBytes + (this.transport?.pendingBytes() ?? 0);
  }

  /** Ends the connection at once, or after the reply if its own command asks for that. */
  kill(): void {
    this.closing = true;
    if (this === this.engine.running.client) this.schedule();
    else this.transport?.close(true);
  }

  /** Leaves a transaction. */
  leaveTransaction(): void {
    this.queue = null;
    this.queueBytes = 0;
    this.queueFailed = false;
    this.unwatch();
  }

  /** Forgets the watched keys. */
  unwatch(): void {
    for (const { db, key } of this.watching) {
      const watchers = db.watched.get(key);
      watchers?.delete(this);
      if (watchers?.size === 0) db.watched.delete(key);
    }
    this.watching = [];
    this.dirtyWatch = false;
  }

  /** A watched key changed. */
  markDirty(): void {
    this.dirtyWatch = true;
  }

  /** Whether it is in the RESP2 mode where only subscription commands are allowed. */
  get subscribed(): boolean {
    return this.channels.size + this.patterns.size + this.shardChannels.size > 0;
  }

  /** Appends raw protocol text. */
  raw(text: string): void {
    if (this.transport === null) return;
    this.out += text;
    if (!this.scheduled) this.schedule();
    if (this.out.length > SPILL_CHARS && this.engine.output.maySpill(this.out.length)) this.spill();
  }

  /** Puts the client on the list of those with output. */
  schedule(): void {
    this.scheduled = true;
    this.engine.output.clients.push(this);
  }

  /** Hands what was written so far to the connection. */
  spill(): void {
    const text = this.out;
    if (text.length === 0) return;
    this.out = "";
    if (this.transport === null) return;
    // Beyond its limit a client gets nothing more, not the reply that broke it either.
    if (this.engine.output.exceedsLimit(this, text.length)) return;
    const bytes = allocate(text.length);
    writeLatin1(bytes, text);
    this.#send(bytes);
  }

  #send(bytes: Uint8Array): void {
    this.bytesOut += bytes.length;
    this.engine.stats.bytesOut += bytes.length;
    this.transport!.write(bytes);
  }

  /** Sends a large bulk string without the copy on the heap that joining it to `out` makes; false if it must wait. */
  #sendBulk(value: string | Uint8Array): boolean {
    const { output } = this.engine;
    const length = this.out.length + value.length;
    if (this.transport === null || !output.maySpill(length)) return false;
    if (output.exceedsLimit(this, length)) {
      this.out = "";
      return true;
    }
    this.out += `$${value.length}\r\n`;
    this.spill();
    this.#send(typeof value === "string" ? toBytes(value) : value);
    this.raw("\r\n");
    return true;
  }

  /** `+OK`. */
  ok(): void {
    this.raw("+OK\r\n");
  }
  /** Simple string. */
  simple(text: string): void {
    this.raw(`+${text}\r\n`);
  }
  /** Error; line breaks become blanks. An error that a script passes on is counted already. */
  error(text: string, isCounted = false): void {
    this.errors++;
    this.lastError = text;
    if (/[\r\n]/.test(text)) text = text.replace(/[\r\n]/g, " ");
    if (!isCounted) this.engine.stats.countError(text);
    this.raw(`-${text}\r\n`);
  }
  /** Integer. */
  int(value: number | bigint): void {
    this.raw(value === 0 ? ":0\r\n" : value === 1 ? ":1\r\n" : `:${value}\r\n`);
  }
  /** Bulk string. */
  bulk(text: string): void {
    if (text.length >= LARGE_STRING_BYTES && this.#sendBulk(text)) return;
    this.raw("$" + text.length + "\r\n" + text + "\r\n");
  }
  /** Bulk string, from bytes that are not touched afterwards. */
  bulkBytes(bytes: Uint8Array): void {
    if (bytes.length < LARGE_STRING_BYTES || !this.#sendBulk(bytes)) this.bulk(toHeapString(bytes));
  }
  /** Bulk string or null. */
  bulkOrNull(text: string | undefined | null): void {
    if (text === undefined || text === null) this.null();
    else this.bulk(text);
  }
  /** Null. */
  null(): void {
    this.raw(this.resp === 2 ? "$-1\r\n" : "_\r\n");
  }
  /** Null where RESP2 has a null array. */
  nullArray(): void {
    this.raw(this.resp === 2 ? "*-1\r\n" : "_\r\n");
  }
  /** Header of an array. */
  array(count: number): void {
    this.raw(`*${count}\r\n`);
  }
  /** Header of a map of `count` pairs. */
  map(count: number): void {
    this.raw(this.resp === 2 ? `*${count * 2}\r\n` : `%${count}\r\n`);
  }
  /** Header of a set. */
  set(count: number): void {
    this.raw(this.resp === 2 ? `*${count}\r\n` : `~${count}\r\n`);
  }
  /** Header of a push message. */
  push(count: number): void {
    this.raw(this.resp === 2 ? `*${count}\r\n` : `>${count}\r\n`);
  }
  /** Double. */
  double(value: number): void {
    const text = formatDouble(value);
    if (this.resp === 2) this.bulk(text);
    else this.raw(`,${text}\r\n`);
  }
  /** Boolean. */
  bool(value: boolean): void {
    this.raw(this.resp === 2 ? (value ? ":1\r\n" : ":0\r\n") : value ? "#t\r\n" : "#f\r\n");
  }
  /** Text with a format of three letters; UTF-16 text is encoded. */
  verbatim(text: string, format = "txt"): void {
    const bytes = utf8(text);
    if (this.resp === 2) this.bulk(bytes);
    else this.raw(`=${bytes.length + 4}\r\n${format}:${bytes}\r\n`);
  }
  /** A name and its value in a map: a bulk string, an integer, or null. */
  field(name: string, value: string | number | undefined): void {
    this.bulk(name);
    if (typeof value === "number") this.int(value);
    else this.bulkOrNull(value);
  }
  /** Array of bulk strings. */
  bulks(items: readonly string[]): void {
    this.array(items.length);
    for (const item of items) this.bulk(item);
  }
  /** Array of simple strings as a set. */
  simples(items: readonly string[]): void {
    this.set(items.length);
    for (const item of items) this.simple(item);
  }
}
