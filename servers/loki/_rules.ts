/** The options of the reading methods, which the store, the client and the HTTP API share. */
import {
  type CustomRule,
  either,
  integer,
  oneOf,
  type OptionRules,
} from "../../_internal/options.ts";
import type * as protocol from "./protocol.ts";

const TIME: CustomRule = {
  expected: "epoch milliseconds, a Date or text",
  test: (value) =>
    typeof value === "number" || typeof value === "string" ||
    typeof (value as Partial<Date> | null)?.getTime === "function",
};
const MAX_CONTEXT_LINES = 1_000;

const OPEN_ENDED = {
  query: "string",
  source: either("string", "strings"),
  pattern: "string",
  text: "string",
  ignoreCase: "boolean",
  from: TIME,
  signal: "signal",
} as const;
const filter: OptionRules<protocol.LogFilter> = { ...OPEN_ENDED, to: TIME };
const context: OptionRules<protocol.ContextOptions> = {
  before: integer(0, MAX_CONTEXT_LINES),
  after: integer(0, MAX_CONTEXT_LINES),
};
const search: OptionRules<protocol.SearchOptions> = {
  ...filter,
  ...context,
  limit: either(integer(0), oneOf(Infinity)),
  newestFirst: "boolean",
  cursor: "string",
};
const tail: OptionRules<protocol.TailOptions> = {
  ...OPEN_ENDED,
  last: integer(0),
  cursor: "string",
};
const histogram: OptionRules<protocol.HistogramOptions> = {
  ...filter,
  buckets: integer(2, 10_000),
};
const facets: OptionRules<protocol.FacetOptions> = {
  ...filter,
  sample: integer(1, 100_000),
  limit: integer(1),
};
const patterns: OptionRules<protocol.PatternOptions> = {
  ...filter,
  baselineFrom: TIME,
  onlyNew: "boolean",
  limit: integer(1),
};
const query: OptionRules<protocol.MetricOptions> = {
  time: TIME,
  from: TIME,
  to: TIME,
  stepMs: integer(1),
  signal: "signal",
};

export const RULES = { filter, context, search, tail, histogram, facets, patterns, query };
export const POLICY = {
  aliases: {
    since: "from",
    start: "from",
    until: "to",
    end: "to",
    sources: "source",
    regex: "pattern",
  },
};
/** An unset variable must not widen a deletion. */
export const DELETE_POLICY = {
  ...POLICY,
  guards: ["query", "source", "pattern", "text", "from", "to"],
};
