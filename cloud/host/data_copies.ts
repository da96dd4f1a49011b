/**
 * Copies into and out of a server's data path. Our servers have formats of their own and keep them elsewhere, so
 * such a copy would succeed and be neither a backup nor a restore. Other files there are the user's, as anywhere.
 */
import { readFileSync, realpathSync } from "node:fs";
import { posix } from "node:path";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import { OWN_FOLDER } from "./bind_places.ts";
import type { ServerSpec } from "./container_spec.ts";
import { noteCopy } from "./_seen_snapshot.ts";

/** A server's use of its container's snapshot file. */
export interface SnapshotUse {
  /** Whether the server does not write the file. */
  readonly isSnapshotStale?: boolean;
  /** Whether its next start loads a new file all the same. */
  readonly loadsSnapshot?: boolean;
  /** The folder in which a copy over the file is noted, for a server that would otherwise ignore that. */
  readonly snapshotMarks?: string | undefined;
}

/** Where a container's programs expect the data of its server. */
export interface DataPath extends Required<Omit<SnapshotUse, "snapshotMarks">> {
  readonly kind: string;
  /** A stored container may lack it. */
  readonly dataPath: string | undefined;
  readonly snapshotFile: string | undefined;
  readonly snapshotMarks: string | undefined;
}

interface Rule {
  /** Matches the paths below the data path that are the original server's own. */
  readonly files: RegExp;
  readonly advice: string;
}

/** Some servers keep their data in their working directory, to which people copy such files too. */
export const NOT_DATA =
  /\.(?:acl|conf|crt|csv|json|key|lua|md|pem|redis|rules|sh|sql|tmpl|txt|ya?ml)$|\/(?:Dockerfile|\.)[^/]*$/;

const RULES: Readonly<Record<string, Rule>> = {
  postgres: {
    files: /^(?:PG_VERSION|backup_label|base|global|pg_[a-z_]+)(?:\/|$)/,
    advice: "Use pg_dump, and psql or pg_restore",
  },
  redis: {
    files: /^(?:appendonlydir|[^/]+\.aof)(?:\/|$)/,
    advice: "Use redis-cli",
  },
  s3: { files: /\//, advice: "Use mc cp or mc mirror" },
};
const ANY_SERVER: Rule = {
  files: new RegExp(`^(?!.*(?:${NOT_DATA.source}))`),
  advice: "Export and import the data with one of its clients",
};

export function dataPathOf(
  { kind, dataPath, snapshotFile }: ServerSpec,
  { isSnapshotStale = false, loadsSnapshot = false, snapshotMarks }: SnapshotUse = {},
): DataPath {
  return { kind, dataPath, snapshotFile, isSnapshotStale, loadsSnapshot, snapshotMarks };
}

function isBelow(folder: string, path: string): boolean {
  return posix.relative(folder, path).split("/")[0] !== "..";
}

function refusal(data: DataPath, path: string): string {
  const { kind, dataPath, snapshotFile, isSnapshotStale } = data;
  const advice = snapshotFile === undefined || isSnapshotStale
    ? (RULES[kind] ?? ANY_SERVER).advice
    : `Copy ${snapshotFile} alone: out after SAVE, or in before a restart`;
  return `Cannot copy ${path}: groundwork's server does not keep its data in ${dataPath} as ` +
    `the original does. ${advice}`;
}

function isServerFile(
  { kind, dataPath, snapshotFile, isSnapshotStale }: DataPath,
  path: string,
): boolean {
  if (path === snapshotFile) return isSnapshotStale;
  if (path.split("/").includes(OWN_FOLDER)) return true;
  const isInside = path !== dataPath && isBelow(dataPath!, path);
  return isInside && isOriginalFile(kind, posix.relative(dataPath!, path));
}

/** Whether the original of a server would have its data at a path from its data folder. */
export function isOriginalFile(kind: string, path: string): boolean {
  return (RULES[kind] ?? ANY_SERVER).files.test(path);
}

/** Says why a file may not be copied to an absolute path of the container. */
export function refuseCopyIn(data: DataPath | undefined, path: string): string | undefined {
  if (data?.dataPath === undefined) return undefined;
  if (path === data.snapshotFile && data.loadsSnapshot) return undefined;
  return isServerFile(data, path) ? refusal(data, path) : undefined;
}

/** Makes a snapshot that was copied over the old one a new file, so that a start loads it even if the bytes are equal. */
export function renewSnapshot(file: string, { snapshotMarks }: DataPath): void {
  const bytes = readFileSync(file);
  replaceSharedContents(realpathSync(file), bytes);
  if (snapshotMarks !== undefined) noteCopy(snapshotMarks, bytes);
}

/** Says why an absolute path of the container may not be copied out. */
export function refuseCopyOut(
  data: DataPath | undefined,
  path: string,
  exists: boolean,
): string | undefined {
  if (data?.dataPath === undefined) return undefined;
  if (isBelow(path, data.dataPath) || isServerFile(data, path)) return refusal(data, path);
  if (exists || path !== data.snapshotFile) return undefined;
  return `Cannot copy ${path}: the server has not saved it yet. Send SAVE first`;
}
