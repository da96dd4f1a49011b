/**
 * A repository with the verbs of the command line as methods.
 *
 * @module
 */
import { concatInSteps, runPaced } from "./history/steps.ts";
import { throwIfDenial } from "../_internal/permissions.ts";
import { currentBranch, throwIfDamaged } from "./revision.ts";
import { type ByteString, decodeText, encodeText, fromByteString, toByteString } from "./_bytes.ts";
import {
  absolutePath,
  directoryName,
  exists,
  isDirectory,
  isOutOfReach,
  makeDirectories,
  readTextIfAny,
  writeFile,
} from "./_files.ts";
import { inRealProcess, type ProcessOptions, withProcess } from "./_process.ts";
import { environmentWith } from "./system/program.ts";
import { canonicalKey } from "./config.ts";
import { GitError, type GitErrorReason } from "./errors.ts";
import { unmergedPaths } from "./index_file.ts";
import { type LongRead, runLongRead } from "./methods/long_read.ts";
import { type BlamedLine, blameText, type GitBlameOptions } from "./methods/blame_text.ts";
import {
  checkLogOptions,
  type GitLogOptions,
  listCommits,
  type LoggedCommit,
} from "./methods/history.ts";
import { readFiles, type ReadFilesOptions } from "./methods/read_files.ts";
import { type CallKind, CallQueue } from "./methods/call_queue.ts";
import {
  dateOf,
  idOf,
  literal,
  nameOf,
  refNames,
  refuseAmbiguous,
  revisionOf,
  uncheckedIdOf,
} from "./methods/names.ts";
import { diffArguments, type GitDiffOptions, textPatch } from "./methods/patch.ts";
import { storeSetting, textEntries } from "./methods/settings.ts";
import { checkCall, type ConfigValue, holdsOptions, misuse } from "./methods/signatures.ts";
import { type GitTransferOptions, transferOf } from "./methods/transfer.ts";
import type { ObjectId } from "./objects/hash_algorithm.ts";
import { status, type StatusEntry, type StatusOptions } from "./porcelain.ts";
import { isRefName } from "./refs/ref_name.ts";
import { OTHER_REPOSITORY, Repository } from "./repository.ts";
import { defaultRemoteName } from "./transport/remote.ts";
import { configuredTrack, createBranch } from "./verbs/create_branch.ts";
import { MissingObjects, prefetchChanges, withLazyFetch } from "./verbs/lazy_fetch.ts";
import type { Outcome } from "./verbs/nested.ts";
import { checkSettings, exportSettings, refuseUnreadSettings } from "./verbs/settings.ts";
import { add } from "./verbs/add.ts";
import type { Bisect } from "./verbs/bisect.ts";
import { deleteBranches } from "./verbs/branch.ts";
import type { PickAction, PickOptions } from "./verbs/cherry_pick.ts";
import { makeCommit } from "./verbs/commit.ts";
import { Context, Exit, type GlobalOptions } from "./verbs/context.ts";
import { init } from "./verbs/init.ts";
import { commitText } from "./verbs/commit_encoding.ts";
import { remove } from "./verbs/remove.ts";
import { reset } from "./verbs/reset.ts";
import { restore } from "./verbs/restore.ts";
import { switchBranch, switchTarget } from "./verbs/switch.ts";
import { deleteTags, makeTag } from "./verbs/tag.ts";
import type { CommitEditOptions, EditResult } from "./methods/commit_edit.ts";
import { commitFiles, type CommitFilesOptions, type FileUpdate } from "./methods/commit_files.ts";
import { refuseMarkers } from "./methods/conflict_markers.ts";
import { blameDamage } from "./methods/damage.ts";
import { copyChanges } from "./methods/file_changes.ts";
import { headRefs, type LockSleep, waitForRefs } from "./methods/lock_wait.ts";
import {
  type ChangedFile,
  changedFiles,
  type ChangedFilesOptions,
  findFile,
  type ListedEntry,
  listTree,
  type ListTreeOptions,
  mergeBase,
  readFile,
  textOf,
} from "./methods/trees.ts";
import { SwitchError } from "./worktree.ts";
import {
  loadBareMerge,
  loadBisect,
  loadCherryPick,
  loadClone,
  loadCommitEdit,
  loadFetch,
  loadLfs,
  loadMerge,
  loadPull,
  loadPush,
  loadRebase,
  loadResume,
  loadStash,
  loadUndoMerge,
  runCommand,
} from "./methods/on_demand.ts";

/**
 * Options of {@linkcode Git.open}, {@linkcode Git.init} and {@linkcode Git.clone}.
 *
 * @category The class Git
 */
export interface GitOptions {
  /**
   * Settings that win over all files, such as `{ "user.name": "Ada" }`. They are not stored.
   *
   * @default {none}
   */
  config?: Readonly<Record<string, ConfigValue>>;
  /**
   * The environment of commands and hooks. Default: this process's, without `GIT_DIR` and the like.
   */
  env?: Readonly<Record<string, string>>;
  /** Whether hooks run. Default true. */
  hooks?: boolean;
}

/**
 * The result of an operation that can stop at conflicts, such as a merge.
 *
 * @category The class Git
 */
export interface Integration {
  /** Where `HEAD`, or the branch that was named, is now. After a `dryRun`, where it would be. */
  head: ObjectId;
  /**
   * The paths in conflict; empty when it is finished. In a working tree, resolve and stage them before
   * {@linkcode Git.continue}.
   */
  conflicts: string[];
}

/**
 * A changed file, as {@linkcode Git.status} reports it.
 *
 * @category Start here
 */
export interface GitStatusEntry extends StatusEntry {
  /** The path as text, not as a byte string. */
  readonly path: string;
}

type Verb<T> = (context: Context) => T | Promise<T>;

/** Wraps a verb that is safe to repeat, so that a partial clone fetches for it without blocking. */
function repeatable<T>(verb: Verb<T>): Verb<T> {
  return (context) => withLazyFetch(context, () => verb(context));
}

async function loadPick(
  action: PickAction,
  revision: string,
  options: PickOptions,
): Promise<Verb<number>> {
  const { commitsOf, startPickOrNothing } = await loadCherryPick();
  const { refuseShallowEnd } = await loadBareMerge();

  return async (context) => {
    refuseAmbiguous(context, revision);
    const range = { names: [nameOf(revision)] };
    const { ids } = commitsOf(context, action, range);
    refuseShallowEnd(context, action, ids);
    await prefetchChanges(context, [], ids);
    return startPickOrNothing(context, action, range, options);
  };
}

/** An option that is false lifts the setting that says the opposite. */
function fastForwardOf(
  { fastForwardOnly, noFastForward }: { fastForwardOnly?: boolean; noFastForward?: boolean },
  configured: ByteString | undefined,
): "only" | "never" | "preferred" | undefined {
  if (fastForwardOnly) return "only";
  if (noFastForward) return "never";
  const option = configured === "only" ? fastForwardOnly : noFastForward;
  return option === false && configured !== undefined ? "preferred" : undefined;
}

/** The folder from which a repository is created: the current one, if the program may read it. */
function startFolder(directory: string): string {
  if (!isOutOfReach(encodeText(Deno.cwd()))) return Deno.cwd();

  const parent = directoryName(encodeText(directory));
  const folder = isOutOfReach(parent) ? encodeText(directory) : parent;
  makeDirectories(folder);
  return decodeText(folder);
}

function expectSuccess(code: number): void {
  if (code !== 0) throw new Exit(code);
}

/** The error for a verb or command that failed, with what it printed as the message. */
function failure({ code, out, err, error }: Outcome, reason?: GitErrorReason): GitError {
  const cause = error instanceof Exit ? error.cause : error;
  return new GitError(
    cause instanceof GitError ? cause.code : code === 129 ? "usage" : "refused",
    decodeText(err || out).replaceAll("':(literal)", "'").trim() || `failed with exit code ${code}`,
    { cause, reason: cause instanceof GitError ? cause.reason : reason, exitCode: code },
  );
}

