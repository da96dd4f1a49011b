/** Files that a data folder has lost. The engine does not start without them, unless it is told to repair. */
import { commandLine } from "../../_internal/cli/command_name.ts";
import { KindError } from "../../_internal/coded_error.ts";
import { RealFileSystem } from "../../_internal/disk/file_system.ts";
import { copyToLost, lostPath } from "../../_internal/disk/lost_folder.ts";
import { ContainerError } from "./container_error.ts";
import { exists } from "./linux/sys.ts";

/** While the data folder has this file, a start gives up what is lost. */
export const REPAIR_FILE = "repair";
/** Begins each line of `engine.log` that says what a repair has done. */
export const REPAIRED = "Repaired: ";

/**
 * Throws, or returns if the caller is to apply the remedy: a phrase such as "forget the networks".
 * `doomed` is a file or folder that the remedy takes data from. The folder `lost` then has a copy.
 */
export type OnLoss = (problem: string, remedy: string, doomed?: string) => void;

/** The files of a folder get second names, which take no room. They must be files that never change. */
function keepCopy(folder: string, path: string): void {
  const disk = new RealFileSystem();
  if (!Deno.statSync(path).isDirectory) return void copyToLost(disk, folder, path);
  const target = lostPath(disk, folder, path);
  disk.makeDirectory(target);
  for (const name of disk.list(path)) disk.link(`${path}/${name}`, `${target}/${name}`);
}

export function lossHandler(folder: string): OnLoss {
  const isRepair = exists(`${folder}/${REPAIR_FILE}`);
  const kept = new Set<string>();
  return (problem, remedy, doomed) => {
    if (isRepair && doomed !== undefined && !kept.has(doomed)) {
      kept.add(doomed);
      keepCopy(folder, doomed);
    }
    if (isRepair) return console.error(`${REPAIRED}${problem}, so it was necessary to ${remedy}`);
    throw new ContainerError(
      "failed",
      `${problem}. Put it back, or run "${
        commandLine("containers repair")
      }" on this folder, which will ${remedy}`,
      { cause: new KindError("corrupt", problem) },
    );
  };
}

/** Reads a JSON file that must be there. Returns nothing if it is lost and the remedy is due. */
export function readNeeded<Value>(path: string, onLoss: OnLoss, remedy: string): Value | undefined {
  if (!exists(path)) return void onLoss(`${path} is missing`, remedy);
  const text = Deno.readTextFileSync(path);
  try {
    return JSON.parse(text);
  } catch {
    return void onLoss(`${path} is damaged`, remedy, path);
  }
}
