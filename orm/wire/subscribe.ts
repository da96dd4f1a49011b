import { backoffMs } from "../../_internal/backoff.ts";
import { checkOptions } from "../../_internal/options.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { guarding } from "../base/options.ts";
import { quote, quoteText } from "../sql_text/sql_tokens.ts";
import { DatabaseError } from "../errors.ts";
import { callListener } from "./call_listener.ts";
import { bytesOf, malformed, MessageReader } from "./bytes.ts";
import { RECONNECT_BACKOFF } from "./hosts.ts";
import { ChangeDecoder, readLetter, type TableChange } from "./pgoutput.ts";
import type { Reader } from "./plain_readers.ts";
import { EPOCH_MS } from "./readers.ts";
import { catalogOf } from "./codecs.ts";
import { connect } from "./_connect.ts";
import type { CopyBoth, PostgresConnection } from "./connection.ts";
import { ConnectError, ConnectionLostError, ProtocolError } from "./errors.ts";
import { type ConnectionOptions, mergeOptions, optionsOf } from "./options.ts";
import { TypeRegistry } from "./types.ts";

/**
 * Options of {@linkcode subscribe}.
 *
 * @category Drivers
 */
export interface SubscribeOptions {
  /** The publications (`CREATE PUBLICATION`) whose tables are followed. */
  publications: readonly string[];
  /**
   * The name of a durable slot, created if it is missing. The server keeps its log until the changes
   * have been read, also while nobody is connected; `pg_drop_replication_slot()` ends that. By default
   * the slot is temporary.
   */
  slot?: string;
  /**
   * Called after a reconnect. A temporary slot misses the changes in between, so it reconnects only
   * if this is given; otherwise the iteration throws.
   *
   * @default {none}
   */
  onRestored?: () => void;
  /**
   * How often the position is reported, in milliseconds; 10,000 by default. After six such intervals
   * without a message the connection counts as lost.
   */
  heartbeatMs?: number;
  /** Closes the stream. @default {none} */
  signal?: AbortSignal;
}

/**
 * Committed changes in commit order, for one reader. Leaving the loop closes it.
 *
 * @category Drivers
 */
export interface ChangeStream extends AsyncIterable<TableChange>, AsyncDisposable {
  /** The server process that sends them. */
  readonly processId: number;
  /** Reports the position, closes the connection and ends the iteration. */
  close(): Promise<void>;
}

const RULES = {
  publications: "strings",
  slot: "string",
  onRestored: "function",
  heartbeatMs: "positive",
  signal: "signal",
} as const;
const DUPLICATE_OBJECT = "42710";
const OBJECT_IN_USE = "55006";
const MAX_SILENT_HEARTBEATS = 6;
const CLOSE_TIMEOUT_MS = 5_000;

/** A standby status update (PostgreSQL 15, section 55.4): written, flushed, applied, the clock. */
function statusUpdate(position: bigint, asksForReply: boolean): Uint8Array {
  const view = new DataView(new ArrayBuffer(34));
  view.setUint8(0, "r".charCodeAt(0));
  for (const at of [1, 9, 17]) view.setBigInt64(at, position);
  view.setBigInt64(25, BigInt(systemClock.now() - EPOCH_MS) * 1000n);
  view.setUint8(33, Number(asksForReply));
  return new Uint8Array(view.buffer);
}

function isTransient(error: unknown): boolean {
  if (!(error instanceof DatabaseError)) return false;
  if (error instanceof ProtocolError || error.sqlState?.startsWith("28")) return false;
  return error instanceof ConnectionLostError || error.code === "connection" ||
    error.sqlState === OBJECT_IN_USE;
}

class Subscriber implements ChangeStream {
  readonly #target: ConnectionOptions;
  readonly #options: SubscribeOptions;
  readonly #abort = new AbortController();
  #connection: PostgresConnection | undefined;
  #copy: CopyBoth | undefined;
  #decoder: ChangeDecoder | undefined;
  /** How many heartbeats the reader has waited for a message; `undefined` while it does not wait. */
  #silence: number | undefined;
  #closing: Promise<void> | undefined;

