/**
 * Gives a request the members of an `AppRequest`. It stays the same object, since `Deno.upgradeWebSocket()`
 * takes no other, and programs use it as a key.
 */
import { getOrInsert } from "../_internal/get_or_insert.ts";
import { checkOptions } from "../_internal/options.ts";
import { refuseMembers } from "../_internal/refuse_members.ts";
import { CONTEXT } from "./_request_link.ts";
import type { AppRequest, ParseBodyOptions, ParsedBody } from "./app_request.ts";
import type { Context } from "./context.ts";
import type { Params } from "./router.ts";
import { LazyRequest } from "./server/http1_request.ts";

type Linked = AppRequest & { [CONTEXT]: Context | undefined };

/** The parameters of the running middleware's pattern, which the route's may name differently. */
export const middlewareParams: WeakMap<Context, Params> = new WeakMap();

const FORM_TYPE = /^(?:multipart\/form-data|application\/x-www-form-urlencoded)\s*(?:;|$)/i;
const BODY_RULES = { all: "boolean", dot: "boolean" } as const;

class Members {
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
    for (const [key, value] of this[CONTEXT].url.searchParams) first[key] ??= value;
    return first;
  }

  queries(name?: string): unknown {
    const all: Record<string, string[]> = Object.create(null);
    for (const [key, value] of this[CONTEXT].url.searchParams) (all[key] ??= []).push(value);
    return name === undefined ? all : all[name];
  }

  header(this: Request, name?: string): unknown {
    if (name !== undefined) return this.headers.get(name) ?? undefined;
    const all: Record<string, string> = Object.create(null);
    for (const [key, value] of this.headers) all[key] = value;
    return all;
  }

  async parseBody(this: Request, options: ParseBodyOptions = {}): Promise<ParsedBody> {
    options = checkOptions("parseBody()", options, BODY_RULES);
    if (!FORM_TYPE.test(this.headers.get("content-type") ?? "")) return {};
    const fields = fieldsOf(await this.formData(), options);
    return options.dot ? nested(fields) : fields;
  }
}

refuseMembers("c.req", Members.prototype, {
  valid: "write validate({ json: schema }, (c, { json }) => …) as the route's handler",
  addValidatedData: "write validate({ json: schema }, (c, { json }) => …), or c.set(name, value)",
  matchedRoutes: "one route handles a request; c.pattern has its pattern",
});

function decodeIfValid(escapes: string): string {
  try {
    return decodeURI(escapes);
  } catch {
    return escapes;
  }
}

function fieldsOf(form: FormData, { all }: ParseBodyOptions): ParsedBody {
  const lists = new Map<string, (string | File)[]>();
  for (const [name, value] of form) getOrInsert(lists, name, () => []).push(value);

  const fields: ParsedBody = Object.create(null);
  for (const [name, list] of lists) {
    fields[name] = name.endsWith("[]") || (all && list.length > 1) ? list : list.at(-1)!;
  }
  return fields;
}

/** The objects have no prototype, so that no name of a field reaches `Object.prototype`. */
function nested(fields: ParsedBody): ParsedBody {
  const root: ParsedBody = Object.create(null);
  for (const [name, value] of Object.entries(fields)) {
    const keys = name.split(".");
    // A later `Object.assign()` of the result would take it for a prototype.
    if (keys.includes("__proto__")) continue;

    let parent = root;
    for (const key of keys.slice(0, -1)) {
      const isBranch = typeof parent[key] === "object" &&
        Object.getPrototypeOf(parent[key]) === null;
      if (!isBranch) parent[key] = Object.create(null);
      parent = parent[key] as ParsedBody;
    }
    parent[keys.at(-1)!] = value;
  }
  return root;
}

function addMembers(prototype: object): object {
  const { constructor: _, ...members } = Object.getOwnPropertyDescriptors(Members.prototype);
  Object.defineProperties(prototype, members);
  return Object.defineProperty(prototype, CONTEXT, { value: undefined, writable: true });
}

// The requests of our own servers have the members from the start, which spares changing their prototype.
addMembers(LazyRequest.prototype);

/** For each class of requests, a subclass with the members. */
const prototypes = new WeakMap<object, object>();

/** Returns the same request with the members, which answer from the context. */
export function linkRequest(request: Request, context: Context): AppRequest {
  const linked = request as Linked;
  if (linked[CONTEXT] === context) return linked;
  if (!(CONTEXT in request)) {
    const base = Object.getPrototypeOf(request);
    Object.setPrototypeOf(
      request,
      getOrInsert(prototypes, base, () => addMembers(Object.create(base))),
    );
  }
  linked[CONTEXT] = context;
  return linked;
}
