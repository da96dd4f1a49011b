/**
 * `checkout`: another branch, or paths brought back.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { mergeBaseOrRevision } from "../verbs/head_tree.ts";
import { die, refuse } from "../verbs/context.ts";
import { guessStart, switchBranch, type SwitchRequest } from "../verbs/switch.ts";
import type { Cli } from "./cli.ts";
import { type Options, type OptionSpecs, parseOptions, refuseTogether } from "./_options.ts";
import { pathArguments } from "./_pathspec_file.ts";
import { restorePaths } from "./_restore_options.ts";
import { switchRequest } from "./_switch_options.ts";

const CHECKOUT_OPTIONS: OptionSpecs = [
  { names: ["b"], kind: "value" },
  { names: ["B"], kind: "value" },
  { names: ["l"] },
  { names: ["guess"] },
  { names: ["overlay"] },
  { names: ["q", "quiet"] },
  { names: ["recurse-submodules"], kind: "optional" },
  { names: ["progress"], unread: "harmless" },
  { names: ["m", "merge"] },
  { names: ["conflict"], kind: "value" },
  { names: ["d", "detach"] },
  { names: ["t", "track"], kind: "optional" },
  { names: ["f", "force"] },
  { names: ["orphan"], kind: "value" },
  { names: ["overwrite-ignore"] },
  { names: ["ignore-other-worktrees"] },
  { names: ["2", "ours"] },
  { names: ["3", "theirs"] },
  { names: ["p", "patch"] },
  { names: ["ignore-skip-worktree-bits"] },
  { names: ["pathspec-from-file"], kind: "value" },
  { names: ["pathspec-file-nul"] },
];

/** `git checkout` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git checkout [options] BRANCH\n       git checkout [options] [COMMIT] -- PATH...";
  const o = parseOptions(cli, args, CHECKOUT_OPTIONS, usage);
  cli.needWorkTree();
  refuseTogether(o, "b", "B");
  if (o.dashes > 1) die(`Only one commit may come before '--', not ${o.dashes}`);
  const request = {
    ...switchRequest(cli, o, o.rest[0], o.text("b") ?? o.text("B")),
    reset: o.given("B"),
    createLog: o.flag("l"),
  };
  const revision = revisionArgument(cli, o, request);
  const paths = pathArguments(cli, o, o.rest.slice(revision === undefined ? 0 : 1));
  if (paths.length === 0 && !o.flag("patch")) {
    if (o.lastOf("ours", "theirs")) die("--ours and --theirs work only with paths");
    // Only `-b` leaves the files alone when there is no starting point.
    const stays = o.given("b") || cli.repo.head() === undefined;
    return switchBranch(cli, revision ?? (stays ? undefined : "HEAD"), request);
  }
  const branch = request.create ?? request.orphan;
  if (branch !== undefined) {
    die(
      revision === undefined && paths.length === 1
        ? `Cannot start the branch '${branch}' at '${paths[0]}': there is no such commit`
        : `Cannot combine paths with the new branch '${branch}'; switch first`,
    );
  }
  if (request.detach) die(`Cannot detach at '${paths[0]}': it is a path, not a commit`);
  return await restorePaths(cli, o, paths, {
    source: revision === "-" ? "@{-1}" : revision,
    staged: revision !== undefined,
    worktree: true,
    overlay: !o.negated("overlay"),
    ignoreUnmerged: o.flag("force"),
    counts: !request.quiet && o.dashes < 0,
  });
}

/** The first argument if it is a revision. A remote's branch of that name becomes one to create. */
function revisionArgument(cli: Cli, o: Options, request: SwitchRequest): ByteString | undefined {
  const [first] = o.rest;
  if (first === undefined || o.dashes === 0) return undefined;
  const isFile = o.dashes < 0 && exists(cli.fileArgument(first));
  if (
    !/^:($|[(!^]|\/$)/.test(first) &&
    mergeBaseOrRevision(cli, first === "-" ? "@{-1}" : first) !== undefined
  ) {
    if (isFile && o.rest.length > 1) {
      die(`'${first}' names a commit and a file; put '--' after a commit, or before a file`);
    }
    return first;
  }
  const guess = o.rest.length === 1 && !o.flag("patch")
    ? guessStart(cli, first, request)
    : undefined;
  if (guess === undefined) {
    return o.dashes < 0
      ? undefined
      : refuse("not_found", `Cannot find a branch or commit named '${first}'`);
  }
  if (isFile) {
    die(
      `'${first}' names a file and a remote's branch; put '--' after a branch, or before a ` +
        "file",
    );
  }
  request.create = first;
  return guess;
}
