/**
 * A repository with the verbs of the command line as methods.
 *
 * @module
 */
import {
  checkOptions,
  numeric,
  type OptionPolicy,
  type OptionRules,
  truthy,
} from "../_internal/options.ts";
import { Mutex } from "../_internal/sync/mutex.ts";
import { currentBranch } from "./revision.ts";
import { type ByteString, decodeText, encodeText, fromByteString, toByteString } from "./_bytes.ts";
import { absolutePath, directoryName, exists } from "./_files.ts";
import { type ProcessOptions, withProcess } from "./_process.ts";
import { environmentWith } from "./_program.ts";
import { runCommand } from "./commands/main.ts";
import { canonicalKey } from "./config.ts";
import { localZone } from "./date.ts";
import { reencodeCommit } from "./encoding.ts";
import { GitError, type GitErrorReason } from "./errors.ts";
import { unmergedPaths } from "./index_file.ts";
import type { ObjectId } from "./objects/hash_algorithm.ts";
import { readBlob, readCommit } from "./objects/object_store.ts";
import { parseSignature } from "./objects/objects.ts";
import { status, type StatusEntry, type StatusOptions } from "./porcelain.ts";
import { OTHER_REPOSITORY, Repository } from "./repository.ts";
import { walkCommits } from "./rev_list.ts";
import type { Credential } from "./transport/http_transport.ts";
import { defaultPushRemoteName, defaultRemoteName, readRemote } from "./transport/remote.ts";
import type { Exchange } from "./verbs/connect.ts";
import { configuredTrack, createBranch } from "./verbs/create_branch.ts";
import { MissingObjects, prefetchChanges, withLazyFetch } from "./verbs/lazy_fetch.ts";
import { completeCheckout } from "./verbs/lfs.ts";
import type { Outcome } from "./verbs/nested.ts";
import { makePathspec, parseRevs } from "./verbs/revisions.ts";
import { checkSettings, exportSettings } from "./verbs/settings.ts";
import { add } from "./verbs/add.ts";
import { Bisect } from "./verbs/bisect.ts";
import { deleteBranches } from "./verbs/branch.ts";
import {
  commitsOf,
  type PickAction,
  type PickOptions,
  resumePick,
  startPick,
} from "./verbs/cherry_pick.ts";
import { cloneAndCheckOut, leaveRepository } from "./verbs/clone.ts";
import { makeCommit } from "./verbs/commit.ts";
import { Context, Exit, type GlobalOptions, refuse } from "./verbs/context.ts";
import { fetchRefs } from "./verbs/fetch.ts";
import { init } from "./verbs/init.ts";
import { endMerge, mergeRevisions } from "./verbs/merge.ts";
import { pull } from "./verbs/pull.ts";
import { pushRefs } from "./verbs/push.ts";
import { rebase, resumeRebase } from "./verbs/rebase.ts";
import { remove } from "./verbs/remove.ts";
import { reset } from "./verbs/reset.ts";
import { restore } from "./verbs/restore.ts";
import { findStash, popStash, pushStash } from "./verbs/stash.ts";
import { switchBranch, switchTarget } from "./verbs/switch.ts";
import { deleteTags, makeTag } from "./verbs/tag.ts";

/** Options of {@linkcode Git.open}, {@linkcode Git.init} and {@linkcode Git.clone}. */
export interface GitOptions {
  /** Settings that win over all files, such as `{ "user.name": "Ada" }`. They are not stored. */
  config?: Readonly<Record<string, string>>;
  /** The environment of verbs and hooks. Default: this process's, without `GIT_DIR` and the like. */
  env?: Readonly<Record<string, string>>;
  /** Whether hooks run. Default true. */
  hooks?: boolean;
}

/** Options of the methods of {@linkcode Git} that talk to a remote. `onProgress` does not count submodules. */
export interface GitTransferOptions {
  /** Cancels the transfer. The method then rejects with the signal's reason. */
  signal?: AbortSignal | undefined;
  /** Called with the number of objects that have been indexed or sent. */
  onProgress?: ((done: number, total: number) => void) | undefined;
  /** Called, in place of credential helpers, when an HTTP remote asks for credentials. */
  onAuth?: ((url: URL) => Credential | undefined | Promise<Credential | undefined>) | undefined;
}

