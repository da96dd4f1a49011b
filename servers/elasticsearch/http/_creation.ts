/** New indexes, and the templates from which they take their definitions. */
import { fitsPattern } from "../_mapping.ts";
import { defined } from "../query_string/leaves.ts";
import { type Context, type Endpoint, Reply } from "./_call.ts";
import type { Catalog } from "./_catalog.ts";
import type { Alias, IndexInfo, TemplateKind } from "./data_folder.ts";
import { Failure, illegal, noSuchIndex } from "./_failure.ts";
import { untypedDefinition } from "./_legacy.ts";
import { readMappings } from "./_mappings.ts";
import { backingIndexes, checkIndexName, indexesOf, streamNames } from "./_names.ts";
import { dictionary, type Json, merged, own, readAll, Reader } from "./_reader.ts";
import { readSettings, type Settings, shownSettings, withSettings } from "./_settings.ts";
import { matchesAny } from "./_source.ts";

interface Definition {
  settings: Settings;
  mappings: Json;
  aliases: Record<string, Alias>;
}

export const ACKNOWLEDGED = { acknowledged: true };

const KEYWORDS = { match_mapping_type: "string", mapping: { type: "keyword", ignore_above: 1024 } };
/** The core of the templates by which Elasticsearch makes data streams of names such as `logs-app-default`. */
const BUILT_IN_TEMPLATES: Record<string, Json> = Object.fromEntries(
  ["logs", "metrics", "synthetics"].map((name) => [name, {
    index_patterns: [`${name}-*-*`],
    priority: 100,
    data_stream: {},
    template: {
      mappings: {
        dynamic_templates: [{ strings_as_keyword: KEYWORDS }],
        date_detection: false,
        properties: { message: { type: "text" } },
      },
    },
  }]),
);

export function readAlias(reader: Reader): Alias {
  const routing = reader.string("routing");
  return defined({
    filter: reader.object("filter"),
    is_write_index: reader.boolean("is_write_index"),
    is_hidden: reader.boolean("is_hidden"),
    index_routing: reader.string("index_routing") ?? routing,
    search_routing: reader.string("search_routing") ?? routing,
  });
}

export function readDefinition(reader: Reader): Definition {
  const aliases = Object.entries(reader.object("aliases") ?? {});
  return {
    settings: withSettings({}, reader.object("settings") ?? {}),
    mappings: reader.object("mappings") ?? {},
    aliases: dictionary(aliases.map(([name, json]) => [name, readAll(name, json, readAlias)])),
  };
}

/** A later definition of a field replaces an earlier one whole, unless both are objects with fields. */
function mergeMappings(first: Json, second: Json): Json {
  const properties = dictionary(Object.entries((first.properties ?? {}) as Record<string, Json>));
  for (const [name, field] of Object.entries((second.properties ?? {}) as Record<string, Json>)) {
    const old = properties[name];
    properties[name] = old?.properties && field?.properties ? mergeMappings(old, field) : field;
  }
  const templates = [second, first].flatMap(({ dynamic_templates: list }) => list ?? []);
  const joined = { properties, ...templates.length > 0 && { dynamic_templates: templates } };
  return { ...merged(first, second), ...joined };
}

function combine(all: Definition[]): Definition {
  return all.reduce((first, second) => ({
    settings: { ...first.settings, ...second.settings },
    mappings: mergeMappings(first.mappings, second.mappings),
    aliases: { ...first.aliases, ...second.aliases },
  }));
}

function readTimestampField(reader: Reader): string {
  reader.choice("hidden", "false");
  reader.ignore("allow_custom_routing");
  return reader.inner("timestamp_field", (field) => field.string("name")) ?? "@timestamp";
}

function readTemplate(kind: TemplateKind, json: Json, { state }: Catalog) {
  return readAll(kind, json, (reader) => {
    reader.ignore("version", "_meta", "deprecated", "allow_auto_create");
    const optional = reader.strings("ignore_missing_component_templates") ?? [];
    const components = kind === "index_template" ? reader.strings("composed_of") ?? [] : [];
    const parts = components.filter((name) =>
      !optional.includes(name) || own(state.templates.component_template, name)
    ).map((name): Definition => {
      const component = own(state.templates.component_template, name);
      const { lifecycle: _, ...template } = (component?.template ?? {}) as Json;
      if (component) return readAll(name, template, readDefinition);
      throw illegal(
        `the template specifies the component template [${name}], which does not exist`,
      );
    });
    const { lifecycle, ...inner } = kind === "template" ? {} : reader.object("template") ?? {};
    const last = kind === "template"
      ? readDefinition(reader)
      : readAll("template", inner, readDefinition);
    return {
      patterns: kind === "component_template"
        ? []
        : reader.strings("index_patterns") ?? reader.missing("index_patterns"),
      rank: reader.integer(kind === "template" ? "order" : "priority", -Infinity) ?? 0,
      definition: combine([...parts, last]),
      timestampField: kind === "index_template"
        ? reader.inner("data_stream", readTimestampField)
        : undefined,
      lifecycle: lifecycle as Json | undefined,
      meta: json._meta,
    };
  }, "x_content_parse_exception");
}

