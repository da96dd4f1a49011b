// @ts-nocheck: tests need no type annotations
/** For the life contract of a store that keeps its data in a `Database` with fixed settings. */
import { replaceMethods } from "../../_internal/testing/life/observe_files.ts";
import { Database } from "../database.ts";

/** The background work of a `Database`. */
export const DATABASE_WORK = { flush: /^remove .*\.log$/, compaction: /^remove .*\.ldb$/ };

/** Calls `open`, during which every `Database` gets small thresholds. */
export async function withSmallDatabase(open) {
  const small = { memtableBytes: 4_096, retainLogBytes: 0, compaction: "thread" };
  using _replaced = replaceMethods(Database, (real) => ({
    open: (path, options) => real.open(path, { ...options, ...small }),
  }));
  return await open();
}