/** The result of a verb that can stop at conflicts. */
export interface Integration {
  /** Where `HEAD` is now. */
  head: ObjectId;
  /** The paths to resolve and stage before {@linkcode Git.continue}; empty when it is finished. */
  conflicts: string[];
}

/** A commit, as text. */
export interface CommitSummary {
  /** Its id. */
  id: ObjectId;
  /** The ids of its parents. */
  parents: ObjectId[];
  /** Its author and author date. */
  author: { name: string; email: string; date: Date };
  /** Its whole message. */
  message: string;
}

type Verb<T> = (context: Context) => T | Promise<T>;

/** Continues or aborts whichever operation has stopped. */
function resume(context: Context, step: "continue" | "abort"): number | Promise<number> {
  const has = (file: string) => exists(context.gitPath(file));
  if (has("rebase-merge")) return resumeRebase(context, step);
  if (has("MERGE_HEAD")) return endMerge(context, step);
  if (has("CHERRY_PICK_HEAD")) return resumePick(context, "cherry-pick", step);
  if (has("REVERT_HEAD")) return resumePick(context, "revert", step);
  // A squash merge and a stash leave conflicts without recording an operation.
  if (step === "abort" && unmergedPaths(context.repo.readIndex()).length > 0) {
    return reset(context, "merge", "HEAD", [], { quiet: true });
  }
  throw new GitError("usage", "no merge, rebase, cherry-pick or revert is in progress");
}

/** Wraps a verb that is safe to repeat, so that a partial clone fetches for it without blocking. */
function repeatable<T>(verb: Verb<T>): Verb<T> {
  return (context) => withLazyFetch(context, () => verb(context));
}

async function pick(
  context: Context,
  action: PickAction,
  revision: string,
  options: PickOptions,
): Promise<number> {
  const range = { names: [nameOf(revision)] };
  await prefetchChanges(context, [], commitsOf(context, action, range).ids);
  return startPick(context, action, range, options);
}

function expectSuccess(code: number): void {
  if (code !== 0) throw new Exit(code);
}

/** The error for a verb or command that failed, with what it printed as the message. */
function failure({ code, out, err, error }: Outcome, reason?: GitErrorReason): GitError {
  const cause = error instanceof Exit ? error.cause : error;
  return new GitError(
    cause instanceof GitError ? cause.code : code === 129 ? "usage" : "refused",
    decodeText(err || out).trim() || `failed with exit code ${code}`,
    { cause, reason: cause instanceof GitError ? cause.reason : reason },
  );
}

function outputOf(outcome: Outcome): ByteString {
  if (outcome.code !== 0) throw failure(outcome);
  return outcome.out;
}

/** The commands that read files' contents and change nothing, so that they are safe to repeat. */
const READERS = new Set(["archive", "blame", "cat-file", "diff", "grep", "log", "show"]);

/** The options that keep the user's settings from changing the format of a patch. */
const PLAIN_PATCH = [
  "--binary",
  "--no-color",
  "--no-ext-diff",
  "--no-textconv",
  "--src-prefix=a/",
  "--dst-prefix=b/",
];

const POLICY: OptionPolicy = { error: (message) => new GitError("usage", message) };
const COUNT = numeric("nonNegative");

/** Checks the options of a method, and turns text into byte strings. */
function checked<T extends object>(method: string, options: T, rules: NoInfer<OptionRules<T>>): T {
  return Object.fromEntries(
    Object.entries(checkOptions(`Git.${method}()`, options, rules, POLICY))
      .map(([key, value]) => [key, typeof value === "string" ? encodeText(value) : value]),
  ) as T;
}

const TRANSFER_RULES = { signal: "signal", onProgress: "function", onAuth: "function" } as const;

