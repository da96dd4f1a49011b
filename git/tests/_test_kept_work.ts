/**
 * The rule above all intended differences: each uncommitted byte that Git keeps, we keep, and we do
 * not crash.
 *
 * Work is kept if it is in a file, an index, a stash or a commit that a ref reaches. A merge may mix
 * it with other lines, so work is counted by the line. An edit that adds no line, such as a deletion
 * of lines or a change of line ends, is counted by the id of its whole file.
 *
 * @module
 */
import { createHash } from "node:crypto";
import type { DiskState } from "./_test_disk_state.ts";
import type { Ran } from "./_test_support.ts";

/** The repositories after a step. */
export interface Side {
  readonly state: DiskState;
  /** Prints all that some objects reach, in the format of `cat-file --batch`. */
  readObjects(ids: readonly string[]): Promise<string>;
}

const WORKTREE_FILE = /^[rvw]\/(?!(.*\/)?\.git(\/|$)).*[^/]$/s;
const UNCOMMITTED = /\/(index\/.*|stash|MERGE_AUTOSTASH|rebase-merge|rebase-apply)$/s;
const BRANCH = /\.git\/(.*\/)?(refs\/.*|HEAD|MERGE_HEAD)$/;
/** The lines of trees and of a stash's commits, and conflict markers. Nobody has typed them. */
const GENERATED =
  /\0|\b\w{40}\b|^(author|committer|WIP on|On|index on|untracked files on) |^[<=>|]{7}/;
/** The codes of a process that a signal has ended. 129 is also that of a usage error. */
const SIGNAL_CODES = { first: 130, last: 192 };

/** The files of the working trees, each with the content that its blob would have. */
export function worktreeFiles(state: DiskState): Map<string, string> {
  return new Map(
    [...state].filter(([key]) => WORKTREE_FILE.test(key))
      .map(([key, value]) => [key, value.replace(/^(executable\n|link to )/, "")]),
  );
}

/** The id of a blob whose bytes are the characters of a text. */
export function blobId(content: string): string {
  return createHash("sha1").update(`blob ${content.length}\0${content}`, "latin1").digest("hex");
}

/** The line by which `cat-file --batch` would announce a blob. */
function heading(content: string): string {
  return `${blobId(content)} blob ${content.length}`;
}

function idsIn(state: DiskState, isMeant: (key: string) => boolean): string[] {
  return [...state].flatMap(([key, value]) => isMeant(key) && value.match(/\b\w{40}\b/g) || []);
}

function linesOf(text: string): Set<string> {
  return new Set(text.split(/\r?\n/));
}

/** Takes the entries of trees out of a batch. Their binary ids may contain line feeds. */
function withoutTrees(batch: string): string {
  const headings = /\w{40} (?<type>\w+) (?<size>\d+)\n/g;
  let kept = "";
  let from = 0;
  for (let match = headings.exec(batch); match !== null; match = headings.exec(batch)) {
    const start = headings.lastIndex;
    headings.lastIndex += Number(match.groups!["size"]);
    if (match.groups!["type"] !== "tree") continue;

    kept += batch.slice(from, start);
    from = headings.lastIndex;
  }
  return kept + batch.slice(from);
}

/** The lines and headings of all that a state keeps. Only a reflog is not enough for that. */
async function keptIn({ state, readObjects }: Side): Promise<Set<string>> {
  const ids = idsIn(
    state,
    (key) => UNCOMMITTED.test(key) || (BRANCH.test(key) && !key.includes("/logs/")),
  );
  const files = [...worktreeFiles(state).values()].flatMap((text) => [heading(text), text]);
  return linesOf([...files, withoutTrees(await readObjects(ids))].join("\n"));
}

/** Describes the uncommitted work of `before` that Git has kept and we have not. */
export async function lostWork(before: DiskState, git: Side, ours: Side): Promise<string[]> {
  const [byGit, byUs] = [await keptIn(git), await keptIn(ours)];
  const missing = [...byGit].filter((line) => !byUs.has(line));
  if (missing.length === 0) return [];

  const history = idsIn(before, (key) => BRANCH.test(key) && !UNCOMMITTED.test(key));
  const committed = linesOf(await git.readObjects(history));
  const existing = await keptIn({ ...git, state: before });
  const lost = new Set(missing.filter((line) => existing.has(line) && !committed.has(line)));

  // A file that we merged has another id, and so has one whose line ends we converted.
  const ourFiles = worktreeFiles(ours.state);
  const isDiscarded = ([path, text]: [string, string]) => {
    const now = ourFiles.get(path);
    const converts = [...before].some(([key, value]) =>
      /(config|\.gitattributes)$/.test(key) && /autocrlf|text|eol/.test(value)
    );
    return lost.has(heading(text)) && !(converts && text.includes("\r")) && !/^<{7} /m.test(text) &&
      (now === undefined || committed.has(heading(now)));
  };
  return [
    ...[...lost].filter((line) => !GENERATED.test(line)).map((line) =>
      `lost the line ${JSON.stringify(line)}`
    ),
    ...[...worktreeFiles(before)].filter(isDiscarded).map(([path]) =>
      `lost the content of ${path}`
    ),
  ];
}

/** Describes how our command has crashed, if it has. */
export function crashOf(ran: Ran, git: DiskState, ours: DiskState): string[] {
  const isSignal = ran.code >= SIGNAL_CODES.first && ran.code <= SIGNAL_CODES.last;
  const heads = [...git.keys()].filter((key) => /^[^/]*(\/\.git|\.git)\/HEAD$/.test(key));
  return [
    ...ran.err.includes("unexpected failure") ? ["ours threw"] : [],
    ...isSignal ? [`ours ended with the code ${ran.code}`] : [],
    ...heads.filter((key) => !ours.has(key)).map((key) => `ours has no ${key}`),
  ];
}
