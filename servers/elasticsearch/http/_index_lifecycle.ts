/** The endpoints that close, block, copy and roll over indexes. */
import type { Call, Context, Endpoint } from "./_call.ts";
import type { AliasChanges, Change } from "./_catalog.ts";
import {
  ACKNOWLEDGED,
  backingName,
  create,
  createBackingIndex,
  readDefinition,
} from "./_creation.ts";
import { Failure, illegal, noSuchIndex } from "./_failure.ts";
import { schemasOf } from "./_indexes.ts";
import { mappingsOf } from "./_mappings.ts";
import { checkIndexName, generationOf, indexesOf, singleIndex } from "./_names.ts";
import { dictionary, durationMs, type Json, readAll, Reader } from "./_reader.ts";
import { scan } from "./_scroll.ts";
import { withSettings } from "./_settings.ts";
import { sumFigures } from "./_status.ts";

const DONE = { ...ACKNOWLEDGED, shards_acknowledged: true };
const BLOCKS = ["write", "read", "read_only", "read_only_allow_delete"];
const SIZE_UNITS = ["b", "kb", "mb", "gb", "tb", "pb"];

/** A closed index keeps its files open, and refuses reads and writes. */
async function setClosed(
  call: Call,
  { catalog, cluster }: Context,
  isClosed: boolean,
): Promise<string[]> {
  const names = call.indexes().filter((name) =>
    (catalog.info(name).isClosed ?? false) !== isClosed
  );
  await cluster.change({ type: "closed", names, isClosed });
  await cluster.each(names, "maintain", (index) => ({ index, action: "_refresh" }));
  return names;
}

export const closeIndexes: Endpoint = async (call, context) => {
  const names = await setClosed(call, context, true);
  const indices = dictionary(names.map((name) => [name, { closed: true }]));
  return { ...ACKNOWLEDGED, shards_acknowledged: names.length > 0, indices };
};

export const openIndexes: Endpoint = (call, context) =>
  context.tasks.run("indices:admin/open", call.parameters, async () => {
    await setClosed(call, context, false);
    return DONE;
  });

export const addBlock: Endpoint = async (call, { cluster }) => {
  const block = new Reader("path", { block: call.path.name }).choice("block", ...BLOCKS);
  const names = call.indexes();
  const settings = { [`blocks.${block}`]: true };
  await cluster.change(...names.map((name): Change => ({ type: "settings", name, settings })));
  return { ...DONE, indices: names.map((name) => ({ name, blocked: true })) };
};

async function copyDocuments(from: string, index: string, context: Context): Promise<void> {
  const { cluster, catalog } = context;
  const size = Math.min(1000, catalog.entry(from).limits.maxResultWindow);
  await cluster.each([from], "maintain", (index) => ({ index, action: "_refresh" }));
  for await (const { hits } of scan({ size }, [{ index: from }], context)) {
    const writes = hits.map(({ hit: { id, version, text } }) => ({
      id,
      text,
      conditions: { version },
    }));
    // A page comes from one shard.
    const outcomes = await cluster.call(cluster.ownerOf(writes[0]!.id), "write", {
      index,
      writes,
      refresh: true,
    });
    for (const outcome of outcomes) if ("error" in outcome) throw Failure.from(outcome);
  }
}

/** `_clone`, `_shrink` and `_split`, which are the same where the number of shards has no effect. */
export const copyIndex: Endpoint = async (call, context) => {
  const { catalog, cluster, clock, tasks } = context;
  const [from, name] = [call.path.index!, call.path.name!];
  const json = await call.json();
  const given = readAll("resize", json, readDefinition);
  if (!catalog.has(from)) throw noSuchIndex(from);
  checkIndexName(name);
  if (indexesOf(catalog, name).length > 0) {
    const reason = `Invalid index name [${name}], already exists as alias`;
    throw new Failure(400, "invalid_index_name_exception", reason, { index: name });
  }
  const { tuning, source } = catalog.entry(from);
  if (!tuning.isReadOnly) {
    throw new Failure(
      400,
      "illegal_state_exception",
      `index ${from} must be read-only to resize index. use "index.blocks.write=true"`,
    );
  }
  if (source !== true) {
    throw illegal(`index [${from}] cannot be copied, since its mapping limits [_source]`);
  }
  const { settings: own, root } = catalog.info(from);
  const mappings = mappingsOf((await schemasOf([from], context))[0]!, root);
  const all = Object.entries(withSettings(own, (json.settings ?? {}) as Json));
  const isBlock = ([key]: [string, unknown]) => key.startsWith("blocks.");
  const settings = dictionary(all.filter((entry) => !isBlock(entry)));
  const info = {
    uuid: crypto.randomUUID(),
    createdAtMs: clock.now(),
    settings,
    root: {},
    aliases: given.aliases,
  };
  await cluster.change({ type: "create", name, info, mappings, mayExist: false });
  return await tasks.run("indices:admin/resize", call.parameters, async () => {
    try {
      await copyDocuments(from, name, context);
    } catch (error) {
      await cluster.change({ type: "delete", names: [name] });
      throw error;
    }
    await cluster.change({ type: "settings", name, settings: dictionary(all.filter(isBlock)) }, {
      type: "publish",
      name,
    });
    return { ...DONE, index: name };
  });
};

