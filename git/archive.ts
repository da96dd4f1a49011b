/**
 * Archives of a tree: tar (POSIX ustar with pax headers) and zip (deflate, UTF-8 names).
 *
 * @module
 */
import { concat } from "@std/bytes";
import { type ByteString, decodeText, fromByteString } from "./_bytes.ts";
import { zlib } from "./system/builtins.ts";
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
  /** The commit, recorded as a comment. @default {none} */
  readonly commit?: ObjectId | undefined;
  /** The permission bits to clear (`tar.umask`). Default 0o002. */
  readonly umask?: number;
  /** Level of compression, 0 to 9. @default {zlib's default, 6} */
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
 * import { fromByteString, MODE_FILE, toByteString } from "@groundwork/std/git/plumbing";
 * import { writeTar, writeZip } from "./archive.ts";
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

/** The signatures of zip's records (APPNOTE.TXT, section 4.3). */
const SIGNATURES = { local: 0x04034b50, central: 0x02014b50, end: 0x06054b50 };
const METHODS = { stored: 0, deflated: 8 };
const VERSION_NEEDED = 10;
const MADE_ON_UNIX = 0x0317;
const UTF8_FLAG = 0x800;
const TIMESTAMP_FIELD = 0x5455;

/** How each kind of entry is recorded. Only what MS-DOS cannot express has a Unix mode. */
const ZIP_KINDS = {
  executable: { madeBy: MADE_ON_UNIX, dosAttributes: 0, compresses: true },
  file: { madeBy: 0, dosAttributes: 0, compresses: true },
  folder: { madeBy: 0, dosAttributes: 0x10, compresses: false },
  link: { madeBy: MADE_ON_UNIX, dosAttributes: 0, compresses: false },
};

function u16(...values: number[]): Uint8Array {
  return Uint8Array.from(values.flatMap((value) => [value, value >>> 8]));
}

function u32(...values: number[]): Uint8Array {
  return u16(...values.flatMap((value) => [value, value >>> 16]));
}

function zipKind({ path, mode }: ArchiveEntry): keyof typeof ZIP_KINDS {
  if (path.endsWith("/")) return "folder";
  return mode === 0o120000 ? "link" : mode & 0o111 ? "executable" : "file";
}

/** An entry as bytes. Its record in the central directory depends on where it is put. */
interface ZipMember {
  readonly pieces: Uint8Array[];
  centralRecord(offset: number): Uint8Array;
}

function zipMember(entry: ArchiveEntry, { time, level = -1 }: ArchiveOptions): ZipMember {
  const kind = zipKind(entry);
  const { madeBy, dosAttributes, compresses } = ZIP_KINDS[kind];
  const unixMode = madeBy === 0 ? 0 : entry.mode | (kind === "link" ? 0o777 : 0);

  const data = kind === "folder" ? new Uint8Array(0) : entry.data;
  const deflated = compresses && level !== 0 ? zlib().deflateRawSync(data, { level }) : data;
  const body = deflated.length < data.length ? deflated : data;

  const name = fromByteString(entry.path);
  const isUtf8 = name.some((byte) => byte > 0x7f) && !decodeText(entry.path).includes("\ufffd");
  const extra = concat([u16(TIMESTAMP_FIELD, 5), Uint8Array.of(1), u32(time)]);
  const description = concat([
    u16(VERSION_NEEDED, isUtf8 ? UTF8_FLAG : 0, body === data ? METHODS.stored : METHODS.deflated),
    u16(...dosTime(time)),
    u32(zlib().crc32(data), body.length, data.length),
    u16(name.length, extra.length),
  ]);

  return {
    pieces: [concat([u32(SIGNATURES.local), description]), name, extra, body].filter((
      { length },
    ) => length > 0),
    centralRecord: (offset) =>
      concat([
        u32(SIGNATURES.central),
        u16(madeBy),
        description,
        // No comment, the first disk, and no internal attributes.
        u16(0, 0, 0),
        u16(dosAttributes, unixMode),
        u32(offset),
        name,
        extra,
      ]),
  };
}

/** Writes a zip archive piece by piece. Entries of 4 GiB or more are not supported. */
export function* writeZip(
  entries: Iterable<ArchiveEntry>,
  options: ArchiveOptions,
): Generator<Uint8Array> {
  const records: Uint8Array[] = [];
  let offset = 0;
  for (const entry of entries) {
    const { pieces, centralRecord } = zipMember(entry, options);
    records.push(centralRecord(offset));
    offset += pieces.reduce((sum, { length }) => sum + length, 0);
    yield* pieces;
  }

  const directory = concat(records);
  const comment = fromByteString(options.commit ?? "");
  yield concat([
    directory,
    u32(SIGNATURES.end),
    u16(0, 0, records.length, records.length),
    u32(directory.length, offset),
    u16(comment.length),
    comment,
  ]);
}
