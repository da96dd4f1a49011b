import { assertEquals } from "@std/assert";
import * as fs from "node:fs";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { Listing } from "./_listing.ts";

ifAllowed.test("Listing finds the files of a pattern, and the log that each rotated one was", () => {
  using folder = temporaryFolder();
  const names = "a/x.log a/x.log.1 a/x.log.2.gz a/y.log.1 a/old/x.log.3 a/b/z.log [c]/[d].log file";
  for (const name of names.split(" ")) {
    fs.mkdirSync(`${folder.path}/${name.replace(/[^/]*$/, "")}`, { recursive: true });
    fs.writeFileSync(`${folder.path}/${name}`, "");
  }
  const list = (pattern: string, exclude: string[] = [], rotatedFolder?: string) => {
    const listing = new Listing({ pattern: `${folder.path}/${pattern}`, exclude, rotatedFolder });
    const found = listing.list(new Set(), (path) => assertEquals(path, "no complaint"));
    return found.map(({ place, path, isRotated, isRequested }) =>
      `${isRequested ? "" : "?"}${place}${isRotated ? `<${path}` : ""}`.replaceAll(
        `${folder.path}/`,
        "",
      )
    ).sort().join(" ");
  };
  assertEquals(list("a/x.log"), "?a/x.log.1<a/x.log ?a/x.log.2.gz<a/x.log a/x.log");
  assertEquals(list("a/x.log*"), "a/x.log a/x.log.1<a/x.log a/x.log.2.gz<a/x.log");
  assertEquals(list("a/x.log*", ["x.log", "*.?"], "old"), "");
  assertEquals(list("a/x.log*", ["*.1", "*.gz"], "old"), "?a/old/x.log.3<a/x.log a/x.log");
  assertEquals(list("a/y.log*", ["y.log"]), "a/y.log.1");
  assertEquals(list("a/y.log"), "?a/y.log.1<a/y.log");
  assertEquals(list("a/*.gz"), "a/x.log.2.gz<a/x.log.2.gz");
  assertEquals(list("*/?/*.log"), "a/b/z.log");
  assertEquals(list("**/z.log"), "a/b/z.log");
  assertEquals(list("a/**", ["x*", "y*"]), "a/b/z.log");
  assertEquals(list("[c]/[d].log"), "[c]/[d].log");
  assertEquals([list("file/x.log"), list("missing/*")], ["", ""]);
});

Deno.test("Listing.covers() takes its pattern also as a plain path, and not what it excludes", () => {
  const listing = new Listing({
    pattern: "/a/[bc].log",
    exclude: ["c.log"],
    rotatedFolder: undefined,
  });
  const paths = ["/a/[bc].log", "/a/b.log", "/a/c.log", "/a/d.log"];
  assertEquals(paths.map((path) => listing.covers(path)), [true, true, false, false]);
});
