/** The steps that all ways of sending share. */
import { Buffer } from "node:buffer";
import { compareText } from "../../../_internal/go_text.ts";
import { heapLimitBytes } from "../../../_internal/memory.ts";
import { JsonNumber, parse, stringify } from "../../../parser/json/mod.ts";
import {
  getLabel,
  isHeapSpent,
  type LabelList,
  labelsKey,
  setLabel,
} from "../../series/internal.ts";
import { refusalError } from "../_new_lines.ts";
import { LogsError } from "../errors.ts";
import { toLabelName } from "../logql/fields.ts";
import { HEADERS } from "../protocol.ts";
import {
  encodeMetadata,
  Entry,
  parseNanoseconds,
  type Position,
  positionAt,
  positionNow,
  type Run,
  sourceOf,
} from "../storage/entry.ts";
import type { Receipt } from "../storage/store.ts";
import type { Exchange } from "./_context.ts";

export type Json = Record<string, unknown>;
export type Pairs = (readonly [name: string, value: string])[];

const RFC_3339 = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d:\d\d)(?:[.,](\d+))?(Z|[+-]\d\d:?\d\d)?$/;
/** The memory of an array or an object that `JSON.parse()` makes. */
const CONTAINER_BYTES = 64;
const MAX_DEPTH = 1000;
const HEAP_BYTES_PER_LINE = 2048;
const GUESS_RETENTION_SHARE = 0.99;

export function malformed(reason: string): LogsError {
  return new LogsError("bad_data", reason);
}

export function isObject(value: unknown): value is Json {
  return typeof value === "object" && value !== null && !Array.isArray(value) &&
    !(value instanceof JsonNumber);
}

export function arrayOf(value: unknown, name: string): unknown[] {
  if (Array.isArray(value)) return value;
  throw malformed(`"${name}" must be an array`);
}

export function objectOf(value: unknown, name: string): Json {
  if (isObject(value)) return value;
  throw malformed(`${name} must be an object`);
}

/** A value of a label or a field. Senders put numbers and objects where Loki wants strings. */
export function toText(value: unknown): string {
  if (typeof value === "string") return value;
  if (value === null || value === undefined) return "";
  return typeof value === "object" ? stringify(value, { nonFinite: "null" }) : String(value);
}

/** With `keepsDigits`, which is slower, each number is a `JsonNumber`. */
export function parseJson(text: string, keepsDigits = false): unknown {
  try {
    return keepsDigits ? parse(text, { numbers: "source", maxDepth: MAX_DEPTH }) : JSON.parse(text);
  } catch (error) {
    throw malformed(`the body is not JSON: ${(error as Error).message.slice(0, 200)}`);
  }
}

/** Reads RFC 3339 with all its digits. Without an offset it is UTC. */
export function parseRfc3339(text: string): Position | undefined {
  const [, day, time, fraction = "", zone = "Z"] = RFC_3339.exec(text) ?? [];
  const wholeMs = Date.parse(`${day}T${time}${zone.replace(/(\d\d)(\d\d)$/, "$1:$2")}`);
  if (day === undefined || Number.isNaN(wholeMs)) return undefined;
  const digits = fraction.padEnd(9, "0");
  return positionAt(wholeMs + Number(digits.slice(0, 3)), Number(digits.slice(3, 9)));
}

/** Reads a document's time: RFC 3339, or a number since 1970 whose size tells its unit. */
export function parseDocumentTime(value: unknown): Position | undefined {
  if (typeof value === "string" && !/^\d{1,19}(?:\.\d+)?$/.test(value)) return parseRfc3339(value);
  const number = typeof value === "string" || typeof value === "number" ? Number(value) : NaN;
  // A smaller number is a duration, as in `"time": 12`.
  if (!(number >= 1e8 && number < 1e19)) return undefined;
  const [whole, fraction = ""] = String(value).split(".") as [string, string?];
  const finerDigits = number < 1e11 ? 9 : number < 1e14 ? 6 : number < 1e17 ? 3 : 0;
  return parseNanoseconds(whole + fraction.padEnd(finerDigits, "0").slice(0, finerDigits));
}

/** Sorts labels and leaves out the empty ones. Duplicates stay, and are refused later. */
export function toLabels(pairs: Pairs): LabelList {
  return pairs.filter(([, value]) => value !== "").sort(([a], [b]) => compareText(a, b)).flat();
}

