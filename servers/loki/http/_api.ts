/** The endpoints that Loki does not have. `protocol.ts` describes them. */
import { gzipSync } from "node:zlib";
import { checkOptions, oneOf, type Rule } from "../../../_internal/options.ts";
import { type Parts, type Quota, respondInParts, UNBUFFERED } from "../../../web/api/internal.ts";
import { formatAs, FORMATS, toJson } from "../_output.ts";
import { POLICY, RULES } from "../_rules.ts";
import { select } from "../_selection.ts";
import { tail, toTailEvents } from "../_tail.ts";
import { LogsError } from "../errors.ts";
import type { LogFormat, SearchOptions, TailEvent, TailOptions } from "../protocol.ts";
import type { Endpoint, Exchange } from "./_context.ts";
import { INTERNAL_FAILURE, toErrorBody, toFailure } from "./_failures.ts";
import { toJsonBytes } from "./_json_body.ts";

const JSON_LINES = { "content-type": "application/x-ndjson" };
const TEXT = { "content-type": "text/plain; charset=utf-8" };
const TIME = /^(?:from|to|time|baselineFrom)$/;
const NUMBER = /^(?:limit|before|after|last|buckets|sample|stepMs)$/;
const FLAGS = new Map([["true", true], ["false", false]]);
/** The text of one gzip member of an export. */
const MEMBER_BYTES = 1 << 20;
/** The levels above a line or a series. */
const RESULT_DEPTH = 2;
const URL_POLICY = { ...POLICY, error: (message: string) => new LogsError("bad_data", message) };

/** Reads options from the URL's parameters. A number for a time is in milliseconds. */
function optionsOf<Options>(
  { call }: Exchange,
  { signal: _, ...rules }: Readonly<Record<string, Rule>>,
): Options {
  const { searchParams, pathname } = call.url;
  const entries = [...new Set(searchParams.keys())].map((name) => {
    const all = searchParams.getAll(name), text = all[0]!;
    if (all.length > 1) return [name, all];
    if (rules[name] === "boolean") return [name, FLAGS.get(text) ?? text];
    const isNumber = (NUMBER.test(name) || TIME.test(name)) && /^-?\d+(?:\.\d+)?$/.test(text);
    // As in `parseTime()`, nine or ten digits are seconds. The client writes milliseconds with a point.
    return [name, isNumber && !(TIME.test(name) && /^\d{9,10}$/.test(text)) ? Number(text) : text];
  });
  return checkOptions(pathname, Object.fromEntries(entries), rules, URL_POLICY);
}

function withNonFinite(_name: string, value: unknown): unknown {
  return typeof value === "number" && !Number.isFinite(value) ? String(value) : value;
}

/** An endpoint whose response is one JSON document. */
function whole<Options>(
  rules: Readonly<Record<string, Rule>>,
  run: (exchange: Exchange, options: Options) => unknown,
): Endpoint {
  return async (exchange) => {
    const { call } = exchange, signal = "signal" in rules && { signal: call.request.signal };
    const result = await run(exchange, { ...optionsOf<Options>(exchange, rules), ...signal });
    return call.whole("application/json", toJsonBytes(result, RESULT_DEPTH, withNonFinite));
  };
}

function toJsonLines(events: readonly (TailEvent | { type: "cursor" })[]): string {
  return `${
    events.map((event) => event.type === "line" ? toJson(event) : JSON.stringify(event)).join("\n")
  }\n`;
}

/** Ends JSON lines with the event for their failure, if they have one. */
async function* reportingFailure(
  { store }: Exchange,
  signal: AbortSignal,
  parts: AsyncIterable<string>,
) {
  try {
    yield* parts;
  } catch (error) {
    if (signal.aborted) return;
    if (!toFailure(error)) store.contents.report("error", "cannot send a result", { error });
    yield `${JSON.stringify(toErrorBody(toFailure(error) ?? INTERNAL_FAILURE))}\n`;
  }
}

/** Only lines. The formats have no place for a warning, so damage makes the response fail at its end. */
async function* formatted(groups: AsyncIterable<TailEvent[]>, format: LogFormat) {
  let warning: string | undefined;
  for await (const events of groups) {
    let text = "";
    for (const event of events) {
      if (event.type === "line") text += `${formatAs(format, event)}\n`;
      else if (event.type === "warning") warning ??= event.message;
    }
    if (text !== "") yield text;
  }
  if (warning !== undefined) throw new LogsError("corrupt", warning);
}

