/**
 * A repository with the verbs of the command line as methods.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText, fromByteString } from "./_bytes.ts";
import { directoryName, exists } from "./_files.ts";
import { environmentWith } from "./_program.ts";
import { Exit } from "./commands/_context.ts";
import { parseOverride, runCommand } from "./commands/main.ts";
import { GitError } from "./errors.ts";
import type { ObjectId } from "./objects/hash_algorithm.ts";
import { status, type StatusEntry, type StatusOptions } from "./porcelain.ts";
import { absolutePath, OTHER_REPOSITORY, Repository } from "./repository.ts";

/** Options of {@linkcode Git.open}, {@linkcode Git.init} and {@linkcode Git.clone}. */
export interface GitOptions {
  /** Settings that win over all files, such as `{ "user.name": "Ada" }`. They are not stored. */
  config?: Readonly<Record<string, string>>;
  /** The environment of verbs and hooks. Default: this process's, without `GIT_DIR` and the like. */
  env?: Readonly<Record<string, string>>;
  /** Whether hooks run. Default true. */
  hooks?: boolean;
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
  /** Who wrote it, and when. */
  author: { name: string; email: string; date: Date };
  /** Its whole message. */
  message: string;
}

const UNDER_WAY = {
  "rebase-merge": "rebase",
  "MERGE_HEAD": "merge",
  "CHERRY_PICK_HEAD": "cherry-pick",
  "REVERT_HEAD": "revert",
};

/** Options as arguments; `known` gives the long option of each. */
function flags<T extends object>(options: T, known: Record<keyof T, string>): string[] {
  return Object.entries(options).flatMap(([key, value]) => {
    if (!Object.hasOwn(known, key)) throw new GitError("usage", `unknown option '${key}'`);
    return value === undefined || value === false
      ? []
      : `--${known[key as keyof T]}${value === true ? "" : `=${value}`}`;
  });
}

/** Names as arguments: none may pass for an option. */
function names(...words: (string | undefined)[]): string[] {
  const given = words.filter((word) => word !== undefined);
  const bad = given.find((word) => typeof word !== "string" || /^(-|$)/.test(word));
  if (bad !== undefined) throw new GitError("invalid", `'${bad}' is not a valid name`);
  return given;
}

function literal(paths: readonly string[]): string[] {
  if (!Array.isArray(paths) || paths.length === 0 || paths.includes("")) {
    throw new GitError("usage", 'expected an array of paths; ["."] is everything');
  }
  return ["--", ...paths.map((path) => `:(literal)${path}`)];
}

