/**
 * Forms with files, read part by part as they come: RFC 7578 and RFC 2046, section 5.1.
 *
 * The platform's `formData()` parses a body in one go, and stops the program for seconds where it is
 * large.
 *
 * @module
 */
import { concat, startsWith } from "@std/bytes";
import { importOutsideContext } from "../_internal/async_context.ts";
import { decodeUtf8Loosely } from "../_internal/bytes/utf8.ts";
import { LIMITS } from "./_options.ts";
import { MAX_PARSED_BYTES, tooLargeToParse } from "./request/parsed_limit.ts";
import { checkLimits, checkOptions } from "../_internal/options.ts";
import { hexDigit, trimBlanks } from "./request/headers.ts";
import { HttpError } from "./http_error.ts";
import type { Field } from "./request/body_readers.ts";
import { isCancellable } from "./request/cancellable_body.ts";
import { charsetOf, checkedText } from "./request/charset.ts";
import type { ChunkReader } from "./request/chunk_reader.ts";
import { FieldList } from "./request/field_list.ts";

const SAVE_RULES = { overwrite: "boolean" } as const;

/** Loaded with the first part that is saved. */
let uploads: typeof import("./request/save_stream.ts") | undefined;

/**
 * Bounds on what a form may hold.
 *
 * @category Files and uploads
 */
export interface MultipartLimits {
  /** The number of parts; 413 beyond. @default {10000} */
  parts: number;
  /**
   * The most fields of a URL-encoded form, which {@linkcode readForm} reads too.
   *
   * @default {100000}
   */
  urlencodedFields: number;
  /** The headers of one part in bytes; 431 beyond. @default {16384} */
  headerBytes: number;
  /** The name of a field in UTF-16 code units; 400 beyond. @default {200} */
  nameLength: number;
  /** A part that {@linkcode MultipartPart.text} reads, in bytes; 413 beyond. @default {1048576} */
  fieldBytes: number;
  /** A part of any kind in bytes; 413 beyond. @default {Infinity} */
  partBytes: number;
  /**
   * All that {@linkcode readForm} reads apart from files, in bytes; 413 beyond.
   *
   * @default {4194304}
   */
  textBytes: number;
}

/**
 * The default {@linkcode MultipartLimits}.
 *
 * @category Files and uploads
 */
export const DEFAULT_MULTIPART_LIMITS: Readonly<MultipartLimits> = {
  parts: 10_000,
  urlencodedFields: 100_000,
  headerBytes: 16_384,
  nameLength: 200,
  fieldBytes: 1_048_576,
  partBytes: Infinity,
  textBytes: MAX_PARSED_BYTES,
};

/**
 * The source of a form: a request, or a body with its content type.
 *
 * @category Files and uploads
 */
export interface MultipartSource {
  /** The headers; the content type names the boundary. */
  readonly headers: Headers;
  /** The body. */
  readonly body: ReadableStream<Uint8Array> | null;
}

const CR = 0x0d;
const LF = 0x0a;
const DASH = 0x2d;

const NOTHING = new Uint8Array(0);

/** Horspool's search for a run of up to 255 bytes. On Deno, `Buffer.indexOf()` is a slow loop. */
class ByteSearch {
  readonly #wanted: Uint8Array;
  /** How far the search moves on, by the byte under the end of the run. */
  readonly #skips = new Uint8Array(256);

  constructor(wanted: Uint8Array) {
    this.#wanted = wanted;
    this.#skips.fill(wanted.length);
    for (let at = 0; at < wanted.length - 1; at++) {
      this.#skips[wanted[at]!] = wanted.length - 1 - at;
    }
  }

  /**
   * Returns the first position of the run, or -1. It compares from the front: a delimiter has only one
   * CR, so partial matches cannot overlap, and the time is linear for any boundary and any body.
   */
  findIn(bytes: Uint8Array): number {
    const wanted = this.#wanted;
    const skips = this.#skips;
    const last = wanted.length - 1;
    for (let at = 0; at + last < bytes.length; at += skips[bytes[at + last]!]!) {
      let length = 0;
      while (length <= last && bytes[at + length] === wanted[length]) length++;
      if (length > last) return at;
    }
    return -1;
  }
}

