/**
 * The code of `Git` that is loaded on first use: the commands, transfers, merges and the like.
 *
 * Each `import()` names its file literally, so that bundlers and `deno compile` include it. A method
 * loads in its turn of the queue, so that calls keep their order.
 *
 * @module
 */
import { importOutsideContext } from "../../_internal/async_context.ts";
import type { ByteString } from "../_bytes.ts";
import type { ProcessOptions } from "../_process.ts";
import type { Capture, Outcome } from "../verbs/nested.ts";

/** Keeps the module, since every `import()` resolves its specifier again. */
function onFirstUse<Module>(load: () => Promise<Module>): () => Promise<Module> {
  let loaded: Module | undefined;
  return async () => loaded ??= await importOutsideContext(load);
}

export const loadBareMerge = onFirstUse(() => import("./bare_merge.ts"));
export const loadBisect = onFirstUse(() => import("../verbs/bisect.ts"));
export const loadCherryPick = onFirstUse(() => import("../verbs/cherry_pick.ts"));
export const loadClone = onFirstUse(() => import("../verbs/clone.ts"));
export const loadCommitEdit = onFirstUse(() => import("./commit_edit.ts"));
export const loadFetch = onFirstUse(() => import("../verbs/fetch.ts"));
export const loadLfs = onFirstUse(() => import("../verbs/lfs.ts"));
export const loadMerge = onFirstUse(() => import("../verbs/merge.ts"));
export const loadPull = onFirstUse(() => import("../verbs/pull.ts"));
export const loadPush = onFirstUse(() => import("./push.ts"));
export const loadRebase = onFirstUse(() => import("../verbs/rebase.ts"));
export const loadResume = onFirstUse(() => import("./resume.ts"));
export const loadStash = onFirstUse(() => import("../verbs/stash.ts"));
export const loadUndoMerge = onFirstUse(() => import("./undo_merge.ts"));

const loadCommands = onFirstUse(() => import("../commands/main.ts"));

/** Runs a command line inside this process, and collects the streams that `capture` names. */
export async function runCommand(
  args: ByteString[],
  options: ProcessOptions,
  capture?: Capture,
): Promise<Outcome> {
  const commands = await loadCommands();
  return await commands.runCommand(args, options, capture);
}
