/**
 * The format of a reflog: one line `<old id> <new id> <identity>\t<message>` for each change.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isHex } from "../objects/objects.ts";

/**
 * A line of a reflog.
 *
 * @category Repositories
 */
export interface ReflogEntry {
  /** Before. */
  readonly oldId: ObjectId;
  /** After. */
  readonly newId: ObjectId;
  /** The committer, as `Name <mail> seconds zone`. */
  readonly who: ByteString;
  /** The reason for the update, without a line feed. */
  readonly message: ByteString;
}

/** Parses reflog text; lines that are not entries are skipped. */
export function parseReflog(text: ByteString, hexSize: number): ReflogEntry[] {
  const out: ReflogEntry[] = [];
  for (const line of text.split("\n")) {
    if (line.length < hexSize * 2 + 2) continue;
    const oldId = line.slice(0, hexSize);
    const newId = line.slice(hexSize + 1, hexSize * 2 + 1);
    if (!isHex(oldId, hexSize) || !isHex(newId, hexSize)) continue;
    const rest = line.slice(hexSize * 2 + 2);
    const tab = rest.indexOf("\t");
    out.push({
      oldId,
      newId,
      who: tab < 0 ? rest : rest.slice(0, tab),
      message: tab < 0 ? "" : rest.slice(tab + 1),
    });
  }
  return out;
}

/** Writes reflog entries as text. `alwaysTab` puts a tab before an empty message too. */
export function formatReflog(entries: readonly ReflogEntry[], alwaysTab = false): ByteString {
  return entries.map((entry) =>
    `${entry.oldId} ${entry.newId} ${entry.who}${
      entry.message === "" && !alwaysTab ? "" : `\t${entry.message}`
    }\n`
  ).join("");
}
