// @ts-nocheck: tests need no type annotations
/** The life of a server's folder: indexes that come and go, and what it keeps beside them. */
import { lifeContract } from "../../../_internal/testing/life_contract.ts";
import { createHandler } from "../http/handler.ts";

/** The definitions that are kept by name, each with a body that carries a mark. */
const DEFINITIONS = {
  "_index_template/t": (mark) => ({ index_patterns: [`${mark}*`] }),
  "_component_template/c": (mark) => ({ template: {}, _meta: { mark } }),
  "_ingest/pipeline/p": (mark) => ({ description: mark, processors: [] }),
  "_scripts/s": (mark) => ({ script: { lang: "painless", source: `'${mark}'` } }),
};

async function send(handler, method, path, body) {
  const init = {
    method,
    body: JSON.stringify(body),
    headers: { "content-type": "application/json" },
  };
  const response = await handler(new Request(`http://localhost/${path}`, init));
  const text = await response.text();
  if (!response.ok && response.status !== 404) throw new Error(`${method} ${path}: ${text}`);
  return JSON.parse(text);
}

const drawMark = (life) => `mark_${life.text(8)}`;
const marksIn = (value) => JSON.stringify(value).match(/mark_\w+/g)?.sort().join() ?? "";
const drawId = ({ random }) => `${random.below(8)}`;

/** Makes an operation on an index. If the index is missing, it creates that instead. */
function onIndex(run) {
  return (handler, life) => {
    const name = life.random.pick(["books", "films"]);
    const { indexes } = life.model;
    life.note(`  in ${name}`);
    if (name in indexes) return run(handler, life, indexes[name]);

    const marks = { alias: drawMark(life), meta: drawMark(life) };
    indexes[name] = { name, documents: {}, marks };
    const body = { aliases: { [marks.alias]: {} }, mappings: { _meta: { note: marks.meta } } };
    return send(handler, "PUT", name, body);
  };
}

lifeContract({
  name: "The search server",
  fixtures: { folder: new URL("../testdata/lives/server/", import.meta.url), format: 1 },
  jumpMs: 60_000,
  restarts: 20,
  operationsPerRun: 10,
  begin: () => ({ indexes: {}, definitions: {} }),
  async open(life) {
    return await createHandler({ dataDir: life.folder, clock: life.clock, log() {} });
  },

  weights: { index: 6 },
  operations: {
    "index": onIndex((handler, life, { name, documents }) => {
      const id = drawId(life);
      documents[id] = life.random.below(1e6);
      return send(handler, "PUT", `${name}/_doc/${id}`, { value: documents[id] });
    }),
    "update": onIndex((handler, life, { name, documents }) => {
      const id = drawId(life);
      if (id in documents) documents[id]++;
      return send(handler, "POST", `${name}/_update/${id}`, { script: "ctx._source.value++" });
    }),
    "delete": onIndex((handler, life, { name, documents }) => {
      const id = drawId(life);
      delete documents[id];
      return send(handler, "DELETE", `${name}/_doc/${id}`);
    }),
    "delete by query": onIndex((handler, life, { name, documents }) => {
      const lt = life.random.below(5e5);
      for (const id in documents) if (documents[id] < lt) delete documents[id];
      return life.repeatable(handler, async (handler) => {
        const query = { range: { value: { lt } } };
        await send(handler, "POST", `${name}/_refresh`);
        await send(handler, "POST", `${name}/_delete_by_query`, { query });
      });
    }),
    "force a merge": onIndex((handler, _life, { name }) => {
      return send(handler, "POST", `${name}/_forcemerge?max_num_segments=1`);
    }),
    "move an alias": onIndex((handler, life, { name: index, marks }) => {
      const remove = { index, alias: marks.alias };
      marks.alias = drawMark(life);
      const actions = [{ remove }, { add: { index, alias: marks.alias } }];
      return send(handler, "POST", "_aliases", { actions });
    }),
    "put a mapping": onIndex((handler, life, { name, marks }) => {
      marks.meta = drawMark(life);
      return send(handler, "PUT", `${name}/_mapping`, { _meta: { note: marks.meta } });
    }),
    "delete an index": onIndex((handler, { model }, { name }) => {
      delete model.indexes[name];
      return send(handler, "DELETE", name);
    }),
    "put or delete a definition"(handler, life) {
      const path = life.random.pick(Object.keys(DEFINITIONS));
      const mark = life.random.chance(0.7) ? drawMark(life) : "";
      life.model.definitions[path] = mark;
      if (mark === "") return send(handler, "DELETE", path);
      return send(handler, "PUT", path, DEFINITIONS[path](mark));
    },
  },

  async list(handler) {
    const listing = new Map();
    for (const path in DEFINITIONS) listing.set(path, marksIn(await send(handler, "GET", path)));
    for (const [name, index] of Object.entries(await send(handler, "GET", "_all"))) {
      listing.set(name, marksIn(index));
    }

    await send(handler, "POST", "_refresh");
    const { hits } = (await send(handler, "GET", "_search?size=100")).hits;
    for (const { _index, _id, _source } of hits) listing.set(`${_index}/${_id}`, _source.value);
    return listing;
  },
  expected({ indexes, definitions }) {
    const listing = new Map(
      Object.keys(DEFINITIONS).map((path) => [path, definitions[path] ?? ""]),
    );
    for (const { name, marks, documents } of Object.values(indexes)) {
      listing.set(name, marksIn(marks));
      for (const id in documents) listing.set(`${name}/${id}`, documents[id]);
    }
    return listing;
  },

  work: { checkpoint: /^remove .*\.log$/, merge: /^remove .*\.seg$/ },
  rounds: 12,
  steady: {
    async "daily indexes"(handler, _life, round) {
      await send(handler, "PUT", `day${round}/_doc/1`, { value: round });
      await send(handler, "DELETE", `day${round - 2}`);
    },
  },
});
