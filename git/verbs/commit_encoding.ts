/**
 * The encoding of new commits (`i18n.commitEncoding`), and the text that they take from old ones.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { areSynonyms, reencodeCommit } from "../encoding.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import type { Commit } from "../objects/objects.ts";
import type { Context } from "./context.ts";

function commitEncoding({ config }: Context): ByteString {
  return config.get("i18n.commitencoding") ?? "UTF-8";
}

/** The header that names `i18n.commitEncoding`, where that is not UTF-8. */
export function encodingHeader(context: Context): [ByteString, ByteString][] {
  const encoding = commitEncoding(context);
  return areSynonyms(encoding, "UTF-8") ? [] : [["encoding", encoding]];
}

/**
 * Reads a commit whose message or author goes into a new one. Its text is converted to the encoding
 * of new commits where that is possible, and its only extra header names the encoding that it has.
 */
export function readForReuse(context: Context, id: ObjectId): Commit {
  const stored = readCommit(context.repo.objects, id);
  const commit = reencodeCommit(stored, commitEncoding(context));
  const extra = commit === stored
    ? stored.extra.filter(([key]) => key === "encoding")
    : encodingHeader(context);
  return { ...commit, extra };
}