/** Lists the templates of a kind that fit the name of an index, the one of the highest rank last. */
function fitting(kind: TemplateKind, name: string, catalog: Catalog) {
  const hasBuiltIn = kind === "index_template" &&
    catalog.dialect.isAtLeast({ elasticsearch: "7.9" });
  return Object.entries({ ...hasBuiltIn && BUILT_IN_TEMPLATES, ...catalog.state.templates[kind] })
    .filter(([, json]) => matchesAny(new Reader(kind, json).strings("index_patterns")!, name))
    .map(([name, json]) => ({ name, ...readTemplate(kind, json, catalog) }))
    .sort((one, other) => one.rank - other.rank);
}

/** The index template of the highest priority applies, or else all legacy templates by their order. */
function templatesFor(name: string, catalog: Catalog): Definition[] {
  const best = fitting("index_template", name, catalog).slice(-1);
  return (best.length > 0 ? best : fitting("template", name, catalog)).map(({ definition }) =>
    definition
  );
}

/** Returns the template for a name, if that makes it a data stream. */
export function streamTemplateFor(
  name: string,
  catalog: Catalog,
): ReturnType<typeof fitting>[0] | undefined {
  const best = fitting("index_template", name, catalog).at(-1);
  return best?.timestampField === undefined ? undefined : best;
}

/** Tells whether some name fits two patterns. */
function canOverlap(one: string, other: string): boolean {
  const [first, second] = [one.split("*"), other.split("*")];
  if (first.length === 1 || second.length === 1) {
    return fitsPattern(one, other) || fitsPattern(other, one);
  }
  // What lies between the first and the last star of one pattern fits into a star of the other.
  const [start, otherStart] = [first[0]!, second[0]!];
  const [end, otherEnd] = [first.at(-1)!, second.at(-1)!];
  return (start.startsWith(otherStart) || otherStart.startsWith(start)) &&
    (end.endsWith(otherEnd) || otherEnd.endsWith(end));
}

/** Lists the other templates that fit some of the names that a template does. */
function overlapping(kind: TemplateKind, own: string, patterns: string[], catalog: Catalog) {
  return Object.entries(catalog.state.templates[kind])
    .map(([name, json]) => ({ name, ...readTemplate(kind, json, catalog) }))
    .filter(({ name, patterns: others }) =>
      name !== own && others.some((other) => patterns.some((one) => canOverlap(one, other)))
    );
}

export function checkAliasName(alias: string, catalog: Catalog): void {
  checkIndexName(alias, "alias");
  if (!catalog.has(alias) && backingIndexes(catalog, alias).length === 0) return;
  const reason = `Invalid alias name [${alias}]: an index exists with the same name as the alias`;
  throw new Failure(400, "invalid_alias_name_exception", reason);
}

/** Reads the data stream to which a new index is to belong, as a copy of that index names it. */
function readStream(reader: Reader, index: string): IndexInfo["stream"] {
  const name = reader.string("name") ?? reader.missing("name");
  checkIndexName(name);
  if (!index.startsWith(`.ds-${name}-`) || !/-\d{6,}$/.test(index)) {
    throw illegal(`[${index}] is not the name of an index of the data stream [${name}]`);
  }
  return { name, timestampField: readTimestampField(reader) };
}

function streamDefinition({ timestampField }: NonNullable<IndexInfo["stream"]>): Definition {
  const properties = { [timestampField]: { type: "date" } };
  const mappings = { _data_stream_timestamp: { enabled: true }, properties };
  return { settings: { hidden: true }, mappings, aliases: {} };
}

function checkNotStream(name: string, catalog: Catalog): void {
  const template = catalog.has(name) ? undefined : streamTemplateFor(name, catalog);
  if (template === undefined && backingIndexes(catalog, name).length === 0) return;
  throw illegal(
    `cannot create index with name [${name}], because it matches with template [${template?.name}] ` +
      "that creates data streams only; create it with PUT /_data_stream/NAME",
  );
}

