/**
 * `git stash`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { readCommit } from "../objects/object_store.ts";
import { diffTreeIndex, flattenTree, writeFilesTree } from "../worktree/status.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { makeStash, reportConflicts, stashTrees, storeStash } from "../verbs/stash_commit.ts";
import { die, Exit } from "../verbs/context.ts";
import {
  dropStash,
  findStash,
  type NamedStash,
  popStash,
  pushStash,
  STASH_REF,
  type StashOptions,
  type StashPart,
  unstash,
} from "../verbs/stash.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions } from "./_diff_arguments.ts";
import { type Options, type OptionSpecs, parseOptions } from "../verbs/option_parser.ts";
import { chooseHunks } from "./_patch_mode.ts";
import { pathArguments } from "./_pathspec_file.ts";
import { applyText, patchedTree } from "./apply.ts";
import { run as diffCommand } from "./diff.ts";
import { run as log } from "./log.ts";
import { succeeds } from "../verbs/nested.ts";
import type { DiffPair } from "../diff/tree_diff.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { checkoutFile } from "../worktree.ts";
import { FORCE, WorktreeGate } from "../worktree/worktree_gate.ts";

const USAGE = "git stash [push] [options] [-- PATH...]\n" +
  "       git stash (pop | apply) [--index] [STASH]\n" +
  "       git stash (show | drop) [options] [STASH]\n" +
  "       git stash branch NAME [STASH]\n" +
  "       git stash (list | clear)\n" +
  "       git stash (save | create) [MESSAGE]\n" +
  "       git stash store [-m MESSAGE] COMMIT";

function push(
  cli: Cli,
  o: Options,
  message: ByteString | undefined,
  paths: readonly ByteString[],
): number {
  // A stash holds either less than the tracked changes, or more.
  const [less, more] = [["patch", "staged"], ["all", "include-untracked"]]
    .map((names) => names.find((name) => o.flag(name)));
  if (less && more) {
    throw new Exit(
      1,
      `${less === "staged" ? "error: " : ""}Cannot combine --${less} with --${more}\n`,
    );
  }

  const choose = o.lastOf("patch", "staged") && (() => choosePart(cli, o, paths));
  pushStash(cli, paths, {
    ...stashOptions(o),
    all: o.flag("all") && o.lastOf("all", "include-untracked") === "all",
    message,
    choose,
  });
  return 0;
}

/** The trees of a stash that are laid over each other on the two sides of its diff, by option. */
const COMPARISONS = {
  "--include-untracked": [["base"], ["worktree", "untracked"]],
  "--no-include-untracked": [["base"], ["worktree"]],
  "--only-untracked": [[], ["untracked"]],
} as const;

/** The options that the settings stand for. */
const SHOW_SETTINGS = [
  { key: "stash.showincludeuntracked", option: "--include-untracked", fallback: false },
  { key: "stash.showpatch", option: "--patch", fallback: false },
  { key: "stash.showstat", option: "--stat", fallback: true },
];

function isComparison(word: ByteString): word is keyof typeof COMPARISONS {
  return Object.hasOwn(COMPARISONS, word);
}

/** Turns `stash show` into a `diff` of two trees. */
async function show(cli: Cli, args: ByteString[]): Promise<number> {
  const { repo, config } = cli;
  const given = args.filter((word) => word.startsWith("-")).map((word) =>
    word === "-u" ? "--include-untracked" : word
  );
  const configured = SHOW_SETTINGS.flatMap(({ key, option, fallback }) =>
    config.bool(key, fallback) ? option : []
  );
  const comparison = [...configured, ...given].findLast(isComparison) ?? "--no-include-untracked";
  const layout = [given, configured].map((words) => words.filter((word) => !isComparison(word)))
    .find((words) => words.length > 0) ?? ["--no-patch"];

  const trees = stashTrees(cli, oneStash(cli, args.filter((word) => !word.startsWith("-"))).id);
  const sides = COMPARISONS[comparison].map((names) => {
    const layers = names.flatMap((name) => trees[name] ?? []);
    if (layers.length < 2) return layers[0] ?? repo.algorithm.emptyTree;
    return writeFilesTree(repo, layers.flatMap((tree) => [...flattenTree(repo, tree)]));
  });
  return await diffCommand(cli, [...layout, ...sides]);
}

