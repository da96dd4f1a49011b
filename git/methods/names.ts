/**
 * A program's names, paths and dates, in the form that the verbs take.
 *
 * @module
 */
import { type ByteString, encodeText } from "../_bytes.ts";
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

/** Pathspecs in which no character is a wildcard. */
export function literal(paths: readonly string[]): ByteString[] {
  return paths.map((path) => `:(literal)${encodeText(path)}`);
}

/** A moment in the form of a signature, in the local time zone. */
export function dateOf(date: Date): ByteString {
  const seconds = Math.floor(date.getTime() / 1000);
  return `@${seconds} ${localZone(seconds)}`;
}
