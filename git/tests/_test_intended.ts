/**
 * The cases in which we differ from Git 2.39.5 on purpose. The manual has examples.
 *
 * Each entry says when it applies, and states our whole result: exit code, output, refs, indexes
 * and files. No entry can excuse what `_test_kept_work.ts` forbids.
 *
 * @module
 */
import { shellQuote } from "../_bytes.ts";
import { type DiskState, stateDifferences } from "./_test_disk_state.ts";
import { blobId, worktreeFiles } from "./_test_kept_work.ts";
import {
  asGit,
  asGitWith,
  type Case,
  entriesOf,
  filesUnchanged,
  gitDirectory,
  isInWorktree,
  Result,
  unchanged,
} from "./_test_stated_result.ts";
import { parsePatches, patchedBytes } from "../diff/apply_patch.ts";

interface Intended {
  when(step: Case): unknown;
  ours(step: Case): Result | Promise<Result>;
}

const MERGING_CHECKOUT = /^(checkout|switch) -m/;
const REBASE_FOLDER = "d=$(git rev-parse --git-path rebase-merge)";

function has(state: DiskState, key: RegExp, value: RegExp): boolean {
  return [...state].some((entry) => key.test(entry[0]) && value.test(entry[1]));
}

function isSparse({ before }: Case): boolean {
  return has(before, /config.worktree$/, /sparseCheckout = true/);
}

function isOnDisk(state: DiskState, path: string): boolean {
  return state.has(path) || state.has(`${path}/`);
}

function quoted(paths: readonly string[]): string {
  return paths.map(shellQuote).join(" ");
}

/** The step's command between two others, with its own exit code. */
function around({ command }: Case, first: string, last = ":"): string {
  return `{ ${first}; } >/dev/null; ${command}; code=$?; { ${last}; } >/dev/null; exit $code`;
}

/** The step's command, while the files of `add -N` are not in the index. */
function withoutIntents(step: Case): string {
  const paths = [...entriesOf(step, step.before)].filter(([, entry]) => entry.includes("intent"))
    .map(([path]) => path);
  return around(
    step,
    `git update-index --force-remove ${quoted(paths)}`,
    `git add -fN --sparse ${quoted(paths)}`,
  );
}

/** The step's command, while the staged links are plain files, as under `core.symlinks=false`. */
function withLinksAsFiles(step: Case): string {
  const links = [...entriesOf(step, step.before)].filter(([, entry]) => entry.startsWith("120000"));
  const forEach = (script: string) =>
    `for f in ${quoted(links.map(([path]) => path))}; do ${script}; done`;
  return around(
    { ...step, command: step.command.replace("git", "git -c core.symlinks=false") },
    forEach(`to=$(readlink "$f") && rm "$f" && printf %s "$to" >"$f"`),
    forEach(`[ -f "$f" ] && [ $(wc -l <"$f") = 0 ] && ln -sf "$(cat "$f")" "$f"`),
  );
}

/** The paths that are in conflict after Git's command. */
function conflicts(step: Case): string[] {
  const stages = [...entriesOf(step, step.state).keys()].filter((name) => /:\d$/.test(name));
  return [...new Set(stages.map((name) => name.slice(0, -2)))];
}

/** The keys of the untracked files that Git has deleted. */
function deletedUntracked(step: Case): string[] {
  const { before, folder, state } = step;
  const entries = entriesOf(step, before);
  return [...worktreeFiles(before).keys()].filter((key) =>
    key.startsWith(`${folder}/`) && !state.has(key) && !entries.has(key.slice(folder.length + 1))
  );
}

/** The tracked paths, and the folders above them, whose places have something of another kind. */
function displaced(step: Case): string[] {
  const { before, folder } = step;
  const tracked = [...entriesOf(step, before)].filter(([, entry]) => !entry.startsWith("160000"));
  return tracked.flatMap(([path]) => {
    const above = Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
    return before.has(`${folder}/${path}/`)
      ? path
      : above.filter((one) => before.has(`${folder}/${one}`));
  });
}

