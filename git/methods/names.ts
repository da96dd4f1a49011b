/**
 * A program's names, paths and dates, in the form that the verbs take.
 *
 * @module
 */
import { warnOnce } from "../../_internal/warn_once.ts";
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type Context, refuse } from "../verbs/context.ts";
import { localZone } from "../text/date.ts";

/** A name as a byte string. It may not pass for an option of a hook or of `ssh`. */
export function nameOf(text: string): ByteString {
  if (/^(-|$)/.test(text)) throw new GitError("invalid", `'${text}' is not a valid name`);
  return encodeText(text);
}

/** The id that a revision means. */
export function idOf(context: Context, revision: string): ObjectId {
  return context.tryRevision(nameOf(revision)) ??
    refuse("not_found", `unknown revision '${encodeText(revision)}'`);
}

/** The id that a revision means. As in `git rev-parse`, the object need not be there. */
export function uncheckedIdOf(context: Context, revision: string): ObjectId {
  context.checksRevisions = false;
  const id = context.tryRevision(nameOf(revision));
  context.checksRevisions = true;
  return id ?? idOf(context, revision);
}

const MAX_WARNED_REFS = 1_000;
/** The damaged refs that have had their warning, each after its repository's folder. */
const warnedRefs = new Set<string>();

function warnOfDamage({ repo }: Context, name: ByteString): void {
  const key = `${repo.paths.gitDir}/${name}`;
  if (warnedRefs.has(key)) return;

  if (warnedRefs.size >= MAX_WARNED_REFS) warnedRefs.clear();
  warnedRefs.add(key);
  warnOnce("GROUNDWORK_DAMAGED_REF")(
    decodeText(`The ref '${name}' in ${repo.paths.gitDir} is damaged, and is not listed`),
  );
}

/**
 * The names of the sound refs below a prefix. Throws `GitError` ("corrupt") if they would lack the
 * damaged branch of `HEAD`, since the repository could pass for an empty one.
 */
export function refNames(context: Context, prefix: ByteString): string[] {
  const entries = context.repo.refs.list(prefix);
  // A symbolic ref to nothing is not damage.
  const damaged = entries.filter(({ broken, symbolic }) => broken && symbolic === undefined);
  if (damaged.length > 0 && prefix === "refs/heads/") context.repo.refs.resolve("HEAD");
  for (const { name } of damaged) warnOfDamage(context, name);

  return entries.filter(({ broken }) => !broken)
    .map(({ name }) => decodeText(name.slice(prefix.length)));
}

/** Pathspecs in which no character is a wildcard. */
export function literal(paths: readonly string[]): ByteString[] {
  return paths.map((path) => `:(literal)${encodeText(path)}`);
}

/** A path as trees spell it, without empty parts and `.`. The top is the empty string. */
export function storedPath(path: string): ByteString {
  return encodeText(path).split("/").filter((name) => name !== "" && name !== ".").join("/");
}

/** A moment in the form of a signature, in the local time zone. */
export function dateOf(date: Date): ByteString {
  const seconds = Math.floor(date.getTime() / 1000);
  return `@${seconds} ${localZone(seconds)}`;
}
