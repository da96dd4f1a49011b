/**
 * `reset`: HEAD, index and worktree set to a commit.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists } from "../_files.ts";
import { refuseFileName } from "../verbs/revisions.ts";
import { reset } from "../verbs/reset.ts";
import type { Cli } from "./cli.ts";
import {
  type Options,
  type OptionSpecs,
  parseOptions,
  refuseTogether,
} from "../verbs/option_parser.ts";
import { applyChosenHunks } from "./_patch_mode.ts";
import { pathArguments } from "./_pathspec_file.ts";

const OPTIONS: OptionSpecs = [
  { names: ["hard"] },
  { names: ["N", "intent-to-add"] },
  { names: ["keep"] },
  { names: ["merge"] },
  { names: ["mixed"] },
  { names: ["p", "patch"] },
  { names: ["pathspec-file-nul"] },
  { names: ["pathspec-from-file"], kind: "value" },
  { names: ["q", "quiet"] },
  { names: ["recurse-submodules"], kind: "optional" },
  { names: ["refresh"] },
  { names: ["soft"] },
];

/** `git reset` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git reset [options] [COMMIT]\n       git reset [options] [TREE] [--] PATH...",
  );
  const mode = o.lastOf("soft", "hard", "merge", "keep", "mixed") ?? "mixed";

  if (mode !== "mixed") refuseTogether(o, "patch", "intent-to-add", mode);
  const named = startsWithRevision(cli, o);
  const name = named ? o.rest[0]! : "HEAD";
  const paths = pathArguments(cli, o, o.rest.slice(named ? 1 : 0));
  if (o.flag("patch")) {
    cli.demandWorkTree();
    return applyChosenHunks(cli, "index", name, paths);
  }
  return reset(cli, mode, name, paths, {
    quiet: o.flag("quiet"),
    intentToAdd: o.flag("intent-to-add"),
    refresh: !o.negated("refresh"),
    recurseSubmodules: o.optional("recurse-submodules"),
  });
}

function startsWithRevision(cli: Cli, { rest: [first], dashes }: Options): boolean {
  if (first === undefined || dashes >= 0) return dashes > 0;
  const isPath = exists(cli.fileArgument(first)) || /^:|[*?[]/.test(first);
  const isRevision = (isPath ? cli.tryRevision(first) : cli.revision(first)) !== undefined;
  if (isRevision) refuseFileName(cli, first);
  return isRevision;
}