const END_OF_HEAD = /* @__PURE__ */ new ByteSearch(new Uint8Array([CR, LF, CR, LF]));

/** Writes each byte of a text's UTF-8 as one character. */
function toByteString(text: string): string {
  const encode = (char: string) => String.fromCharCode(...new TextEncoder().encode(char));
  return text.replace(/\P{ASCII}/gu, encode);
}

function utf8Length(text: string): number {
  return /\P{ASCII}/u.test(text) ? new TextEncoder().encode(text).length : text.length;
}

function bad(why: string): never {
  throw new HttpError(400, `Cannot read the form: ${why}`);
}

/** Takes a body apart at its boundaries, whatever chunks it comes in. */
class Splitter {
  readonly #reader: ChunkReader;
  readonly #delimiter: Uint8Array;
  readonly #search: ByteSearch;
  /** The unconsumed input. */
  #buffer: Uint8Array = NOTHING;

  constructor(reader: ChunkReader, boundary: string) {
    this.#reader = reader;
    const text = `\r\n--${boundary}`;
    this.#delimiter = new Uint8Array(text.length);
    for (let at = 0; at < text.length; at++) this.#delimiter[at] = text.charCodeAt(at);
    this.#search = new ByteSearch(this.#delimiter);
  }

  async #fill(): Promise<void> {
    const { value } = await this.#reader.read();
    if (value === undefined) bad("it ends before its last boundary");
    this.#buffer = this.#buffer.length === 0 ? value : concat([this.#buffer, value]);
  }

  /** Takes the first boundary, which needs no line before it, and ignores any preamble. */
  async start(): Promise<void> {
    await this.#fill();
    const boundary = this.#delimiter.subarray(2);
    if (startsWith(this.#buffer, boundary)) {
      this.#buffer = this.#buffer.subarray(boundary.length);
      return;
    }

    this.#buffer = concat([this.#delimiter.subarray(0, 2), this.#buffer]);
    while (await this.next() !== undefined);
  }

  /** The next stretch of what lies before the boundary; `undefined` at the boundary, which is taken. */
  async next(): Promise<Uint8Array | undefined> {
    while (true) {
      const buffer = this.#buffer;
      const index = this.#search.findIn(buffer);
      if (index === 0) {
        this.#buffer = buffer.subarray(this.#delimiter.length);
        return undefined;
      }
      const length = index > 0 ? index : buffer.length - this.#held(buffer);
      if (length > 0) {
        this.#buffer = length === buffer.length ? NOTHING : buffer.subarray(length);
        return buffer.subarray(0, length);
      }
      await this.#fill();
    }
  }

  /** How many bytes at the end may be the beginning of a boundary. */
  #held(buffer: Uint8Array): number {
    const delimiter = this.#delimiter;
    for (
      let start = buffer.indexOf(CR, Math.max(0, buffer.length - delimiter.length + 1));
      start >= 0;
      start = buffer.indexOf(CR, start + 1)
    ) {
      const length = buffer.length - start;
      if (startsWith(delimiter, buffer.subarray(start))) return length;
    }
    return 0;
  }

  /** A chunk that can be given away: a copy, unless it is all that is left of its buffer. */
  own(chunk: Uint8Array): Uint8Array<ArrayBuffer> {
    const { buffer, byteOffset, byteLength } = chunk;
    const isLast = this.#buffer.length === 0 && buffer instanceof ArrayBuffer;
    return isLast ? new Uint8Array(buffer, byteOffset, byteLength) : new Uint8Array(chunk);
  }

  /** After a boundary: whether another part follows. */
  async hasPart(): Promise<boolean> {
    while (true) {
      const buffer = this.#buffer;
      // Blanks may follow a boundary.
      let at = 0;
      while (buffer[at] === 0x20 || buffer[at] === 0x09) at++;
      if (buffer.length >= at + 2) {
        if (at === 0 && buffer[0] === DASH && buffer[1] === DASH) return false;
        if (buffer[at] !== CR || buffer[at + 1] !== LF) bad("a boundary is followed by other text");
        this.#buffer = buffer.subarray(at + 2);
        return true;
      }
      if (at > 100) bad("a boundary is followed by other text");
      await this.#fill();
    }
  }

  async head(maxBytes: number): Promise<string> {
    while (true) {
      const buffer = this.#buffer;
      if (buffer[0] === CR && buffer[1] === LF) {
        this.#buffer = buffer.subarray(2);
        return "";
      }
      const end = END_OF_HEAD.findIn(buffer);
      if (end > maxBytes || (end < 0 && buffer.length > maxBytes)) {
        throw new HttpError(431, "The headers of a part are too large");
      }
      if (end >= 0) {
        this.#buffer = buffer.subarray(end + 4);
        return decodeUtf8Loosely(buffer, 0, end);
      }
      await this.#fill();
    }
  }

  /** Drops what follows the last boundary. */
  async finish(): Promise<void> {
    while ((await this.#reader.read()).value !== undefined);
  }

  stop(): void {
    this.#reader.cancel().catch(() => {});
  }
}

/**
 * One field or file of a form. Its content can be read once, and only until the next part is taken.
 *
 * @see {@linkcode readMultipart} for an example.
 *
 * @category Files and uploads
 */
export class MultipartPart {
  /** The field's name. */
  readonly name: string;
  /**
   * The file's name as the client has it, without folders; `undefined` for an ordinary field. Never
   * use it as a path: two clients may send the same name.
   */
  readonly filename: string | undefined;
  /** The content type, `text/plain` where none is stated. */
  readonly type: string;
  readonly #fields: FieldList;
  #headers: Headers | undefined;
  readonly #splitter: Splitter;
  readonly #formType: string;
  readonly #limits: MultipartLimits;
  #size = 0;
  #isDone = false;

  /** Made by {@linkcode readMultipart}. */
  constructor(splitter: Splitter, head: string, limits: MultipartLimits, formType: string) {
    this.#splitter = splitter;
    this.#formType = formType;
    this.#limits = limits;
    this.#fields = parseHeaders(head);
    const disposition = parseDisposition(head);
    const name = disposition.get("name");
    if (name === undefined) bad("a part has no name");
    if (name.length > limits.nameLength) bad("the name of a field is too long");
    this.name = name;
    const filename = disposition.get("filename");
    // Some clients send the whole path.
    this.filename = filename?.slice(
      Math.max(filename.lastIndexOf("/"), filename.lastIndexOf("\\")) + 1,
    );
    this.type = this.#fields.get("content-type") ??
      (filename === undefined ? "text/plain" : "application/octet-stream");
  }

  /** All headers of the part. */
  get headers(): Headers {
    return this.#headers ??= new Headers(this.#fields.toArray() as [string, string][]);
  }

  /** The next bytes, `undefined` at the end. */
  async #next(): Promise<Uint8Array | undefined> {
    if (this.#isDone) return undefined;
    const chunk = await this.#splitter.next();
    if (chunk === undefined) {
      this.#isDone = true;
      return undefined;
    }
    this.#size += chunk.length;
    if (this.#size > this.#limits.partBytes) {
      throw new HttpError(413, `The part "${this.name}" is too large`);
    }
    return chunk;
  }

  /** The content as a stream, which takes from the client only what is read. */
  get body(): ReadableStream<Uint8Array> {
    return new ReadableStream<Uint8Array>({
      pull: async (controller) => {
        const chunk = await this.#next();
        if (chunk === undefined) controller.close();
        else controller.enqueue(this.#splitter.own(chunk));
      },
    }, { highWaterMark: 0 });
  }

  /**
   * Reads the content as text: in the charset that the part or the form declares, or else as UTF-8.
   *
   * @throws {HttpError} 413 if it is longer than the limit `fieldBytes`, 400 if it is not text in that
   * charset, and 415 if the charset is unknown.
   */
  async text(): Promise<string> {
    const chunks: Uint8Array[] = [];
    for (let chunk = await this.#next(); chunk !== undefined; chunk = await this.#next()) {
      if (this.#size > this.#limits.fieldBytes) {
        throw new HttpError(413, `The field "${this.name}" is too large`);
      }
      chunks.push(chunk);
    }
    const bytes = chunks.length === 1 ? chunks[0]! : concat(chunks);
    const charset = charsetOf(/charset=/i.test(this.type) ? this.type : this.#formType);
    return checkedText(bytes, decodeUtf8Loosely(bytes, 0, bytes.length), charset);
  }

  /** Reads the content into a file in memory. */
  async file(): Promise<File> {
    // Each blob holds a copy outside of the heap; joining them copies nothing more.
    const parts: BlobPart[] = [];
    for (let chunk = await this.#next(); chunk !== undefined; chunk = await this.#next()) {
      const bytes = chunk as Uint8Array<ArrayBuffer>;
      // Most files have one chunk, which needs no blob of its own.
      parts.push(parts.length === 0 ? bytes : new Blob([bytes]));
    }
    return new File(parts, this.filename ?? this.name, { type: this.type });
  }

  /**
   * Writes the content to a file of your choice, chunk by chunk. A failure leaves no partial file.
   *
   * @returns The number of bytes.
   * @throws {Deno.errors.AlreadyExists} If the file exists, unless `overwrite` is set.
   *
   * @example
   * ```ts
   * import { readMultipart } from "@groundwork/std/web";
   * import { assertEquals } from "@std/assert";
   *
   * const folder = await Deno.makeTempDir();
   * const form = new FormData();
   * form.set("photo", new File(["abc"], "a.png"));
   *
   * for await (const part of readMultipart(new Response(form))) {
   *   assertEquals(await part.save(`${folder}/photo`), 3);
   * }
   * await Deno.remove(folder, { recursive: true });
   * ```
   */
  async save(path: string | URL, options: {
    /** Replaces an existing file. @default {false} */
    overwrite?: boolean;
  } = {}): Promise<number> {
    options = checkOptions("save()", options, SAVE_RULES);
    if (typeof Deno === "undefined") {
      throw new TypeError("Cannot save a part: this runtime has no files");
    }
    uploads ??= await importOutsideContext(() => import("./request/save_stream.ts"));
    await uploads.saveStream(this.body, path, options.overwrite);
    return this.#size;
  }

  /** Drops what was not read. */
  async skip(): Promise<void> {
    while (await this.#next() !== undefined);
  }
}

/**
 * Reads a form of the type `multipart/form-data` part by part, in the order in which the client sends
 * them. Only the current chunk is held in memory, and the unread rest of a part is discarded.
 *
 * @example Files to disk
 * ```ts
 * import { App, readMultipart } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const folder = await Deno.makeTempDir();
 * const app = new App();
 * app.post("/upload", async (c) => {
 *   const sizes: Record<string, number> = {};
 *   for await (const part of readMultipart(c.req, { partBytes: 10_000_000 })) {
 *     if (part.filename === undefined) continue;
 *     sizes[part.filename] = await part.save(`${folder}/${crypto.randomUUID()}`);
 *   }
 *   return c.json(sizes);
 * });
 *
 * const body = new FormData();
 * body.append("picture", new File(["12345"], "cat.png"));
 * const response = await app.request("/upload", { method: "POST", body });
 * assertEquals(await response.json(), { "cat.png": 5 });
 * await Deno.remove(folder, { recursive: true });
 * ```
 *
 * @throws {HttpError} 415 if the body is of another type, 400 if it is malformed or ends early, 413 and
 * 431 beyond the limits.
 *
 * @category Files and uploads
 */
export async function* readMultipart(
  source: MultipartSource,
  limits: Partial<MultipartLimits> = {},
): AsyncGenerator<MultipartPart, void, void> {
  const all = checkLimits("readMultipart()", DEFAULT_MULTIPART_LIMITS, limits, LIMITS);
  const type = source.headers.get("content-type") ?? "";
  if (!isMultipart(type)) {
    throw new HttpError(415, "Cannot read the form: its type is not multipart/form-data");
  }
  yield* partsOf(type, () => source.body?.getReader(), all);
}

/** Takes a body when it is known to be wanted; `undefined` if there is none. */
type OpenBody = () => ChunkReader | undefined;

async function* partsOf(
  type: string,
  open: OpenBody,
  all: MultipartLimits,
): AsyncGenerator<MultipartPart, void, void> {
  const match = /;[ \t]*boundary=(?:"([^"]{1,70})"|([^;, \t"]{1,70}))/i.exec(type);
  const boundary = match?.[1] ?? match?.[2];
  if (boundary === undefined) bad("its type has no boundary");
  const splitter = new Splitter(open() ?? bad("there is no body"), boundary);
  let isFinished = false;
  try {
    await splitter.start();
    for (let count = 1; await splitter.hasPart(); count++) {
      if (count > all.parts) throw new HttpError(413, "The form has too many parts");
      const part = new MultipartPart(splitter, await splitter.head(all.headerBytes), all, type);
      yield part;
      await part.skip();
    }
    await splitter.finish();
    isFinished = true;
  } finally {
    if (!isFinished && isCancellable(type)) splitter.stop();
  }
}

