/**
 * The beginning of an archive in the custom format, and the file `toc.dat` of the other formats.
 * We write version 1.14, which pg_restore reads from PostgreSQL 12 on.
 *
 * ```text
 * int      a sign byte, and the magnitude in 4 bytes, little endian
 * text     an int, which is -1 for no text, and so many bytes
 *
 * header   "PGDMP"; a byte each for the version's three parts, the sizes of an int (4) and of an
 *          offset (8), and the format; the compression (until 1.14 an int with zlib's level, then
 *          a byte with the method); 7 ints of C's `struct tm`; texts with the database and the
 *          versions of the server and the writer; an int with the number of entries
 * entry    ints: ID, whether it has data; texts: catalog, OID, name, type; int: section;
 *          texts: create, drop, copy, schema, tablespace, from 1.14 the access method;
 *          from 1.16 an int with the kind of relation; texts: owner, "false", each ID that it
 *          needs, and no text; then the place of its data
 * place    in the custom format a byte (1 unknown, 2 known, 3 no data) and an offset,
 *          otherwise a text with the name of a file
 * ```
 */
import { Buffer } from "node:buffer";
import { decode, encode } from "../_text.ts";
import { Failure } from "../errors.ts";
import type { Archive, Entry, Origin, Section } from "./archive.ts";
import { type ByteReader, type Compression, damaged, refuseUnknownCompression } from "./streams.ts";

export const MAGIC = "PGDMP";
export const LARGE_OBJECTS_FILE = "blobs.toc";
const MINOR_VERSION = { oldest: 12, written: 14, accessMethod: 14, method: 15, newest: 16 };
const INT_BYTES = 4;
const OFFSET_BYTES = 8;
const FORMAT_CODE = { custom: 1, files: 3 };
const PLACE = { unknown: 1, noData: 3 };
const SECTIONS: readonly Section[] = ["none", "pre-data", "data", "post-data"];
const METHODS: readonly Compression[] = ["none", "gzip", "lz4", "zstd"];
const TIME_FIELDS = 7;
const FIRST_YEAR = 1900;

export interface Contents extends Pick<Archive, "origin" | "entries"> {
  /** Such as `1.14-0`. */
  readonly version: string;
  readonly compression: Compression;
  /** The names of the files with the data, by the IDs of their entries. */
  readonly files: ReadonlyMap<number, string>;
}

export function encodeInt(value: number): Uint8Array {
  const bytes = Buffer.alloc(1 + INT_BYTES);
  bytes[0] = value < 0 ? 1 : 0;
  bytes.writeUInt32LE(Math.abs(value), 1);
  return bytes;
}

function encodeFields(fields: readonly (number | string | undefined)[]): Uint8Array {
  return Buffer.concat(fields.flatMap((field) => {
    if (typeof field !== "string") return [encodeInt(field ?? -1)];
    const bytes = encode(field);
    return [encodeInt(bytes.length), bytes];
  }));
}

function encodeEntry(entry: Entry): Uint8Array {
  const { id, hasData, catalog, oid, name, type, create, drop, copy, schema, owner } = entry;
  return encodeFields([
    ...[id, Number(hasData), catalog, oid, name, type, SECTIONS.indexOf(entry.section) + 1],
    ...[create, drop, copy, schema, entry.tablespace, entry.accessMethod, owner, "false"],
    ...entry.needs.map(String),
    undefined,
  ]);
}

/** @param fileOf Names the file with an entry's data. Without it, the format is the custom one. */
export function encodeContents(
  { origin, entries }: Archive,
  level: number,
  fileOf?: (entry: Entry) => string,
): Uint8Array {
  const { createdAt: at, database, serverVersion, writerVersion } = origin;
  const format = fileOf ? FORMAT_CODE.files : FORMAT_CODE.custom;
  const time = [at.getSeconds(), at.getMinutes(), at.getHours()];
  const date = [at.getDate(), at.getMonth(), at.getFullYear() - FIRST_YEAR];
  const isSummerTimeUnknown = -1;

  const placeOf = (entry: Entry) =>
    fileOf
      ? encodeFields([entry.hasData ? fileOf(entry) : ""])
      : Uint8Array.of(entry.hasData ? PLACE.unknown : PLACE.noData, ...Buffer.alloc(OFFSET_BYTES));
  return Buffer.concat([
    encode(MAGIC),
    Uint8Array.of(1, MINOR_VERSION.written, 0, INT_BYTES, OFFSET_BYTES, format),
    encodeFields([level, ...time, ...date, isSummerTimeUnknown]),
    encodeFields([database, serverVersion, writerVersion, entries.length]),
    ...entries.flatMap((entry) => [encodeEntry(entry), placeOf(entry)]),
  ]);
}

export async function readInt(reader: ByteReader): Promise<number> {
  const bytes = await reader.take(1 + INT_BYTES);
  if (bytes[0]! > 1) throw damaged("a number has no sign");
  const magnitude = new DataView(bytes.buffer, bytes.byteOffset).getUint32(1, true);
  return bytes[0] === 1 ? -magnitude : magnitude;
}

