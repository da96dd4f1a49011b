/**
 * `restore`: paths of the worktree or index brought back.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { die } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "./_options.ts";
import { pathArguments } from "./_pathspec_file.ts";
import { restorePaths } from "./_restore_options.ts";

const OPTIONS: OptionSpecs = [
  { names: ["s", "source"], kind: "value" },
  { names: ["S", "staged"] },
  { names: ["W", "worktree"] },
  { names: ["ignore-unmerged"] },
  { names: ["overlay"] },
  { names: ["q", "quiet"] },
  { names: ["progress"], unread: "harmless" },
  { names: ["m", "merge"] },
  { names: ["conflict"], kind: "value" },
  { names: ["2", "ours"] },
  { names: ["3", "theirs"] },
  { names: ["p", "patch"] },
  { names: ["recurse-submodules"], kind: "optional" },
  { names: ["pathspec-from-file"], kind: "value" },
  { names: ["pathspec-file-nul"] },
  { names: ["ignore-skip-worktree-bits"] },
];

/** `git restore` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git restore [options] [--] PATH...",
  );
  cli.needWorkTree();
  const paths = pathArguments(cli, o);
  if (paths.length === 0 && !o.flag("patch")) die("Name the paths to restore");
  const staged = o.flag("staged");
  const worktree = o.toggle("worktree") ?? !staged;
  if (!staged && !worktree) die("There is nothing to restore into; pass --staged or --worktree");
  if (!worktree && o.lastOf("ours", "theirs")) {
    die("Cannot combine --staged with --ours or --theirs");
  }
  if (!worktree && o.lastOf("merge", "conflict")) {
    die("Cannot combine --staged with --merge or --conflict");
  }
  const source = o.text("source") ?? (staged ? "HEAD" : undefined);
  if (source === "HEAD" && cli.repo.head() === undefined) die("HEAD points to no commit");
  return await restorePaths(cli, o, paths, {
    source,
    staged,
    worktree,
    overlay: o.flag("overlay"),
    ignoreUnmerged: o.flag("ignore-unmerged"),
    counts: false,
  });
}
