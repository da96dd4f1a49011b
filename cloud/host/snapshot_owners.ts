/** Says which data the snapshots of PostgreSQL belong to, whatever its path, service or project is called now. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { basename, posix } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { NO_VOLUME, type SnapshotStore } from "../services/postgres/snapshot_store.ts";
import { identityOf, realPathOf } from "../stack/checkout.ts";
import { shellWord } from "../stack/program.ts";
import { BindPlaces } from "./bind_places.ts";
import { type Storage, volumeNameOf } from "./container_spec.ts";
import { projectsIn, readOrigin } from "./project_index.ts";

const HASH_DIGITS = 12;
/** The part of a hash that tells apart the folders which have had one path. */
const SHOWN_DIGITS = 6;

/** Returns the mark of a server's data at a path in a volume. */
export function volumeMarkOf(name: string, subpath: string): string {
  return posix.join(name, subpath);
}

/**
 * Returns the texts by which snapshots know the data in a mount. The data of a folder keeps its snapshots if it
 * is moved or reset. A copy has its own, and so has a new folder at the same path. The first text is for
 * people, and the last stays the same when a folder moves.
 */
export function snapshotMarksOf(
  root: string,
  project: string | undefined,
  storage: Storage,
): string[] {
  const { type, path, subpath } = storage;
  if (type === "volume") return [volumeMarkOf(volumeNameOf(project, storage), subpath)];
  if (type !== "bind") return [NO_VOLUME];

  const identity = identityOf(new BindPlaces(root, false).placeOf(storage));
  if (identity === undefined) return [];
  const hash = createHash("sha256").update(posix.join(identity, subpath)).digest("hex");
  const mark = `folder-${hash.slice(0, HASH_DIGITS)}`;
  return [`${realPathOf(path!)}@${hash.slice(0, SHOWN_DIGITS)}`, mark];
}

/** Returns the projects of a store whose checkouts are all gone, so that nobody lists their snapshots there. */
export function formerProjectsIn(root: string): string[] {
  return projectsIn(root)
    .filter((project) => !readOrigin(project).folders.some((folder) => existsSync(folder)))
    .map((project) => basename(project));
}

/**
 * Returns the sentences about the snapshots that still have purged data, if there are any.
 *
 * @param options The options of `snapshot delete` that select the store.
 */
export function describeUnpurged(
  store: SnapshotStore,
  options: readonly string[],
): string | undefined {
  const names = store.readableNames();
  if (names.length === 0) return undefined;

  const list = new Intl.ListFormat("en-GB").format(names.map((name) => `"${name}"`));
  const words = ["snapshot", "delete", names[0]!, "--purge", ...options];
  const command = commandLine(words.map(shellWord).join(" "));
  return names.length === 1
    ? `The purged data is still in the snapshot ${list}. "${command}" deletes it for good`
    : `The purged data is still in the snapshots ${list}. "${command}" deletes the first for good`;
}
