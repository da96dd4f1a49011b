/**
 * Merges a change of line ends apart from changes of lines. A browser sends a textarea with CRLF,
 * which would otherwise make every line differ.
 *
 * @module
 */
import { type ByteString, fromByteString, toByteString } from "../_bytes.ts";
import { looksBinary } from "../diff/diff_format.ts";
import type { MergeSide } from "../diff/merge_trees.ts";
import { type ObjectStore, readBlob } from "../objects/object_store.ts";
import { isFileMode } from "../objects/objects.ts";

type Sides = readonly [base: MergeSide, current: MergeSide, edited: MergeSide];

/** The line end of a text, unless it has none or both. */
function lineEndOf(text: ByteString): string | undefined {
  const hasCrlf = text.includes("\r\n");
  const hasLf = /(?<!\r)\n/.test(text);
  if (hasCrlf === hasLf) return undefined;
  return hasCrlf ? "\r\n" : "\n";
}

/** If a side has changed all line ends of a text, returns the three versions with the new ones. */
export function withSameLineEnds(objects: ObjectStore, sides: Sides): readonly MergeSide[] {
  if (!sides.every(({ mode }) => isFileMode(mode))) return sides;
  const blobs = sides.map(({ id }) => readBlob(objects, id));
  if (blobs.some((blob) => looksBinary(blob))) return sides;

  const texts = blobs.map((blob) => toByteString(blob));
  const ends = texts.map(lineEndOf);
  const newEnd = ends.find((end) => end !== ends[0]);
  if (newEnd === undefined || ends.includes(undefined)) return sides;

  return sides.map(({ mode }, at) => {
    const converted = texts[at]!.replaceAll(ends[at]!, newEnd);
    return { mode, id: objects.write("blob", fromByteString(converted)) };
  });
}