/**
 * A repository, with text for names, paths and messages. Each method runs the code of the command
 * inside this process, so settings, hooks, reflogs, submodules and LFS behave as they do there. Calls on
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
  readonly #settings: string[];
  #queue: Promise<unknown> = Promise.resolve();

  private constructor(directory: string, { config, env, hooks, ...unknown }: GitOptions) {
    flags(unknown, {});
    this.directory = decodeText(absolutePath(encodeText(directory)));
    this.#env = {
      ...env ?? environmentWith(OTHER_REPOSITORY),
      GIT_EDITOR: ":",
      GIT_CEILING_DIRECTORIES: directoryName(this.directory),
    };
    this.#settings = Object.entries({
      ...config,
      ...(hooks === false && { "core.hooksPath": "/dev/null" }),
    }).flatMap((setting) => ["-c", setting.join("=")]);
  }

  /** Opens the repository at a directory. */
  static async open(directory: string, options: GitOptions = {}): Promise<Git> {
    Repository.open(directory).close();
    const git = new Git(directory, options);
    await git.run(["rev-parse"]);
    return git;
  }

  /** Makes a repository. */
  static async init(
    directory: string,
    { bare, initialBranch, ...options }: GitOptions & { bare?: boolean; initialBranch?: string } =
      {},
  ): Promise<Git> {
    const git = new Git(directory, options);
    await git.#bytes([
      "init",
      ...flags({ bare, initialBranch }, { bare: "bare", initialBranch: "initial-branch" }),
      git.directory,
    ], { cwd: Deno.cwd() });
    return git;
  }

  /** Clones a repository; `submodules` clones those too. */
  static async clone(
    url: string,
    directory: string,
    { bare, branch, depth, submodules, ...options }: GitOptions & {
      bare?: boolean;
      branch?: string;
      depth?: number;
      submodules?: boolean;
    } = {},
  ): Promise<Git> {
    const git = new Git(directory, options);
    await git.#bytes([
      "clone",
      "-q",
      ...flags({ bare, branch, depth, submodules }, {
        bare: "bare",
        branch: "branch",
        depth: "depth",
        submodules: "recurse-submodules",
      }),
      ...names(url),
      git.directory,
    ], { cwd: Deno.cwd() });
    return git;
  }

  #bytes(
    args: readonly string[],
    { cwd = this.directory, input = "", tolerated = 0 } = {},
  ): Promise<ByteString> {
    const result = this.#queue.then(async () => {
      const { code, out, err, error } = await runCommand(
        [...this.#settings, ...args].map(encodeText),
        { cwd, env: this.#env, input: new TextEncoder().encode(input) },
      );
      if (code === 0 || (code === tolerated && err === "")) return out;
      const cause = error instanceof Exit ? error.cause : error;
      throw new GitError(
        cause instanceof GitError ? cause.code : code === 129 ? "usage" : "refused",
        decodeText(err || out).trim() || `git ${args[0]} failed`,
        { cause },
      );
    });
    this.#queue = result.catch(() => {});
    return result;
  }

  /** Runs any command, such as `["diff", "--stat"]`; returns its output. Arguments are not checked. */
  async run(args: readonly string[], input = ""): Promise<string> {
    return decodeText(await this.#bytes(args, { input }));
  }

  async #lines(...args: string[]): Promise<string[]> {
    return (await this.run(args)).split("\n").slice(0, -1);
  }

  /** The id that a revision means. */
  async resolve(revision: string): Promise<ObjectId> {
    const id =
      (await this.#bytes(["rev-parse", "-q", "--verify", ...names(revision)], { tolerated: 1 }))
        .trim();
    if (id === "") throw new GitError("not_found", `unknown revision '${revision}'`);
    return id;
  }

  /** The paths that differ between `HEAD`, the index and the worktree. */
  async status(options: StatusOptions = {}): Promise<StatusEntry[]> {
    await this.#queue;
    const overrides = this.#settings.filter((word) => word !== "-c").map(encodeText).map(
      parseOverride,
    );
    const get = (name: string) => this.#env[name] && encodeText(this.#env[name]);
    using repository = Repository.open(this.directory, { environment: { get }, overrides });
    return status(repository, options).map((entry) => ({ ...entry, path: decodeText(entry.path) }));
  }

  /** Stages new, changed and deleted files at or below paths; `force` takes ignored ones too. */
  async stage(paths: readonly string[], options: { force?: boolean } = {}): Promise<void> {
    await this.run(["add", ...flags(options, { force: "force" }), ...literal(paths)]);
  }

  /** Makes paths of the index as `HEAD` has them. */
  async unstage(paths: readonly string[]): Promise<void> {
    await this.run(["reset", "-q", ...literal(paths)]);
  }

  /** Removes paths from the index and, unless `cached`, from the worktree; `force` even with changes. */
  async remove(
    paths: readonly string[],
    options: { cached?: boolean; force?: boolean } = {},
  ): Promise<void> {
    await this.run([
      "rm",
      "-r",
      ...flags(options, { cached: "cached", force: "force" }),
      ...literal(paths),
    ]);
  }

  /** Overwrites files with their content in the index, or in the revision `source`. */
  async restore(paths: readonly string[], options: { source?: string } = {}): Promise<void> {
    await this.run(["restore", ...flags(options, { source: "source" }), ...literal(paths)]);
  }

  /** Commits the index, or with `all` every tracked change. `author` is `Name <mail>`. */
  async commit(
    message: string,
    options: {
      all?: boolean;
      amend?: boolean;
      allowEmpty?: boolean;
      author?: string;
      sign?: boolean;
    } = {},
  ): Promise<ObjectId> {
    const done = this.run([
      "commit",
      "-qF-",
      ...flags(options, {
        all: "all",
        amend: "amend",
        allowEmpty: "allow-empty",
        author: "author",
        sign: "gpg-sign",
      }),
    ], message);
    return (await Promise.all([done, this.resolve("HEAD")]))[1];
  }

  /** The commits of a revision or range, newest first. */
  async log(
    revision = "HEAD",
    { paths, ...options }: { limit?: number; paths?: readonly string[] } = {},
  ): Promise<CommitSummary[]> {
    const text = await this.run([
      "log",
      "-z",
      "--no-show-signature",
      "--encoding=UTF-8",
      "--format=%H%n%P%n%an%n%ae%n%aI%n%B",
      ...flags(options, { limit: "max-count" }),
      ...names(revision),
      ...(paths ? literal(paths) : ["--"]),
    ]);
    return text.split("\0").slice(0, -1).map((record) => {
      const [id = "", parents = "", name = "", email = "", date = "", ...message] = record.split(
        "\n",
      );
      return {
        id,
        parents: parents.split(" ").filter(Boolean),
        author: { name, email, date: new Date(date) },
        message: message.join("\n"),
      };
    });
  }

  /** The bytes of a file as a revision stores them. */
  async readFile(revision: string, path: string): Promise<Uint8Array> {
    return new Uint8Array(
      fromByteString(
        await this.#bytes(["cat-file", "blob", await this.resolve(`${revision}:${path}`)]),
      ),
    );
  }

  /** The same as UTF-8 text. */
  async readTextFile(revision: string, path: string): Promise<string> {
    return new TextDecoder().decode(await this.readFile(revision, path));
  }

  /** The branch that is checked out; `undefined` when `HEAD` is detached. */
  async currentBranch(): Promise<string | undefined> {
    return (await this.#lines("branch", "--show-current"))[0];
  }

  /** The names of the local branches. */
  branches(): Promise<string[]> {
    return this.#lines("for-each-ref", "--format=%(refname:lstrip=2)", "refs/heads");
  }

  /** Makes a branch at `start` (default `HEAD`), or deletes it. */
  async branch(
    name: string,
    { start, ...options }: { start?: string; delete?: boolean; force?: boolean } = {},
  ): Promise<void> {
    await this.run([
      "branch",
      ...flags(options, { delete: "delete", force: "force" }),
      ...names(name, start),
    ]);
  }

  /** The names of the tags. */
  tags(): Promise<string[]> {
    return this.#lines("tag", "--no-column");
  }

  /** Makes a tag at `target` (default `HEAD`), an annotated one with `message`; or deletes it. */
  async tag(
    name: string,
    { target, ...options }: {
      target?: string;
      message?: string;
      delete?: boolean;
      force?: boolean;
    } = {},
  ): Promise<void> {
    await this.run([
      "tag",
      ...flags(options, { message: "message", delete: "delete", force: "force" }),
      ...names(name, target),
    ]);
  }

  /** Switches to a branch or commit. A branch that only a remote has is made from there. */
  async checkout(
    revision: string,
    { create, ...options }: { create?: boolean; force?: boolean } = {},
  ): Promise<void> {
    await this.run([
      "checkout",
      "-q",
      ...flags(options, { force: "force" }),
      ...(create ? ["-b"] : []),
      ...names(revision),
      "--",
    ]);
  }

  /** Moves the current branch, and as much of index and worktree as `mode` says. */
  async reset(revision: string, mode: "soft" | "mixed" | "hard" | "keep" = "mixed"): Promise<void> {
    await this.run(["reset", "-q", `--${mode}`, ...names(revision), "--"]);
  }

  async #integrate(...args: string[]): Promise<Integration> {
    const unmerged = () => this.run(["ls-files", "-uz"]);
    const [before, failure, after] = await Promise.all([
      unmerged(),
      this.run(args).then(() => undefined, (error) => error),
      unmerged(),
    ]);
    if (failure !== undefined && (before !== "" || after === "")) throw failure;
    return {
      head: await this.resolve("HEAD"),
      conflicts: [
        ...new Set(
          after.split("\0").slice(0, -1).map((line) => line.slice(line.indexOf("\t") + 1)),
        ),
      ],
    };
  }

  /** Merges a revision into the current branch. */
  async merge(
    revision: string,
    options: {
      message?: string;
      noFastForward?: boolean;
      fastForwardOnly?: boolean;
      squash?: boolean;
    } = {},
  ): Promise<Integration> {
    return await this.#integrate(
      "merge",
      ...flags(options, {
        message: "message",
        noFastForward: "no-ff",
        fastForwardOnly: "ff-only",
        squash: "squash",
      }),
      ...names(revision),
    );
  }

  /** Replays the commits that `upstream` lacks on top of it, or of `onto`. */
  async rebase(
    upstream: string,
    options: { onto?: string; autostash?: boolean } = {},
  ): Promise<Integration> {
    return await this.#integrate(
      "rebase",
      ...flags(options, { onto: "onto", autostash: "autostash" }),
      ...names(upstream),
    );
  }

  /** Applies a commit or a range; `mainline` is the parent that a merge is compared with. */
  async cherryPick(revision: string, options: { mainline?: number } = {}): Promise<Integration> {
    return await this.#integrate(
      "cherry-pick",
      ...flags(options, { mainline: "mainline" }),
      ...names(revision),
    );
  }

  /** Undoes a commit or a range by new commits. */
  async revert(revision: string, options: { mainline?: number } = {}): Promise<Integration> {
    return await this.#integrate(
      "revert",
      ...flags(options, { mainline: "mainline" }),
      ...names(revision),
    );
  }

  async #underWay(): Promise<string> {
    const [gitDir] = await this.#lines("rev-parse", "--absolute-git-dir");
    const found = Object.entries(UNDER_WAY).find(([file]) =>
      exists(encodeText(`${gitDir}/${file}`))
    );
    if (found === undefined) {
      throw new GitError("usage", "no merge, rebase, cherry-pick or revert is in progress");
    }
    return found[1];
  }

  /** Goes on with the merge, rebase, cherry-pick or revert whose conflicts are now staged. */
  async continue(): Promise<Integration> {
    return await this.#integrate(await this.#underWay(), "--continue");
  }

  /** Gives it up instead. */
  async abort(): Promise<void> {
    await this.run([await this.#underWay(), "--abort"]);
  }

  /** Puts local changes away; returns whether there were any. */
  async stash(options: { message?: string; untracked?: boolean } = {}): Promise<boolean> {
    return (await this.run([
      "stash",
      "push",
      ...flags(options, { message: "message", untracked: "include-untracked" }),
    ])).startsWith("Saved");
  }

  /** Brings back the newest stash; it is kept if there are conflicts. */
  stashPop(): Promise<Integration> {
    return this.#integrate("stash", "pop", "-q");
  }

  /** Finds the first commit after `good` for which `isGood`, called with it checked out, says no. */
  async bisect(
    good: string,
    bad: string,
    isGood: (commit: ObjectId) => boolean | Promise<boolean>,
  ): Promise<ObjectId> {
    let said = await this.run(["bisect", "start", ...names(bad, good), "--"]);
    try {
      while (said.startsWith("Bisecting")) {
        said = await this.run([
          "bisect",
          await isGood(await this.resolve("HEAD")) ? "good" : "bad",
        ]);
      }
      return await this.resolve("refs/bisect/bad");
    } finally {
      await this.run(["bisect", "reset"]);
    }
  }

  /** Fetches from a remote; by default that of the current branch. */
  async fetch(
    remote?: string,
    options: { prune?: boolean; tags?: boolean; depth?: number } = {},
  ): Promise<void> {
    await this.run([
      "fetch",
      ...flags(options, { prune: "prune", tags: "tags", depth: "depth" }),
      ...names(remote),
    ]);
  }

  /** Fetches the upstream of the current branch, and merges it or rebases on it. */
  async pull(options: { rebase?: boolean; fastForwardOnly?: boolean } = {}): Promise<Integration> {
    return await this.#integrate(
      "pull",
      "--no-rebase",
      ...flags(options, { rebase: "rebase", fastForwardOnly: "ff-only" }),
    );
  }

  /** Pushes refspecs, by default the current branch. `force` holds only if the remote is as last fetched. */
  async push(
    remote = "origin",
    refspecs: readonly string[] = ["HEAD"],
    options: { force?: boolean; tags?: boolean; setUpstream?: boolean } = {},
  ): Promise<void> {
    await this.run([
      "push",
      ...flags(options, { force: "force-with-lease", tags: "tags", setUpstream: "set-upstream" }),
      ...names(remote, ...refspecs),
    ]);
  }

  /** The value of a setting. */
  async getConfig(key: string): Promise<string | undefined> {
    return decodeText(await this.#bytes(["config", "-z", "--get", ...names(key)], { tolerated: 1 }))
      .split("\0").at(-2);
  }

  /** Stores a setting in the repository; `undefined` removes it. */
  async setConfig(key: string, value: string | undefined): Promise<void> {
    await this.#bytes(
      value === undefined
        ? ["config", "--unset-all", "--", key]
        : ["config", "--replace-all", "--", key, value],
      { tolerated: 5 },
    );
  }
}
