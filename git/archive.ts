/**
 * Archives of a tree: tar (POSIX ustar with pax headers) and zip (deflate, UTF-8 names).
 *
 * @module
 */
import { type ByteString, concatBytes, decodeText, fromByteString } from "./_bytes.ts";
import { zlib } from "./_builtins.ts";
import type { ObjectId } from "./objects/hash_algorithm.ts";

/** One file, directory or link of an archive. */
export interface ArchiveEntry {
  /** Path; directories end with a slash. */
  readonly path: ByteString;
  /** Git's mode. */
  readonly mode: number;
  /** Content; the target of a link. */
  readonly data: Uint8Array;
  /** Opens a large file in pieces, which a tar archive passes on as they are, in place of `data`. */
  readonly openLarge?: () => { size: number; pieces: Iterable<Uint8Array> } | undefined;
  /** Its id, which names the extended header of a long path. */
  readonly id?: ObjectId;
}

/** The settings of a whole archive. */
export interface ArchiveOptions {
  /** Time of every entry (seconds). */
  readonly time: number;
  /** The commit, recorded as a comment. */
  readonly commit?: ObjectId | undefined;
  /** Bits taken from modes (`tar.umask`). Default 0o002. */
  readonly umask?: number;
  /** Level of compression, 0 to 9. */
  readonly level?: number | undefined;
}

const BLOCK = 512;
/** An archive is a whole number of records, by default of 20 blocks (POSIX, pax). */
const RECORD = 20 * BLOCK;
/** The room in a ustar header. What exceeds it goes into an extended header. */
const NAME_BYTES = 100;
const PREFIX_BYTES = 155;
const MAX_NUMBER = 8 ** 11 - 1;

function octal(header: Uint8Array, at: number, length: number, value: number): void {
  header.set(fromByteString(value.toString(8).padStart(length - 1, "0")), at);
}

/** The fields of a ustar header that differ between members. */
interface TarFields {
  name: ByteString;
  prefix?: ByteString;
  type: string;
  mode: number;
  size: number;
  link?: ByteString;
}

function tarHeader(
  { name, prefix = "", type, mode, size, link = "" }: TarFields,
  time: number,
): Uint8Array {
  const header = new Uint8Array(BLOCK);
  const text = (at: number, value: ByteString): void => header.set(fromByteString(value), at);
  text(0, name);
  octal(header, 100, 8, mode & 0o7777);
  octal(header, 108, 8, 0);
  octal(header, 116, 8, 0);
  octal(header, 124, 12, size);
  octal(header, 136, 12, time);
  text(148, "        ");
  text(156, type);
  text(157, link);
  text(257, "ustar\0");
  text(263, "00");
  text(265, "root");
  text(297, "root");
  octal(header, 329, 8, 0);
  octal(header, 337, 8, 0);
  text(345, prefix);
  let sum = 0;
  for (const byte of header) sum += byte;
  header.set(fromByteString(`${sum.toString(8).padStart(7, "0")}\0`), 148);
  return header;
}

function paxRecord(key: string, value: ByteString): ByteString {
  let length = key.length + value.length + 3;
  let digits = String(length).length;
  while (String(length + digits).length > digits) digits++;
  length += digits;
  return `${length} ${key}=${value}\n`;
}

/** A header, and the content that follows it. */
type TarMember = [fields: TarFields, content: Iterable<Uint8Array>];

/** The extended header with those records that have a value; none if no record has. */
function paxMembers(
  type: "g" | "x",
  name: ByteString,
  records: Record<string, ByteString | false | undefined>,
): TarMember[] {
  const text = Object.entries(records).map(([key, value]) => value ? paxRecord(key, value) : "")
    .join("");
  if (text === "") return [];
  return [[{ name, type, mode: 0o666, size: text.length }, [fromByteString(text)]]];
}

/** Spreads a path over the two fields of a header, if it fits. */
function splitPath(path: ByteString): Pick<TarFields, "name" | "prefix"> | undefined {
  if (path.length <= NAME_BYTES) return { name: path };
  const slash = path.lastIndexOf("/", Math.min(PREFIX_BYTES, path.length - 2));
  const name = path.slice(slash + 1);
  return slash > 0 && name.length <= NAME_BYTES
    ? { name, prefix: path.slice(0, slash) }
    : undefined;
}

/** An entry as a member, after the extended header that it may need. */
function membersOf(entry: ArchiveEntry, umask: number): TarMember[] {
  const { path, mode, id = "entry" } = entry;
  const isFile = (mode & 0o170000) === 0o100000;
  const isLink = (mode & 0o170000) === 0o120000;
  const { size, pieces } = isFile
    ? entry.openLarge?.() ?? { size: entry.data.length, pieces: [entry.data] }
    : { size: 0, pieces: [] };
  const link = isLink ? decodeLatin(entry.data) : "";
  const rights = isFile && (mode & 0o100) === 0 ? 0o666 : 0o777;

  const place = splitPath(path);
  const overflow = {
    path: place === undefined && path,
    linkpath: link.length > NAME_BYTES && link,
    size: size > MAX_NUMBER && String(size),
  };
  const fields = {
    ...place ?? { name: `${id}.data` },
    type: isFile ? "0" : isLink ? "2" : "5",
    mode: isLink ? rights : rights & ~umask,
    size: overflow.size ? 0 : size,
    link: overflow.linkpath ? `see ${id}.paxheader` : link,
  };
  return [...paxMembers("x", `${id}.paxheader`, overflow), [fields, pieces]];
}

