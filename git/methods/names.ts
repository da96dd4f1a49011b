/**
 * A program's names, paths and dates, in the form that the verbs take.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { parseRefText, readRefText } from "../refs/loose_ref.ts";
import { isRefName } from "../refs/ref_name.ts";
import type { RefEntry } from "../refs/ref_store.ts";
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

/** The remains of an interrupted write: the start of an id or of `ref:`, if anything, and NULs. */
const CUT_OFF_REF = /^(?:[0-9a-f]*|re?|ref)[\0\s]*$/;

/** Whether a file among the refs, such as `desktop.ini`, shows no sign that it ever was one. */
function isStray({ repo }: Context, name: ByteString): boolean {
  const { refs, algorithm } = repo;
  const text = readRefText(refs.path(name));
  if (text === undefined || parseRefText(text, algorithm.hexSize) !== undefined) return false;

  const wasRef = CUT_OFF_REF.test(text) || refs.hasLog(name) || refs.isPacked(name) ||
    repo.headBranch() === name;
  return !wasRef;
}

/** The names of the refs below a prefix. Throws `GitError` ("corrupt") if one is damaged. */
export function refNames(context: Context, prefix: ByteString): string[] {
  const { refs } = context.repo;
  // A stray file, a name that no ref can have, and a symbolic ref to nothing are not damage.
  const isListed = ({ name, broken }: RefEntry) =>
    !broken || (isRefName(name) && !isStray(context, name) && refs.resolve(name)?.id !== undefined);
  return refs.list(prefix).filter(isListed).map(({ name }) =>
    decodeText(name.slice(prefix.length))
  );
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
