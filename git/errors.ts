/**
 * The errors of this module.
 *
 * @module
 */
import { CodedError, type ErrorKind, KindError } from "../_internal/coded_error.ts";

/**
 * The kind of failure, as a stable code for programs:
 *
 * - `corrupt`: an object, a pack or another file of the repository is damaged, or an object that
 *   the repository refers to is lost;
 * - `not_found`: a repository, revision, object or path that you named does not exist;
 * - `invalid`: a name, a setting or another input is malformed;
 * - `encoding`: a file cannot be converted to or from its `working-tree-encoding`;
 * - `conflict`: local or concurrent changes are in the way;
 * - `locked`: another process holds a lock file;
 * - `exists`: the name or path is taken;
 * - `limit`: an input exceeds a limit on size or depth;
 * - `unsafe`: a path, an address or a repository is not safe to use;
 * - `protocol`: the other side does not follow the protocol;
 * - `refused`: a command, a hook or a server declined; `reason` may say why;
 * - `usage`: the arguments are wrong, or do not fit the repository's state;
 * - `io`: a read or a write failed.
 *
 * @category The class Git
 */
export type GitErrorCode =
  | "corrupt"
  | "not_found"
  | "invalid"
  | "encoding"
  | "conflict"
  | "locked"
  | "exists"
  | "limit"
  | "unsafe"
  | "protocol"
  | "refused"
  | "usage"
  | "io";

/**
 * A finer cause of an error with the code `refused` or `invalid`:
 *
 * - `authentication_failed`: the server needs credentials, or refused them;
 * - `push_rejected`: a ref was not updated, as when the push is not a fast-forward;
 * - `nothing_to_commit`: the commit would change nothing;
 * - `conflict`, `exists`, `invalid`, `not_found`: the same as the {@linkcode GitErrorCode} of that
 *   name.
 *
 * @category The class Git
 */
export type GitErrorReason =
  | "authentication_failed"
  | "push_rejected"
  | "nothing_to_commit"
  | "conflict"
  | "exists"
  | "invalid"
  | "not_found";

const KINDS: Readonly<Partial<Record<GitErrorReason, ErrorKind>>> = {
  authentication_failed: "denied",
  conflict: "conflict",
  exists: "conflict",
  invalid: "invalid_argument",
  not_found: "not_found",
};

/**
 * Every failure of the module: hostile or damaged data, names that do not resolve, locks that are
 * held, transactions that lost a race.
 *
 * @example
 * ```ts
 * import { GitError, parseCommit, SHA1 } from "@groundwork/std/git/plumbing";
 * import { assertEquals, assertThrows } from "@std/assert";
 *
 * assertEquals(assertThrows(() => parseCommit(new Uint8Array(), SHA1), GitError).code, "corrupt");
 * ```
 *
 * @category Start here
 */
export class GitError extends CodedError {
  /** The kind of failure, as a stable code. */
  readonly code: GitErrorCode;
  /** The finer cause, if there is one. */
  readonly reason: GitErrorReason | undefined;
  /** The exit code of the command, if a method of `Git` ran one. */
  readonly exitCode: number | undefined;
  /** Always `GitError`. */
  override readonly name = "GitError";

  /** Makes an error. */
  constructor(
    code: GitErrorCode,
    message: string,
    options?: ErrorOptions & {
      /** The finer cause. @default {none} */
      reason?: GitErrorReason | undefined;
      /** The exit code of the command that failed. @default {none} */
      exitCode?: number;
    },
  ) {
    super(message, options);
    this.code = code;
    this.reason = options?.reason;
    this.exitCode = options?.exitCode;
  }

  /** The failure in words that all systems share. Where `code` does not tell it, `reason` does. */
  override get kind(): ErrorKind {
    const kind = super.kind;
    return kind === "other" && this.reason !== undefined ? KINDS[this.reason] ?? kind : kind;
  }

  /**
   * Tells whether this is the error's code or its reason. A cause matches the same word in every
   * method: an unknown revision is always `not_found`, even where `code` is `refused`.
   *
   * @example
   * ```ts
   * import { Git, GitError } from "@groundwork/std/git";
   * import { assert, assertRejects } from "@std/assert";
   *
   * const git = await Git.init(await Deno.makeTempDir());
   * const error = await assertRejects(() => git.resolve("no-such-branch"), GitError);
   * assert(error.is("not_found"));
   * ```
   */
  is(cause: GitErrorCode | GitErrorReason): boolean {
    return this.code === cause || this.reason === cause;
  }
}

/**
 * An object is not in the store. That is damage if a ref or another object has led to it, which only
 * the caller knows.
 */
export class MissingObjectError extends GitError {
  /** The object's id. */
  readonly id: string;

  /** Makes the error for an action, such as "read". */
  constructor(id: string, action = "read") {
    super("not_found", `Cannot ${action} ${id}: the object is missing or damaged`);
    this.id = id;
  }
}

/** Turns the error for a missing object into `corrupt`, unless the caller has named that object. */
export function lostIfUnnamed(error: unknown, named: readonly string[]): unknown {
  if (!(error instanceof MissingObjectError) || named.includes(error.id)) return error;
  return new GitError("corrupt", error.message, { cause: error });
}

/** Runs a read that starts from the ids `named`. Any other object that it misses is damage. */
export function followingLinks<Result>(named: readonly string[], read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw lostIfUnnamed(error, named);
  }
}

/** The error for a server that cannot be reached. Its `kind` is `unavailable`. */
export function unreachable(message: string, cause: unknown): GitError {
  return new GitError("io", message, { cause: new KindError("unavailable", message, { cause }) });
}

/** Shorthand for "this data is damaged". */
export function corrupt(message: string): GitError {
  return new GitError("corrupt", message);
}

/** Returns what `run` returns, or `undefined` if it throws a `GitError`. */
export function unlessFailing<Result>(run: () => Result): Result | undefined {
  try {
    return run();
  } catch (error) {
    if (error instanceof GitError) return undefined;
    throw error;
  }
}

/** Returns the error for a path that leaves the working tree. */
export function outsideRepository(path: string, workTree: string): GitError {
  return new GitError(
    "invalid",
    `Cannot use this path: '${path}' is outside repository '${workTree}'`,
  );
}
