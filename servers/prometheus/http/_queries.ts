/** The endpoints that run PromQL. */
import { badParameter, type Call, JSON_TYPE, type Parameters } from "../../series/http/internal.ts";
import { TimeSeriesError } from "../../series/internal.ts";
import { parseQuery, prettyQuery, type QueryRequest } from "../../series/promql/internal.ts";
import type { Context } from "./_context.ts";
import { resultJson } from "./_result_json.ts";

type Times = Pick<QueryRequest, "startMs" | "endMs" | "stepMs">;

function blameQuery(error: unknown): never {
  const isAboutText = error instanceof TimeSeriesError && error.code === "bad_data" &&
    !error.message.startsWith("exceeded maximum resolution");
  throw isAboutText ? badParameter("query", error.message) : error;
}

/** Reads the parameters that all queries take. Returns a function that runs the query for some times. */
export function prepareQuery(parameters: Parameters, context: Context, signal: AbortSignal) {
  const options = { limit: parameters.limit(), hasStats: parameters.text("stats") !== undefined };
  const positiveMs = (name: string) => {
    const durationMs = parameters.durationMs(name) || undefined;
    if (durationMs && durationMs < 0) throw badParameter(name, "it must not be negative");
    return durationMs;
  };
  const request = {
    query: parameters.text("query") ?? "",
    timeoutMs: positiveMs("timeout"),
    lookbackMs: positiveMs("lookback_delta"),
    explain: parameters.flag("explain"),
    signal,
  };
  const source = parameters.flag("local") ? context.store : context.source;
  return async (times: Times): Promise<Generator<string, void>> => {
    const result = await context.engine.run(source, { ...request, ...times }).catch(blameQuery);
    return resultJson(result, options);
  };
}

export async function instantQuery(call: Call, context: Context): Promise<Response> {
  const parameters = await call.parameters();
  const startMs = parameters.timeMs("time") ?? context.clock.now();
  const run = prepareQuery(parameters, context, call.request.signal);
  return await call.stream(JSON_TYPE, await run({ startMs }));
}

export async function rangeQuery(call: Call, context: Context): Promise<Response> {
  const parameters = await call.parameters();
  const startMs = parameters.requiredTimeMs("start"), endMs = parameters.requiredTimeMs("end");
  if (endMs < startMs) throw badParameter("end", "end timestamp must not be before start time");
  const stepMs = parameters.stepMs(), run = prepareQuery(parameters, context, call.request.signal);
  return await call.stream(JSON_TYPE, await run({ startMs, endMs, stepMs }));
}

export async function formatQuery(call: Call): Promise<Response> {
  const query = (await call.parameters()).text("query") ?? "";
  try {
    return call.data(prettyQuery(parseQuery(query)));
  } catch (error) {
    blameQuery(error);
  }
}