/** `stash create`, which is for scripts, and so lists each stage of a conflict. */
function create(cli: Cli, words: readonly ByteString[]): number {
  const index = cli.repo.readIndex();
  const stages = index.entries.flatMap(({ path, id, stage }) =>
    stage > 0 ? `${path}: unmerged (${id})\n` : []
  );
  if (stages.length > 0) throw new Exit(1, `${stages.join("")}${reportConflicts(cli, index)}\n`);

  const made = makeStash(cli, words.length === 0 ? undefined : words.join(" "));
  if (made !== undefined) cli.out(`${made.id}\n`);
  return 0;
}

const PUSH_OPTIONS: OptionSpecs = [
  { names: ["a", "all"] },
  { names: ["u", "include-untracked"] },
  { names: ["k", "keep-index"] },
  { names: ["m", "message"], kind: "value" },
  { names: ["p", "patch"] },
  { names: ["pathspec-file-nul"] },
  { names: ["pathspec-from-file"], kind: "value" },
  { names: ["q", "quiet"] },
  { names: ["S", "staged"] },
];

const QUIET: OptionSpecs = [{ names: ["q", "quiet"] }];
const APPLY_OPTIONS: OptionSpecs = [{ names: ["index"] }, ...QUIET];

type Action = (cli: Cli, args: ByteString[]) => number | Promise<number>;

/** An action on the one entry that its arguments name. */
function onEntry(
  specs: OptionSpecs,
  act: (cli: Cli, stash: NamedStash, options: { index: boolean; quiet: boolean }) => number,
): Action {
  return (cli, args) => {
    const o = parseOptions(cli, args, specs, USAGE);
    return act(cli, oneStash(cli, o.rest), { index: o.flag("index"), quiet: o.flag("quiet") });
  };
}

async function branch(cli: Cli, [name, ...names]: ByteString[]): Promise<number> {
  if (name === undefined) throw new Exit(1, "Name the branch to create\n");
  const stash = oneStash(cli, names);
  const base = readCommit(cli.repo.objects, stash.id).parents[0]!;
  if (!await succeeds(cli, ["checkout", "-b", name, base])) return 1;

  cli.reopen();
  if (unstash(cli, stash, { index: true }) !== "applied") return 1;
  return stash.index === undefined ? 0 : dropStash(cli, stash, false);
}

function clear(cli: Cli, args: ByteString[]): number {
  const { refs, algorithm } = cli.repo;
  if (args.length > 0) {
    return cli.error(
      "'git stash clear' takes no arguments; remove one entry with 'git stash drop'",
    );
  }
  if (refs.exists(STASH_REF)) refs.update({ name: STASH_REF, newId: algorithm.zero });
  return 0;
}

function list(cli: Cli, args: ByteString[]): number | Promise<number> {
  const defaults = ["--first-parent", "--walk-reflogs", "--format=%gd: %gs"];
  return cli.repo.refs.exists(STASH_REF) ? log(cli, [...defaults, ...args, "stash", "--"]) : 0;
}

function store(cli: Cli, args: ByteString[]): number {
  const o = parseOptions(cli, args, [{ names: ["m", "message"], kind: "value" }, ...QUIET], USAGE);
  const commit = o.rest.length === 1 && cli.tryCommit(o.rest[0]!);
  if (commit) storeStash(cli, commit, o.text("message") ?? 'Created via "git stash store".');
  else if (!o.flag("quiet")) cli.err(`Name one commit to store, not '${o.rest.join(" ")}'\n`);
  return commit ? 0 : 1;
}

