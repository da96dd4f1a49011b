/**
 * An OpenAPI 3.1 document made of an application's routes and validators, and a page that shows it.
 *
 * @example
 * ```ts
 * import { App } from "@groundwork/std/web";
 * import { openApi, openApiPage } from "@groundwork/std/web/openapi";
 * import { assertEquals } from "@std/assert";
 *
 * const app = new App().get("/users/:id", (c) => c.json({ id: c.param("id") }));
 * const document = openApi(app, { title: "Users", version: "1.0.0" });
 * app.get("/openapi.json", (c) => c.json(document));
 * app.get("/docs", (c) => c.html(openApiPage(document)));
 * assertEquals(Object.keys(document.paths), ["/users/{id}"]);
 * ```
 *
 * @module
 */
import { escape } from "@std/html";
import { messageOf } from "../_internal/message_of.ts";
import { checkOptions } from "../_internal/options.ts";
import { jsonSchemaOf } from "./_json_schema_of.ts";
import { parsePattern, type PatternSegment } from "./_pattern.ts";
import { type Endpoint, includesMethod, pathMatcher, scopes, tables } from "./_route_table.ts";
import type { Middleware } from "./context.ts";
import { statusText } from "./status_text.ts";
import type { RouteDescription, Validator } from "./middleware/mod.ts";

/** @internal */
// deno-lint-ignore no-explicit-any -- the specification defines the members
type Json = Record<string, any>;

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
  /** The responses that every route may give, such as those of `onError`. @default {the 400 of `validate()`} */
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
const COMPONENTS = "#/components/schemas/";
const FORMS = ["multipart/form-data", "application/x-www-form-urlencoded"];
const STRING = { type: "string" };

function objectOf(properties: Json): Json {
  return { type: "object", properties, required: Object.keys(properties) };
}

const ISSUES = { type: "array", items: objectOf({ in: STRING, path: STRING, message: STRING }) };
const PROBLEM = objectOf({ title: STRING, status: { type: "integer" }, errors: ISSUES });
const INVALID = {
  description: "Invalid request",
  content: { "application/problem+json": { schema: PROBLEM } },
};

