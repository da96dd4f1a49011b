/**
 * Lines that arrive as documents: Elasticsearch's `_bulk` and `_doc`, and JSON lines. A document is
 * stored as it was sent, so `| json` finds all its fields.
 */
import { randomUUID } from "node:crypto";
import { tryParseJson } from "../../../_internal/is_json.ts";
import { type LabelList, setLabel } from "../../series/internal.ts";
import { findInJson } from "../logql/fields.ts";
import type { Entry } from "../storage/entry.ts";
import type { Endpoint, Exchange } from "./_context.ts";
import {
  Intake,
  isObject,
  type Json,
  malformed,
  parseDocumentTime,
  textOf,
  toLabels,
} from "./_intake.ts";

const TIME_FIELDS = ["@timestamp", "timestamp", "time", "ts", "timereported", "timegenerated"];
const HOST_FIELDS = ["host", "hostname", "host.name", "fromhost"];
/** The version of Elasticsearch whose responses it gives. Clients check it. */
const VERSION = "8.17.0";

function* linesOf(text: string): Generator<string, undefined> {
  for (let start = 0, end; start < text.length; start = end + 1) {
    if ((end = text.indexOf("\n", start)) < 0) end = text.length;
    const line = text.slice(start, text[end - 1] === "\r" ? end - 1 : end);
    if (line.trim() !== "") yield line;
  }
}

function parseDocument(line: string): Json | undefined {
  return /^\s*\{/.test(line) ? tryParseJson(line) : undefined;
}

/** Adds a line under the time and the host that its document states, if any. */
function add(intake: Intake, labels: LabelList, line: string, document: Json = {}): Entry {
  let time;
  for (const name of TIME_FIELDS) {
    const value = document[name];
    const mayBeRounded = typeof value === "number" && !Number.isSafeInteger(value);
    if (mayBeRounded) time ??= parseDocumentTime(findInJson(line, [name]));
    time ??= parseDocumentTime(value);
  }
  const host = HOST_FIELDS.map((name) => document[name]).map((it) => isObject(it) ? it.name : it)
    .find((it) => typeof it === "string" && it.length <= 255) as string | undefined;
  const entry = intake.entry(time ?? intake.now, line);
  const hasHost = labels.some((name, i) => i % 2 === 0 && (name === "source" || name === "host"));
  const own = host && !hasHost ? setLabel(labels, "host", host) : labels;
  intake.entriesOf(own.length > 0 ? own : ["source", "unknown"]).push(entry);
  return entry;
}

/** Takes JSON lines or plain text. The URL's parameters are the labels. */
export const pushLines: Endpoint = async (exchange) => {
  const { call } = exchange,
    intake = new Intake(exchange),
    labels = toLabels([...call.url.searchParams]);
  for (const line of linesOf(textOf(await call.plainBody()))) {
    add(intake, labels, line, parseDocument(line));
  }
  return await intake.acknowledge();
};

interface Item {
  readonly action: string;
  readonly index: string;
  readonly id: unknown;
  entry?: Entry;
  error?: { type: string; reason: string } | undefined;
}

function index(intake: Intake, item: Item, line: string): void {
  const document = parseDocument(line);
  if (item.index === "") {
    item.error = { type: "action_request_validation_exception", reason: "index is missing" };
  } else if (!document) {
    item.error = {
      type: "document_parsing_exception",
      reason: "the document is not a JSON object",
    };
  } else item.entry = add(intake, ["index", item.index], line, document);
  if (!item.entry) intake.count();
}

async function resultsOf(intake: Intake, items: readonly Item[]) {
  const { refusals } = await intake.store(), prefix = randomUUID().slice(-12);
  const reasons = new Map(
    refusals.flatMap(({ entries, reason }) => entries.map((entry) => [entry, reason])),
  );
  return items.map(({ index, id, entry, error }, i) => {
    const reason = reasons.get(entry!),
      names = { _index: index, _id: typeof id === "string" ? id : `${prefix}-${i}` };
    if (reason !== undefined) error = { type: "illegal_argument_exception", reason };
    return error
      ? { ...names, status: 400, error }
      : { ...names, _version: 1, result: "created", status: 201 };
  });
}

function json({ call }: Exchange, body: unknown): Response {
  return call.whole("application/json", JSON.stringify(body));
}

/** https://www.elastic.co/docs/api/doc/elasticsearch/operation/operation-bulk */
export const bulk: Endpoint = async (exchange) => {
  const intake = new Intake(exchange), items: Item[] = [];
  const lines = linesOf(textOf(await exchange.call.plainBody()));
  for (const line of lines) {
    const [[action, target] = ["", undefined]] = Object.entries(parseDocument(line) ?? {});
    if (!/^(?:index|create|update|delete)$/.test(action) || !isObject(target)) {
      throw malformed(
        `Malformed action/metadata line of item [${items.length + 1}]: expected index or create`,
      );
    }
    const name = typeof target._index === "string" ? target._index : exchange.name ?? "";
    const id = typeof target._id === "number" ? findInJson(line, [action, "_id"]) : target._id;
    const item: Item = { action, index: name, id };
    const source = action === "delete" ? "" : lines.next().value;
    if (source === undefined) throw malformed("The bulk request ends before its last document");
    items.push(item);
    if (action === "index" || action === "create") index(intake, item, source);
    else {
      intake.count();
      item.error = {
        type: "illegal_argument_exception",
        reason: "logs take only index and create",
      };
    }
  }
  const results = await resultsOf(intake, items),
    errors = results.some(({ status }) => status !== 201);
  return json(exchange, {
    took: 0,
    errors,
    items: results.map((result, i) => ({ [items[i]!.action]: result })),
  });
};

export const indexOne: Endpoint = async (exchange) => {
  const intake = new Intake(exchange),
    item = { action: "index", index: exchange.name!, id: undefined };
  index(intake, item, textOf(await exchange.call.plainBody()).trim());
  const [result] = await resultsOf(intake, [item]);
  return Response.json(result, { status: result!.status });
};

export const clusterInfo: Endpoint = (exchange) =>
  json(exchange, {
    name: "groundwork",
    cluster_name: "groundwork-logs",
    version: { number: VERSION, build_flavor: "default" },
    tagline: "You Know, for Search",
  });

export const clusterHealth: Endpoint = (exchange) =>
  json(exchange, {
    cluster_name: "groundwork-logs",
    status: exchange.store.stats().isFull || exchange.store.failure ? "red" : "green",
  });
