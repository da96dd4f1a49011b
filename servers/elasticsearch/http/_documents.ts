/** The endpoints for single documents, and `_mget`. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import type { Call, Context, Endpoint, Reply } from "./_call.ts";
import { type Cause, Failure, invalidRequest, noSuchIndex, toFailure } from "./_failure.ts";
import { isReached, reachOf, routingMissing } from "./fields/routing.ts";
import { singleIndex } from "./_names.ts";
import { own, readAll, type Reader } from "./_reader.ts";
import { ResponseBody } from "./_response_body.ts";
import { filterSource, readSourceFilter, type SourceFilter, withMember } from "./_source.ts";
import {
  describe,
  type Item,
  newId,
  readConditions,
  readRefresh,
  readUpdate,
  refreshNotice,
  withSource,
  writeAll,
} from "./_writing.ts";

export function sourceParameter(parameters: Reader): SourceFilter | undefined {
  const given = parameters.json._source, excludes = parameters.commas("_source_excludes");
  const isFlag = given === "true" || given === "false" || given === "";
  const includes = parameters.commas("_source_includes") ??
    (isFlag ? undefined : parameters.commas("_source"));
  if (given === "false" || (!includes && !excludes)) return isFlag ? given !== "false" : undefined;
  return { includes: includes ?? [], excludes: excludes ?? [] };
}

function itemOf({ path, parameters }: Call, ifAbsent: boolean): Item {
  return {
    index: path.index!,
    write: { id: path.id ?? newId(), conditions: readConditions(parameters, ifAbsent) },
    requiresAlias: parameters.boolean("require_alias"),
    routing: parameters.string("routing"),
    pipeline: parameters.string("pipeline"),
    source: sourceParameter(parameters),
  };
}

async function writeOne(item: Item, call: Call, context: Context): Promise<Reply> {
  await writeAll([item], readRefresh(call.parameters), context);
  call.hasTakenEffect = true;
  const { status, ...body } = describe(item, call.dialect, refreshNotice(call.parameters));
  if (body.error) throw Failure.from({ status, error: body.error as Cause });
  return new ResponseBody(call).add([withSource(body, item)]).reply(status);
}

export const putDocument: Endpoint = async (call, context) => {
  const usual = call.path.id === undefined ? "create" : "index";
  const isCreate = (call.parameters.choice("op_type", "index", "create") ?? usual) === "create" ||
    /^\/[^/]+\/_create\//.test(call.url.pathname);
  const item = itemOf(call, isCreate);
  item.write.text = (await call.text()).trim();
  if (item.write.text === "") throw new Failure(400, "parse_exception", "request body is required");
  return await writeOne(item, call, context);
};

export const updateDocument: Endpoint = async (call, context) => {
  const item = itemOf(call, false);
  readUpdate(await call.json(), item);
  return await writeOne(item, call, context);
};

export const deleteDocument: Endpoint = (call, context) =>
  writeOne(itemOf(call, false), call, context);

/** @param asked A client's request, whose routing must lead to the document's shard. */
export async function find(
  name: string,
  id: string,
  filter: SourceFilter,
  context: Context,
  asked?: { routing: string | undefined },
) {
  const { cluster, catalog } = context, index = singleIndex(catalog, name, false);
  if (index === undefined) throw noSuchIndex(name);
  const { aliases, settings } = catalog.info(index);
  const routing = asked?.routing || own(aliases, name)?.index_routing;
  if (asked && !routing && catalog.entry(index).requiresRouting) throw routingMissing(index, id);

  const found = await cluster.call(cluster.ownerOf(id), "get", { index, id });
  const reach = asked && reachOf([routing || id], settings, catalog.entry(index));
  const isElsewhere = found && reach && !isReached(reach, id, found.routing);
  const stored = isElsewhere ? null : found;
  const source = stored?.text && filterSource(stored.text, filter);
  const versions = stored &&
    {
      _version: stored.version,
      _seq_no: stored.sequence,
      _primary_term: 1,
      _routing: stored.routing,
    };
  const head = JSON.stringify({
    _index: index,
    ...catalog.dialect.type,
    _id: id,
    ...versions,
    found: stored !== null,
  });
  return {
    isFound: stored !== null,
    version: stored?.version,
    source,
    json: withMember(head, "_source", source),
  };
}

async function findOne({ path, parameters }: Call, filter: SourceFilter, context: Context) {
  const found = await find(path.index!, path.id!, filter, context, {
    routing: parameters.string("routing"),
  });
  const version = parameters.integer("version") ?? found.version;
  if (!found.isFound || version === found.version) return found;
  const reason =
    `[${path.id}]: version conflict, current version [${found.version}] is different than the one provided [${version}]`;
  throw new Failure(409, "version_conflict_engine_exception", reason);
}

export const getDocument: Endpoint = async (call, context) => {
  const found = await findOne(call, sourceParameter(call.parameters) ?? true, context);
  return new ResponseBody(call).add([found.json]).reply(found.isFound ? 200 : 404);
};

export const getSource: Endpoint = async (call, context) => {
  const { path: { index, id }, parameters } = call;
  const { source } = await findOne(call, sourceParameter(parameters) || true, context);
  if (source !== undefined) return new ResponseBody(call).add([source]).reply();
  throw new Failure(404, "resource_not_found_exception", `Document not found [${index}]/[${id}]`);
};

export const multiGet: Endpoint = async (call, context) => {
  const shared = sourceParameter(call.parameters) ?? true;
  const wanted = readAll("mget", await call.json(), (body) => [
    ...body.array("docs") ?? [],
    ...(body.strings("ids") ?? []).map((_id) => ({ _id })),
  ]).map((doc, at) =>
    readAll("docs", doc, (reader) => {
      const index = reader.string("_index") ?? call.path.index, id = reader.string("_id");
      if (call.dialect.hasTypes) reader.ignore("_type");
      const routing = reader.string("routing") ?? call.parameters.string("routing");
      if (index === undefined || id === undefined) {
        throw invalidRequest(`${id === undefined ? "id" : "index"} is missing for doc ${at}`);
      }
      return { index, id, routing, filter: readSourceFilter(reader.any("_source")) ?? shared };
    })
  );
  if (wanted.length === 0) throw invalidRequest("no documents to get");
  const body = new ResponseBody(call).add(['{"docs":[']);
  // Some at a time, which bounds both the connections to other servers and the waits for a silent one.
  const step = context.cluster.nodes.length > 1 ? 64 : 1;
  for (let start = 0; start < wanted.length; start += step) {
    const some = await Promise.all(
      wanted.slice(start, start + step).map(({ index, id, filter, routing }) =>
        find(index, id, filter, context, { routing }).then(({ json }) => json, (error) => {
          const { status, error: cause } = toFailure(error);
          if (status === 429) throw error;
          return JSON.stringify({
            _index: index,
            _id: id,
            error: { root_cause: [cause], ...cause },
          });
        })
      ),
    );
    body.add(some.map((json, at) => start + at > 0 ? `,${json}` : json));
    await turnIfDue(step);
  }
  return body.add(["]}"]).reply();
};
