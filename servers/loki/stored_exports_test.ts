/** The exports that releases have left unfinished, each with the store that it was reading. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import * as fs from "node:fs";
import { gunzipSync } from "node:zlib";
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
import { type ExportOptions, exportTo } from "./_export.ts";
import { NOW, openStore } from "./_test_helpers.ts";
import type { LogStore } from "./log_store.ts";

const FIXTURES = { folder: new URL("./testdata/folders/exports/", import.meta.url), format: 1 };
/** It is only a name in the state of an export: nothing connects to it. */
const SERVER = "http://logs.test:3100";
/** More than the 4 MiB of one piece. Several lines share each time, so only the cursor separates them. */
const LINES = Array.from({ length: 3_000 }, (_, index) => ({
  time: NOW - 60_000 + Math.floor(index / 7),
  line: `line ${index} `.padEnd(2_000, "x"),
}));

const EXPORTS: Record<string, ExportOptions> = {
  "plain.log": { format: "raw" },
  "packed.gz": { format: "raw", text: "line", from: "2025-01-10T00:00:00Z" },
};

function runExport(store: LogStore, path: string, options: ExportOptions) {
  return exportTo((search) => store.search(search), SERVER, path, options);
}

recordFixtures("exports", async () => {
  using folder = temporaryFolder();
  const writtenLines: Record<string, number> = {};
  const store = await openStore({}, join(folder.path, "store"));
  await store.write({ source: "shop" }, LINES);
  await store.flush();

  for (const [name, options] of Object.entries(EXPORTS)) {
    const onProgress: ExportOptions["onProgress"] = ({ lines }) => {
      assert(lines < LINES.length);
      writtenLines[name] = lines;
      throw new Error("Interrupted");
    };
    const run = () => runExport(store, join(folder.path, name), { ...options, onProgress });
    await assertRejects(run, Error, "Interrupted");
  }
  await store.close();
  saveFixture(newFixture(FIXTURES), packFolder(folder.path), writtenLines);
});

ifAllowed.test("a stored export continues where it stopped, and ends with every line once", () =>
  checkFixtures(FIXTURES, async (fixture) => {
    using folder = temporaryFolder();
    const writtenLines = unpackFixture<Record<string, number>>(fixture, folder.path);
    await using store = await openStore({}, join(folder.path, "store"));

    for (const [name, options] of Object.entries(EXPORTS)) {
      const path = join(folder.path, name);
      const result = await runExport(store, path, options);

      const bytes = fs.readFileSync(path);
      const text = (name.endsWith(".gz") ? gunzipSync(bytes) : bytes).toString();
      assertEquals(result, {
        lines: LINES.length,
        sizeBytes: bytes.length,
        resumedLines: writtenLines[name]!,
        warnings: [],
      });
      assertEquals(text.split("\n"), [...LINES.map(({ line }) => line), ""]);
    }
    assertEquals(fs.readdirSync(folder.path).sort(), ["packed.gz", "plain.log", "store"]);
  }));
