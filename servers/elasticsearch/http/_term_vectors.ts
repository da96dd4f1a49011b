/** The terms of one document, found by analyzing it again. */
import { parseExact } from "../_exact_json.ts";
import { mappingOf, viewOf } from "../_internals.ts";
import { textsAt } from "../_json.ts";
import type { MappedField } from "../_mapping.ts";
import { requireRoom } from "../_room.ts";
import type { SearchSnapshot } from "../snapshot.ts";
import { END } from "../storage/bits.ts";
import { analyzeValues } from "../storage/field_buffer.ts";
import type { Entry } from "./_catalog.ts";
import { mappingOfField } from "./_mappings.ts";
import { dictionary, type Json } from "./_reader.ts";
import { filterSource } from "./_source.ts";

export interface VectorRequest {
  index: string;
  id: string | undefined;
  /** A document that is not in the index. */
  document: Json | undefined;
  /** Default: those whose mapping has `term_vector`, or all of a document that is not in the index. */
  fields: string[] | undefined;
  positions: boolean;
  offsets: boolean;
  fieldStatistics: boolean;
  termStatistics: boolean;
}

const TOKEN_BYTES = 200;

function statisticsOf(snapshot: SearchSnapshot, field: string): Json {
  const { documents, length } = snapshot.fieldStatistics(field);
  let sum = 0;
  for (const term of snapshot.terms(field)) sum += term.documents;
  return { sum_doc_freq: sum, doc_count: documents, sum_ttf: length };
}

function occurrencesOf(snapshot: SearchSnapshot, field: string, term: string): number {
  let sum = 0;
  for (const live of viewOf(snapshot).segments) {
    const cursor = live.segment.postings(field, term);
    for (let doc = cursor?.advance(0) ?? END; doc !== END; doc = cursor!.advance(doc + 1)) {
      if (live.isLive(doc)) sum += cursor!.frequency();
    }
  }
  return sum;
}

function vectorOf(
  field: MappedField,
  values: string[],
  request: VectorRequest,
  snapshot: SearchSnapshot,
): Json {
  const kept = `${mappingOfField(field.definition).term_vector ?? "no"}`;
  const has = (part: "positions" | "offsets") =>
    request[part] && (kept === "no" || kept.includes(part) || request.document);
  const analyzer = field.analyzer ?? mappingOf(snapshot).analysis.analyzer("keyword");
  const tokens: { term: string; place: Json }[] = [];
  analyzeValues({ ...field, analyzer }, values, (term, position, start_offset, end_offset) => {
    requireRoom(TOKEN_BYTES);
    tokens.push({
      term,
      place: {
        ...has("positions") && { position },
        ...has("offsets") && { start_offset, end_offset },
      },
    });
  });
  const groups = [...Map.groupBy(tokens, ({ term }) => term)].sort(([one], [other]) =>
    one < other ? -1 : 1
  );
  const terms = groups.map(([term, own]): [string, Json] => [term, {
    doc_freq: request.termStatistics ? snapshot.documentFrequency(field.name, term) : undefined,
    ttf: request.termStatistics ? occurrencesOf(snapshot, field.name, term) : undefined,
    term_freq: own.length,
    tokens: has("positions") || has("offsets") ? own.map(({ place }) => place) : undefined,
  }]);
  return {
    field_statistics: request.fieldStatistics ? statisticsOf(snapshot, field.name) : undefined,
    terms: dictionary(terms),
  };
}

export async function termVectors({ index, source }: Entry, request: VectorRequest): Promise<Json> {
  const stored = request.document ? undefined : await index.get(request.id!, { documents: "text" });
  const document = request.document ??
    (stored && parseExact(filterSource(stored.text!, source) ?? "{}"));
  if (document === undefined) return { _version: 0, found: false };
  using snapshot = index.snapshot();
  const fields = (request.fields ?? ["*"]).flatMap((pattern) =>
    mappingOf(snapshot).matching(pattern)
  );
  const vectors = fields.flatMap((field): [string, Json][] => {
    const isWanted = request.fields ?? request.document ??
      (mappingOfField(field.definition).term_vector ?? "no") !== "no";
    const values = isWanted && /text|keyword/.test(field.type)
      ? textsAt(document, field.sourcePath)
      : [];
    return values.length > 0 ? [[field.name, vectorOf(field, values, request, snapshot)]] : [];
  });
  return { _version: stored?.version ?? 0, found: true, term_vectors: dictionary(vectors) };
}
