/** Says which data the snapshots of PostgreSQL belong to, whatever its path, service or project is called now. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { basename, join, posix } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { NO_VOLUME, SNAPSHOTS_FOLDER, SnapshotStore } from "../stack/snapshot_store.ts";
import { identityOf, realPathOf } from "../stack/checkout.ts";
import { dataEntriesOf } from "../stack/place_info.ts";
import { shellWord } from "../stack/shell_word.ts";
import { SHARED_FOLDER } from "../stack/set_aside.ts";
import { BindPlaces } from "./bind_places.ts";
import { type ContainerSpec, type Storage, volumeNameOf } from "./container_spec.ts";
import { projectsIn, readOrigin } from "./project_index.ts";

/** The part of a hash that tells folders apart. */
const HASH_DIGITS = 10;

/** Returns a mark for each path in a volume's folder at which a server has data. */
export function volumeMarksOf(name: string, place: string): string[] {
  return dataEntriesOf(place).filter((entry) => entry.startsWith("_"))
    .map((entry) => posix.join(name, decodeURIComponent(entry.slice(1))));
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
  if (type === "volume") return [posix.join(volumeNameOf(project, storage), subpath)];
  if (type !== "bind") return [NO_VOLUME];

  const identity = identityOf(new BindPlaces(root, false).placeOf(storage));
  if (identity === undefined) return [];
  const hash = createHash("sha256").update(posix.join(identity, subpath)).digest("hex");
  const mark = `@${hash.slice(0, HASH_DIGITS)}`;
  return [realPathOf(path!) + mark, mark];
}

/** Returns the projects of a store whose checkouts are all gone, so that nobody lists their snapshots there. */
export function formerProjectsIn(root: string): string[] {
  return projectsIn(root)
    .filter((project) => !readOrigin(project).folders.some((folder) => existsSync(folder)))
    .map((project) => basename(project));
}

/** Returns the sentences about the snapshots that still have a server's purged data, if there are any. */
export function describeUnpurged(
  root: string,
  project: string | undefined,
  { name, service }: Pick<ContainerSpec, "name" | "service">,
  marks: readonly string[],
): string | undefined {
  const parent = join(root, project ?? SHARED_FOLDER, SNAPSHOTS_FOLDER);
  const folder = join(parent, encodeURIComponent(service ?? name));
  const names = new SnapshotStore(folder, { root, project, marks }).readableNames();
  if (names.length === 0) return undefined;

  const isOfService = service !== undefined || marks.includes(NO_VOLUME);
  const options = [
    ...project === undefined ? [] : ["--project-name", project],
    ...isOfService ? ["--service", service ?? name] : [],
    ...["--of", marks.at(-1)!],
  ];
  const list = new Intl.ListFormat("en-GB").format(names.map((name) => `"${name}"`));
  const words = ["snapshot", "delete", names[0]!, "--purge", ...options];
  const command = commandLine(words.map(shellWord).join(" "));
  return names.length === 1
    ? `The purged data is still in the snapshot ${list}. "${command}" deletes it for good`
    : `The purged data is still in the snapshots ${list}. "${command}" deletes the first for good`;
}