/** An outcome whose `out` is set only after a failure, since an archive is too large to join at once. */
interface PiecedOutcome extends Outcome {
  pieces: Uint8Array[];
}

function outputOf(outcome: PiecedOutcome): Uint8Array[] {
  if (outcome.code !== 0) throw failure(outcome);
  return outcome.pieces;
}

function joinPieces(pieces: readonly Uint8Array[]): ByteString {
  return pieces.map((piece) => toByteString(piece)).join("");
}

/** The commands that read files' contents and change nothing, so that they are safe to repeat. */
const READERS = new Set(["archive", "blame", "cat-file", "diff", "grep", "log", "show"]);

/** The other commands that change nothing, whatever their options. */
const QUERIES = new Set([
  "count-objects",
  "describe",
  "diff-tree",
  "for-each-ref",
  "ls-files",
  "ls-tree",
  "merge-base",
  "name-rev",
  "rev-list",
  "rev-parse",
  "shortlog",
  "show-ref",
  "status",
]);

/**
 * A repository whose methods take and return ordinary strings. They run the same code as
 * `groundwork git`, so settings, hooks, reflogs, submodules and LFS behave the same way. Calls on
 * one instance run in order, except that reads pass a write that waits for a lock which is over a
 * second old. No editor or prompt opens, and nothing needs closing.
 *
 * Packs and commits that were read stay in a bounded cache, which all instances share. Each call
 * notices what other processes have changed, and no file stays open between calls.
 *
 * A long `log()`, `blame()` or `readFiles()` lets later calls start, which do not change its result.
 *
 * Methods reject with {@linkcode GitError}, whose message is Git's.
 *
 * On Deno, local work needs `--allow-read` and `--allow-write`, which may be limited to the
 * repository's folder. Settings files outside that list are not read. The other permissions are optional:
 *
 * - `--allow-env` for the user's settings. Without it, pass `user.name` and `user.email` in
 *   `config`.
 * - `--allow-net` for remotes.
 * - `--allow-run` for hooks, filters, signatures, credential helpers and SSH.
 * - `--allow-sys` for the `safe.directory` check, which is otherwise skipped.
 *
 * A method that needs a file which Deno denies rejects with Deno's `NotCapable`. Do not hide tracked
 * files with `--ignore-read`: they then look deleted.
 *
 * In a partial clone, the methods fetch missing objects inside your process. So does `run()` for
 * `clone`, `archive`, `blame`, `cat-file`, `diff`, `grep`, `log` and `show`. Other commands start a
 * child `deno`. That fails in a bundled or compiled application, and when the HTTP host runs in the
 * same thread.
 *
 * The lower-level API has `Repository`, `MemoryRepository`, functions such as `blame()`, and all of
 * `git/plumbing`. They run no hooks, ignore the user's settings and return byte strings.
 *
 * @example
 * ```ts
 * import { Git } from "@groundwork/std/git";
 * import { assertEquals } from "@std/assert";
 *
 * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
 * const git = await Git.init(await Deno.makeTempDir(), { config });
 * await Deno.writeTextFile(`${git.directory}/grüße.txt`, "hello\n");
 * await git.stage(["."]);
 * await git.commit("Greet");
 * assertEquals(await git.readTextFile("HEAD", "grüße.txt"), "hello\n");
 * await Deno.remove(git.directory, { recursive: true });
 * ```
 *
 * @category Start here
 */
export class Git {
  /** The top of the worktree, or the directory of a bare repository. */
  readonly directory: string;
  readonly #env: Record<string, string>;
  readonly #settings: GlobalOptions["overrides"];
  readonly #queue = new CallQueue();
  readonly #sleep: LockSleep = (delayMs, isLockOld) => this.#queue.sleep(delayMs, isLockOld);

