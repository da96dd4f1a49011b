import { assertEquals } from "@std/assert";
import { SOURCES } from "./_suite_sources.ts";
import { listFiles } from "../_project.ts";
import { SUITE_USES } from "./_suites.ts";

const SET_UP_BY_HAND = ["cache-tests", "etcd3", "grpc-node", "sample_databases", "compose"];

Deno.test("`SUITE_USES` lists the suite of every test that reads one, and no other", () => {
  const readers = listFiles().filter((path) =>
    /_conformance_test\.ts$/.test(path) &&
    /\bSUITE\b|suites\.ts"|_test_cranfield\.ts"/.test(
      Deno.readTextFileSync(new URL(`../../${path}`, import.meta.url)),
    )
  );
  const listed = SUITE_USES.map(({ usedBy }) => usedBy).filter((path) =>
    !path.startsWith("bench/")
  );
  assertEquals([...new Set(listed)].sort(), readers.sort());
});

Deno.test("`deno task suites` fetches every suite but those that the manual sets up by hand", () => {
  const isFetched = (folder: string) =>
    SOURCES.some((source) => `${source.folder}/`.startsWith(`${folder}/`));
  const others = SUITE_USES.map(({ folder }) => folder).filter((folder) => !isFetched(folder));
  assertEquals(others, SET_UP_BY_HAND);
});

Deno.test("the workflow skips the suites that it cannot fetch", () => {
  const workflow = Deno.readTextFileSync(
    new URL("../../.github/workflows/ci.yml", import.meta.url),
  );
  const skipped = /GROUNDWORK_SKIP_SUITES: (?<list>\S+)/.exec(workflow)!.groups!["list"]!;

  assertEquals(skipped.split(",").sort(), SET_UP_BY_HAND.toSorted());
});
