/** New indexes, and the templates from which they take their definitions. */
import { fitsPattern } from "../_mapping.ts";
import { defined } from "../query_string/_leaves.ts";
import { type Context, type Endpoint, Reply } from "./_call.ts";
import type { Catalog } from "./_catalog.ts";
import type { Alias, TemplateKind } from "./_data_folder.ts";
import { Failure, illegal, noSuchIndex } from "./_failure.ts";
import { readMappings } from "./_mappings.ts";
import { checkIndexName, indexesOf } from "./_names.ts";
import { dictionary, type Json, merged, own, readAll, Reader } from "./_reader.ts";
import { readSettings, type Settings, shownSettings, withSettings } from "./_settings.ts";
import { matchesAny } from "./_source.ts";

interface Definition {
  settings: Settings;
  mappings: Json;
  aliases: Record<string, Alias>;
}

export const ACKNOWLEDGED = { acknowledged: true };

export function readAlias(reader: Reader): Alias {
  // Routing is only stored: the id alone decides where a document goes.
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

function readTemplate(kind: TemplateKind, json: Json, { state }: Catalog) {
  return readAll(kind, json, (reader) => {
    reader.ignore("version", "_meta", "deprecated", "allow_auto_create");
    const optional = reader.strings("ignore_missing_component_templates") ?? [];
    const components = kind === "index_template" ? reader.strings("composed_of") ?? [] : [];
    const parts = components.filter((name) =>
      !optional.includes(name) || own(state.templates.component_template, name)
    ).map((name): Definition => {
      const component = own(state.templates.component_template, name);
      if (component) return readAll(name, component.template ?? {}, readDefinition);
      throw illegal(
        `the template specifies the component template [${name}], which does not exist`,
      );
    });
    const last = kind === "template"
      ? readDefinition(reader)
      : readAll("template", reader.object("template") ?? {}, readDefinition);
    return {
      patterns: kind === "component_template"
        ? []
        : reader.strings("index_patterns") ?? reader.missing("index_patterns"),
      rank: reader.integer(kind === "template" ? "order" : "priority", -Infinity) ?? 0,
      definition: combine([...parts, last]),
    };
  }, "x_content_parse_exception");
}

/** The index template of the highest priority applies, or else all legacy templates by their order. */
function templatesFor(name: string, catalog: Catalog): Definition[] {
  const fitting = (kind: TemplateKind) =>
    Object.values(catalog.state.templates[kind])
      .filter((json) => matchesAny(new Reader(kind, json).strings("index_patterns")!, name))
      .map((json) => readTemplate(kind, json, catalog))
      .sort((one, other) => one.rank - other.rank).map(({ definition }) => definition);
  const best = fitting("index_template").slice(-1);
  return best.length > 0 ? best : fitting("template");
}

export function checkAliasName(alias: string, catalog: Catalog): void {
  checkIndexName(alias, "alias");
  if (!catalog.has(alias)) return;
  const reason = `Invalid alias name [${alias}]: an index exists with the same name as the alias`;
  throw new Failure(400, "invalid_alias_name_exception", reason);
}

export async function create(name: string, body: Json, mayExist: boolean, context: Context) {
  const { catalog, cluster, clock } = context;
  checkIndexName(name);
  const given = readAll("create index", body, readDefinition, "parse_exception");
  const { settings, mappings, aliases } = combine([...templatesFor(name, catalog), given]);
  if (indexesOf(catalog, name).length > 0 || Object.hasOwn(aliases, name)) {
    const reason = `Invalid index name [${name}], already exists as alias`;
    throw new Failure(400, "invalid_index_name_exception", reason, { index: name });
  }
  for (const alias of Object.keys(aliases)) checkAliasName(alias, catalog);
  const info = { uuid: crypto.randomUUID(), createdAtMs: clock.now(), settings, root: {}, aliases };
  await cluster.change({ type: "create", name, info, mappings, mayExist }, {
    type: "publish",
    name,
  });
}

/** Creates the index that a write names, if `action.auto_create_index` allows it. */
export async function autoCreate(
  name: string,
  isWanted: boolean,
  context: Context,
): Promise<string> {
  if (!isWanted) throw noSuchIndex(name);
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
  await create(index, await call.json(), false, context);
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
    return { template: shownDefinition(combine(definitions)), overlapping: [] };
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
        ...await call.json(),
      };
      const { patterns, definition: { settings, mappings } } = readTemplate(kind, json, catalog);
      readSettings(settings);
      readMappings(mappings, settings);
      if (call.parameters.boolean("create") && own(catalog.state.templates[kind], name)) {
        throw illegal(`${kind} [${name}] already exists`);
      }
      const body = kind === "component_template" ? json : { ...json, index_patterns: patterns };
      await cluster.change({ type: "template", kind, name, body });
      return ACKNOWLEDGED;
    },
    async delete({ path }, { catalog: { state: { templates } }, cluster }) {
      const names = Object.keys(templates[kind]).filter((one) => fitsPattern(path.name!, one));
      if (names.length === 0 && !path.name!.includes("*")) throw missing(path.name!);
      const used = Object.values(templates.index_template).flatMap((one) => one.composed_of ?? []);
      const inUse = kind === "component_template" && names.find((name) => used.includes(name));
      if (inUse) {
        throw illegal(`component template [${inUse}] is still in use by an index template`);
      }
      await cluster.change(
        ...names.map((name) => ({ type: "template", kind, name, body: null } as const)),
      );
      return ACKNOWLEDGED;
    },
  };
}
