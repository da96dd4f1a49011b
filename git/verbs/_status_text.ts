/**
 * The long format of `status`; `commit` puts the same text under its message.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { StatThread } from "../_stat_thread.ts";
import { stat } from "../_files.ts";
import { COLOR_RESET, colorSequence } from "../color.ts";
import { type ColumnLayout, formatColumns } from "../columns.ts";
import { detectRenames } from "../diff/rename.ts";
import type { DiffPair } from "../diff/tree_diff.ts";
import type { GitIndex } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { quotePath, relativeToPrefix } from "../quote.ts";
import { shortenRef } from "../ref_filter.ts";
import { walkCommits } from "../rev_list.ts";
import { trackingRef } from "../revision.ts";
import {
  diffIndexWorktree,
  diffTreeIndex,
  listUntracked,
  type SubmoduleIgnore,
} from "../status.ts";
import { readSubmodules, submoduleSetting } from "../submodules.ts";
import { terminalColumns } from "./_diff_output.ts";
import { makePathspec } from "./_revisions.ts";
import type { Context } from "./context.ts";
import { detachedLine, operationText, sparseText } from "./_operation_state.ts";
import { submoduleSummary } from "./_submodule_summary.ts";

/** The changes that `status` and commit templates show. */
export interface StatusInfo {
  staged: DiffPair[];
  unstaged: DiffPair[];
  unmerged: { path: ByteString; stages: number }[];
  untracked: ByteString[];
  ignored: ByteString[];
}

/** Colours a piece of the text by its slot in `color.status`. */
export type StatusPaint = (slot: string, text: ByteString) => ByteString;

const plainPaint: StatusPaint = (_slot, text) => text;

const STATUS_COLORS: Record<string, string> = {
  added: "green",
  updated: "green",
  changed: "red",
  untracked: "red",
  unmerged: "red",
  nobranch: "red",
  localbranch: "green",
  remotebranch: "red",
};

/** The colours of `status` on this terminal, if it shows any. */
export function statusPaint(context: Context): StatusPaint {
  if (!context.useColor(context.config.has("color.status") ? "color.status" : "status.color")) {
    return plainPaint;
  }
  const known = new Map<string, string>();
  return (slot, text) => {
    let color = known.get(slot);
    if (color === undefined) {
      const names = slot === "added" ? ["added", "updated"] : [slot];
      const configured = names.flatMap((name) => [
        context.config.get(`color.status.${name}`),
        context.config.get(`status.color.${name}`),
      ]).find((value) => value !== undefined);
      color = colorSequence(configured ?? STATUS_COLORS[slot] ?? "");
      known.set(slot, color);
    }
    return color === "" || text === "" ? text : `${color}${text}${COLOR_RESET}`;
  };
}

/** Collects the state of the worktree. */
export function collectStatus(
  context: Context,
  index: GitIndex,
  tree: ObjectId | undefined,
  options: {
    untracked: "no" | "normal" | "all";
    ignored: boolean | "matching";
    paths?: ByteString[];
    renames: boolean;
    score?: number;
    ignoreSubmodules?: ByteString | undefined;
  },
): StatusInfo {
  const { repo } = context;
  const spec = options.paths !== undefined && options.paths.length > 0
    ? makePathspec(context, options.paths)
    : undefined;
  using thread = spec ? undefined : StatThread.start(repo, index.entries);
  let staged = diffTreeIndex(repo, tree, index, { cached: true, pathspec: spec }).filter((pair) =>
    pair.status !== "U"
  );
  if (options.renames) {
    const setting = context.config.entry("status.renames") ?? context.config.entry("diff.renames");
    staged = detectRenames(repo.objects, staged, {
      copies: /^cop(?:y|ies)$/i.test(setting?.value ?? ""),
      ...(options.score !== undefined && { minimumScore: options.score }),
    });
  }
  staged.sort((a, b) => (a.new.path < b.new.path ? -1 : 1));
  if (options.ignoreSubmodules === "all") {
    staged = staged.filter((pair) => !isGitlinkMode(pair.new.mode || pair.old.mode));
  }
  const unmerged = new Map<ByteString, number>();
  for (const entry of index.entries) {
    if (entry.stage > 0 && (spec === undefined || spec.matches(entry.path))) {
      unmerged.set(entry.path, (unmerged.get(entry.path) ?? 0) | (1 << (entry.stage - 1)));
    }
  }
  let untracked: ByteString[] = [], ignored: ByteString[] = [];
  if (options.untracked !== "no" || options.ignored) {
    const found = listUntracked(repo, index, {
      collapse: options.untracked !== "all",
      ignored: options.ignored !== false,
      allIgnored: options.ignored === "matching" ? "files" : undefined,
      pathspec: spec,
    });
    // A directory in place of a tracked file is told by the file's being gone.
    untracked = options.untracked === "no"
      ? []
      : found.untracked.filter((path) => !path.endsWith("/") || !index.hasPath(path.slice(0, -1)));
    ignored = options.ignored ? found.ignored : [];
  }
  // This comes last, so that the thread is far ahead.
  const unstaged = repo.paths.workTree === undefined ? [] : diffIndexWorktree(repo, index, spec, {
    thread,
    submodules: (path) =>
      (options.ignoreSubmodules ??
        submoduleSetting(repo, readSubmodules(repo).get(path), "ignore") ??
        context.config.get("diff.ignoresubmodules") ?? "none") as SubmoduleIgnore,
  }).filter((pair) => pair.status !== "U");
  return {
    staged,
    unstaged,
    unmerged: [...unmerged].map(([path, stages]) => ({ path, stages })),
    untracked,
    ignored,
  };
}

