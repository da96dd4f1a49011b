// @ts-nocheck: tests need no type annotations
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { Readable } from "node:stream";
import { S3 } from "npm:@aws-sdk/client-s3@3.1194.0";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { findProgram } from "../../../_internal/testing/programs.ts";
import { exchange } from "../../../servers/s3/_test_client.ts";
import { projectWith } from "../../compose/_test_project.ts";
import { Stack } from "../../stack/stack.ts";
import { startS3 } from "../../testing/mod.ts";
import { s3Service } from "./service.ts";

/** With all of these given, the SDK looks for no credentials and dials nothing else. */
function clientOf({ env }, secretAccessKey = env.AWS_SECRET_ACCESS_KEY) {
  const client = new S3({
    endpoint: env.AWS_ENDPOINT_URL_S3,
    region: env.AWS_REGION,
    credentials: { accessKeyId: env.AWS_ACCESS_KEY_ID, secretAccessKey },
    defaultsMode: "standard",
    maxAttempts: 1,
    requestHandler: { httpAgent: { keepAlive: false } },
  });
  return Object.assign(client, { [Symbol.dispose]: () => client.destroy() });
}

Deno.test("AWS's SDK uses `startS3()` and its forks, across a reset and a jump of the clock", async () => {
  await using server = await startS3({ buckets: ["photos"] });
  using s3 = clientOf(server);
  const object = { Bucket: "photos", Key: "März/a b+c.txt" };
  const read = async (client) => await (await client.getObject(object)).Body.transformToString();

  // A stream goes in chunks, with its checksum in a trailer.
  const Body = Readable.from([new TextEncoder().encode("hello")]);
  await s3.putObject({ ...object, Body, ContentLength: 5 });
  assertEquals(await read(s3), "hello");
  using stranger = clientOf(server, "a wrong secret");
  assertEquals((await assertRejects(() => read(stranger))).name, "SignatureDoesNotMatch");

  await using fork = await server.fork();
  using forked = clientOf(fork);
  await fork.advanceTime(86_400_000);
  const { UploadId } = await forked.createMultipartUpload(object);
  const { ETag } = await forked.uploadPart({ ...object, UploadId, PartNumber: 1, Body: "parts" });
  const MultipartUpload = { Parts: [{ PartNumber: 1, ETag }] };
  await forked.completeMultipartUpload({ ...object, UploadId, MultipartUpload });
  assertEquals([await read(s3), await read(forked)], ["hello", "parts"]);
  const { Contents: [{ Key, LastModified }] } = await forked.listObjectsV2({ Bucket: "photos" });
  assertEquals([Key, LastModified > Date.now()], [object.Key, true]);

  await server.reset();
  assertEquals((await assertRejects(() => read(s3))).name, "NoSuchKey");
});

Deno.test("a stack's objects are in its backup, and its password is the secret key", async () => {
  using folder = temporaryFolder();
  const copy = join(folder.path, "copy");
  const body = "x".repeat(100_000);
  {
    const service = s3Service({ port: 0, buckets: ["box"] });
    await using stack = new Stack([service], { dataDir: join(folder.path, "data") });
    await stack.start();
    await exchange(service.endpoints[0].url, "PUT /box/a", { body, secretKey: "minioadmin" });
    Deno.mkdirSync(join(copy, "s3"), { recursive: true });
    await service.backup(join(copy, "s3"));
  }

  // The port that it had is taken, which must not fail the start.
  using taken = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  Deno.writeTextFileSync(join(copy, "ports.json"), JSON.stringify({ s3: taken.addr.port }));
  const service = s3Service();
  await using stack = new Stack([service], { dataDir: copy, password: "hush", log() {} });
  await stack.start();
  await service.verify();

  const get = (secretKey) => exchange(service.endpoints[0].url, "GET /box/a", { secretKey });
  assertEquals((await get("hush")).text, body);
  assertEquals((await get("minioadmin")).outcome, "SignatureDoesNotMatch");
});

const COMPOSE_FILE = `services:
  minio:
    image: minio/minio
    command: server /data --console-address :9001
    environment: { MINIO_ROOT_USER: app, MINIO_ROOT_PASSWORD: a-long-secret }
    ports: ["9000"]
    healthcheck: { test: [CMD, mc, ready, local], interval: 1s }
  setup:
    image: minio/mc
    depends_on: { minio: { condition: service_healthy } }
    volumes: [./seed:/seed]
    entrypoint: >
      /bin/sh -ec "
      until /usr/bin/mc alias set store http://minio:9000 app a-long-secret; do sleep 1; done;
      mc mb store/assets;
      mc mb --ignore-existing store/assets;
      mc cp --recursive /seed/ store/assets/;
      mc anonymous set public store/assets/open/;
      "
`;

/** Each file must find the seed, and none of the other's upload. */
const PARALLEL_TEST = `
const { deepEqual } = require("node:assert");
require("node:test")("objects", async () => {
  const url = process.env.AWS_ENDPOINT_URL_S3 + "/assets/";
  const page = await fetch(url + "open/a.html");
  deepEqual([await page.text(), page.headers.get("content-type")], ["<p>", "text/html"]);
  deepEqual((await fetch(url + "private.txt")).status, 403);
  const init = { method: "PUT", body: "mine", headers: { "if-none-match": "*" } };
  deepEqual((await fetch(url + "open/new", init)).status, 200);
});`;

Deno.test("`mc` prepares MinIO's image, and each parallel test gets a fork of that", {
  ignore: !findProgram("node"),
}, async () => {
  await using project = projectWith({
    "compose.yaml": COMPOSE_FILE,
    "seed/open/a.html": "<p>",
    "seed/private.txt": "secret",
    "a.test.js": PARALLEL_TEST,
    "b.test.js": PARALLEL_TEST,
  });
  const words = "run --compose --parallel=2 --isolate file -- node --test --test-reporter=tap";
  assertMatch(await project.ok(words), /^# pass 2$/m);
});
