/**
 * The encoding of new commits (`i18n.commitEncoding`), and the text that they take from old ones.
 *
 * @module
 */
import { type ByteString, encodeText } from "../_bytes.ts";
import { areSynonyms, reencode, reencodeCommit, repairUtf8 } from "../text/encoding.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import type { Commit } from "../objects/objects.ts";
import { repairIdent } from "../objects/write_commit.ts";
import { type Context, refuse } from "./context.ts";

function commitEncoding({ config }: Context): ByteString {
  return config.get("i18n.commitencoding") ?? "UTF-8";
}

/** The header that names `i18n.commitEncoding`, where that is not UTF-8. */
export function encodingHeader(context: Context): [ByteString, ByteString][] {
  const encoding = commitEncoding(context);
  return areSynonyms(encoding, "UTF-8") ? [] : [["encoding", encoding]];
}

/** A program's text in the encoding of new commits. Throws `GitError` ("invalid"). */
export function commitText(context: Context, text: string): ByteString {
  const encoding = commitEncoding(context);
  const bytes = encodeText(text);
  const isAscii = bytes === text;
  if (isAscii || areSynonyms(encoding, "UTF-8")) return bytes;

  return reencode(bytes, "UTF-8", encoding) ??
    refuse("invalid", `Cannot write '${bytes}' in ${encoding}; set i18n.commitEncoding to UTF-8`);
}

/** A commit that names no encoding is UTF-8. This makes it so, and warns if it was not. */
export function withValidText(context: Context, commit: Commit): Commit {
  if (commit.extra.some(([key]) => key === "encoding")) return commit;

  const author = repairUtf8(commit.author);
  const committer = repairUtf8(commit.committer);
  const message = repairUtf8(commit.message);
  if (author !== commit.author || committer !== commit.committer || message !== commit.message) {
    context.warn(
      "The commit's text is not UTF-8, so it is read as Latin-1. " +
        "For another encoding, set i18n.commitEncoding.",
    );
  }
  return { ...commit, author, committer, message };
}

/**
 * Reads a commit whose message or author goes into a new one. Its text is converted to the encoding
 * of new commits where that is possible, and its only extra header names the encoding that it has.
 * A malformed author is repaired.
 */
export function readForReuse(context: Context, id: ObjectId): Commit {
  const stored = readCommit(context.repo.objects, id);
  const commit = reencodeCommit(stored, commitEncoding(context));
  const extra = commit === stored
    ? stored.extra.filter(([key]) => key === "encoding")
    : encodingHeader(context);
  return { ...commit, author: repairIdent(commit.author), extra };
}
