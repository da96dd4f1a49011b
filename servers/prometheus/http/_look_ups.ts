/** The endpoints that list series, labels and metadata. */
import { compareText } from "../../../_internal/go_text.ts";
import { badData, type Call, JSON_TYPE, type Parameters } from "../../series/http/internal.ts";
import {
  compareLabels,
  filterLabels,
  labelsKey,
  toLabelList,
  toLabelObject,
} from "../../series/internal.ts";
import type { Context } from "./_context.ts";
import { listJson } from "./_result_json.ts";

type Labels = Record<string, string>;

function isText(item: unknown): item is string {
  return typeof item === "string";
}

function isLabels(item: unknown): item is Labels {
  return typeof item === "object" && item !== null && Object.values(item).every(isText);
}

/** Responds with the local items and those of the peers, which `merge` sorts and makes distinct. */
async function respond<Item>(
  call: Call,
  { peers }: Context,
  parameters: Parameters,
  items: Item[],
  isItem: (item: unknown) => item is Item,
  merge: (items: Item[]) => Item[],
): Promise<Response> {
  const limit = parameters.limit(), warnings: string[] = [];
  if (!parameters.flag("local") && !peers.isEmpty) {
    const search = new URLSearchParams(
      ["match[]", "start", "end"].flatMap((name) => parameters.all(name).map((one) => [name, one])),
    );
    if (limit < Infinity) search.set("limit", String(limit + 1));
    const asker = { signal: call.request.signal, warn: (text: string) => void warnings.push(text) };
    items = merge(items.concat(await peers.lookUp(call.url.pathname, search, asker, isItem)));
  }
  return await call.stream(JSON_TYPE, listJson(items, limit, warnings));
}

function scopeOf(parameters: Parameters) {
  const match = parameters.matches(false);
  return { ...parameters.range(), ...match.length > 0 && { match } };
}

export async function series(call: Call, context: Context): Promise<Response> {
  const parameters = await call.parameters(), { db, peers } = context;
  const found = await db.series(parameters.matches(true), parameters.range());
  return await respond(call, context, parameters, found, isLabels, (items) => {
    const lists = items.map((item) => filterLabels(toLabelList(item), peers.replicaLabels, false));
    const distinct = new Map(lists.map((labels) => [labelsKey(labels), labels]));
    return [...distinct.values()].sort(compareLabels).map(toLabelObject);
  });
}

export async function labelNames(call: Call, context: Context): Promise<Response> {
  const parameters = await call.parameters(), { db, peers } = context;
  const merge = (names: string[]) =>
    [...new Set(names)].filter((name) => !peers.replicaLabels.includes(name)).sort(compareText);
  const found = await db.labelNames(scopeOf(parameters));
  return await respond(call, context, parameters, found, isText, merge);
}

/** Reads a name from a path, where `U__http_2e_method` stands for `http.method`. */
function parseName(segment: string): string {
  try {
    const name = decodeURIComponent(segment);
    if (!name.startsWith("U__")) return name;
    return name.slice(3).replace(
      /_([\da-f]{0,6})_/gi,
      (_, code) => code === "" ? "_" : String.fromCodePoint(parseInt(code, 16)),
    );
  } catch {
    throw badData(`invalid label name: "${segment.slice(0, 100)}"`);
  }
}

export async function labelValues(call: Call, context: Context): Promise<Response> {
  const parameters = await call.parameters();
  const name = parseName(call.url.pathname.split("/").at(-2)!);
  const found = await context.db.labelValues(name, scopeOf(parameters));
  const merge = (values: string[]) => [...new Set(values)].sort(compareText);
  return await respond(call, context, parameters, found, isText, merge);
}

export async function metadata(call: Call, context: Context): Promise<Response> {
  const parameters = await call.parameters(), metric = parameters.text("metric");
  const limit = parameters.integer("limit") ?? -1;
  const entries = [...context.metadata.entries()]
    .filter(([name]) => metric === undefined || name === metric)
    .slice(0, limit < 0 ? undefined : limit)
    .map(([name, { type, help, unit }]) => [name, [{ type, help, unit }]]);
  return call.data(Object.fromEntries(entries));
}
