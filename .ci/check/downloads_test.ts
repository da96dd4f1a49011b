import { assertEquals } from "@std/assert";
import { ON_DEMAND_BY_URL } from "../build/jsr_packages.ts";
import { countDownloads, downloads, nextRecord, problemsOf, readRecord } from "./downloads.ts";

Deno.test("no export downloads a tenth more files than its recorded count", () => {
  assertEquals(problemsOf(countDownloads(), readRecord()), []);
});

Deno.test("besides the ORM's engine, only `testing/postgres` leaves out a module of a URL", () => {
  const others = Object.entries(ON_DEMAND_BY_URL).filter(([file]) => !file.startsWith("orm/"));
  const incomplete = [...downloads()].filter(([, files]) =>
    others.some(([file, late]) => files.has(file) && !files.has(late))
  );
  assertEquals(incomplete.map(([name]) => name), ["testing/postgres"]);
});

Deno.test("`orm` downloads no server", () => {
  assertEquals([...downloads().get("orm")!].filter((file) => file.startsWith("servers/")), []);
});

Deno.test("problemsOf() names the exports that have grown by a tenth, or are new", () => {
  assertEquals(problemsOf({ a: 109, b: 110, c: 5, d: 1 }, { a: 100, b: 100, c: 50 }), [
    "b has grown from 100 to 110 files",
    "d has no count: run `deno task downloads --record`",
  ]);
});

Deno.test("nextRecord() raises only the counts of the named exports", () => {
  assertEquals(
    nextRecord({ grown: 20, named: 20, smaller: 5, added: 7 }, {
      grown: 10,
      named: 10,
      smaller: 10,
      removed: 10,
    }, ["named"]),
    { grown: 10, named: 20, smaller: 5, added: 7 },
  );
});
