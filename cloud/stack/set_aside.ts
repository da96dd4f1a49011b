/**
 * Data that was in the way, and that its user has not agreed to delete. It is in `_shared/aside` of its store, in
 * the format of `kept_data.ts`, and never expires.
 */
import { join } from "node:path";
import { type KeptData, listKept, type Shelf } from "./kept_data.ts";

export { plainWord } from "./kept_data.ts";

/** The folder of a store that belongs to no project. No project's name begins with `_`. */
export const SHARED_FOLDER = "_shared";

export function asideOf(root: string): Shelf {
  return { root, folder: join(root, SHARED_FOLDER, "aside"), noteFile: "aside.json" };
}

export function listSetAside(root: string): KeptData[] {
  return listKept(asideOf(root));
}
