/** The tenant and the trace that a job takes along from the code that queues it. */
import { activeSpan } from "../../_internal/trace/active_trace.ts";
import {
  readTraceContext,
  type TraceContext,
  writeTraceContext,
} from "../../_internal/trace/trace_context.ts";
import type { Database } from "../database.ts";
import { DatabaseError } from "../errors.ts";
import { RIGHTS } from "../execution/rights.ts";
import type { Session } from "../session.ts";

/** The columns that say who has queued a job. */
export interface Origin {
  readonly role: string;
  readonly settings: string;
  readonly bypassesPolicies: number;
  readonly trace: string | null;
}

export const NO_ORIGIN: Origin = { role: "", settings: "{}", bypassesPolicies: 0, trace: null };

function activeTrace(): string | null {
  const span = activeSpan();
  if (span === undefined) return null;

  const headers = new Map<string, string>();
  writeTraceContext(headers, span);
  return `${headers.get("traceparent")} ${headers.get("tracestate") ?? ""}`;
}

/** Returns the origin of a job that a session queues now. */
export function originOf(session: Session): Origin {
  const actor = RIGHTS.get(session)?.actor;
  // In one order, since the index of keys compares the text.
  const settings = [...actor?.settings ?? []].sort(([a], [b]) => a < b ? -1 : 1);
  return {
    role: actor?.role ?? "",
    settings: JSON.stringify(Object.fromEntries(settings)),
    bypassesPolicies: Number(actor?.bypassPolicies ?? false),
    trace: activeTrace(),
  };
}

/** Whether a session may reach only its own jobs. */
export function isTenant(session: Session): boolean {
  const actor = RIGHTS.get(session)?.actor;
  return actor !== undefined && !actor.bypassPolicies;
}

/** Returns the span that queued a job. */
export function parentOf({ trace }: Origin): TraceContext | undefined {
  if (trace === null) return undefined;
  const [parent, ...state] = trace.split(" ");
  return readTraceContext(new Map([["traceparent", parent], ["tracestate", state.join(" ")]]));
}

/** Returns the handle on which a job runs. */
export function handleOf(db: Database, origin: Origin): Database {
  const { role, bypassesPolicies } = origin;
  if (role === "" && origin.settings === NO_ORIGIN.settings) return db;

  // The policy has compared one exact name with one text. `actAs()` would take other spellings too.
  const settings: Record<string, string> = JSON.parse(origin.settings);
  for (const [name, value] of Object.entries(settings)) {
    if (name === name.toLowerCase() && typeof value === "string") continue;
    throw new DatabaseError("denied", `Refused to run a job with the malformed setting ${name}`);
  }
  return db.actAs({ ...role !== "" && { role }, settings, bypassPolicies: bypassesPolicies === 1 });
}
