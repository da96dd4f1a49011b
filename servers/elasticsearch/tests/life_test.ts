// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { lifeContract } from "../../../_internal/testing/life_contract.ts";
import { SearchIndex } from "../search_index.ts";

const COLORS = ["red", "green", "blue"];

const drawId = ({ random }) => `d${random.below(40)}`;

function put(life, id = drawId(life)) {
  const document = { text: `${life.random.pick(COLORS)} ${life.text(200)}`, edits: 0 };
  life.model.documents.set(id, document);
  return { type: "put", id, document };
}

function remove(life, id = drawId(life)) {
  life.model.documents.delete(id);
  return { type: "delete", id };
}

lifeContract({
  name: "`SearchIndex`",
  fixtures: { folder: new URL("../testdata/lives/index/", import.meta.url), format: 2 },
  jumpMs: 60_000,
  restarts: 20,
  begin: () => ({ documents: new Map(), addedFields: 0 }),
  async open(life) {
    const limits = { bufferBytes: life.workload ? 65_536 : 8_192 };
    const options = { limits, clock: life.clock, log() {} };
    return await SearchIndex.open(life.folder, options);
  },

  weights: { put: 6, delete: 3, bulk: 4, update: 2 },
  operations: {
    put(index, life) {
      const { id, document } = put(life);
      return index.put(id, document);
    },
    delete: (index, life) => index.delete(remove(life).id),
    update(index, life) {
      const { documents } = life.model;
      const id = drawId(life);
      const change = (document) => document && { ...document, edits: document.edits + 1 };
      if (documents.has(id)) documents.set(id, change(documents.get(id)));
      return index.bulk([{ type: "update", id, change }]);
    },
    bulk(index, life) {
      const ids = new Set(Array.from({ length: 8 }, () => drawId(life)));
      const operations = [...ids].map((id) => life.random.pick([put, put, remove])(life, id));
      return life.repeatable(index, (index) => index.bulk(operations));
    },
    extend(index, { model }) {
      return index.extend({ fields: { [`added${model.addedFields++}`]: { type: "keyword" } } });
    },
    refresh: (index) => index.refresh(),
    flush: (index) => index.flush(),
    merge: (index, { random }) => index.merge({ maxSegments: 1 + random.below(12) }),
  },

  async list(index) {
    const { hits } = await index.search({ limit: 1_000 });
    const listing = new Map(hits.map(({ id, document }) => [id, JSON.stringify(document)]));
    assertEquals(listing.size, hits.length, "A document is stored twice");
    for (const { id, document } of hits) assertEquals((await index.get(id)).document, document);

    const red = hits.filter(({ document }) => document.text.startsWith("red "));
    assertEquals(await index.count("red"), red.length);

    const added = Object.keys(index.schema().fields).filter((name) => name.startsWith("added"));
    return listing.set("added fields", added.length);
  },
  expected({ documents, addedFields }) {
    const entries = [...documents].map(([id, document]) => [id, JSON.stringify(document)]);
    return new Map(entries).set("added fields", addedFields);
  },

  work: { checkpoint: /^remove .*\.log$/, merge: /^remove .*\.seg$/ },
  rounds: 30,
  steady: {
    async "overwrites that leave one document behind"(index, _life, round) {
      await index.put(`kept${round}`, {});
      await index.put("large", { text: "word ".repeat(2_000) });
    },
  },
});
