/**
 * The operation in progress in a worktree: a merge, a rebase, a cherry-pick, a revert, a bisection.
 *
 * @module
 */
import { type ByteString, trimSpace } from "../_bytes.ts";
import { isDirectory, readTextIfAny, stat } from "../_files.ts";
import { isHex } from "../objects/objects.ts";
import { peelTo } from "../objects/object_store.ts";
import { interpretBranchName, resolveRevision } from "../revision.ts";
import type { Context } from "./context.ts";

/** A rebase that has stopped. */
interface RebaseState {
  interactive: boolean;
  branch: ByteString | undefined;
  onto: ByteString | undefined;
}

/** How many lines of a todo list are shown. */
const SHOWN_STEPS = 2;

function stateFile(context: Context, name: string): ByteString | undefined {
  return readTextIfAny(`${context.repo.paths.gitDir}/${name}`)?.replace(/[ \t\r\n]+$/, "");
}

function branchIn(context: Context, name: string): ByteString | undefined {
  const text = stateFile(context, name);
  if (text === undefined || text === "" || text === "detached HEAD") return undefined;
  if (text.startsWith("refs/heads/")) return text.slice(11);
  return isHex(text, 40) || isHex(text, 64) ? context.abbrev(text) : text;
}

function rebaseState(context: Context): RebaseState | undefined {
  const { gitDir } = context.repo.paths;
  if (!isDirectory(`${gitDir}/rebase-merge`)) return undefined;
  return {
    interactive: stat(`${gitDir}/rebase-merge/interactive`) !== undefined,
    branch: branchIn(context, "rebase-merge/head-name"),
    onto: branchIn(context, "rebase-merge/onto"),
  };
}