/** A command's refusal to touch files. Those that merge have recorded where they started. */
function refusal(step: Case): Result {
  const { line, ours } = step;
  const merges = /^(merge|pull)/.test(line);
  const isUnborn = step.askOurs("rev-parse", "-q", "--verify", "HEAD") === "";
  const isFatal = (merges && isUnborn) || /^(reset|read-tree|cherry-pick|revert|am)/.test(line) ||
    /^rebase --(abort|skip)/.test(line) || MERGING_CHECKOUT.test(line);
  const code = isFatal ? 128 : merges && /strategy/.test(ours.err) ? 2 : 1;
  return unchanged(step, code).from(
    step.state,
    (key) => /^(merge|pull|rebase)/.test(line) && /\/(ORIG_HEAD$|refs\/(remotes|tags)\/)/.test(key),
  );
}

/** The two paths of a `mv`. */
function movedPaths({ line, folder }: Case): [source: string, target: string] | undefined {
  const [, source, target] = /^mv (?:-f )?(\S+) '?([^']+)/.exec(line) ?? [];
  return source === undefined ? undefined : [`${folder}/${source}`, `${folder}/${target}`];
}

/** A patch with the texts that its binary changes give, in the place of their instructions. */
function withBinaryResults(patch: string, { askGit }: Case): string {
  if (!/^(delta|literal) \d+$/m.test(patch)) return patch;
  const blob = (id: string) =>
    Uint8Array.from(askGit("cat-file", "blob", id), (c) => c.charCodeAt(0));
  const results = parsePatches(patch).flatMap(({ binary, oldId, newId }) =>
    typeof binary === "object"
      ? [patchedBytes(blob(oldId), binary.forward), patchedBytes(blob(newId), binary.reverse!)]
      : []
  );
  return [patch.replace(/((?<=^delta )\d+|(?<=^literal \d+))\n(.+\n)+/gm, ""), ...results].join(
    "\0",
  );
}

/** Git's result with commits of ours, whose logs are those of Git's commits after an edit. */
function withEditedHistory(step: Case, edit: (log: string) => string): Result {
  const log = (ask: Case["askGit"], id: string) =>
    ask("log", "--format=%T %an %at%n%B%x00", id, "--");
  return asGit(step).withCommits((ours, gits) =>
    log(step.askOurs, ours) === edit(log(step.askGit, gits))
  );
}

/** Git's result, with the files that it dropped in our stash, or back after an autostash. */
function withFilesInTheWay(step: Case, result: Result, askGit = step.askGit): Result {
  result.withWholeStash(askGit);
  const isStashed = [...result.state].some(([key, value]) =>
    /(refs\/stash|AUTOSTASH|rebase-merge)$/.test(key) && /\w{40}/.test(value) &&
    step.before.get(key) !== value
  );
  if (isStashed) return result;

  const places = displaced(step).map((path) => `${step.folder}/${path}/`);
  const isMeant = (key: string) => places.some((place) => `${key}/`.startsWith(place));
  result.keeping(isMeant);

  // They come back by a checkout, which converts their line endings.
  if (step.askGit("config", "core.autocrlf") === "true\n") {
    for (const key of worktreeFiles(step.before).keys()) {
      if (isMeant(key)) result.put(key, step.before.get(key)!.replace(/\r?\n/g, "\r\n"));
    }
  }
  return result;
}

/** What Git does once the files in the way are gone or tracked again, with those files saved. */
async function withObstaclesStashed(step: Case): Promise<Result> {
  const clearing = step.git.err.includes("could not reset --hard")
    ? "git diff --cached --name-only -z --no-renames --diff-filter=D |" +
      " xargs -0r -n1 git update-index --add"
    : ":";
  const script = around(step, `rm -rf ${quoted(displaced(step))}; ${clearing}`);
  const { state, askGit } = await step.gitInstead(script);
  return withFilesInTheWay(step, new Result(step, state), askGit);
}

