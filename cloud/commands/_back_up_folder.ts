/** Which entries of a stack's folder a backup holds, and how to read them without changing any. */
import { join } from "@std/path";
import { existsSync, readdirSync } from "node:fs";
import { programName } from "../../_internal/cli/command_name.ts";
import { holdAsReader } from "../../_internal/disk/lock_file.ts";
import { CATALOG } from "../services/catalog.ts";
import { BackupError, createBackup } from "../stack/backup.ts";
import { copyFolder, removeLines } from "../stack/copy.ts";
import { idOf } from "../stack/defined_service.ts";
import type { ServiceDefinition } from "../stack/definition.ts";
import { shellWord } from "../stack/program.ts";
import type { Service } from "../stack/service.ts";

/** What the stack makes anew, or keeps only for a moment. */
const TRANSIENT =
  /^(?:stack\.(?:lock|json|log)|(?:ports|console)\.json|\.gitignore$|\.forks$|\.bin\.log$|\.backup-|lost\+found$)|\.first-start$/;
const LOCK_NAME = /^LOCK$|\.lock$/;
/** A store's lock is in its folder, or in that of one of its nodes. */
const LOCK_DEPTH = 2;

/** Returns the services that have a folder which backups hold. */
export function keptIn(dataDir: string): ServiceDefinition[] {
  return CATALOG.filter((one) => one.backup && existsSync(join(dataDir, idOf(one))));
}

/** Returns the names of the entries that no backup holds. */
export function leftOutOf(dataDir: string): string[] {
  const kept = keptIn(dataDir).map(idOf);
  return readdirSync(dataDir).filter((name) => !kept.includes(name) && !TRANSIENT.test(name))
    .sort();
}

/** Says that an entry is not in a backup, and how to save it. */
export function describeLeftOut(dataDir: string, name: string): string {
  const path = join(dataDir, name);
  const site = { folder: path, program: programName(), quote: shellWord };
  const advice = CATALOG.find((one) => idOf(one) === name)?.backupAdvice?.(site) ??
    "copy it by hand";
  return `Not in the backup: ${path}; ${advice}`;
}

/**
 * Keeps other programs from opening the store of a service that does not run, while it is copied.
 *
 * @throws {BackupError} If one has it open.
 */
export function holdStore(dataDir: string, definition: ServiceDefinition): Disposable {
  using held = new DisposableStack();
  const visit = (folder: string, depth: number): void => {
    for (const entry of readdirSync(folder, { withFileTypes: true })) {
      const path = join(folder, entry.name);
      if (entry.isDirectory() && depth < LOCK_DEPTH) visit(path, depth + 1);
      if (!entry.isFile() || !LOCK_NAME.test(entry.name)) continue;
      const lock = holdAsReader(path);
      if (lock === undefined) throw new BackupError(`Another program has ${folder} open; stop it`);
      held.defer(() => lock.release());
    }
  };
  if (!definition.backup?.isPlain) visit(join(dataDir, idOf(definition)), 0);
  return held.move();
}

/** Backs up some services that run, and the others of their folder, which are copied as they lie. */
export function backUpFolder(
  services: readonly Service[],
  dataDir: string,
  leftOut = leftOutOf(dataDir),
): ReturnType<typeof createBackup> {
  const resting = keptIn(dataDir)
    .map((definition) => ({
      name: idOf(definition),
      displayName: definition.name,
      backup: (to: string) => copyResting(dataDir, definition, to),
    }))
    .filter(({ name }) => !services.some((service) => service.name === name));
  return createBackup([...services, ...resting], dataDir, leftOut);
}

async function copyResting(
  dataDir: string,
  definition: ServiceDefinition,
  to: string,
): Promise<void> {
  using _store = holdStore(dataDir, definition);
  await copyFolder(join(dataDir, idOf(definition)), to);
  for (const [file, lines] of Object.entries(definition.backup?.secrets ?? {})) {
    removeLines(join(to, file), lines);
  }
}