/** Connects a program's signal and callbacks to a verb; returns the verb's option `transfer`. */
function transferOf(
  context: Context,
  { signal, onProgress, onAuth }: GitTransferOptions,
): NonNullable<Exchange["transfer"]> {
  signal?.throwIfAborted();
  if (signal !== undefined) context.http.signal = signal;
  if (onAuth !== undefined) {
    const ignore = () => Promise.resolve();
    const fill = async (url: URL) => await onAuth(new URL(url));
    context.http.credentials = { fill, approve: ignore, reject: ignore };
  }
  return { ...signal && { signal }, ...onProgress && { progress: onProgress } };
}

function checkedDirectory(directory: string): string {
  if (typeof directory === "string") return directory;
  throw new GitError("usage", "expected the path of a directory as a string");
}

/** A name as a byte string. It may not pass for an option of a hook or of `ssh`. */
function nameOf(text: string): ByteString {
  if (typeof text !== "string" || /^(-|$)/.test(text)) {
    throw new GitError("invalid", `'${text}' is not a valid name`);
  }
  return encodeText(text);
}

/** A moment in the form of a signature, in the local time zone. */
function dateOf(date: Date): ByteString {
  const seconds = date instanceof Date ? Math.floor(date.getTime() / 1000) : NaN;
  if (!(seconds >= 0)) throw new GitError("usage", "expected a valid Date since 1970 as the date");
  return `@${seconds} ${localZone(seconds)}`;
}

function idOf(context: Context, revision: string): ObjectId {
  return context.tryRevision(nameOf(revision)) ??
    refuse("not_found", `unknown revision '${encodeText(revision)}'`);
}

function summaryOf({ objects }: Repository, id: ObjectId): CommitSummary {
  const { parents, author, message } = reencodeCommit(readCommit(objects, id), "UTF-8");
  const { name, email, time } = parseSignature(author);
  return {
    id,
    parents: [...parents],
    author: { name: decodeText(name), email: decodeText(email), date: new Date(time * 1000) },
    message: decodeText(message),
  };
}

/** Whether the settings decide what a push without refspecs sends to a remote. */
function settingsChooseRefs({ repo, config }: Context, remote: ByteString): boolean {
  const { push, mirror } = readRemote(repo, remote);
  // To push `HEAD` to the repository itself would do nothing and report success.
  return remote === "." || push.length > 0 || mirror || config.has("push.default") ||
    config.bool("push.autosetupremote", false);
}

function literal(paths: readonly string[]): string[] {
  if (!Array.isArray(paths) || paths.length === 0 || paths.includes("")) {
    throw new GitError("usage", 'expected an array of paths; ["."] is everything');
  }
  return paths.map((path) => `:(literal)${encodeText(path)}`);
}

/**
 * A repository, with text for names, paths and messages. Each method calls the same verb as the
 * command does, so settings, hooks, reflogs, submodules and LFS behave as they do there. Calls on
 * one instance run in order. No editor or prompt opens, and nothing needs closing.
 *
 * Methods reject with {@linkcode GitError}, whose message is Git's.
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
 */
export class Git {
  /** The top of the worktree, or the directory of a bare repository. */
  readonly directory: string;
  readonly #env: Record<string, string>;
  readonly #settings: GlobalOptions["overrides"];
  readonly #mutex = new Mutex();

