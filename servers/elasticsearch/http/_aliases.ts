/** The endpoints for aliases. All actions of a request take effect at once. */
import { defined } from "../query_string/leaves.ts";
import { type Context, type Endpoint, Reply } from "./_call.ts";
import type { AliasChanges, Change } from "./_catalog.ts";
import { ACKNOWLEDGED, checkAliasName, readAlias } from "./_creation.ts";
import type { Alias } from "./data_folder.ts";
import { Failure, illegal, invalidRequest, noSuchIndex } from "./_failure.ts";
import { resolve } from "./_names.ts";
import { dictionary, type Json, readAll, Reader } from "./_reader.ts";
import { search, shardsOf } from "./_search.ts";
import { SearchPlan } from "./_search_plan.ts";
import { matchesAny } from "./_source.ts";

function readAction(json: unknown, { catalog }: Context) {
  const [kind, body] = new Reader("actions", json).only("action");
  if (!/^(?:add|remove|remove_index)$/.test(kind)) throw illegal(`unknown alias action [${kind}]`);
  return readAll(kind, body, (reader) => {
    const list = (one: string, many: string) =>
      reader.commas(one) ?? reader.commas(many) ?? reader.missing(one);
    const expression = list("index", "indices").join();
    const indexes = resolve(catalog, expression, undefined, true).map(({ index }) => index);
    if (indexes.length === 0) throw noSuchIndex(expression);
    const aliases = kind === "remove_index" ? [] : list("alias", "aliases");
    return {
      kind,
      indexes,
      aliases,
      mustExist: reader.boolean("must_exist"),
      alias: readAlias(reader),
    };
  });
}

function checkWriteIndexes(changes: AliasChanges, removed: string[], { catalog }: Context): void {
  for (const name of new Set(changes.map(([, alias]) => alias))) {
    const writers = catalog.names().filter((index) => {
      const change = changes.findLast((one) => one[0] === index && one[1] === name);
      const alias = change ? change[2] : catalog.info(index).aliases[name];
      return alias?.is_write_index && !removed.includes(index);
    });
    if (writers.length > 1) {
      throw illegal(`alias [${name}] has more than one write index [${writers}]`);
    }
  }
}

async function apply(json: unknown[], context: Context): Promise<object> {
  const { catalog, cluster, clock } = context, changes: AliasChanges = [];
  const actions = json.map((action) => readAction(action, context));
  const removed = actions.flatMap(({ kind, indexes }) => kind === "remove_index" ? indexes : []);
  const notFound = (names: string[]) =>
    new Failure(404, "aliases_not_found_exception", `aliases [${names}] missing`);
  for (const { kind, indexes, aliases, mustExist, alias } of actions) {
    const before = changes.length, patterns = aliases.map((name) => name === "_all" ? "*" : name);
    for (const index of indexes) {
      const known = Object.keys(catalog.info(index).aliases);
      for (
        const name of kind === "add" ? aliases : known.filter((one) => matchesAny(patterns, one))
      ) {
        if (kind === "add" && !removed.includes(name)) checkAliasName(name, catalog);
        changes.push([index, name, kind === "add" ? alias : null]);
      }
    }
    if (mustExist && changes.length === before) throw notFound(aliases);
    if (alias.filter === undefined) continue;
    const plan = new SearchPlan({ query: alias.filter, size: 0, track_total_hits: false });
    const shards = shardsOf(
      indexes.filter((name) => !catalog.info(name).isClosed).map((index) => ({ index })),
      context,
    );
    await search(plan, shards, { nowMs: clock.now(), allowsPartial: false }, context);
  }
  if (
    changes.length + removed.length === 0 && actions.some(({ mustExist }) => mustExist !== false)
  ) {
    throw notFound(actions.flatMap(({ aliases }) => aliases));
  }
  checkWriteIndexes(changes, removed, context);
  const removal: Change[] = removed.length > 0 ? [{ type: "delete", names: removed }] : [];
  await cluster.change({ type: "aliases", changes }, ...removal);
  return { ...ACKNOWLEDGED, errors: false };
}

export const updateAliases: Endpoint = async (call, context) => {
  const actions = readAll("aliases", await call.json(), (body) => body.array("actions"));
  if (!actions?.length) throw invalidRequest("Must specify at least one alias action");
  return await apply(actions, context);
};

export const putAlias: Endpoint = async (call, context) => {
  const named = defined<Json>({ index: call.path.index, alias: call.path.name });
  return await apply([{ add: { ...named, ...await call.json() } }], context);
};

export const deleteAlias: Endpoint = ({ path: { index, name } }, context) =>
  apply([{ remove: { index, alias: name } }], context);

export const getAliases: Endpoint = (call, { catalog }) => {
  const patterns = call.path.name?.replace(/^_all$/, "*").split(","), body: Json = dictionary();
  const missing = new Set(patterns?.filter((pattern) => !pattern.includes("*")));
  for (const index of call.indexes()) {
    const found = Object.entries<Alias>(catalog.info(index).aliases)
      .filter(([name]) => matchesAny(patterns ?? ["*"], name));
    for (const [name] of found) missing.delete(name);
    if (found.length > 0 || !patterns) body[index] = { aliases: dictionary(found) };
  }
  if (missing.size === 0) return body;
  return Reply.of({ error: `alias [${[...missing]}] missing`, status: 404, ...body }, 404);
};
