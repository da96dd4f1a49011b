/**
 * Databases as text: JSON Lines, one entry a line.
 *
 * A line is an object with `key` and `value`. Bytes that are UTF-8 stand as a string, others as an
 * object with their base64 (RFC 4648, section 4), so that every database comes back byte for byte:
 *
 * ```json ignore
 * {"format":"groundwork-kv","version":1}
 * {"key":"ada","value":"1815"}
 * {"key":{"base64":"/wA="},"value":""}
 * {"end":"groundwork-kv"}
 * ```
 *
 * The first and the last line tell a whole export from one that was cut off. A file that another
 * program writes needs neither.
 *
 * What is read may also have `{"hex": "ff00"}`. An entry whose life ends has `expires`, in
 * milliseconds since the epoch.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { LineSplitter } from "../_internal/bytes/line_splitter.ts";
import { checkOptions, type OptionRules } from "../_internal/options.ts";
import { ITERATOR_RULES, POLICY } from "./_arguments.ts";
import { turnIfDue } from "../_internal/event_loop.ts";
import { codecs } from "./codec.ts";
import type { Database } from "./database.ts";
import { EncodingError, LimitError } from "./errors.ts";
import type { IteratorOptions } from "./iterator.ts";
import type { Operation, PutOperation } from "./operation.ts";

/**
 * How far an export or import has come.
 *
 * @category Import and maintenance
 */
export interface JsonLinesProgress {
  /** Entries so far. */
  readonly entries: number;
  /** Bytes of text so far. */
  readonly bytes: number;
}

/**
 * Options of {@linkcode exportJsonLines}.
 *
 * @category Import and maintenance
 */
export interface ExportOptions extends IteratorOptions {
  /** Called after each chunk. @default {none} */
  readonly onProgress?: ((progress: JsonLinesProgress) => void) | undefined;
}

/**
 * Options of {@linkcode importJsonLines}.
 *
 * @category Import and maintenance
 */
export interface ImportOptions {
  /** Ends it between batches with the signal's reason. @default {none} */
  readonly signal?: AbortSignal | undefined;
  /** Called after each batch. @default {none} */
  readonly onProgress?: ((progress: JsonLinesProgress) => void) | undefined;
}

const EXPORT_RULES: OptionRules<ExportOptions> = { ...ITERATOR_RULES, onProgress: "function" };
const IMPORT_RULES: OptionRules<ImportOptions> = { signal: "signal", onProgress: "function" };
const FORMAT = "groundwork-kv";
const VERSION = 1;
const HEADER = JSON.stringify({ format: FORMAT, version: VERSION });
const END = JSON.stringify({ end: FORMAT });
const CUT_OFF = `the export was cut off: it lacks its last line, ${END}`;
const CHUNK_BYTES = 65_536;
const BATCH_BYTES = 262_144;
const BATCH_OPERATIONS = 1_000;
/** The longest line, in bytes: strings of JavaScript end at about 512 MiB. */
const MAX_LINE_BYTES: number = 400 * 2 ** 20;
/** The longest value that is written; a line has room for its base64. */
const MAX_VALUE_BYTES: number = 256 * 2 ** 20;
/** The longest text that is written as such: JSON may take six bytes for each of its. */
const MAX_TEXT_BYTES: number = 64 * 2 ** 20;
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

function fieldOf(bytes: Uint8Array): string | { base64: string } {
  try {
    if (bytes.length <= MAX_TEXT_BYTES) return decoder.decode(bytes);
  } catch {
    // It is not text: base64, as for what is too long.
  }
  const { buffer, byteOffset, length } = bytes;
  return { base64: Buffer.from(buffer, byteOffset, length).toString("base64") };
}

/**
 * An entry as a line of text without its end. Throws `LimitError` for a value over 256 MiB, whose
 * line would be too long for a string; texts over 64 MiB stand as base64.
 *
 * @internal
 */
export function toJsonLine(key: Uint8Array, value: Uint8Array, expires?: number): string {
  if (value.length > MAX_VALUE_BYTES) {
    throw new LimitError("value of a line", MAX_VALUE_BYTES, value.length);
  }
  const line = { key: fieldOf(key), value: fieldOf(value) };
  return JSON.stringify(
    expires === undefined || expires === Infinity ? line : { ...line, expires },
  );
}