  private constructor(directory: string, { config, env, hooks }: GitOptions) {
    this.directory = decodeText(absolutePath(encodeText(directory)));
    // The environment of another instance's command holds that instance's `config`.
    const inherited = () => inRealProcess(() => environmentWith(OTHER_REPOSITORY));
    this.#env = {
      ...env ? Object.fromEntries(textEntries(env)) : inherited(),
      GIT_EDITOR: ":",
      GIT_CEILING_DIRECTORIES: directoryName(this.directory),
    };
    this.#settings = textEntries({
      ...config,
      ...(hooks === false && { "core.hooksPath": "/dev/null" }),
    }).map(([key, value]) => [canonicalKey(encodeText(key)), encodeText(value)]);
  }

  /**
   * Opens the repository at a directory.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const { directory } = await Git.init(await Deno.makeTempDir(), { initialBranch: "main" });
   * const git = await Git.open(directory);
   * assertEquals(await git.currentBranch(), "main");
   * ```
   */
  static async open(directory: string, options: GitOptions = {}): Promise<Git> {
    const git = new Git(directory, checkCall("open", arguments, options));
    Repository.open(directory).close();
    await git.#call((context) => checkSettings(context, "rev-parse"));
    return git;
  }

  /**
   * Creates a repository. An existing repository keeps its history and its current branch.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const git = await Git.init(await Deno.makeTempDir(), { initialBranch: "main" });
   * assertEquals(await git.currentBranch(), "main");
   * ```
   */
  static async init(
    directory: string,
    options: GitOptions & {
      /** Creates no working tree. @default {false} */
      bare?: boolean;
      /** The name of the first branch. @default {`init.defaultBranch`, or else `"master"`} */
      initialBranch?: string;
    } = {},
  ): Promise<Git> {
    const { bare, initialBranch, ...rest } = checkCall("init", arguments, options);
    const git = new Git(directory, rest);
    await git.#call(
      (context) =>
        init(context, encodeText(git.directory), {
          bare,
          initialBranch: initialBranch && nameOf(initialBranch),
          quiet: true,
        }),
      startFolder(git.directory),
    );
    return git;
  }

  /**
   * Clones a repository; `submodules` clones those too.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await git.commit("Start", { allowEmpty: true });
   *
   * const copy = await Git.clone(git.directory, await Deno.makeTempDir(), { config });
   * assertEquals(await copy.branches(), ["main"]);
   * ```
   */
  static async clone(
    url: string,
    directory: string,
    options:
      & GitOptions
      & GitTransferOptions
      & {
        /** Creates no working tree. @default {false} */
        bare?: boolean;
        /** The branch to check out. @default {the remote's `HEAD`} */
        branch?: string;
        /** The number of commits of a shallow clone. @default {the whole history} */
        depth?: number;
        /** Also clones the submodules. @default {false} */
        submodules?: boolean;
      } = {},
  ): Promise<Git> {
    const { bare, branch, depth, submodules, ...rest } = checkCall("clone", arguments, options);
    const git = new Git(directory, rest);
    const request = {
      bare,
      branch: branch && nameOf(branch),
      depth: depth?.toString(),
      // A plain copy of a folder's objects has neither a depth nor progress.
      local: depth !== undefined || rest.onProgress ? false : undefined,
      submodules: submodules ? ["."] : [],
      quiet: true,
    };
    const start = startFolder(git.directory);
    const isPath = start !== Deno.cwd() && !nameOf(url).includes(":");
    const source = isPath ? absolutePath(nameOf(url)) : nameOf(url);
    await git.#call(async (context) => {
      const { cloneAndCheckOut, leaveRepository } = await loadClone();
      leaveRepository();
      expectSuccess(
        await cloneAndCheckOut(context, source, encodeText(git.directory), {
          ...request,
          transfer: transferOf(context, rest),
        }),
      );
    }, start);
    return git;
  }

  /** Waits for earlier calls, then runs with this instance's directory, environment and settings. */
  #enter<T>(kind: CallKind, options: Partial<ProcessOptions>, run: () => Promise<T>): Promise<T> {
    return this.#queue.run(kind, () => {
      if (!isDirectory(encodeText(options.cwd ?? this.directory))) {
        throw new GitError("not_found", `Cannot use the repository: '${this.directory}' is gone`);
      }
      return withProcess(
        { cwd: this.directory, env: this.#env, input: new Uint8Array(), ...options },
        () => {
          exportSettings(this.#settings);
          return run();
        },
      );
    });
  }

  /** Calls a verb in a new context. */
  #call<T>(verb: Verb<T>, cwd = this.directory, kind: CallKind = "write"): Promise<T> {
    let out = "", err = "";
    return this.#enter(kind, {
      cwd,
      keepsIgnoredFiles: true,
      isLongLived: true,
      out: (data) => out += toByteString(data),
      err: (data) => err += toByteString(data),
    }, async () => {
      const context = new Context(undefined, runCommand);
      context.checksRevisions = true;
      try {
        try {
          return await verb(context);
        } finally {
          context.flush();
          if (context.missingLfsBlobs.length > 0) {
            const { completeCheckout } = await loadLfs();
            await completeCheckout(context);
          }
        }
      } catch (error) {
        context.http.signal?.throwIfAborted();
        // If the cleaning up was refused too, the message of the pair would name no flag.
        throwIfDenial((error as { suppressed?: unknown } | undefined)?.suppressed);
        if (error instanceof Exit) {
          const outcome = { code: error.code, out, err: err + error.text, error };
          throw blameDamage(failure(outcome, context.failureReason), this.directory);
        }
        // An error with an exit code is that of an inner command, and is already text.
        throw error instanceof GitError && error.exitCode === undefined
          ? blameDamage(
            failure({ code: 128, out, err: err + error.message, error }),
            this.directory,
          )
          : error;
      } finally {
        context.close();
      }
    });
  }

  /** Calls a verb that changes nothing, and so need not wait for a write that sleeps on a lock. */
  #read<T>(verb: Verb<T>): Promise<T> {
    return this.#call(verb, this.directory, "read");
  }

  /** Calls the verb of a command, and fails unless its exit code is 0. */
  #perform(command: string, verb: Verb<number>): Promise<void> {
    return this.#call(async (context) => {
      checkSettings(context, command);
      const code = await verb(context);
      if (code !== 0) throw new Exit(code, "", context.failureCause);
    });
  }

  /**
   * Runs any command, such as `["diff", "--stat"]`, and returns its output as UTF-8 text. Options are
   * not filtered. For binary output, use {@linkcode Git.runBytes}.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const git = await Git.init(await Deno.makeTempDir(), { initialBranch: "main" });
   * assertEquals(await git.run(["symbolic-ref", "HEAD"]), "refs/heads/main\n");
   * ```
   */
  async run(args: readonly string[], input: string | Uint8Array = ""): Promise<string> {
    checkCall("run", arguments);
    const bytes = typeof input === "string"
      ? new TextEncoder().encode(input)
      : new Uint8Array(input);
    return decodeText(joinPieces(await this.#output(args, bytes)));
  }

  /** Runs any command, such as `["archive", "HEAD"]`, with bytes as its input and output. */
  async runBytes(
    args: readonly string[],
    input: Uint8Array = new Uint8Array(),
  ): Promise<Uint8Array> {
    checkCall("runBytes", arguments);
    const output = await this.#output(args, new Uint8Array(input));
    return await runPaced(concatInSteps(output), undefined);
  }

  async #output(
    args: readonly string[],
    input: Uint8Array = new Uint8Array(),
  ): Promise<Uint8Array[]> {
    args = [...args];
    const kind = QUERIES.has(args[0]!) ? "read" : "write";
    const outcome = READERS.has(args[0]!)
      ? await this.#read(repeatable((context) => this.#command(args, input, context)))
      : await this.#enter(kind, { isLongLived: kind === "read" }, async () => {
        // A command such as `prune` could delete the objects of an earlier read.
        if (kind === "write") await this.#queue.longReadsEnded();
        return this.#command(args, input);
      });
    return outputOf(outcome);
  }

  /** Runs a command. With a context, it leaves the missing objects of a partial clone to that. */
  async #command(
    args: readonly string[],
    input: Uint8Array,
    context?: Context,
  ): Promise<PiecedOutcome> {
    const pieces: Uint8Array[] = [];
    const ended = await runCommand(args.map((word) => encodeText(String(word))), {
      cwd: this.directory,
      env: environmentWith(),
      input,
      out: (data) => void pieces.push(new Uint8Array(data)),
      beforeLazyFetch: context?.beforeLazyFetch,
    });
    if (ended.error instanceof MissingObjects) throw ended.error;
    if (ended.code === 0) return { ...ended, pieces };

    const outcome = { ...ended, out: joinPieces(pieces), pieces };
    const failed = failure(outcome);
    const error = blameDamage(failed, this.directory, args.map(String), input);
    return error === failed ? outcome : { ...outcome, error };
  }

  #refNames(prefix: string): Promise<string[]> {
    return this.#read((context) => refNames(context, prefix));
  }

  /**
   * Returns the id of a revision, such as `main` or `HEAD~1`.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await git.commit("Start", { allowEmpty: true });
   *
   * const id = await git.commit("Next", { allowEmpty: true });
   * assertEquals(await git.resolve("main"), id);
   * ```
   */
  async resolve(revision: string): Promise<ObjectId> {
    checkCall("resolve", arguments);
    return await this.#read((context) => uncheckedIdOf(context, revision));
  }

  /**
   * The paths that differ between `HEAD`, the index and the worktree.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const git = await Git.init(await Deno.makeTempDir(), { initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * assertEquals(await git.status(), [
   *   { path: "a.txt", staged: undefined, unstaged: "untracked", conflicted: false },
   * ]);
   * ```
   */
  async status(options: StatusOptions = {}): Promise<GitStatusEntry[]> {
    const request = checkCall("status", arguments, options);
    return await this.#read(({ repo }) =>
      status(repo, request).map((
        entry,
      ) => ({ ...entry, path: decodeText(entry.path) }))
    );
  }

  /**
   * Stages new, changed and deleted files at or below paths; `force` includes ignored ones.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const git = await Git.init(await Deno.makeTempDir(), { initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["."]);
   * assertEquals((await git.status())[0]?.staged, "added");
   * ```
   */
  async stage(paths: readonly string[], options: {
    /** Also stages ignored files, and conflicted files that still have their markers. @default {false} */
    force?: boolean;
  } = {}): Promise<void> {
    const request = checkCall("stage", arguments, options);
    paths = [...paths];
    return await this.#perform(
      "add",
      (context) => {
        if (!request.force) refuseMarkers(context, literal(paths));
        return add(context, literal(paths), request);
      },
    );
  }

  /**
   * Takes the changes of paths out of the index, and leaves the files as they are.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "two");
   * await git.stage(["a.txt"]);
   * await git.unstage(["a.txt"]);
   * assertEquals((await git.status())[0]?.unstaged, "modified");
   * ```
   */
  async unstage(paths: readonly string[]): Promise<void> {
    checkCall("unstage", arguments);
    paths = [...paths];
    return await this.#perform(
      "reset",
      (context) => reset(context, "mixed", "HEAD", literal(paths), { quiet: true }),
    );
  }

  /**
   * Removes paths from the index and, unless `cached`, from the worktree. Pass `force` to remove
   * files with uncommitted changes.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * await git.remove(["a.txt"]);
   * assertEquals((await git.status())[0]?.staged, "deleted");
   * ```
   */
  async remove(
    paths: readonly string[],
    options: {
      /** Keeps the files in the working tree. @default {false} */
      cached?: boolean;
      /** Also removes files with uncommitted changes. @default {false} */
      force?: boolean;
    } = {},
  ): Promise<void> {
    const request = checkCall("remove", arguments, options);
    paths = [...paths];
    return await this.#perform(
      "rm",
      (context) =>
        remove(context, literal(paths), {
          ...request,
          recursive: true,
        }),
    );
  }

  /**
   * Overwrites files with their content in the index, or in the revision `source`.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "two");
   * await git.restore(["a.txt"]);
   * assertEquals(await git.status(), []);
   * ```
   */
  async restore(paths: readonly string[], options: {
    /** The revision to take the files from. @default {the index} */
    source?: string;
  } = {}): Promise<void> {
    const request = checkCall("restore", arguments, options);
    paths = [...paths];
    const source = request.source && encodeText(request.source);
    await this.#perform(
      "restore",
      repeatable((context) => {
        refuseAmbiguous(context, request.source ?? "HEAD");
        return restore(context, literal(paths), { source, worktree: true });
      }),
    );
  }

  /**
   * Commits the index, or with `all` every tracked change. With `paths` it commits only those
   * tracked or staged files, as they are in the worktree, and leaves the rest staged: use that when
   * several callers share a worktree. `author` is `Name <mail>`, and `date` is the author's date.
   * With `amend`, a message that is `undefined` keeps the old one. A conflicted file that still has
   * its markers is refused, with the code `conflict`.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "two");
   * const id = await git.commit("Edit", { all: true });
   * assertEquals(await git.readTextFile(id, "a.txt"), "two");
   * ```
   */
  async commit(
    message: string | undefined,
    options: {
      /** Also commits the unstaged changes of tracked files. @default {false} */
      all?: boolean;
      /** Replaces the last commit. @default {false} */
      amend?: boolean;
      /** Commits even if nothing has changed. @default {false} */
      allowEmpty?: boolean;
      /**
       * The author, as `Name <mail>`.
       *
       * @default {the configured user; with `amend`, the old author}
       */
      author?: string;
      /** The author's date. @default {now; with `amend`, the old date} */
      date?: Date;
      /** The only files to commit. @default {all that is staged} */
      paths?: readonly string[];
      /** Signs the commit. @default {the setting `commit.gpgSign`} */
      sign?: boolean;
    } = {},
  ): Promise<ObjectId> {
    const request = checkCall("commit", arguments, options);
    if (message == null && !request.amend) throw misuse("commit", 'only "amend" needs no message');

    return await this.#call(async (context) => {
      await waitForRefs(context, headRefs(context), this.#sleep);
      const { author, sign, date, paths, ...rest } = request;
      checkSettings(context, "commit");
      if (rest.all || paths) refuseMarkers(context, paths && literal(paths));
      expectSuccess(
        makeCommit(context, {
          ...rest,
          date: date && dateOf(date),
          gpgSign: sign,
          author: author && commitText(context, author),
          edit: false,
          message: message == null ? [] : [commitText(context, message)],
          quiet: true,
        }, paths && literal(paths)),
      );
      return idOf(context, "HEAD");
    });
  }

  /**
   * Commits files to a branch without a working tree, as in a bare repository, and returns the
   * commit's id. `files` has the content of each path, `null` to delete the file, or a
   * {@linkcode FileUpdate} to rename it or to set its kind. Contents are stored as they are at the
   * time of the call: no filter and no hook of `commit` runs.
   *
   * Concurrent commits are kept, even those of other processes: if the branch has moved, the commit
   * is made on top of theirs. The later version of a file wins, unless you pass `base`.
   *
   * @throws {GitError} With the code `conflict` if a file has changed since `base`, or has the name
   * of a folder or a submodule; `unsafe` for a path such as `../a`; `usage` for a branch that is
   * checked out; `not_found` or `exists` for a rename from a missing file or onto another; `locked`
   * if the branch stays locked; or with the reason `nothing_to_commit`.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, bare: true });
   * const base = await git.commitFiles("Start", { "pages/home.md": "Hello", "old.md": "" });
   *
   * await git.commitFiles("Edit", { "pages/home.md": "Welcome", "old.md": null }, { base });
   * assertEquals(await git.readTextFile("HEAD", "pages/home.md"), "Welcome");
   * ```
   */
  commitFiles(
    message: string,
    files: Readonly<Record<string, string | Uint8Array | FileUpdate | null>>,
    options?: CommitFilesOptions,
  ): Promise<ObjectId>;
  /** Commits contents and deletions only. This is the overload that `Parameters` reads. */
  commitFiles(
    message: string,
    files: Readonly<Record<string, string | Uint8Array | null>>,
    options?: CommitFilesOptions,
  ): Promise<ObjectId>;
  async commitFiles(
    message: string,
    files: Readonly<Record<string, string | Uint8Array | FileUpdate | null>>,
    options: CommitFilesOptions = {},
  ): Promise<ObjectId> {
    const request = checkCall("commitFiles", arguments, options);
    const changes = copyChanges(files);
    return await this.#call((context) => {
      checkSettings(context, "commit");
      return commitFiles(context, message, changes, request, this.#sleep);
    });
  }

  /**
   * Commits files as {@linkcode Git.commitFiles} does, and merges them with whatever has been
   * committed since `base`. Its own renames are those that `renamedFrom` states. If the changes
   * overlap, both change a binary file, or a file has been deleted, replaced or renamed, nothing is
   * committed and the result has the conflicts. With `followRenames`, an edit follows its file.
   *
   * @throws {GitError} As {@linkcode Git.commitFiles}, except for files that have changed since `base`.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, bare: true });
   * const base = await git.commitFiles("Start", { "a.txt": "1\n2\n3\n" });
   *
   * await git.commitEdit("Top", { "a.txt": "one\n2\n3\n" }, { base });
   * const { head } = await git.commitEdit("Bottom", { "a.txt": "1\n2\nthree\n" }, { base });
   * assertEquals(await git.readTextFile(head, "a.txt"), "one\n2\nthree\n");
   * ```
   */
  async commitEdit(
    message: string,
    files: Readonly<Record<string, string | Uint8Array | FileUpdate | null>>,
    options: CommitEditOptions,
  ): Promise<EditResult> {
    const request = checkCall("commitEdit", arguments, options);
    if (request?.base === undefined) throw misuse("commitEdit", 'it needs a "base"');

    const changes = copyChanges(files);
    return await this.#call(async (context) => {
      const { commitEdit } = await loadCommitEdit();
      checkSettings(context, "commit");
      return commitEdit(context, message, changes, request, this.#sleep);
    });
  }

  /**
   * Lists a folder of a revision, in Git's order; nothing before the first commit.
   *
   * @throws {GitError} With the code `not_found` for an unknown revision or folder.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, bare: true });
   * await git.commitFiles("Start", { "pages/home.md": "Hello" });
   *
   * const [entry] = await git.listTree("HEAD");
   * assertEquals([entry?.path, entry?.type], ["pages", "folder"]);
   * assertEquals((await git.listTree("HEAD", { recursive: true }))[0]?.path, "pages/home.md");
   * ```
   */
  async listTree(revision?: string, options: ListTreeOptions = {}): Promise<ListedEntry[]> {
    const request = checkCall("listTree", arguments, options);
    return await this.#read(
      repeatable((context) => listTree(context, revision ?? "HEAD", request)),
    );
  }

  /**
   * Lists the files that a commit changes, or that differ between `from` and it. All files of a
   * first commit are added, and a merge is compared with its first parent. `A...B` has the changes
   * of `B` since it left `A`. The zero id stands for no files.
   *
   * @throws {GitError} With the code `not_found` for an unknown revision.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, bare: true });
   * const first = await git.commitFiles("Start", { "a.txt": "one" });
   * await git.commitFiles("Edit", { "a.txt": "two" });
   *
   * assertEquals(await git.changedFiles(first), [{ path: "a.txt", change: "added" }]);
   * const changes = await git.changedFiles("HEAD", { from: first });
   * assertEquals(changes, [{ path: "a.txt", change: "modified" }]);
   * ```
   */
  async changedFiles(revision?: string, options: ChangedFilesOptions = {}): Promise<ChangedFile[]> {
    const request = checkCall("changedFiles", arguments, options);
    return await this.#read(
      repeatable((context) => changedFiles(context, revision ?? "HEAD", request)),
    );
  }

  /**
   * The commits of a revision or range, newest first; none before the first commit.
   * Other work runs during a long search. With `paths`, the commit-graph's changed-path filters make
   * it much faster.
   *
   * An end of `A..B` that is the zero id, or an id that a shallow clone lacks, stands for no commits.
   * Write `A^{commit}..B` to demand that `A` is there. Any other unknown id is `not_found`.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await git.commit("Start", { allowEmpty: true });
   *
   * const [commit] = await git.log("main", { limit: 1 });
   * assertEquals([commit?.message, commit?.author.name], ["Start\n", "Ada"]);
   * ```
   */
  async log(revision?: string, options: GitLogOptions = {}): Promise<LoggedCommit[]> {
    const request = checkCall("log", arguments, options);
    checkLogOptions(request);
    return await this.#walk(
      (context) => listCommits(context, revision ?? "HEAD", request),
      request.signal,
    );
  }

  /**
   * Returns the lines of a file as UTF-8 text, each with the commit that last changed it. Renames are
   * followed. Other work runs during a long search.
   *
   * @throws {GitError} With the code `not_found` for an unknown revision or file.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, bare: true });
   * await git.commitFiles("Start", { "Café.md": "Tea\n" });
   * await git.commitFiles("Add cake", { "Café.md": "Tea\nCake\n" });
   *
   * const lines = await git.blame("HEAD", "Café.md");
   * assertEquals(lines.map(({ text, commit }) => [text, commit.message]), [
   *   ["Tea", "Start\n"],
   *   ["Cake", "Add cake\n"],
   * ]);
   * ```
   */
  async blame(
    revision: string,
    path: string,
    options: GitBlameOptions = {},
  ): Promise<BlamedLine[]> {
    const { signal } = checkCall("blame", arguments, options);
    return await this.#walk((context) => {
      refuseUnreadSettings(context, "blame");
      return blameText(context, revision, path);
    }, signal);
  }

  /**
   * Reads all files of a revision into memory, or those at and below `paths`, and returns their
   * bytes by path, in Git's order. Paths that the revision lacks and submodules are left out. This
   * is much faster than a {@linkcode Git.readFile} for each, and other work runs meanwhile.
   *
   * @throws {GitError} With the code `not_found` for an unknown revision, or `encoding` for a file
   * whose name is not UTF-8.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, bare: true });
   * await git.commitFiles("Start", { "pages/home.md": "Hello", "logo.svg": "<svg/>" });
   *
   * const files = await git.readFiles("HEAD", { paths: ["pages", "absent.md"] });
   * assertEquals(files, new Map([["pages/home.md", new TextEncoder().encode("Hello")]]));
   * ```
   */
  async readFiles(
    revision?: string,
    options: ReadFilesOptions = {},
  ): Promise<Map<string, Uint8Array>> {
    const request = checkCall("readFiles", arguments, options);
    return await this.#walk(
      (context) => readFiles(context, revision ?? "HEAD", request),
      request.signal,
    );
  }

  /** Runs a long read in steps, between which other work runs. */
  #walk<T>(read: LongRead<T>, signal: AbortSignal | undefined): Promise<T> {
    return runLongRead(read, this.#queue, (verb) => this.#read(verb), signal);
  }

  /**
   * The changes as a patch that `git apply` takes: from the index to the working tree, unless `from` and
   * `to` name revisions in their place. With `staged`, from `HEAD` or `from` to the index. With `commit`,
   * the changes of that commit. A file whose lines are not UTF-8 gets a binary patch.
   *
   * @throws {GitError} With the code `usage` for `to` without `from`, or with `staged`.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "two");
   * assertEquals((await git.diff({ from: "HEAD" })).includes("\n+two\n"), true);
   * ```
   */
  async diff(options: GitDiffOptions = {}): Promise<string> {
    const request = checkCall("diff", arguments, options);
    return await this.#read(
      repeatable((context) => textPatch((flags) => this.#patch(context, request, flags))),
    );
  }

  async #patch(context: Context, request: GitDiffOptions, flags: string[]): Promise<ByteString> {
    const args = ["diff", ...flags, ...diffArguments(context, request)];
    return joinPieces(outputOf(await this.#command(args, new Uint8Array(), context)));
  }

  /** Returns the patch of {@linkcode Git.diff} as bytes, with a file's lines in its own encoding. */
  async diffBytes(options: GitDiffOptions = {}): Promise<Uint8Array> {
    const request = checkCall("diffBytes", arguments, options);
    return fromByteString(
      await this.#read(repeatable((context) => this.#patch(context, request, []))),
    );
  }

  /**
   * The bytes of a file as a revision stores them.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config });
   * await Deno.writeFile(`${git.directory}/logo.png`, new Uint8Array([137, 80]));
   * await git.stage(["logo.png"]);
   * await git.commit("Add the logo");
   *
   * assertEquals(await git.readFile("HEAD", "logo.png"), new Uint8Array([137, 80]));
   * ```
   */
  async readFile(revision: string, path: string): Promise<Uint8Array> {
    checkCall("readFile", arguments);
    return await this.#read(
      repeatable((context) => readFile(context, revision, path)),
    );
  }

  /**
   * Reads a file of a revision as UTF-8 text. Saving that text gives the same bytes.
   *
   * @throws {GitError} With the code `encoding` if the file is not UTF-8.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * assertEquals(await git.readTextFile("main", "a.txt"), "one");
   * ```
   */
  async readTextFile(
    revision: string,
    path: string,
    options: {
      /** Keeps a byte order mark at the start of the text. @default {true} */
      keepByteOrderMark?: boolean;
    } = {},
  ): Promise<string> {
    const { keepByteOrderMark = true } = checkCall("readTextFile", arguments, options);
    return textOf(await this.readFile(revision, path), path, keepByteOrderMark);
  }

  /**
   * Returns the bytes of a file, or `undefined` if the revision has no file at that path.
   *
   * @throws {GitError} With the code `not_found` for an unknown revision.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, bare: true });
   * await git.commitFiles("Start", { "a.bin": Uint8Array.of(0) });
   *
   * assertEquals(await git.findFile("HEAD", "a.bin"), Uint8Array.of(0));
   * assertEquals(await git.findFile("HEAD", "b.bin"), undefined);
   * ```
   */
  async findFile(revision: string, path: string): Promise<Uint8Array | undefined> {
    checkCall("findFile", arguments);
    return await this.#read(repeatable((context) => findFile(context, revision, path)));
  }

  /**
   * Returns the file of {@linkcode Git.findFile} as text, decoded as by {@linkcode Git.readTextFile}.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, bare: true });
   * await git.commitFiles("Start", { "home.md": "Welcome" });
   *
   * assertEquals(await git.findTextFile("HEAD", "home.md"), "Welcome");
   * assertEquals(await git.findTextFile("HEAD", "news.md"), undefined);
   * ```
   */
  async findTextFile(
    revision: string,
    path: string,
    options: {
      /** Keeps a byte order mark at the start of the text. @default {true} */
      keepByteOrderMark?: boolean;
    } = {},
  ): Promise<string | undefined> {
    const { keepByteOrderMark = true } = checkCall("findTextFile", arguments, options);
    const data = await this.findFile(revision, path);
    return data && textOf(data, path, keepByteOrderMark);
  }

  /**
   * The branch that is checked out; `undefined` when `HEAD` is detached.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const git = await Git.init(await Deno.makeTempDir(), { initialBranch: "main" });
   * assertEquals(await git.currentBranch(), "main");
   * ```
   */
  async currentBranch(): Promise<string | undefined> {
    checkCall("currentBranch", arguments);
    const name = await this.#read(({ repo }) => currentBranch(repo));
    return name && decodeText(name);
  }

  /**
   * The names of the local branches.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await git.commit("Start", { allowEmpty: true });
   *
   * assertEquals(await git.branches(), ["main"]);
   * ```
   */
  async branches(): Promise<string[]> {
    checkCall("branches", arguments);
    return await this.#refNames("refs/heads/");
  }

  /**
   * Makes a branch at `start` (default `HEAD`), or deletes it.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await git.commit("Start", { allowEmpty: true });
   *
   * await git.branch("side");
   * assertEquals(await git.branches(), ["main", "side"]);
   * ```
   */
  async branch(
    name: string,
    options: {
      /** The revision at which the branch starts. @default {"HEAD"} */
      start?: string;
      /** Deletes the branch. @default {false} */
      delete?: boolean;
      /** Moves an existing branch, or deletes an unmerged one. @default {false} */
      force?: boolean;
    } = {},
  ): Promise<void> {
    const request = checkCall("branch", arguments, options);
    return await this.#perform("branch", async (context) => {
      await waitForRefs(context, [`refs/heads/${nameOf(name)}`], this.#sleep);
      const { force = false, start } = request;
      if (request.delete) return deleteBranches(context, [nameOf(name)], { force });
      createBranch(context, nameOf(name), revisionOf(context, start ?? "HEAD"), {
        force,
        reflog: false,
        quiet: true,
        track: configuredTrack(context.config),
      });
      return 0;
    });
  }

  /**
   * The names of the tags.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await git.commit("Start", { allowEmpty: true });
   *
   * await git.tag("v1");
   * assertEquals(await git.tags(), ["v1"]);
   * ```
   */
  async tags(): Promise<string[]> {
    checkCall("tags", arguments);
    return await this.#refNames("refs/tags/");
  }

  /**
   * Makes a tag at `target` (default `HEAD`), an annotated one with `message`; or deletes it.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await git.commit("Start", { allowEmpty: true });
   *
   * await git.tag("v1", { message: "First release" });
   * assertEquals(await git.tags(), ["v1"]);
   * ```
   */
  async tag(
    name: string,
    options: {
      /** The revision to tag. @default {"HEAD"} */
      target?: string;
      /** The message of an annotated tag. @default {a lightweight tag} */
      message?: string;
      /** Deletes the tag. @default {false} */
      delete?: boolean;
      /** Replaces an existing tag. @default {false} */
      force?: boolean;
    } = {},
  ): Promise<void> {
    const request = checkCall("tag", arguments, options);
    return await this.#perform("tag", async (context) => {
      await waitForRefs(context, [`refs/tags/${nameOf(name)}`], this.#sleep);
      const { message, force, target } = request;
      if (request.delete) return deleteTags(context, [nameOf(name)]);

      // The ref store refuses an unknown id of a lightweight tag, with a code of its own.
      throwIfDamaged(context.repo, revisionOf(context, target ?? "HEAD"));
      context.checksRevisions = message !== undefined;
      return makeTag(context, nameOf(name), nameOf(target ?? "HEAD"), {
        force,
        cleanup: "whitespace",
        message: message === undefined ? [] : [encodeText(message)],
      });
    });
  }

  /**
   * Switches to a branch or commit. If the branch exists only on a remote, a local branch is
   * created from it. Without `force`, it overwrites no local change and no untracked or ignored file.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await git.commit("Start", { allowEmpty: true });
   *
   * await git.checkout("side", { create: true });
   * assertEquals(await git.currentBranch(), "side");
   * ```
   */
  async checkout(
    revision: string,
    options: {
      /** Creates the branch at `HEAD`. @default {false} */
      create?: boolean;
      /** Discards local changes. @default {false} */
      force?: boolean;
    } = {},
  ): Promise<void> {
    const request = checkCall("checkout", arguments, options);
    return await this.#perform(
      "checkout",
      repeatable(async (context) => {
        await waitForRefs(context, ["HEAD"], this.#sleep);
        const { create = false, force = false } = request;
        // A plain name means the branch here, but `main~1` could start from a tag.
        if (!isRefName(`refs/heads/${nameOf(revision)}`)) refuseAmbiguous(context, revision);
        try {
          return await switchBranch(
            context,
            ...switchTarget(context, nameOf(revision), create, { force, quiet: true }),
          );
        } catch (error) {
          // One may leave a damaged branch, but on it every file looks like a local change.
          context.repo.head();
          throw error;
        }
      }),
    );
  }

  /**
   * Moves the current branch to a revision. `mode` says whether the index and the working tree
   * follow.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await git.commit("Start", { allowEmpty: true });
   *
   * await git.commit("Mistake", { allowEmpty: true });
   * await git.reset("HEAD~1", "soft");
   * assertEquals((await git.log()).length, 1);
   * ```
   */
  async reset(revision: string, mode: "soft" | "mixed" | "hard" | "keep" = "mixed"): Promise<void> {
    checkCall("reset", arguments);
    await this.#perform(
      "reset",
      repeatable(async (context) => {
        await waitForRefs(context, headRefs(context), this.#sleep);
        refuseAmbiguous(context, revision);
        return reset(context, mode, nameOf(revision), [], { quiet: true });
      }),
    );
  }

  /**
   * Calls a verb for which stopping at new conflicts is a result. `direct` runs first, and returns a
   * result if it has done the work without a working tree.
   */
  #integrate(
    command: string,
    loadVerb: () => Promise<Verb<number>>,
    direct?: Verb<Integration | undefined>,
  ): Promise<Integration> {
    return this.#call(async (context) => {
      checkSettings(context, command);
      const done = await direct?.(context);
      if (done !== undefined) return done;

      // Loaded before the wait, so that nothing comes between finding the refs free and the verb.
      const verb = await loadVerb();
      await waitForRefs(context, headRefs(context), this.#sleep);
      const conflicts = () => unmergedPaths(context.repo.readIndex()).map(decodeText);
      const hadConflicts = conflicts().length > 0;
      const draft = context.gitPath("SQUASH_MSG");
      const squashMessage = command === "commit" ? undefined : readTextIfAny(draft);
      try {
        expectSuccess(await verb(context));
      } catch (error) {
        if (squashMessage !== undefined) {
          // A refused merge drops the message, which `continue()` and `abort()` still need.
          const isRefused = error instanceof Exit && error.cause instanceof SwitchError;
          if (isRefused) writeFile(draft, squashMessage);
          const { keepResolvedSquash } = await loadUndoMerge();
          keepResolvedSquash(context);
        }
        if (!(error instanceof Exit)) throw error;
        if (error.code !== 0 && (hadConflicts || conflicts().length === 0)) throw error;
      }
      return { head: idOf(context, "HEAD"), conflicts: conflicts() };
    });
  }

  /**
   * Merges a revision into the current branch. A fast-forward makes no commit, and so has no `message`.
   * `squash` only stages the changes, which {@linkcode Git.continue} commits with `message`.
   *
   * In a bare repository, or for a `branch` that is not checked out, conflicts change nothing, and no
   * hook of `merge` runs. There, `squash` commits at once. Other writers are handled as by {@linkcode Git.commitFiles}.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * await git.checkout("side", { create: true });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "two");
   * const id = await git.commit("Edit", { all: true });
   * await git.checkout("main");
   * assertEquals(await git.merge("side"), { head: id, conflicts: [] });
   * ```
   */
  async merge(
    revision: string,
    options: {
      /** The merge commit's message. @default {a message that names the revision} */
      message?: string;
      /**
       * Never fast-forwards, so that the history shows the merge as a commit with two parents.
       *
       * @default {the setting `merge.ff`, or else `false`}
       */
      noFastForward?: boolean;
      /**
       * Fails unless a fast-forward is possible.
       *
       * @default {the setting `merge.ff`, or else `false`}
       */
      fastForwardOnly?: boolean;
      /** Stages the changes without committing them. @default {false} */
      squash?: boolean;
      /** The branch to write, which need not be checked out. @default {the current branch} */
      branch?: string;
      /** The author of a new commit, as `Name <mail>`. @default {the configured user} */
      author?: string;
      /** The committer of a new commit, as `Name <mail>`. @default {the configured user} */
      committer?: string;
      /** The date of a new commit's committer and author, recorded in UTC. @default {now} */
      committerDate?: Date;
      /**
       * Makes the commit and returns it as `head`, but changes no branch and no file. To publish it,
       * merge it with `fastForwardOnly`.
       *
       * @default {false}
       */
      dryRun?: boolean;
    } = {},
  ): Promise<Integration> {
    const request = checkCall("merge", arguments, options);
    return await this.#integrate(
      "merge",
      async () => {
        const { mergeRevisions } = await loadMerge();
        const { setIdentities } = await loadBareMerge();
        return repeatable(async (context) => {
          const { message, squash } = request;
          refuseAmbiguous(context, revision);
          setIdentities(context, "merge", request);
          const code = await mergeRevisions(context, [nameOf(revision)], {
            squash,
            message: message === undefined ? [] : [commitText(context, message)],
            fastForward: fastForwardOf(request, context.config.entry("merge.ff")?.value),
          });

          const draft = context.gitPath("SQUASH_MSG");
          if (squash && message && exists(draft)) {
            writeFile(draft, `${commitText(context, message)}\n`);
          }
          return code;
        });
      },
      async (context) => {
        const { isDirect, mergeIntoBranch } = await loadBareMerge();
        if (!isDirect(context, request)) return undefined;
        const fastForward = fastForwardOf(request, context.config.entry("merge.ff")?.value);
        return mergeIntoBranch(context, revision, { ...request, fastForward }, this.#sleep);
      },
    );
  }

  /**
   * Returns the newest commit that two revisions share, or `undefined` if they share no history.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, bare: true });
   * const base = await git.commitFiles("Start", { "a.txt": "one" });
   * await git.commitFiles("Edit", { "a.txt": "two" });
   * await git.commitFiles("Draft", { "b.txt": "new" }, { branch: "draft", base });
   *
   * assertEquals(await git.mergeBase("HEAD", "draft"), base);
   * ```
   */
  async mergeBase(first: string, second: string): Promise<ObjectId | undefined> {
    checkCall("mergeBase", arguments);
    return await this.#read((context) => mergeBase(context, first, second));
  }

  /**
   * Replays the commits that `upstream` lacks on top of it, or of `onto`.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * await git.checkout("side", { create: true });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "two");
   * const id = await git.commit("Edit", { all: true });
   * await git.checkout("main");
   * assertEquals(await git.rebase("side"), { head: id, conflicts: [] });
   * ```
   */
  async rebase(
    upstream: string,
    options: {
      /** The new base. @default {`upstream`} */
      onto?: string;
      /**
       * Stashes local changes first, and applies them afterwards.
       *
       * @default {the setting `rebase.autoStash`, or else `false`}
       */
      autostash?: boolean;
    } = {},
  ): Promise<Integration> {
    const request = checkCall("rebase", arguments, options);
    return await this.#integrate(
      "rebase",
      async () => {
        const { rebase } = await loadRebase();
        return async (context) => {
          for (const name of [upstream, request.onto ?? "HEAD"]) refuseAmbiguous(context, name);
          const onto = request.onto && encodeText(request.onto);
          const names = [nameOf(upstream), onto ?? "HEAD"];
          await prefetchChanges(context, names.flatMap((name) => context.tryCommit(name) ?? []));
          return rebase(context, [nameOf(upstream)], { ...request, onto });
        };
      },
    );
  }

  /**
   * Applies a commit or a range; `mainline` is the parent that a merge is compared with.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * await git.checkout("side", { create: true });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "two");
   * const id = await git.commit("Edit", { all: true });
   * await git.checkout("main");
   * await git.cherryPick(id);
   * assertEquals(await git.readTextFile("main", "a.txt"), "two");
   * ```
   */
  async cherryPick(revision: string, options: {
    /** The parent to compare with, counted from 1. @default {required for a merge commit} */
    mainline?: number;
  } = {}): Promise<Integration> {
    const request = checkCall("cherryPick", arguments, options);
    return await this.#integrate(
      "cherry-pick",
      () => loadPick("cherry-pick", revision, request),
    );
  }

  /**
   * Undoes a commit or a range by new commits. In a bare repository, or for a `branch` that is not
   * checked out, conflicts change nothing, and a range is reverted whole or not at all.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "two");
   * await git.revert(await git.commit("Edit", { all: true }));
   * assertEquals(await git.readTextFile("main", "a.txt"), "one");
   * ```
   */
  async revert(revision: string, options: {
    /** The parent to compare with, counted from 1. @default {required for a merge commit} */
    mainline?: number;
    /** The branch to write, which need not be checked out. @default {the current branch} */
    branch?: string;
    /** The author of a new commit, as `Name <mail>`. @default {the configured user} */
    author?: string;
    /** The committer of a new commit, as `Name <mail>`. @default {the configured user} */
    committer?: string;
    /** The date of a new commit's committer and author, recorded in UTC. @default {now} */
    committerDate?: Date;
    /**
     * Makes the commit and returns it as `head`, but changes no branch and no file. To publish it,
     * merge it with `fastForwardOnly`.
     *
     * @default {false}
     */
    dryRun?: boolean;
  } = {}): Promise<Integration> {
    const request = checkCall("revert", arguments, options);
    return await this.#integrate(
      "revert",
      async () => {
        const { setIdentities } = await loadBareMerge();
        const pick = await loadPick("revert", revision, request);
        return (context) => {
          setIdentities(context, "revert", request);
          return pick(context);
        };
      },
      async (context) => {
        const { isDirect, revertOnBranch } = await loadBareMerge();
        if (!isDirect(context, request)) return undefined;
        refuseAmbiguous(context, revision);
        return revertOnBranch(context, revision, request, this.#sleep);
      },
    );
  }

  /**
   * Goes on with the merge, rebase, cherry-pick or revert whose conflicts are now staged.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * await git.checkout("side", { create: true });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "two");
   * await git.commit("Edit", { all: true });
   * await git.checkout("main");
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "three");
   * await git.commit("Another edit", { all: true });
   *
   * const { conflicts } = await git.merge("side");
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "resolved");
   * await git.stage(conflicts);
   * assertEquals((await git.continue()).conflicts, []);
   * ```
   */
  async continue(): Promise<Integration> {
    checkCall("continue", arguments);
    return await this.#integrate("commit", async () => (await loadResume()).continueOperation);
  }

  /**
   * Aborts the merge, squash merge, rebase, cherry-pick, revert or `am` that is in progress. It
   * restores the files that the operation has changed, and keeps your work in other files, staged or
   * not. Edits that have to go with the operation are first saved as `refs/groundwork/aborted`.
   *
   * @throws {GitError} With the code `usage` if nothing is in progress, or `conflict` if an unstaged
   * change is in the way.
   */
  abort(options?: {
    /**
     * Whether work in other files stays. With false, it is saved as `refs/groundwork/aborted`, and
     * Git's `--abort` or `reset --merge` then discards all that is staged.
     *
     * @default {true}
     */
    keepWork?: boolean;
    /**
     * Also undoes conflicts that belong to no operation in progress: those of
     * {@linkcode Git.stashPop}, `checkout -m`, `apply --3way` and `cherry-pick -n`.
     *
     * @default {false}
     */
    discardConflicts?: boolean;
  }): Promise<void>;
  /** Aborts as a callback, which ignores the event, error or value that it is given. */
  abort(): Promise<void>;
  async abort(options?: { keepWork?: boolean; discardConflicts?: boolean }): Promise<void> {
    const hasOptions = holdsOptions("abort", options);
    const { keepWork, discardConflicts } = hasOptions ? checkCall("abort", arguments, options) : {};
    return await this.#perform("reset", async (context) => {
      const { abortOperation, abortWithWork, refuseLooseConflicts } = await loadResume();
      if (!discardConflicts) refuseLooseConflicts(context);
      return keepWork === false ? abortWithWork(context) : abortOperation(context);
    });
  }

  /**
   * Stashes the local changes, and returns whether there were any.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "draft");
   * assertEquals(await git.stash(), true);
   * assertEquals(await git.status(), []);
   * ```
   */
  async stash(options: {
    /** The description of the stash. @default {a message that names the branch and its commit} */
    message?: string;
    /** Also stashes untracked files. @default {false} */
    untracked?: boolean;
  } = {}): Promise<boolean> {
    const request = checkCall("stash", arguments, options);
    const { message, untracked } = request;
    return await this.#call(async (context) => {
      const { pushStash } = await loadStash();
      return pushStash(context, [], {
        message: message && commitText(context, message),
        includeUntracked: untracked,
      });
    });
  }

  /**
   * Applies and drops the newest stash. If there are conflicts, it is kept, and staging the files
   * resolves them.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "one");
   * await git.stage(["a.txt"]);
   * await git.commit("Start");
   *
   * await Deno.writeTextFile(`${git.directory}/a.txt`, "draft");
   * await git.stash();
   * assertEquals((await git.stashPop()).conflicts, []);
   * ```
   */
  async stashPop(): Promise<Integration> {
    checkCall("stashPop", arguments);
    return await this.#integrate(
      "stash",
      async () => {
        const { findStash, popStash } = await loadStash();
        return repeatable((context) =>
          popStash(context, findStash(context, undefined), { quiet: true })
        );
      },
    );
  }

  /**
   * Finds the first bad commit after `good` by binary search. It checks out each candidate, and
   * then calls `isGood`.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config });
   * const good = await git.commit("Start", { allowEmpty: true });
   * const broken = await git.commit("Break", { allowEmpty: true });
   * await git.commit("Later", { allowEmpty: true });
   * assertEquals(await git.bisect(good, "HEAD", (id) => id === good), broken);
   * ```
   */
  async bisect(
    good: string,
    bad: string,
    isGood: (commit: ObjectId) => boolean | Promise<boolean>,
  ): Promise<ObjectId> {
    checkCall("bisect", arguments);
    const step = <T>(act: (bisect: Bisect) => Promise<T>) =>
      this.#call(async (context) => {
        const { Bisect } = await loadBisect();
        return act(new Bisect(context));
      });
    await this.#call((context) => {
      const ends = [good, bad].flatMap((name) =>
        context.tryCommit(revisionOf(context, name)) ?? []
      );
      return prefetchChanges(context, ends);
    });
    let state = await step((bisect) => bisect.start([nameOf(bad), nameOf(good), "--"]));
    try {
      while (state.culprit === undefined) {
        const verdict = await isGood(await this.resolve("HEAD")) ? "good" : "bad";
        state = await step((bisect) => bisect.judge(verdict));
      }
      return state.culprit;
    } finally {
      await step((bisect) => bisect.reset());
    }
  }

  /**
   * Fetches from a remote; by default that of the current branch.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await git.commit("Start", { allowEmpty: true });
   *
   * const copy = await Git.clone(git.directory, await Deno.makeTempDir(), { config });
   * const id = await git.commit("Next", { allowEmpty: true });
   * await copy.fetch();
   * assertEquals(await copy.resolve("origin/main"), id);
   * ```
   */
  async fetch(
    remote?: string,
    options: GitTransferOptions & {
      /**
       * Deletes the remote-tracking branches that the remote no longer has.
       *
       * @default {the setting `remote.<name>.prune` or `fetch.prune`, or else `false`}
       */
      prune?: boolean;
      /**
       * Fetches all tags if `true`, and none if `false`.
       *
       * @default {the setting `remote.<name>.tagOpt`, or else the tags of fetched commits}
       */
      tags?: boolean;
      /** Limits the history to this many commits. @default {all new commits} */
      depth?: number;
    } = {},
  ): Promise<void> {
    const request = checkCall("fetch", arguments, options);
    return await this.#perform("fetch", async (context) => {
      const { fetchRefs } = await loadFetch();
      const { prune, tags, depth } = request;
      // With a name, a missing default remote is an error.
      const name = remote == null ? defaultRemoteName(context.repo) : nameOf(remote);
      return fetchRefs(context, [name], {
        prune,
        tags,
        depth: depth?.toString(),
        transfer: transferOf(context, request),
      });
    });
  }

  /**
   * Fetches the upstream of the current branch, and merges it or rebases on it. Options that are left
   * out follow `pull.rebase`, `branch.<name>.rebase` and `pull.ff`; without those, it merges.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await git.commit("Start", { allowEmpty: true });
   *
   * const copy = await Git.clone(git.directory, await Deno.makeTempDir(), { config });
   * const id = await git.commit("Next", { allowEmpty: true });
   * assertEquals(await copy.pull(), { head: id, conflicts: [] });
   * ```
   */
  async pull(
    options: GitTransferOptions & {
      /**
       * Rebases instead of merging.
       *
       * @default {the setting `branch.<name>.rebase` or `pull.rebase`, or else `false`}
       */
      rebase?: boolean;
      /**
       * Fails unless a fast-forward is possible.
       *
       * @default {the setting `pull.ff` or `merge.ff`, or else `false`}
       */
      fastForwardOnly?: boolean;
    } = {},
  ): Promise<Integration> {
    const request = checkCall("pull", arguments, options);
    return await this.#integrate("pull", async () => {
      const { pull } = await loadPull();
      return (context) => {
        const setting = context.config.entry("pull.ff") ?? context.config.entry("merge.ff");
        return pull(context, [], {
          rebase: request.rebase,
          mergeByDefault: true,
          fetch: { transfer: transferOf(context, request) },
          merge: { fastForward: fastForwardOf(request, setting?.value) },
        });
      };
    });
  }

  /**
   * Pushes refspecs, by default to the remote that `git push` would choose. Without refspecs it
   * follows `remote.<name>.push` and `push.default`; without those, it pushes the current branch
   * under its own name. With `force`, a branch of a named remote is overwritten only if it has not
   * moved since the last fetch. Tags, and the refs at a URL, are overwritten without that check.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const config = { "user.name": "Ada", "user.email": "ada@example.com" };
   * const git = await Git.init(await Deno.makeTempDir(), { config, initialBranch: "main" });
   * await git.commit("Start", { allowEmpty: true });
   *
   * const remote = await Git.init(await Deno.makeTempDir(), { bare: true });
   * await git.push(remote.directory, ["main"]);
   * assertEquals(await remote.branches(), ["main"]);
   * ```
   */
  async push(
    remote?: string,
    refspecs?: readonly string[],
    options: GitTransferOptions & {
      /** Allows updates that are not fast-forwards. @default {false} */
      force?: boolean;
      /** Also pushes all tags. @default {false} */
      tags?: boolean;
      /** Makes each pushed branch track its remote branch. @default {false} */
      setUpstream?: boolean;
    } = {},
  ): Promise<void> {
    const request = checkCall("push", arguments, options);
    refspecs &&= [...refspecs];
    return await this.#perform("push", async (context) => {
      const { push } = await loadPush();
      return push(context, remote, refspecs, request);
    });
  }

  /**
   * The value of a setting; the last one, if it has several.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const git = await Git.init(await Deno.makeTempDir(), { initialBranch: "main" });
   * assertEquals(await git.getConfig("core.bare"), "false");
   * ```
   */
  async getConfig(key: string): Promise<string | undefined> {
    checkCall("getConfig", arguments);
    return (await this.getConfigValues(key)).at(-1);
  }

  /** All values of a setting, such as `remote.origin.fetch`. */
  async getConfigValues(key: string): Promise<string[]> {
    checkCall("getConfigValues", arguments);
    return await this.#read(({ config }) => {
      const name = canonicalKey(encodeText(key));
      const entries = config.entries.filter((entry) => entry.key === name);
      return entries.map(({ value = "" }) => decodeText(value));
    });
  }

  /**
   * Stores a setting in the repository. An array replaces all its values, and `undefined` removes them.
   *
   * @throws {GitError} With the code `usage` for a single value where the key has several.
   *
   * @example
   * ```ts
   * import { Git } from "@groundwork/std/git";
   * import { assertEquals } from "@std/assert";
   *
   * const git = await Git.init(await Deno.makeTempDir(), { initialBranch: "main" });
   * await git.setConfig("pull.rebase", true);
   * assertEquals(await git.getConfig("pull.rebase"), "true");
   * ```
   */
  async setConfig(
    key: string,
    value: ConfigValue | readonly ConfigValue[] | undefined,
  ): Promise<void> {
    checkCall("setConfig", arguments);
    if (Array.isArray(value)) value = [...value];
    return await this.#call((context) => storeSetting(context, key, value));
  }
}
