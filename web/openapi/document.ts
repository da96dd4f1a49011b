/** An application's routes as an OpenAPI document. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { checkOptions } from "../../_internal/options.ts";
import { listNames, parsePattern, type PatternSegment } from "../routing/pattern.ts";
import { type RouteTable, tables } from "../routing/route_table.ts";
import type { Middleware } from "../context.ts";
import type { RouteDescription } from "../validation/types.ts";
import { Guards, SecuritySchemes } from "./guards.ts";
import type { Json } from "./json.ts";
import { operationOf, type Route } from "./operation.ts";
import { SchemaComponents } from "./schema_components.ts";

/** Options of {@linkcode openApi}. */
export interface OpenApiOptions {
  /** The name of the API. */
  title: string;
  /** The version of the API. */
  version: string;
  /** A text for the top of the page. */
  description?: string;
  /** The base URLs. @default {the document's own origin} */
  servers?: readonly string[];
  /** The responses that every route may give, such as those of `onError` and of your own middleware. */
  responses?: RouteDescription["responses"];
  /** Middleware of your own that checks a login, each with its Security Scheme Object. */
  logins?: readonly { middleware: Middleware; scheme: Json; optional?: boolean }[];
}

/** An OpenAPI 3.1 document. It is plain data, to which you may add. */
export interface OpenApiDocument {
  /** The version of the specification. */
  openapi: string;
  /** The title, version and description. */
  info: Json;
  /** The base URLs. */
  servers: { url: string }[];
  /** The operations by path and by method. */
  paths: Record<string, Record<string, Json>>;
  /** The named schemas and logins. */
  components: { schemas: Record<string, Json>; securitySchemes: Record<string, Json> };
}

const RULES = {
  title: "string",
  version: "string",
  description: "string",
  servers: "strings",
  responses: "object",
  logins: "array",
} as const;
const METHODS = /^(?:GET|PUT|POST|DELETE|OPTIONS|HEAD|PATCH|TRACE)$/;

function templateOf(segment: PatternSegment): string {
  if (segment.kind === "static") return encodeURI(segment.text);
  if (segment.kind === "wildcard") return `{${segment.name}}`;

  const { prefix, endings = [""] } = segment;
  const parts = listNames(segment).map((name, index) => `{${name}}${encodeURI(endings[index]!)}`);
  return encodeURI(prefix) + parts.join("");
}

/** The routes that have one path in the document. */
interface PathItem {
  /** The first route's form. OpenAPI does not allow paths that differ only in their names. */
  readonly form: readonly PatternSegment[];
  readonly routesByMethod: Map<string, Route[]>;
}

function pathItemsOf({ router }: RouteTable, schemes: SecuritySchemes): Iterable<PathItem> {
  const items = new Map<string, PathItem>();
  const operationIds = new Set<string | undefined>();
  for (const { method, pattern, value } of router.routes) {
    if (!METHODS.test(method) || /\*$|\/\*\//.test(pattern)) continue;
    for (const form of parsePattern(pattern).forms) {
      const description = { ...Reflect.get(value.handler, "~description") };
      // A handler may serve several routes or forms, but an operation's name is unique.
      if (operationIds.has(description.operationId)) delete description.operationId;
      operationIds.add(description.operationId);

      const shape = form.map((segment) => templateOf(segment).replace(/\{.*?\}/g, "{}")).join("/");
      const item = getOrInsert(items, shape, () => ({ form, routesByMethod: new Map() }));
      const guards = new Guards(method, form, value.middleware, schemes);
      getOrInsert(item.routesByMethod, method, () => []).push({
        pattern,
        form,
        description,
        guards,
      });
    }
  }
  return items.values();
}

/**
 * Describes the routes that an application has by now, except those of `all()`, `mount()` and a
 * wildcard without a name. The schemas are those given to `validate()`, if they implement Standard
 * JSON Schema; any other validator is described as taking any value.
 *
 * zod 4.2 or later and ArkType implement it, and Valibot inside `toStandardJsonSchema()` of
 * `@valibot/to-json-schema`. A `Date` is described as a `date-time` string. A schema with a `title`
 * becomes a component at any depth: `Create user` is named `Create_user`.
 *
 * Each operation lists its route's `responses`, the shared ones, and the refusals of `validate()`
 * and of the built-in middleware, such as the 429 of `rateLimit()`. A 500 is listed only if you
 * declare it.
 *
 * `basicAuth()`, `bearerAuth()` and `jwtAuth()` without a `token` function are recognized, also
 * inside `some()`, `every()` and `except()`. A login behind `except()` with a function is described
 * as optional.
 *
 * Patterns that differ only in their parameters, such as `/u/:id` and `/u/:userId`, share the first
 * one's path. If they have the same method too, one operation lists the responses and logins of
 * both.
 *
 * A `$ref` to one of a schema's `documents` stays as it is, so publish that document at its URI.
 *
 * @throws {TypeError} If `app` is not an `App`, an option is wrong, or a schema cannot be converted.
 */
export function openApi(
  app: { readonly routes: unknown },
  options: OpenApiOptions,
): OpenApiDocument {
  options = checkOptions("openApi()", options, RULES, { required: ["title", "version"] });
  const table = tables.get(app);
  if (table === undefined) throw new TypeError("Cannot use openApi() on what is not an App");
  const { servers = ["/"], responses, logins = [], ...info } = options;
  const components = new SchemaComponents();
  const schemes = new SecuritySchemes(logins);

  const paths: OpenApiDocument["paths"] = {};
  for (const { form, routesByMethod } of pathItemsOf(table, schemes)) {
    const path = `/${form.map(templateOf).join("/")}`;
    const operations: Record<string, Json> = paths[path] = {};
    for (const [method, routes] of routesByMethod) {
      try {
        operations[method.toLowerCase()] = operationOf(routes, form, { components, responses });
      } catch (cause) {
        const route = `${method} ${routes[0]!.pattern}`;
        throw new TypeError(`Cannot describe ${route}: ${messageOf(cause)}`, { cause });
      }
    }
  }

  return {
    openapi: "3.1.0",
    info,
    servers: servers.map((url) => ({ url })),
    paths,
    components: { schemas: components.schemas, securitySchemes: schemes.schemes },
  };
}
