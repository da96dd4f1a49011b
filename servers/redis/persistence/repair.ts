/** Makes a folder that has lost data loadable again, with what is left. */
import { commandLine } from "../../../_internal/cli/command_name.ts";
import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { Inventory } from "../../../_internal/disk/inventory.ts";
import { copyToLost } from "../../../_internal/disk/lost_folder.ts";
import { Config } from "../_config.ts";
import { type AofFile, AofManifest } from "./aof_manifest.ts";
import { hasPreamble, wholeBytes } from "./aof_reader.ts";
import { DataFolder } from "./data_folder.ts";
import { DamageError, exists, SYSTEM_FILES } from "./files.ts";

const PLACE_PARAMETERS = ["dir", "dbfilename", "appendonly", "appenddirname", "appendfilename"];

interface Repair {
  readonly dir: string;
  /** Whether the server has the command of a request. */
  isKnown(args: string[]): boolean;
  /** Gets a line for each change. */
  readonly changes: string[];
}

/** The sentence that ends a refusal to load. */
export function repairAdvice(config: Config): string {
  const defaults = new Config();
  const word = (text: string) => /^[\w./-]+$/.test(text) ? text : JSON.stringify(text);
  const flags = PLACE_PARAMETERS.filter((name) => config.text(name) !== defaults.text(name))
    .map((name) => `--${name} ${word(config.path(name))}`);
  const command = [commandLine("redis repair"), ...flags].join(" ");
  return `Restore a backup, or keep what is left with RedisServer.repair() or: ${command}`;
}

/** Cuts a file to its readable part, and keeps the original; false when nothing of it is left. */
function salvage({ dir, isKnown, changes }: Repair, path: string, isSnapshot: boolean): boolean {
  const bytes = Deno.readFileSync(path);
  const keptBytes = isSnapshot && !hasPreamble(bytes) ? 0 : wholeBytes(bytes, isKnown);
  if (keptBytes === bytes.length && (keptBytes > 0 || !isSnapshot)) return true;
  const original = copyToLost(new RealFileSystem(), dir, path);
  if (keptBytes === 0) Deno.removeSync(path);
  else Deno.truncateSync(path, keptBytes);
  changes.push(`${path}: kept ${keptBytes} of ${bytes.length} bytes; the original is ${original}`);
  return keptBytes > 0;
}

function repairSet(repair: Repair, manifest: AofManifest): void {
  const { changes } = repair;
  try {
    if (manifest.exists) manifest.read();
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
  }
  // A name that is wrong, and not only missing, would hide the real file from `unlisted()`.
  const isMisnamed = (file: AofFile) =>
    !exists(manifest.pathOf(file)) &&
    manifest.present().some(({ name, type, sequence }) =>
      type === file.type && sequence === file.sequence && name !== file.name
    );
  if (manifest.files.some(isMisnamed)) manifest.files = [];

  const unlisted = manifest.unlisted();
  for (const file of unlisted) changes.push(`${manifest.pathOf(file)}: added to the manifest`);
  const kept = [...manifest.files, ...unlisted].filter((file) => {
    const path = manifest.pathOf(file);
    if (exists(path)) return salvage(repair, path, path.endsWith(".rdb"));
    changes.push(`${path}: missing, so removed from the manifest`);
    return false;
  });
  if (kept.length === 0) SYSTEM_FILES.remove(manifest.path);
  else manifest.replace(kept);
}

/** Repairs the files that a server of this configuration would load; returns a line for each change. */
export function repairFiles(config: Config, isKnown: Repair["isKnown"]): string[] {
  const dir = config.path("dir");
  const snapshot = `${dir}/${config.path("dbfilename")}`;
  const setFolder = `${dir}/${config.path("appenddirname")}`;
  const name = config.path("appendfilename");
  if (!exists(dir)) throw new Error(`Cannot repair ${dir}: there is no such folder`);
  const changes: string[] = [];
  const repair = { dir, isKnown, changes };
  const folder = new DataFolder(SYSTEM_FILES);
  try {
    folder.lockSnapshot(snapshot);
    if (config.yes("appendonly")) {
      // With a folder for the set, a server would start empty and then overwrite the snapshot.
      const hasLog = exists(setFolder) || exists(`${dir}/${name}`);
      if (!hasLog && Inventory.losses({ folder: dir }).length === 0) return changes;

      folder.lockSet(`${setFolder}/${name}`);
      repairSet(repair, new AofManifest(SYSTEM_FILES, setFolder, name));
      // It may have what the append-only files have lost, and the next save replaces it.
      const hasLoss = changes.length > 0 || Inventory.losses({ folder: dir }).length > 0;
      if (hasLoss && exists(snapshot)) {
        changes.push(`${snapshot}: copied to ${copyToLost(new RealFileSystem(), dir, snapshot)}`);
      }
    } else if (exists(snapshot)) salvage(repair, snapshot, true);
    Inventory.discard(dir);
  } finally {
    folder.close();
  }
  return changes;
}
