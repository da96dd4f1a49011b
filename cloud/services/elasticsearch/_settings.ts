/** The templates, indexes and documents of the service's settings. */
import { Buffer } from "node:buffer";
import type { SearchHandler } from "../../../servers/elasticsearch/mod.ts";
import { JsonNumber, parse, stringify } from "../../../parser/json/mod.ts";
import { JsonFile } from "../../stack/json_file.ts";
import type { ElasticsearchSettings } from "./definition.ts";

type Json = Record<string, unknown>;

/** An operation of the bulk API. */
interface Entry {
  readonly action: Json;
  readonly source: string;
  fail(reason: string): Error | Promise<Error>;
}

const BATCH_LENGTH = 2 ** 22;
const BATCH_DOCUMENTS = 1_000;

function isObject(value: unknown): value is Json {
  return typeof value === "object" && value !== null && !Array.isArray(value) &&
    !(value instanceof JsonNumber);
}

function isPath(value: unknown): value is string {
  return typeof value === "string";
}

/** Keeps numbers as they are written: `1.0` maps a field as a float, and a long may not fit a double. */
function parseExactly(text: string): unknown {
  return parse(text, { numbers: "source" });
}

function call(handler: SearchHandler, method: string, path: string, body?: string) {
  const headers = { "content-type": "application/json" };
  return handler(new Request(`http://localhost/${path}`, { method, headers, body: body ?? null }));
}

function reasonOf(error: Json): string {
  const { reason = error, caused_by: cause } = error;
  return isObject(cause) ? `${reason}: ${reasonOf(cause)}` : String(reason);
}

/** The API that a template's keys tell of. */
function templateApiOf(body: Json): string {
  if (!("index_patterns" in body)) return "_component_template";
  const isLegacy = ["mappings", "settings", "aliases", "order"].some((key) => key in body);
  return isLegacy ? "_template" : "_index_template";
}

/** Returns the requests that create indexes or templates, each with the start of its error message. */
function requestsOf(kind: "index" | "template", given: ElasticsearchSettings["indexes"] = {}) {
  return Promise.all(
    Object.entries(given).map(async ([name, value]) => {
      const body = isPath(value) ? await new JsonFile(value).parse() : value ?? {};
      const failure = `Cannot create the ${kind} ${name}${isPath(value) ? ` from ${value}` : ""}`;
      if (!isObject(body)) throw new Error(`${failure}: its body must be an object`);
      const api = kind === "template" ? `${templateApiOf(body)}/` : "";
      return { path: api + encodeURIComponent(name), body: JSON.stringify(body), failure };
    }),
  );
}

/** Takes a document's `_id` out of it. The hit of a search stands for its `_source`. */
async function entryOf(document: unknown, fail: Entry["fail"], text?: string): Promise<Entry> {
  if (!isObject(document)) throw await fail("a document must be an object");
  const { _id: id, ...fields } = document;
  if (id === undefined) return { action: {}, source: text ?? stringify(document)!, fail };
  return { action: { _id: String(id) }, source: stringify(fields._source ?? fields)!, fail };
}

/** Returns the parameters of a line such as `{"index":{"_id":"1"}}`. */
function actionOf(line: unknown): Json | undefined {
  const [[name, action] = [], other] = isObject(line) ? Object.entries(line) : [];
  if (other !== undefined || name !== "index" && name !== "create" || !isObject(action)) return;
  if (!Object.keys(action).every((key) => /^_|^routing$/.test(key))) return;
  return { _id: action._id?.toString(), routing: action.routing };
}

