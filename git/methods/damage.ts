/**
 * Tells damage from a name that was never there, once a call has failed.
 *
 * @module
 */
import { type ByteString, encodeText, toByteString } from "../_bytes.ts";
import { corrupt, GitError, MissingObjectError, unlessFailing } from "../errors.ts";
import { shallowCommits } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { Repository } from "../repository.ts";
import { throwIfDamaged } from "../revision.ts";

/** The revisions that a word of a command line may name, such as both ends of a range. */
function revisionsIn(word: string): ByteString[] {
  if (word.startsWith("-")) return [];
  return encodeText(word).replace(/^[\^+]/, "").split(/\.{2,3}/).filter((name) => name !== "");
}

/** Returns the damage that keeps a repository from opening, or one of some words from resolving. */
function damageBehind(directory: string, words: readonly string[]): GitError | undefined {
  try {
    using repository = Repository.open(directory);
    // Any lookup of a ref may have depended on `packed-refs`, which this reads.
    repository.refs.isPacked("HEAD");

    // A partial clone lacks objects without being damaged.
    const { config } = repository;
    const isPartial = config.has("extensions.partialclone") ||
      config.subsections("remote").some((name) => config.has(`remote.${name}.promisor`));
    for (const name of isPartial ? [] : words.flatMap(revisionsIn)) {
      throwIfDamaged(repository, name);
    }
    return undefined;
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    return error.code === "corrupt" ? error : undefined;
  }
}

/** Whether a commit is the parent of an oldest commit of a shallow clone, which `HEAD~N` can name. */
function isCutOff(directory: string, id: ObjectId): boolean {
  return unlessFailing(() => {
    using repository = Repository.open(directory);
    const { objects } = repository;
    return [...shallowCommits(objects)].some((end) =>
      readCommit(objects, end).parents.includes(id)
    );
  }) ?? false;
}

/** The error for a damaged file among an error's causes, or for an object that `words` do not name. */
function damageAmong(
  error: unknown,
  directory: string,
  words: readonly string[],
): GitError | undefined {
  if (error instanceof MissingObjectError) {
    const isNamed = words.some((word) => word.toLowerCase().includes(error.id));
    return isNamed || isCutOff(directory, error.id) ? undefined : corrupt(error.message);
  }
  if (error instanceof GitError && error.code === "corrupt") return error;
  return error instanceof Error ? damageAmong(error.cause, directory, words) : undefined;
}

/**
 * Gives a failure the code `corrupt` if damage has caused it. `words` and `input` are those
 * of a command. The other methods have checked the names that they were given.
 */
export function blameDamage(
  error: GitError,
  directory: string,
  words: readonly string[] = [],
  input: Uint8Array = new Uint8Array(),
): GitError {
  if (error.code === "corrupt") return error;

  const isVague = error.is("not_found") || error.code === "invalid" ||
    (error.code === "refused" && error.reason === undefined);
  const damage = damageAmong(error, directory, [...words, toByteString(input)]) ??
    (isVague ? damageBehind(directory, words) : undefined);
  if (damage === undefined) return error;

  const { message, exitCode = 128 } = error;
  const text = message.includes(damage.message) ? message : `${message}\n${damage.message}`;
  return new GitError("corrupt", text, { cause: error, exitCode });
}