/** The subcommands other than `push` and `save`. */
const ACTIONS = new Map<ByteString, Action>([
  ["apply", onEntry(APPLY_OPTIONS, (...call) => unstash(...call) === "applied" ? 0 : 1)],
  ["branch", branch],
  ["clear", clear],
  ["create", create],
  ["drop", onEntry(QUIET, (cli, stash, { quiet }) => dropStash(cli, stash, quiet))],
  ["list", list],
  ["pop", onEntry(APPLY_OPTIONS, popStash)],
  ["show", show],
  ["store", store],
]);

/** `git stash` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  if (args[0] === "-h") {
    cli.out(`usage: ${USAGE}\n`);
    return 129;
  }
  const rest = [...args];
  const word = rest[0]?.startsWith("-") ? undefined : rest.shift();
  const action = ACTIONS.get(word ?? "push");
  if (action !== undefined) return await action(cli, rest);

  const o = parseOptions(cli, rest, PUSH_OPTIONS, USAGE, { stopAtArgument: word === "save" });
  if (word === "save") {
    return push(cli, o, o.rest.length > 0 ? o.rest.join(" ") : o.text("message"), []);
  }

  // A misspelled subcommand must not pass for a path.
  const suspect = word ?? (o.dashes === 0 || o.flag("patch") ? undefined : o.rest[0]);
  return word === "push" || suspect === undefined
    ? push(cli, o, o.text("message"), pathArguments(cli, o))
    : die(`There is no subcommand '${suspect}'; to stash a path, write 'git stash push PATH'`);
}

/** The changes that `--patch` or `--staged` stashes. */
function choosePart(
  cli: Cli,
  o: Options,
  paths: readonly ByteString[],
): StashPart {
  const { repo } = cli;
  const base = cli.treeOf(repo.head());
  const staged = diffTreeIndex(repo, base, repo.readIndex(), {
    cached: true,
    pathspec: makePathspec(cli, paths),
  });
  const format = (pairs: DiffPair[]) =>
    parseDiffOptions(cli, ["--binary", "-U1", "--no-color"]).diff.show(cli, pairs, false);
  const patch = o.flag("patch")
    ? [...chooseHunks(cli, "stash", "HEAD", paths)].join("")
    : format(staged);
  if (patch === "") {
    throw new Exit(
      1,
      o.flag("patch")
        ? "Nothing was stashed, because no hunk was chosen\n"
        : "Nothing was stashed, because nothing is staged\n",
    );
  }
  return {
    remove() {
      // A patch cannot change the worktree of a submodule.
      const links = staged.filter((pair) =>
        !o.flag("patch") && [pair.old, pair.new].some(({ mode }) => isGitlinkMode(mode))
      );
      const files = links.length === 0
        ? patch
        : format(staged.filter((pair) => !links.includes(pair)));
      if (files !== "" && applyText(cli, files, ["-R", "--whitespace=nowarn"]) !== 0) return false;
      const gate = new WorktreeGate(repo, FORCE.none);
      for (const { old: { path, mode, id } } of links) {
        if (mode === 0) gate.remove(path);
        else if (isGitlinkMode(mode)) checkoutFile(gate, { path, mode, id });
      }
      return true;
    },
    tree: patchedTree(cli, base, patch) ?? die("Cannot stash the changes of the working tree"),
  };
}

function stashOptions(o: Options): StashOptions {
  return {
    all: o.toggle("all"),
    includeUntracked: o.toggle("include-untracked"),
    quiet: o.toggle("quiet"),
    keepIndex: o.toggle("keep-index") ?? o.flag("patch"),
  };
}

function oneStash(cli: Cli, names: readonly ByteString[]): NamedStash {
  if (names.length > 1) {
    throw new Exit(
      1,
      `Name only one stash, not${names.map((name) => ` '${name}'`).join("")}\n`,
    );
  }
  return findStash(cli, names[0]);
}
