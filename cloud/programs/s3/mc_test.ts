import { assertEquals, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { S3Server } from "../../../servers/s3/mod.ts";
import { run } from "../_test_run.ts";
import { findUnsupported } from "../find_unsupported.ts";

const LOGIN = "mc alias set s http://minio:9000 app a-long-secret >/dev/null";

async function startMinio() {
  const options = {
    accessKey: "app",
    password: "a-long-secret",
    flavor: "minio",
  } as const;
  const server = await S3Server.start({ port: 0, ...options });
  const { hostname, port } = server;
  return Object.assign(server, { guest: { resolve: () => ({ hostname, port }) } });
}

ifAllowed.test("`mc` copies files to buckets and back, and removes them", async () => {
  await using minio = await startMinio();
  const script = `set -e; ${LOGIN}
    mkdir seed seed/sub; echo one > seed/a.txt; echo two > "seed/sub/b c"
    { mc mb s/box; mc cp seed/a.txt s/box; mc cp -r seed s/box/all; mc mirror seed s/box/copy; } >/dev/null
    mc rm --recursive --force s/box/copy/sub/ >/dev/null
    mc find s/box
    mc cp "s/box/all/seed/sub/b c" back >/dev/null; cat back; mc cat s/box/a.txt
    mc rb --force s/box >/dev/null; mc ls s`;
  assertEquals(await run(script, minio.guest), {
    code: 0,
    stderr: "",
    stdout:
      "s/box/a.txt\ns/box/all/seed/a.txt\ns/box/all/seed/sub/b c\ns/box/copy/a.txt\ntwo\none\n",
  });
});

ifAllowed.test("`mc` fails for a wrong secret, an unknown alias and a bucket that exists", async () => {
  await using minio = await startMinio();
  const cases: [script: string, message: string][] = [
    ["mc alias set s http://minio:9000 app wrong", "signature"],
    ["mc mb other/box", "does not begin with an alias"],
    [`${LOGIN}; mc mb s/box; mc mb s/box`, "you already own it"],
  ];
  for (const [script, message] of cases) {
    const { code, stderr } = await run(script, minio.guest);
    assertEquals(code, 1, script);
    assertStringIncludes(stderr, message);
  }
});

Deno.test("a script is checked for the commands that `mc` lacks", () => {
  const check = (script: string) =>
    findUnsupported(["sh", "-c", script], { env: {}, pathOf: () => undefined });
  assertEquals(check("mc config host add s $URL a b; mc policy download s/$NAME"), undefined);
  assertEquals(
    check("mc admin policy $VERB s; mc admin policy attach s a --user=$NAME"),
    undefined,
  );
  for (const line of ["mc event", "mc ilm rule edit", "mc admin config", "mc mb --with-lock"]) {
    assertEquals(check(`${line} $TARGET`), `${line} is not supported`);
  }
});

ifAllowed.test("`mc` takes the spellings of older versions", async () => {
  await using minio = await startMinio();
  const script = `set -e; {
      mc config host add --quiet s http://minio:9000 app a-long-secret S3v4
      mc mb s/box; mc policy download s/box; mc ilm add --id old --expiry-days 3 s/box
      mc anonymous get-json s/box >policy; mc admin policy add s own policy
      mc admin user add s ada ada-secret readonly; mc admin policy update s own user=ada
    } >/dev/null
    mc policy list s/box; mc admin user info s ada | grep Policy; mc ilm ls s/box`;
  assertEquals((await run(script, minio.guest)).stdout.split("\n"), [
    "box/* => readonly",
    "PolicyName: own,readonly",
    '{"Expiration":{"Days":3},"ID":"old","Status":"Enabled"}',
    "",
  ]);
});
