/**
 * Gives a request the members of an `AppRequest`. It stays the same object, since `Deno.upgradeWebSocket()`
 * takes no other, and programs use it as a key.
 */
import { CONTEXT } from "./request_link.ts";
import type { AppRequest, ParseBodyOptions, ParsedBody } from "./app_request.ts";
import type { Context } from "../context.ts";
import type { Params } from "../routing/route_tree.ts";
import { parseBody } from "./parse_body.ts";
import { isExactField } from "../forms/exact_values.ts";
import { guardQueryValues, queryFields } from "./charset.ts";
import { FOR_OTHERS } from "../../_internal/net/request_stand_in.ts";
import { copyMembers, mixerOf } from "./mix_in.ts";

type Linked = AppRequest & { [CONTEXT]: Context | undefined };

/** The parameters of the running middleware's pattern, which the route's may name differently. */
export const middlewareParams: WeakMap<Context, Params> = new WeakMap();

/** The results of Hono's validators, by the part of the request that they have read. */
export const validatedData: WeakMap<Context, Map<string, unknown>> = new WeakMap();

export class RequestMembers {
  declare [CONTEXT]: Context;

  get raw(): Request {
    return this[CONTEXT].req;
  }

  set raw(request: Request) {
    this[CONTEXT].req = request;
  }

  get path(): string {
    // A percent sign stays encoded, or a second decoding would give another path.
    return this[CONTEXT].path.replace(/(?:%(?!25)[0-9a-f]{2})+/gi, decodeIfValid);
  }

  get routePath(): string | undefined {
    return this[CONTEXT].pattern;
  }

  param(name?: string): unknown {
    const context = this[CONTEXT];
    const own = middlewareParams.get(context);
    if (name !== undefined) {
      return own !== undefined && Object.hasOwn(own, name) ? own[name] : context.param(name);
    }
    const { "*": _, ...named } = { ...context.params, ...own };
    return named;
  }

  query(name?: string): unknown {
    if (name !== undefined) return this[CONTEXT].query(name);
    const first: Record<string, string> = Object.create(null);
    const { url } = this[CONTEXT];
    for (const [key, value] of url.searchParams) {
      if (!isExactField([key, value])) first[key] ??= value;
    }
    return guardQueryValues(first, url);
  }

  queries(name?: string): unknown {
    const all: Record<string, string[]> = Object.create(null);
    const { url } = this[CONTEXT];
    for (const [key, value] of queryFields(url, (sent) => sent === name)) {
      if (!isExactField([key, value])) (all[key] ??= []).push(value);
    }
    return name === undefined ? guardQueryValues(all, url) : all[name];
  }

  valid(target: string): unknown {
    return validatedData.get(this[CONTEXT])?.get(target);
  }

  header(this: Request, name?: string): unknown {
    if (name !== undefined) return this.headers.get(name) ?? undefined;
    const all: Record<string, string> = Object.create(null);
    for (const [key, value] of this.headers) all[key] = value;
    return all;
  }

  async parseBody(
    this: Request & RequestMembers,
    options: ParseBodyOptions = {},
  ): Promise<ParsedBody> {
    return await parseBody(this, options);
  }
}

function decodeIfValid(escapes: string): string {
  try {
    return decodeURI(escapes);
  } catch {
    return escapes;
  }
}

const mixIn = mixerOf(RequestMembers);

/** Returns the same request with the members, which answer from the context. */
export function linkRequest(request: Request, context: Context): AppRequest {
  const linked = request as Linked;
  if (linked[CONTEXT] === context) return linked;
  if (linked.parseBody !== RequestMembers.prototype.parseBody) {
    // Our own stand-ins share a class that can take the members, which spares changing their prototype.
    if (FOR_OTHERS in request) copyMembers(Object.getPrototypeOf(request), RequestMembers);
    else mixIn(request);
  }
  linked[CONTEXT] = context;
  return linked;
}
