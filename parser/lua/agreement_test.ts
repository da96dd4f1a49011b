import { assertEquals, assertGreater } from "@std/assert";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { Buffer } from "node:buffer";
import { HARNESS, ProgramGenerator } from "./_test_programs.ts";
import { encodeLua, Lua, type LuaFunction } from "./mod.ts";

const PROGRAMS = 80;
/** Seeds of programs whose output depends on details of the reference compiler, or on addresses. */
const RARE_SEEDS = [9_488, 18_643, 26_265, 38_249, 55_695];

function hasLua(): boolean {
  try {
    return new Deno.Command("lua5.1", { args: ["-v"], stdout: "null", stderr: "null" }).outputSync()
      .success;
  } catch {
    return false;
  }
}

/** The line that each program prints in `lua5.1`. */
async function reference(programs: readonly string[]): Promise<string[]> {
  const calls = programs.map((each) => `io.write(run([=========[\n${each}]=========]), "\\n")`);
  const file = await Deno.makeTempFile({ suffix: ".lua" });
  try {
    await Deno.writeTextFile(file, HARNESS + calls.join("\n"));
    const { stdout } = await new Deno.Command("lua5.1", { args: [file] }).output();
    return Buffer.from(stdout).toString("latin1").split("\n");
  } finally {
    await Deno.remove(file);
  }
}

Deno.test({
  name: `Random programs print what they do in Lua 5.1 (seeded)${
    hasLua() ? "" : " (lua5.1 is missing)"
  }`,
  ignore: !hasLua(),
  async fn() {
    const lua = new Lua();
    lua.run(HARNESS);
    const run = lua.globals.get("run") as LuaFunction;
    const differing: number[] = [];
    for (const batch of drawSeeds([0])) {
      const seeds = Array.from({ length: PROGRAMS }, (_, index) => batch * PROGRAMS + index);
      if (batch === 0) seeds.push(...RARE_SEEDS);
      const programs = seeds.map((seed) => new ProgramGenerator(seed).next());
      const expected = await reference(programs);
      programs.forEach((program, i) => {
        const [printed] = lua.run(run, [encodeLua(program)]);
        if (printed === expected[i]) return;
        differing.push(seeds[i]!);
        console.log(JSON.stringify({ seed: seeds[i]!, printed, expected: expected[i] }));
      });
      assertEquals(differing, [], "seeds of programs that differ");
      assertGreater(new Set(expected).size, PROGRAMS / 2);
    }
  },
});