function sizeBytes(text: string): number {
  const [, count, unit = ""] = /^(\d+(?:\.\d+)?)\s*([a-z]+)$/.exec(text.toLowerCase()) ?? [];
  if (SIZE_UNITS.includes(unit)) return Number(count) * 1024 ** SIZE_UNITS.indexOf(unit);
  throw illegal(`failed to parse [${text}] as a size, such as 5gb`);
}

/** Tells for each condition of a rollover whether the index has reached it. */
async function testConditions(
  json: Json,
  name: string,
  { catalog, cluster, clock }: Context,
): Promise<[string, boolean][]> {
  const { results, failed } = await cluster.each([name], "figures", (index) => ({ index }));
  if (failed[0]) throw failed[0].failure;
  const figures = sumFigures(results[0]!);
  return Object.entries(json).map(([condition, value]) => {
    const [, ofShard, kind] = /^(?:max|min)_(primary_shard_)?(age|docs|size)$/.exec(condition) ??
      [];
    if (kind === undefined) throw illegal(`[conditions] does not support [${condition}]`);
    const isReached = kind === "age"
      ? clock.now() - catalog.info(name).createdAtMs >= durationMs(`${value}`, condition)
      : (ofShard ? results[0]! : [figures]).some((one) =>
        kind === "docs" ? one.documents >= Number(value) : one.sizeBytes >= sizeBytes(`${value}`)
      );
    return [`[${condition}: ${value}]`, isReached];
  });
}

function nextName(name: string): string {
  if (!/-\d+$/.test(name)) throw illegal(`index name [${name}] does not match pattern '^.*-\\d+$'`);
  return name.replace(/\d+$/, (digits) => `${Number(digits) + 1}`.padStart(6, "0"));
}

export const rollover: Endpoint = async (call, context) => {
  const { catalog, cluster } = context;
  const alias = call.path.index!;
  const { conditions = {}, ...definition } = await call.json();
  const old = catalog.has(alias) ? undefined : singleIndex(catalog, alias, true);
  if (old === undefined) {
    throw illegal(`rollover target [${alias}] is not an alias or a data stream`);
  }
  const isStream = catalog.info(old).stream?.name === alias;
  if (isStream && (call.path.name !== undefined || Object.keys(definition).length > 0)) {
    throw illegal(
      "a new name, aliases, mappings and settings may not be specified when rolling over a data stream",
    );
  }
  const generation = generationOf(old) + 1;
  const name = isStream ? backingName(alias, generation, context) : call.path.name ?? nextName(old);
  const results = await testConditions(new Reader("conditions", conditions).json, old, context);
  const [least, most] = ["[min", "[max"].map((start) =>
    results.filter(([text]) => text.startsWith(start))
  );
  const isDue = least!.every(([, holds]) => holds) &&
    (most!.length === 0 || most!.some(([, holds]) => holds));
  const isDry = call.parameters.boolean("dry_run") ?? false;
  const rolls = isDue && !isDry;
  if (rolls && isStream) {
    await createBackingIndex(alias, generation, context);
    const changes = Object.entries(catalog.info(old).aliases).flatMap((
      [alias, before],
    ): AliasChanges => [
      [old, alias, before.is_write_index ? { ...before, is_write_index: false } : before],
      [name, alias, before],
    ]);
    await cluster.change({ type: "aliases", changes });
  } else if (rolls) {
    const before = catalog.info(old).aliases[alias]!;
    await create(name, definition, false, context);
    const kept = before.is_write_index ? { ...before, is_write_index: false } : null;
    await cluster.change({ type: "aliases", changes: [[old, alias, kept], [name, alias, before]] });
  }
  return {
    acknowledged: rolls,
    shards_acknowledged: rolls,
    old_index: old,
    new_index: name,
    rolled_over: rolls,
    dry_run: isDry,
    conditions: Object.fromEntries(results),
  };
};
