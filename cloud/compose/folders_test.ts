// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertStringIncludes, assertThrows } from "@std/assert";
import { join, resolve } from "@std/path";
import { existsSync } from "node:fs";
import process from "node:process";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { ComposeError } from "../compose_file/compose_error.ts";
import { formatTemporaryHost, HOST_VARIABLE } from "../host/project_channel.ts";
import { userProjectsFolder } from "../stack/user_folder.ts";
import {
  commandFor,
  findProjectFolder,
  findStackFolder,
  hasService,
  withRunningFiles,
} from "./folders.ts";
import {
  compose,
  enterFolder,
  enterShop,
  FakeHost,
  groundwork,
  pretendRunning,
  SHOP,
} from "./_test_commands.ts";

const REDIS = "services: { db: { image: redis } }";

function stackOf(project: string): string {
  return join(".groundwork", project);
}

function runningFrom(...files: string[]) {
  return { compose: { paths: files.map((file) => resolve(file)), services: [], env: {} } };
}

Deno.test("`commandFor()` repeats the options that name the project", () => {
  assertEquals(commandFor("down", {}), commandLine("down"));
  const options = { files: ["a.yaml"], envFiles: ["b.env"], name: "shop", folder: "c" };
  assertEquals(
    commandFor("down", options),
    commandLine("down --file a.yaml --env-file b.env --project-name shop --project-directory c"),
  );
});

ifAllowed.test("a project's stack is in the user's folder under its plain name, unless it has a `.groundwork`", () => {
  using _ = enterFolder({
    "compose.yaml": `name: My.Shop\n${REDIS}`,
    ".groundwork/_data/of_start": "",
    "sub/other.yaml": REDIS,
    "sub/.groundwork/sub/stack.lock": "",
  });
  const usersOf = (project) => join(userProjectsFolder(), project);
  assertEquals(findProjectFolder({}), usersOf("myshop"));
  assertEquals(findProjectFolder({ name: "..." }), usersOf("default"));
  assertEquals(findStackFolder({ files: ["sub/other.yaml"] }), join("sub", stackOf("sub")));
  assertThrows(() => findProjectFolder({ files: ["none.yaml"] }), ComposeError, "none.yaml");
  assertEquals([hasService("db"), hasService("app")], [true, false]);

  Deno.chdir("sub");
  assertEquals(findProjectFolder({}), usersOf("myshop"));
});

ifAllowed.test("without a usable file, a command means the project that runs or has run", async () => {
  using _ = enterFolder({ "compose.yaml": "[", "a.yaml": REDIS });
  assertEquals([hasService("db"), findProjectFolder({}), findStackFolder({})], [
    false,
    undefined,
    "data",
  ]);

  Deno.mkdirSync(stackOf("never"), { recursive: true });
  for (const name of ["_data", "a"]) (await pretendRunning(name, {}))[Symbol.dispose]();
  Deno.removeSync(stackOf("_data"), { recursive: true });
  assertEquals([findStackFolder({}), withRunningFiles({})], [stackOf("a"), {}]);

  using _b = await pretendRunning("b", runningFrom("a.yaml"));
  assertEquals(findStackFolder({}), stackOf("b"));
  assertEquals(findProjectFolder({ name: "a" }), stackOf("a"));
  assertEquals(withRunningFiles({}), { files: ["a.yaml"], name: "b" });
  assertEquals(withRunningFiles({ files: ["other.yaml"] }), { files: ["other.yaml"] });

  // The stack of `start` is no project, and comes first while it runs.
  using _own = await pretendRunning("_data", {});
  assertEquals([findProjectFolder({}), findStackFolder({})], [stackOf("b"), stackOf("_data")]);
  using _c = await pretendRunning("c", {});
  assertThrows(() => findProjectFolder({}), Error, "Several projects run");
});

ifAllowed.test("a variable that is not set gets one warning", async () => {
  const name = `UNSET_${crypto.randomUUID().slice(0, 8)}`;
  using _ = enterFolder({ "compose.yaml": `services: { db: { image: "redis$${name}" } }` });
  const warning = `Warning: The variable ${name} is not set, and counts as empty.`;
  assertEquals((await compose("config -q")).stderr, warning);
  assertEquals((await compose("config -q")).stderr, "");
});

ifAllowed.test("where nothing runs, only a command that creates something leaves a folder", async () => {
  using _ = enterFolder({ "compose.yaml": `name: shop\n${REDIS}` });
  for (const words of ["ps -q", "stop", "down"]) {
    assertEquals(await compose(words), { code: 0, stdout: "", stderr: "" });
  }
  const folder = join(userProjectsFolder(), "shop");
  assertEquals(existsSync(folder), false);

  assertEquals((await compose("create")).code, 0);
  // Only a stack in the background writes a log.
  const has = (name) => existsSync(join(folder, name));
  assertEquals([has("stack.lock"), has("stack.log")], [true, false]);
  assertEquals((await compose("ps --all --format {{.State}}")).stdout, "created");
});

ifAllowed.test("the short forms refuse a project that runs already, or from another file", async () => {
  await using _ = await enterShop(SHOP, { "other.yaml": `name: shop\n${REDIS}` });
  assertMatch((await groundwork("up")).stderr, /^The project runs already \(process \d+\)/);
  assertStringIncludes(
    (await groundwork("down -f other.yaml")).stderr,
    `runs from compose.yaml; stop it with "${commandLine("stop --file compose.yaml")}"`,
  );
  assertEquals((await compose("-f other.yaml down")).code, 0);
});

ifAllowed.test("a command waits for a host that ends with it", async () => {
  using _ = enterFolder({ "compose.yaml": `name: shop\n${REDIS}` });
  const ending = Promise.withResolvers();
  const server = await new FakeHost().serve(() => {
    setTimeout(ending.resolve, 30);
    return true;
  });
  const { compose: info } = runningFrom("compose.yaml");
  const lock = await pretendRunning("shop", { compose: { ...info, host: server.address } });
  let hasEnded = false;
  const ended = ending.promise.then(() => {
    lock[Symbol.dispose]();
    hasEnded = true;
  });

  await compose("stop");
  const hasWaited = hasEnded;
  await Promise.all([ended, server.close()]);
  assertEquals(hasWaited, true);
});

ifAllowed.test("a stack of another build is refused, with the command that stops it", async () => {
  using _ = enterFolder({ "compose.yaml": `name: shop\n${REDIS}` });
  using _lock = await pretendRunning("shop", { ...runningFrom("compose.yaml"), build: undefined });
  for (const words of ["ps", "stop", "up -d"]) {
    const { code, stderr } = await compose(words);
    assertEquals(code, 1, words);
    assertMatch(stderr, /^Another build .* stop --data \S*\.groundwork.shop/, words);
  }
});

ifAllowed.test("under `run --docker`, `compose` uses the temporary host and the short forms do not", async () => {
  using folder = enterFolder({ "compose.yaml": `name: shop\n${REDIS}` });
  const host = new FakeHost();
  const server = await host.serve();
  process.env[HOST_VARIABLE] = formatTemporaryHost({ ...server.address, folder: folder.path });
  try {
    await compose("up -d");
    assertEquals([[...host.views.keys()], existsSync(".groundwork")], [["db"], false]);
    assertEquals((await groundwork("down")).stdout, "Nothing runs.");
    assertEquals(host.take("remove"), undefined);
  } finally {
    delete process.env[HOST_VARIABLE];
    await server.close();
  }
});
