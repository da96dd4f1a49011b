/**
 * Archives in POSIX' tar format (pax), written and read as streams: files, folders and symbolic links,
 * and for a whole file system also hard links, devices, FIFOs, owners and extended attributes.
 *
 * A header of 512 bytes holds path, mode, size, time and kind in octal text; what does not fit there
 * stands in a pax record before it. Contents are filled up to 512 bytes; two empty blocks end it all.
 */

const BLOCK = 512;
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
/** Longest pax record that is read: paths are far shorter. */
const MAX_PAX_BYTES = 1_048_576;
const CHUNK_BYTES = 262_144;

/** The header before a file's contents. */
export interface TarHeader {
  readonly path: string;
  readonly kind: keyof typeof KINDS;
  readonly sizeBytes: number;
  readonly mode: number;
  readonly mtimeMs: number;
  /** Where a link leads. */
  readonly target?: string;
  readonly uid?: number;
  readonly gid?: number;
  readonly device?: readonly [major: number, minor: number];
  readonly xattrs?: ReadonlyMap<string, Uint8Array>;
}

const KINDS = {
  file: "0",
  hardlink: "1",
  link: "2",
  character: "3",
  block: "4",
  folder: "5",
  fifo: "6",
} as const;
const KIND_OF_TYPE = new Map(
  Object.entries(KINDS).map(([kind, type]) => [type as string, kind as TarHeader["kind"]]),
);
const XATTR = "SCHILY.xattr.";
const MAX_ID = 0o7777777;

/** An archive is damaged, cut off, or none. */
export class TarError extends Error {
  override readonly name = "TarError";
}

function octal(value: number, length: number): string {
  return `${Math.floor(value).toString(8).padStart(length - 1, "0")}\0`;
}

function encodeHeader(
  path: Uint8Array,
  type: string,
  header: Pick<TarHeader, "sizeBytes" | "mode" | "mtimeMs" | "uid" | "gid" | "device">,
  target: Uint8Array,
): Uint8Array<ArrayBuffer> {
  const block = new Uint8Array(BLOCK);
  const put = (at: number, text: string): void => void encoder.encodeInto(text, block.subarray(at));
  block.set(path.subarray(0, 100), 0);
  put(100, octal(header.mode & 0o7777, 8));
  put(108, octal(Math.min(header.uid ?? 0, MAX_ID), 8));
  put(116, octal(Math.min(header.gid ?? 0, MAX_ID), 8));
  if (header.device) put(329, header.device.map((number) => octal(number, 8)).join(""));
  put(124, octal(Math.min(header.sizeBytes, 0o77777777777), 12));
  put(136, octal(Math.max(0, header.mtimeMs / 1000), 12));
  put(148, "        ");
  put(156, type);
  block.set(target.subarray(0, 100), 157);
  put(257, "ustar\0" + "00");
  put(148, `${block.reduce((sum, byte) => sum + byte, 0).toString(8).padStart(6, "0")}\0 `);
  return block;
}

/** `"<length> <key>=<value>\n"`, where the length counts itself. */
function paxRecord(key: string, value: string | Uint8Array): number[] {
  const rest = [
    ...encoder.encode(` ${key}=`),
    ...typeof value === "string" ? encoder.encode(value) : value,
    10,
  ];
  const bytes = rest.length;
  let length = bytes + String(bytes).length;
  if (String(length).length > String(bytes).length) length = bytes + String(length).length;
  return [...encoder.encode(String(length)), ...rest];
}

/** The blocks that begin an entry. */
export function tarHeader(header: TarHeader): Uint8Array<ArrayBuffer> {
  const path = encoder.encode(header.kind === "folder" ? `${header.path}/` : header.path);
  const target = encoder.encode(header.target ?? "");
  const head = encodeHeader(path, KINDS[header.kind], header, target);
  const records = [
    path.length > 100 ? paxRecord("path", path) : [],
    target.length > 100 ? paxRecord("linkpath", target) : [],
    header.sizeBytes > 0o77777777777 ? paxRecord("size", String(header.sizeBytes)) : [],
    ...(["uid", "gid"] as const).map((key) =>
      (header[key] ?? 0) > MAX_ID ? paxRecord(key, String(header[key])) : []
    ),
    ...[...header.xattrs ?? []].map(([name, value]) => paxRecord(XATTR + name, value)),
  ].flat();
  if (records.length === 0) return head;
  const body = Uint8Array.from(records);
  const about = { sizeBytes: body.length, mode: 0o644, mtimeMs: header.mtimeMs };
  const blocks = new Uint8Array(BLOCK + filled(body.length) + BLOCK);
  blocks.set(encodeHeader(encoder.encode("PaxHeader"), "x", about, new Uint8Array()), 0);
  blocks.set(body, BLOCK);
  blocks.set(head, BLOCK + filled(body.length));
  return blocks;
}

