/**
 * The directory and tar formats. Both have `toc.dat`, and a file with the rows of each table. Each
 * large object is `blob_OID.dat`, and their entry's file has a line `OID blob_OID.dat` for each.
 * In a directory, the name of a compressed file has a further suffix. A tar archive has the files
 * in the order of their entries, and large objects before their list.
 */
import { TarError, TarReader } from "../../../_internal/tar.ts";
import type { Files } from "../_files.ts";
import { Input } from "../_io.ts";
import { Failure } from "../errors.ts";
import type { Archive, Entry, LargeObject } from "./archive.ts";
import {
  type ByteReader,
  type Chunks,
  compress,
  type Compression,
  damaged,
  decompress,
  writeTo,
} from "./streams.ts";
import { type Contents, encodeContents, LARGE_OBJECTS_FILE } from "./table_of_contents.ts";

export const CONTENTS_FILE = "toc.dat";
const LARGE_OBJECT_FILE = /^blob_(\d+)\.dat$/;
const SUFFIXES: Readonly<Record<string, Compression>> = {
  "": "none",
  ".gz": "gzip",
  ".zst": "zstd",
};

type Data = Pick<Archive, "rowsOf" | "largeObjectsOf">;

function fileOf({ id, type }: Entry): string {
  return type === "BLOBS" ? LARGE_OBJECTS_FILE : `${id}.dat`;
}

/** @throws {Failure} If the folder has files already. */
export async function writeDirectory(
  archive: Archive,
  files: Files,
  folder: string,
  level: number,
): Promise<void> {
  if (files.list(folder).length > 0) {
    throw new Failure(`error: the folder "${folder}" is not empty`);
  }
  files.makeDirectory(folder);
  const open = (name: string) => files.open(`${folder}/${name}`);
  const write = (name: string, chunks: Chunks) =>
    writeTo(open(level === 0 ? name : `${name}.gz`), compress(chunks, "gzip", level));

  for (const entry of archive.entries.filter(({ hasData }) => hasData)) {
    if (entry.type !== "BLOBS") {
      await write(fileOf(entry), archive.rowsOf(entry));
      continue;
    }

    const list = open(fileOf(entry));
    for await (const { oid, chunks } of archive.largeObjectsOf(entry)) {
      await write(`blob_${oid}.dat`, chunks);
      await list.write(`${oid} blob_${oid}.dat\n`);
    }
  }

  // It comes last, so that a dump which has failed cannot be restored.
  await open(CONTENTS_FILE).write(encodeContents(archive, level, fileOf));
}

export function directoryData(contents: Contents, files: Files, folder: string): Data {
  async function* read(name: string): Chunks {
    const [suffix, method] = Object.entries(SUFFIXES)
      .find(([suffix]) => files.stat(`${folder}/${name}${suffix}`)) ?? [];
    if (method === undefined || /[/\\]/.test(name)) throw damaged(`it has no file "${name}"`);
    yield* decompress(files.stream(`${folder}/${name}${suffix}`), method);
  }

  return {
    rowsOf: ({ id }) => read(contents.files.get(id)!),
    async *largeObjectsOf({ id }) {
      for await (const line of Input.from(read(contents.files.get(id)!)).lines()) {
        const [oid, name = ""] = line.split(" ");
        yield { oid: Number(oid), chunks: read(name) };
      }
    },
  };
}

function explain(error: unknown): never {
  throw error instanceof TarError ? damaged(error.message) : error;
}

/** The files of a tar archive, in their order. */
export class TarFiles {
  readonly #tar: TarReader;
  readonly #passed = new Set<string>();

  constructor(reader: ByteReader) {
    this.#tar = new TarReader(ReadableStream.from(reader.rest()));
  }

  hasPassed(name: string): boolean {
    return this.#passed.has(name);
  }

  /** Goes to the next file, and returns its name. */
  async next(wanted: string): Promise<string> {
    const header = await this.#tar.next().catch(explain);
    if (header === undefined) throw damaged(`it has no file "${wanted}"`);
    this.#passed.add(header.path);
    return header.path;
  }

  async seek(name: string): Promise<void> {
    while (!this.hasPassed(name)) await this.next(name);
  }

  async *contents(): Chunks {
    try {
      yield* this.#tar.contents();
    } catch (error) {
      explain(error);
    }
  }
}

/** @param rewind Returns the files from the first again. */
export function tarData(contents: Contents, tar: TarFiles, rewind: () => TarFiles): Data {
  const names = contents.entries.filter(({ hasData }) => hasData)
    .map(({ id }) => contents.files.get(id)!);

  return {
    async *rowsOf({ id }) {
      const name = contents.files.get(id)!;
      if (tar.hasPassed(name)) tar = rewind();
      await tar.seek(name);
      yield* tar.contents();
    },
    async *largeObjectsOf({ id }): AsyncIterable<LargeObject> {
      const list = contents.files.get(id)!;
      if (tar.hasPassed(list)) tar = rewind();
      await tar.seek(names[names.indexOf(list) - 1] ?? CONTENTS_FILE);

      for (let name; (name = await tar.next(list)) !== list;) {
        const oid = LARGE_OBJECT_FILE.exec(name)?.[1];
        if (oid !== undefined) yield { oid: Number(oid), chunks: tar.contents() };
      }
    },
  };
}
