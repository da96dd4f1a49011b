/** The state that the endpoints share. */
import type { Quota } from "../../../web/api/internal.ts";
import type { ConnectionInfo } from "../../../web/server/mod.ts";
import type { Call } from "../../series/http/internal.ts";
import type { Alerts } from "../_alerts.ts";
import type { LogStore } from "../log_store.ts";
import type { Store } from "../storage/store.ts";
import type { Agents } from "./_agents.ts";
import type { LogHandlerOptions, LogHttpLimits } from "./options.ts";

export interface Context {
  readonly logs: LogStore;
  readonly store: Store;
  readonly options: LogHandlerOptions;
  readonly limits: LogHttpLimits;
  readonly agents: Agents;
  readonly alerts: Alerts;
  readonly longResponses: Quota;
  /** Aborts when the handler closes. */
  readonly closing: AbortSignal;
  metrics(request: Request): Promise<Response>;
}

/** One request with its surroundings. */
export interface Exchange extends Context {
  readonly call: Call;
  readonly info: ConnectionInfo | undefined;
  /** The name that belongs to the request's token, if that is an agent's. */
  readonly tokenName: string | undefined;
  /** The variable part of the path. */
  readonly name: string | undefined;
}

export type Endpoint = (exchange: Exchange) => Response | Promise<Response>;