function searchOptionsOf(exchange: Exchange) {
  return optionsOf<SearchOptions & { format?: LogFormat }>(exchange, {
    ...RULES.search,
    format: oneOf(...FORMATS),
  });
}

/** With heartbeats, the last event tells a complete response from one that was stopped. */
function respondSlowly(
  { call, closing, store }: Exchange,
  options: { headers: Record<string, string>; hasHeartbeat: boolean; quota?: Quota },
  start: (signal: AbortSignal) => Parts,
): Promise<Response> {
  const { hasHeartbeat: mayStop, quota } = options;
  const headers = { ...options.headers, ...UNBUFFERED };
  const heartbeat = mayStop ? store.settings.clock : undefined;
  return respondInParts(call.request, { headers, closing, quota, mayStop, heartbeat }, start);
}

const search: Endpoint = (exchange) => {
  const { format = "json", ...options } = searchOptionsOf(exchange), isJson = format === "json";
  const headers = isJson ? JSON_LINES : TEXT;
  const quota = exchange.longResponses;
  return respondSlowly(exchange, { headers, hasHeartbeat: isJson, quota }, (signal) => {
    const groups = exchange.logs.search({ ...options, signal });
    async function* parts() {
      for await (const events of groups) yield toJsonLines(events);
      yield '{"type":"end"}\n';
    }
    return isJson ? reportingFailure(exchange, signal, parts()) : formatted(groups, format);
  });
};

async function* gzipMembers(parts: AsyncIterable<string>) {
  let text = "";
  try {
    for await (const part of parts) {
      if ((text += part).length < MEMBER_BYTES) continue;
      yield gzipSync(text);
      text = "";
    }
  } catch (error) {
    if (error instanceof LogsError && error.code === "corrupt") yield gzipSync(text);
    throw error;
  }
  yield gzipSync(text);
}

const exportLines: Endpoint = (exchange) => {
  const { format = "text", ...options } = searchOptionsOf(exchange);
  const headers = {
    "content-type": "application/gzip",
    "content-disposition": 'attachment; filename="logs.gz"',
  };
  const quota = exchange.longResponses;
  return respondSlowly(exchange, { headers, hasHeartbeat: false, quota }, (signal) => (
    gzipMembers(formatted(exchange.logs.search({ ...options, signal }), format))
  ));
};

const follow: Endpoint = (exchange) => {
  const { store } = exchange;
  const { cursors, ...options } = optionsOf<TailOptions & { cursors?: boolean }>(exchange, {
    ...RULES.tail,
    cursors: "boolean",
  });
  return respondSlowly(
    exchange,
    { headers: JSON_LINES, hasHeartbeat: true },
    (signal) => {
      const groups = tail(store, select(store.contents, { ...options, signal }), options);
      async function* parts() {
        for await (const group of groups) {
          const mark = { type: "cursor", cursor: group.cursor } as const;
          yield toJsonLines(cursors ? [...toTailEvents(group), mark] : toTailEvents(group));
        }
      }
      return reportingFailure(exchange, signal, parts());
    },
  );
};

export const READS: Readonly<Record<string, Endpoint>> = {
  search,
  tail: follow,
  export: exportLines,
  count: whole<object>(RULES.filter, ({ logs }, filter) => logs.count(filter)),
  histogram: whole<object>(RULES.histogram, ({ logs }, options) => logs.histogram(options)),
  facets: whole<object>(RULES.facets, ({ logs }, options) => logs.facets(options)),
  patterns: whole<object>(RULES.patterns, ({ logs }, options) => logs.patterns(options)),
  context: whole<{ id?: string }>(
    { ...RULES.context, id: "string" },
    ({ logs }, { id = "", ...rest }) => logs.context(id, rest),
  ),
  query: whole<{ query?: string }>(
    { ...RULES.query, query: "string" },
    ({ logs }, { query = "", ...rest }) => logs.query(query, rest),
  ),
  agents: whole({}, ({ agents }) => agents.list()),
  alerts: whole({}, ({ alerts }) => alerts.status()),
  stats: whole({}, ({ logs }) => logs.stats()),
};

export const deleteLines: Endpoint = whole<object>(
  RULES.filter,
  async ({ logs, options, call }, filter) => {
    if (!options.admin) {
      throw new LogsError(
        "forbidden",
        "deleting is off: start the server with the option admin",
      );
    }
    // A condition in the body would be ignored, and too much deleted.
    if ((await call.plainBody()).length > 0) {
      throw new LogsError(
        "bad_data",
        "the conditions belong in the URL",
      );
    }
    return await logs.delete(filter);
  },
);
