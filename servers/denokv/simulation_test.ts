// Needs Deno: it changes the TypeScript source and imports the result.
import { assert, assertEquals, assertMatch } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { importMutant, SOURCES } from "../../raft/testdata/plant_bug.ts";
import { findAnomaly, type ListTransaction } from "./_test_anomalies.ts";
import { simulateTransactions } from "./_test_workloads.ts";

/** A seed that is asked for runs as in soak. */
const DURATION_MS = IS_SHORT_FORM ? 600 : undefined;

const MUTANTS = [
  {
    name: "a write does not conflict with a later commit",
    file: "../servers/denokv/_write_commands.ts",
    from: "if (!isBlind && newest && newest.commitTs >= startTs) {",
    to: "if (false) {",
  },
  {
    name: "a read passes over locks",
    file: "../servers/denokv/_read_commands.ts",
    from: 'if (pending && pending.lock.startTs <= readTs && pending.content.kind !== "check") {',
    to: "if (false) {",
  },
  {
    name: "a transaction does not validate what it read in other regions",
    file: "../servers/denokv/_commit.ts",
    from: "if (changed.length > 0) return changed;",
    to: "",
  },
  {
    name: "a write whose response is lost is sent again",
    file: "../servers/denokv/_commit.ts",
    from: "return before.commitTs || [];",
    to: "return [];",
  },
  {
    name: "a primary commits after it was rolled back",
    file: "../servers/denokv/_write_commands.ts",
    from: "mutation === mutations[0] && startTs <= head.fenceTs;",
    to: "false;",
  },
  {
    name: "the collector removes the version that the safe point sees",
    file: "../servers/denokv/_write_commands.ts",
    from: "let keepsOne = isNewer;",
    to: "let keepsOne = false;",
  },
];

Deno.test("transactions keep their promises in the simulator (seeded)", async () => {
  const totals: Record<string, number> = {};
  let cases = 0;
  for (const seed of drawSeeds(2, { first: 0 })) {
    const { violation, counts } = await simulateTransactions(seed, DURATION_MS);
    assertEquals(violation, undefined);
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
    cases++;
  }
  if (IS_SOAK) console.log(totals);
  if (IS_SHORT_FORM || cases >= 12) assert(totals.audits! > 0 && totals.commits! > 0);
});

ifAllowed.test("the planted bugs of transactions fit the sources", () => {
  for (const { name, file, from } of MUTANTS) {
    assertEquals(Deno.readTextFileSync(new URL(file, SOURCES)).split(from).length, 2, name);
  }
});

for (const mutant of IS_SOAK ? MUTANTS : MUTANTS.slice(0, 1)) {
  ifAllowed.test(`the simulator catches: ${mutant.name}`, async () => {
    using folder = temporaryFolder();
    const workloads = await importMutant(
      "../servers/denokv/_test_workloads.ts",
      mutant,
      folder.path,
    );
    for (let seed = 0; seed < 1_000; seed++) {
      const { violation } = await workloads.simulateTransactions(seed, DURATION_MS);
      if (violation === undefined) continue;
      if (IS_SOAK) console.log(violation.split("\n")[0].slice(0, 160));
      return;
    }
    throw new Error("A thousand runs had no violation");
  });
}

Deno.test("`findAnomaly()` tells write skew from a lost update, a fractured read and a stale one", () => {
  const run = (
    reads: [number, number[]][],
    appends: [number, number][],
    began = 0,
  ): ListTransaction => (
    {
      reads: new Map(reads),
      appends: new Map(appends),
      began,
      ended: began + 1,
      outcome: "committed",
    }
  );
  const skew = [run([[0, []], [1, []]], [[0, 1]]), run([[0, []], [1, []]], [[1, 2]])];
  assertMatch(findAnomaly(skew, [[1], [2]], "serializable")!, /^A cycle/);
  assertEquals(findAnomaly(skew, [[1], [2]], "snapshot"), undefined);
  assertMatch(findAnomaly(skew, [[1], []], "snapshot")!, /^Appends are lost/);
  const both = run([], [[0, 1], [1, 2]]);
  assertMatch(
    findAnomaly([both, run([[0, [1]], [1, []]], [])], [[1], [2]], "snapshot")!,
    /^A cycle/,
  );
  assertMatch(findAnomaly([both, run([[0, []]], [], 5)], [[1], [2]], "snapshot")!, /^A cycle/);
  assertEquals(findAnomaly([both, run([[0, []]], [])], [[1], [2]], "serializable"), undefined);
});
