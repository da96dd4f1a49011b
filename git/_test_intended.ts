/**
 * The cases in which we differ from Git 2.39.5 on purpose. The manual has examples.
 *
 * @module
 */
import { type DiskState, stateDifferences } from "./_test_disk_state.ts";
import type { Ran } from "./_test_support.ts";
import { parsePatches, patchedBytes } from "./diff/apply_patch.ts";

/** A step after which the two sides differ. */
interface Case {
  folder: string;
  line: string;
  git: Ran;
  ours: Ran;
  /** Both sides before the command. */
  before: DiskState;
  state: DiskState;
  ourState: DiskState;
  /** Whether a tracked file had become a folder, or a tracked folder a file. */
  replaced: boolean;
  /** Runs the real Git on its side, after the command, and returns the output. */
  askGit(...args: string[]): string;
}

function has(state: DiskState, key: RegExp, value: RegExp): boolean {
  return [...state].some((entry) => key.test(entry[0]) && value.test(entry[1]));
}

/** Whether we failed, and left refs and indexes as they were. */
function refused({ ours, before, ourState }: Case, message: RegExp): boolean {
  return ours.code !== 0 && message.test(ours.err) &&
    !stateDifferences(before, ourState).some((line) =>
      /^\S*\.git\/(index|refs\/heads)\//.test(line)
    );
}

/** Whether Git deleted an untracked file that it was not asked to stash. */
function deletesUntracked({ line, before, state }: Case): boolean {
  return !/^stash .*-[ua]\b/.test(line) && [...before.keys()].some((key) => {
    const [, folder, path] = /^([rw])\/(?!\.git\b)(.*[^/])$/.exec(key) ?? [];
    const index = folder === "r"
      ? "r/.git/index"
      : `r/${/\.git\/.*/.exec(before.get("w/.git") ?? "")}/index`;
    return path !== undefined && !state.has(key) && !before.has(`${index}/${path}`);
  });
}

/** Whether every difference matches. */
function differsOnly({ state, ourState }: Case, difference: RegExp): boolean {
  return stateDifferences(state, ourState).every((one) => difference.test(one));
}

/** Whether the only difference is that Git has written files that we leave out. */
function writesOutsideSparse({ state, ourState }: Case): boolean {
  return stateDifferences(state, ourState).every((one) => {
    const path = /^[rw]\/([^:]*): .*, ours nothing$/.exec(one)?.[1];
    return path === undefined
      ? /\/index\/.*: git "(.*)", ours "\1 skip-worktree"$/.test(one)
      : has(ourState, new RegExp(`/index/${path}`), /skip-worktree/);
  });
}

/** The two paths of a `mv`. */
function movedPaths({ line, folder }: Case): [source: string, target: string] | undefined {
  const [, source, target] = /^mv (?:-f )?(\S+) '?([^']+)/.exec(line) ?? [];
  return source === undefined ? undefined : [`${folder}/${source}`, `${folder}/${target}`];
}

function isOnDisk(state: DiskState, path: string): boolean {
  return state.has(path) || state.has(`${path}/`);
}

/** Whether the two sides are the same without the parts of their values that match. */
function agreeWithout({ state, ourState }: Case, part: RegExp): boolean {
  const reduced = (side: DiskState) =>
    new Map([...side].map(([key, value]) => [key, value.replace(part, "")]));
  return stateDifferences(reduced(state), reduced(ourState)).length === 0;
}

/** The texts that the binary changes of a patch give, in both directions. */
function binaryResults(patch: string, { askGit }: Case): string[] {
  const blob = (id: string) => new TextEncoder().encode(askGit("cat-file", "blob", id));
  return parsePatches(patch).flatMap(({ binary, oldId, newId }) =>
    typeof binary === "object"
      ? [patchedBytes(blob(oldId), binary.forward), patchedBytes(blob(newId), binary.reverse!)]
      : []
  ).map((bytes) => new TextDecoder().decode(bytes));
}

