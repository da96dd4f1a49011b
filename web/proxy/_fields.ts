/** Which fields cross a proxy. */
import { Buffer } from "node:buffer";
import { checkValue, either } from "../../_internal/options.ts";
import { listOf } from "../internal.ts";
import { CONNECTION_WRITES, type Field, fieldValue } from "../http_client/internal.ts";

const FIELD_VALUE = either("string", "number", "boolean", "null");

/** Fields that belong to one connection, not to the message: RFC 9110, section 7.6.1. */
const HOP_BY_HOP: ReadonlySet<string> = new Set([
  "connection",
  "http2-settings",
  "keep-alive",
  "proxy-authenticate",
  "proxy-authentication-info",
  "proxy-authorization",
  "proxy-connection",
  "te",
  "transfer-encoding",
  "upgrade",
]);

/** A bit for the length of each of those names. Other names are not looked up, which would hash them. */
const HOP_LENGTHS = [...HOP_BY_HOP].reduce((bits, { length }) => bits | 1 << length, 0);

function isHopByHop(name: string): boolean {
  return (HOP_LENGTHS >> name.length & 1) === 1 && HOP_BY_HOP.has(name);
}

/** The fields without those of the connection, those that `Connection` names, and unwanted ones. */
export function endToEnd(fields: readonly Field[], isWanted?: (name: string) => boolean): Field[] {
  const kept: Field[] = [];
  let namesOthers = false;
  for (const field of fields) {
    const name = field[0];
    if (name === "connection") namesOthers ||= field[1] !== "keep-alive";
    else if (!isHopByHop(name) && (isWanted?.(name) ?? true)) kept.push(field);
  }
  return namesOthers ? without(kept, listOf(fieldValue(fields, "connection")!)) : kept;
}

export function without(fields: readonly Field[], names: readonly string[]): Field[] {
  return fields.filter((field) => !names.includes(field[0]));
}

/** A name as CGI, WSGI and PHP see it: they read an underscore or a dot as a hyphen. */
function gatewayName(name: string): string {
  return name.replace(/[^a-z\d-]/g, "-");
}

/** Whether a field says who the client is, in any spelling that a gateway would accept. */
export function describesClient(name: string): boolean {
  if (name[0] !== "x") return name === "forwarded";
  return /^(?:x[^a-z\d]forwarded[^a-z\d]|x[^a-z\d]real[^a-z\d]ip$)/.test(name);
}

/** The fields that may follow a body: RFC 9110, section 6.5.1. */
export function safeTrailers(fields: readonly Field[]): Field[] {
  return endToEnd(fields).filter(([name]) =>
    !CONNECTION_WRITES.has(name) && name !== "trailer" && !describesClient(name)
  );
}

type Changes = Readonly<Record<string, string | null>>;

/** A route's changes, with the top level's removals of the fields that it does not mention. */
export function withRemovals(top: Changes = {}, own: Changes = top): Changes {
  const mentioned = Object.keys(own).map((name) => name.toLowerCase());
  const removals = Object.entries(top)
    .filter(([name, value]) => value == null && !mentioned.includes(name.toLowerCase()));
  return { ...Object.fromEntries(removals), ...own };
}

/** The parts of a request that the value of a field can name. */
export interface RequestFacts {
  readonly request: Request;
  readonly address: string;
  readonly scheme: string;
  readonly host: string;
  readonly hostname: string;
  readonly rawPath: string;
  readonly query: string;
  readonly user: string | undefined;
}

const VARIABLES: Readonly<Record<string, (facts: RequestFacts) => string>> = {
  remote_addr: ({ address }) => address,
  remote_user: ({ user = "" }) => Buffer.from(user).toString("latin1"),
  scheme: ({ scheme }) => scheme,
  host: ({ hostname }) => hostname,
  http_host: ({ host }) => host,
  request_method: ({ request }) => request.method,
  request_uri: ({ rawPath, query }) => rawPath + query,
};
const VARIABLE = new RegExp(`\\$(${Object.keys(VARIABLES).join("|")})\\b`, "g");
/** nginx's other variables. Any other dollar sign may be part of a secret or a price. */
const FOREIGN_VARIABLE =
  /(?:^|[\s=:/])(\$(?:arg|cookie|http|proxy|remote|request|server|ssl|upstream)_[a-z_]+|\$uri|\$args)\b/;

function hasVariable([, value]: Field): boolean {
  return value.search(VARIABLE) >= 0;
}

/** Fields that a route sets or removes. */
export class FieldChanges {
  /** The `Host` to send, which the connection writes. */
  readonly host: string | undefined;
  readonly #spelling: (name: string) => string;
  readonly #names: string[];
  readonly #added: Field[];
  readonly #templates: Field[];

  /** @throws {TypeError} If a field is invalid, or belongs to the connection. */
  constructor(kind: "request" | "response", changes: Changes = {}) {
    const entries = Object.entries(changes);
    for (const [name, value] of entries) checkValue("the proxy", name, value ?? null, FIELD_VALUE);
    const set = new Headers(entries.filter((field): field is [string, string] => field[1] != null));
    this.host = kind === "request" ? set.get("host") ?? undefined : undefined;
    const names = entries.map(([name]) => name.toLowerCase())
      .filter((name) => name !== "host" || this.host === undefined);
    const own = names.find((name) => HOP_BY_HOP.has(name) || CONNECTION_WRITES.has(name));
    if (own !== undefined) {
      throw new TypeError(`Cannot change the field ${own}: the proxy writes it`);
    }
    // A client must not get a field past its removal by spelling it differently.
    this.#spelling = kind === "request" ? gatewayName : (name) => name;
    this.#names = names.map(this.#spelling);
    const added = without([...set], ["host"]);
    for (const [name, value] of added) {
      const foreign = FOREIGN_VARIABLE.exec(value.replace(VARIABLE, ""))?.[1];
      if (foreign === undefined) continue;
      const known = Object.keys(VARIABLES).map((each) => `$${each}`).join(", ");
      throw new TypeError(`Cannot set the field ${name}: ${foreign} is not one of ${known}`);
    }
    this.#added = added.filter((field) => !hasVariable(field));
    this.#templates = added.filter(hasVariable);
  }

  /** Without a request, as for a health check, the fields that name a part of it are left out. */
  apply(fields: readonly Field[], facts?: RequestFacts): readonly Field[] {
    if (this.#names.length === 0) return fields;
    return [...this.untouched(fields), ...this.#added, ...this.#filled(facts)];
  }

  /** Changes a response that the proxy has made itself. */
  applyTo(response: Response, facts?: RequestFacts): Response {
    for (const name of this.#names) response.headers.delete(name);
    for (const [name, value] of this.apply([], facts)) response.headers.append(name, value);
    return response;
  }

  #filled(facts: RequestFacts | undefined): Field[] {
    if (facts === undefined) return [];
    return this.#templates
      .map((
        [name, value],
      ): Field => [name, value.replace(VARIABLE, (_, it) => VARIABLES[it]!(facts))])
      .filter(([, value]) => value !== "");
  }

  /** The fields that are neither set nor removed. */
  untouched(fields: readonly Field[]): Field[] {
    return fields.filter((field) => !this.#names.includes(this.#spelling(field[0])));
  }
}
