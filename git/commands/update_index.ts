/**
 * `update-index`: entries of the index, one by one.
 *
 * @module
 */
import { type ByteString, joinLines } from "../_bytes.ts";
import { lstat } from "../_files.ts";
import { type GitIndex, type IndexEntry, makeEntry, unresolve } from "../index_file.ts";
import { isObjectId } from "../objects/hash_algorithm.ts";
import { MemoryObjectStore } from "../objects/object_store.ts";
import {
  isFileMode,
  isGitlinkMode,
  MODE_EXECUTABLE,
  MODE_FILE,
  recordedMode,
} from "../objects/objects.ts";
import { unquotePath } from "../text/quote.ts";
import { isSafePath } from "../worktree/safe_path.ts";
import { diffTreeIndex, submoduleHead, WorktreeComparer } from "../worktree/status.ts";
import { headTree } from "../verbs/head_tree.ts";
import { makePathspec } from "../verbs/revisions.ts";
import { die, Exit } from "../verbs/context.ts";
import { stageFile } from "../worktree.ts";
import type { Cli } from "./cli.ts";
import { usageError } from "../verbs/option_parser.ts";
import { linkAbove } from "../worktree/worktree_gate.ts";

/** Options that hold for the paths after them. */
const SWITCHES = [
  "--add",
  "--remove",
  "--force-remove",
  "--replace",
  "-q",
  "--unmerged",
  "--ignore-missing",
  "--info-only",
  "--verbose",
  "-z",
  "--ignore-submodules",
  "--ignore-skip-worktree-entries",
  "--unresolve",
];
const MARKS: Readonly<Record<string, Partial<IndexEntry>>> = {
  "--assume-unchanged": { assumeValid: true },
  "--no-assume-unchanged": { assumeValid: false },
  "--skip-worktree": { skipWorktree: true },
  "--no-skip-worktree": { skipWorktree: false },
  // We keep no such mark, but the paths after these options are still not to be staged.
  "--fsmonitor-valid": {},
  "--no-fsmonitor-valid": {},
};
/** Options for caches that only make Git faster. */
const CACHES = /^--(no-|force-)?(split-index|untracked-cache|fsmonitor)$/;

/** A change to the entry of one path, from whichever option or input. */
interface Edit {
  readonly path: ByteString;
  /** The options that must have come before it. */
  readonly needs?: readonly string[];
  /** The word for it under `--verbose`. */
  readonly verb?: string;
  apply(): void;
}

type Tracked = "file" | "nothing" | "skipped" | "submodule";
type Found = "content" | "folder" | "nothing" | "unreachable";
type Action = "drop" | "keep" | "mayDrop" | "stage";

/** How an entry catches up with the worktree. A combination that is not listed is an error. */
const CATCH_UP: Record<Found, Partial<Record<Tracked, Action>>> = {
  content: { file: "stage", nothing: "stage", skipped: "mayDrop", submodule: "stage" },
  folder: { file: "drop", skipped: "mayDrop", submodule: "keep" },
  nothing: { file: "drop", nothing: "drop", skipped: "mayDrop", submodule: "drop" },
  unreachable: {},
};

/** The situations in which an edit needs each option. */
const REASONS: Readonly<Record<string, string>> = {
  "--add": "is not tracked",
  "--remove": "is missing",
  "--replace": "would make one name both a file and a folder",
};

function failure(errors: readonly ByteString[]): Exit {
  const lines = errors.map((error) => `error: ${error}`);
  return new Exit(128, joinLines([...lines, "fatal: The index was left as it was"]));
}

function trackedAs(entry: IndexEntry | undefined): Tracked {
  if (entry === undefined) return "nothing";
  return entry.skipWorktree ? "skipped" : isGitlinkMode(entry.mode) ? "submodule" : "file";
}

/** A repository counts as content, since its commit can be staged. */
function foundAt({ repo }: Cli, path: ByteString): Found {
  if (linkAbove(repo, path) !== undefined) return "unreachable";
  const full = repo.worktreePath(path);
  const info = lstat(full);
  return !info ? "nothing" : info.isDirectory && !submoduleHead(full) ? "folder" : "content";
}

const CACHE_INFO = /^(?<mode>[0-7]+),(?<id>[0-9a-f]+),(?<path>.*)$/s;
const INDEX_INFO =
  /^(?<mode>[0-7]+) (?:\w+ )?(?<id>[0-9a-f]{40,64})(?: (?<stage>[0-3]))?\t(?<path>.*)$/s;

/** The entry that a text spells out in one of those two forms. */
function parseEntry(
  cli: Cli,
  form: RegExp,
  text: ByteString,
  quotes = false,
): IndexEntry | undefined {
  const { mode = "", id = "", stage = 0, path: name = "" } = form.exec(text)?.groups ?? {};
  const path = quotes && name.startsWith('"') ? unquotePath(name)?.path : name;
  if (path === undefined || !isObjectId(cli.repo.algorithm, id)) return undefined;
  return makeEntry(path, parseInt(mode, 8), id, Number(stage));
}

