/** Turns ranked documents into hits, with their stored text, highlights, features and explanations. */
import { parseDocument } from "../_exact_json.ts";
import type { FieldInfo, QueryLeaf } from "../_field_info.ts";
import { textsAt } from "../_json.ts";
import type { MappedField } from "../_mapping.ts";
import { requireRoom } from "../_room.ts";
import type { TokenSink } from "../analysis/analyzer.ts";
import type { Explanation, Hit, SearchRequest, StoredDocument } from "../request.ts";
import { IntList } from "../storage/packing.ts";
import { analyzeValues } from "../storage/field_buffer.ts";
import type { Segment } from "../storage/segment.ts";
import type { DocumentRecord } from "../storage/stored.ts";
import type { QueryContext } from "./context.ts";
import type { Plan, Scorer } from "./scorer.ts";
import type { Ranked } from "./top_hits.ts";

/** Guesses at the heap that they take. They only decide how often it is measured. */
const SCORE_BYTES = 64;
const EXPLANATION_BYTES = 2 ** 16;

export type DocumentForm = NonNullable<SearchRequest["documents"]>;

export function storedDocument<Document>(
  { id, version, sequence, text }: DocumentRecord,
  form: DocumentForm,
): StoredDocument<Document> {
  if (form === "text") return { id, version, sequence, document: undefined as Document, text };
  const document = form === "object" ? parseDocument(text) : undefined;
  return { id, version, sequence, document: document as Document };
}

export function hitOf<Document>(
  record: DocumentRecord,
  form: DocumentForm,
  score: number,
  values: Hit["cursor"],
): Hit<Document> {
  const hit = storedDocument(record, form) as Hit<Document>;
  hit.score = score;
  hit.cursor = [...values, record.sequence];
  return hit;
}

/** Asks a plan about some documents, and returns the answers in their order; undefined where it does not match. */
export function probe<Answer>(
  context: QueryContext,
  plan: Plan,
  ranked: readonly Pick<Ranked, "index" | "doc">[],
  ask: (scorer: Scorer) => Answer,
  answerBytes: number = SCORE_BYTES,
): (Answer | undefined)[] {
  const answers = new Array<Answer | undefined>(ranked.length).fill(undefined);
  const places = ranked.map(({ index, doc }, place) => ({ index, doc, place }));
  for (const [index, group] of Map.groupBy(places, (one) => one.index)) {
    const scorer = plan(context.view.segments[index]!, index);
    if (scorer === undefined) continue;
    for (const { doc, place } of group.sort((a, b) => a.doc - b.doc)) {
      if ((scorer.doc < doc ? scorer.advance(doc) : scorer.doc) === doc) {
        requireRoom(answerBytes);
        answers[place] = ask(scorer);
      }
    }
  }
  return answers;
}

export function explainAll(
  context: QueryContext,
  plan: Plan,
  ranked: readonly Pick<Ranked, "index" | "doc">[],
): (Explanation | undefined)[] {
  return probe(context, plan, ranked, (scorer) => scorer.explain(), EXPLANATION_BYTES);
}

/** Reports the occurrences of the query's terms from the offsets in the postings. */
function replayOffsets(
  segment: Segment,
  doc: number,
  field: string,
  terms: Set<string>,
  sink: TokenSink,
): void {
  const tokens: [string, number, number, number][] = [];
  for (const term of terms) {
    const cursor = segment.postings(field, term);
    if (cursor?.advance(doc) !== doc) continue;
    const places = new IntList();
    cursor.readPlaces(places, 3);
    for (let at = 0, { values } = places; at < places.length; at += 3) {
      tokens.push([term, values[at]!, values[at + 1]!, values[at + 2]!]);
    }
  }
  for (const token of tokens.sort((a, b) => a[1] - b[1])) sink(...token, 1);
}

/** Gives a highlighter the texts of one document. */
export function textsOf(
  context: QueryContext,
  leaves: readonly QueryLeaf[],
  { index, doc }: Ranked,
  document: unknown,
): (field: FieldInfo) => { values: string[]; tokens(sink: TokenSink): void } {
  const { segments, mapping } = context.view;
  return (info) => {
    const field = info as MappedField;
    const values = textsAt(document, field.sourcePath);
    const own = leaves.filter((leaf) => leaf.field === field.name);
    // Stored offsets count the values that were copied into the field too, and nested objects have their own.
    const hasOffsets = field.detail === 3 && field.nestedPath === "" &&
      own.every((leaf) => "slots" in leaf) &&
      !mapping.all().some(({ definition }) => definition.copyTo?.includes(field.sourcePath));
    const tokens = (sink: TokenSink): void => {
      if (hasOffsets) {
        const terms = own.flatMap((leaf) => "slots" in leaf ? leaf.slots : []).flatMap((
          { terms },
        ) => terms);
        return replayOffsets(segments[index]!.segment, doc, field.name, new Set(terms), sink);
      }
      const analyzer = field.analyzer ?? mapping.analysis.analyzer("keyword");
      analyzeValues({ ...field, analyzer }, values, sink);
    };
    return { values, tokens };
  };
}
