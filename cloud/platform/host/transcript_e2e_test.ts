import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { fromFileUrl, resolve } from "@std/path";
import { STD_FLAGS } from "../../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { isInstalled } from "../../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { SUITES } from "../../../_internal/testing/suites.ts";
import { execute, inSandbox, obstacle, shell } from "../../container/_test_sandbox.ts";
import { statOf } from "./files.ts";
import { runTranscript } from "./_test_transcript.ts";

const ROOT = fromFileUrl(new URL("../../..", import.meta.url)).replace(/\/$/, "");
const LAYERS = resolve(
  ROOT,
  SUITES,
  "../portability",
);
const ONLY_IN_SOAK = IS_SOAK ? undefined : "only `deno task soak` runs it";

function test(
  how: string,
  reason: string | undefined,
  run: (folder: string) => Promise<void>,
): void {
  if (Deno.build.os !== "linux") reason = "needs Linux";
  const name = `Three nodes deploy, scale, report and survive a failure ${how}`;
  Deno.test(reason ? `${name} (${reason})` : name, { ignore: reason !== undefined }, async () => {
    using folder = temporaryFolder();
    await run(folder.path);
  });
}

async function denoFolder(): Promise<string> {
  return JSON.parse((await execute([Deno.execPath(), "info", "--json"])).out).denoDir;
}

test("with processes", undefined, (folder) => runTranscript(folder));

test("with containers", ONLY_IN_SOAK ?? await obstacle(), async () => {
  const program = fromFileUrl(new URL("./_test_transcript.ts", import.meta.url));
  const { code, out, err } = await inSandbox([Deno.execPath(), "run", "-A", ...STD_FLAGS, program]);
  assertEquals(code, 0, out + err);
});

const canChangeUser = Deno.uid() === 0 && isInstalled("setpriv");
test(
  "without root",
  ONLY_IN_SOAK ?? (canChangeUser ? undefined : "needs root and setpriv"),
  async (folder) => {
    // The other user cannot read our home folder, so it gets a copy of Deno and the dependencies.
    const deno = `${folder}/deno`;
    Deno.copyFileSync(Deno.execPath(), deno);
    await shell(
      `mkdir ${folder}/cache; for path in npm/*/deno-std remote/https/jsr.io; do
      [ ! -e "$path" ] || cp -r --parents "$path" ${folder}/cache
    done; chown -R 65534:65534 ${folder}`,
      await denoFolder(),
    );
    await runTranscript(folder, {
      deno,
      prefix: ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"],
      env: { HOME: folder, DENO_DIR: `${folder}/cache` },
    });
  },
);

for (const name of ["windows.ts", "caseless.ts"]) {
  const preload = `${LAYERS}/${name}`;
  const missing = statOf(preload) ? undefined : "needs `portability/` beside the suites";
  test(`under ${name}`, ONLY_IN_SOAK ?? missing, async (folder) => {
    Deno.mkdirSync(`${folder}/Users/ada`, { recursive: true });
    // The layer does not cover `node:fs` and `node:path`, so the paths that they make must stay valid.
    const env = { FAKE_ROOT: folder, FAKE_KEEP: `${ROOT}:${await denoFolder()}:${folder}` };
    const command = name === "windows.ts" ? ["--", Deno.execPath(), "run", "-A", "main.js"] : [];
    await runTranscript(folder, { command, preload, env });
  });
}
