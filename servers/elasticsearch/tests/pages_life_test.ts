// @ts-nocheck: tests need no type annotations
/** Pages hide their duplicates, so one change takes several writes to the index. */
import { lifeContract } from "../../../_internal/testing/life_contract.ts";
import { PageIndex } from "../pages/mod.ts";

const TOPICS = ["walrus", "volcano", "harp"];

const drawUrl = ({ random }) => `https://example.com/${random.below(6)}`;
const htmlOf = (topic) => `<title>${topic}</title><p>${`${topic} `.repeat(20)}`;

lifeContract({
  name: "`PageIndex`",
  fixtures: { folder: new URL("../testdata/lives/pages/", import.meta.url), format: 2 },
  jumpMs: 1,
  restarts: 12,
  operationsPerRun: 6,
  begin: () => new Map(),
  async open(life) {
    return await PageIndex.open(life.folder);
  },

  weights: { addPage: 3 },
  operations: {
    addPage(index, life) {
      const [url, topic] = [drawUrl(life), life.random.pick(TOPICS)];
      life.note(`  ${url} is about ${topic}`);
      life.model.set(url, topic);
      return life.repeatable(index, (index) => index.addPage(url, { etag: topic }, htmlOf(topic)));
    },
    removePage(index, life) {
      const url = drawUrl(life);
      life.note(`  ${url}`);
      life.model.delete(url);
      return life.repeatable(index, (index) => index.removePage(url));
    },
  },

  async list(index) {
    const listing = new Map();
    for (const url of await index.urls()) {
      listing.set(url, "known").set(`ETag of ${url}`, await index.etagOf(url));
    }
    for (const topic of TOPICS) {
      if ((await index.search(topic)).hits.length > 0) listing.set(topic, "found");
    }
    return listing;
  },
  expected(model) {
    const listing = new Map();
    for (const [url, topic] of model) {
      listing.set(url, "known").set(`ETag of ${url}`, topic).set(topic, "found");
    }
    return listing;
  },
  isDerived: (key) => !key.startsWith("https:"),

  work: { checkpoint: /^remove .*\.log$/, merge: /^remove .*\.seg$/ },
  rounds: 12,
  settle: ({ index }) => index.flush(),
  steady: {
    "a page that changes"(index, life) {
      return index.addPage("https://example.com/", {}, `<p>${life.text(3_000)}`);
    },
  },
});
