// @ts-nocheck: tests need no type annotations
import { join } from "@std/path";
import { cpSync } from "node:fs";
import { STD_FLAGS } from "../../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ROOT } from "../../_project.ts";

const HEADER = `import { drawSeeds, noteTolerated } from "../_internal/testing/seeds.ts";
const note = (name, text) => Deno.writeTextFileSync(name, text + "\\n", { append: true });`;

/** A project with the real runner and one test file. */
export function project() {
  const folder = temporaryFolder();
  for (const path of [".ci", "_internal", "cloud/stack/shell_word.ts", "deno.json"]) {
    cpSync(join(ROOT, path), join(folder.path, path), { recursive: true });
  }
  Deno.mkdirSync(join(folder.path, "kv"));

  function start(source, ...flags) {
    Deno.writeTextFileSync(join(folder.path, "kv", "a_test.ts"), HEADER + source);
    const std = STD_FLAGS.filter((flag) => flag.startsWith("--import-map="));
    return new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", ...std, ".ci/test/soak.ts", ...std, "kv", ...flags, "--minutes=0.0001"],
      cwd: folder.path,
      stdout: "piped",
      stderr: "piped",
    }).spawn();
  }

  return {
    [Symbol.dispose]: () => folder[Symbol.dispose](),
    pathOf: (name) => join(folder.path, name),
    notes: (name) => Deno.readTextFileSync(join(folder.path, name)).trim().split("\n"),
    start,
    async soak(source, ...flags) {
      const { code, stdout, stderr } = await start(source, ...flags).output();
      return { code, out: new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr) };
    },
  };
}
