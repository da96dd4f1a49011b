/**
 * The id alone decides where a document goes. But an index that requires a routing, or has several shards,
 * keeps it, and a request reaches the document only in the shard that Elasticsearch would have chosen. The
 * routing is a member of the stored JSON, which responses omit.
 */
import { parseExact, stringifyExact } from "../../_exact_json.ts";
import type { Schema } from "../../schema.ts";
import { Failure } from "../_failure.ts";
import type { Json } from "../_reader.ts";
import type { Settings } from "../_settings.ts";

export const ROUTING = "_routing";

export function routingMissing(index: string, id: string): Failure {
  const reason = `routing is required for [${index}]/[${id}]`;
  return new Failure(400, "routing_missing_exception", reason, { index });
}

export function routingIn(text: string): string | undefined {
  return mayHaveRouting(text) ? parseExact<Json>(text)[ROUTING] as string | undefined : undefined;
}

export function mayHaveRouting(text: string): boolean {
  return text.includes(`"${ROUTING}"`);
}

export function shardCount(settings: Settings): number {
  return Number(settings.number_of_shards ?? 1);
}

/** MurmurHash3 (x86, 32 bits, seed 0) of a text in UTF-16LE. */
function murmur3(text: string): number {
  const rotate = (value: number, bits: number) => value << bits | value >>> 32 - bits;
  let hash = 0;
  for (let at = 0; at < text.length; at += 2) {
    const isWhole = at + 1 < text.length;
    const word = text.charCodeAt(at) | (isWhole ? text.charCodeAt(at + 1) << 16 : 0);
    hash ^= Math.imul(rotate(Math.imul(word, 0xcc9e2d51), 15), 0x1b873593);
    if (isWhole) hash = Math.imul(rotate(hash, 13), 5) + 0xe6546b64 | 0;
  }

  hash ^= 2 * text.length;
  hash = Math.imul(hash ^ hash >>> 16, 0x85ebca6b);
  hash = Math.imul(hash ^ hash >>> 13, 0xc2b2ae35);
  return hash ^ hash >>> 16;
}

/** Returns the shard for a routing, by the formula in Elasticsearch's reference of `_routing`. */
export function shardOf(routing: string, settings: Settings): number {
  const shards = shardCount(settings);
  // By default, each shard can be halved until there are 1,024, and at least once.
  const splits = Math.max(1, 10 - Math.ceil(Math.log2(shards)));
  const slots = Number(settings.number_of_routing_shards ?? shards * 2 ** splits);
  return Math.floor((murmur3(routing) % slots + slots) % slots / (slots / shards));
}

/** The shards that a request reaches. */
export interface Reach {
  shards: number[];
  settings: Settings;
  /** Whether a document without a routing is older than the index's demand for one, and so in any shard. */
  takesUnrouted: boolean;
}

/** Returns nothing if every document is reached: with one shard, or in a stored index that keeps no routings. */
export function reachOf(
  routings: readonly string[],
  settings: Settings,
  entry: { index: { schema(): Schema }; requiresRouting: boolean },
): Reach | undefined {
  if (shardCount(settings) === 1 || !entry.index.schema().fields?.[ROUTING]) return undefined;
  const shards = routings.map((routing) => shardOf(routing, settings));
  return { shards, settings, takesUnrouted: entry.requiresRouting };
}

export function isReached(reach: Reach, id: string, routing: string | undefined): boolean {
  if (routing === undefined && reach.takesUnrouted) return true;
  return reach.shards.includes(shardOf(routing ?? id, reach.settings));
}

/** Leaves a text that is not an object as it is, for the index to refuse. */
export function withRouting(text: string, routing: string): string {
  if (!text.endsWith("}")) return text;
  const head = text.slice(0, -1).trimEnd();
  return `${head}${head.endsWith("{") ? "" : ","}"${ROUTING}":${stringifyExact(routing)}}`;
}
