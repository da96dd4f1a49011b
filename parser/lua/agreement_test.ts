import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { HARNESS, ProgramGenerator } from "./_test_programs.ts";
import { encodeLua, Lua, type LuaFunction } from "./mod.ts";

const PROGRAMS = IS_SOAK ? 100_000 : 80;
const BATCH = 500;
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
  name: `${PROGRAMS} random programs print what they do in Lua 5.1${
    hasLua() ? "" : " (lua5.1 is missing)"
  }`,
  ignore: !hasLua(),
  async fn() {
    const lua = new Lua();
    lua.run(HARNESS);
    const run = lua.globals.get("run") as LuaFunction;
    const differing: number[] = [];
    const all = [...new Set([...RARE_SEEDS, ...Array(PROGRAMS).keys()])];
    while (all.length > 0) {
      const seeds = all.splice(0, BATCH);
      const programs = seeds.map((seed) => new ProgramGenerator(seed).next());
      const expected = await reference(programs);
      programs.forEach((program, i) => {
        const [printed] = lua.run(run, [encodeLua(program)]);
        if (printed === expected[i]) return;
        differing.push(seeds[i]!);
        console.log(JSON.stringify({ seed: seeds[i]!, printed, expected: expected[i] }));
      });
    }
    assertEquals(differing, [], "seeds of programs that differ");
  },
});
