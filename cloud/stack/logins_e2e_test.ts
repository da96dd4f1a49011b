// @ts-nocheck: tests need no type annotations.
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { testInNamespaces } from "../installed/_test_namespaces.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { run, StartedStack } from "./_test_cli.ts";

/** Runs a stack with a console while `visit` gets its URL, and returns all that it has printed. */
async function withStack(services, visit, args = []) {
  using folder = folderWith({ "groundwork.yaml": `services:\n  console:${services}` });
  const config = `${folder.path}/groundwork.yaml`;
  const stack = new StartedStack(`${folder.path}/data`, ["--config", config, ...args]);
  let ended;
  try {
    const [, url] = await stack.until(/console +running +(\S+)[^]*stops everything/);
    await visit(url, `${folder.path}/data`);
  } finally {
    stack.process.kill();
    ended = await stack.end();
  }
  return stack.output + ended.stderr;
}

async function statusOf(url, init) {
  const response = await fetch(url, init);
  await response.body?.cancel();
  return response.status;
}

/** Checks that a console takes the password in its printed URL, and nothing without it. */
async function assertLogin(printed) {
  const { port, username, password } = new URL(printed);
  const url = `http://127.0.0.1:${port}/redis`;
  const command = { method: "POST", body: new URLSearchParams({ command: "FLUSHALL" }) };
  const headers = { authorization: `Basic ${btoa(`${username}:${password}`)}` };
  assertEquals([await statusOf(url, command), await statusOf(url, { ...command, headers })], [
    401,
    200,
  ]);
}

ifAllowed.test("`start` makes up a password for the console if a service has one", async () => {
  const printed = await withStack(
    "\n  redis: { password: sesame }\n  git:",
    async (url, dataDir) => {
      await assertLogin(url);
      assertStringIncludes((await run(["status", "--data", dataDir])).stdout, url);
      const { stderr } = await run(["backup", `${dataDir}.tar`, "--data", dataDir]);
      assertEquals(stderr.includes("Not in the backup"), false, stderr);
    },
  );
  assertMatch(printed, /git push http:\/\/admin:\w{24}@|git clone http:\/\/admin:\w{24}@/);
});

testInNamespaces("`start` listens beyond loopback only if no service is open", async () => {
  const refused = [
    ["redis: { password: sesame }\n  s3:\n  console:", "s3"],
    ["mail: { users: { ada: sesame } }", "mail"],
    ["git:", "git, console"],
  ];
  for (const [services, names] of refused) {
    using folder = folderWith({ "groundwork.yaml": `services:\n  ${services}` });
    const { code, stderr } = await run(["start", "--host", "0.0.0.0"], {}, undefined, folder.path);
    assertEquals(code, 2, stderr);
    assertStringIncludes(stderr, `without a password for ${names}: pass --password-file`);
  }
  await withStack("\n  redis: { password: sesame }", assertLogin, ["--host", "0.0.0.0"]);
});
