/**
 * `_routing.required`. The id alone decides where a document goes, but such an index demands the routing
 * in each request for one document, and shows it. It is a member of the stored JSON, which responses omit.
 */
import { parseExact, stringifyExact } from "../../_exact_json.ts";
import { Failure } from "../_failure.ts";
import type { Json } from "../_reader.ts";

export const ROUTING = "_routing";

export function routingMissing(index: string, id: string): Failure {
  const reason = `routing is required for [${index}]/[${id}]`;
  return new Failure(400, "routing_missing_exception", reason, { index });
}

export function routingIn(text: string): string | undefined {
  return parseExact<Json>(text)[ROUTING] as string | undefined;
}

/** Leaves a text that is not an object as it is, for the index to refuse. */
export function withRouting(text: string, routing: string): string {
  if (!text.endsWith("}")) return text;
  const head = text.slice(0, -1).trimEnd();
  return `${head}${head.endsWith("{") ? "" : ","}"${ROUTING}":${stringifyExact(routing)}}`;
}
