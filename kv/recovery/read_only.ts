/**
 * Opening a database only to read it: no lock is taken and no file is changed, so it works on a read-only or full disk and
 * beside a program that writes. Files that such a program removes stay readable as long as they are open here; when it was
 * quicker, everything is read anew.
 */
import { Engine, type EngineOptions } from "../engine/engine.ts";
import { errorOfLoss, inventoryPlace } from "./losses.ts";
import { type ManifestState, readManifest } from "./manifest.ts";
import { refuseMissing, refuseOrphans, replayLogs } from "./recovery.ts";
import { Version } from "./version.ts";
import { CorruptionError, DatabaseNotFoundError } from "../errors.ts";
import type { FileSystem, StorageFile } from "../../_internal/disk/file_system.ts";
import { Inventory } from "../../_internal/disk/inventory.ts";

const TRIES = 20;

/** Opens the state of some moment between the call and its return. */
export function openToRead(
  path: string,
  fs: FileSystem,
  options: EngineOptions,
  check: (state: ManifestState) => string,
): Engine {
  for (let attempt = 1;; attempt++) {
    if (!fs.list(path).includes("CURRENT")) {
      refuseOrphans(fs, path);
      throw new DatabaseNotFoundError(path);
    }
    let state: ManifestState | undefined;
    let engine: Engine | undefined;
    try {
      state = readManifest(fs, path);
      const [loss] = Inventory.losses(inventoryPlace(fs, path, state));
      if (loss !== undefined) throw errorOfLoss(loss);
      engine = new Engine(path, fs, { release() {} }, options, check(state));
      engine.readOnly = true;
      engine.compactor.stopped = true;
      engine.version = new Version(state.tables);
      engine.version.check(`${path}/${state.name}`);
      holdTables(engine);
      refuseMissing(engine.files, state);
      replayLogs(engine, state);
      if (isUnchanged(fs, path, state)) return engine;
    } catch (error) {
      // A file that was missing or half written may be the running program's doing.
      const isPassing = error instanceof CorruptionError ||
        (error as { code?: string }).code === "ENOENT";
      const isLasting = attempt > 2 && state !== undefined && isUnchanged(fs, path, state);
      if (!isPassing || isLasting || attempt === TRIES) {
        engine?.closeFiles();
        throw error;
      }
    }
    engine?.closeFiles();
    if (attempt === TRIES) {
      throw new Error(
        `Cannot read database ${path}: it changed ${TRIES} times meanwhile; try again`,
      );
    }
  }
}

/** Whether no table or log was added or dropped since the manifest was read. */
function isUnchanged(fs: FileSystem, path: string, before: ManifestState): boolean {
  try {
    const now = readManifest(fs, path);
    return now.name === before.name && now.sizeBytes === before.sizeBytes;
  } catch {
    return false;
  }
}

/** Keeps the tables open, as far as the system allows that many files. */
function holdTables(engine: Engine): void {
  for (const { number } of engine.version.all()) {
    let file: StorageFile;
    try {
      ({ file } = engine.files.openTable(number));
    } catch (error) {
      if ((error as { code?: string }).code === "EMFILE") return;
      throw error;
    }
    engine.files.held.set(number, file);
  }
}
