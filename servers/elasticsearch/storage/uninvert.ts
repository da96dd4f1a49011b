/** Makes a column of ordinals from a field's postings, in memory. */
import { END } from "./bits.ts";
import { ColumnWriter } from "./column.ts";
import type { Dictionary } from "./dictionary.ts";
import { type Extent, MemoryFile, PagedReader, PagedWriter } from "./paged_file.ts";
import { PostingsCursor } from "./postings.ts";

export function uninvert(
  file: PagedReader,
  dictionary: Dictionary,
  size: number,
): [PagedReader, Extent] {
  const scan = (visit: (doc: number, ordinal: number) => void): void => {
    for (let ordinal = 0; ordinal < dictionary.count; ordinal++) {
      const entry = { ...dictionary.entry(ordinal), positionsBytes: 0 };
      const cursor = new PostingsCursor(file, entry, true);
      for (let doc = cursor.advance(0); doc !== END; doc = cursor.advance(doc + 1)) {
        visit(doc, ordinal);
      }
    }
  };
  const ends = new Int32Array(size + 1);
  scan((doc) => ends[doc + 1]!++);
  for (let doc = 0; doc < size; doc++) ends[doc + 1]! += ends[doc]!;
  const ordinals = new Int32Array(ends[size]!);
  scan((doc, ordinal) => ordinals[ends[doc]!++] = ordinal);
  const memory = new MemoryFile();
  const out = new PagedWriter(memory);
  const column = new ColumnWriter(out, size);
  for (let doc = 0, at = 0; doc < size; doc++) {
    while (at < ends[doc]!) column.add(doc, ordinals[at++]!);
  }
  const extent = column.finish();
  out.finish();
  return [new PagedReader(file.name, memory, file.cache), extent];
}