/** Reads an array, a document on each line, or the lines of a bulk request. */
async function* entriesIn(file: JsonFile): AsyncGenerator<Entry> {
  if (/^\s*(?:\[|\{\s*\n)/.test(file.text)) {
    const whole = await file.parse();
    if (!Array.isArray(whole)) return yield entryOf(whole, (reason) => file.errorAt("", reason));
    for (const [index, document] of whole.entries()) {
      yield entryOf(document, (reason) => file.errorAt(`/${index}`, reason));
    }
    return;
  }
  let pending: Omit<Entry, "source"> | undefined;
  for (const [index, text] of file.text.split(/\r\n?|\n/).entries()) {
    if (text.trim() === "") continue;
    const fail = (reason: string) => file.errorIn(index + 1, reason);
    const line = await file.parse(text, index + 1);
    const action = pending ? undefined : actionOf(line);
    if (pending) yield { action: pending.action, source: text, fail };
    else if (action === undefined) yield entryOf(line, fail, text);
    pending = action && { action, fail };
  }
  if (pending) throw await pending.fail("no document follows this action");
}

async function* entriesOf(index: string, given: unknown): AsyncGenerator<Entry> {
  if (isPath(given)) return yield* entriesIn(new JsonFile(given, parseExactly));
  if (!Array.isArray(given)) {
    throw new TypeError(`The documents of ${index} must be an array, or the path of a file`);
  }
  for (const [at, document] of given.entries()) {
    const place = `document ${at + 1} of ${index}`;
    yield entryOf(document, (reason) => new Error(`Cannot load ${place}: ${reason}`));
  }
}

async function send(handler: SearchHandler, index: string, entries: Entry[]): Promise<void> {
  if (entries.length === 0) {
    // This fails, without harm, if the index exists.
    await (await call(handler, "PUT", encodeURIComponent(index))).text();
    return;
  }
  const lines = entries.map(({ action, source }) =>
    `${stringify({ create: action })}\n${source}\n`
  );
  const path = `${encodeURIComponent(index)}/_bulk?refresh=true`;
  const { error, items } = await (await call(handler, "POST", path, lines.join(""))).json();
  if (error) throw new Error(`Cannot load the documents of ${index}: ${reasonOf(error)}`);
  for (const [at, { create }] of items.entries()) {
    if (create.error) throw await entries[at]!.fail(reasonOf(create.error));
  }
}

/** Applies the cluster's settings. They are transient, so that the next start has only its own. */
export async function configure(
  handler: SearchHandler,
  { clusterSettings: transient, password }: ElasticsearchSettings,
): Promise<void> {
  if (transient === undefined) return;
  const login = password &&
    { authorization: `Basic ${Buffer.from(`:${password}`).toString("base64")}` };
  const headers = { "content-type": "application/json", ...login };
  const init = { method: "PUT", headers, body: JSON.stringify({ transient }) };
  const { error } = await (await handler(new Request("http://localhost/_cluster/settings", init)))
    .json();
  if (error) throw new Error(`Cannot use the cluster's settings: ${reasonOf(error)}`);
}

/** Tells whether the settings put anything into a new server. */
export function hasContents({ templates, indexes, documents }: ElasticsearchSettings): boolean {
  return Object.keys({ ...templates, ...indexes, ...documents }).length > 0;
}

/** Creates the templates, then the indexes, then the documents, which can be searched at once. */
export async function fill(handler: SearchHandler, settings: ElasticsearchSettings): Promise<void> {
  const templates = await requestsOf("template", settings.templates);
  // Component templates come first, since the others are composed of them.
  templates.sort((a, b) => Number(b.path.startsWith("_c")) - Number(a.path.startsWith("_c")));
  for (
    const { path, body, failure } of [...templates, ...await requestsOf("index", settings.indexes)]
  ) {
    const { error } = await (await call(handler, "PUT", path, body)).json();
    if (error) throw new Error(`${failure}: ${reasonOf(error)}`);
  }
  for (const [index, given] of Object.entries(settings.documents ?? {})) {
    const batch: Entry[] = [];
    let length = 0;
    for await (const entry of entriesOf(index, given)) {
      length += entry.source.length;
      batch.push(entry);
      if (batch.length < BATCH_DOCUMENTS && length < BATCH_LENGTH) continue;
      await send(handler, index, batch.splice(0));
      length = 0;
    }
    await send(handler, index, batch);
  }
}
