/**
 * The custom format: a table of contents, and then a block for each entry that has data.
 *
 * ```text
 * block    byte 1, an int with the entry's ID, and data; or
 *          byte 3, the ID, for each large object an int with its OID and data, and the int 0
 * data     chunks, each an int with its length and so many bytes, and the int 0. Together the
 *          chunks are one compressed stream.
 * ```
 *
 * Blocks are written and read in their order, so that both work with a pipe.
 */
import type { Archive, Entry, LargeObject } from "./archive.ts";
import { type ByteReader, type Chunks, compress, damaged, decompress } from "./streams.ts";
import { type Contents, encodeContents, encodeInt, readInt } from "./table_of_contents.ts";

const BLOCK = { rows: 1, largeObjects: 3 };

async function* encodeData(chunks: Chunks, level: number): Chunks {
  for await (const chunk of compress(chunks, "zlib", level)) {
    if (chunk.length > 0) yield* [encodeInt(chunk.length), chunk];
  }
  yield encodeInt(0);
}

export async function* encodeCustom(archive: Archive, level: number): Chunks {
  yield encodeContents(archive, level);
  for (const entry of archive.entries.filter(({ hasData }) => hasData)) {
    const isRows = entry.type !== "BLOBS";
    yield* [Uint8Array.of(isRows ? BLOCK.rows : BLOCK.largeObjects), encodeInt(entry.id)];
    if (isRows) {
      yield* encodeData(archive.rowsOf(entry), level);
      continue;
    }

    for await (const { oid, chunks } of archive.largeObjectsOf(entry)) {
      yield encodeInt(oid);
      yield* encodeData(chunks, level);
    }
    yield encodeInt(0);
  }
}

/** Reads the blocks that follow a table of contents. What a caller leaves unread is skipped. */
export class CustomData implements Pick<Archive, "rowsOf" | "largeObjectsOf"> {
  readonly #contents: Contents;
  readonly #rewind: () => Promise<ByteReader>;
  readonly #passed = new Set<number>();
  #reader: ByteReader;
  #isInData = false;
  #isInLargeObjects = false;

  /** @param rewind Returns a reader that is at the first block again. */
  constructor(contents: Contents, reader: ByteReader, rewind: () => Promise<ByteReader>) {
    this.#contents = contents;
    this.#reader = reader;
    this.#rewind = rewind;
  }

  async *rowsOf(entry: Entry): Chunks {
    await this.#seek(entry);
    yield* decompress(this.#chunks(), this.#contents.compression);
  }

  async *largeObjectsOf(entry: Entry): AsyncIterable<LargeObject> {
    await this.#seek(entry);
    for (let oid; (oid = await this.#nextLargeObject()) !== 0;) {
      yield { oid, chunks: decompress(this.#chunks(), this.#contents.compression) };
    }
  }

  async #seek({ id }: Entry): Promise<void> {
    if (this.#passed.has(id)) {
      this.#reader = await this.#rewind();
      this.#passed.clear();
      this.#isInData = false;
      this.#isInLargeObjects = false;
    }

    while (!this.#passed.has(id)) {
      while (await this.#nextLargeObject() !== 0);
      const [kind] = await this.#reader.take(1);
      this.#isInData = kind === BLOCK.rows;
      this.#isInLargeObjects = kind === BLOCK.largeObjects;
      if (!this.#isInData && !this.#isInLargeObjects) throw damaged("a block is of no known kind");
      this.#passed.add(await readInt(this.#reader));
    }
  }

  /** Skips the rest of the data, and returns the OID of the object that follows in its block, or 0. */
  async #nextLargeObject(): Promise<number> {
    for await (const _ of this.#chunks());
    const oid = this.#isInLargeObjects ? await readInt(this.#reader) : 0;
    this.#isInLargeObjects = oid !== 0;
    this.#isInData = oid !== 0;
    return oid;
  }

  async *#chunks(): Chunks {
    while (this.#isInData) {
      const length = await readInt(this.#reader);
      if (length < 0) throw damaged("a length is negative");
      if (length === 0) this.#isInData = false;
      else yield await this.#reader.take(length);
    }
  }
}
