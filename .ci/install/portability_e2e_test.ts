import { assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { existsSync } from "node:fs";
import { SUITES } from "../../_internal/testing/suites.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { checkPages, EXAMPLES, withStack } from "./_installed.ts";
import { run } from "../_programs.ts";
import { ROOT } from "../_project.ts";

/** The layers of each run. The quick run has both at once, as Windows itself does. */
const RUNS = IS_SOAK ? [["windows.ts"], ["caseless.ts"]] : [["caseless.ts", "windows.ts"]];

for (const names of RUNS) {
  const name = names.join(" and ");
  const layers = names.map((name) => join(SUITES, "..", "portability", name));
  const ignore = Deno.build.os !== "linux" || !layers.every((layer) => existsSync(layer));
  const reason = ignore ? " (ignored: needs Linux and `portability/` beside the suites)" : "";

  Deno.test(
    `modules, and under soak the stack, close and open again under ${name} (Deno)${reason}`,
    { ignore },
    async () => {
      const drive = await Deno.makeTempDir();
      const home = join(drive, "Users", "ada");
      await Deno.mkdir(home, { recursive: true });
      const { denoDir } = JSON.parse(await run(ROOT, [Deno.execPath(), "info", "--json"]));
      // The layer does not cover `node:fs` and `node:path`, so the paths that they make must stay valid.
      const env = { FAKE_ROOT: drive, FAKE_KEEP: `${ROOT}:${denoDir}:${drive}` };
      const flags = [
        "--no-check",
        ...IS_SOAK ? [] : ["--unstable-lazy-dynamic-imports"],
        `--import-map=${join(ROOT, "import_map.json")}`,
        ...layers.map((layer) => `--preload=${layer}`),
      ];
      const printed = await run(home, [Deno.execPath(), "run", "-A", ...flags, EXAMPLES], env);
      assertStringIncludes(printed, "ok     git, on disk");
      for (let start = 0; start < (IS_SOAK ? 2 : 0); start++) {
        await withStack(
          home,
          [Deno.execPath(), "run", "-A", ...flags, join(ROOT, "cloud", "cli.ts")],
          checkPages,
          env,
        );
      }
      await Deno.remove(drive, { recursive: true });
    },
  );
}