/** The merge of a stash's index with the present one, and then that of its files. */
function stashWithIndex({ line }: Case): string {
  const [, verb, branch] = /^stash (\w+)(?: ([^-\s]\S*))?/.exec(line)!;
  return `${verb === "branch" ? `git checkout -q -b ${branch} stash^ || exit` : ""}
    staged=$(git merge-tree --write-tree $(git commit-tree -m x -p stash^ $(git write-tree)) stash^2) || exit
    git update-ref ORIG_HEAD HEAD; rm -f $(git rev-parse --git-dir)/MERGE_HEAD $(git rev-parse --git-dir)/*[KT]_HEAD
    git stash ${verb === "apply" ? verb : "pop"} && git reset -q $staged -- :/`;
}

/** The two heads of an octopus merge, merged in turn without renames, and recorded as one merge. */
function mergesInTurn({ line, command }: Case): string {
  const [first, second] = line.split(" ").slice(-2);
  const merge = "git merge -q --no-ff -s recursive -X no-renames";
  return `start=$(git rev-parse HEAD); d=$(git rev-parse --git-dir); mkdir $d/saved
    ${command} -q -s ours --no-commit; cp -r $d/logs $d/MERGE_* $d/saved
    git merge --quit; ${merge} --no-edit ${first} && ${merge} --no-commit ${second}; code=$?
    git update-ref HEAD $start; git update-ref ORIG_HEAD $start; rm -r $d/logs; mv $d/saved/* $d
    [ $code = 0 ] || exit $code; git commit -q --no-edit`;
}

/** A forced checkout, after which the local changes are picked like a commit, and not staged. */
async function withChangesPicked(step: Case): Promise<Result> {
  const { state } = await step.gitInstead(
    `old=$(git rev-parse HEAD); git add -u; local=$(git commit-tree -p HEAD -m local $(git write-tree))
    ${step.command.replace(/ '?-m'?/, " -f")}; git cherry-pick -n $local
    git diff --cached --name-only -z --no-renames --diff-filter=u | xargs -0r git reset -q --`,
  );
  const target = step.line.split(" ").at(-1)!;
  const relabel = (text: string) =>
    text.replace(/(?<=~|^<{7} )HEAD/gm, target).replace(/(?<=~|^>{7} )\w{7} \(local\)/gm, "local");
  const result = asGit(step).from(
    new Map(Array.from(state, ([key, value]) => [relabel(key), relabel(value)])),
    (key) => isInWorktree(key) || key.includes("/index/"),
  );

  // A conflict with one side has a base only under a name that the old commit had.
  return result.from(new Map(), (key) => {
    const name = /^(.*):1$/.exec(key)?.[1];
    return name && !step.before.has(name) &&
      !(result.state.has(`${name}:2`) && result.state.has(`${name}:3`));
  });
}