function filled(sizeBytes: number): number {
  return Math.ceil(sizeBytes / BLOCK) * BLOCK;
}

/** Returns the zeros that pad contents to a whole block. */
export function tarPadding(sizeBytes: number): Uint8Array<ArrayBuffer> {
  return new Uint8Array(filled(sizeBytes) - sizeBytes);
}

/** The end of an archive. */
export function tarEnd(): Uint8Array<ArrayBuffer> {
  return new Uint8Array(2 * BLOCK);
}

/** Reads an archive entry by entry. */
export class TarReader {
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>;
  #rest: Uint8Array = new Uint8Array();
  /** Bytes of the entry at hand that have not been read. */
  #left = 0;
  #padding = 0;

  readonly #isFileSystem: boolean;

  /**
   * With `fileSystem`, all kinds of entries are read, and the archive may stop behind any entry's
   * contents, as some layers of images do.
   */
  constructor(source: ReadableStream<Uint8Array>, options: { fileSystem?: boolean } = {}) {
    this.#reader = source.getReader();
    this.#isFileSystem = options.fileSystem ?? false;
  }

  /** Up to `length` bytes; fewer as they come, none at the end. */
  async #some(length: number): Promise<Uint8Array | undefined> {
    while (this.#rest.length === 0) {
      const { done, value } = await this.#reader.read();
      if (done) return undefined;
      this.#rest = value;
    }
    const part = this.#rest.subarray(0, length);
    this.#rest = this.#rest.subarray(part.length);
    return part;
  }

  async #exactly(length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length);
    for (let at = 0; at < length;) {
      const part = await this.#some(length - at);
      if (part === undefined) throw new TarError("the archive is cut off");
      bytes.set(part, at);
      at += part.length;
    }
    return bytes;
  }

  async #mayStop(): Promise<boolean> {
    return this.#isFileSystem && await this.#some(0) === undefined;
  }

  /** The next entry, or undefined at the end. Contents that were not read are passed over. */
  async next(): Promise<TarHeader | undefined> {
    for await (const _ of this.contents());
    if (await this.#mayStop()) return undefined;
    await this.#exactly(this.#padding);
    this.#padding = 0;
    if (await this.#mayStop()) return undefined;
    let pax = new Map<string, Uint8Array>();
    const text = (key: string): string | undefined =>
      pax.has(key) ? decoder.decode(pax.get(key)) : undefined;
    for (;;) {
      const block = await this.#exactly(BLOCK);
      if (block.every((byte) => byte === 0)) {
        // Reading to the end lets whoever sends the stream finish.
        while (await this.#some(CHUNK_BYTES) !== undefined);
        return undefined;
      }
      const { type, ...header } = decodeHeader(block);
      if ("xgLK".includes(type)) {
        if (header.sizeBytes > MAX_PAX_BYTES) throw new TarError("a header is too long");
        const body = await this.#exactly(filled(header.sizeBytes));
        if (type === "x") pax = decodePax(body.subarray(0, header.sizeBytes));
        // GNU's long names.
        else if (type !== "g") {
          pax.set(type === "L" ? "path" : "linkpath", fieldAt(body, 0, header.sizeBytes));
        }
        continue;
      }
      const sizeBytes = Number(text("size") ?? header.sizeBytes);
      const path = (text("path") ?? header.path).replace(/\/$/, "");
      const kind = KIND_OF_TYPE.get(type);
      if ([...pax.keys()].some((key) => key.startsWith("GNU.sparse."))) {
        throw new TarError("the archive has a sparse file in it");
      }
      if (kind === undefined || !this.#isFileSystem && !["file", "folder", "link"].includes(kind)) {
        throw new TarError(`the archive has an entry of kind "${type}" in it`);
      }
      if (!Number.isSafeInteger(sizeBytes) || sizeBytes < 0) throw new TarError("a size is wrong");
      this.#left = kind === "file" ? sizeBytes : 0;
      this.#padding = filled(this.#left) - this.#left;
      const target = text("linkpath") ?? header.target;
      const uid = Number(text("uid") ?? header.uid), gid = Number(text("gid") ?? header.gid);
      const mtimeMs = pax.has("mtime") ? Number(text("mtime")) * 1000 : header.mtimeMs;
      if (![uid, gid, Math.floor(mtimeMs)].every(Number.isSafeInteger)) {
        throw new TarError("a header is damaged");
      }
      const xattrs = new Map(
        [...pax].filter(([key]) => key.startsWith(XATTR)).map((
          [key, value],
        ) => [key.slice(XATTR.length), value]),
      );
      return { ...header, path, kind, sizeBytes, target, uid, gid, mtimeMs, xattrs };
    }
  }

  /** The contents of the entry at hand. */
  async *contents(): AsyncGenerator<Uint8Array> {
    while (this.#left > 0) {
      const part = await this.#some(Math.min(this.#left, CHUNK_BYTES));
      if (part === undefined) throw new TarError("the archive is cut off");
      this.#left -= part.length;
      yield part;
    }
  }

  /** Lets go of the source. */
  async cancel(): Promise<void> {
    await this.#reader.cancel().catch(() => {});
  }
}

function fieldAt(block: Uint8Array, at: number, length: number): Uint8Array {
  const field = block.subarray(at, at + length);
  const end = field.indexOf(0);
  return end < 0 ? field : field.subarray(0, end);
}

function textAt(block: Uint8Array, at: number, length: number): string {
  return decoder.decode(fieldAt(block, at, length));
}

function numberAt(block: Uint8Array, at: number, length: number): number {
  // GNU writes in base 256 what does not fit in octal.
  if (block[at] === 0x80) {
    return block.subarray(at + 1, at + length).reduce((sum, byte) => sum * 256 + byte, 0);
  }
  const text = textAt(block, at, length).trim();
  if (!/^[0-7]*$/.test(text)) throw new TarError("it is not an archive, or it is damaged");
  return text === "" ? 0 : Number.parseInt(text, 8);
}

function decodeHeader(
  block: Uint8Array,
): Omit<TarHeader, "kind" | "target"> & { type: string; target: string } {
  const sum = block.reduce((before, byte, at) => before + (at >= 148 && at < 156 ? 32 : byte), 0);
  if (textAt(block, 257, 5) !== "ustar" || numberAt(block, 148, 7) !== sum) {
    throw new TarError("it is not an archive, or it is damaged");
  }
  // GNU's magic ends in a space, and its headers have times in the place of the prefix.
  const prefix = block[262] === 0 ? textAt(block, 345, 155) : "";
  const name = textAt(block, 0, 100);
  return {
    path: prefix === "" ? name : `${prefix}/${name}`,
    mode: numberAt(block, 100, 8),
    uid: numberAt(block, 108, 8),
    gid: numberAt(block, 116, 8),
    device: [numberAt(block, 329, 8), numberAt(block, 337, 8)],
    sizeBytes: numberAt(block, 124, 12),
    mtimeMs: numberAt(block, 136, 12) * 1000,
    type: textAt(block, 156, 1) || "0",
    target: textAt(block, 157, 100),
  };
}

function decodePax(body: Uint8Array): Map<string, Uint8Array> {
  const records = new Map<string, Uint8Array>();
  for (let at = 0; at < body.length;) {
    const space = body.indexOf(32, at);
    const length = Number(decoder.decode(body.subarray(at, space)));
    if (
      space < 0 || !Number.isInteger(length) || length <= space - at || at + length > body.length
    ) {
      throw new TarError("a header is damaged");
    }
    const record = body.subarray(space + 1, at + length - 1);
    const equals = record.indexOf(61);
    records.set(decoder.decode(record.subarray(0, equals)), record.subarray(equals + 1));
    at += length;
  }
  return records;
}