/** The entries that each option keeps out of the report of `--refresh`. */
const EXCUSES: Readonly<Record<string, (state: string, entry: { mode: number }) => boolean>> = {
  "--ignore-missing": (state) => state === "deleted",
  "--ignore-submodules": (_, { mode }) => isGitlinkMode(mode),
  "--unmerged": (state) => state === "unmerged",
  "-q": (state) => state !== "unmerged",
};

class IndexUpdate {
  readonly #cli: Cli;
  readonly #index: GitIndex;
  readonly #on = new Set<string>();
  #marks: Partial<IndexEntry> | undefined;
  #chmod: string | undefined;
  code = 0;

  constructor(cli: Cli, index: GitIndex) {
    this.#cli = cli;
    this.#index = index;
  }

  /** Renews the entries' stat data, and lists the paths whose states no option excuses. */
  #refresh(really: boolean): void {
    const comparer = new WorktreeComparer(this.#cli.repo, this.#index);
    const states = new Map(this.#index.entries.map((entry) => {
      const tested = really && entry.assumeValid ? { ...entry, assumeValid: false } : entry;
      return [entry, entry.stage === 0 ? comparer.state(tested, true) : "unmerged"];
    }));

    const excuses = [...this.#on].flatMap((option) => EXCUSES[option] ?? []);
    const lines = [...states]
      .filter(([entry, state]) => state !== "clean" && !excuses.some((fits) => fits(state, entry)))
      .map(([{ path, stage }]) => `${path}: needs ${stage === 0 ? "update" : "merge"}`);

    this.#cli.out(joinLines(new Set(lines)));
    if (lines.length > 0) this.code = 1;
  }

  /** Applies an edit, if the options allow it. */
  #commit({ path, needs = [], verb, apply }: Edit): void {
    const errors = needs.filter((option) => !this.#on.has(option))
      .map((option) => `'${path}' ${REASONS[option]}; pass ${option}`);
    if (errors.length > 0) throw failure(errors);

    apply();
    if (verb !== undefined && this.#on.has("--verbose")) this.#cli.out(`${verb} '${path}'\n`);
  }

  /** The options that it takes to give a path an entry. */
  #needsOf(path: ByteString): string[] {
    if (this.#index.hasPath(path)) return [];
    return this.#index.directoryConflict(path) ? ["--add", "--replace"] : ["--add"];
  }

  /** Tells whether a repository may contain a path, and warns if not. */
  #admits({ path, mode }: { path: ByteString; mode?: number }): boolean {
    const isSafe = isSafePath(path, mode);
    if (!isSafe) this.#cli.err(`Skipping '${path}', which a repository may not contain\n`);
    return isSafe;
  }

  /** The edit that brings an entry up to date with the worktree. */
  #catchUp(path: ByteString): Edit {
    const { repo } = this.#cli;
    const index = this.#index;
    const found = foundAt(this.#cli, path);
    const action = CATCH_UP[found][trackedAs(index.get(path))];
    if (action === undefined) {
      const why = found === "folder"
        ? "is a folder; name the files in it"
        : "leads through a symbolic link";
      throw failure([`'${path}' ${why}`]);
    }

    const storage = this.#on.has("--info-only")
      ? { store: new MemoryObjectStore(repo.algorithm) }
      : {};
    const dropsSkipped = this.#on.has("--remove") &&
      !this.#on.has("--ignore-skip-worktree-entries");
    const edits: Record<Action, Omit<Edit, "path">> = {
      drop: { needs: ["--remove"], apply: () => index.remove(path) },
      keep: { apply: () => {} },
      mayDrop: { apply: () => dropsSkipped && index.remove(path) },
      stage: { needs: this.#needsOf(path), apply: () => stageFile(repo, index, path, storage) },
    };
    return { path, verb: "add", ...edits[action] };
  }

  /** The edit that changes fields of an entry. Only a regular file can change its mode. */
  #amendment(path: ByteString, fields: Partial<IndexEntry>): Edit {
    const apply = () => {
      const entry = this.#index.get(path) ??
        die(`Cannot change the entry of '${path}': it has none`);
      if (fields.mode && !isFileMode(entry.mode)) {
        die(`Cannot change the mode of '${path}': it is not a regular file`);
      }
      this.#index.add({ ...entry, ...fields });
    };
    return { path, apply };
  }

  /** The edits that the options so far ask for. Those that concern only the index leave the file unread. */
  #editsOf(path: ByteString): Edit[] {
    const index = this.#index;
    const indexOnly: [isAsked: boolean, Edit][] = [
      [this.#on.has("--force-remove"), { path, verb: "remove", apply: () => index.remove(path) }],
      [this.#marks !== undefined, this.#amendment(path, this.#marks ?? {})],
      [this.#on.has("--unresolve"), {
        path,
        apply: () => unresolve(index, (other) => other === path),
      }],
    ];
    const edit = indexOnly.findLast(([isAsked]) => isAsked)?.[1] ?? this.#catchUp(path);
    if (this.#chmod === undefined) return [edit];

    const mode = this.#chmod === "+x" ? MODE_EXECUTABLE : MODE_FILE;
    return [edit, { ...this.#amendment(path, { mode }), verb: `chmod ${this.#chmod}` }];
  }

  path(argument: ByteString): void {
    this.#cli.demandWorkTree();
    const path = this.#cli.pathArgument(argument);
    for (const edit of this.#admits({ path }) ? this.#editsOf(path) : []) this.#commit(edit);
  }

  /** The edit that `--cacheinfo` spells out in the next argument, or in the next three. */
  #spelledEdit(args: ByteString[]): Edit {
    const text = args.splice(0, args[0]?.includes(",") ? 1 : 3).join(",");
    const entry = parseEntry(this.#cli, CACHE_INFO, text);
    if (entry === undefined) throw new Exit(129, "error: --cacheinfo takes MODE,ID,PATH\n");

    const apply = () => this.#index.add({ ...entry, mode: recordedMode(entry.mode) });
    return { path: entry.path, needs: this.#needsOf(entry.path), verb: "add", apply };
  }

  /** The edits in the input of `--index-info`, where mode 0 stands for a removal. */
  #listedEdits(): Edit[] {
    const index = this.#index;
    const isText = !this.#on.has("-z");
    const entries = Array.from(
      this.#cli.stdinLines(isText ? "\n" : "\0"),
      (line) =>
        parseEntry(this.#cli, INDEX_INFO, line, isText) ??
          die(`Expected a mode, an ID, a tab and a path, but read '${line}'`),
    );

    return entries.filter((entry) => this.#admits(entry)).map((entry) => ({
      path: entry.path,
      apply: () => entry.mode ? index.add(entry, { keepMerged: true }) : index.remove(entry.path),
    }));
  }

  /** Acts on an option, and takes its values from `args`. */
  option(name: ByteString, args: ByteString[]): void {
    const cli = this.#cli, index = this.#index;
    if (SWITCHES.includes(name)) this.#on.add(name);
    else if (name in MARKS) this.#marks = { ...this.#marks, ...MARKS[name] };
    else if (/^--chmod=[+-]x$/.test(name)) this.#chmod = name.slice(-2);
    else if (name === "--refresh" || name === "--really-refresh") {
      this.#refresh(name !== "--refresh");
    } else if (name === "--cacheinfo") this.#commit(this.#spelledEdit(args));
    else if (name === "--index-info") this.#listedEdits().forEach((edit) => this.#commit(edit));
    else if (name === "--") args.splice(0).forEach((path) => this.path(path));
    else if (name === "--stdin") {
      cli.stdinPaths(this.#on.has("-z")).forEach((path) => this.path(path));
    } else if (name === "--again" || name === "-g") {
      const pathspec = makePathspec(cli, args.length === 0 ? ["."] : args.splice(0));
      for (
        const { new: file } of diffTreeIndex(cli.repo, headTree(cli), index, {
          cached: true,
          pathspec,
        })
      ) if (file.mode !== 0) this.#commit(this.#catchUp(file.path));
    } else if (/^--(index-version|clear-resolve-undo|force-write-index)(=|$)/.test(name)) {
      if (name.startsWith("--index-version")) {
        const version = Number(name.split("=")[1] ?? args.shift());
        if (![2, 3, 4].includes(version)) {
          die(`The index's version must be 2, 3 or 4, not ${version}`);
        }
        index.version = version;
      }
      if (name === "--clear-resolve-undo") index.resolveUndo.clear();
      index.changed = true;
    } else if (name === "--test-untracked-cache") {
      die(`${name} is not supported by this Git`);
    } else if (!CACHES.test(name)) {
      throw usageError(
        `error: Unknown option ${name}`,
        "git update-index [options] [--] [PATH...]",
      );
    }
  }
}

/** `git update-index` */
export function run(cli: Cli, [...args]: ByteString[]): number {
  using lock = cli.repo.lockIndex();
  const index = cli.repo.readIndex();
  const update = new IndexUpdate(cli, index);
  for (let word = args.shift(); word !== undefined; word = args.shift()) {
    if (word.startsWith("-")) update.option(word, args);
    else update.path(word);
  }
  if (index.changed) cli.repo.writeIndex(index, lock);
  return update.code;
}
