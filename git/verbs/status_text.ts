/**
 * The long format of `status`; `commit` puts the same text under its message.
 *
 * @module
 */
import { type ByteString, splitLines } from "../_bytes.ts";
import { StatThread } from "../worktree/stat_thread.ts";
import { stat } from "../_files.ts";
import { COLOR_RESET, colorSequence } from "../color.ts";
import { type ColumnLayout, formatColumns } from "../text/columns.ts";
import { detectRenames } from "../diff/rename.ts";
import type { DiffPair } from "../diff/tree_diff.ts";
import type { GitIndex } from "../index_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { quotePath, relativeToPrefix } from "../text/quote.ts";
import { shortenRef } from "../refs/ref_filter.ts";
import { walkCommits } from "../rev_list.ts";
import { trackingRef } from "../revision.ts";
import {
  diffIndexWorktree,
  diffTreeIndex,
  listUntracked,
  type SubmoduleIgnore,
} from "../worktree/status.ts";
import { readSubmodules, submoduleSetting } from "../worktree/submodules.ts";
import { terminalColumns } from "./diff_output.ts";
import { makePathspec } from "./revisions.ts";
import type { Context } from "./context.ts";
import {
  detachedLine,
  formatRemarks,
  operationText,
  type Remark,
  sparseText,
} from "./_operation_state.ts";
import { submoduleSummary } from "./submodule_summary.ts";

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
      limit: context.config.int("status.renamelimit") ?? context.config.int("diff.renamelimit") ??
        1000,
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

/** A branch's upstream, and the commits that only one of the two has, if they were counted. */
export interface Upstream {
  readonly name: ByteString;
  readonly relation: "ahead" | "behind" | "different" | "diverged" | "equal" | "gone";
  readonly ahead?: number;
  readonly behind?: number;
}

/** By whether the branch has commits of its own, and then by whether the upstream has. */
const RELATIONS = [["equal", "behind"], ["ahead", "diverged"]] as const;

/** Compares a branch with its upstream, if it has one. Only with `counts` is history walked. */
export function upstreamOf(
  context: Context,
  branch: ByteString,
  counts: boolean,
): Upstream | undefined {
  const { repo } = context;
  const ref = trackingRef(repo, branch);
  if (ref === undefined) return undefined;

  const name = shortenRef(repo, ref, false);
  const [here, there] = [`refs/heads/${branch}`, ref].map((tip) => repo.refs.id(tip));
  if (here && there && (counts || here === there)) {
    const [ahead, behind] = aheadBehind(context, here, there);
    return { name, ahead, behind, relation: RELATIONS[ahead > 0 ? 1 : 0][behind > 0 ? 1 : 0] };
  }
  return { name, relation: here && there ? "different" : "gone" };
}

function upstreamRemark({ name, relation, ahead = 0, behind = 0 }: Upstream): Remark {
  const distance = `'${name}' by ${ahead + behind} commit${ahead + behind === 1 ? "" : "s"}`;
  return {
    ahead: { lines: [`Your branch is ahead of ${distance}.`], hints: ["to send them: git push"] },
    behind: { lines: [`Your branch is behind ${distance}.`], hints: ["to catch up: git pull"] },
    different: {
      lines: [`This branch differs from '${name}'.`],
      hints: ["to count the commits: git status --ahead-behind"],
    },
    diverged: {
      lines: [
        `Your branch and '${name}' have diverged.`,
        `Commits only here: ${ahead}. Commits only there: ${behind}.`,
      ],
      hints: ["to combine them: git pull"],
    },
    equal: { lines: [`Your branch is up to date with '${name}'.`] },
    gone: {
      lines: [`The upstream '${name}' no longer exists.`],
      hints: ["to forget it: git branch --unset-upstream"],
    },
  }[relation];
}