/** The differences by name. The first one whose result is ours excuses a step. */
export const INTENDED: Readonly<Record<string, Intended>> = {
  "rebase --apply uses the merge backend": {
    when: ({ line }) => line.startsWith("rebase --apply"),
    async ours(step) {
      const [line, command] = [step.line, step.command].map((text) =>
        text.replace("--apply", "--merge")
      );
      const merged = {
        ...step,
        line: line!,
        command: command!,
        ...await step.gitInstead(command!),
      };
      return (await findIntended(merged))?.result ?? asGit(merged);
    },
  },
  "a conflict outside a sparse checkout is written": {
    when: (step) => isSparse(step) && conflicts(step).length > 0,
    ours: (step) =>
      conflicts(step).filter((path) => !isOnDisk(step.state, `${step.folder}/${path}`)).reduce(
        (result, path) =>
          result.put(
            `${step.folder}/${path}`,
            step.askGit("cat-file", "--filters", `AUTO_MERGE:${path}`),
          ),
        asGit(step),
      ),
  },
  "a conflict outside a sparse checkout overwrites no file": {
    when: (step) => isSparse(step) && conflicts(step).length > 0,
    ours(step) {
      const tracked = entriesOf(step, step.before);
      const keys = conflicts(step).filter((path) => !tracked.has(path)).map((path) =>
        `${step.folder}/${path}`
      );
      return asGit(step).keeping((key) => keys.includes(key) && step.before.has(key));
    },
  },
  "sparse-checkout does not crash": {
    when: ({ line, git }) => line.startsWith("sparse-checkout") && [134, 139].includes(git.code),
    ours: (step) => asGitWith(step, withoutIntents(step)),
  },
  "a second autostash does not replace the first": {
    when: ({ before, git }) =>
      has(before, /MERGE_AUTOSTASH$/, /./) && !git.err.includes("Autostash exists"),
    ours: (step) => asGitWith(step, around(step, "git stash store -m autostash MERGE_AUTOSTASH")),
  },
  "a checkout keeps a staged file below a path that was a file": {
    when({ git, ours, askGit }) {
      const path = /overwritten by \w+:\n\t(.*)\//.exec(ours.err)?.[1];
      return git.code === 0 && path && askGit("cat-file", "-t", `HEAD@{1}:${path}`) === "blob\n";
    },
    ours: refusal,
  },
  "a checkout keeps staged files that are in the way": {
    when: ({ git, before, state }) =>
      git.code === 0 &&
      [...before.keys()].some((key) =>
        key.includes("/index/") && !state.has(key) &&
        [...state.keys()].some((other) =>
          other.startsWith(`${key}/`) || key.startsWith(`${other}/`)
        )
      ),
    ours: refusal,
  },
  "untracked files are not overwritten": {
    when: (step) =>
      (step.replaced || isSparse(step)) && /untracked (working tree )?file/.test(step.ours.err) &&
      !/untracked working tree file/i.test(step.git.err),
    ours: refusal,
  },
  "rebase --root leaves no empty first commit": {
    when: ({ line }) => line === "rebase --continue",
    ours: (step) => withEditedHistory(step, (log) => log.replace(/^4b825dc.*\n\0\n$/m, "")),
  },
  "rebase --signoff also signs a commit that had a conflict": {
    when: ({ line }) => line === "rebase --continue",
    ours: (step) =>
      withEditedHistory(
        step,
        (log) =>
          log.replace(
            /(?<!Signed-off-by.*\n)\0/,
            "\nSigned-off-by: C O Mitter <committer@example.com>\n\0",
          ),
      ),
  },
  "a skipped squash leaves no headers in the message": {
    when: ({ line, git }) =>
      line === "rebase --skip" && /^\[.*\] (parent \w{40} )+author /m.test(git.out),
    ours: (step) =>
      withEditedHistory(
        step,
        (log) => log.replace(/^(parent \w{40}\n)+author .*\ncommitter .*\n\n/gm, ""),
      ),
  },
  "status lists all steps of a rebase in one form": {
    when: ({ line }) => line.startsWith("status"),
    ours: (step) => asGit(step).replacing(/(?<=^ {3}\w+ -[Cc] \w{7})\w{33}/gm, ""),
  },
  "a skipped fixup -C does not replace the message": {
    when: ({ line }) => line === "rebase --skip",
    ours: (step) =>
      asGitWith(
        step,
        around(
          step,
          `${REBASE_FOLDER}; tail -1 $d/done | grep '^fixup -C' && [ -f $d/message-fixup ] &&
          git log -1 --format=%B | git stripspace --strip-comments >$d/message-fixup`,
        ),
      ),
  },
  "a rebase takes an unchanged file outside a sparse checkout for unchanged": {
    when: ({ line, git }) =>
      /rebase -/.test(line) &&
      /left despite sparse patterns[^]*would be overwritten by merge/.test(git.err),
    ours: (step) => asGitWith(step, withoutSparsity(step)),
  },
  "a rebase stops at an untracked file in a sparse checkout": {
    when: (step) =>
      /rebase -/.test(step.line) && isSparse(step) &&
      /already present and thus not updated/.test(step.git.err),
    ours: (step) => asGitWith(step, withoutSparsity(step)),
  },
  "a rebase that cannot start applies its autostash": {
    when: ({ git }) => git.err.includes("could not switch to"),
    ours: (step) =>
      asGitWith(
        step,
        around(step, REBASE_FOLDER, "git stash apply $(cat $d/autostash); rm -r $d"),
      ),
  },
  "checkout -m merges with the current attributes": {
    when: ({ line, before }) =>
      MERGING_CHECKOUT.test(line) && has(before, /^[rw]\/.gitattributes$/, /merge=union/),
    ours: (step) =>
      asGitWith(
        step,
        around(
          step,
          "d=$(git rev-parse --git-path info); mkdir -p $d; cp .gitattributes $d/attributes",
        ),
      ),
  },
  "checkout -m keeps the edited files of a submodule": {
    when: ({ line, git }) =>
      MERGING_CHECKOUT.test(line) && /Entry 'lib\/.*' not uptodate/.test(git.err),
    ours: refusal,
  },
  "checkout -m keeps both sides of a change of type": {
    when: ({ line, before, state }) =>
      MERGING_CHECKOUT.test(line) &&
      (has(before, /./, /^link to /) || has(state, /index\/.*~.*:\d$/, /./) ||
        has(state, /:\d$/, /^120000/)),
    ours: withChangesPicked,
  },
  "checkout -m keeps changes outside a sparse checkout": {
    when: (step) => MERGING_CHECKOUT.test(step.line) && isSparse(step),
    ours: (step) => asGitWith(step, withoutSparsity(step)),
  },
  "a clean submodule outside a sparse checkout can be deinitialised": {
    when: ({ line, git, askGit }) =>
      line.startsWith("submodule deinit") &&
      /outside of your sparse-checkout[^]*contains local modifications/.test(git.err) &&
      askGit("status", "--porcelain", "--", "lib") === "",
    ours: async (step) =>
      (await asGitWith(step, withoutSparsity(step)))
        .keeping((key) => key.endsWith("/index/lib"))
        .put(`${step.folder}/lib/`, "folder"),
  },
  "recursion keeps edits in a submodule unless it is forced": {
    when: ({ line, before }) =>
      (line.includes("--recurse") || has(before, /config$/, /recurse = true/)) &&
      !/ (-f|--hard)/.test(line),
    ours(step) {
      const folder = `${step.folder}/lib`;
      const entries = entriesOf({ ...step, folder }, step.before);
      const edited = [...worktreeFiles(step.before)].filter(([key, text]) =>
        key.startsWith(`${folder}/`) &&
        entries.get(key.slice(folder.length + 1))?.includes(blobId(text)) === false
      );
      return asGit(step).keeping((key) => edited.some(([other]) => other === key));
    },
  },
  "recursion passes over a submodule that a new worktree lacks": {
    when: ({ git }) =>
      /not a git repository: \S*\/worktrees\/\w+\/modules\/lib\nfatal: could not reset submodule/
        .test(git.err),
    ours: (step) =>
      asGitWith(
        step,
        step.command.replace("git", "git -c submodule.recurse=false").replace(
          "--recurse",
          "--no-recurse",
        ),
      ),
  },
  "an octopus merge treats files as other merges do": {
    when: ({ git }) =>
      git.out.includes("Simple merge did not work") && /^(ERROR|fatal): /m.test(git.err),
    ours: (step) => asGitWith(step, mergesInTurn(step)),
  },
  "a failed merge changes nothing": {
    when: ({ git }) => git.code === 2,
    ours: (step) => filesUnchanged(step, 2).keeping((key) => key.endsWith("/REVERT_HEAD")),
  },
  "a failed merge --abort keeps the autostash": {
    when: ({ line, git }) => line === "merge --abort" && git.code !== 0,
    ours: (step) => asGit(step).keeping((key) => key.endsWith("/MERGE_AUTOSTASH")),
  },
  "a merge needs no stash of the files added with -N": {
    when: ({ line, git, before }) =>
      /^(merge|pull)/.test(line) && git.err.includes("Cannot save the current worktree") &&
      has(before, /index/, /intent-to-add/),
    ours: (step) => asGitWith(step, withoutIntents(step)),
  },
  "files behind a link, or a folder in place of a staged file, can be stashed": {
    when: ({ git }) =>
      git.err.includes("Cannot save the current worktree") &&
      /beyond a symbolic link|appears as both a file and as a directory/.test(git.err),
    ours: withObstaclesStashed,
  },
  "a staged link in place of a folder can be stashed": {
    when: ({ git }) => /beyond a symbolic link[^]*Cannot save the current worktree/.test(git.err),
    ours: (step) => asGitWith(step, withLinksAsFiles(step)),
  },
  "stash saves untracked files that are in the way": {
    when: (step) =>
      /^(Saved working|Created autostash)/m.test(step.git.out) &&
      (step.replaced || deletedUntracked(step).length > 0),
    ours: (step) => withFilesInTheWay(step, asGit(step)),
  },
  "stash finishes after it has saved": {
    when: ({ git }) =>
      git.err.includes("could not reset --hard") ||
      (git.out.startsWith("Saved working") && git.code === 1),
    ours: withObstaclesStashed,
  },
  "stash -u removes a folder in place of a file outside a sparse checkout": {
    when: ({ line, git }) =>
      /^stash .*-[ua]\b/.test(line) && /unable to unlink '.*': Is a directory/.test(git.err),
    ours(step) {
      const path = /unable to unlink '(.*)'/.exec(step.git.err)![1];
      const result = asGit(step).withWholeStash();
      const entry = `${gitDirectory(step)}/index/${path}`;
      return result.from(new Map(), (key) => key.startsWith(`${step.folder}/${path}/`))
        .put(entry, `${step.state.get(entry)} skip-worktree`);
    },
  },
  "an autostash of a folder in place of a file outside a sparse checkout is listed": {
    when: ({ git }) => /unable to unlink '.*': Is a directory[^]*cannot rebase/.test(git.err),
    async ours(step) {
      const { state, askGit } = await step.gitInstead(
        around(step, REBASE_FOLDER, "git stash store -m autostash $(cat $d/autostash); rm -r $d"),
      );
      return new Result(step, state).withWholeStash(askGit);
    },
  },
  "stash --index merges staged changes": {
    when: ({ line, git }) =>
      /^stash .*(--index|branch)/.test(line) &&
      /conflicts in index|overwritten by merge:\n {2}\S/.test(git.err),
    ours: (step) => asGitWith(step, stashWithIndex(step)),
  },
  "a stash is applied outside a sparse checkout": {
    when: (step) => /^stash (pop|apply|branch)/.test(step.line) && isSparse(step),
    ours: (step) => asGitWith(step, withoutSparsity(step)),
  },
  "a stash is named after its own branch": {
    when: ({ before }) => has(before, /modules\/\w+\/HEAD$/, /^ref:/),
    ours(step) {
      const branchOf = (key: string) =>
        step.before.get(key)!.replace(/^ref: refs\/heads\/|^\w{40}$/, "") || "(no branch)";
      const own = branchOf(`${gitDirectory(step)}/HEAD`);
      const summary = (ask: Case["askGit"], id: string) =>
        ask("log", "-3", "--topo-order", "--format=%T %s", id, "--");
      const named = (text: string) =>
        text.replace(/\b(WIP on|On|index on|files on) [^:]*:/g, `$1 ${own}:`);
      const result = asGit(step).withCommits((ours, gits) =>
        summary(step.askOurs, ours) === named(summary(step.askGit, gits))
      );
      const log = "r/.git/logs/refs/stash";
      return result.put(log, result.state.get(log)?.replace(/.*\n$/, named));
    },
  },
  "diff --merge-base takes an annotated tag": {
    when: ({ line, git }) =>
      /^diff .*--merge-base v1$/.test(line) && git.err.includes("only works with commits"),
    ours: (step) => asGitWith(step, `${step.command}'^{commit}'`),
  },
  "am -3 merges a missing file that it has restored": {
    when: ({ line, git }) => line.startsWith("am ") && git.err.includes("overwritten by merge"),
    ours(step) {
      const restored = [...entriesOf(step, step.before).keys()].filter((path) =>
        !step.before.has(`${step.folder}/${path}`) && step.state.has(`${step.folder}/${path}`)
      );
      return asGitWith(step, around(step, `git checkout-index -u -- ${quoted(restored)}`));
    },
  },
  "a failed am --skip or --abort keeps the conflict": {
    when: ({ line, git }) =>
      /^am --(skip|abort)/.test(line) && git.err.includes("failed to clean index"),
    ours: (step) => unchanged(step, 128),
  },
  "diff --output leaves its file alone if a revision is unknown": {
    when: ({ line, git }) =>
      line.startsWith("diff --output=") && /unknown revision|bad revision/.test(git.err),
    ours: (step) => unchanged(step, 128).put("output", ""),
  },
  "the patch of a file does not fit a folder": {
    when: ({ line, git }) =>
      line.startsWith("apply") && git.code === 0 && /unable to rmdir '(?!lib')/.test(git.err),
    ours: (step) => unchanged(step, 1),
  },
  "apply --cached writes no file": {
    when: ({ line }) => line.startsWith("apply -3 --cached"),
    ours(step) {
      const result = asGit(step).keeping(isInWorktree);
      for (const [key, entry] of step.before) {
        if (entry === `${step.state.get(key)} skip-worktree`) result.put(key, entry);
      }
      return result;
    },
  },
  "a patch whose file would replace a full folder changes nothing": {
    when: ({ git }) => /Directory not empty|would lose untracked files/.test(git.err),
    ours: (step) => filesUnchanged(step, 128),
  },
  "a patch that cannot be written changes no file": {
    when: ({ git }) => git.err.includes("unable to write file"),
    ours: (step) => filesUnchanged(step, step.git.code),
  },
  "the patch of an added submodule names its commit": {
    when: ({ line }) => line.startsWith("diff "),
    ours: (step) =>
      asGit(step).replacing(
        /(?<=^@@ (-0,0 \+1|-1 \+0,0) @@\n.Subproject commit )0{40}/gm,
        step.askGit("-C", "lib", "rev-parse", "HEAD").trim(),
      ),
  },
  "an atomic push changes nothing if one of its refs is hidden": {
    when: ({ line, git }) => line.includes("--atomic") && /a hidden ref/.test(git.out + git.err),
    ours: (step) => unchanged(step, 1),
  },
  "a fetch does not prune a tag whose source exists under a short name": {
    when: ({ line, git }) =>
      /fetch .* \w+:refs\/tags\/\w+$/.test(line) && git.err.includes("[deleted]"),
    ours: (step) => asGit(step).keeping((key) => key.endsWith(`/${step.line.split(":").at(-1)}`)),
  },
  "cherry-pick --abort does not undo a rebase": {
    when: ({ line, git, ours }) =>
      line.endsWith("--abort") && /Leaving HEAD/.test(ours.err) && !/moved HEAD/.test(git.err),
    ours: (step) => unchanged(step, 0).put(`${gitDirectory(step)}/sequencer`, undefined),
  },
  "commit -i needs its paths": {
    when: ({ line, ours }) =>
      line.startsWith("commit -i") && /did not match any file/.test(ours.err),
    ours: (step) => unchanged(step, 1),
  },
  "checkout -B leaves another worktree's branch alone": {
    when: ({ line, ours }) =>
      line.startsWith("checkout -B") && /in use by the worktree/.test(ours.err),
    ours: (step) => unchanged(step, 128),
  },
  "mv -k leaves a folder whose target has no parent": {
    when: ({ line, git, folder, before }) =>
      /^mv -k.* \w+\/\w+$/.test(line) && git.code === 0 &&
      !before.has(`${folder}/${line.split(" ").at(-1)}`.replace(/[^/]+$/, "")),
    ours: (step) => unchanged(step, 0),
  },
  "mv never moves an entry without its file": {
    when: (step) =>
      step.git.code === 0 && isSparse(step) && isOnDisk(step.state, movedPaths(step)?.[0] ?? ""),
    ours: (step) => unchanged(step, 1),
  },
  // Git's exit code varies: it is 128 or, in a few runs of a hundred, 1.
  "mv refuses a folder outside a sparse checkout always in the same way": {
    when: (step) =>
      step.git.err.includes("outside of your sparse-checkout") &&
      movedPaths(step)?.every((path) => !isOnDisk(step.before, path)),
    ours: (step) => unchanged(step, 128),
  },
  "rerere does not crash": {
    when: ({ git, state }) => git.code === 139 && has(state, /\/MERGE_RR\.lock$/, /^/),
    ours: (step) => asGitWith(step, step.command.replace("git", "git -c rerere.enabled=false")),
  },
  "a conflict below a folder that was a file can be aborted": {
    when: ({ line, git }) =>
      /--(abort|skip)$|^reset --merge/.test(line) && /Entry '.*\/.*' not uptodate/.test(git.err),
    ours: (step) =>
      asGitWith(
        step,
        around(step, `git rm -qf ${quoted(conflicts(step).filter((path) => path.includes("/")))}`),
      ),
  },

  // In these four, a part has several correct forms, and must mean the same as Git's.
  "similarities are computed in our own way": {
    when: ({ line }) => /^(diff|format-patch) /.test(line),
    ours: (step) =>
      asGit(step).withEquivalents((text) => text.replace(/(?<=^similarity index )\d\d%$/gm, "")),
  },
  "a binary delta has other instructions with the same result": {
    when: ({ state }) => has(state, /./, /^(delta|literal) \d+$/m),
    ours: (step) => asGit(step).withEquivalents((text) => withBinaryResults(text, step)),
  },
  "the lines of a graph take other columns": {
    when: ({ line }) => line.startsWith("log --graph"),
    ours: (step) =>
      asGit(step).withEquivalents((text, key) =>
        key === "output" ? text.replace(/^[-+*|\\/_.' ]+\n?/gm, "") : text
      ),
  },
  "a conflict among committed markers covers other lines": {
    when: (step) =>
      conflicts(step).some((path) => /^<{7} /m.test(step.askGit("show", `:1:${path}`))),
    ours: (step) =>
      asGit(step).withEquivalents((text, key) =>
        isInWorktree(key) && /^<{7} /m.test(text)
          ? [...new Set(text.split("\n"))].sort().join("\n")
          : text
      ),
  },
};

/** The step's command in a full checkout, which then becomes sparse again. */
function withoutSparsity(step: Case): string {
  return around(
    step,
    "f=$(git rev-parse --git-path config.worktree); cp $f $f.old; git sparse-checkout disable",
    "mv $f.old $f; git update-index -q --unmerged --refresh; git sparse-checkout reapply",
  );
}

/** The first entry that applies to a step and states the result that we have. */
async function findIntended(step: Case): Promise<{ name: string; result: Result } | undefined> {
  for (const [name, { when, ours }] of Object.entries(INTENDED)) {
    const result = when(step) ? await ours(step) : undefined;
    if (result && stateDifferences(result.state, step.ourState).length === 0) {
      return { name, result };
    }
  }
  return undefined;
}

/** Names the intended difference that a step shows, if it is one. */
export async function intendedDifference(step: Case): Promise<string | undefined> {
  return (await findIntended(step))?.name;
}