/** The letters of the short format, by the bit set of stages. */
export const UNMERGED_CODES: Record<number, string> = {
  1: "DD",
  2: "AU",
  3: "UD",
  4: "UA",
  5: "DU",
  6: "AA",
  7: "UU",
};

const UNMERGED_WORDS: Record<number, string> = {
  1: "both deleted:",
  2: "added by us:",
  3: "deleted by them:",
  4: "added by them:",
  5: "deleted by us:",
  6: "both added:",
  7: "both modified:",
};

/** How far a branch is from its upstream. */
export function aheadBehind(context: Context, a: ObjectId, b: ObjectId): [number, number] {
  if (a === b) return [0, 0];
  const count = (include: ObjectId, exclude: ObjectId): number => {
    let n = 0;
    for (const _ of walkCommits(context.repo.objects, { include: [include], exclude: [exclude] })) {
      n++;
    }
    return n;
  };
  return [count(a, b), count(b, a)];
}

/** The lines about a branch's upstream. */
export function trackingText(
  context: Context,
  branch: ByteString,
  full: boolean,
  advice = context.config.bool("advice.statushints", true),
): ByteString {
  const { repo } = context;
  const upstream = trackingRef(repo, branch);
  if (upstream === undefined) return "";
  const short = shortenRef(repo, upstream, false);
  const theirs = repo.refs.id(upstream);
  if (theirs === undefined) {
    return `The upstream '${short}' no longer exists.\n` +
      `${advice ? "  (to forget it: git branch --unset-upstream)\n" : ""}`;
  }
  const own = repo.refs.id(`refs/heads/${branch}`);
  if (own === undefined) return "";
  if (own === theirs) return `Your branch is up to date with '${short}'.\n`;
  if (!full) {
    return `This branch differs from '${short}'.\n` +
      `${advice ? "  (to count the commits: git status --ahead-behind)\n" : ""}`;
  }
  const [ahead, behind] = aheadBehind(context, own, theirs);
  const commits = (n: number): string => `${n} commit${n === 1 ? "" : "s"}`;
  if (behind === 0) {
    return `Your branch is ahead of '${short}' by ${commits(ahead)}.\n${
      advice ? "  (to send them: git push)\n" : ""
    }`;
  }
  if (ahead === 0) {
    return `Your branch is behind '${short}' by ${commits(behind)}.\n` +
      `${advice ? "  (to catch up: git pull)\n" : ""}`;
  }
  return `Your branch and '${short}' have diverged.\n` +
    `Commits only here: ${ahead}. Commits only there: ${behind}.\n` +
    `${advice ? "  (to combine them: git pull)\n" : ""}`;
}

/** Whether the status detects renames. */
export function renamesSetting(context: Context): boolean {
  const { config } = context;
  for (const key of ["status.renames", "diff.renames"]) {
    const text = config.entry(key)?.value?.toLowerCase();
    if (text === "copies" || text === "copy") return true;
    if (config.has(key)) return config.bool(key, true);
  }
  return true;
}

