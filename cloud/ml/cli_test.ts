// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { csvOf, customers } from "./_test_data.ts";
import { main } from "./cli.ts";

ifAllowed.test("`ml train` and `ml predict` work together, and name columns that changed", async () => {
  using folder = temporaryFolder();
  const model = `${folder.path}/my model.safetensors`, table = `${folder.path}/table.csv`;
  const run = async (rows, ...args) => {
    Deno.writeTextFileSync(table, csvOf(rows));
    const out = [], errors = [];
    const code = await main([...args, table], {
      print: (x) => out.push(x),
      error: (x) => errors.push(x),
    });
    return { code, out: out.join("\n"), errors: errors.join("\n") };
  };
  const trained = await run(customers(), "train", "--target", "churned", "--output", model);
  assertMatch(
    trained.out,
    /Ignored: id \(no value occurs twice\)[^]*accuracy +0\.[89]\d+ +0\.[56]/,
  );
  assertEquals(Deno.readTextFileSync(`${folder.path}/my model.svg`).match(/<polyline/g).length, 2);
  const fresh = [
    ["since", "charge", "Plan", "months", "region"],
    ["2023-01-01", "1900", "basic", "", "north"],
    ["2023-01-01", "600", "unheard of", "3", "south"],
  ];
  assertEquals(await run(fresh, "predict", "--model", model), {
    code: 0,
    out: "yes\nno",
    errors: 'The column "region" is new to the model, and is ignored.',
  });
  const lacking = await run(fresh.map((row) => row.slice(1)), "predict", "--model", model);
  assertEquals(lacking.code, 1);
  assertStringIncludes(lacking.errors, 'missing columns: "since"; new columns: "region"');
  assertStringIncludes((await run(fresh, "predict", "--model", table)).errors, "at offset 0");
  assertEquals((await run(fresh, "train", "--target", "x", "--output", table)).code, 2);
});

ifAllowed.test("`ml` warns of a row of units below the header", async () => {
  using folder = temporaryFolder();
  const table = `${folder.path}/table.csv`;
  const model = `${folder.path}/model`;
  const rows = Array.from({ length: 100 }, (_, row) => [row % 5, row % 5 > 2 ? "yes" : "no"]);
  const run = async (extra, ...args) => {
    const errors = [];
    Deno.writeTextFileSync(table, ["weight,heavy", ...extra, ...rows].join("\n"));
    await main([...args, model, table], { print() {}, error: (line) => errors.push(line) });
    return errors.join();
  };

  await run([], "train", "--target", "heavy", "--output");
  assertEquals(await run([], "predict", "--model"), "");
  assertStringIncludes(await run(["-,"], "predict", "--model"), "Line 2 looks like a row of units");
  assertStringIncludes(await run(["-,flag"], "predict", "--model"), "a row of units");
  assertEquals(await run(["-,yes"], "predict", "--model"), "");
  assertStringIncludes(await run(["-,flag"], "train", "--target", "heavy", "--output"), "of units");
  assertStringIncludes(await run(["kg,"], "predict", "--model"), 'line 2: "kg"');
});

ifAllowed.test("`ml train` refuses numbers among cells of `not stated`, and names the flag", async () => {
  using folder = temporaryFolder();
  const table = `${folder.path}/table.csv`;
  const train = async (...flags) => {
    const lines = [];
    const print = (line) => lines.push(line);
    const args = ["train", table, "--target", "y", "--output", `${folder.path}/model`, ...flags];
    return `${await main(args, { print, error: print })} ${lines.join("\n")}`;
  };

  for (const statedOfTen of [7, 3]) {
    const rows = Array.from(
      { length: 100 },
      (_, row) => [row % 10 < statedOfTen ? row : "not stated", row],
    );
    Deno.writeTextFileSync(table, ["income,y", ...rows].join("\n"));
    const refusal = await train();
    assertStringIncludes(refusal, `line ${statedOfTen + 2}: "not stated" in column "income"`);
    assertMatch(refusal, /^1 .*--missing "not stated"/);
    assertMatch(await train("--missing", "not stated"), /^0 [^]*Numbers: income/);
    assertMatch(await train("--category", "income"), /^0 [^]*Categories: income/);
  }
});
