/** The files of `LearnedRanking` that releases have saved, each with its scores. */
import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../_internal/testing/store/fixtures.ts";
import { LearnedRanking, type Searchable } from "./learned_ranking.ts";

const FIXTURES = { folder: new URL("./testdata/folders/rankings/", import.meta.url), format: 2 };
const FILE = "ranking.safetensors";

/** The engine's order ignores the features. Some hits have no age. */
const HITS = Array.from({ length: 24 }, (_, index) => ({
  id: `${index}`,
  score: 12 - index / 2,
  features: { title: index * 7 % 5, age: index % 6 === 0 ? null : index * 5 % 11 },
}));

function contentsOf({ features, rerank }: LearnedRanking) {
  // The last digits depend on the processor.
  const scores = HITS.map((hit) => rerank.score(hit.score, hit.features).toFixed(6));
  return { features, window: rerank.window, scores };
}

recordFixtures("rankings", async () => {
  using folder = temporaryFolder();
  const index = { search: () => Promise.resolve({ hits: HITS, timedOut: false }) };
  const relevant = HITS.filter(({ features }) => features.title >= 3).map(({ id }) => id);
  const queries = Array.from({ length: 10 }, (_, number) => ({ text: `${number}`, relevant }));
  const request = (text: string) => {
    const match = { type: "match", text } as const;
    return { features: { title: match, age: match } };
  };

  const options = { request, window: HITS.length };
  const ranking = await LearnedRanking.train(index as unknown as Searchable, queries, options);
  Deno.writeFileSync(join(folder.path, FILE), ranking.save());
  saveFixture(newFixture(FIXTURES), packFolder(folder.path), contentsOf(ranking));
});

ifAllowed.test("a stored `LearnedRanking` scores as it did, and loses nothing when it is saved again", () =>
  checkFixtures(FIXTURES, (fixture) => {
    using folder = temporaryFolder();
    const contents = unpackFixture<ReturnType<typeof contentsOf>>(fixture, folder.path);
    const bytes = Deno.readFileSync(join(folder.path, FILE));

    const ranking = LearnedRanking.load(bytes);
    assertEquals(contentsOf(ranking), contents);
    assertEquals(contentsOf(LearnedRanking.load(ranking.save())), contents);

    const isCurrentFormat = fixture.pathname.includes(`/format_${FIXTURES.format}_`);
    if (isCurrentFormat) assertEquals(ranking.save(), bytes);
  }));
