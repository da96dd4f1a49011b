/** The scripts that make a run complete or fail it, each in a clone with stand-ins for their programs. */
import { assertEquals } from "@std/assert";
import { dirname, join } from "@std/path";
import { fixEnvironment } from "../../_internal/testing/environment.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ROOT } from "../_project.ts";

fixEnvironment();

const ON_LINUX = { ignore: Deno.build.os !== "linux" };

const read = (path: string) => Deno.readTextFileSync(join(ROOT, path));

function write(folder: string, path: string, text: string): void {
  Deno.mkdirSync(dirname(join(folder, path)), { recursive: true });
  Deno.writeTextFileSync(join(folder, path), text, { mode: 0o755 });
}

/** Runs a script with the clone's folder `stand_ins` first in `PATH`. */
async function runScript(folder: string, args: string[], variables: Record<string, string> = {}) {
  const env = { PATH: `${join(folder, "stand_ins")}:${Deno.env.get("PATH")}`, ...variables };
  const { code, stdout, stderr } = await new Deno.Command("bash", { args, cwd: folder, env })
    .output();
  return { code, out: new TextDecoder().decode(stdout), err: new TextDecoder().decode(stderr) };
}

Deno.test(
  "`.ci/run` fails for a missing program only if it is strict or full",
  ON_LINUX,
  async () => {
    using clone = temporaryFolder();
    write(clone.path, ".ci/run", read(".ci/run"));
    const check = `"${Deno.execPath()}" run --allow-read --no-config "${ROOT}/$script" "$@"`;
    write(clone.path, "stand_ins/node", "#!/bin/sh\n");
    write(
      clone.path,
      "stand_ins/npx",
      `#!/bin/sh
    case "$4" in
      test) echo "$SKIP" ;;
      script) script=$5; shift 5; ${check} ;;
    esac`,
    );
    /** Returns the exit codes of a plain, a strict and a full run. */
    const codesWith = (reason: string) =>
      Promise.all(["PLAIN", "GROUNDWORK_STRICT", "GROUNDWORK_FULL"].map(async (mode) => {
        const variables = { [mode]: "1", SKIP: `skipped: a_test.ts: it works (${reason})` };
        return (await runScript(clone.path, [".ci/run", "test"], variables)).code;
      }));

    assertEquals(await codesWith("soak"), [0, 0, 0]);
    assertEquals(await codesWith("needs protoc"), [0, 1, 1]);
  },
);

Deno.test(
  "`.ci/programs` prints only variables, and fails if any installer does",
  ON_LINUX,
  async () => {
    using clone = temporaryFolder();
    write(clone.path, ".ci/programs", read(".ci/programs"));
    const linked = "buf docker-compose grpcurl kube-apiserver kubectl opensearch";
    const installers = {
      "apt-get": "",
      "micromamba": `mkdir -p "$5/bin"; for name in ${linked}; do cp "$0" "$5/bin/$name"; done`,
      "git": 'mkdir -p "$6"',
      "go": "",
    };
    for (const [name, effect] of Object.entries(installers)) {
      const script = `#!/bin/sh\necho progress\n${effect}\n[ "$FAILING" != ${name} ]\n`;
      write(clone.path, `stand_ins/${name}`, script);
    }
    const install = (failing: string) =>
      runScript(clone.path, [".ci/programs", "soak"], {
        FAILING: failing,
        GROUNDWORK_PROGRAMS: join(clone.path, "opt"),
        GROUNDWORK_PROGRAMS_BIN: clone.path,
      });

    const { code, out, err } = await install("none");
    assertEquals(code, 0, err);
    assertEquals(out.trim().split("\n").map((line) => line.split("=")[0]), [
      "GROUNDWORK_REFTABLE_GIT",
      "GROUNDWORK_LIBC",
      "GROUNDWORK_KERNEL",
      "GROUNDWORK_POSTGRES_17_BIN",
    ]);
    for (const name of Object.keys(installers)) assertEquals((await install(name)).code, 1, name);
  },
);
