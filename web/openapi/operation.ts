/** The Operation Object for the routes of one method and path. */
import { listNames, type PatternSegment } from "../routing/pattern.ts";
import type { RouteDescription, Validator } from "../validation/types.ts";
import { mayBeOptional } from "../validation/optional_body.ts";
import { statusText } from "../response/status_text.ts";
import { either, type Guards, hasLogin } from "./guards.ts";
import { anyOf, type Json } from "./json.ts";
import type { SchemaComponents } from "./schema_components.ts";

/** One form of a route. */
export interface Route {
  readonly pattern: string;
  readonly form: readonly PatternSegment[];
  readonly description: RouteDescription;
  readonly guards: Guards;
}

/** The parts that all operations of a document share. */
export interface Surroundings {
  readonly components: SchemaComponents;
  /** The responses that every route may give. */
  readonly responses: RouteDescription["responses"];
}

type Body = readonly [mediaType: string, schema: Json];

const MULTIPART = "multipart/form-data";
const FORMS = [MULTIPART, "application/x-www-form-urlencoded"];
const STRING = { type: "string" };
const NOT_MODIFIED = 304;
const WITHOUT_BODY = ["204", "205", "304"];

function objectOf(properties: Json): Json {
  return { type: "object", properties, required: Object.keys(properties) };
}

const ISSUES = { type: "array", items: objectOf({ in: STRING, path: STRING, message: STRING }) };
const PROBLEM = objectOf({ title: STRING, status: { type: "integer" }, errors: ISSUES });

function contentOf(bodies: readonly Body[]): Json {
  const byType = Map.groupBy(bodies, ([mediaType]) => mediaType);
  return Object.fromEntries(Array.from(byType, ([mediaType, found]) => {
    return [mediaType, { schema: structuredClone(anyOf(found.map(([, schema]) => schema))) }];
  }));
}

/** `names` is the form whose names the path has. */
function parametersOf(
  { form, description: { params, query, headers } }: Route,
  names: readonly PatternSegment[],
  components: SchemaComponents,
): Json[] {
  const propertiesOf = (validator: Validator | undefined) =>
    components.propertiesOf(components.describe(validator, "input"));

  const parameters: Json[] = [];
  const declared = propertiesOf(params).properties;
  for (const [index, segment] of form.entries()) {
    const shown = listNames(names[index]!);
    const constraint = segment.kind === "param" ? segment.constraint : undefined;
    const plain = { ...STRING, ...constraint !== undefined && { pattern: `^(?:${constraint})$` } };
    for (const [position, name] of listNames(segment).entries()) {
      const schema = Object.hasOwn(declared, name) ? declared[name] : plain;
      parameters.push({ name: shown[position], in: "path", required: true, schema });
    }
  }

  for (const [place, validator] of Object.entries({ query, header: headers })) {
    const { properties, required } = propertiesOf(validator);
    for (const [name, schema] of Object.entries(properties)) {
      const isNested = place === "query" && components.hasMembers(schema as Json);
      const style = isNested && { style: "deepObject", explode: true };
      parameters.push({ name, in: place, required: required.includes(name), schema, ...style });
    }
  }
  return parameters;
}

function mergedParameters(
  routes: readonly Route[],
  names: readonly PatternSegment[],
  components: SchemaComponents,
): Json[] {
  const all = routes.flatMap((route) => parametersOf(route, names, components));
  return Array.from(Map.groupBy(all, (given) => `${given.in} ${given.name}`).values(), (found) => ({
    ...found[0],
    required: found.length === routes.length && found.every(({ required }) => required),
    schema: anyOf(found.map(({ schema }) => schema)),
  }));
}

/** A schema that decides later, or throws, is taken to need a body. */
function needsBody({ json, form }: RouteDescription): boolean {
  if (json === undefined) return form !== undefined;
  if (!mayBeOptional(json)) return true;
  try {
    const result = json["~standard"].validate(undefined);
    if (!(result instanceof Promise)) return result.issues !== undefined;
    result.catch(() => {});
    return true;
  } catch {
    return true;
  }
}

/** Whether a field holds one upload or several, which a URL-encoded form cannot carry. */
function isFile(schema: Json | undefined): boolean {
  return (schema?.items ?? schema)?.format === "binary";
}

