/** What shows that files of a database were deleted or cut short. */
import type { InventoryPlace, Loss } from "../../_internal/disk/inventory.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import type { FileSystem } from "../../_internal/disk/file_system.ts";
import { CorruptionError } from "../errors.ts";

/** The name of a log within its folder. */
export function logName(number: number): string {
  return `${String(number).padStart(6, "0")}.log`;
}

/** The name of a manifest within its folder. */
export function manifestName(number: number): string {
  return `MANIFEST-${String(number).padStart(6, "0")}`;
}

/**
 * The inventory of a database covers its manifest and the logs that are in no table yet. Which those
 * are is for the manifest to say, since LevelDB may have had the folder in between.
 */
export function inventoryPlace(
  fileSystem: FileSystem,
  folder: string,
  state: { readonly name: string; readonly logNumber: number } | undefined,
): InventoryPlace {
  const isNeeded = (name: string): boolean =>
    state !== undefined && (name === state.name || parseInt(name, 10) >= state.logNumber);
  return { folder, fileSystem, isNeeded };
}

/** The error for a file that holds less than was acknowledged. */
export function errorOfLoss({ path, foundBytes, reason }: Loss): CorruptionError {
  return new CorruptionError(path, foundBytes ?? 0, reason);
}

/** Adds the way to repair to an error of opening the database in `folder`. */
export function withAdvice(error: unknown, folder: string, hasTtl = false): unknown {
  if (error instanceof CorruptionError) {
    // Without its manifest, nothing else tells a repair that the values have lifetimes.
    const flag = hasTtl ? " --lifetimes" : "";
    error.message += `. Restore the folder from a backup, or keep what can be read with ` +
      `"${commandLine("kv repair")} --data ${folder}${flag}"`;
  }
  return error;
}