/** The lines about a branch's upstream. */
export function trackingText(
  context: Context,
  branch: ByteString,
  counts: boolean,
  showsHints = context.config.bool("advice.statushints", true),
): ByteString {
  const upstream = upstreamOf(context, branch, counts);
  return formatRemarks(upstream ? [upstreamRemark(upstream)] : [], showsHints);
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

const CHANGE_WORDS: Record<string, string> = {
  A: "new file:",
  C: "copied:",
  D: "deleted:",
  M: "modified:",
  R: "renamed:",
  T: "typechange:",
};
/** The columns at which paths start, behind the words for a change and for a conflict. */
const CHANGE_WIDTH = 12;
const UNMERGED_WIDTH = 17;

const SUBMODULE_NOTES = [
  ["commits", "new commits"],
  ["modified", "modified content"],
  ["untracked", "untracked content"],
] as const;

/** A list of paths under a heading. `hints` says of each hint whether it applies. */
interface Listing {
  title: string;
  hints: Record<string, boolean>;
  rows: ByteString;
}

/** The parts of one long status. Each is a text of whole lines, and empty if it has no news. */
class LongStatus {
  readonly #context: Context;
  readonly #info: StatusInfo;
  readonly #options: LongStatusOptions;
  readonly #paint: StatusPaint;
  readonly #showsHints: boolean;
  readonly #isUnborn: boolean;
  readonly #base: ByteString;
  readonly #quotesAll: boolean;
  readonly #hasContent: boolean;

  constructor(context: Context, info: StatusInfo, options: LongStatusOptions) {
    const { config } = context;
    this.#context = context;
    this.#info = info;
    this.#options = options;
    this.#paint = options.paint ?? plainPaint;
    this.#showsHints = options.hints ??
      (!options.template && config.bool("advice.statushints", true));
    this.#isUnborn = context.repo.head() === undefined;
    this.#base = config.bool("status.relativepaths", true) ? context.prefix : "";
    this.#quotesAll = config.bool("core.quotepath", true);
    this.#hasContent = info.staged.length > 0 ||
      (info.unmerged.length === 0 && mergeInProgress(context));
  }

  /** Everything but the verdict. */
  body(): ByteString {
    const { unmerged, unstaged } = this.#info;
    const { amend = false, template, committing } = this.#options;
    const state = { unmerged: unmerged.length > 0, dirty: unstaged.length > 0, amend };
    const beginning = template || committing ? "Initial commit" : "No commits yet";
    return [
      this.#position(),
      operationText(this.#context, { ...state, hints: this.#showsHints }),
      sparseText(this.#context),
      this.#isUnborn ? `\n${beginning}\n\n` : "",
      this.#format(this.#trackedListings()),
      this.#submodules(),
      this.#others(),
    ].join("");
  }

  /** Why there is nothing to commit, in a sentence whose start scripts match. */
  verdict(): ByteString {
    const { unstaged, unmerged, untracked } = this.#info;
    const { template, amend, untrackedShown } = this.#options;
    if (this.#hasContent || template) return "";

    const edits = unstaged.length + unmerged.length;
    const canStage = edits + untracked.length > 0;
    const sentence = [
      edits > 0 ? "no changes" : "nothing",
      canStage && " added",
      " to commit",
      !canStage && untrackedShown && !this.#isUnborn && ", working tree clean",
      (canStage || this.#isUnborn) && this.#showsHints && "; stage files with 'git add'",
    ].filter(Boolean).join("");
    return `${amend ? "The amended commit would be empty" : sentence}\n`;
  }

  #position(): ByteString {
    const context = this.#context;
    const head = context.repo.refs.read("HEAD");
    if (head === undefined) return "";
    if (head.kind !== "symbolic") {
      const { words, name } = detachedLine(context);
      return `${this.#paint("nobranch", words)}${name}\n`;
    }

    const branch = head.target.replace(/^refs\/heads\//, "");
    const upstream = this.#isUnborn
      ? ""
      : trackingText(context, branch, this.#options.aheadBehind, this.#showsHints);
    return `On branch ${this.#paint("branch", branch)}\n${upstream && `${upstream}\n`}`;
  }

  #format(listings: Listing[]): ByteString {
    return listings.filter(({ rows }) => rows !== "").map(({ title, hints, rows }) => {
      const heading = { lines: [title], hints: Object.keys(hints).filter((hint) => hints[hint]) };
      return `${formatRemarks([heading], this.#showsHints)}${rows}\n`;
    }).join("");
  }

  #path(path: ByteString): ByteString {
    return quotePath(relativeToPrefix(path, this.#base), this.#quotesAll);
  }

  #changeRow(slot: "added" | "changed", { status, old, new: now }: DiffPair): ByteString {
    const source = status === "R" || status === "C" ? `${this.#path(old.path)} -> ` : "";
    const text = CHANGE_WORDS[status]!.padEnd(CHANGE_WIDTH) + source + this.#path(now.path);
    const notes = SUBMODULE_NOTES.filter(([key]) => slot === "changed" && now.submodule?.[key])
      .map(([, note]) => note).join(", ");
    return `\t${this.#paint(slot, text)}${notes && ` (${notes})`}\n`;
  }

  #trackedListings(): Listing[] {
    const { staged, unmerged, unstaged } = this.#info;
    const mayUnstage = !concluding(this.#context);
    const source = this.#options.amend ? " --source=HEAD^1" : "";
    const unstage = this.#isUnborn ? "rm --cached" : `restore --staged${source}`;

    return [{
      title: "Changes to be committed:",
      hints: { [`to unstage: git ${unstage} PATH`]: mayUnstage },
      rows: staged.map((pair) => this.#changeRow("added", pair)).join(""),
    }, {
      title: "Unmerged paths:",
      hints: {
        "to unstage: git restore --staged PATH": mayUnstage && !this.#isUnborn,
        "once resolved: git add PATH, or git rm PATH to delete it": true,
      },
      rows: unmerged.map(({ path, stages }) => {
        const text = UNMERGED_WORDS[stages]!.padEnd(UNMERGED_WIDTH) + this.#path(path);
        return `\t${this.#paint("unmerged", text)}\n`;
      }).join(""),
    }, {
      title: "Changes not staged for commit:",
      hints: {
        "to stage: git add PATH": true,
        "to undo the change: git restore PATH": true,
        "changes within a submodule must be committed there first": unstaged
          .some((pair) => pair.new.dirty),
      },
      rows: unstaged.map((pair) => this.#changeRow("changed", pair)).join(""),
    }];
  }

  #submodules(): ByteString {
    const { repo } = this.#context;
    const limit = submoduleLimit(this.#context);
    if (limit === 0 || this.#options.ignoreSubmodules === "all") return "";

    const submodules = readSubmodules(repo);
    const isWatched = (pair: DiffPair): boolean =>
      submoduleSetting(repo, submodules.get(pair.new.path), "ignore") !== "all";
    const groups = { Staged: this.#info.staged, Unstaged: this.#info.unstaged };
    return Object.entries(groups).map(([kind, pairs]) => {
      const summary = submoduleSummary(this.#context, pairs.filter(isWatched), limit);
      return summary && `${kind} commits of submodules:\n\n${summary}`;
    }).join("");
  }

  /** The files that the index does not have. */
  #others(): ByteString {
    const { untrackedShown, ignoredShown } = this.#options;
    if (!untrackedShown) {
      const hint = this.#showsHints ? " (to list them: git status -u)" : "";
      return this.#hasContent ? `This leaves out untracked files${hint}\n` : "";
    }
    return this.#format([{
      title: "Untracked files:",
      hints: { "to track: git add PATH": true },
      rows: this.#nameRows(this.#info.untracked),
    }, {
      title: "Ignored files:",
      hints: { "to track all the same: git add -f PATH": true },
      rows: this.#nameRows(ignoredShown ? this.#info.ignored : []),
    }]);
  }

  #nameRows(paths: ByteString[]): ByteString {
    const { columns } = this.#options;
    const names = paths.map((path) => this.#path(path));
    if (columns === undefined || names.length === 0) {
      return names.map((name) => `\t${this.#paint("untracked", name)}\n`).join("");
    }
    const width = terminalColumns(this.#context) - 1;
    return formatColumns(names, columns, { width, indent: "\t" });
  }
}

/** The long form of status, for terminals and commit templates. */
export function longStatus(
  context: Context,
  info: StatusInfo,
  options: LongStatusOptions,
): { text: ByteString } {
  const status = new LongStatus(context, info, options);
  const { comment } = options;
  const commented = (line: ByteString) => comment + (/^[\t\n]/.test(line) ? "" : " ") + line;
  const body = comment === undefined
    ? status.body()
    : splitLines(status.body()).map(commented).join("");
  return { text: body + status.verdict() };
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
