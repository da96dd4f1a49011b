// @ts-nocheck: tests need no type annotations
// Needs Deno: it starts the runner of the tests.
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { dirname } from "@std/path";
import { SEEDED_MARK } from "../kinds.ts";
import { hasMark } from "../_plan.ts";
import { FIXED_SEEDS } from "./fixed_seeds.ts";
import { describeSoak } from "./report.ts";
import { project } from "./_test_project.ts";
import { secondsFor } from "./shares.ts";

Deno.test("generators share exactly the minutes, and a store's gets the most", () => {
  const files = ["kv/a_test.ts", "kv/a_test.ts", "web/a_test.ts", "git/tests/life_e2e_test.ts"];
  assertEquals(files.map((file) => secondsFor(file, files, 10)), [180, 180, 60, 180]);
});

Deno.test("`soak` reports cases, failures and skips, and resumes at the seed that failed", async () => {
  using clone = project();
  const source = (fails) => `
    Deno.test("sound (seeded)", () => { for (const seed of drawSeeds(1)) note("sound", seed); });
    Deno.test("it's faulty (seeded)", () => {
      for (const seed of drawSeeds(1)) {
        note("faulty", seed);
        if (${fails}) throw new Error("wrong");
      }
    });
    Deno.test("absent (seeded) (needs a peer)", { ignore: true }, () => {});
    Deno.test("large (soak)", () => note("large", "ran"));`;

  const first = await clone.soak(source(true), "--only=full");
  assertEquals(first.code, 1, first.out);
  const [sound, [seed]] = [clone.notes("sound"), clone.notes("faulty")];
  assert(seed !== sound[0]);
  assertMatch(first.out, new RegExp(`ok +${sound.length} +\\d+ +${sound[0]} +kv/a_test.ts: sound`));
  assertStringIncludes(
    first.out,
    `SEEDS=${seed} deno task test kv/a_test.ts --filter 'it'\\''s faulty (seeded)'`,
  );
  assertStringIncludes(first.out, "skipped: kv/a_test.ts: absent");
  assertStringIncludes(first.out, "Parts that did not run: node, plain.");

  const second = await clone.soak(source(false), "--only=full", "--resume");
  assertEquals(second.code, 0, second.out);
  assertEquals(clone.notes("faulty")[1], seed);
  assertEquals([clone.notes("sound"), clone.notes("large")], [sound, ["ran"]]);
});

Deno.test("`soak` fails a generator that dies, and a loop over seeds without the mark", async () => {
  using clone = project();
  const source = `
    Deno.test("unmarked", () => { for (const seed of drawSeeds(1)) break; });
    Deno.test("dies (seeded)", () => {
      for (const seed of drawSeeds(1)) {
        note("dies", seed);
        Deno.kill(Deno.pid, "SIGKILL");
      }
    });`;

  const { code, out } = await clone.soak(source, "--only=full");
  assertEquals(code, 1, out);
  assertStringIncludes(out, `GROUNDWORK_SEEDS=${clone.notes("dies")[0]}- deno task test`);
  assertStringIncludes(out, "failed: kv/a_test.ts: unmarked");
});

Deno.test("`soak --resume` reaches the case in which a process died, however short its time", async () => {
  using clone = project();
  const source = `
    Deno.test("dies (seeded)", async () => {
      let cases = 0;
      for (const seed of drawSeeds(1)) {
        await new Promise((resolve) => setTimeout(resolve, 20));
        if (++cases === 3) Deno.kill(Deno.pid, "SIGKILL");
      }
    });`;

  await clone.soak(source, "--only=generators", "--minutes=5");
  const { code, out } = await clone.soak(source, "--only=generators", "--resume");
  assertEquals(code, 1, out);
  assertMatch(out, /FAILED +2 .*dies/);
});

Deno.test("`soak --resume` repeats a failure of a file that was interrupted, also twice", async () => {
  using clone = project();
  const interrupt = `Deno.kill(Deno.ppid, "SIGKILL"); Deno.exit(1);`;
  const source = (before, after) => `
    Deno.test("faulty (seeded)", () => {
      ${before}
      for (const seed of drawSeeds(1)) {
        note("faulty", seed);
        throw new Error("wrong");
      }
    });
    Deno.test("later (seeded)", () => { for (const seed of drawSeeds(1)) { ${after} } });`;

  await clone.soak(source("", interrupt), "--only=generators");
  await clone.soak(source(interrupt, ""), "--only=generators", "--resume");
  const { out } = await clone.soak(source("", ""), "--only=generators", "--resume");
  const [seed, ...repeated] = clone.notes("faulty");
  assertEquals(repeated, [seed]);
  assertEquals(out.match(/^failed: .*/gm), ["failed: kv/a_test.ts: faulty (seeded)"]);
});