async function readText(reader: ByteReader): Promise<string | undefined> {
  const length = await readInt(reader);
  return length < 0 ? undefined : decode(await reader.take(length));
}

async function readOrigin(reader: ByteReader): Promise<Origin> {
  const time: number[] = [];
  while (time.length < TIME_FIELDS) time.push(await readInt(reader));
  const [second, minute, hour, day, month = 0, year = 0] = time;
  return {
    createdAt: new Date(FIRST_YEAR + year, month, day, hour, minute, second),
    database: await readText(reader) ?? "",
    serverVersion: await readText(reader) ?? "",
    writerVersion: await readText(reader) ?? "",
  };
}

async function readEntry(reader: ByteReader, minorVersion: number): Promise<Entry> {
  // Older versions write an empty text for a missing one.
  const optional = async () => await readText(reader) || undefined;
  const head = {
    id: await readInt(reader),
    hasData: await readInt(reader) !== 0,
    catalog: await readText(reader) ?? "0",
    oid: await readText(reader) ?? "0",
    name: await readText(reader) ?? "",
    type: await readText(reader) ?? "",
    section: SECTIONS[await readInt(reader) - 1] ?? "none",
    create: await readText(reader) ?? "",
    drop: await optional(),
    copy: await optional(),
    schema: await optional(),
    tablespace: await readText(reader),
    accessMethod: minorVersion >= MINOR_VERSION.accessMethod ? await optional() : undefined,
  };
  if (minorVersion >= MINOR_VERSION.newest) await readInt(reader);
  const owner = await readText(reader);
  if (await readText(reader) === "true") {
    throw new Failure(`error: the table "${head.name}" has OIDs, which PostgreSQL no longer has`);
  }

  const needs: number[] = [];
  for (let id; (id = await readText(reader)) !== undefined;) needs.push(Number(id));
  return { ...head, owner, needs };
}

/** A tar archive's list of large objects does not have the name that its entry gives. */
function fileNameOf({ id, type }: Entry, given: string, minorVersion: number): string {
  if (type !== "BLOBS" || given.endsWith(".toc")) return given;
  return minorVersion >= MINOR_VERSION.newest ? `blobs_${id}.toc` : LARGE_OBJECTS_FILE;
}

/** Since version 1.16, one entry lists many large objects, and the grants of the first are for all. */
function expandLargeObjects(entries: readonly Entry[]): Entry[] {
  const lists = new Map(
    entries.filter(({ type }) => type === "BLOB METADATA")
      .map(({ id, create }) => [id, create.match(/\d+/g) ?? []]),
  );
  return entries.map((entry) => {
    const isGrant = entry.type === "ACL" && entry.name.startsWith("LARGE OBJECTS ");
    const oids = lists.get(isGrant ? entry.needs[0]! : entry.id);
    if (oids === undefined) return entry;

    const forEach = (sql: (oid: string) => string) => oids.map(sql).join("");
    const grant = (oid: string) => entry.create.replace(/(?<=ON LARGE OBJECT )\d+/g, oid);
    return isGrant ? { ...entry, create: forEach(grant) } : {
      ...entry,
      create: forEach((oid) => `SELECT pg_catalog.lo_create('${oid}');\n`),
      drop: forEach((oid) => `SELECT pg_catalog.lo_unlink('${oid}');\n`),
    };
  });
}

/** @throws {Failure} */
export async function readContents(reader: ByteReader, hasFiles: boolean): Promise<Contents> {
  if (decode(await reader.take(MAGIC.length)) !== MAGIC) throw damaged("it has no header");
  const [major, minor = 0, patch, intBytes, offsetBytes = 0, format] = await reader.take(6);
  const version = `${major}.${minor}-${patch}`;
  if (major !== 1 || minor < MINOR_VERSION.oldest || minor > MINOR_VERSION.newest) {
    throw new Failure(`error: cannot read an archive of version ${major}.${minor}`);
  }
  if (intBytes !== INT_BYTES) throw damaged(`its numbers have ${intBytes} bytes`);
  if (!hasFiles && format !== FORMAT_CODE.custom) {
    throw new Failure("error: this is one file of a dump in the directory format: name its folder");
  }

  const compression = minor >= MINOR_VERSION.method
    ? METHODS[(await reader.take(1))[0]!]
    : METHODS[Number(await readInt(reader) !== 0)];
  if (compression === undefined) throw damaged("its method of compression is unknown");
  refuseUnknownCompression(compression);
  const origin = await readOrigin(reader);

  const entries: Entry[] = [];
  const files = new Map<number, string>();
  for (let left = await readInt(reader); left > 0; left--) {
    const entry = await readEntry(reader, minor);
    entries.push(entry);
    if (hasFiles) files.set(entry.id, fileNameOf(entry, await readText(reader) ?? "", minor));
    else await reader.take(1 + offsetBytes);
  }
  return { version, compression, origin, entries: expandLargeObjects(entries), files };
}
