/** Data folders that begin with a snapshot. The service reads only its append-only files, so it becomes their base. */
import { join } from "@std/path";
import { RedisServer } from "../../../servers/redis/mod.ts";
import type { RedisSettings } from "./definition.ts";
import { readSetup } from "./settings.ts";

export const APPEND_FILE = "appendonly.aof";
export const APPEND_FOLDER = "appendonlydir";

/** Writes the append-only files of an empty folder. `writeBase` puts the snapshot at a path. */
export async function writeAppendSet(
  folder: string,
  writeBase: (path: string) => Promise<void>,
): Promise<void> {
  const inner = join(folder, APPEND_FOLDER);
  const base = `${APPEND_FILE}.1.base.rdb`;
  const increments = `${APPEND_FILE}.1.incr.aof`;
  await Deno.mkdir(inner);
  await writeBase(join(inner, base));
  await Deno.writeTextFile(join(inner, increments), "");
  await Deno.writeTextFile(
    join(inner, `${APPEND_FILE}.manifest`),
    `file ${base} seq 1 type b\nfile ${increments} seq 1 type i\n`,
  );
}

/**
 * Fills an empty folder from an RDB file.
 *
 * @throws {Error} If a server with these settings cannot load it.
 */
export async function fillFromSnapshot(
  dir: string,
  snapshot: Uint8Array,
  settings: RedisSettings,
): Promise<void> {
  // A base without this signature would be read as commands, and cut off.
  if (!/^(?:REDIS|VALKEY)\d/.test(new TextDecoder().decode(snapshot.subarray(0, 9)))) {
    throw new Error("it is not an RDB file");
  }
  await writeAppendSet(dir, (path) => Deno.writeFile(path, snapshot, { mode: 0o600 }));

  const { options, lines } = readSetup(settings);
  const server = await RedisServer.start({
    ...options,
    dir,
    aof: join(dir, APPEND_FILE),
    config: lines.join("\n"),
    port: 0,
    password: crypto.randomUUID(),
    log() {},
  }).catch((cause) => {
    // The first error names a file of ours, and advises to repair that.
    const reason = String((cause.cause ?? cause).message).replace(/^Cannot load .*?\.rdb: /, "");
    throw new Error(reason, { cause });
  });
  await server.close();
}
