/**
 * Verbs for the functions over a `Repository`, which print nothing and run no hooks.
 *
 * @module
 */
import { NO_ENVIRONMENT } from "../repository/git_directory.ts";
import { GitError } from "../errors.ts";
import type { Environment } from "../ident.ts";
import type { Repository } from "../repository.ts";
import { Context, Exit } from "./context.ts";

/** A context without output and hooks, in the caller's repository or, for a clone, in none yet. */
export class Silent extends Context {
  override readonly env: Environment;
  readonly #borrowed: Repository | undefined;

  constructor(repository?: Repository) {
    super();
    this.env = repository?.environment ?? NO_ENVIRONMENT;
    this.#borrowed = repository;
    if (repository !== undefined) this.adopt(repository);
  }

  override out(): void {}
  override err(): void {}
  override hookPath(): undefined {}
  override reopen(): Repository {
    return this.#borrowed ?? super.reopen();
  }
}

/** Throws the failure of a verb as programs get it. */
export function rethrow(error: unknown): never {
  throw error instanceof Exit ? error.cause ?? new GitError("invalid", error.text.trim()) : error;
}

/** Calls a synchronous verb. */
export function silently<T>(repository: Repository, verb: (context: Context) => T): T {
  try {
    return verb(new Silent(repository));
  } catch (error) {
    rethrow(error);
  }
}