function bytesOf(name: string, field: unknown): Uint8Array {
  if (typeof field === "string") return codecs.utf8.encode(field);
  if (typeof field === "object" && field !== null) {
    const { base64, hex } = field as { base64?: unknown; hex?: unknown };
    if (typeof hex === "string") return codecs.hex.encode(hex);
    if (typeof base64 === "string" && !/[^A-Za-z0-9+/=]|=[^=]|={3}/.test(base64)) {
      return new Uint8Array(Buffer.from(base64, "base64"));
    }
  }
  throw new EncodingError(
    "json lines",
    `"${name}" has to be a string or an object with "base64" or "hex"`,
  );
}

/** Forms of files that are taken for JSON Lines, by the line that gives them away. */
const MISTAKES: readonly (readonly [RegExp, string])[] = [
  [/^\s*\[/, 'it begins a JSON array, which "json lines --from-array" converts'],
  [/^\s*```/, "it is a Markdown fence"],
  [/^\s*(\/[/*]|#)/, "comments are not allowed"],
  [/\r./, "lines must end with LF, not with CR alone"],
  [/,\s*(\}\s*)?$/, "it has a trailing comma"],
];

function parseLine(line: string): unknown {
  try {
    return codecs.json.decode(codecs.utf8.encode(line));
  } catch (cause) {
    const mistake = MISTAKES.find(([pattern]) => pattern.test(line));
    throw mistake ? new EncodingError("json", mistake[1], { cause }) : cause;
  }
}

function objectOf(line: string): Record<string, unknown> {
  const parsed = parseLine(line) as Record<string, unknown> | null;
  if (typeof parsed !== "object" || parsed === null || Array.isArray(parsed)) {
    throw new EncodingError("json lines", "it is not an object");
  }
  return parsed;
}

/**
 * Reads the lines of one or several exports, and of files without a header.
 *
 * @internal
 */
export class LineReader {
  /** Whether an export has begun and not ended. */
  isInExport = false;

  /** Returns a line's entry, or nothing for a header or an end line. Throws `EncodingError`. */
  read(line: string): PutOperation | undefined {
    const parsed = objectOf(line);
    const isFrame = !("key" in parsed) && (parsed.format === FORMAT || parsed.end === FORMAT);
    if (!isFrame) return putOf(parsed);

    const isHeader = parsed.format === FORMAT;
    if (isHeader && this.isInExport) throw new EncodingError("json lines", CUT_OFF);
    if (isHeader && parsed.version !== VERSION) {
      const reason = `the export has version ${parsed.version}: import it with a later release`;
      throw new EncodingError("json lines", reason);
    }
    this.isInExport = isHeader;
    return undefined;
  }
}

function putOf(parsed: Record<string, unknown>): PutOperation {
  if ("ttl" in parsed) {
    throw new EncodingError(
      "json lines",
      'there is no "ttl", but "expires", a time in milliseconds',
    );
  }
  const key = bytesOf("key", parsed.key);
  const value = bytesOf("value", parsed.value);
  const { expires } = parsed;
  if (expires === undefined) return { type: "put", key, value };
  if (typeof expires !== "number" || !Number.isSafeInteger(expires) || expires < 0) {
    throw new EncodingError("json lines", '"expires" has to be a time in milliseconds');
  }
  return { type: "put", key, value, expires };
}

/**
 * The entries of a range as JSON Lines, in chunks of about 64 KiB, as they are when iteration
 * begins, between a header and an end line. Throws the iterator's errors, and a `LimitError` for a value that is too large for a
 * line.
 *
 * @example
 * ```ts
 * import { Database, exportJsonLines, importJsonLines } from "@groundwork/std/kv";
 * import { assertEquals } from "@std/assert";
 *
 * await using db = await Database.open(await Deno.makeTempDir());
 * await db.put(new TextEncoder().encode("ada"), Uint8Array.of(255));
 * const text = await new Response(ReadableStream.from(exportJsonLines(db))).text();
 * assertEquals(text.split("\n")[1], '{"key":"ada","value":{"base64":"/w=="}}');
 *
 * await using copy = await Database.open(await Deno.makeTempDir());
 * await importJsonLines(copy, new Response(text).body!);
 * assertEquals([...copy.iterator()], [...db.iterator()]);
 * ```
 *
 * @category Import and maintenance
 */
export async function* exportJsonLines(
  db: Database,
  options: ExportOptions = {},
): AsyncGenerator<Uint8Array<ArrayBuffer>> {
  options = checkOptions("exportJsonLines()", options, EXPORT_RULES, POLICY);
  const { onProgress, ...range } = options;
  using own = options.snapshot ? undefined : db.snapshot();
  const snapshot = options.snapshot ?? own;
  using iterator = db.iterator({ ...range, snapshot });
  let entries = 0;
  let bytes = 0;
  let lines = `${HEADER}\n`;
  for (let isOver = false; !isOver;) {
    const entry = iterator.nextSync();
    if (entry === undefined) {
      lines += `${END}\n`;
      isOver = true;
    } else {
      const expires = db.ttl ? db.expiresSync(entry[0], { snapshot }) : undefined;
      lines += `${toJsonLine(entry[0], entry[1], expires)}\n`;
      entries++;
      if (lines.length < CHUNK_BYTES) continue;
    }

    const chunk = encoder.encode(lines);
    lines = "";
    bytes += chunk.length;
    onProgress?.({ entries, bytes });
    const turn = turnIfDue(chunk.length >> 9);
    if (turn) await turn;
    yield chunk;
  }
}

/** Lines of a stream of bytes, each with what a line break ends; the last may lack it. */
async function* linesOf(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const splitter = new LineSplitter();
  for await (const chunk of source) {
    for (const line of splitter.push(chunk)) yield line;
    const { restBytes } = splitter;
    if (restBytes > MAX_LINE_BYTES) throw new LimitError("line", MAX_LINE_BYTES, restBytes);
  }
  if (splitter.restBytes > 0) yield splitter.takeRest();
}

/**
 * Writes the entries of JSON Lines into a database, in batches; the last is durable when it
 * resolves. Empty lines are skipped. Lines with `expires` need a database with `ttl`. A line that
 * is malformed, or an export that was cut off, ends it with an `EncodingError` that names the line;
 * entries before it may have been written. An input of 0 bytes counts as cut off. A line of over
 * 400 MiB causes a `LimitError`.
 *
 * @see {@linkcode exportJsonLines} for an example.
 *
 * @category Import and maintenance
 */
export async function importJsonLines(
  db: Database,
  source: AsyncIterable<Uint8Array>,
  options: ImportOptions = {},
): Promise<JsonLinesProgress> {
  const { signal, onProgress } = checkOptions("importJsonLines()", options, IMPORT_RULES, POLICY);
  const reader = new LineReader();
  let operations: Operation[] = [];
  let size = 0;
  let number = 0;
  let entries = 0;
  let bytes = 0;
  const flush = async (sync: boolean) => {
    signal?.throwIfAborted();
    await db.write(operations, { sync });
    entries += operations.length;
    operations = [];
    size = 0;
    onProgress?.({ entries, bytes });
  };
  for await (const line of linesOf(source)) {
    number++;
    bytes += line.length + 1;
    let operation: PutOperation | undefined;
    try {
      // floor-ignore: each line is decoded by itself, so that an error names it.
      const text = codecs.utf8.decode(line).replace(number === 1 ? /^\ufeff/ : "", "");
      if (text.trim() === "") continue;
      operation = reader.read(text);
      if (operation === undefined) continue;
    } catch (error) {
      if (!(error instanceof EncodingError)) throw error;
      const reason = error.codec === "utf8"
        ? "it is not UTF-8; save the file as UTF-8"
        : error.message;
      throw new EncodingError("json lines", `line ${number}: ${reason}`, { cause: error });
    }
    // Not behind the push: something is left for the last batch, which is to be durable.
    if (operations.length >= BATCH_OPERATIONS || size >= BATCH_BYTES) await flush(false);
    operations.push(operation);
    size += operation.key.length + operation.value.length;
  }
  if (number === 0) {
    throw new EncodingError("json lines", "the input is empty, as after an export that failed");
  }
  if (reader.isInExport) throw new EncodingError("json lines", `line ${number}: ${CUT_OFF}`);
  if (operations.length > 0) await flush(true);
  return { entries, bytes };
}
