import { assertEquals, assertRejects } from "@std/assert";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { type ExportOptions, exportTo } from "./_export.ts";
import { LogsError } from "./errors.ts";
import type { LogLine, SearchOptions } from "./protocol.ts";

const PIECE = "x".repeat(4 * 2 ** 20);

function lineOf(id: string, line: string): LogLine {
  return { type: "line", id, timeMs: 0, source: "a", labels: {}, line };
}

ifAllowed.test("exportTo() goes on only with the same request and a whole partial file", async () => {
  using folder = temporaryFolder();
  const path = `${folder.path}/out.txt`, asked: SearchOptions[] = [];
  const run = (options: ExportOptions, ...steps: (string | Error)[]) =>
    exportTo(
      async function* (given) {
        asked.push(given);
        for (const [i, step] of steps.entries()) {
          if (step instanceof Error) throw step;
          yield [lineOf(`${i}`, step), { type: "warning", message: "damage" }];
        }
      },
      "server",
      path,
      { format: "raw", from: "1h ago", ...options },
    );
  await assertRejects(() => run({}, "a", new Error("cut")), Error, "cut");
  assertEquals(fs.readdirSync(folder.path), []);
  await assertRejects(() => run({}, PIECE, new Error("cut")), Error, "cut");
  const state = fs.readFileSync(`${path}.resume`);
  const resume = (options: ExportOptions, sizeBytes: number) => {
    fs.writeFileSync(`${path}.resume`, state);
    fs.writeFileSync(`${path}.partial`, "");
    fs.truncateSync(`${path}.partial`, sizeBytes);
    return run(options, "a", "b");
  };
  const anew = { lines: 2, sizeBytes: 4, resumedLines: 0, warnings: ["damage"] };
  assertEquals(await resume({}, PIECE.length + 1), {
    ...anew,
    lines: 3,
    sizeBytes: PIECE.length + 5,
    resumedLines: 1,
  });
  assertEquals([asked[2]!.cursor, asked[2]!.from], ["0", asked[1]!.from]);
  assertEquals([await resume({}, PIECE.length), await resume({ text: "a" }, PIECE.length + 1)], [
    anew,
    anew,
  ]);
  assertEquals([fs.readFileSync(path, "utf8"), fs.readdirSync(folder.path)], ["a\nb\n", [
    "out.txt",
  ]]);
  await assertRejects(
    () => exportTo(async function* () {}, "", `${path}.d/a`, {}),
    LogsError,
    "its folder does not exist",
  );
});
