/** Explains why a server starts empty though its mounted folder is not. */
import { type Dirent, readdirSync } from "node:fs";
import { join, posix } from "node:path";
import { throwIfDenial } from "../../_internal/permissions.ts";
import {
  findServerFolder,
  hasDataOutOfReach,
  hasServerFiles,
  isUnreadable,
  OWN_FOLDER,
} from "./bind_places.ts";
import type { ContainerSpec, ServerSpec } from "./container_spec.ts";
import { isOriginalFile, NOT_DATA } from "./data_copies.ts";
import { adviseTakingBack } from "./disk_advice.ts";

/** The mounted folder may be a whole project. */
const MAX_FOLDERS = 200;
/** Dragonfly's snapshots, which nothing here loads. */
const DRAGONFLY_FILE = /^[^/]+\.(?:dfs|rdb)$/;

/** How to get data from the original server into ours. */
const TRANSFERS: Readonly<Record<string, string>> = {
  postgres: "dump it with pg_dump under Docker, and restore that here",
  redis: "SAVE it under Docker, and mount a folder that has only dump.rdb",
  s3: "serve it under Docker, and copy it here with mc mirror",
};
const ANY_TRANSFER = "export it under Docker with a client, and import that here";

function entriesOf(folder: string): Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true }).filter(({ name }) => name !== OWN_FOLDER);
  } catch (error) {
    throwIfDenial(error);
    // It is missing, a file, or unreadable.
    return [];
  }
}

/** Returns the first path below a folder that passes a test. */
function findBelow(
  top: string,
  test: (path: string, isFolder: boolean) => boolean,
): string | undefined {
  const folders = [""];
  for (const folder of folders) {
    for (const entry of entriesOf(join(top, folder))) {
      const path = posix.join(folder, entry.name);
      if (test(path, entry.isDirectory())) return path;
      const isSearched = entry.isDirectory() && !entry.name.startsWith(".");
      if (isSearched && folders.length < MAX_FOLDERS) folders.push(path);
    }
  }
  return undefined;
}

/** Returns the path of the original server's data in the mounted folder. */
function findOriginalData({ kind, storage, snapshotFile }: ServerSpec): string | undefined {
  const { path: top, subpath } = storage;
  const known = findServerFolder(top!, subpath);
  if (known !== undefined) return known;

  // A cluster of another version, or with another PGDATA, is beside the data path.
  if (kind === "postgres") {
    return findBelow(top!, (path, isFolder) => {
      return isFolder && (hasServerFiles(join(top!, path)) || isUnreadable(join(top!, path)));
    });
  }

  const folder = join(top!, subpath);
  const file = findBelow(folder, (path, isFolder) => {
    if (isFolder) return isUnreadable(join(folder, path));
    if (kind === "redis" && snapshotFile === undefined && DRAGONFLY_FILE.test(path)) return true;
    // An object may have any name.
    return isOriginalFile(kind, path) && (kind === "s3" || !NOT_DATA.test(`/${path}`));
  });
  return file === undefined ? undefined : subpath;
}

/** Returns the sentences for a server that has no data yet, if its mounted folder has data that it cannot use. */
export function describeUnusedData(
  { name, service = name, server }: ContainerSpec,
): string | undefined {
  const { kind, storage } = server!;
  if (storage.type !== "bind") return undefined;
  const start = `${service} starts empty, since`;
  const transfer = TRANSFERS[kind] ?? ANY_TRANSFER;
  const takeBack = `${adviseTakingBack(storage.path!)} and restart ${service}`;

  if (isUnreadable(storage.path!)) {
    return `${start} you may not read ${storage.name}. If groundwork has written its data, ` +
      `${takeBack}. If Docker has, ${transfer}`;
  }
  if (hasDataOutOfReach(storage)) {
    const data = `its data in ${posix.join(storage.name, OWN_FOLDER)}`;
    return storage.isReadOnly
      ? `${start} ${data} is mounted read-only. To use it, mount the folder without "ro"`
      : `${start} you may not write to ${data}. To use it, ${takeBack}`;
  }

  const original = findOriginalData(server!);
  if (original === undefined) return undefined;
  return `${start} it cannot read the data that another server has left in ` +
    `${posix.join(storage.name, original)}. To bring that along, ${transfer}`;
}
