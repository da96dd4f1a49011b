/**
 * `git stash`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { diffTreeIndex, flattenTree, writeFilesTree } from "../status.ts";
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
import { type Options, type OptionSpecs, parseOptions } from "./_options.ts";
import { chooseHunks } from "./_patch_mode.ts";
import { pathArguments } from "./_pathspec_file.ts";
import { applyText, patchedTree } from "./apply.ts";
import { run as diffCommand } from "./diff.ts";
import { run as log } from "./log.ts";
import { succeeds } from "../verbs/nested.ts";
import type { DiffPair } from "../diff/tree_diff.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { checkoutFile, removeWorktreeFile } from "../worktree.ts";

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
  const untracked = o.flag("include-untracked") || o.flag("all");
  if (untracked && o.flag("patch")) {
    throw new Exit(1, "Cannot combine --patch with --include-untracked or --all\n");
  }
  if (untracked && o.flag("staged")) {
    throw new Exit(
      1,
      "error: Cannot combine --staged with --include-untracked or --all\n",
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

/** `git stash` */
export async function run(cli: Cli, args: ByteString[]): Promise<number> {
  const { repo } = cli;
  const word = args[0];
  const rest = args.slice(1);
  switch (word) {
    case "list":
      if (!repo.refs.exists(STASH_REF)) return 0;
      return await log(cli, ["--format=%gd: %gs", "-g", "--first-parent", ...rest, "stash", "--"]);
    case "show":
      return await show(cli, rest);
    case "clear":
      if (rest.length > 0) {
        throw new Exit(
          1,
          "error: 'git stash clear' takes no arguments; remove one entry with 'git stash " +
            "drop'\n",
        );
      }
      if (repo.refs.exists(STASH_REF)) {
        repo.refs.update({ name: STASH_REF, newId: repo.algorithm.zero });
      }
      return 0;
    case "drop": {
      const o = parseOptions(cli, rest, [{ names: ["q", "quiet"] }], USAGE);
      return dropStash(cli, oneStash(cli, o.rest), o.flag("quiet"));
    }
    case "apply":
    case "pop": {
      const o = parseOptions(cli, rest, [{ names: ["index"] }, { names: ["q", "quiet"] }], USAGE);
      const stash = oneStash(cli, o.rest);
      const options = { index: o.flag("index"), quiet: o.flag("quiet") };
      if (word === "pop") return popStash(cli, stash, options);
      return unstash(cli, stash, options) === "applied" ? 0 : 1;
    }
    case "branch": {
      const [branch, ...names] = rest;
      if (branch === undefined) throw new Exit(1, "Name the branch to create\n");
      const stash = oneStash(cli, names);
      const base = readCommit(repo.objects, stash.id).parents[0]!;
      if (!await succeeds(cli, ["checkout", "-b", branch, base])) return 1;
      cli.reopen();
      if (unstash(cli, stash, { index: true }) !== "applied") return 1;
      return stash.index === undefined ? 0 : dropStash(cli, stash, false);
    }
    case "create":
      return create(cli, rest);
    case "store": {
      const o = parseOptions(cli, rest, [
        { names: ["m", "message"], kind: "value" },
        { names: ["q", "quiet"] },
      ], USAGE);
      if (o.rest.length !== 1) {
        throw new Exit(1, "Name one commit to store\n");
      }
      const id = cli.tryRevision(o.rest[0]!);
      const commit = id === undefined ? undefined : peelTo(repo.objects, id, "commit");
      if (commit === undefined) {
        if (!o.flag("quiet")) cli.err(`Cannot store ${o.rest[0]} in ${STASH_REF}\n`);
        return 1;
      }
      storeStash(cli, commit, o.text("message") ?? 'Created via "git stash store".');
      return 0;
    }
    case "save": {
      const o = parseOptions(cli, rest, PUSH_OPTIONS, USAGE, { stopAtArgument: true });
      return push(cli, o, o.rest.length > 0 ? o.rest.join(" ") : o.text("message"), []);
    }
    case "push": {
      const o = parseOptions(cli, rest, PUSH_OPTIONS, USAGE);
      return push(cli, o, o.text("message"), pathArguments(cli, o));
    }
    case "-h":
      cli.out(`usage: ${USAGE}\n`);
      return 129;
    default: {
      // Without a word, or with options only, it is push.
      if (word !== undefined && !word.startsWith("-")) {
        throw new Exit(
          128,
          `fatal: There is no subcommand '${word}'; to stash a path, write 'git stash push ` +
            "PATH'\n",
        );
      }
      const o = parseOptions(cli, args, PUSH_OPTIONS, USAGE);
      if (o.rest.length > 0 && o.dashes !== 0 && !o.flag("patch")) {
        throw new Exit(
          128,
          `fatal: There is no subcommand '${o.rest[0]}'; to stash a path, write 'git stash ` +
            "push PATH'\n",
        );
      }
      return push(cli, o, o.text("message"), pathArguments(cli, o));
    }
  }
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
      for (const { old: { path, mode, id } } of links) {
        if (mode === 0) removeWorktreeFile(repo, path);
        else if (isGitlinkMode(mode)) checkoutFile(repo, path, mode, id);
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