  constructor(target: ConnectionOptions, options: SubscribeOptions) {
    const { columnName: _, ...own } = target;
    this.#target = { ...own, types: target.types ?? new TypeRegistry() };
    this.#options = options;
    options.signal?.addEventListener("abort", () => this.close(), { signal: this.#abort.signal });
    if (options.signal?.aborted) this.#abort.abort();
  }

  get processId(): number {
    return this.#connection!.processId;
  }

  async connect(): Promise<void> {
    this.#copy = undefined;
    this.#connection?.destroy();
    const target = mergeOptions(this.#target, { settings: { replication: "database" } });
    const connection = await connect(target, { signal: this.#abort.signal });
    this.#connection = connection;
    const { publications, heartbeatMs = 10_000 } = this.#options;
    const { rows } = (await connection.script("SELECT pubname FROM pg_publication"))[0]!;
    const missing = publications.find((name) => !rows.some(({ pubname }) => pubname === name));
    if (missing !== undefined) {
      throw new DatabaseError("bad_query", `There is no publication ${missing}`);
    }
    const slot = await this.#createSlot(connection);
    const position = this.#decoder?.position ?? 0n;
    const start = `${(position >> 32n).toString(16)}/${(position & 0xffffffffn).toString(16)}`;
    const names = quoteText(publications.map(quote).join(","));
    this.#decoder = new ChangeDecoder(position, (types) => this.#readersOf(types));
    this.#copy = await connection.copyBoth(
      `START_REPLICATION SLOT ${slot} LOGICAL ${start} (proto_version '1', publication_names ${names})`,
    );
    const heartbeat = systemClock.every(heartbeatMs, () => {
      this.#report(this.#silence !== undefined);
      if (this.#silence !== undefined && ++this.#silence > MAX_SILENT_HEARTBEATS) {
        connection.destroy();
      }
    });
    connection.ended.then(() => heartbeat.cancel());
  }

  async #createSlot(connection: PostgresConnection): Promise<string> {
    const { slot } = this.#options;
    const name = quote(slot ?? `groundwork_${crypto.randomUUID().replaceAll("-", "")}`);
    // Replacing a durable slot that went missing between two connections would hide a gap.
    if (slot !== undefined && this.#decoder !== undefined) return name;
    const kind = slot === undefined ? "TEMPORARY LOGICAL" : "LOGICAL";
    try {
      await connection.script(`CREATE_REPLICATION_SLOT ${name} ${kind} pgoutput NOEXPORT_SNAPSHOT`);
    } catch (error) {
      if ((error as DatabaseError).sqlState !== DUPLICATE_OBJECT) throw error;
    }
    return name;
  }

  async #readersOf(types: number[]): Promise<Reader[]> {
    const catalog = catalogOf(this.#target.types!);
    const unknown = catalog.unknown(types);
    if (unknown.length > 0) {
      // The streaming connection takes no queries; another looks up the types of its parameters.
      await using other = await connect(this.#target);
      const existing = "SELECT oid FROM pg_type WHERE oid = ANY ($1)";
      const { rows } = await other.query<{ oid: number }>(existing, [unknown]);
      await other.query("SELECT", rows.map(() => null), {
        parameterTypes: rows.map(({ oid }) => oid),
      });
    }
    return types.map((type) => catalog.reader(type, this.#target.integers));
  }

  #report(asksForReply = false): void {
    this.#copy?.send(statusUpdate(this.#decoder!.position, asksForReply));
  }

  /** Decodes only as far as the reader has come, so that nothing unread is acknowledged. */
  async *#read(): AsyncGenerator<TableChange> {
    const reader = this.#copy!.readable.getReader();
    for (;;) {
      this.#silence = 0;
      const { value } = await reader.read();
      this.#silence = undefined;
      if (this.#abort.signal.aborted) return;
      if (value === undefined) throw new ConnectError("The server ended the replication");
      const message = new MessageReader(bytesOf(value), 0, value.length);
      const kind = readLetter(message);
      if (kind === "w") {
        message.bytes(24); // Two positions and the clock.
        yield* await this.#decoder!.decode(message);
      } else if (kind === "k") {
        this.#decoder!.advance(message.int64());
        message.int64(); // The clock.
        if (message.uint8() === 1) this.#report();
      } else malformed("unexpected message in a replication stream");
    }
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<TableChange> {
    await using _ = this;
    const { slot, onRestored } = this.#options;
    const { signal } = this.#abort;
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        if (failures > 0) {
          await outsideTrace(() => this.connect());
          failures = 0;
          // What it throws ends the iteration; nobody waits for its promise.
          const result = onRestored?.();
          callListener("onRestored", () => result);
        }
        yield* this.#read();
      } catch (error) {
        if (signal.aborted) return;
        if (!isTransient(error) || (slot === undefined && onRestored === undefined)) throw error;
        await sleep(backoffMs(failures, RECONNECT_BACKOFF), { signal });
      }
    }
  }

  close(): Promise<void> {
    return this.#closing ??= this.#close();
  }

  async #close(): Promise<void> {
    this.#abort.abort();
    if (this.#copy === undefined) return this.#connection?.destroy();
    this.#report();
    this.#copy.finish();
    const timer = systemClock.after(CLOSE_TIMEOUT_MS, () => this.#connection!.destroy());
    await this.#connection!.close();
    timer.cancel();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * Follows the changes to tables by logical replication; resolves once the server streams them. It needs
 * `wal_level = logical` and a role with `REPLICATION`. A transaction is acknowledged when the reader
 * asks for the change after its last one, so a durable slot delivers each change at least once.
 *
 * @throws {DatabaseError} With code `bad_query` if a publication is missing; whatever connecting throws.
 *
 * @example Needs a server
 * ```ts ignore
 * import { subscribe } from "@groundwork/std/orm/postgres";
 *
 * await using changes = await subscribe("postgres://ada@127.0.0.1/app", { publications: ["orders"] });
 * for await (const { command, table, row } of changes) console.log(command, table, row);
 * ```
 */
export async function subscribe(
  target: string | URL | ConnectionOptions,
  options: SubscribeOptions,
): Promise<ChangeStream> {
  options = checkOptions("subscribe()", options, RULES, guarding("slot"));
  if (!options?.publications?.length) {
    throw new DatabaseError("bad_query", "subscribe() needs a list of publications");
  }
  const subscriber = new Subscriber(optionsOf(target), options);
  try {
    await outsideTrace(() => subscriber.connect());
  } catch (error) {
    await subscriber.close();
    throw error;
  }
  return subscriber;
}
