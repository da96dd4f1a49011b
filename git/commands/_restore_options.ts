/**
 * The options that `checkout` and `restore` share.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { conflictStyle } from "../verbs/merging/merge_settings.ts";
import { die } from "../verbs/context.ts";
import { restore, type RestoreRequest } from "../verbs/restore.ts";
import type { Cli } from "./cli.ts";
import type { Options } from "../verbs/option_parser.ts";
import { applyChosenHunks } from "./_patch_mode.ts";

/** The style that `--conflict` asks for. */
export function conflictOption(cli: Cli, o: Options): ReturnType<typeof conflictStyle> {
  const style = o.text("conflict") ?? conflictStyle(cli);
  return style === "merge" || style === "diff3" || style === "zdiff3"
    ? style
    : die(`The conflict style must be merge, diff3 or zdiff3, not '${style}'`);
}

/** Restores paths, by the options that `checkout` and `restore` share; returns the exit code. */
export async function restorePaths(
  cli: Cli,
  o: Options,
  paths: ByteString[],
  request: RestoreRequest,
): Promise<number> {
  const { source, staged, worktree } = request;
  if (o.flag("patch")) {
    return applyChosenHunks(cli, !worktree ? "index" : staged ? "both" : "worktree", source, paths);
  }
  return await restore(cli, paths, {
    ...request,
    side: o.lastOf("ours", "theirs"),
    merge: o.lastOf("merge", "conflict") && conflictOption(cli, o),
    ignoreSkipWorktreeBits: o.flag("ignore-skip-worktree-bits"),
    quiet: o.flag("quiet"),
    recurseSubmodules: o.optional("recurse-submodules"),
  });
}
