/** The terms and values of fields, for suggestions. */
import type { FieldInfo } from "../_field_info.ts";
import { mappingOf } from "../_internals.ts";
import { SearchError } from "../errors.ts";
import type { SearchSnapshot } from "../snapshot.ts";

/** A token. */
export interface Word {
  readonly term: string;
  readonly position: number;
  readonly start: number;
  readonly end: number;
}

/** @throws {SearchError} `invalid_argument` unless the index has a text or keyword field of this name. */
export function termField(snapshot: SearchSnapshot<unknown>, name: string): FieldInfo {
  const field = mappingOf(snapshot).field(name);
  if (field?.type === "text" || field?.type === "keyword") return field;
  const reason = field
    ? `it is of type ${field.type}, not text or keyword`
    : "the index has no such field";
  throw new SearchError("invalid_argument", `Cannot use the terms of "${name}": ${reason}`);
}

/** Analyzes a text as a query on the field would, or with another analyzer. */
export async function wordsOf(
  snapshot: SearchSnapshot<unknown>,
  field: FieldInfo,
  { text, analyzer: name }: { text: string; analyzer?: string | undefined },
  maxWords: number,
): Promise<Word[]> {
  const { analysis } = mappingOf(snapshot);
  if (name !== undefined) await analysis.load([name]);
  const own = field.searchAnalyzer ?? field.analyzer ?? analysis.analyzer("keyword");
  const words: Word[] = [];
  (name === undefined ? own : analysis.analyzer(name)).analyze(
    text,
    (term, position, start, end) => {
      if (words.push({ term, position, start, end }) <= maxWords) return;
      throw new SearchError(
        "invalid_argument",
        `Cannot make suggestions for a text of more than ${maxWords} words`,
      );
    },
  );
  return words;
}
