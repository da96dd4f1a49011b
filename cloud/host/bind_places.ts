/**
 * The data that stands for mounted folders, in a store that all checkouts share. Each has a folder that is named
 * after a hash of its real path. The file `mounted` there is `{ "version": 1, "path": PATH, "identity": TEXT }`.
 * The identity is that of the folder on its disk, by which the data follows it when it is moved.
 */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { tryParseJson } from "../../_internal/is_json.ts";

export const MOUNTED_FILE = "mounted";
const VERSION = 1;
/** Short, since Windows allows 260 characters in a path. */
const HASH_DIGITS = 24;

interface Marker {
  readonly path: string;
  readonly identity: string | undefined;
}

/** Resolves links and the case of letters, as far as the path exists. */
function realPathOf(path: string): string {
  if (existsSync(path)) return realpathSync.native(path);
  return dirname(path) === path ? path : join(realPathOf(dirname(path)), basename(path));
}

function identityOf(path: string): string | undefined {
  const stats = statSync(path, { throwIfNoEntry: false });
  // A file system gives a deleted folder's number to a later one.
  return stats && `${stats.ino} ${Math.floor(stats.birthtimeMs)}`;
}

export function bindNameOf(path: string): string {
  return createHash("sha256").update(realPathOf(path)).digest("hex").slice(0, HASH_DIGITS);
}

export function markerOf(path: string): string {
  return JSON.stringify({ version: VERSION, path, identity: identityOf(path) });
}

export function readMarker(place: string): Marker | undefined {
  const path = join(place, MOUNTED_FILE);
  return existsSync(path) ? tryParseJson<Marker>(readFileSync(path, "utf8")) : undefined;
}

/** Returns the place, below one of some folders, that a mounted folder had before it was moved. */
export function findMoved(path: string, parents: readonly string[]): string | undefined {
  const identity = identityOf(path);
  if (identity === undefined) return undefined;

  const places = parents.filter((parent) => existsSync(parent))
    .flatMap((parent) => readdirSync(parent).map((name) => join(parent, name)));
  return places.find((place) => {
    const marker = readMarker(place);
    if (marker?.identity !== identity) return false;
    // Its old path may still lead to it: through a link, or since only the case of a letter has changed.
    return identityOf(marker.path) !== identity || bindNameOf(marker.path) !== basename(place);
  });
}
