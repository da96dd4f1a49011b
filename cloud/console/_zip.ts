/**
 * Writes a ZIP archive (PKWARE's APPNOTE, section 4.3), without ZIP64:
 *
 *     local header, name, deflated data    for each file
 *     central header, name                 for each file
 *     end of the central directory
 */
import { crc32 } from "node:zlib";

const LOCAL_HEADER = 0x04034b50;
const CENTRAL_HEADER = 0x02014b50;
const DIRECTORY_END = 0x06054b50;
/** Version 2.0, the first with deflate. */
const VERSION = 20;
const DEFLATE = 8;
/** 1 January 1980, the first day of the format. */
const FIRST_DAY = 0x21;
const MAX_FILE_BYTES = 2 ** 31;

type Field = readonly [sizeBytes: 2 | 4, value: number];

function pack(fields: readonly Field[]): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(
    fields.flatMap(([sizeBytes, value]) =>
      Array.from({ length: sizeBytes }, (_, at) => value >>> 8 * at & 0xff)
    ),
  );
}

async function deflate(
  texts: Iterable<string> | AsyncIterable<string>,
): Promise<{ data: Blob; checksum: number; sizeBytes: number }> {
  let checksum = 0;
  let sizeBytes = 0;
  async function* encode(): AsyncGenerator<Uint8Array<ArrayBuffer>> {
    for await (const text of texts) {
      const bytes = new TextEncoder().encode(text);
      if (bytes.length === 0) continue;
      checksum = crc32(bytes, checksum);
      sizeBytes += bytes.length;
      if (sizeBytes > MAX_FILE_BYTES) throw new RangeError("The file would be over 2 GiB.");
      yield bytes;
    }
  }

  const deflated = ReadableStream.from(encode()).pipeThrough(new CompressionStream("deflate-raw"));
  const data = new Blob(await Array.fromAsync(deflated));
  return { data, checksum, sizeBytes };
}

/** Returns an archive of texts in pieces, by their names in ASCII. */
export async function writeZip(
  files: Readonly<Record<string, Iterable<string> | AsyncIterable<string>>>,
): Promise<Blob> {
  const entries: Blob[] = [];
  const headers: Blob[] = [];
  let offset = 0;
  for (const [name, texts] of Object.entries(files)) {
    const { data, checksum, sizeBytes } = await deflate(texts);
    const shared = pack([
      [2, VERSION],
      [2, 0], // Flags
      [2, DEFLATE],
      [2, 0], // Time of day
      [2, FIRST_DAY],
      [4, checksum],
      [4, data.size],
      [4, sizeBytes],
      [2, name.length],
      [2, 0], // Length of extra fields
    ]);
    // No comment, the first disk, no internal or external attributes.
    const place = pack([[2, 0], [2, 0], [2, 0], [4, 0], [4, offset]]);
    headers.push(new Blob([pack([[4, CENTRAL_HEADER], [2, VERSION]]), shared, place, name]));
    entries.push(new Blob([pack([[4, LOCAL_HEADER]]), shared, name, data]));
    offset += entries.at(-1)!.size;
  }

  const directory = new Blob(headers);
  const end = pack([
    [4, DIRECTORY_END],
    [4, 0], // Numbers of disks
    [2, headers.length], // On this disk
    [2, headers.length],
    [4, directory.size],
    [4, offset],
    [2, 0], // Length of the comment
  ]);
  return new Blob([...entries, directory, end]);
}
