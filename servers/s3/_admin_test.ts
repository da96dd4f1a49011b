import { assertEquals } from "@std/assert";
import { createHmac } from "node:crypto";
import { MemoryFileSystem } from "../../_internal/disk/memory_file_system.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { CREDENTIALS, TestS3 } from "./_test_client.ts";
import { presignedUrl } from "./presigned_url.ts";

const MINIO = { flavor: "minio" } as const;
const ADA = { accessKey: "ada", secretKey: "ada-secret" };
const NEW_USER = JSON.stringify({ name: ADA.accessKey, secretKey: ADA.secretKey });
const RULES = "<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status>" +
  "<Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>";

async function setUp(s3: TestS3, policy = "readonly"): Promise<void> {
  await s3.send("PUT /box/a", "x");
  await s3.send("PUT /box?lifecycle", RULES);
  await s3.send("POST /_admin/CreateUser", NEW_USER);
  await s3.send(
    "POST /_admin/AttachUserOrGroupPolicy",
    JSON.stringify({ name: "ada", names: [policy], change: "replace" }),
  );
}

async function download(s3: TestS3, credentials = ADA): Promise<string | number> {
  const grant = { endpoint: "http://localhost", bucket: "box", key: "a", expiresSeconds: 3_600 };
  return (await s3.anonymous(`GET ${presignedUrl(credentials, grant)}`)).outcome;
}

async function upload(s3: TestS3, { accessKey, secretKey } = ADA): Promise<string | number> {
  const conditions = [{ bucket: "box" }, { key: "b" }];
  const policy = btoa(JSON.stringify({ expiration: "2999-01-01T00:00:00Z", conditions }));
  const form = new FormData();
  form.set("key", "b");
  form.set("AWSAccessKeyId", accessKey);
  form.set("policy", policy);
  form.set("signature", createHmac("sha1", secretKey).update(policy).digest("base64"));
  form.set("file", new Blob(["x"]));
  return (await s3.anonymous("POST /box", form)).outcome;
}

Deno.test("a user's policies bind its presigned URLs and forms", async () => {
  await using s3 = await TestS3.open(MINIO);
  await setUp(s3, "readonly");
  assertEquals([await download(s3), await upload(s3)], [200, "AccessDenied"]);
  await setUp(s3, "writeonly");
  assertEquals([await download(s3), await upload(s3)], ["AccessDenied", 204]);

  const mixed = { ...ADA, accessKey: CREDENTIALS.accessKey };
  for (const use of [download, upload]) assertEquals(await use(s3, mixed), "SignatureDoesNotMatch");
});

Deno.test("anonymous clients, web pages and malformed requests create no user", async () => {
  await using s3 = await TestS3.open(MINIO);
  const line = "POST /_admin/CreateUser";
  assertEquals((await s3.anonymous(line, NEW_USER)).outcome, "AccessDenied");
  assertEquals(await s3.outcome(line, NEW_USER, { origin: "http://localhost" }), "AccessDenied");
  for (const body of ["", "null", '{"name":"ada","secretKey":123456789}']) {
    assertEquals(await s3.outcome(line, body), "InvalidArgument", body);
  }
  assertEquals(await download(s3), "InvalidAccessKeyId");
});

ifAllowed.test("users and lifecycle rules survive a copy, a backup and a power cut", async () => {
  const check = async (opened: Promise<TestS3>) => {
    await using s3 = await opened;
    assertEquals([await download(s3), await s3.read("/box?lifecycle")], [200, RULES]);
  };

  await using inMemory = await TestS3.open(MINIO);
  await setUp(inMemory);
  await check(TestS3.open({ ...MINIO, image: structuredClone(inMemory.store.capture()) }));

  using folder = temporaryFolder();
  await using onDisk = await TestS3.open(MINIO, `${folder.path}/data`);
  await setUp(onDisk);
  await onDisk.store.backup(`${folder.path}/backup`);
  await check(TestS3.open(MINIO, `${folder.path}/backup`));

  const fileSystem = new MemoryFileSystem({ record: true });
  await using running = await TestS3.open({ ...MINIO, fileSystem }, "/data");
  await setUp(running);
  await check(TestS3.open({ ...MINIO, fileSystem: fileSystem.crash(() => 0) }, "/data"));
});
