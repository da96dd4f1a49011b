/** The scripts that make a run complete or fail it, each in a clone with stand-ins for their programs. */
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { dirname, join } from "@std/path";
import { existsSync } from "node:fs";
import { fixEnvironment } from "../../_internal/testing/environment.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { run } from "../_programs.ts";
import { ROOT } from "../_project.ts";

fixEnvironment();

const ON_LINUX = { ignore: Deno.build.os !== "linux" };
const GIT = ["git", "-c", "user.name=Ada", "-c", "user.email=ada@example.com"];
const SCRIPTS = [".ci/run", ".ci/releases", ".ci/programs"];

const read = (path: string) => Deno.readTextFileSync(join(ROOT, path));

function write(folder: string, path: string, text: string): void {
  Deno.mkdirSync(dirname(join(folder, path)), { recursive: true });
  Deno.writeTextFileSync(join(folder, path), text, { mode: 0o755 });
}

/** Makes a repository with one commit, and returns that commit. */
async function makeRepository(folder: string, message: string): Promise<string> {
  for (const path of SCRIPTS) write(folder, path, read(path));
  await run(folder, [...GIT, "init"]);
  await run(folder, [...GIT, "add", "."]);
  await run(folder, [...GIT, "commit", "--message", message]);
  return (await run(folder, [...GIT, "rev-parse", "HEAD"])).trim();
}

/** Makes a clone's scripts take one commit for every earlier release. */
function useAsReleases(folder: string, commit: string): void {
  const script = read(".ci/releases").replaceAll(/(?<=^unpack \w+ )[\da-f]+$/gm, commit);
  write(folder, ".ci/releases", script);
}

/** Runs a script with the clone's folder `stand_ins` first in `PATH`. */
async function runScript(folder: string, args: string[], variables: Record<string, string> = {}) {
  const env = { PATH: `${join(folder, "stand_ins")}:${Deno.env.get("PATH")}`, ...variables };
  const { code, stdout, stderr } = await new Deno.Command("bash", { args, cwd: folder, env })
    .output();
  return { code, out: new TextDecoder().decode(stdout), err: new TextDecoder().decode(stderr) };
}

Deno.test(
  "`.ci/releases` fails after a new first commit, until the old history is fetched",
  ON_LINUX,
  async () => {
    using old = temporaryFolder();
    using clone = temporaryFolder();
    const release = await makeRepository(old.path, "An earlier release");
    await makeRepository(clone.path, "A new first commit");
    useAsReleases(clone.path, release);

    const without = await runScript(clone.path, [".ci/releases", "out"]);
    assertEquals([without.code, without.out], [1, ""]);
    assertStringIncludes(without.err, `Cannot unpack the releases ${release}`);

    await run(clone.path, ["git", "fetch", "--no-tags", "--no-write-fetch-head", old.path]);
    const { code, out } = await runScript(clone.path, [".ci/releases", "out"]);
    assertEquals(code, 0);
    const folder = /^GROUNDWORK_V0_4_0=(.*)/m.exec(out)![1]!;
    assert(existsSync(join(folder, ".ci", "run")), out);
    assertEquals((await run(clone.path, ["git", "rev-list", "--all", "--count"])).trim(), "1");
  },
);

Deno.test(
  "`.ci/run` fails for a missing program or release only if it is strict or full",
  ON_LINUX,
  async () => {
    using clone = temporaryFolder();
    const release = await makeRepository(clone.path, "An earlier release");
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

    useAsReleases(clone.path, release);
    assertEquals(await codesWith("soak"), [0, 0, 0]);
    assertEquals(await codesWith("needs protoc"), [0, 1, 1]);
    useAsReleases(clone.path, "0123abcd");
    assertEquals(await codesWith("soak"), [0, 1, 1]);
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
