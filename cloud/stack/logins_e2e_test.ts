// @ts-nocheck: tests need no type annotations.
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { folderWith } from "../testing/_test_folder.ts";
import { StartedStack } from "./_test_cli.ts";

const PAGES = ["", "api/status", "redis", "sql", "broker", "sharded", "search", "s3"];

/** Runs a stack with a console while `visit` gets its URL, and returns all that it has printed. */
async function withStack(services, visit) {
  using folder = folderWith({ "groundwork.yaml": `services:\n  console:${services}` });
  const config = `${folder.path}/groundwork.yaml`;
  const stack = new StartedStack(`${folder.path}/data`, ["--config", config]);
  let ended;
  try {
    const [, url] = await stack.until(/console +running +(\S+)[^]*stops everything/);
    await visit(url);
  } finally {
    stack.process.kill();
    ended = await stack.end();
  }
  return stack.output + ended.stderr;
}

ifAllowed.test("A console without a login hides the passwords that it bypasses", async () => {
  const services = `
  redis: { password: "it's sesame" }
  postgres: { password: "it's sesame" }
  broker: { users: { ada: "a@b/sesame" } }
  denokv: { password: open-sesame-token }
  elasticsearch: { password: sesame }
  s3: { secretKey: open-sesame }`;

  const printed = await withStack(services, async (url) => {
    const leaks = [];
    for (const page of PAGES) {
      const response = await fetch(url + page);
      if ((await response.text()).includes("sesame")) leaks.push(page);
      assertEquals(response.status, 200, page);
    }
    assertEquals(leaks, []);

    const body = new URLSearchParams({ command: "CONFIG GET require*" });
    const reply = await (await fetch(`${url}redis`, { method: "POST", body })).text();
    assertStringIncludes(reply, "requirepass");
    assert(!reply.includes("sesame"));
  });

  const [, names] = /console has no login, and bypasses the password of (.*?)\./.exec(printed);
  assertEquals(names.split(", ").sort(), services.match(/(?<=\n +)\w+/g).sort());
});

ifAllowed.test("`start` warns of an empty secret, and shows the default in its place", async () => {
  const printed = await withStack("\n  postgres:\n    password:", async (url) => {
    assertStringIncludes(await (await fetch(url)).text(), "postgres:postgres@");
  });

  assertMatch(printed, /"password" of postgres is empty/);
  assert(!printed.includes("bypasses"));
});