/** Moves a schema's definitions to the components, under names that no other schema has there. */
function hoist({ $schema: _, $defs = {}, ...root }: Json, components: Json): Json {
  // A schema with an identifier resolves its references by itself.
  if (root.$id !== undefined) return { ...root, $defs };
  const isNamed = /^[\w.-]+$/.test(root.title ?? "");
  const rootName = isNamed ? root.title : "Schema";
  const isShared = isNamed || /"\$ref":"#(?!\/\$defs\/)/.test(JSON.stringify([root, $defs]));
  const definitions = Object.entries(isShared ? { [rootName]: root, ...$defs } : $defs);
  for (let attempt = 1;; attempt++) {
    const nameOf = (name: string) => name.replace(/[^\w.-]/g, "_") + (attempt > 1 ? attempt : "");
    const redirect = (key: string, value: unknown) =>
      key === "$ref" && typeof value === "string"
        ? value.replace(/^#(?:\/\$defs\/([^/]+))?/, (_, to) => COMPONENTS + nameOf(to ?? rootName))
        : value;
    const texts = definitions.map(([name, one]) => [nameOf(name), JSON.stringify(one, redirect)]);
    const isTaken = ([name, text]: string[]) =>
      name! in components && JSON.stringify(components[name!]) !== text;
    if (texts.some(isTaken)) continue;
    for (const [name, text] of texts) components[name!] = JSON.parse(text!);
    return JSON.parse(JSON.stringify(isShared ? { $ref: "#" } : root, redirect));
  }
}

function resolve(schema: Json, components: Json): Json {
  return components[schema.$ref?.slice(COMPONENTS.length)] ?? schema;
}

/** The logins that a route is behind, as OpenAPI's alternatives. */
function securityOf(
  { middleware }: Endpoint,
  method: string,
  path: string,
  { logins = [] }: OpenApiOptions,
  schemes: Json,
): Json[] {
  const all: Json = {};
  const required: Json = {};
  for (const entry of middleware) {
    const scope = scopes.get(entry);
    if (scope !== undefined && !includesMethod(scope, method)) continue;
    if (scope !== undefined && pathMatcher(scope.pattern)(path) === undefined) continue;
    const guard: Middleware & { "~scheme"?: string } = scope?.inner ?? entry;
    const login = logins.find((one) => one.middleware === guard);
    if (login === undefined && guard["~scheme"] === undefined) continue;
    const scheme = login?.scheme ?? { type: "http", scheme: guard["~scheme"] };
    const name = scheme.scheme ?? scheme.name ?? scheme.type;
    schemes[name] = scheme;
    all[name] = [];
    if (!login?.optional) required[name] = [];
  }
  return Object.keys(all).length === Object.keys(required).length ? [all] : [required, all];
}

function operationOf(
  route: RouteDescription,
  form: readonly PatternSegment[],
  options: OpenApiOptions,
  components: Json,
): Json {
  const { json, form: fields, query, params, headers, responses, strict: _, ...operation } = route;
  const convert = (validator: Validator | undefined, side: "input" | "output" = "input") => {
    if (validator === undefined || !("~standard" in validator)) return {};
    return hoist(jsonSchemaOf(validator, side) ?? {}, components);
  };
  const parameters: Json[] = [];
  for (const segment of form) {
    if (segment.kind === "static") continue;
    const constraint = segment.kind === "param" ? segment.constraint : undefined;
    const schema = resolve(convert(params), components).properties?.[segment.name] ??
      (constraint === undefined ? STRING : { ...STRING, pattern: `^(?:${constraint})$` });
    parameters.push({ name: segment.name, in: "path", required: true, schema });
  }
  for (const [place, validator] of Object.entries({ query, header: headers })) {
    const { properties = {}, required = [] } = resolve(convert(validator), components);
    for (const [name, schema] of Object.entries(properties)) {
      parameters.push({ name, in: place, required: required.includes(name), schema });
    }
  }
  const types = json ? ["application/json"] : FORMS;
  const content = types.map((type) => [type, { schema: convert(json ?? fields) }]);
  const requestBody = { required: true, content: Object.fromEntries(content) };
  const answers: Json = responses ? {} : { "2XX": { description: "Success" } };
  if (!options.responses && (json ?? fields ?? query ?? params ?? headers)) answers[400] = INVALID;
  for (const [status, validator] of Object.entries({ ...options.responses, ...responses })) {
    answers[status] = {
      description: status === "default" ? "Any other status" : statusText(Number(status)),
      ...validator && { content: { "application/json": { schema: convert(validator, "output") } } },
    };
  }
  return { ...operation, parameters, ...(json ?? fields) && { requestBody }, responses: answers };
}

function templateOf(segment: PatternSegment): string {
  if (segment.kind === "static") return encodeURI(segment.text);
  return `${segment.kind === "param" ? encodeURI(segment.prefix) : ""}{${segment.name}}`;
}

/**
 * Describes the routes that an application has by now, except those of `all()`, `mount()` and a
 * wildcard without a name. The schemas are those given to `validate()`, if they implement Standard
 * JSON Schema; any other validator is described as taking any value.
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
  const { servers = ["/"], responses: _, logins: __, ...info } = options;
  const paths: OpenApiDocument["paths"] = {};
  const components = { schemas: {}, securitySchemes: {} };
  for (const { method, pattern, value } of table.router.routes) {
    if (!METHODS.test(method) || /\*$|\/\*\//.test(pattern)) continue;
    const route: RouteDescription = Reflect.get(value.handler, "~description") ?? {};
    for (const [index, form] of parsePattern(pattern).forms.entries()) {
      const path = `/${form.map(templateOf).join("/")}`;
      try {
        const operation = operationOf(route, form, options, components.schemas);
        // Each form of a pattern with optional parameters is an operation, and names are unique.
        if (index > 0) delete operation.operationId;
        const security = securityOf(value, method, path, options, components.securitySchemes);
        if (Object.keys(security.at(-1)!).length > 0) operation.security = security;
        (paths[path] ??= {})[method.toLowerCase()] ??= operation;
      } catch (cause) {
        throw new TypeError(`Cannot describe ${method} ${pattern}: ${messageOf(cause)}`, { cause });
      }
    }
  }
  return { openapi: "3.1.0", info, servers: servers.map((url) => ({ url })), paths, components };
}

const STYLE = `:root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif }
body { max-width: 56rem; margin: 2rem auto; padding: 0 1rem; overflow-wrap: anywhere }
details { border: 1px solid #8886; border-radius: 6px; margin: .5rem 0; padding: .5rem 1rem }
summary { cursor: pointer } summary b { display: inline-block; width: 4.5rem }
summary code { font-size: 1rem; margin-right: 1rem } h3 { font-size: 1rem; margin: 1rem 0 .25rem }
pre { background: #8882; margin: 0; padding: .5rem; overflow-x: auto } i { opacity: .75 }`;
/** The keywords that the page does not repeat as a remark. */
const SHOWN = /^(?:type|properties|required|items|enum|const|(?:any|one|all)Of|title|\$.*)$/;

/** Writes a schema as a TypeScript type in HTML. */
function shapeOf(schema: Json = {}, indent = ""): string {
  const name = schema.$ref && escape(schema.$ref.split("/").at(-1));
  if (name) return `<a href="#${name}">${name}</a>`;
  const values: unknown[] | undefined = "const" in schema ? [schema.const] : schema.enum;
  if (values) return escape(values.map((value) => JSON.stringify(value)).join(" | "));
  const parts: Json[] | undefined = schema.anyOf ?? schema.oneOf ?? schema.allOf;
  if (parts) return parts.map((one) => shapeOf(one, indent)).join(schema.allOf ? " &amp; " : " | ");
  if (schema.items) return `Array&lt;${shapeOf(schema.items, indent)}&gt;`;
  if (!schema.properties) return escape([schema.type ?? "unknown"].flat().join(" | "));
  const lines = Object.entries<Json>(schema.properties).map(([key, member]) => {
    const label = escape(schema.required?.includes(key) ? key : `${key}?`);
    const remark = Object.entries(member)
      .filter(([keyword]) => !SHOWN.test(keyword) && !(keyword === "pattern" && member.format))
      .map(([keyword, value]) => `${keyword}: ${JSON.stringify(value)}`).join(", ");
    return `${indent}  ${label}: ${shapeOf(member, `${indent}  `)}  <i>${escape(remark)}</i>\n`;
  });
  return `{\n${lines.join("")}${indent}}${[schema.type].flat().includes("null") ? " | null" : ""}`;
}

function section(heading: string, schema: Json | undefined): string {
  return `<h3>${escape(heading)}</h3>${schema ? `<pre>${shapeOf(schema)}</pre>` : ""}`;
}

function operationHtml(method: string, path: string, operation: Json): string {
  const { summary = "", description = "", parameters = [], security, requestBody } = operation;
  const parts = [`<p>${escape(description)}</p>`];
  const logins = security?.map((one: Json) => Object.keys(one).join(" and ") || "none");
  if (logins) parts.push(section(`Login: ${logins.join(" or ")}`, undefined));
  for (const [place, list] of Map.groupBy<string, Json>(parameters, (one) => one.in)) {
    const properties = Object.fromEntries(list.map(({ name, schema }) => [name, schema]));
    const required = list.filter((one) => one.required).map(({ name }) => name);
    parts.push(section(`Parameters in the ${place}`, { properties, required }));
  }
  const schemaOf = ({ content = {} }: Json) => Object.values<Json>(content)[0]?.schema;
  if (requestBody) parts.push(section("Request body", schemaOf(requestBody)));
  for (const [status, response] of Object.entries<Json>(operation.responses ?? {})) {
    parts.push(section(`${status}: ${response.description}`, schemaOf(response)));
  }
  const title = `<b>${escape(method.toUpperCase())}</b><code>${escape(path)}</code>` +
    `${escape(summary)}${operation.deprecated ? " <i>deprecated</i>" : ""}`;
  return `<details><summary>${title}</summary>${parts.join("")}</details>`;
}

/** Renders a document as one HTML page, which has no scripts and loads nothing. */
export function openApiPage({ info, paths, components }: OpenApiDocument): string {
  const operations = Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ method, path, operation }))
  );
  const parts = [`<h1>${escape(info.title)} <i>${escape(info.version)}</i></h1>`];
  parts.push(`<p>${escape(info.description ?? "")}</p>`);
  for (const [tag, list] of Map.groupBy(operations, (one) => one.operation.tags?.[0] ?? "Routes")) {
    parts.push(`<h2>${escape(tag)}</h2>`);
    parts.push(...list.map((one) => operationHtml(one.method, one.path, one.operation)));
  }
  for (const [name, schema] of Object.entries(components.schemas)) {
    parts.push(`<h2 id="${escape(name)}">${escape(name)}</h2><pre>${shapeOf(schema)}</pre>`);
  }
  return `<!doctype html><html lang="en"><meta charset="utf-8"><title>${escape(info.title)}</title>
<meta name="viewport" content="width=device-width, initial-scale=1"><link rel="icon" href="data:,">
<style>${STYLE}</style><main>${parts.join("\n")}</main></html>`;
}
