/** An instant query that is evaluated again at every step, as server-sent events. */
import { sleep } from "../../../_internal/time.ts";
import { type Parts, respondInParts, UNBUFFERED } from "../../../web/api/internal.ts";
import { badParameter, type Call } from "../../series/http/internal.ts";
import type { Context } from "./_context.ts";
import { failureJson, toFailure } from "./_failure.ts";
import { prepareQuery } from "./_queries.ts";

const DEFAULT_STEP_MS = 5_000, MIN_STEP_MS = 10;
/** Proxies end a connection that stays silent for long. */
const HEARTBEAT_MS = 15_000;
/** The most missed steps that a client gets after a pause, a reconnection or a jump of the clock. */
const MAX_MISSED_STEPS = 1_000;
const HEADERS = { "content-type": "text/event-stream", ...UNBUFFERED };

/** An event's id is its time. Nothing is evaluated while the client has not taken the event before. */
export function liveQuery(call: Call, context: Context): Promise<Response> {
  const { closing, liveQueries: quota } = context;
  const options = { headers: HEADERS, closing, quota, mayStop: true };
  return respondInParts(call.request, options, (signal) => startEvents(call, context, signal));
}

async function startEvents(call: Call, context: Context, signal: AbortSignal): Promise<Parts> {
  const { clock } = context;
  const parameters = call.query;
  const stepMs = parameters.stepMs(DEFAULT_STEP_MS), lastId = call.header("last-event-id");
  if (stepMs < MIN_STEP_MS) throw badParameter("step", `it must be at least ${MIN_STEP_MS}ms`);
  const run = prepareQuery(parameters, context, signal);
  let nextMs = /^\d{1,15}$/.test(lastId)
    ? Number(lastId) + stepMs
    : parameters.timeMs("start") ?? clock.now();

  const resultAt = async (startMs: number) =>
    `event: result\nid: ${startMs}\ndata: ${[...await run({ startMs })].join("")}\n\n`;
  const waitMs = () => {
    const nowMs = clock.now(), missed = Math.floor((nowMs - nextMs) / stepMs);
    if (missed > MAX_MISSED_STEPS) nextMs += (missed - MAX_MISSED_STEPS) * stepMs;
    // The clock was set back.
    if (nextMs > nowMs + stepMs) nextMs = nowMs;
    return nextMs - nowMs;
  };
  const nextEvent = async () => {
    const delayMs = Math.min(waitMs(), HEARTBEAT_MS);
    if (delayMs > 0) await sleep(delayMs, { clock, signal });
    if (waitMs() > 0) return ":\n\n";
    return await resultAt((nextMs += stepMs) - stepMs).catch((error) =>
      `event: failure\ndata: ${failureJson(toFailure(error))}\n\n`
    );
  };

  // A query that fails from the start gets a status, after which browsers do not reconnect.
  const first = waitMs() <= 0
    ? await resultAt((nextMs += stepMs) - stepMs)
    : await resultAt(clock.now()).then(() => ":\n\n");
  async function* events(): Parts {
    for (let event = first; !signal.aborted; event = await nextEvent()) yield event;
  }
  return events();
}
