/**
 * The means by which an intended difference states our result. It starts from what Git did, from
 * what was there before, or from what Git does with other commands.
 *
 * @module
 */
import type { DiskState } from "./_test_disk_state.ts";
import { blobId, worktreeFiles } from "./_test_kept_work.ts";
import type { Ran } from "./_test_support.ts";

/** What the real Git has done. */
export interface GitOutcome {
  git: Ran;
  /** The disk, and under `exit code` and `output` the command's result. */
  state: DiskState;
  /** Runs the real Git on its side, after the command, and returns the output. */
  askGit(...args: string[]): string;
}

/** A step after which the two sides differ. */
export interface Case extends GitOutcome {
  folder: string;
  line: string;
  /** The step as a command of the shell. */
  command: string;
  ours: Ran;
  /** Both sides before the command. */
  before: DiskState;
  ourState: DiskState;
  /** Whether a tracked file had become a folder, or a tracked folder a file. */
  replaced: boolean;
  /** Runs the real Git on our side. */
  askOurs(...args: string[]): string;
  /** Runs a script in place of the step, on a copy of Git's side as it was before. */
  gitInstead(script: string): Promise<GitOutcome>;
}

const OBJECT_ID = /\b[0-9a-f]{40}\b/g;
const WORKTREE = /^[rvw]\/(?!(.*\/)?\.git(\/|$))/;

/** Whether a key is a file or folder of a working tree. */
export function isInWorktree(key: string): boolean {
  return WORKTREE.test(key);
}

/** The key of the Git directory in which a step runs. */
export function gitDirectory({ folder, before }: Case): string {
  const pointer = before.get(`${folder}/.git`);
  return pointer === undefined ? `${folder}/.git` : `r/${/\.git\/.*/.exec(pointer)}`;
}

/** The entries of the index that a step uses, by path and stage. */
export function entriesOf(step: Case, state: DiskState): Map<string, string> {
  const start = `${gitDirectory(step)}/index/`;
  return new Map(
    [...state].flatMap(([key, value]) =>
      key.startsWith(start) ? [[key.slice(start.length), value]] : []
    ),
  );
}

/** The files of a tree, each as an index would have it. */
function filesOf(ask: Case["askGit"], tree: string): Map<string, string> {
  const rows = ask("ls-tree", "-rz", "--full-tree", tree).matchAll(/(\d+) \w+ (\w+)\t([^\0]*)/g);
  const decode = (path: string) =>
    new TextDecoder().decode(Uint8Array.from(path, (c) => c.charCodeAt(0)));
  return new Map(Array.from(rows, ([, mode, id, path]) => [decode(path!), `${mode} ${id}`]));
}

/**
 * Whether a stash of ours holds what was there before, and nothing else: the index, and each file
 * that the command has taken away.
 */
export function isSnapshot(step: Case, id: string): boolean {
  const { askOurs, before, folder, ourState } = step;
  const index = new Map(
    Array.from(entriesOf(step, before), ([path, entry]) => [path, entry.slice(0, 47)]),
  );
  const staged = filesOf(askOurs, `${id}^2`);
  const saved = new Map([...filesOf(askOurs, id), ...filesOf(askOurs, `${id}^3`)]);

  const files = worktreeFiles(before);
  const isFile = (path: string, entry = "") => {
    const text = files.get(`${folder}/${path}`);
    return text !== undefined &&
      [text, text.replaceAll("\r\n", "\n")].some((one) => entry.endsWith(blobId(one)));
  };
  const taken = [...files.keys()]
    .filter((key) => key.startsWith(`${folder}/`) && ourState.get(key) !== before.get(key))
    .map((key) => key.slice(folder.length + 1));

  return staged.size === index.size &&
    [...staged].every(([path, entry]) => index.get(path) === entry) &&
    [...saved].every(([path, entry]) =>
      isFile(path, entry) || index.get(path) === entry || entry.startsWith("160000")
    ) &&
    taken.every((path) => isFile(path, saved.get(path)) || isFile(path, index.get(path)));
}

/** The state that our side must have. */
export class Result {
  readonly state: DiskState;
  readonly #step: Case;

  constructor(step: Case, start: DiskState) {
    this.#step = step;
    this.state = new Map(start);
  }

  exit(code: number): this {
    return this.put("exit code", `${code}`);
  }

  /** Sets or deletes a value. A file brings its folders along, and takes the empty ones away. */
  put(key: string, value: string | undefined): this {
    const { state } = this;
    if (value === undefined) state.delete(key);
    else state.set(key, value);

    const parent = key.replace(/[^/]+\/?$/, "");
    if (!isInWorktree(key) || parent.length <= "r/".length) return this;
    const isUsed = [...state.keys()].some((other) => other !== parent && other.startsWith(parent));
    return this.put(parent, isUsed ? "folder" : undefined);
  }

  /** Takes some values from another state. */
  from(source: DiskState, isMeant: (key: string) => unknown): this {
    for (const key of [...this.state.keys()].filter(isMeant)) this.state.delete(key);
    for (const [key, value] of source) if (isMeant(key)) this.put(key, value);
    return this;
  }

  /** Takes some values from the state before the step. */
  keeping(isMeant: (key: string) => unknown): this {
    return this.from(this.#step.before, isMeant);
  }

  /** Changes each value. */
  replacing(pattern: RegExp | string, text: string): this {
    for (const [key, value] of this.state) this.state.set(key, value.replaceAll(pattern, text));
    return this;
  }

  /** Puts our commits in the place of those of Git that they stand for. */
  withCommits(standsFor: (ours: string, gits: string) => boolean): this {
    for (const [key, value] of this.state) {
      if (key.includes("/index/") || isInWorktree(key)) continue;
      const ourIds = this.#step.ourState.get(key)?.match(OBJECT_ID) ?? [];
      for (const [at, id] of (value.match(OBJECT_ID) ?? []).entries()) {
        const ours = ourIds[at] ?? id;
        if (ours !== id && standsFor(ours, id)) this.replacing(id, ours);
      }
    }
    return this;
  }

  /** Puts a stash with all that was there before in the place of Git's, on the same commit. */
  withWholeStash(askGit = this.#step.askGit): this {
    const step = this.#step;
    return this.withCommits((ours, gits) =>
      step.askOurs("rev-parse", `${ours}^`) === askGit("rev-parse", `${gits}^`) &&
      isSnapshot(step, ours)
    );
  }

  /** Takes those of our values that say the same as Git's, in another one of the correct ways. */
  withEquivalents(meaning: (value: string, key: string) => string): this {
    for (const [key, value] of this.state) {
      const ours = this.#step.ourState.get(key) ?? value;
      if (ours !== value && meaning(ours, key) === meaning(value, key)) this.state.set(key, ours);
    }
    return this;
  }
}

/** Git's result. */
export function asGit(step: Case): Result {
  return new Result(step, step.state);
}

/** Git's result of a script. */
export async function asGitWith(step: Case, script: string): Promise<Result> {
  return new Result(step, (await step.gitInstead(script)).state);
}

/** A refusal: nothing has changed. */
export function unchanged(step: Case, code: number): Result {
  return new Result(step, step.before).exit(code);
}

/** A refusal after the command has made its notes: no file and no entry has changed. */
export function filesUnchanged(step: Case, code: number): Result {
  return asGit(step).keeping((key) => isInWorktree(key) || key.includes("/index/")).exit(code);
}