export async function create(name: string, body: Json, mayExist: boolean, context: Context) {
  const { catalog, cluster, clock } = context;
  const { given, stream } = readAll("create index", body, (reader) => ({
    given: readDefinition(reader),
    stream: reader.inner("data_stream", (options) => readStream(options, name)),
  }), "parse_exception");
  if (stream === undefined) {
    checkIndexName(name);
    checkNotStream(name, catalog);
  } else if (catalog.has(stream.name) || indexesOf(catalog, stream.name).length > 0) {
    throw illegal(`data stream [${stream.name}] conflicts with an index or an alias`);
  }
  catalog.dialect.requireDefinition(given.settings, given.mappings);

  const { settings, mappings, aliases } = combine([
    ...stream ? [streamDefinition(stream)] : [],
    ...templatesFor(stream?.name ?? name, catalog),
    given,
  ]);
  if (indexesOf(catalog, name).length > 0 || Object.hasOwn(aliases, name)) {
    const reason = `Invalid index name [${name}], already exists as alias`;
    throw new Failure(400, "invalid_index_name_exception", reason, { index: name });
  }
  for (const alias of Object.keys(aliases)) checkAliasName(alias, catalog);
  const info = {
    uuid: crypto.randomUUID(),
    createdAtMs: clock.now(),
    settings,
    root: {},
    aliases,
    ...stream && { stream },
  };
  await cluster.change({ type: "create", name, info, mappings, mayExist }, {
    type: "publish",
    name,
  });
}

/** Returns the name of a data stream's index, which has the day of its creation since Elasticsearch 7.11. */
export function backingName(
  stream: string,
  generation: number,
  { catalog, clock }: Context,
): string {
  const { dialect } = catalog;
  const hasDay = dialect.version === undefined || dialect.isAtLeast({ elasticsearch: "7.11" });
  const day = new Date(clock.now()).toISOString().slice(0, 10).replaceAll("-", ".");
  return `.ds-${stream}-${hasDay ? `${day}-` : ""}${`${generation}`.padStart(6, "0")}`;
}

export async function createBackingIndex(
  stream: string,
  generation: number,
  context: Context,
): Promise<string> {
  const { catalog } = context;
  const index = backingName(stream, generation, context);
  const [first] = backingIndexes(catalog, stream);
  const name = first === undefined
    ? streamTemplateFor(stream, catalog)!.timestampField
    : catalog.info(first).stream!.timestampField;
  await create(index, { data_stream: { name: stream, timestamp_field: { name } } }, true, context);
  return index;
}

/** Creates the index or the data stream that a write names, if `action.auto_create_index` allows it. */
export async function autoCreate(
  name: string,
  isWanted: boolean,
  context: Context,
): Promise<string> {
  if (!isWanted) throw noSuchIndex(name);
  if (streamTemplateFor(name, context.catalog)) return await createBackingIndex(name, 1, context);
  const { transient, state } = context.catalog;
  const rule = `${{ ...state.settings, ...transient }["action.auto_create_index"] ?? true}`;
  const deciding = rule.split(",").map((item) => item.trim())
    .find((item) => item === "true" || fitsPattern(item.replace(/^[+-]/, ""), name));
  if (deciding === undefined || deciding[0] === "-") {
    throw noSuchIndex(name, ` and [action.auto_create_index] is [${rule}]`);
  }
  await create(name, {}, true, context);
  return name;
}

export const createIndex: Endpoint = async (call, context) => {
  const index = call.path.index!;
  await create(index, untypedDefinition(await call.json(), call), false, context);
  return { ...ACKNOWLEDGED, shards_acknowledged: true, index };
};

function shownDefinition({ settings, mappings, aliases }: Definition): Json {
  return { settings: shownSettings(settings, "index.", false), mappings, aliases };
}

/** Shows a template as Elasticsearch does, whatever the form in which it was sent. */
function shownTemplate(kind: TemplateKind, json: Json, isFlat = false): Json {
  const withShown = (body: Json) =>
    body.settings
      ? {
        ...body,
        settings: shownSettings(withSettings({}, body.settings as Json), "index.", isFlat),
      }
      : body;
  if (kind === "template") {
    return { order: 0, settings: {}, mappings: {}, aliases: {}, ...withShown(json) };
  }
  const template = json.template && withShown(json.template as Json);
  return { ...kind === "index_template" && { composed_of: [] }, ...json, template };
}