/** Decodes a body, unless the heap has no room for what parsing it would make. */
export function textOf(body: Uint8Array): string {
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.length);
  let needed = 4 * body.length;
  if (CONTAINER_BYTES * body.length > heapLimitBytes() / 4) {
    for (let i = 0; i < body.length; i++) if ((body[i]! | 32) === 123) needed += CONTAINER_BYTES;
  }
  if (needed > heapLimitBytes() / 4) {
    throw new LogsError("too_large", "the body is too large for the server's heap");
  }
  checkHeap(needed);
  // floor-ignore: a request's body has logs, which are kept even if they are not UTF-8
  return bytes.toString().replace(/^\ufeff/, "");
}

/** Throws `full` unless the heap has room for so many more bytes. */
export function checkHeap(neededBytes: number): void {
  if (isHeapSpent(neededBytes)) throw new LogsError("full", "the server is short of memory");
}

/** The lines of one request, on their way to the store. */
export class Intake {
  /** The time of lines that state none. */
  readonly now: Position;
  readonly #exchange: Exchange;
  readonly #agent: string;
  readonly #runs = new Map<string, Run>();
  readonly #maxLines: number;
  readonly #isForLoki: boolean;
  #lines = 0;
  #hasUntimedLines = false;

  /** With `isForLoki`, the request has come by an API that Loki has too, whose rules then hold. */
  constructor(exchange: Exchange, { isForLoki = false }: { isForLoki?: boolean } = {}) {
    this.#isForLoki = isForLoki;
    const { call, agents, tokenName, info, store, limits } = this.#exchange = exchange;
    const address = info && "hostname" in info.remoteAddr ? info.remoteAddr.hostname : "";
    this.#agent = agents.visit(call, tokenName, address);
    this.#maxLines = Math.min(
      limits.maxBatchLines,
      Math.floor(heapLimitBytes() / HEAP_BYTES_PER_LINE),
    );
    this.now = positionNow(store.settings.clock);
  }

  /** Counts a line, a stream or a document against the limit of a batch. */
  count(): void {
    if (++this.#lines % 4096 === 0) checkHeap(4096 * 256);
    if (this.#lines <= this.#maxLines) return;
    const advice = this.#maxLines < this.#exchange.limits.maxBatchLines
      ? "the server's heap holds no more; send smaller batches, or raise --max-old-space-size"
      : "see maxBatchLines";
    throw new LogsError("too_large", `the batch has more than ${this.#maxLines} lines; ${advice}`);
  }

  /** The list for the lines of a stream. */
  entriesOf(labels: LabelList): Entry[] {
    const { tokenName } = this.#exchange, claimed = getLabel(labels, "source");
    if (tokenName !== undefined && claimed !== tokenName) {
      labels = setLabel(setLabel(labels, "source", tokenName), "original_source", claimed);
    }
    const key = labelsKey(labels);
    if (!this.#runs.has(key)) this.#runs.set(key, { labels, entries: [] });
    return this.#runs.get(key)!.entries;
  }

  /** The oldest guessed time that a stream keeps. Lines just before their expiry would be lost too. */
  oldestGuessMs(labels: LabelList): number {
    const { tokenName, store: { settings } } = this.#exchange;
    const retentionMs = settings.retentionMsOf(tokenName ?? sourceOf(labels));
    return settings.clock.now() - retentionMs * GUESS_RETENTION_SHARE;
  }

  entry(position: Position, line: string, metadata?: Pairs): Entry {
    this.count();
    const { timeMs, nanos } = position;
    if (position === this.now) this.#hasUntimedLines = true;
    const pairs = metadata?.flatMap(([name, value]) =>
      value === "" ? [] : [toLabelName(name), value]
    );
    return new Entry(timeMs, nanos, line, pairs ? encodeMetadata(pairs) : "");
  }

  async store(): Promise<Receipt> {
    const { call, store, agents } = this.#exchange,
      id = call.header(HEADERS.batch),
      agent = this.#agent;
    if (!/^[ -~]{0,128}$/.test(id)) {
      throw malformed("the batch's ID must be up to 128 ASCII characters");
    }
    const receipt = await store.append({
      runs: [...this.#runs.values()],
      agent,
      id,
      // The agent cannot ask anyone to correct a time, so a refusal would lose the line.
      refusesFuture: this.#isForLoki && call.header(HEADERS.agent) === "",
      // A batch's ID tells a repeated request from lines that are only equal.
      dropsRepeats: this.#isForLoki && id === "" && !this.#hasUntimedLines,
    });
    agents.count(agent, receipt.lines);
    return receipt;
  }

  /** The number of lines in the request, with those that are refused. */
  get total(): number {
    return [...this.#runs.values()].reduce((sum, { entries }) => sum + entries.length, 0);
  }

  /** Stores the lines, and responds as Loki does. */
  async acknowledge(): Promise<Response> {
    const { refusals } = await this.store();
    if (refusals.length > 0) throw refusalError(refusals, this.total);
    return new Response(null, { status: 204 });
  }
}
