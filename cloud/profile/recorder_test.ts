import { assertEquals, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { inspectedCommand } from "./_command.ts";
import { mapUrlOf, SourceMap } from "./_source_map.ts";
import { fitsText } from "./_source_positions.ts";
import { ProfileError } from "./profile_error.ts";

Deno.test("`SourceMap` finds the lines and names of minified functions", () => {
  // function u(a){}var v=b=>{}; with the names `crunch`, `count`, `scale` and `by`
  const map = {
    sources: ["lib.ts"],
    sourceRoot: "../src",
    names: ["crunch", "count", "scale", "by"],
    mappings: ";AAGO,SAASA,EAAcC,EAAG,EAiB1B,IAAMC,EAASC",
  };
  const script = `//# sourceMappingURL=old.map\n//# sourceMappingURL=data:application/json;base64,`;
  const found = new SourceMap(mapUrlOf(script + btoa(JSON.stringify(map)))!, "file:///p/out/a.js");
  const url = "file:///p/src/lib.ts";
  assertEquals(found.find(1, 10, "u"), [url, 4, "crunch"]);
  assertEquals(found.find(1, 21, "v"), [url, 21, "scale"]);
  assertEquals(found.find(1, 21), [url, 21, undefined]);
  assertEquals(found.find(1, 14), [url, 4, undefined]);
  assertEquals(found.find(0, 0), undefined);
});

Deno.test("`fitsText()` tells a file that ran as it is from one that a loader rewrote", () => {
  const text = "// note\nfunction run(a) {}\nconst twice = x => 2 * x;";
  const fits = (lineNumber: number, columnNumber: number) =>
    fitsText([{ functionName: "", url: "", lineNumber, columnNumber }], text);
  assertEquals([fits(0, 0), fits(1, 12), fits(2, 14)], [true, true, true]);
  assertEquals([fits(0, 27), fits(1, 11), fits(9, 0)], [false, false, false]);
});

ifAllowed.test("a command that is neither a file nor Deno runs as it is", () => {
  assertEquals(inspectedCommand(["npm", "start"]), ["npm", "start"]);
  assertEquals(inspectedCommand(["node", "a.js"]), ["node", "a.js"]);
});

Deno.test("Deno's --quiet is refused, and a program's own is passed on", () => {
  for (const line of ["run -q a.ts", "run -c x.json -Aq a.ts", "test a --quiet", "bench -q"]) {
    assertThrows(() => inspectedCommand(["deno", ...line.split(" ")]), ProfileError, "--quiet");
  }
  for (const line of ["run -A a.ts -q", "test a -- -q"]) {
    assertEquals(inspectedCommand(["deno", ...line.split(" ")]).at(-1), "-q");
  }
});

Deno.test("`deno bench` is not recorded, since any user could reach its inspector", () => {
  assertThrows(() => inspectedCommand(["deno", "bench", "-A"]), ProfileError, "with deno run");
});
