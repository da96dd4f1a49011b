/**
 * `switch`: another branch.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists, readTextIfAny } from "../_files.ts";
import { interpretBranchName } from "../revision.ts";
import { die, refuse } from "../verbs/context.ts";
import { guessStart, switchBranch } from "../verbs/switch.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "./_options.ts";
import { switchRequest } from "./_switch_options.ts";

const OPTIONS: OptionSpecs = [
  { names: ["c", "create"], kind: "value" },
  { names: ["C", "force-create"], kind: "value" },
  { names: ["guess"] },
  { names: ["f", "discard-changes", "force"] },
  { names: ["q", "quiet"] },
  { names: ["d", "detach"] },
  { names: ["t", "track"], kind: "optional" },
  { names: ["m", "merge"] },
  { names: ["conflict"], kind: "value" },
  { names: ["orphan"], kind: "value" },
  { names: ["progress"], unread: "harmless" },
  { names: ["overwrite-ignore"] },
  { names: ["ignore-other-worktrees"] },
  { names: ["recurse-submodules"], kind: "optional" },
];

/** `git switch` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git switch [options] [BRANCH | START]",
  );
  cli.needWorkTree();
  if (o.rest.length > 1) die("Name only one branch or commit");
  let [name] = o.rest;
  const request = {
    ...switchRequest(cli, o, name, o.text("create") ?? o.text("force-create")),
    reset: o.given("force-create"),
    empty: o.given("orphan"),
  };
  if (request.empty && name !== undefined) {
    die("A branch made by --orphan has no start; leave out the commit");
  }
  if (request.create === undefined && !request.empty && !request.detach) {
    if (name === undefined) die("Name the branch to switch to");
    name = interpretBranchName(cli.repo, name === "-" ? "@{-1}" : name);
    if (cli.repo.refs.id(`refs/heads/${name}`) === undefined) {
      if (cli.tryRevision(name) !== undefined) return expectedBranch(cli, name);
      const start = (name === o.rest[0] ? guessStart(cli, name, request) : undefined) ??
        refuse("not_found", `Cannot find a branch or commit named '${name}'`);
      [request.create, name] = [name, start];
    }
  }
  const todo = readTextIfAny(cli.gitPath("sequencer/todo"));
  const sequence = todo && (todo.startsWith("revert") ? "revert" : "cherry-pick");
  for (const [file, doing, command] of UNFINISHED) {
    if (exists(cli.gitPath(file)) || command === sequence) {
      die(`Cannot switch ${doing}; finish that, or drop it with 'git ${command} --quit'`);
    }
  }
  return switchBranch(cli, name, request);
}

const UNFINISHED = [
  ["MERGE_HEAD", "while merging", "merge"],
  ["rebase-apply", "while applying patches", "am"],
  ["rebase-merge", "while rebasing", "rebase"],
  ["CHERRY_PICK_HEAD", "while cherry-picking", "cherry-pick"],
  ["REVERT_HEAD", "while reverting", "revert"],
] as const;

function expectedBranch(cli: Cli, name: ByteString): number {
  const { refs } = cli.repo;
  const kind = refs.id(`refs/tags/${name}`)
    ? "tag"
    : refs.id(`refs/remotes/${name}`)
    ? "remote branch"
    : "commit";
  cli.err(`fatal: Cannot switch to the ${kind} '${name}': it is not a local branch\n`);
  cli.advise(
    "suggestDetachingHead",
    "To look at it without a branch, pass --detach.",
  );
  return 128;
}
