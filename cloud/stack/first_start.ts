/** Scripts that fill a service's folder at its first start. */
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { syncFolder } from "../../_internal/platform.ts";
import { decodeText } from "../../_internal/decode_text.ts";

export interface Script {
  readonly path: string;
  readonly text: string;
}

export interface FirstStart {
  /** The service's folder. */
  readonly folder: string;
  /** Files, and folders of files that end in `extension`. */
  readonly init: readonly string[] | undefined;
  readonly extension: string;
  /** Opens the service's data in a new folder, runs the scripts on it, and closes it. */
  fill(folder: string, scripts: readonly Script[]): Promise<void>;
  log(line: string): void;
}

/**
 * Runs the scripts unless the service has data. They work in a folder beside the service's, which is
 * renamed when all have succeeded, so neither a failure nor a crash leaves a part of their work.
 */
export async function runFirstStart(start: FirstStart): Promise<void> {
  const { folder, init = [], extension, log } = start;
  if (init.length === 0) return;
  await fillOnce(folder, log, (staging) => start.fill(staging, readScripts(init, extension)));
}

/** Reads files, and folders of files that end in `extension`, in the order in which they run. */
export function readScripts(paths: readonly string[], extension: string): Script[] {
  return paths.flatMap((path) => filesOf(path, extension))
    .map((path) => ({ path, text: decodeText(readFileSync(path), path) }));
}

/** The same as {@linkcode runFirstStart}, for a `fill` that finds its scripts itself. */
export async function fillOnce(
  folder: string,
  log: (line: string) => void,
  fill: (staging: string) => Promise<void>,
): Promise<void> {
  if (existsSync(folder) && readdirSync(folder).length > 0) {
    return log(`Skipping the first-start scripts: ${folder} already has data`);
  }
  const staging = `${folder}.first-start`;
  const discard = () => rmSync(staging, { recursive: true, force: true });
  discard();
  try {
    makePrivateFolder(staging);
    await fill(staging);
    if (existsSync(folder)) Deno.removeSync(folder);
    renameSync(staging, folder);
    // Without this, a power cut could undo the rename, and take acknowledged writes along.
    syncFolder(dirname(folder));
  } finally {
    discard();
  }
}

/** Returns the error for a script that has failed. */
export function scriptError(place: string, cause: unknown): Error {
  return new Error(
    `${place}: ${messageOf(cause)}\nNothing was kept; the next start runs all scripts again.`,
    {
      cause,
    },
  );
}

/** A folder's files are ordered by name, with numbers by value. Down migrations are left out. */
function filesOf(path: string, extension: string): string[] {
  if (!existsSync(path)) throw new Error(`the first-start script ${path} does not exist`);
  if (!statSync(path).isDirectory()) return [path];
  const names = readdirSync(path).filter((name) => !/^\.|\.(?:md|txt)$|\.down\.sql$/i.test(name));
  const other = names.find((name) => !name.toLowerCase().endsWith(extension));
  if (other !== undefined) {
    throw new Error(`${join(path, other)} is not a ${extension} file, so it cannot be run`);
  }
  if (names.length === 0) throw new Error(`${path} has no ${extension} file`);
  const padded = (name: string) => name.replace(/\d+/g, (digits) => digits.padStart(32, "0"));
  return names.sort((a, b) => padded(a) < padded(b) ? -1 : 1).map((name) => join(path, name));
}
