import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { existsSync } from "node:fs";
import { SUITES } from "../../_internal/testing/suites.ts";
import { encodeLua, Lua } from "./mod.ts";

const folder = `${SUITES}/lua`;
const isMissing = !existsSync(folder);

/** The other files of the official suite test the C API, hooks, files or the garbage collector. */
const FILES = "calls constructs errors events literals locals math nextvar pm sort strings vararg";

for (const name of FILES.split(" ")) {
  Deno.test({
    name: `lua/${name}.lua${isMissing ? " (ignored: the suite is not here)" : ""}`,
    ignore: isMissing,
    fn() {
      const lines: string[] = [];
      const lua = new Lua({ system: true, print: (line) => lines.push(line) });
      lua.run("package.path = ...", [encodeLua(`${folder}/?.lua`)]);
      lua.run(lua.load(Deno.readFileSync(`${folder}/${name}.lua`), `@${name}.lua`));
      assertEquals(lines.at(-1), "OK");
    },
  });
}
