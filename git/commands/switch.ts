/**
 * `switch`: another branch.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { exists, readTextIfAny } from "../_files.ts";
import { spellOutBranch } from "../revision.ts";
import { die } from "../verbs/context.ts";
import { guessStart, switchBranch, type SwitchRequest } from "../verbs/switch.ts";
import type { Cli } from "./cli.ts";
import { type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { switchRequest } from "./_switch_options.ts";

const OPTIONS: OptionSpecs = [
  { names: ["conflict"], kind: "value" },
  { names: ["c", "create"], kind: "value" },
  { names: ["d", "detach"] },
  { names: ["discard-changes"] },
  { names: ["f", "force"] },
  { names: ["C", "force-create"], kind: "value" },
  { names: ["guess"] },
  { names: ["ignore-other-worktrees"] },
  { names: ["m", "merge"] },
  { names: ["orphan"], kind: "value" },
  { names: ["overwrite-ignore"] },
  { names: ["progress"], unread: "harmless" },
  { names: ["q", "quiet"] },
  { names: ["recurse-submodules"], kind: "optional" },
  { names: ["t", "track"], kind: "optional" },
];

/** `git switch` */
export function run(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(
    cli,
    args,
    OPTIONS,
    "git switch [options] [BRANCH | START]",
  );
  cli.demandWorkTree();
  if (o.rest.length > 1) die("Name only one branch or commit");
  const [name] = o.rest;
  const request = {
    ...switchRequest(cli, o, name, o.text("create") ?? o.text("force-create")),
    reset: o.given("force-create"),
    empty: o.given("orphan"),
  };
  if (request.empty && name !== undefined) {
    die("A branch made by --orphan has no start; leave out the commit");
  }

  const unfinished = unfinishedCommands(cli).map((command) => `'git ${command}'`).join(" and ");
  if (unfinished) {
    die(`Cannot switch during ${unfinished}; finish with --continue, or give up with --quit`);
  }

  const takesAnyCommit = request.create !== undefined || request.empty || request.detach;
  if (takesAnyCommit) return switchBranch(cli, name, request);
  return switchToNamedBranch(cli, name ?? die("Name the branch to switch to"), request);
}

/** The commands that have stopped halfway. Most leave a ref that is named after them. */
function unfinishedCommands(cli: Cli): string[] {
  const has = (file: string) => exists(cli.gitPath(file));
  const commands = ["cherry-pick", "merge", "revert"]
    .filter((command) => has(`${command.toUpperCase().replace("-", "_")}_HEAD`));

  const todo = readTextIfAny(cli.gitPath("sequencer/todo"));
  if (todo) commands.push(todo.startsWith("revert") ? "revert" : "cherry-pick");
  if (["rebase-merge", "rebase-apply"].some(has)) {
    commands.push(has("rebase-apply/applying") ? "am" : "rebase");
  }
  return [...new Set(commands)];
}

/** Switches to a local branch, which may first have to be made from a remote's. */
function switchToNamedBranch(cli: Cli, word: ByteString, request: SwitchRequest): number {
  const name = spellOutBranch(cli.repo, word === "-" ? "@{-1}" : word);
  if (cli.repo.refs.id(`refs/heads/${name}`) !== undefined) return switchBranch(cli, name, request);

  const isRevision = cli.tryRevision(name) !== undefined;
  const start = !isRevision && name === word && guessStart(cli, name, request);
  if (start) return switchBranch(cli, start, { ...request, create: name });

  cli.err(`fatal: There is no local branch named '${name}'\n`);
  if (isRevision) {
    cli.advise("suggestDetachingHead", "To look at it without a branch, pass --detach.");
  }
  return 128;
}
