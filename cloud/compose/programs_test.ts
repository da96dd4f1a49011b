// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { existsSync } from "node:fs";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { compose, enterShop, groundwork } from "./_test_commands.ts";

const FILE = `services:
  db: { image: "redis:7", environment: { WHO: db } }
  tool:
    image: "redis:7"
    entrypoint: [echo, entry]
    command: [usual]
    environment: { WHO: tool, UNSET_IN_THE_TEST: null }
    working_dir: /in
    volumes: ["./in:/in:ro", "/anonymous"]
    depends_on: [db]
  app: { image: nginx }`;
const FILES = { "in/note": "inside", "more/note": "besides" };

ifAllowed.test("`exec` runs a command with a container's variables, and those of its options", async () => {
  await using _ = await enterShop(FILE, FILES);
  await compose("up -d db");
  const cases = [
    [["exec", "db", "sh", "-c", "echo $WHO; exit 4"], 4, "db"],
    [["exec", "-e", "WHO=a=b", "-Tw", "/tmp", "db", "sh", "-c", "echo $WHO; pwd"], 0, "a=b\n/tmp"],
    [["exec", "-eWHO=me", "--env=TZ", "db", "--", "sh", "-c", "echo $WHO"], 0, "me"],
    [
      ["exec", "-e", "UNSET_IN_THE_TEST", "db", "sh", "-c", "echo ${UNSET_IN_THE_TEST-no}"],
      0,
      "no",
    ],
    [["exec", "-Te=WHO=me", "-uredis", "--workdir", "/", "db", "sh", "-c", "echo $WHO"], 0, "me"],
    [["exec", "--", "db", "echo", "-T"], 0, "-T"],
    [["exec", "-d", "db", "sh", "-c", "echo unseen; exit 4"], 0, ""],
  ];
  for (const [words, code, stdout] of cases) {
    assertEquals(await compose(words), { code, stdout, stderr: "" }, words.join(" "));
  }
  assertEquals((await groundwork("exec db echo short")).stdout, "short");
});

ifAllowed.test("`exec` and `run` say what is missing, and leave other images alone", async () => {
  await using _ = await enterShop(FILE, FILES);
  const cases = [
    ["exec", 2, "The name of a service is missing"],
    ["exec db", 2, "A command is missing"],
    ["exec app ls", 1, "The service app does not run here"],
    ["run app ls", 1, "The service app does not run here"],
    ["run db", 2, "run starts no server: start db with up"],
    ["run -v data:/data db ls", 2, '--volume needs ./FOLDER:/PATH, not "data:/data"'],
  ];
  for (const [words, code, message] of cases) {
    const outcome = await compose(words);
    assertEquals(outcome.code, code, words);
    assertStringIncludes(outcome.stderr, message);
  }
  for (const word of ["exec", "run"]) {
    assertMatch((await compose(`${word} -T --help`)).stdout, /--workdir/);
  }
});

ifAllowed.test("`run` starts what a service depends on, and takes its entry point and mounts", async () => {
  await using host = await enterShop(FILE, FILES);
  assertEquals((await compose("run --rm tool")).stdout, "entry usual");
  assertEquals(host.take("up").specs.map(({ service }) => service), ["db"]);

  const shell = ["run", "--no-deps", "--entrypoint", "sh -c"];
  const cases = [
    [["run", "--no-deps", "tool", "other"], "entry other"],
    [["run", "--no-deps", "--entrypoint", "echo own", "tool"], "own"],
    [[...shell, "tool", "echo $WHO ${UNSET_IN_THE_TEST-unset}; cat note"], "tool unset\ninside"],
    [[...shell, "-v", "./more:/more", "tool", "cat /more/note"], "besides"],
  ];
  for (const [words, stdout] of cases) {
    assertEquals(await compose(words), { code: 0, stdout, stderr: "" }, words.join(" "));
  }
  assertEquals(host.take("up"), undefined);

  assertMatch((await compose([...shell, "tool", "echo x > /in/new"])).stderr, /Read-only/i);
  assertEquals(existsSync("in/new"), false);
});

ifAllowed.test("`run` takes a set-up container whose image is not a server's", async () => {
  await using _ = await enterShop(`services:
  db: { image: "redis:7" }
  greet: { image: alpine, entrypoint: [echo, hello], command: [you] }
  wait: { image: busybox, command: [echo, waited] }`);
  assertEquals((await compose("run --rm greet")).stdout, "hello you");
  assertEquals((await compose("run --rm greet me")).stdout, "hello me");
  assertEquals((await compose("run --rm wait echo other")).stdout, "other");
});
