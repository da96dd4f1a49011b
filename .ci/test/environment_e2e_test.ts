import { assert, assertEquals, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { fixEnvironment } from "../../_internal/testing/environment.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { run } from "../_programs.ts";
import { listFiles, ROOT } from "../_project.ts";

fixEnvironment();

const GIT_TESTS = ["git/worktree/split_index_test.ts", "git/transport/_clone_cache_test.ts"];
const ignore = !isInstalled("git") || Deno.build.os === "windows";

/** Runs Deno as a hook of a repository would, and checks that the repository stays as it was. */
async function runInHook(args: string[]): Promise<void> {
  using home = temporaryFolder();
  await run(home.path, ["git", "init", "project"]);
  Deno.mkdirSync(join(home.path, ".config", "git"), { recursive: true });
  Deno.writeTextFileSync(join(home.path, ".config", "git", "ignore"), "*\n");

  const gitDir = join(home.path, "project", ".git");
  const contents = () =>
    listFiles(gitDir).map((path) => [path, Deno.readTextFileSync(join(ROOT, path))]);
  const before = contents();
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args,
    cwd: ROOT,
    env: {
      GROUNDWORK_FIXED_HOME: "",
      HOME: home.path,
      XDG_CONFIG_HOME: join(home.path, ".config"),
      GIT_DIR: gitDir,
      GIT_INDEX_FILE: join(gitDir, "index"),
      PGHOST: join(home.path, "socket"),
      GROUNDWORK_PASSWORD: "the developer's",
    },
  }).output();

  assertEquals(contents(), before);
  assert(success, new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr));
}

Deno.test("the runner hands no test the developer's variables", { ignore }, async () => {
  const runner = ["run", "-A", ...STD_FLAGS, ".ci/test/run_tests.ts"];
  await runInHook([...runner, "unit", ...STD_FLAGS, ".ci/test/environment_test.ts"]);
});

Deno.test("Git's tests, run alone in a hook, leave its repository alone", { ignore }, async () => {
  await runInHook(["test", "-A", "--no-check", ...STD_FLAGS, ...GIT_TESTS]);
});

Deno.test("`.ci/run` reads the suites where `deno task suites` puts them", { ignore }, async () => {
  using clone = temporaryFolder();
  for (const folder of [".ci", ".suites"]) Deno.mkdirSync(join(clone.path, folder));
  Deno.copyFileSync(join(ROOT, ".ci", "run"), join(clone.path, ".ci", "run"));
  const standIn = '#!/bin/sh\necho "$4 reads $GROUNDWORK_SUITES"\n';
  for (const name of ["npx", "node"]) {
    Deno.writeTextFileSync(join(clone.path, name), standIn, { mode: 0o755 });
  }

  const env = { PATH: `${clone.path}:${Deno.env.get("PATH")}`, GROUNDWORK_SUITES: "" };
  const output = await run(clone.path, ["bash", ".ci/run", "conformance"], env);
  assert(output.includes("conformance reads .suites\n"), output);
});

Deno.test(
  "`.ci/run` fails if any one task does, and still runs the others",
  { ignore },
  async () => {
    using clone = temporaryFolder();
    Deno.mkdirSync(join(clone.path, ".ci"));
    Deno.copyFileSync(join(ROOT, ".ci", "run"), join(clone.path, ".ci", "run"));
    for (const name of ["npx", "node", "wine"]) {
      Deno.writeTextFileSync(join(clone.path, name), '#!/bin/sh\n[ "$4" != "$FAILING" ]\n', {
        mode: 0o755,
      });
    }
    const runFailing = (task: string) =>
      run(clone.path, ["bash", ".ci/run"], {
        PATH: `${clone.path}:${Deno.env.get("PATH")}`,
        FAILING: task,
      });

    await runFailing("none");
    const tasks = ["ok", "pack", "install-check", "e2e", "conformance", "test-node", "test"];
    for (const failing of tasks) {
      const { message } = await assertRejects(() => runFailing(failing), Error);
      assertEquals(tasks.filter((task) => !message.includes(`== ${task}: green`)), [failing]);
    }
  },
);
