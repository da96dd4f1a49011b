/** The part of `_terms_enum` that reads one index on this server. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { mappingOf } from "../_internals.ts";
import { fromIndexed } from "../_values.ts";
import { compareTerms } from "../storage/dictionary.ts";
import type { Entry } from "./_catalog.ts";

export interface TermsRequest {
  index: string;
  field: string;
  prefix: string;
  isCaseInsensitive: boolean;
  after: string | undefined;
  size: number;
}

export async function listTerms({ index }: Entry, request: TermsRequest): Promise<string[]> {
  const { prefix, isCaseInsensitive, after, size } = request;
  using snapshot = index.snapshot();
  const field = mappingOf(snapshot).field(request.field);
  if (field?.type !== "keyword" && field?.type !== "ip") return [];

  // Only an exact prefix of the terms themselves tells where in their order to look.
  const isScan = isCaseInsensitive || field.type === "ip";
  const start = isScan ? prefix.toLowerCase() : field.analyzer?.normalize(prefix) ?? prefix;
  const found: string[] = [];
  for (const { term } of snapshot.terms(field.name, { prefix: isScan ? "" : start })) {
    const text = `${fromIndexed(field, term)}`;
    const fits = !isScan || text.toLowerCase().startsWith(start);
    const isNew = after === undefined || compareTerms(text, after) > 0;
    if (fits && isNew && found.push(text) === size && field.type !== "ip") break;
    const turn = turnIfDue();
    if (turn) await turn;
  }
  return found.sort(compareTerms).slice(0, size);
}
