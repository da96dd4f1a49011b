import { assertEquals, assertStringIncludes } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ROOT } from "../_project.ts";

/** Stand-ins for the registries' clients. A file in `$STATE` is a version, or an outage. */
const PROGRAMS = {
  npm: `[ "$1" = view ] && exec cat "$STATE/npm"
    [ ! -e "$STATE/npm_down" ] && echo published >> "$STATE/npm"`,
  tar: "true",
  npx: `[ "$4" = script ] && exec test ! -e "$STATE/too_large"
    [ "$3" = task ] && exec mkdir -p "$5/std" "$5/web"
    [ ! -e "$STATE/jsr_down" ] && echo published >> "$STATE/jsr"`,
  curl: `case "$*" in
    */versions/*) exec test -e "$STATE/jsr" ;;
    */web) [ -e "$STATE/unlinked" ] && exec printf 404 ;;
  esac
  [ -e "$STATE/api_down" ] && exec printf 503
  while [ "$1" != -o ]; do shift; done
  echo '{"githubRepository": {"owner": "ada", "name": "groundwork"}}' > "$2"
  printf 200`,
};

Deno.test("a release publishes nothing unless it may, and a second run completes it", {
  ignore: Deno.build.os !== "linux",
}, async () => {
  using folder = temporaryFolder();
  const at = (name: string) => join(folder.path, name);
  for (const [name, text] of Object.entries(PROGRAMS)) {
    Deno.writeTextFileSync(at(name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  Deno.mkdirSync(at("state"));
  let errors = "";
  /** Returns the exit code, and how often npm and JSR have been published to. */
  const release = async (repository = "ada/groundwork") => {
    const env = {
      PATH: `${folder.path}:${Deno.env.get("PATH")}`,
      STATE: at("state"),
      GITHUB_REPOSITORY: repository,
      RETRY_SECONDS: "0",
    };
    const { code, stderr } = await new Deno.Command("bash", {
      args: [".ci/release", "a.tgz"],
      cwd: ROOT,
      env,
    })
      .output();
    errors = new TextDecoder().decode(stderr);
    const counts = ["npm", "jsr"].map((name) =>
      Deno.readTextFile(at(`state/${name}`)).then((text) => text.split("\n").length - 1, () => 0)
    );
    return [code, ...await Promise.all(counts)];
  };
  assertEquals(await release("ada/fork"), [1, 0, 0]);
  Deno.writeTextFileSync(at("state/unlinked"), "");
  assertEquals(await release(), [1, 0, 0]);
  assertStringIncludes(errors, "create @groundwork/web on jsr.io");
  Deno.renameSync(at("state/unlinked"), at("state/api_down"));
  assertEquals(await release(), [1, 0, 0]);
  assertEquals(errors, "Cannot publish: JSR does not answer (503), so run this job again\n");
  Deno.renameSync(at("state/api_down"), at("state/npm_down"));
  assertEquals(await release(), [1, 0, 1]);
  Deno.removeSync(at("state/npm_down"));
  assertEquals(await release(), [0, 1, 1]);

  for (const name of ["npm", "jsr"]) Deno.removeSync(at(`state/${name}`));
  Deno.writeTextFileSync(at("state/jsr_down"), "");
  assertEquals(await release(), [1, 1, 0]);
  Deno.removeSync(at("state/jsr_down"));
  assertEquals(await release(), [0, 1, 1]);

  for (const name of ["npm", "jsr"]) Deno.removeSync(at(`state/${name}`));
  Deno.writeTextFileSync(at("state/too_large"), "");
  assertEquals(await release(), [1, 0, 1]);
});
