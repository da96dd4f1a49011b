import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import type { FileSystem } from "../../../_internal/disk/file_system.ts";
import { Database, MemoryFileSystem, type Operation } from "../../../kv/mod.ts";
import { clusters } from "../engine.ts";
import { Engine, type EngineOptions } from "../mod.ts";
import { Folder } from "./folder.ts";

/** The folder in a simulated file system. */
export const FOLDER = "/data";
/** A cache of a few pages, with which almost every statement reads and writes some. */
export const SMALL_CACHE_BYTES = 16 * 1024;

/** Opens an engine on a folder of a simulated file system. */
export async function openOn(
  fileSystem: FileSystem = new MemoryFileSystem({ record: false }),
  { cacheBytes = SMALL_CACHE_BYTES, ...options }: EngineOptions = {},
): Promise<Engine> {
  const engine = await Engine.open(undefined, options);
  const cluster = clusters.get(engine)!;
  cluster.folder = await Folder.open(FOLDER, cluster, { cacheBytes, fileSystem });
  return engine;
}

export function folderOf(engine: Engine): Folder {
  return clusters.get(engine)!.folder!;
}

/** Fills a folder with keys and values of an earlier format, and with `more`. */
export async function restore(
  path: string,
  name: string,
  { fileSystem, more = [] }: { fileSystem?: FileSystem; more?: Operation[] } = {},
): Promise<void> {
  await using store = await Database.open(path, fileSystem && { fileSystem });
  const dump = readFileSync(new URL(`../testdata/${name}`, import.meta.url), "utf8");
  const operations = dump.trim().split("\n").map((line): Operation => {
    const [key, value] = line.split("\t");
    return { type: "put", key: Buffer.from(key!, "hex"), value: Buffer.from(value!) };
  });
  await store.write([...operations, ...more], { sync: true });
}
