import { assertEquals } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { systemClock } from "../../_internal/time.ts";
import { CREDENTIALS, TestS3 } from "./_test_client.ts";
import { FLAVOR_NAMES } from "./options.ts";
import { presignedUrl } from "./presigned_url.ts";

function policyOf(Effect: string, resource = "box/*"): string {
  const Statement = {
    Effect,
    Principal: "*",
    Action: "s3:GetObject",
    Resource: `arn:aws:s3:::${resource}`,
  };
  return JSON.stringify({ Version: "2012-10-17", Statement });
}

function newForm(): FormData {
  const form = new FormData();
  form.set("key", "form");
  form.set("file", new Blob(["x"], { type: "image/png" }));
  return form;
}

async function uploadForm(s3: TestS3): Promise<string | null> {
  await s3.send("POST /box", newForm());
  return (await s3.send("GET /box/form")).headers.get("content-type");
}

async function useExpiredUrl(s3: TestS3): Promise<number> {
  const grant = { endpoint: "http://localhost", bucket: "box", key: "a", expiresSeconds: 1 };
  return (await s3.anonymous(`GET ${presignedUrl(CREDENTIALS, grant)}`)).status;
}

function abortUpload(id: string): (s3: TestS3) => Promise<number> {
  return async (s3) => (await s3.send(`DELETE /box/a?uploadId=${id}`)).status;
}

const BINARY = "binary/octet-stream";
/** The answers are those of Amazon, MinIO, LocalStack and S3Mock. */
const CASES: [name: string, ask: (s3: TestS3) => Promise<unknown>, answers: unknown[]][] = [
  ["BUCKET.localhost", (s3) => s3.read("http://box.localhost/a"), [
    "x",
    "NoSuchBucket",
    "NoSuchBucket",
    "NoSuchBucket",
  ]],
  ["BUCKET.DOMAIN", (s3) => s3.read("http://box.s3.test/a"), ["x", "x", "x", "NoSuchBucket"]],
  ["an existing bucket", async (s3) => (await s3.send("PUT /box")).status, [200, 409, 200, 409]],
  ["aborting a missing upload", abortUpload("junk"), [404, 204, 404, 404]],
  ["aborting with a malformed ID", abortUpload("!!"), [404, 404, 404, 404]],
  ["a form's type", uploadForm, [BINARY, "image/png", BINARY, BINARY]],
  ["an unsigned form", async (s3) => (await s3.anonymous("POST /box", newForm())).status, [
    403,
    400,
    403,
    403,
  ]],
  ["an expired URL", useExpiredUrl, [403, 403, 403, 200]],
  ["a policy without objects", (s3) => s3.outcome("PUT /box?policy", policyOf("Allow", "box")), [
    "MalformedPolicy",
    "MalformedPolicy",
    204,
    "NotImplemented",
  ]],
  ["Deny", (s3) => s3.send("PUT /box?policy", policyOf("Deny")).then(() => s3.read("/box/a")), [
    "AccessDenied",
    "x",
    "x",
    "x",
  ]],
];

Deno.test("each flavor follows its own rules", async () => {
  for (const flavor of FLAVOR_NAMES) {
    // RustFS differs from Amazon only in its users.
    const index = FLAVOR_NAMES.indexOf(flavor === "rustfs" ? "amazon" : flavor);
    const clock = new ManualClock(systemClock.now() + 3_600_000);
    await using s3 = await TestS3.open({ flavor, clock, domains: ["s3.test"] });
    await s3.send("PUT /box/a", "x");
    for (const [name, ask, answers] of CASES) {
      assertEquals(await ask(s3), answers[index], `${flavor}: ${name}`);
    }
  }
});

ifAllowed.test("as LocalStack, a bucket of an earlier run can be created once more", async () => {
  using folder = temporaryFolder();
  const options = { flavor: "localstack", region: "eu-west-1" } as const;
  for (const run of ["first", "second"]) {
    await using s3 = await TestS3.open(options, folder.path);
    assertEquals(await s3.outcome("PUT /new"), 200, run);
    assertEquals(await s3.outcome("PUT /new"), "BucketAlreadyOwnedByYou", run);
  }
});

Deno.test("under a well-known password, pages may use the `hostnames` and no others", async () => {
  await using s3 = await TestS3.open({
    flavor: "minio",
    password: "minioadmin",
    hostnames: ["Files.test"],
  });
  await s3.store.updateBucket("box", { policy: policyOf("Allow") });
  const ask = async (host: string) =>
    (await s3.anonymous(`GET http://${host}/box/a`, undefined, { origin: `http://${host}` }))
      .outcome;
  assertEquals([await ask("files.test"), await ask("other.test")], [
    "NoSuchKey",
    "MisdirectedRequest",
  ]);
});

Deno.test("Amazon's public access block refuses new grants, and suspends the old ones", async () => {
  await using s3 = await TestS3.open();
  const acl = { "x-amz-acl": "public-read" };
  const grant = () =>
    Promise.all([
      s3.outcome("PUT /box/acl", "x", acl),
      s3.outcome("PUT /box?policy", policyOf("Allow", "box/policy")),
    ]);
  const read = () =>
    Promise.all(
      ["acl", "policy"].map(async (key) => (await s3.anonymous(`GET /box/${key}`)).outcome),
    );
  await s3.send("PUT /box/policy", "x");
  await grant();

  const names = [
    "BlockPublicAcls",
    "BlockPublicPolicy",
    "IgnorePublicAcls",
    "RestrictPublicBuckets",
  ];
  for (const [index, name] of names.entries()) {
    const root = "PublicAccessBlockConfiguration";
    await s3.send("PUT /box?publicAccessBlock", `<${root}><${name}>true</${name}></${root}>`);
    const expected: (string | number)[] = [200, 204, 200, 200];
    assertEquals([...await grant(), ...await read()], expected.with(index, "AccessDenied"), name);
  }
  await s3.send("DELETE /box?publicAccessBlock");
  assertEquals(await read(), [200, 200]);
});

Deno.test("Amazon tells that a key is missing only to a client that may list", async () => {
  await using s3 = await TestS3.open();
  const policy = JSON.parse(policyOf("Allow"));
  await s3.send("PUT /box?policy", JSON.stringify(policy));
  assertEquals((await s3.anonymous("GET /box/missing")).outcome, "AccessDenied");
  assertEquals(await s3.outcome("GET /box/missing"), "NoSuchKey");

  const listing = { ...policy.Statement, Action: "s3:ListBucket", Resource: "arn:aws:s3:::box" };
  policy.Statement = [policy.Statement, listing];
  await s3.send("PUT /box?policy", JSON.stringify(policy));
  assertEquals((await s3.anonymous("GET /box/missing")).outcome, "NoSuchKey");
});
