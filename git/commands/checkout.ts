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
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseTogether,
} from "../verbs/option_parser.ts";
import { pathArguments } from "./_pathspec_file.ts";
import { restorePaths } from "./_restore_options.ts";
import { switchRequest } from "./_switch_options.ts";

const CHECKOUT_OPTIONS: OptionSpecs = [
  { names: ["b"], kind: "value" },
  { names: ["B"], kind: "value" },
  { names: ["conflict"], kind: "value" },
  { names: ["d", "detach"] },
  { names: ["f", "force"] },
  { names: ["guess"] },
  { names: ["ignore-other-worktrees"] },
  { names: ["ignore-skip-worktree-bits"] },
  { names: ["l"] },
  { names: ["m", "merge"] },
  { names: ["orphan"], kind: "value" },
  { names: ["2", "ours"] },
  { names: ["overlay"] },
  { names: ["overwrite-ignore"] },
  { names: ["p", "patch"] },
  { names: ["pathspec-file-nul"] },
  { names: ["pathspec-from-file"], kind: "value" },
  { names: ["progress"], unread: "harmless" },
  { names: ["q", "quiet"] },
  { names: ["recurse-submodules"], kind: "optional" },
  { names: ["3", "theirs"] },
  { names: ["t", "track"], kind: "optional" },
];

/** `git checkout` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const usage = "git checkout [options] BRANCH\n       git checkout [options] [COMMIT] -- PATH...";
  const o = parseOptions(cli, args, CHECKOUT_OPTIONS, usage);
  cli.demandWorkTree();
  refuseTogether(o, "b", "B");
  if (o.dashes > 1) die(`Only one commit may come before '--', not ${o.dashes}`);
  const request = {
    ...switchRequest(cli, o, o.rest[0], o.text("b") ?? o.text("B")),
    reset: o.given("B"),
    createLog: o.flag("l"),
  };
  const { revision, create } = readFirstArgument(cli, o, request);
  request.create ??= create;
  const paths = pathArguments(cli, o, o.rest.slice(revision === undefined ? 0 : 1));

  // Each part of the command line speaks either of HEAD or of files, and all must agree.
  const branch = request.create ?? request.orphan;
  const forHead = branch === undefined
    ? request.detach && "--detach"
    : `the new branch '${branch}'`;
  const forFiles = paths.length === 0
    ? o.flag("patch") && "--patch"
    : `'${paths[0]}', which is taken as a path and not as a commit`;
  if (forFiles ? forHead : o.lastOf("ours", "theirs")) {
    die(
      forFiles
        ? `Cannot combine ${forHead} with ${forFiles}`
        : "--ours and --theirs work only with paths",
    );
  }

  if (!forFiles) {
    // Only `-b` leaves the files alone when there is no starting point.
    const stays = o.given("b") || cli.repo.refs.id("HEAD") === undefined;
    return switchBranch(cli, revision ?? (stays ? undefined : "HEAD"), request);
  }
  return await restorePaths(cli, o, paths, {
    source: revision === "-" ? "@{-1}" : revision,
    staged: revision !== undefined,
    worktree: true,
    overlay: !o.negated("overlay"),
    ignoreUnmerged: o.flag("force"),
    counts: !request.quiet && o.dashes < 0,
  });
}

/** One thing that the first argument may mean. Without a revision, it is a path. */
interface Reading {
  readonly revision?: ByteString;
  /** The branch to create at that revision. */
  readonly create?: ByteString;
}

const PATHSPEC_MAGIC = /^:($|[(!^]|\/$)/;

/** The plausible meanings of a first argument that no `--` precedes. */
function readingsOf(cli: Cli, o: Options, request: SwitchRequest): Reading[] {
  const word = o.rest[0]!;
  const isAlone = o.rest.length === 1;
  const isRevision = !PATHSPEC_MAGIC.test(word) &&
    mergeBaseOrRevision(cli, word === "-" ? "@{-1}" : word) !== undefined;
  const remote = isAlone && !isRevision && !o.flag("patch") && guessStart(cli, word, request);
  // A revision that stands alone wins over a file (git-checkout, "Argument disambiguation").
  const isPath = o.dashes < 0 && exists(cli.fileArgument(word)) && !(isAlone && isRevision);

  return [
    isPath ? [{}] : [],
    isRevision ? [{ revision: word }] : [],
    remote ? [{ revision: remote, create: word }] : [],
  ].flat();
}

function readFirstArgument(cli: Cli, o: Options, request: SwitchRequest): Reading {
  const [word] = o.rest;
  const [reading, rival] = word === undefined || o.dashes === 0 ? [] : readingsOf(cli, o, request);

  if (rival) {
    die(`'${word}' names both a file and a revision; put '--' before a file, or after a revision`);
  }
  if (!reading && o.dashes > 0) {
    refuse("not_found", `Cannot find a branch or commit named '${word}'`);
  }
  return reading ?? {};
}