/** The long form of status, for terminals and commit templates. */
export function longStatus(
  context: Context,
  info: StatusInfo,
  options: LongStatusOptions,
): { text: ByteString; committable: boolean } {
  const { repo } = context;
  const hints = options.hints ??
    (context.config.bool("advice.statushints", true) && !options.template);
  const relative = context.config.bool("status.relativepaths", true);
  const shown = (path: ByteString): ByteString =>
    quotePath(
      relative ? relativeToPrefix(path, context.prefix) : path,
      context.config.bool("core.quotepath", true),
    );
  let out = "";
  const head = repo.refs.read("HEAD");
  const initial = repo.head() === undefined;
  const paint = options.paint ?? plainPaint;
  if (head?.kind === "symbolic") {
    const branch = head.target.replace(/^refs\/heads\//, "");
    out += `On branch ${paint("branch", branch)}\n`;
    const tracking = initial ? "" : trackingText(context, branch, options.aheadBehind, hints);
    if (tracking !== "") out += `${tracking}\n`;
  } else if (head !== undefined) {
    const { words, name } = detachedLine(context);
    out += `${paint("nobranch", words)}${name}\n`;
  }
  out += operationText(context, {
    unmerged: info.unmerged.length > 0,
    dirty: info.unstaged.length > 0,
    hints,
    amend: options.amend ?? false,
  }) + sparseText(context);
  if (initial) {
    out += options.template || options.committing ? "\nInitial commit\n\n" : "\nNo commits yet\n\n";
  }
  const pad = (label: string, width: number): string => label.padEnd(width);
  const labels: Record<string, string> = {
    A: "new file:",
    D: "deleted:",
    M: "modified:",
    R: "renamed:",
    C: "copied:",
    T: "typechange:",
  };
  const committable = info.staged.length > 0 ||
    (mergeInProgress(context) && info.unmerged.length === 0);
  if (info.staged.length > 0) {
    out += "Changes to be committed:\n";
    if (hints && !concluding(context)) {
      const restore = initial
        ? "  (to unstage: git rm --cached PATH)\n"
        : options.amend
        ? "  (to unstage: git restore --staged --source=HEAD^1 PATH)\n"
        : "  (to unstage: git restore --staged PATH)\n";
      out += restore;
    }
    for (const pair of info.staged) {
      const name = pair.status === "R" || pair.status === "C"
        ? `${shown(pair.old.path)} -> ${shown(pair.new.path)}`
        : shown(pair.new.path);
      out += `\t${paint("added", `${pad(labels[pair.status]!, 12)}${name}`)}\n`;
    }
    out += "\n";
  }
  if (info.unmerged.length > 0) {
    out += "Unmerged paths:\n";
    if (hints) {
      if (!initial && !concluding(context)) {
        out += "  (to unstage: git restore --staged PATH)\n";
      }
      const both = info.unmerged.some(({ stages }) => stages === 1),
        deleted = info.unmerged.some(({ stages }) => stages === 3 || stages === 5),
        other = info.unmerged.some(({ stages }) => stages % 2 === 0 || stages === 7);
      if (!deleted && !both) out += "  (once resolved: git add PATH)\n";
      else if (!other && !deleted && both) out += "  (to accept the deletion: git rm PATH)\n";
      else out += "  (once resolved: git add PATH, or git rm PATH to delete it)\n";
    }
    for (const { path, stages } of info.unmerged) {
      out += `\t${paint("unmerged", `${pad(UNMERGED_WORDS[stages]!, 17)}${shown(path)}`)}\n`;
    }
    out += "\n";
  }
  out = listUnstaged(info, out, hints, paint, pad, labels, shown);
  const limit = submoduleLimit(context);
  out = summariseSubmodules(limit, context, out, options, info);
  const group = (title: string, hint: string, paths: ByteString[]): void => {
    if (paths.length === 0) return;
    out += `${title}\n`;
    if (hints) out += `${hint}\n`;
    out += options.columns === undefined
      ? paths.map((path) => `\t${paint("untracked", shown(path))}\n`).join("")
      : formatColumns(paths.map(shown), options.columns, {
        width: terminalColumns(context) - 1,
        indent: "\t",
      });
    out += "\n";
  };
  if (options.untrackedShown) {
    group(
      "Untracked files:",
      "  (to track: git add PATH)",
      info.untracked,
    );
    if (options.ignoredShown) {
      group(
        "Ignored files:",
        "  (to track all the same: git add -f PATH)",
        info.ignored,
      );
    }
  } else if (committable) {
    out += `This leaves out untracked files${hints ? " (to list them: git status -u)" : ""}\n`;
  }
  let tail = "";
  tail = explainNothingToCommit(committable, options, tail, info, hints, initial);
  if (options.comment !== undefined) {
    out = out.replace(/\n$/, "").split("\n").map((line) =>
      line === ""
        ? options.comment
        : line.startsWith("\t")
        ? options.comment + line
        : `${options.comment} ${line}`
    ).join("\n") + "\n";
  }
  return { text: out + tail, committable };
}

function explainNothingToCommit(
  committable: boolean,
  options: LongStatusOptions,
  tail: string,
  info: StatusInfo,
  hints: boolean,
  initial: boolean,
) {
  if (!committable && !options.template) {
    if (options.amend) tail += "No changes\n";
    else if (info.unstaged.length > 0 || info.unmerged.length > 0) {
      tail += hints
        ? "no changes added to commit; stage some with 'git add', or all with 'git commit -a'\n"
        : "no changes added to commit\n";
    } else if (info.untracked.length > 0) {
      tail += hints
        ? "nothing added to commit; 'git add' starts tracking a file\n"
        : "nothing added to commit; there are only untracked files\n";
    } else if (initial) {
      tail += hints
        ? "nothing to commit; make a file, and stage it with 'git add'\n"
        : "nothing to commit\n";
    } else if (!options.untrackedShown) {
      tail += hints ? "nothing to commit among the tracked files\n" : "nothing to commit\n";
    } else tail += "nothing to commit, working tree clean\n";
  }
  return tail;
}

function summariseSubmodules(
  limit: number,
  context: Context,
  out: string,
  options: LongStatusOptions,
  info: StatusInfo,
) {
  if (limit !== 0) {
    const section = (title: string, pairs: readonly DiffPair[]): void => {
      const text = submoduleSummary(
        context,
        pairs.filter((pair) =>
          submoduleSetting(
            context.repo,
            readSubmodules(context.repo).get(pair.new.path),
            "ignore",
          ) !==
            "all"
        ),
        limit,
      );
      if (text !== "") out += `${title}\n\n${text}`;
    };
    if (options.ignoreSubmodules !== "all") {
      section("Staged commits of submodules:", info.staged);
      section("Unstaged commits of submodules:", info.unstaged);
    }
  }
  return out;
}

function listUnstaged(
  info: StatusInfo,
  out: string,
  hints: boolean,
  paint: StatusPaint,
  pad: (label: string, width: number) => string,
  labels: Record<string, string>,
  shown: (path: ByteString) => ByteString,
) {
  if (info.unstaged.length > 0) {
    out += "Changes not staged for commit:\n";
    if (hints) {
      const removal = info.unstaged.some((pair) => pair.status === "D");
      out += removal
        ? "  (to stage: git add PATH, or git rm PATH for a deletion)\n"
        : "  (to stage: git add PATH)\n";
      out += "  (to undo the change: git restore PATH)\n";
      if (info.unstaged.some((pair) => pair.new.dirty)) {
        out += "  (changes within a submodule must be committed there first)\n";
      }
    }
    for (const pair of info.unstaged) {
      const inside = pair.new.submodule;
      const notes = inside === undefined ? [] : [
        ...(inside.commits ? ["new commits"] : []),
        ...(inside.modified ? ["modified content"] : []),
        ...(inside.untracked ? ["untracked content"] : []),
      ];
      out += `\t${paint("changed", `${pad(labels[pair.status]!, 12)}${shown(pair.new.path)}`)}${
        notes.length === 0 ? "" : ` (${notes.join(", ")})`
      }\n`;
    }
    out += "\n";
  }
  return out;
}

/** How many commits of each submodule are shown; 0 for none, negative for all. */
function submoduleLimit(context: Context): number {
  const value = context.config.entry("status.submodulesummary");
  if (value === undefined) return 0;
  if (value.value !== undefined && /^-?\d+$/.test(value.value)) return Number(value.value);
  return context.config.bool("status.submodulesummary", false) ? -1 : 0;
}

/** Whether the next commit concludes a merge or a cherry-pick. */
function concluding(context: Context): boolean {
  return mergeInProgress(context) ||
    stat(`${context.repo.paths.gitDir}/CHERRY_PICK_HEAD`) !== undefined;
}

function mergeInProgress(context: Context): boolean {
  return stat(`${context.repo.paths.gitDir}/MERGE_HEAD`) !== undefined;
}

interface LongStatusOptions {
  /** Put in front of every line. */
  comment?: string;
  amend?: boolean;
  verbose?: number;
  untrackedShown: boolean;
  ignoredShown: boolean;
  aheadBehind: boolean;
  /** The text goes into a commit message's template. */
  template?: boolean;
  committing?: boolean;
  columns?: ColumnLayout | undefined;
  ignoreSubmodules?: ByteString | undefined;
  paint?: StatusPaint;
  hints?: boolean;
}