function parseHeaders(head: string): FieldList {
  const headers = new FieldList();
  for (const line of head.split("\r\n")) {
    if (line === "") continue;
    const colon = line.indexOf(":");
    if (colon < 0) bad("a part has a malformed header");
    // Values are bytes: what is UTF-8 stays readable in the disposition, which is parsed apart.
    const value = toByteString(trimBlanks(line.slice(colon + 1)));
    try {
      headers.append(trimBlanks(line.slice(0, colon)), value);
    } catch {
      bad("a part has a malformed header");
    }
  }
  return headers;
}

const PARAMETER = /;[ \t]*([\w!#$%&'*+.^`|~-]+)[ \t]*=[ \t]*(?:"((?:[^"\\]|\\.)*)"|([^; \t"]*))/g;

function unquote(text: string): string {
  if (!/[\\%]/.test(text)) return text;
  return text.replace(/\\(["\\])/g, "$1").replace(/%(22|0D|0A)/gi, (escape) => unescape(escape));
}

/** The parameters of `Content-Disposition: form-data`. Names are UTF-8, with three characters escaped. */
function parseDisposition(head: string): Map<string, string> {
  const line = /^content-disposition:[ \t]*form-data([^\r]*)$/im.exec(head)?.[1];
  const parameters = new Map<string, string>();
  if (line === undefined) return parameters;
  // `matchAll()` would copy the expression for each part.
  PARAMETER.lastIndex = 0;
  for (let match = PARAMETER.exec(line); match !== null; match = PARAMETER.exec(line)) {
    const [, name, quoted, token] = match;
    parameters.set(name!.toLowerCase(), quoted === undefined ? token! : unquote(quoted));
  }
  const extended = /^UTF-8'[^']*'(.*)$/i.exec(parameters.get("filename*") ?? "")?.[1];
  if (extended !== undefined) {
    try {
      parameters.set("filename", decodeURIComponent(extended));
    } catch {
      // The plain name has to do.
    }
  }
  return parameters;
}

/** Decodes `application/x-www-form-urlencoded` as it comes, for the same reason as files. */
class UrlencodedDecoder {
  readonly #fields: Field[] = [];
  #bytes: Uint8Array = new Uint8Array(64);
  #length = 0;
  #name: string | undefined;
  /** The characters of an escape that has begun, and how many there are. */
  readonly #escape = new Uint8Array(3);
  #escapeLength = 0;
  #fieldsLeft: number;
  readonly #charset: string | undefined;

  constructor(maxFields: number, charset: string | undefined) {
    this.#charset = charset;
    this.#fieldsLeft = maxFields;
  }

  push(chunk: Uint8Array): void {
    // An escape that is none is written as it stands: two bytes from the chunk before, at most.
    const needed = this.#length + chunk.length + 3;
    if (needed > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
      larger.set(this.#bytes);
      this.#bytes = larger;
    }
    const bytes = this.#bytes;
    for (let index = 0; index < chunk.length; index++) {
      const byte = chunk[index]!;
      if (this.#escapeLength > 0) {
        if (hexDigit(byte) >= 0) {
          this.#escape[this.#escapeLength++] = byte;
          if (this.#escapeLength < 3) continue;
          bytes[this.#length++] = hexDigit(this.#escape[1]!) * 16 + hexDigit(byte);
          this.#escapeLength = 0;
          continue;
        }
        this.#endEscape();
      }
      if (byte === 0x26) {
        this.#pair();
      } else if (byte === 0x3d && this.#name === undefined) {
        this.#name = this.#take();
      } else if (byte === 0x25) {
        this.#escape[0] = byte;
        this.#escapeLength = 1;
      } else {
        bytes[this.#length++] = byte === 0x2b ? 0x20 : byte;
      }
    }
  }

  /** Writes an escape that is none as it stands. */
  #endEscape(): void {
    for (let i = 0; i < this.#escapeLength; i++) this.#bytes[this.#length++] = this.#escape[i]!;
    this.#escapeLength = 0;
  }

  #take(): string {
    this.#endEscape();
    const length = this.#length;
    this.#length = 0;

    const text = decodeUtf8Loosely(this.#bytes, 0, length);
    // A view for each field would slow down the usual form.
    if (this.#charset === undefined && !text.includes("\ufffd")) return text;
    return checkedText(this.#bytes.subarray(0, length), text, this.#charset);
  }

  #pair(): void {
    if (this.#fieldsLeft-- <= 0) throw new HttpError(413, "The form has too many fields");
    const text = this.#take();
    if (this.#name !== undefined) this.#fields.push([this.#name, text]);
    else if (text !== "") this.#fields.push([text, ""]);
    this.#name = undefined;
  }

  end(): Field[] {
    this.#pair();
    return this.#fields;
  }
}

/**
 * Reads a form of either type into memory, without blocking the event loop. A field's values are
 * strings, and a file's are `File`s.
 *
 * @throws {HttpError} 415 if the body is not a form, 400 if it is malformed or ends early.
 *
 * @example
 * ```ts
 * import { readForm } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const body = new URLSearchParams({ name: "Ada" });
 * const form = await readForm(new Request("http://localhost/", { method: "POST", body }));
 * assertEquals(form.get("name"), "Ada");
 * ```
 *
 * @category Files and uploads
 */
export async function readForm(
  source: MultipartSource,
  limits: Partial<MultipartLimits> = {},
): Promise<FormData> {
  const all = checkLimits("readForm()", DEFAULT_MULTIPART_LIMITS, limits, LIMITS);
  // One field may have all of the text.
  all.fieldBytes = limits?.fieldBytes ?? all.textBytes;
  const type = source.headers.get("content-type") ?? "";
  return toFormData(await readFields(type, () => source.body?.getReader(), all));
}

/** Whether a content type is that of a form. */
export function isForm(type: string): boolean {
  return isUrlencoded(type) || isMultipart(type);
}

function isUrlencoded(type: string): boolean {
  return /^application\/x-www-form-urlencoded[ \t]*(?:;|$)/i.test(type);
}

function isMultipart(type: string): boolean {
  return /^multipart\/form-data[ \t]*(?:;|$)/i.test(type);
}

/** Reads a form of either type into a list, which is several times cheaper than a `FormData`. */
export async function readFields(
  type: string,
  open: OpenBody,
  all: MultipartLimits,
): Promise<Field[]> {
  let textBytes = 0;
  const count = (sizeBytes: number): void => {
    textBytes += sizeBytes;
    if (textBytes > all.textBytes) throw tooLargeToParse(all.textBytes);
  };

  if (isUrlencoded(type)) {
    const decoder = new UrlencodedDecoder(all.urlencodedFields, charsetOf(type));
    const reader = open();
    try {
      for (let chunk; (chunk = (await reader?.read())?.value) !== undefined;) {
        count(chunk.length);
        decoder.push(chunk);
      }
    } catch (error) {
      reader?.cancel().catch(() => {});
      throw error;
    }
    return decoder.end();
  }
  if (!isMultipart(type)) {
    throw new HttpError(
      415,
      "Cannot read the form: its type is neither application/x-www-form-urlencoded nor multipart/form-data",
    );
  }

  const fields: Field[] = [];
  for await (const part of partsOf(type, open, all)) {
    const value = part.filename === undefined ? await part.text() : await part.file();
    if (typeof value === "string") count(utf8Length(value));
    fields.push([part.name, value]);
  }
  return fields;
}

/** Puts a list of fields into a `FormData`. */
export function toFormData(fields: readonly Field[]): FormData {
  const form = new FormData();
  for (const [name, value] of fields) form.append(name, value);
  return form;
}
