import { assertEquals } from "@std/assert";
import { dirname, join } from "@std/path/posix";
import { eagerImportsOf } from "../_imports.ts";
import { ROOT } from "../_project.ts";

/** Lists the files and the other modules that importing a file evaluates. */
function evaluatedWith(entry: string): string[] {
  const found = new Set([entry]);
  for (const file of found) {
    if (!file.endsWith(".ts")) continue;
    for (const specifier of eagerImportsOf(Deno.readTextFileSync(join(ROOT, file)))) {
      found.add(specifier.startsWith(".") ? join(dirname(file), specifier) : specifier);
    }
  }
  return [...found];
}

const CASES = [
  { entry: "web/app.ts", absent: /^node:|^web\/server\/http_host|^_internal\/net\/listen/ },
  { entry: "web/mod.ts", absent: /^node:(?!buffer$)|^@std\/path/ },
  { entry: "orm/table.ts", absent: /^node:|^orm\/insert/ },
  { entry: "orm/mod.ts", absent: /^node:(?!async_hooks$|buffer$)|^orm\/migrations\// },
  { entry: "orm/mod.ts", absent: /^orm\/wire\/(?:basic_connection|login)/ },
  { entry: "rpc/mod.ts", absent: /^node:|^@std\/path/ },
];

for (const { entry, absent } of CASES) {
  Deno.test(`importing ${entry} evaluates nothing that matches ${absent}`, () => {
    assertEquals(evaluatedWith(entry).filter((name) => absent.test(name)), []);
  });
}