function requestBodyOf(routes: readonly Route[], components: SchemaComponents): Json | undefined {
  const bodies = routes.flatMap(({ description: { json, form } }): Body[] => {
    if (json) return [["application/json", components.describe(json, "input")]];
    if (!form) return [];

    const schema = components.describe(form, "input");
    const { properties, required } = components.propertiesOf(schema);
    const needsFile = required.some((name) => isFile(properties[name]));
    return (needsFile ? [MULTIPART] : FORMS).map((mediaType) => [mediaType, schema]);
  });
  if (bodies.length === 0) return undefined;

  const required = routes.every(({ description }) => needsBody(description));
  return { required, content: contentOf(bodies) };
}

/** The responses that the package itself gives for a route, by status. */
function builtInResponses({ description, guards }: Route): Map<string, Body[]> {
  const { json, form, query, params, headers } = description;
  const statuses = new Set(guards.statuses);
  // A body may be too large. A form may also have another type, or a part with too large a head.
  for (const status of form ? [413, 415, 431] : json ? [413] : []) statuses.add(status);

  const responses = new Map<string, Body[]>();
  for (const status of statuses) {
    responses.set(String(status), status === NOT_MODIFIED ? [] : [["text/plain", STRING]]);
  }
  if (json ?? form ?? query ?? params ?? headers) {
    responses.set("400", [["application/problem+json", PROBLEM], ...responses.get("400") ?? []]);
  }
  return responses;
}

/** Describes the body that a schema or a media type declares. */
function describeBody(declared: Validator | string, components: SchemaComponents): Body {
  if (typeof declared !== "string") {
    return ["application/json", components.describe(declared, "output")];
  }
  return [declared, declared.startsWith("text/") ? STRING : { ...STRING, format: "binary" }];
}

/** All bodies that a route can send, by status. An error handler may or may not replace ours. */
function bodiesOf(route: Route, surroundings: Surroundings): Map<string, Body[]> {
  const declared: Record<string, Validator | string | null | undefined> =
    route.description.responses ?? {};
  const shared: typeof declared = surroundings.responses ?? {};
  const bodies = builtInResponses(route);

  const all = [...Object.keys(declared), ...Object.keys(shared), ...bodies.keys()];
  for (const status of new Set(all)) {
    // A status that is listed hides `default` from a client, so it takes over what `default` covered.
    const isSharedError = bodies.has(status) || !(status in declared);
    const validators = WITHOUT_BODY.includes(status) ? [] : [
      status in declared ? declared[status] : declared.default,
      status in shared || !isSharedError ? shared[status] : shared.default,
    ];
    const given = validators.filter((validator) => validator).map((validator) =>
      describeBody(validator!, surroundings.components)
    );
    bodies.set(status, [...given, ...bodies.get(status) ?? []]);
  }

  if (route.description.responses === undefined) bodies.set("2XX", []);
  return bodies;
}

function titleOf(status: string, bodies: readonly Body[]): string {
  if (status === "2XX") return "Success";
  if (status === "default") return "Any other status";
  return bodies[0]?.[1] === PROBLEM ? "Invalid request" : statusText(Number(status));
}

function responsesOf(routes: readonly Route[], surroundings: Surroundings): Json {
  const byRoute = routes.map((route) => bodiesOf(route, surroundings));
  const responses: Json = {};
  for (const status of new Set(byRoute.flatMap((bodies) => [...bodies.keys()]))) {
    const bodies = byRoute.flatMap((found) => found.get(status) ?? found.get("default") ?? []);
    const hasContent = bodies.length > 0 && status !== "2XX" && Number(status) !== NOT_MODIFIED;
    responses[status] = {
      description: titleOf(status, bodies),
      ...hasContent && { content: contentOf(bodies) },
    };
  }
  return responses;
}

/**
 * Describes routes that OpenAPI cannot tell apart, since only their parameters' constraints differ.
 * The texts are those of the first, and the path has the names of `names`.
 */
export function operationOf(
  routes: readonly Route[],
  names: readonly PatternSegment[],
  surroundings: Surroundings,
): Json {
  const { summary, description, operationId, tags, deprecated } = routes[0]!.description;
  const ways = either(...routes.map(({ guards }) => guards.ways));
  const security = ways.map((way) => Object.fromEntries(way.map((name) => [name, []])));

  const members = Object.entries({
    summary,
    description,
    operationId,
    tags,
    deprecated,
    parameters: mergedParameters(routes, names, surroundings.components),
    requestBody: requestBodyOf(routes, surroundings.components),
    responses: responsesOf(routes, surroundings),
    security: hasLogin(ways) ? security : undefined,
  });
  return Object.fromEntries(members.filter(([, value]) => value !== undefined));
}
