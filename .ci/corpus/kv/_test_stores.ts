/** New stores for the cases, each in a folder of its own. */
import { ClassicLevel } from "npm:classic-level@3.0.0";
import { Database, type Namespace } from "../../../kv/mod.ts";

/** The entries with which each store begins. */
const ENTRIES = [["a", "1"], ["b", "2"], ["ba", "3"], ["c", "4"]] as const;

/** Runs a program in a new folder, which is then removed. */
export function inFolder(program: (folder: string) => unknown): () => Promise<unknown> {
  return async () => {
    const folder = await Deno.makeTempDir();
    try {
      return await program(folder);
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  };
}

/** Runs a program on a classic-level database with the four entries. */
export function withLevel(program: (level: ClassicLevel) => unknown): () => Promise<unknown> {
  return inFolder(async (folder) => {
    const level = new ClassicLevel(folder);
    try {
      for (const [key, value] of ENTRIES) await level.put(key, value);
      return await program(level);
    } finally {
      await level.close();
    }
  });
}

/** Runs a program on a namespace of text with the four entries. */
export function withStore(
  program: (store: Namespace<string, string>, db: Database) => unknown,
): () => Promise<unknown> {
  return inFolder(async (folder) => {
    await using db = await Database.open(folder);
    const store = db.namespace("store", { keyEncoding: "utf8", valueEncoding: "utf8" });
    for (const [key, value] of ENTRIES) await store.put(key, value);
    return await program(store, db);
  });
}

/** Whether a call throws or rejects. */
export async function fails(call: () => unknown): Promise<boolean> {
  try {
    await call();
    return false;
  } catch {
    return true;
  }
}