Deno.test("`soak --resume` hides no failure or skip behind a test that passed", async () => {
  using clone = project();
  const source = `
    Deno.test("twin", () => {});
    Deno.test("twin", () => { throw new Error("wrong"); });
    Deno.test("a", () => {});
    Deno.test("a > b", () => { throw new Error("wrong"); });
    Deno.test("outer", async (test) => {
      await test.step({ name: "inner", ignore: true, fn() {} });
    });`;

  await clone.soak(source, "--only=rest");
  const { out } = await clone.soak(source, "--only=rest", "--resume");
  assertEquals(out.match(/^(?:skipped|failed): .*/gm), [
    "skipped: kv/a_test.ts: outer > inner",
    "failed: kv/a_test.ts: twin",
    "failed: kv/a_test.ts: a > b",
  ]);
});

Deno.test("`soak` keeps its record after a wrong argument, and resumes with a test that is new", async () => {
  using clone = project();
  const source = `Deno.test("old", () => note("ran", "old"));`;
  await clone.soak(source, "--only=rest");

  const codes = [];
  for (const wrong of ["--resum", "--shard=4/3", "absent", "--jobs=1.5", "--record=deno.json"]) {
    codes.push((await clone.soak(source, "--only=rest", wrong)).code);
  }
  const added = `Deno.test("new", () => note("ran", "new"));`;
  await clone.soak(source + added, "--only=rest", "--resume");

  assertEquals([codes, clone.notes("ran")], [[2, 2, 2, 2, 2], ["old", "new"]]);
});

Deno.test("`soak` names each generator that did not run its cases, and no other", async () => {
  using clone = project();
  const source = `
    Deno.test.ignore("absent (seeded) (ignored: no peer)", () => {});
    Deno.test("leaves (seeded)", () => { for (const seed of drawSeeds(1)) return; });

    // Its program is installed after the generators have been listed.
    note("loads", "x");
    const ignore = Deno.readTextFileSync("loads").trim() === "x";
    Deno.test("late (seeded)" + (ignore ? " (no peer)" : ""), { ignore }, () => {
      for (const seed of drawSeeds(1));
    });`;

  const { out } = await clone.soak(source, "--only=generators");
  assertEquals(out.match(/^(?:skipped|failed): .*/gm), [
    "skipped: kv/a_test.ts: absent (seeded) (ignored: no peer)",
    "failed: kv/a_test.ts: leaves (seeded)",
  ]);
});

Deno.test("`soak --fixed-seeds` runs all fixed seeds of a listed file, and fails if one does", async () => {
  using clone = project();
  const [[file, { firstSeed, cases }]] = FIXED_SEEDS;
  const seeds = Array.from({ length: cases }, (_, index) => String(firstSeed + index));
  Deno.mkdirSync(dirname(clone.pathOf(file)), { recursive: true });
  Deno.writeTextFileSync(
    clone.pathOf(file),
    `import { drawSeeds } from "../../_internal/testing/seeds.ts";
    Deno.test("listed (seeded)", () => {
      for (const seed of drawSeeds(1)) {
        Deno.writeTextFileSync("listed", seed + "\\n", { append: true });
        if (seed === ${seeds.at(-1)}) throw new Error("wrong");
      }
    });`,
  );
  const source = `Deno.test("other (seeded)", () => { for (const seed of drawSeeds(1)); });`;

  const { code, out } = await clone.soak(source, file, "--only=generators", "--fixed-seeds");
  assertEquals([code, clone.notes("listed")], [1, seeds], out);
  assertStringIncludes(out, `GROUNDWORK_SEEDS=${seeds.at(-1)} deno task test ${file}`);
  assertMatch(out, /ok .* kv\/a_test.ts: other/);

  await clone.soak(source, file, "--only=generators");
  assert(clone.notes("listed")[cases] !== seeds[0], "Without the flag, the seeds are fresh");
});

Deno.test("each file with fixed seeds has a generator", () => {
  assertEquals([...FIXED_SEEDS.keys()].filter((file) => !hasMark(file, SEEDED_MARK)), []);
});

Deno.test("the report names each test that took over three minutes beyond its share", () => {
  const result = { file: "kv/a_test.ts", outcome: "passed", commit: "c" };
  const lines = describeSoak([
    { ...result, name: "brief", seconds: 180 },
    { ...result, name: "slow", seconds: 181, cpuSeconds: 90 },
    { ...result, name: "on time (seeded)", seconds: 610, shareSeconds: 600 },
    { ...result, name: "late (seeded)", seconds: 800, shareSeconds: 600, cpuSeconds: 700 },
  ], "c");

  assertEquals(lines.slice(-3), [
    "Tests that took over 3 minutes, not counting a generator's share:",
    "  800 s (CPU: 700 s)  kv/a_test.ts: late (seeded)",
    "  181 s (CPU: 90 s)  kv/a_test.ts: slow",
  ]);
});

Deno.test("the report has the number of differences that a generator has tolerated", async () => {
  using clone = project();
  const source = `Deno.test("counts (seeded)", () => {
    let left = 2;
    for (const seed of drawSeeds(1)) for (; left > 0; left--) noteTolerated();
  });`;

  const { code, out } = await clone.soak(source, "--only=generators");
  assertEquals(code, 0, out);
  assertMatch(out, /manual allows:\n {2}2 in \d+ cases {2}kv\/a_test.ts: counts/);
});