const INTENDED: Record<string, (step: Case) => boolean> = {
  "rebase --apply uses the merge backend": ({ line, git, state, ourState }) =>
    line.startsWith("rebase --apply") &&
    (/Falling back to patching base|could not detach HEAD/i.test(git.out + git.err) ||
      [state, ourState].some((side) => has(side, /\/rebase-(apply|merge)$/, /./))),
  "rebase --apply obeys a sparse checkout and ends a pick": (step) =>
    step.line.startsWith("rebase --apply") && step.git.code === 0 && step.ours.code === 0 &&
    (differsOnly(step, /^\S*CHERRY_PICK_HEAD: .*, ours nothing$/) || writesOutsideSparse(step)),
  "a conflict outside a sparse checkout is written": ({ git, ours, state, ourState }) =>
    git.code === ours.code && has(state, /config.worktree$/, /sparseCheckout = true/) &&
    stateDifferences(state, ourState).every((one) => {
      const path = /^[rw]\/([^:]*): git nothing/.exec(one)?.[1];
      return path !== undefined &&
        has(state, new RegExp(`/index/${path}${path.endsWith("/") ? ".*" : ""}:\\d$`), /./);
    }),
  "sparse-checkout does not crash": ({ line, git, ours, before }) =>
    line.startsWith("sparse-checkout") && [134, 139].includes(git.code) && ours.code === 0 &&
    has(before, /index/, /intent-to-add/),
  "stash saves a folder in place of a file outside a sparse checkout": (step) =>
    /unable to unlink '.*': Is a directory/.test(step.git.err) &&
    /^(Saved working|Created autostash)/m.test(step.git.out) && step.git.code === step.ours.code &&
    differsOnly(step, /^\S*(refs\/stash|rebase-merge|REBASE_HEAD): /),
  "a second autostash does not replace the first": (step) =>
    step.ours.err.includes("were not restored") && !step.git.err.includes("Autostash exists") &&
    has(step.before, /MERGE_AUTOSTASH$/, /./) && differsOnly(step, /^\S*refs\/stash: /),
  "a checkout keeps a staged file below a path that was a file": (step) => {
    const path = /overwritten by \w+:\n\t(.*)\//.exec(step.ours.err)?.[1];
    return step.git.code === 0 && path !== undefined && refused(step, /local changes to/) &&
      step.askGit("cat-file", "-t", `HEAD@{1}:${path}`) === "blob\n";
  },
  "rebase --root leaves no empty first commit": (step) =>
    step.line === "rebase --continue" && step.git.code === step.ours.code &&
    differsOnly(step, /^\S*\/(refs\/|(ORIG_|REBASE_)?HEAD: )/) &&
    step.askGit("log", "--max-parents=0", "--format=%T %s.").includes(
      "4b825dc642cb6eb9a060e54bf8d69288fbee4904 .",
    ),
  "a rebase takes an unchanged file outside a sparse checkout for unchanged": (step) =>
    /rebase -/.test(step.line) && step.ours.code === 0 &&
    /left despite sparse patterns[^]*would be overwritten by merge/.test(step.git.err) &&
    step.askGit("diff", "HEAD") === "",
  "checkout -m merges with the current attributes": ({ line, git, ours, before, state }) =>
    /^(checkout|switch) -m/.test(line) && git.code === ours.code &&
    has(before, /^[rw]\/.gitattributes$/, /merge=union/) && has(state, /\/index\/a:2$/, /./),
  "a submodule is not checked out over other files": (step) =>
    step.line.startsWith("submodule update") && step.git.code === 0 &&
    refused(step, /is not empty/) && has(step.before, /^[rw]\/lib\/\w$/, /./),
  "a clean submodule outside a sparse checkout can be deinitialised": (step) =>
    step.line.startsWith("submodule deinit") && step.ours.code === 0 &&
    /outside of your sparse-checkout[^]*contains local modifications/.test(step.git.err) &&
    step.askGit("status", "--porcelain", "--", "lib") === "",
  "an octopus merge treats files as other merges do": ({ git }) =>
    git.out.includes("Simple merge did not work") && /^(ERROR|fatal): /m.test(git.err),
  "a failed merge changes nothing": (step) =>
    step.git.code === 2 && refused(step, /could not merge this/),

  "a rebase that cannot start applies its autostash": ({ git, ours }) =>
    git.err.includes("could not switch to") && ours.err.includes("Restored your"),
  "untracked files are not overwritten": (step) =>
    (step.replaced || has(step.before, /config.worktree$/, /sparseCheckout = true/)) &&
    /untracked (working tree )?file/.test(step.ours.err) &&
    !/untracked working tree file/i.test(step.git.err),
  "a conflict outside a sparse checkout overwrites no file": (
    { git, ours, before, state, ourState },
  ) =>
    git.code === ours.code && has(before, /config.worktree$/, /sparseCheckout = true/) &&
    stateDifferences(state, ourState).every((one) => {
      const file = /^[rw]\/([^:]*)/.exec(one);
      return file !== null && before.has(file[0]) &&
        ourState.get(file[0]) === before.get(file[0]) &&
        [...state.keys()].some((key) => key.endsWith(`/index/${file[1]}:3`));
    }),
  "files added with -N or behind a link can be stashed": ({ git, before }) =>
    git.err.includes("Cannot save the current worktree") &&
    (has(before, /index/, /intent-to-add/) || git.err.includes("beyond a symbolic link")),
  "a folder in place of a staged file can be stashed": ({ git, ours }) =>
    git.err.includes("Cannot save the current worktree") && ours.code === 0 &&
    git.err.includes("appears as both a file and as a directory"),
  "stash --index merges staged changes": ({ line, git }) =>
    /^stash .*(--index|branch)/.test(line) &&
    /conflicts in index|overwritten by merge:\n {2}\S/.test(git.err),
  "stash saves untracked files that are in the way": (step) =>
    step.git.err.includes("could not reset --hard") ||
    (/^(Saved working|Created autostash)/m.test(step.git.out) && deletesUntracked(step)),
  "stash -u records that a folder replaced a file": ({ line, replaced, state, ourState }) =>
    /^stash .*-[ua]\b/.test(line) && replaced &&
    stateDifferences(state, ourState).every((one) => /^\S*refs\/stash: /.test(one)),
  "stash -u removes a folder in place of a file outside a sparse checkout": (step) => {
    const path = /unable to unlink '(.*)': Is a directory/.exec(step.git.err)?.[1];
    return /^stash .*-[ua]\b/.test(step.line) && path !== undefined && step.ours.code === 0 &&
      differsOnly(step, new RegExp(`^(\\S*refs/stash: |[rw]/${path}/|\\S*/index/${path}: )`));
  },
  "a stash is applied outside a sparse checkout": ({ line, git, ours, state, ourState }) =>
    /^stash (pop|apply|branch)/.test(line) && git.code === ours.code &&
    git.out.includes("You are in a sparse checkout") &&
    stateDifferences(state, ourState).every((one) =>
      /^[rw]\/[^.].*: git nothing|\/index\/.*: git "(.*) skip-worktree", ours "\1"$/.test(one)
    ),
  "diff --merge-base takes an annotated tag": (step) =>
    /^diff .*--merge-base v1$/.test(step.line) &&
    step.git.err.includes("only works with commits") &&
    step.ours.err === "" && differsOnly(step, /^(exit code|output): /),
  "apply --cached writes no file": (step) =>
    step.line.startsWith("apply -3 --cached") &&
    differsOnly(
      step,
      /^[rw]\/(?!\.git\/).*, ours nothing$|\/index\/.*: git "(.*)", ours "\1 skip-worktree"$/,
    ),
  "a patch whose file would replace a full folder changes nothing": (step) =>
    /Directory not empty|would lose untracked files/.test(step.git.err) &&
    refused(step, /a folder that is not empty/),
  "similarities are computed in our own way": (step) =>
    /^(diff|format-patch) /.test(step.line) &&
    agreeWithout(step, /(?<=^similarity index )\d\d%$/gm),
  "a binary delta has other instructions with the same result": (step) =>
    agreeWithout(step, /(?<=^delta )\d+\n(.+\n)+/gm) &&
    [...step.state].every(([key, theirs]) => {
      const ours = step.ourState.get(key)!;
      if (ours === theirs) return true;
      const expected = binaryResults(theirs, step);
      return expected.length > 0 && expected.join("\0") === binaryResults(ours, step).join("\0");
    }),
  "the patch of an added submodule names its commit": (step) =>
    step.line.startsWith("diff ") &&
    has(step.state, /^(output|fix)$/, /^[-+]Subproject commit 0+(-dirty)?$/m) &&
    agreeWithout(step, /(?<=^@@ (-0,0 \+1|-1 \+0,0) @@\n.Subproject commit )\w+/gm),
  "an atomic push changes nothing if one of its refs is hidden": ({ line, git, ours }) =>
    line.includes("--atomic") && /a hidden ref/.test(git.out + git.err) &&
    /atomic push failure/.test(ours.out + ours.err),
  "a fetch does not prune a tag whose source exists under a short name": (step) =>
    /fetch .* \w+:refs\/tags\/\w+$/.test(step.line) && step.git.err.includes("[deleted]") &&
    differsOnly(step, /refs\/tags\/\w+: git nothing/),
  "checkout -m keeps the edited files of a submodule": (step) => {
    const path = /Entry '(lib\/.*)' not uptodate/.exec(step.git.err)?.[1];
    const file = `${step.folder}/${path}`;
    return /^(checkout|switch) -m /.test(step.line) && refused(step, /'lib' is in the way/) &&
      step.before.has(file) && !step.state.has(file) &&
      step.ourState.get(file) === step.before.get(file);
  },
  "a conflict among committed markers covers other lines": (step) =>
    stateDifferences(step.state, step.ourState).every((difference) => {
      const [, key, path] = /^([rw]\/([^.:][^:]*)): /.exec(difference) ?? [];
      return key !== undefined &&
        [step.state.get(key), step.ourState.get(key), step.askGit("show", `:1:${path}`)].every((
          text,
        ) => /^<{7} /m.test(text ?? ""));
    }),
  "rebase --signoff also signs a commit that had a conflict": (step) => {
    const tip = ["log", "-1", "--format=%T %P %B"];
    const theirs = step.line === "rebase --continue" ? step.askGit(...tip) : "";
    return theirs !== "" && step.git.code === 0 &&
      step.askGit("-C", `../../ours/${step.folder}`, ...tip).startsWith(`${theirs}Signed-off-by`) &&
      differsOnly(step, /^\S*\/(refs\/heads\/\S+|HEAD): /);
  },
  "the lines of a graph take other columns": (step) =>
    step.line.startsWith("log --graph") && differsOnly(step, /^output: /) &&
    agreeWithout(step, /^[-+*|\\/_.' ]+\n?/gm),
  "a patch that cannot be written changes no file": (step) =>
    step.git.err.includes("unable to write file") && refused(step, /where a folder is needed/),
  "cherry-pick --abort does not undo a rebase": ({ line, git, ours }) =>
    line.endsWith("--abort") && /Leaving HEAD/.test(ours.err) && !/moved HEAD/.test(git.err),
  "stash finishes after it has saved": ({ line, git, ours }) =>
    line.startsWith("stash") && git.out.startsWith("Saved working") && git.code === 1 &&
    ours.code === 0,
  "checkout -m keeps both sides of a change of type": ({ line, git, ours, state, ourState }) =>
    /^(checkout|switch) -m/.test(line) && git.code === ours.code &&
    [state, ourState].some((side) =>
      has(side, /index\/.*~.*:\d$/, /./) || has(side, /:\d$/, /^120000/)
    ),
  "a failed merge --abort keeps the autostash": ({ line, state, ourState }) =>
    line === "merge --abort" &&
    stateDifferences(state, ourState).every((one) => /AUTOSTASH: git nothing/.test(one)),
  "checkout -m keeps changes outside a sparse checkout": ({ line, git, ours, state, ourState }) =>
    /^(checkout|switch) -m/.test(line) && git.code === ours.code &&
    (git.err.includes("not uptodate; will not remove") ||
      stateDifferences(state, ourState).some((one) =>
        /index\/.*: git "[^"]* skip-worktree"/.test(one)
      )),
  "a stash is named after its own branch": ({ before, state, ourState }) =>
    has(before, /modules\/lib\/HEAD$/, /^ref:/) &&
    stateDifferences(state, ourState).every((one) =>
      /(stash|rebase-merge): git ".*, ours "/i.test(one)
    ),
  "recursion keeps edits in a submodule unless it is forced": ({ line, before, state, ourState }) =>
    (line.includes("--recurse") || has(before, /config$/, /recurse = true/)) &&
    !/ (-f|--hard)/.test(line) &&
    stateDifferences(state, ourState).every((one) => /^[rw]\/lib\/\w: /.test(one)),
  "a checkout keeps staged files that are in the way": (step) =>
    step.git.code === 0 &&
    refused(step, /local changes to|files have staged changes/) &&
    [...step.before.keys()].some((key) =>
      key.includes("/index/") && !step.state.has(key) &&
      [...step.state.keys()].some((other) =>
        other.startsWith(`${key}/`) || key.startsWith(`${other}/`)
      )
    ),
  "commit -i needs its paths": (step) =>
    step.line.startsWith("commit -i") && refused(step, /did not match any file/),
  "checkout -B leaves another worktree's branch alone": (step) =>
    step.line.startsWith("checkout -B") && refused(step, /in use by the worktree/),
  "mv never moves an entry without its file": (step) =>
    step.git.code === 0 && refused(step, /outside the sparse checkout/) &&
    movedPaths(step) !== undefined && isOnDisk(step.state, movedPaths(step)![0]),
  // Git reads the result of an `lstat()` that has failed.
  "mv refuses a folder outside a sparse checkout always in the same way": (step) =>
    step.git.err.includes("outside of your sparse-checkout") && refused(step, /nothing to move/) &&
    movedPaths(step)?.every((path) => !isOnDisk(step.before, path)) === true &&
    differsOnly(step, /^exit code/),
  "rerere does not crash": ({ git, state }) =>
    git.code === 139 && has(state, /\/MERGE_RR\.lock$/, /^/),
  "a conflict below a folder that was a file can be aborted": (
    { line, git, ours, before, ourState },
  ) => {
    const [, path, folder] = /Entry '((.*)\/.*)' not uptodate/.exec(git.err) ?? [];
    return /--(abort|skip)$|^reset --merge/.test(line) && ours.code === 0 && path !== undefined &&
      has(before, new RegExp(`/index/${path}:\\d$`), /./) &&
      has(ourState, new RegExp(`/index/${folder}$`), /./);
  },
  "recursion passes over a submodule that a new worktree lacks": ({ git, ours }) =>
    /not a git repository: \S*\/worktrees\/\w+\/modules\/lib\nfatal: could not reset submodule/
      .test(git.err) && ours.code === 0,
  "a skipped squash leaves no headers in the message": (step) =>
    step.line === "rebase --skip" && /^\[.*\] (parent \w{40} )+author /m.test(step.git.out) &&
    step.git.code === step.ours.code && differsOnly(step, /^\S*\/(refs\/|(ORIG_)?HEAD: )/),
};

/** Names the intended difference that a step shows, if it is one. */
export function intendedDifference(step: Case): string | undefined {
  return Object.keys(INTENDED).find((name) => INTENDED[name]!(step));
}