  private constructor(directory: string, options: GitOptions) {
    const rules = { config: "object", env: "object", hooks: "boolean" } as const;
    const { config, env, hooks } = checkOptions("Git", options, rules, POLICY);
    this.directory = decodeText(absolutePath(encodeText(checkedDirectory(directory))));
    this.#env = {
      ...env ?? environmentWith(OTHER_REPOSITORY),
      GIT_EDITOR: ":",
      GIT_CEILING_DIRECTORIES: directoryName(this.directory),
    };
    this.#settings = Object.entries({
      ...config,
      ...(hooks === false && { "core.hooksPath": "/dev/null" }),
    }).map(([key, value]) => [canonicalKey(encodeText(key)), encodeText(value)]);
  }

  /** Opens the repository at a directory. */
  static async open(directory: string, options: GitOptions = {}): Promise<Git> {
    Repository.open(checkedDirectory(directory)).close();
    const git = new Git(directory, options);
    await git.#call((context) => checkSettings(context, "rev-parse"));
    return git;
  }

  /** Makes a repository. */
  static async init(
    directory: string,
    { bare, initialBranch, ...options }: GitOptions & { bare?: boolean; initialBranch?: string } =
      {},
  ): Promise<Git> {
    checked("init", { bare }, { bare: truthy });
    const git = new Git(directory, options);
    await git.#call(
      (context) =>
        init(context, encodeText(git.directory), {
          bare,
          initialBranch: initialBranch && nameOf(initialBranch),
          quiet: true,
        }),
      Deno.cwd(),
    );
    return git;
  }

  /** Clones a repository; `submodules` clones those too. */
  static async clone(
    url: string,
    directory: string,
    { bare, branch, depth, submodules, signal, onProgress, onAuth, ...options }:
      & GitOptions
      & GitTransferOptions
      & {
        bare?: boolean;
        branch?: string;
        depth?: number;
        submodules?: boolean;
      } = {},
  ): Promise<Git> {
    const steering = checked("clone", { signal, onProgress, onAuth }, TRANSFER_RULES);
    checked("clone", { bare, depth, submodules }, {
      bare: truthy,
      depth: COUNT,
      submodules: truthy,
    });
    const git = new Git(directory, options);
    const request = {
      bare,
      branch: branch && nameOf(branch),
      depth: depth?.toString(),
      submodules: submodules ? ["."] : [],
      quiet: true,
    };
    await git.#call(async (context) => {
      leaveRepository();
      expectSuccess(
        await cloneAndCheckOut(context, nameOf(url), encodeText(git.directory), {
          ...request,
          transfer: transferOf(context, steering),
        }),
      );
    }, Deno.cwd());
    return git;
  }

  /** Waits for earlier calls, then runs with this instance's directory, environment and settings. */
  #enter<T>(options: Partial<ProcessOptions>, run: () => Promise<T>): Promise<T> {
    return this.#mutex.run(() =>
      withProcess(
        { cwd: this.directory, env: this.#env, input: new Uint8Array(), ...options },
        () => {
          exportSettings(this.#settings);
          return run();
        },
      )
    );
  }

  /** Calls a verb in a new context. */
  #call<T>(verb: Verb<T>, cwd = this.directory): Promise<T> {
    let out = "", err = "";
    return this.#enter({
      cwd,
      out: (data) => out += toByteString(data),
      err: (data) => err += toByteString(data),
    }, async () => {
      const context = new Context(undefined, runCommand);
      try {
        try {
          return await verb(context);
        } finally {
          context.flush();
          if (context.missingLfsBlobs.length > 0) await completeCheckout(context);
        }
      } catch (error) {
        context.http.signal?.throwIfAborted();
        if (error instanceof Exit) {
          throw failure(
            { code: error.code, out, err: err + error.text, error },
            context.failureReason,
          );
        }
        throw error instanceof GitError
          ? failure({ code: 128, out, err: err + error.message, error })
          : error;
      } finally {
        context.close();
      }
    });
  }

  /** Calls the verb of a command, and fails unless its exit code is 0. */
  #perform(command: string, verb: Verb<number>): Promise<void> {
    return this.#call(async (context) => {
      checkSettings(context, command);
      expectSuccess(await verb(context));
    });
  }

  /**
   * Runs any command, such as `["diff", "--stat"]`, and returns its output as UTF-8 text. Arguments are
   * not checked. For binary output, use {@linkcode Git.runBytes}.
   */
  async run(args: readonly string[], input = ""): Promise<string> {
    return decodeText(await this.#output(args, new TextEncoder().encode(input)));
  }

  /** Runs any command, such as `["archive", "HEAD"]`, with bytes as its input and output. */
  async runBytes(
    args: readonly string[],
    input: Uint8Array = new Uint8Array(),
  ): Promise<Uint8Array> {
    if (!(input instanceof Uint8Array)) throw new GitError("usage", "expected bytes as the input");
    return fromByteString(await this.#output(args, input.slice()));
  }

  async #output(args: readonly string[], input: Uint8Array): Promise<ByteString> {
    if (READERS.has(args[0]!)) {
      return await this.#call(repeatable(async (context) => {
        const options = { cwd: this.directory, env: environmentWith(), input };
        const beforeLazyFetch = context.beforeLazyFetch;
        const outcome = await runCommand(args.map(encodeText), { ...options, beforeLazyFetch });
        if (outcome.error instanceof MissingObjects) throw outcome.error;
        return outcome;
      })).then(outputOf);
    }
    const outcome = await this.#enter(
      { input },
      () => runCommand(args.map(encodeText), { cwd: this.directory, env: environmentWith() }),
    );
    return outputOf(outcome);
  }

  #refNames(prefix: string): Promise<string[]> {
    return this.#call(({ repo }) =>
      repo.refs.list(prefix).filter(({ broken }) => !broken).map(({ name }) =>
        decodeText(name.slice(prefix.length))
      )
    );
  }

  /** The id that a revision means. */
  resolve(revision: string): Promise<ObjectId> {
    return this.#call((context) => idOf(context, revision));
  }

  /** The paths that differ between `HEAD`, the index and the worktree. */
  status(options: StatusOptions = {}): Promise<StatusEntry[]> {
    return this.#call(({ repo }) =>
      status(repo, checked("status", options, { ignored: truthy, signal: "signal" })).map((
        entry,
      ) => ({ ...entry, path: decodeText(entry.path) }))
    );
  }

  /** Stages new, changed and deleted files at or below paths; `force` takes ignored ones too. */
  stage(paths: readonly string[], options: { force?: boolean } = {}): Promise<void> {
    return this.#perform(
      "add",
      (context) => add(context, literal(paths), checked("stage", options, { force: truthy })),
    );
  }

  /** Makes paths of the index as `HEAD` has them. */
  unstage(paths: readonly string[]): Promise<void> {
    return this.#perform(
      "reset",
      (context) => reset(context, "mixed", "HEAD", literal(paths), { quiet: true }),
    );
  }

  /** Removes paths from the index and, unless `cached`, from the worktree; `force` even with changes. */
  remove(
    paths: readonly string[],
    options: { cached?: boolean; force?: boolean } = {},
  ): Promise<void> {
    return this.#perform(
      "rm",
      (context) =>
        remove(context, literal(paths), {
          ...checked("remove", options, { cached: truthy, force: truthy }),
          recursive: true,
        }),
    );
  }

  /** Overwrites files with their content in the index, or in the revision `source`. */
  async restore(paths: readonly string[], options: { source?: string } = {}): Promise<void> {
    const { source } = checked("restore", options, { source: "string" });
    await this.#perform(
      "restore",
      repeatable((context) => restore(context, literal(paths), { source, worktree: true })),
    );
  }

  /**
   * Commits the index, or with `all` every tracked change. With `paths` it commits only those
   * tracked or staged files, as they are in the worktree, and leaves the rest staged: use that when
   * several callers share a worktree. `author` is `Name <mail>`, and `date` is the author's date.
   */
  commit(
    message: string,
    options: {
      all?: boolean;
      amend?: boolean;
      allowEmpty?: boolean;
      author?: string;
      date?: Date;
      paths?: readonly string[];
      sign?: boolean;
    } = {},
  ): Promise<ObjectId> {
    return this.#call((context) => {
      const { sign, date, paths, ...rest } = checked("commit", options, {
        all: truthy,
        amend: truthy,
        allowEmpty: truthy,
        author: "string",
        date: "object",
        paths: "array",
        sign: truthy,
      });
      checkSettings(context, "commit");
      expectSuccess(
        makeCommit(context, {
          ...rest,
          date: date && dateOf(date),
          gpgSign: sign,
          message: [encodeText(message)],
          quiet: true,
        }, paths && literal(paths)),
      );
      return idOf(context, "HEAD");
    });
  }

  /** The commits of a revision or range, newest first; none for `HEAD` before the first commit. */
  log(
    revision = "HEAD",
    { paths, ...options }: { limit?: number; paths?: readonly string[] } = {},
  ): Promise<CommitSummary[]> {
    return this.#call((context) => {
      const { limit = Infinity } = checked("log", options, { limit: COUNT });
      if (revision === "HEAD" && context.tryRevision("HEAD") === undefined) return [];
      const { include, exclude } = parseRevs(context, [nameOf(revision), "--"]);
      const commitOf = (id: ObjectId) => context.tryCommit(id) ?? [];
      const found: CommitSummary[] = [];
      const walk = walkCommits(context.repo.objects, {
        include: include.flatMap(({ id }) => commitOf(id)),
        exclude: exclude.flatMap(commitOf),
        pathspec: paths && makePathspec(context, literal(paths)),
      });
      for (const { id } of walk) {
        if (found.length >= limit) break;
        found.push(summaryOf(context.repo, id));
      }
      return found;
    });
  }

  /**
   * The changes as a patch that `git apply` takes: from the index to the working tree, unless `from` and
   * `to` name revisions in their place. With `staged`, from `HEAD` or `from` to the index.
   *
   * @throws {GitError} With the code `usage` for `to` without `from`, or with `staged`.
   */
  async diff(
    options: { from?: string; to?: string; staged?: boolean; paths?: readonly string[] } = {},
  ): Promise<string> {
    const rules = { from: "string", to: "string", staged: "boolean", paths: "array" } as const;
    const { from, to, staged, paths } = checkOptions("Git.diff()", options, rules, POLICY);
    if (to !== undefined && (from === undefined || staged)) {
      throw new GitError("usage", "Git.diff() takes to only with from, and without staged");
    }
    const revisions = [from, to].filter((name) => name !== undefined).map(nameOf);
    const names = [...revisions, "--", ...paths ? literal(paths) : []].map(decodeText);
    return await this.run(["diff", ...PLAIN_PATCH, ...staged ? ["--cached"] : [], ...names]);
  }

  /** The bytes of a file as a revision stores them. */
  readFile(revision: string, path: string): Promise<Uint8Array> {
    return this.#call(
      repeatable((context) =>
        new Uint8Array(readBlob(context.repo.objects, idOf(context, `${revision}:${path}`)))
      ),
    );
  }

  /** The same as UTF-8 text. */
  async readTextFile(revision: string, path: string): Promise<string> {
    return new TextDecoder().decode(await this.readFile(revision, path));
  }

  /** The branch that is checked out; `undefined` when `HEAD` is detached. */
  async currentBranch(): Promise<string | undefined> {
    const name = await this.#call(({ repo }) => currentBranch(repo));
    return name && decodeText(name);
  }

  /** The names of the local branches. */
  branches(): Promise<string[]> {
    return this.#refNames("refs/heads/");
  }

  /** Makes a branch at `start` (default `HEAD`), or deletes it. */
  branch(
    name: string,
    { start, ...options }: { start?: string; delete?: boolean; force?: boolean } = {},
  ): Promise<void> {
    return this.#perform("branch", (context) => {
      const { force = false } = checked("branch", options, { delete: truthy, force: truthy });
      if (options.delete) return deleteBranches(context, [nameOf(name)], { force });
      createBranch(context, nameOf(name), nameOf(start ?? "HEAD"), {
        force,
        reflog: false,
        quiet: true,
        track: configuredTrack(context.config),
      });
      return 0;
    });
  }

  /** The names of the tags. */
  tags(): Promise<string[]> {
    return this.#refNames("refs/tags/");
  }

  /** Makes a tag at `target` (default `HEAD`), an annotated one with `message`; or deletes it. */
  tag(
    name: string,
    { target, ...options }: {
      target?: string;
      message?: string;
      delete?: boolean;
      force?: boolean;
    } = {},
  ): Promise<void> {
    return this.#perform("tag", (context) => {
      const { message, force } = checked("tag", options, {
        message: "string",
        delete: truthy,
        force: truthy,
      });
      if (options.delete) return deleteTags(context, [nameOf(name)]);
      return makeTag(context, nameOf(name), nameOf(target ?? "HEAD"), {
        force,
        message: message === undefined ? [] : [message],
      });
    });
  }

  /** Switches to a branch or commit. A branch that only a remote has is made from there. */
  checkout(
    revision: string,
    { create, ...options }: { create?: boolean; force?: boolean } = {},
  ): Promise<void> {
    return this.#perform(
      "checkout",
      repeatable((context) => {
        checked("checkout", { create }, { create: truthy });
        const request = { ...checked("checkout", options, { force: truthy }), quiet: true };
        return switchBranch(
          context,
          ...switchTarget(context, nameOf(revision), create ?? false, request),
        );
      }),
    );
  }

  /** Moves the current branch, and as much of index and worktree as `mode` says. */
  async reset(revision: string, mode: "soft" | "mixed" | "hard" | "keep" = "mixed"): Promise<void> {
    if (!["soft", "mixed", "hard", "keep"].includes(mode)) {
      throw new GitError("usage", `unknown mode '${mode}'`);
    }
    await this.#perform(
      "reset",
      repeatable((context) => reset(context, mode, nameOf(revision), [], { quiet: true })),
    );
  }

  /** Calls a verb for which stopping at new conflicts is a result. */
  #integrate(command: string, verb: Verb<number>): Promise<Integration> {
    return this.#call(async (context) => {
      checkSettings(context, command);
      const conflicts = () => unmergedPaths(context.repo.readIndex()).map(decodeText);
      const hadConflicts = conflicts().length > 0;
      try {
        expectSuccess(await verb(context));
      } catch (error) {
        if (!(error instanceof Exit)) throw error;
        if (error.code !== 0 && (hadConflicts || conflicts().length === 0)) throw error;
      }
      return { head: idOf(context, "HEAD"), conflicts: conflicts() };
    });
  }

  /** Merges a revision into the current branch. */
  merge(
    revision: string,
    options: {
      message?: string;
      noFastForward?: boolean;
      fastForwardOnly?: boolean;
      squash?: boolean;
    } = {},
  ): Promise<Integration> {
    return this.#integrate(
      "merge",
      repeatable((context) => {
        const { message, squash } = checked("merge", options, {
          message: "string",
          noFastForward: truthy,
          fastForwardOnly: truthy,
          squash: truthy,
        });
        return mergeRevisions(context, [nameOf(revision)], {
          squash,
          message: message === undefined ? [] : [message],
          fastForward: options.fastForwardOnly ? "only" : options.noFastForward ? "no" : undefined,
        });
      }),
    );
  }

  /** Replays the commits that `upstream` lacks on top of it, or of `onto`. */
  rebase(
    upstream: string,
    options: { onto?: string; autostash?: boolean } = {},
  ): Promise<Integration> {
    return this.#integrate(
      "rebase",
      async (context) => {
        const request = checked("rebase", options, { onto: "string", autostash: truthy });
        const names = [nameOf(upstream), request.onto ?? "HEAD"];
        await prefetchChanges(context, names.flatMap((name) => context.tryCommit(name) ?? []));
        return rebase(context, [nameOf(upstream)], request);
      },
    );
  }

  /** Applies a commit or a range; `mainline` is the parent that a merge is compared with. */
  cherryPick(revision: string, options: { mainline?: number } = {}): Promise<Integration> {
    return this.#integrate(
      "cherry-pick",
      (context) =>
        pick(context, "cherry-pick", revision, checked("cherryPick", options, { mainline: COUNT })),
    );
  }

  /** Undoes a commit or a range by new commits. */
  revert(revision: string, options: { mainline?: number } = {}): Promise<Integration> {
    return this.#integrate(
      "revert",
      (context) =>
        pick(context, "revert", revision, checked("revert", options, { mainline: COUNT })),
    );
  }

  /** Goes on with the merge, rebase, cherry-pick or revert whose conflicts are now staged. */
  continue(): Promise<Integration> {
    return this.#integrate("commit", (context) => resume(context, "continue"));
  }

  /**
   * Aborts the operation that stopped at conflicts. After a squash merge or {@linkcode Git.stashPop} it
   * is `git reset --merge`: everything staged or conflicted is discarded, and the stash is kept.
   */
  abort(): Promise<void> {
    return this.#perform("reset", (context) => resume(context, "abort"));
  }

  /** Puts local changes away; returns whether there were any. */
  async stash(options: { message?: string; untracked?: boolean } = {}): Promise<boolean> {
    const { message, untracked } = checked("stash", options, {
      message: "string",
      untracked: truthy,
    });
    return await this.#call((context) =>
      pushStash(context, [], { message, includeUntracked: untracked })
    );
  }

  /** Brings back the newest stash; it is kept if there are conflicts. */
  stashPop(): Promise<Integration> {
    return this.#integrate(
      "stash",
      repeatable((context) => popStash(context, findStash(context, undefined), { quiet: true })),
    );
  }

  /** Finds the first commit after `good` for which `isGood`, called with it checked out, says no. */
  async bisect(
    good: string,
    bad: string,
    isGood: (commit: ObjectId) => boolean | Promise<boolean>,
  ): Promise<ObjectId> {
    const step = <T>(act: (bisect: Bisect) => Promise<T>) =>
      this.#call((context) => act(new Bisect(context)));
    await this.#call((context) => {
      const ends = [good, bad].flatMap((name) => context.tryCommit(nameOf(name)) ?? []);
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

  /** Fetches from a remote; by default that of the current branch. */
  fetch(
    remote?: string,
    options: GitTransferOptions & { prune?: boolean; tags?: boolean; depth?: number } = {},
  ): Promise<void> {
    return this.#perform("fetch", (context) => {
      const { prune, tags, depth } = checked("fetch", options, {
        ...TRANSFER_RULES,
        prune: truthy,
        tags: truthy,
        depth: COUNT,
      });
      // With a name, a missing default remote is an error.
      const name = remote === undefined ? defaultRemoteName(context.repo) : nameOf(remote);
      return fetchRefs(context, [name], {
        prune,
        tags,
        depth: depth?.toString(),
        transfer: transferOf(context, options),
      });
    });
  }

  /**
   * Fetches the upstream of the current branch, and merges it or rebases on it. Options that are left
   * out follow `pull.rebase`, `branch.<name>.rebase` and `pull.ff`; without those, it merges.
   */
  pull(
    options: GitTransferOptions & { rebase?: boolean; fastForwardOnly?: boolean } = {},
  ): Promise<Integration> {
    return this.#integrate("pull", (context) => {
      const { rebase, fastForwardOnly } = checked("pull", options, {
        ...TRANSFER_RULES,
        rebase: truthy,
        fastForwardOnly: truthy,
      });
      return pull(context, [], {
        rebase,
        mergeByDefault: true,
        fetch: { transfer: transferOf(context, options) },
        merge: fastForwardOnly ? { fastForward: "only" } : {},
      });
    });
  }

  /**
   * Pushes refspecs, by default to the remote that `git push` would choose. Without refspecs it follows
   * `remote.<name>.push` and `push.default`; without those, it pushes the current branch under its own
   * name. `force` holds only if the remote is as last fetched.
   */
  push(
    remote?: string,
    refspecs?: readonly string[],
    options: GitTransferOptions & { force?: boolean; tags?: boolean; setUpstream?: boolean } = {},
  ): Promise<void> {
    return this.#perform("push", (context) => {
      const { force = false, tags, setUpstream } = checked("push", options, {
        ...TRANSFER_RULES,
        force: truthy,
        tags: truthy,
        setUpstream: truthy,
      });
      const name = remote === undefined ? defaultPushRemoteName(context.repo) : nameOf(remote);
      const fallback = !tags && settingsChooseRefs(context, name) ? [] : ["HEAD"];
      return pushRefs(context, [name, ...(refspecs ?? fallback).map(nameOf)], {
        tags,
        setUpstream,
        transfer: transferOf(context, options),
        forceWithLease: [force],
      });
    });
  }

  /** The value of a setting. */
  async getConfig(key: string): Promise<string | undefined> {
    const entry = await this.#call(({ config }) => config.entry(canonicalKey(encodeText(key))));
    return entry && decodeText(entry.value ?? "");
  }

  /** Stores a setting in the repository; `undefined` removes it. */
  setConfig(key: string, value: string | undefined): Promise<void> {
    return this.#call((context) =>
      context.configure({ [encodeText(key)]: value && encodeText(value) })
    );
  }
}