/** Shows the definition that a template gives, or with `isIndex` the one that an index of some name would get. */
export function simulateTemplate(isIndex: boolean): Endpoint {
  return async (call, { catalog }) => {
    const { name = "" } = call.path;
    const body = await call.json();
    const json = Object.keys(body).length > 0
      ? body
      : isIndex
      ? undefined
      : catalog.stored("index_template", name);
    if (!json && !isIndex) {
      throw illegal(`unable to simulate template [${name}] that does not exist`);
    }
    const given = json && readTemplate("index_template", json, catalog);
    const fits = given && (!isIndex || matchesAny(given.patterns, name));
    const definitions = fits ? [given.definition] : templatesFor(name, catalog);
    if (definitions.length === 0) return {};

    const chosen = fits ? { name, ...given } : fitting("index_template", name, catalog).at(-1);
    const others = (["template", "index_template"] as const)
      .flatMap((kind) => chosen ? overlapping(kind, chosen.name, chosen.patterns, catalog) : [])
      .map(({ name, patterns }) => ({ name, index_patterns: patterns }));
    return { template: shownDefinition(combine(definitions)), overlapping: others };
  };
}

export function templateEndpoints(kind: TemplateKind): Record<"get" | "put" | "delete", Endpoint> {
  const missing = (name: string) =>
    new Failure(404, "resource_not_found_exception", `${kind} matching [${name}] not found`);
  return {
    get({ path: { name = "*" }, parameters }, { catalog }) {
      const found = Object.entries(catalog.state.templates[kind])
        .filter(([one]) => matchesAny(name.split(","), one))
        .map((
          [one, json],
        ): [string, Json] => [one, shownTemplate(kind, json, parameters.boolean("flat_settings"))]);
      const isMissing = found.length === 0 && name !== "*";
      if (kind === "template") return Reply.of(dictionary(found), isMissing ? 404 : 200);
      if (isMissing) throw missing(name);
      return { [`${kind}s`]: found.map(([name, body]) => ({ name, [kind]: body })) };
    },
    async put(call, { catalog, cluster }) {
      const name = call.path.name!;
      const json = {
        ...defined<Json>({ order: call.parameters.integer("order", -Infinity) }),
        ...untypedDefinition(await call.json(), call),
      };
      const { patterns, rank, definition: { settings, mappings } } = readTemplate(
        kind,
        json,
        catalog,
      );
      readSettings(settings);
      readMappings(mappings, settings);
      catalog.dialect.requireDefinition(settings, mappings);
      const rival = kind === "index_template" && catalog.dialect.version !== undefined &&
        overlapping(kind, name, patterns, catalog).find((other) => other.rank === rank);
      if (rival) {
        throw illegal(
          `index template [${name}] has index patterns [${patterns}] matching patterns from existing ` +
            `templates [${rival.name}] that have the same priority [${rank}]: use a different priority`,
        );
      }
      if (call.parameters.boolean("create") && own(catalog.state.templates[kind], name)) {
        throw illegal(`${kind} [${name}] already exists`);
      }
      const body = kind === "component_template" ? json : { ...json, index_patterns: patterns };
      await cluster.change({ type: "template", kind, name, body });
      return ACKNOWLEDGED;
    },
    async delete({ path }, { catalog, cluster }) {
      const { templates } = catalog.state;
      const names = Object.keys(templates[kind]).filter((one) => fitsPattern(path.name!, one));
      if (names.length === 0 && !path.name!.includes("*")) {
        if (kind === "component_template") throw missing(path.name!);
        const reason = `index_template [${path.name}] missing`;
        throw new Failure(404, "index_template_missing_exception", reason);
      }
      const used = Object.values(templates.index_template).flatMap((one) => one.composed_of ?? []);
      const inUse = kind === "component_template" && names.find((name) => used.includes(name));
      if (inUse) {
        throw illegal(`component template [${inUse}] is still in use by an index template`);
      }
      const stream = kind === "index_template" &&
        streamNames(catalog).find((name) =>
          names.includes(`${streamTemplateFor(name, catalog)?.name}`)
        );
      if (stream) {
        throw illegal(
          `unable to remove composable templates [${names}] as they are in use by a data streams [${stream}]`,
        );
      }
      await cluster.change(
        ...names.map((name) => ({ type: "template", kind, name, body: null } as const)),
      );
      return ACKNOWLEDGED;
    },
  };
}
