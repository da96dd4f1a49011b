/** Direct access to the files of a Git directory, to age them and to check their permissions. */
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";

/** Earlier times in a reflog come from the tests' fixed dates, and stand for the present. */
const FIXED_DATES_END_SECONDS = 1_200_000_000;
const REFLOG_TIME = /(?<=> )\d+(?= [+-]\d{4})/g;

const MTIMES_HEADER_BYTES = 12;
const HASH_BYTES = 20;

/** The parts of a Git directory that every writer needs. */
const SHARED_PARTS = ["objects", "refs", "logs", "index", "packed-refs", "shallow", "HEAD"];

function* walk(path: string): Generator<[string, Deno.FileInfo]> {
  if (!existsSync(path)) return;
  const info = Deno.lstatSync(path);
  yield [path, info];

  if (!info.isDirectory) return;
  for (const { name } of Deno.readDirSync(path)) yield* walk(`${path}/${name}`);
}

/** A cruft pack keeps its objects' times in a table, before two checksums (gitformat-pack). */
function ageCruft(path: string, seconds: number): void {
  const data = readFileSync(path);
  for (let at = MTIMES_HEADER_BYTES; at < data.length - 2 * HASH_BYTES; at += 4) {
    data.writeUInt32BE(data.readUInt32BE(at) - seconds, at);
  }
  const checksum = createHash("sha1").update(data.subarray(0, -HASH_BYTES)).digest();
  data.set(checksum, data.length - HASH_BYTES);

  const { mode } = Deno.statSync(path);
  Deno.chmodSync(path, 0o600);
  Deno.writeFileSync(path, data);
  Deno.chmodSync(path, mode! & 0o777);
}

/** Moves the clock of both programs forward, by making all objects and reflog entries older. */
export function passTime(gitDir: string, seconds: number): void {
  for (const [path, { mtime }] of walk(`${gitDir}/objects`)) {
    if (path.endsWith(".mtimes")) ageCruft(path, seconds);
    const earlier = new Date(mtime!.getTime() - seconds * 1000);
    Deno.utimeSync(path, earlier, earlier);
  }

  const now = Math.floor(Date.now() / 1000);
  const age = (time: string) =>
    String((Number(time) < FIXED_DATES_END_SECONDS ? now : Number(time)) - seconds);
  for (const [path, { isFile }] of walk(`${gitDir}/logs`)) {
    if (isFile) Deno.writeTextFileSync(path, Deno.readTextFileSync(path).replace(REFLOG_TIME, age));
  }
}

/** The files and folders to which the group has fewer rights than the owner. */
export function unsharedPaths(gitDir: string): string[] {
  return SHARED_PARTS.flatMap((part) => [...walk(`${gitDir}/${part}`)])
    .filter(([, { mode }]) => (mode! >> 3 & 0o7) !== (mode! >> 6 & 0o7))
    .map(([path]) => path.slice(gitDir.length + 1));
}
