import { assertEquals } from "@std/assert";
import { listFiles } from "./_project.ts";
import { readSuites } from "./_suites.ts";

Deno.test("docs/conformance.md lists the suite of every test that reads one, and no other", () => {
  const readers = listFiles().filter((path) =>
    /_conformance_test\.ts$/.test(path) &&
    /GROUNDWORK_SUITES|\bSUITE\b|suites\.ts"/.test(
      Deno.readTextFileSync(new URL(`../${path}`, import.meta.url)),
    )
  );
  const listed = readSuites().map(({ usedBy }) => usedBy).filter((path) => !/^bench/.test(path));
  assertEquals([...new Set(listed)].sort(), readers.sort());
});
