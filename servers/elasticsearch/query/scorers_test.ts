// @ts-nocheck: tests need no type annotations
/** The shortcuts of scorers and collectors change no result, so these tests count what they pass over. */
import { assertEquals } from "@std/assert";
import { SearchIndex } from "../mod.ts";
import { END } from "../storage/bits.ts";
import { allOf } from "./conjunction.ts";
import { anyOf } from "./disjunction.ts";
import { customQuery } from "./extensions.ts";
import { type Plan, Scorer } from "./scorer.ts";

/** Documents with their scores, in blocks of ten numbers. */
class Listed extends Scorer {
  readonly visited: number[] = [];
  floor: number | undefined;

  constructor(readonly scores: Record<number, number>) {
    super();
    this.cost = this.least = Object.keys(scores).length;
    this.max = Math.max(...Object.values(scores));
  }

  advance(target: number): number {
    this.doc = Object.keys(this.scores).map(Number).find((doc) => doc >= target) ?? END;
    if (this.doc < END) this.visited.push(this.doc);
    return this.doc;
  }

  override shallow(target: number): number {
    const start = target - target % 10;
    this.blockMax = Math.max(...Array.from({ length: 10 }, (_, i) => this.scores[start + i] ?? 0));
    return start < 50 ? start + 9 : END;
  }

  override raise(floor: number): void {
    this.floor = floor;
  }

  score(): number {
    return this.scores[this.doc];
  }

  explain() {
    return { value: this.score(), description: "", details: [] };
  }
}

const planOf = (scorer: Scorer): Plan => () => scorer;

function walk(plan: Plan, floor?: number): string {
  const scorer = plan(undefined as never, 0)!, found: string[] = [];
  if (floor !== undefined) scorer.raise(floor);
  for (let doc = scorer.advance(0); doc !== END; doc = scorer.advance(doc + 1)) {
    found.push(`${doc}:${scorer.score()}`);
  }
  return found.join(" ");
}

function lists(): Listed[] {
  return [{ 1: 1, 2: 1, 11: 1, 12: 4, 21: 1, 30: 2, 41: 1 }, { 1: 1, 12: 2, 21: 1, 30: 2 }].map((
    it,
  ) => new Listed(it));
}

Deno.test("anyOf() passes over the documents and blocks that cannot beat its floor", () => {
  const all = "1:2 2:1 11:1 12:6 21:2 30:4 41:1";
  const cases: [required: number, tieBreaker: number, floor: number | undefined, found: string][] =
    [
      [1, 1, undefined, all],
      [1, 1, 0, all],
      [2, 1, undefined, "1:2 12:6 21:2 30:4"],
      [1, 1, 2, "11:1 12:6 30:4"],
      [1, 1, 4, "12:6"],
      [1, 1, 6, ""],
      [1, 0.5, 2, "11:1 12:5 30:3"],
      [1, 0, 2, "11:1 12:4"],
    ];
  for (const [required, tieBreaker, floor, found] of cases) {
    const clauses = lists();
    assertEquals(
      walk(anyOf(clauses.map(planOf), required, tieBreaker), floor),
      found,
      `floor ${floor}`,
    );
    assertEquals(clauses[0].floor, tieBreaker === 0 ? floor : undefined);
  }
  const facts = [1, 2].map((required) => {
    const clauses = lists().map((it) => Object.assign(it, { addTo() {} }));
    const scorer = anyOf(clauses.map(planOf), required)(undefined as never, 0)!;
    return [
      scorer.cost,
      scorer.least,
      scorer.max,
      scorer.addTo !== undefined,
      scorer.shallow(30),
      scorer.blockMax,
    ];
  });
  assertEquals(facts, [[11, 7, 6, true, 39, 4], [11, 0, 6, false, 39, 4]]);
});

Deno.test("allOf() leads with its rarest clause, and passes its floor on only to a single required one", () => {
  const run = (clauses: (a: Plan, b: Plan) => Parameters<typeof allOf>[0], floor?: number) => {
    const [a, b] = lists();
    return [walk(allOf(clauses(planOf(a), planOf(b))), floor), a.visited.join(), a.floor];
  };
  assertEquals(run((a, b) => ({ must: [a, b] })), ["1:2 12:6 21:2 30:4", "1,12,21,30", undefined]);
  assertEquals(run((a, b) => ({ must: [a, b] }), 2), ["12:6 30:4", "12,30", undefined]);
  assertEquals(run((a, b) => ({ must: [a], filter: [b] }), 2), ["12:4", "12", 2]);
  assertEquals(run((a, b) => ({ must: [], filter: [b], optional: a }), 2), [
    "12:4",
    "12",
    undefined,
  ]);
  assertEquals(run((a, b) => ({ must: [a], excluded: b }))[0], "2:1 11:1 41:1");
});

Deno.test("A search scores every match only if its request needs that, and counts as far as it is asked", async () => {
  await using index = await SearchIndex.open(undefined, { fields: { text: "text", n: "long" } });
  // Three blocks of postings, of which the first has the best hit.
  const textOf = (n: number) => n === 5 ? "a a a" : n < 384 ? "a b c" : "b";
  await index.bulk(
    Array.from(
      { length: 400 },
      (_, n) => ({ type: "put", id: `${n}`, document: { text: textOf(n), n } }),
    ),
  );
  const run = async (request: object) => {
    const calls = { advance: 0, score: 0 };
    const query = customQuery(
      [{ type: "term", field: "text", value: "a" }],
      (_, [plan]) => (live, at) => {
        const scorer = plan(live, at)!;
        for (const name of ["advance", "score"]) {
          const real = scorer[name].bind(scorer);
          scorer[name] = (target: number) => ++calls[name] && real(target);
        }
        return scorer;
      },
    );
    const { hits, total, isTotalExact } = await index.search({ query, limit: 1, ...request });
    const share = (count: number) =>
      count === 0 ? "none" : count < 10 ? "few" : count < 384 ? "some" : "all";
    return `${hits[0]?.id} of ${total}${isTotalExact ? "" : "+"}, read ${
      share(calls.advance)
    }, scored ${share(calls.score)}`;
  };
  const facets = { n: { type: "stats", field: "n" } },
    postFilter = { type: "range", field: "n", gte: 6 };
  const cases: [request: object, outcome: string][] = [
    [{ countUpTo: 384 }, "5 of 384, read few, scored few"],
    [{ countUpTo: 383 }, "5 of 384+, read few, scored few"],
    [{ limit: 0 }, "undefined of 384, read none, scored none"],
    [{ limit: 0, countUpTo: 5 }, "undefined of 6+, read none, scored none"],
    [{ facets }, "5 of 384, read few, scored few"],
    [{ facets, minScore: 0 }, "5 of 384, read all, scored all"],
    [{ postFilter }, "6 of 378, read all, scored some"],
    [{ postFilter, countUpTo: 1 }, "6 of 2+, read some, scored some"],
    [{ sort: [{ field: "_doc" }], countUpTo: 0 }, "0 of 1+, read few, scored few"],
    [
      { sort: [{ field: "n" }], countUpTo: 0 },
      "0 of 384, read all, scored few",
    ],
    [{ stopAfter: 3 }, "0 of 3, read few, scored few"],
  ];
  for (const [request, outcome] of cases) {
    assertEquals(await run(request), outcome, JSON.stringify(request));
  }
});