/** Where a detached HEAD is said to be: `HEAD detached at v1.0`. */
export function detachedLine(context: Context): { words: ByteString; name: ByteString } {
  const { repo } = context;
  const rebase = rebaseState(context);
  if (rebase !== undefined) {
    return {
      words: `${rebase.interactive ? "interactive " : ""}rebase in progress; onto `,
      name: rebase.onto ?? "",
    };
  }
  const moved = repo.refs.readLog("HEAD")?.findLast((entry) =>
    /^checkout: moving from .* to /.test(entry.message)
  );
  if (moved === undefined) return { words: "Not currently on any branch.", name: "" };
  const to = moved.message.slice(moved.message.indexOf(" to ") + 4);
  let label = context.abbrev(moved.newId);
  const expanded = to === "HEAD" || isHex(to, 40) || isHex(to, 64)
    ? undefined
    : interpretBranchName(repo, to);
  const full = expanded === undefined ? undefined : [
    expanded,
    `refs/${expanded}`,
    `refs/tags/${expanded}`,
    `refs/heads/${expanded}`,
    `refs/remotes/${expanded}`,
  ].find((name) => name.startsWith("refs/") && repo.refs.id(name) !== undefined);
  if (full !== undefined) {
    const id = repo.refs.id(full)!;
    if (id === moved.newId || peelTo(repo.objects, id, "commit") === moved.newId) {
      label = full.replace(/^refs\/(tags|remotes)\//, "");
    }
  }
  return { words: `HEAD detached ${repo.head() === moved.newId ? "at" : "from"} `, name: label };
}

function todoLines(context: Context, name: string): ByteString[] | undefined {
  const text = stateFile(context, `rebase-merge/${name}`);
  return text?.split("\n").map(trimSpace).filter((line) => line !== "" && !line.startsWith("#"))
    .map((line) => {
      const [verb, name, ...rest] = line.split(" ");
      if (name === undefined || ["exec", "x", "label", "l"].includes(verb!)) return line;
      try {
        const id = resolveRevision(context.repo, name);
        return id === undefined ? line : `${verb} ${context.abbrev(id)} ${rest.join(" ")}`;
      } catch {
        return line;
      }
    });
}

function rebaseSteps(context: Context, hints: boolean): ByteString {
  let out = "";
  const done = todoLines(context, "done") ?? [];
  const todo = todoLines(context, "git-rebase-todo");
  if (todo === undefined) out += "The rebase has lost its list of steps.\n";
  if (done.length === 0) out += "No step has run yet.\n";
  else {
    out += done.length === 1
      ? "The step so far:\n"
      : `The latest of ${done.length} steps so far:\n`;
    for (const line of done.slice(-SHOWN_STEPS)) out += `   ${line}\n`;
    if (done.length > SHOWN_STEPS && hints) {
      const { gitDir, workTree } = context.repo.paths;
      const shown = gitDir === `${workTree}/.git` ? ".git" : gitDir;
      out += `  (all of them are in ${shown}/rebase-merge/done)\n`;
    }
  }
  if (todo === undefined || todo.length === 0) return `${out}No step is left.\n`;
  out += todo.length === 1
    ? "The step that is left:\n"
    : `The next of ${todo.length} steps that are left:\n`;
  for (const line of todo.slice(0, SHOWN_STEPS)) out += `   ${line}\n`;
  return hints ? `${out}  (to change the steps: git rebase --edit-todo)\n` : out;
}

/** The settings that affect the description of an operation in progress. */
export interface StateSettings {
  /** There are paths in conflict. */
  unmerged: boolean;
  /** Tracked files differ from the index. */
  dirty: boolean;
  /** Say what to do. */
  hints: boolean;
  /** The commit is being amended. */
  amend: boolean;
}

/** Whether HEAD has left the commit that `edit` stopped at, while changes wait to be committed. */
function splitting(context: Context, settings: StateSettings): boolean {
  const stoppedAt = stateFile(context, "rebase-merge/amend");
  return (settings.dirty || settings.amend) && stoppedAt !== undefined &&
    stoppedAt !== context.repo.head();
}

function rebaseText(context: Context, rebase: RebaseState, settings: StateSettings): ByteString {
  const { hints } = settings;
  const steps = rebase.interactive ? rebaseSteps(context, hints) : "";
  const what = rebase.branch === undefined
    ? "rebase"
    : `rebase of '${rebase.branch}' onto '${rebase.onto}'`;
  const rebasing = `The ${what} is unfinished.\n`;
  if (settings.unmerged) {
    return steps + rebasing +
      (hints
        ? "  (after you resolve the conflicts: git rebase --continue)\n" +
          "  (to leave this commit out: git rebase --skip)\n" +
          "  (to undo the whole rebase: git rebase --abort)\n"
        : "");
  }
  if (!rebase.interactive || stat(`${context.repo.paths.gitDir}/MERGE_MSG`) !== undefined) {
    return steps + rebasing +
      (hints ? "  (no conflict is left; to go on: git rebase --continue)\n" : "");
  }
  if (splitting(context, settings)) {
    return `${steps}The ${what} has paused, and a commit is being split.\n` +
      (hints ? "  (after you commit all the parts: git rebase --continue)\n" : "");
  }
  return `${steps}The ${what} has paused, so that you can edit a commit.\n` +
    (hints && !settings.amend
      ? "  (to change the commit: git commit --amend)\n  (to go on: git rebase --continue)\n"
      : "");
}

function pickText(
  context: Context,
  head: string,
  words: { gerund: string; title: string; command: string },
  settings: StateSettings,
): ByteString {
  const { gerund, title, command } = words;
  const todo = stateFile(context, "sequencer/todo");
  const inSequence = todo !== undefined && todo.startsWith("revert") === (command === "revert");
  const id = inSequence ? undefined : stateFile(context, head);
  let out = id === undefined
    ? `${title} is unfinished.\n`
    : `Stopped while ${gerund} ${context.abbrev(id)}.\n`;
  if (!settings.hints) return out;
  out += settings.unmerged
    ? `  (after you resolve the conflicts: git ${command} --continue)\n`
    : id === undefined
    ? `  (to go on: git ${command} --continue)\n`
    : `  (no conflict is left; to go on: git ${command} --continue)\n`;
  return `${out}  (to leave this commit out: git ${command} --skip)\n` +
    `  (to undo the whole ${command}: git ${command} --abort)\n`;
}

/** The lines of `status` about what is under way, each part with an empty line behind it. */
export function operationText(context: Context, settings: StateSettings): ByteString {
  const { gitDir } = context.repo.paths;
  const { hints } = settings;
  const parts: ByteString[] = [];
  const todo = stateFile(context, "sequencer/todo")?.split("\n")[0] ?? "";
  const merging = stat(`${gitDir}/MERGE_HEAD`) !== undefined;
  const rebase = rebaseState(context);
  if (merging) {
    if (rebase?.interactive) parts.push(rebaseSteps(context, hints));
    parts.push(
      settings.unmerged
        ? "A merge has stopped with conflicts.\n" +
          `${
            hints
              ? "  (after you resolve them: git commit)\n" +
                "  (to undo the merge: git merge --abort)\n"
              : ""
          }`
        : `A merge is ready to be committed.\n${hints ? "  (to finish it: git commit)\n" : ""}`,
    );
  } else if (rebase !== undefined) parts.push(rebaseText(context, rebase, settings));
  else if (stateFile(context, "CHERRY_PICK_HEAD") !== undefined || /^(pick|p) /.test(todo)) {
    parts.push(pickText(context, "CHERRY_PICK_HEAD", {
      gerund: "cherry-picking",
      title: "Cherry-pick",
      command: "cherry-pick",
    }, settings));
  } else if (stateFile(context, "REVERT_HEAD") !== undefined || /^revert /.test(todo)) {
    parts.push(pickText(context, "REVERT_HEAD", {
      gerund: "reverting",
      title: "Revert",
      command: "revert",
    }, settings));
  }
  if (stat(`${gitDir}/BISECT_LOG`) !== undefined) {
    const branch = branchIn(context, "BISECT_START");
    parts.push(
      "A bisection is in " +
        `progress${branch === undefined ? "" : `; it began on '${branch}'`}.\n` +
        `${hints ? "  (to end it: git bisect reset)\n" : ""}`,
    );
  }
  return parts.map((part) => `${part}\n`).join("");
}

/** The paragraph of `status` that says how much of a sparse checkout is present. */
export function sparseText({ repo, config }: Context): ByteString {
  const { entries } = config.bool("core.sparsecheckout", false)
    ? repo.readIndex()
    : { entries: [] };
  if (entries.length === 0) return "";
  if (config.bool("index.sparse", false)) return "This checkout is sparse.\n\n";
  const absent = entries.filter(({ skipWorktree }) => skipWorktree).length;
  const percent = 100 - Math.floor(100 * absent / entries.length);
  return `This checkout is sparse: it has ${percent}% of the files.\n\n`;
}