/**
 * Writes a tar archive piece by piece.
 *
 * @example
 * ```ts
 * import {
 *   fromByteString,
 *   MODE_FILE,
 *   toByteString,
 *   writeTar,
 *   writeZip,
 * } from "@groundwork/std/git";
 * import { assertEquals } from "@std/assert";
 *
 * const entries = [{ path: "a.txt", mode: MODE_FILE, data: fromByteString("hello\n") }];
 * const [tar] = writeTar(entries, { time: 1_700_000_000 });
 * const [zip] = writeZip(entries, { time: 1_700_000_000 });
 * assertEquals([toByteString(tar!, 0, 5), toByteString(zip!, 0, 2)], ["a.txt", "PK"]);
 * ```
 */
export function* writeTar(
  entries: Iterable<ArchiveEntry>,
  { time, commit, umask = 0o002 }: ArchiveOptions,
): Generator<Uint8Array> {
  let offset = 0;
  function* write(members: TarMember[]): Generator<Uint8Array> {
    for (const [fields, content] of members) {
      yield tarHeader(fields, Math.min(time, MAX_NUMBER));
      offset += BLOCK;
      for (const piece of content) {
        yield piece;
        offset += piece.length;
      }
      const padding = (BLOCK - offset % BLOCK) % BLOCK;
      if (padding > 0) yield new Uint8Array(padding);
      offset += padding;
    }
  }

  const records = { comment: commit, mtime: time > MAX_NUMBER && String(time) };
  yield* write(paxMembers("g", "pax_global_header", records));
  for (const entry of entries) yield* write(membersOf(entry, umask));

  // At least two empty blocks mark the end.
  yield new Uint8Array(Math.ceil((offset + 2 * BLOCK) / RECORD) * RECORD - offset);
}

function decodeLatin(data: Uint8Array): ByteString {
  let out = "";
  for (const byte of data) out += String.fromCharCode(byte);
  return out;
}

function dosTime(time: number): [number, number] {
  const date = new Date(time * 1000);
  return [
    (date.getHours() << 11) | (date.getMinutes() << 5) | (date.getSeconds() >> 1),
    ((date.getFullYear() - 1980) << 9) | ((date.getMonth() + 1) << 5) | date.getDate(),
  ];
}

/**
 * Writes a zip archive piece by piece. Entries of 4 GiB and more are not possible.
 *
 * @see {@linkcode writeTar} for an example.
 */
export function* writeZip(
  entries: Iterable<ArchiveEntry>,
  options: ArchiveOptions,
): Generator<Uint8Array> {
  const central: Uint8Array[] = [];
  let offset = 0, count = 0;
  const [clock, day] = dosTime(options.time);
  for (const { path, mode, data: content } of entries) {
    const directory = path.endsWith("/");
    const data = directory ? new Uint8Array(0) : content;
    const name = fromByteString(path);
    const crc = zlib().crc32(data) >>> 0;
    let packed: Uint8Array = data, method = 0;
    if (data.length > 0 && options.level !== 0 && mode !== 0o120000) {
      const deflated = zlib().deflateRawSync(data, { level: options.level ?? -1 });
      if (deflated.length < data.length) {
        packed = deflated;
        method = 8;
      }
    }
    // deno-lint-ignore no-control-regex
    const flags = /[^\x00-\x7f]/.test(path) && !decodeText(path).includes("\ufffd") ? 0x800 : 0;
    const link = mode === 0o120000;
    const executable = (mode & 0o111) !== 0 && !directory;
    const attributes = directory
      ? 16
      : link
      ? ((mode | 0o777) << 16) >>> 0
      : executable
      ? (mode << 16) >>> 0
      : 0;
    const extra = new Uint8Array(9);
    const extraView = new DataView(extra.buffer);
    extraView.setUint16(0, 0x5455, true);
    extraView.setUint16(2, 5, true);
    extra[4] = 1;
    extraView.setUint32(5, options.time, true);
    const local = new Uint8Array(30);
    const view = new DataView(local.buffer);
    view.setUint32(0, 0x04034b50, true);
    view.setUint16(4, 10, true);
    view.setUint16(6, flags, true);
    view.setUint16(8, method, true);
    view.setUint16(10, clock, true);
    view.setUint16(12, day, true);
    view.setUint32(14, crc, true);
    view.setUint32(18, packed.length, true);
    view.setUint32(22, data.length, true);
    view.setUint16(26, name.length, true);
    view.setUint16(28, extra.length, true);
    const head = new Uint8Array(46);
    const own = new DataView(head.buffer);
    own.setUint32(0, 0x02014b50, true);
    own.setUint16(4, link || executable ? 0x0317 : 0, true);
    own.setUint16(6, 10, true);
    head.set(local.subarray(6, 30), 8);
    own.setUint16(28, name.length, true);
    own.setUint16(30, extra.length, true);
    own.setUint32(38, attributes, true);
    own.setUint32(42, offset, true);
    central.push(head, name, extra);
    yield local;
    yield name;
    yield extra;
    if (packed.length > 0) yield packed;
    offset += local.length + name.length + extra.length + packed.length;
    count++;
  }
  const directory = concatBytes(central);
  yield directory;
  const comment = fromByteString(options.commit ?? "");
  const end = new Uint8Array(22);
  const view = new DataView(end.buffer);
  view.setUint32(0, 0x06054b50, true);
  view.setUint16(8, count, true);
  view.setUint16(10, count, true);
  view.setUint32(12, directory.length, true);
  view.setUint32(16, offset, true);
  view.setUint16(20, comment.length, true);
  yield end;
  yield comment;
}
