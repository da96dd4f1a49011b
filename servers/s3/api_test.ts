import { assert, assertEquals, assertGreater, assertStringIncludes } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { encodePath } from "./_signing.ts";
import { exchange, TestS3, textsIn } from "./_test_client.ts";
import { withAnonymousLevel } from "./anonymous_access.ts";
import { S3Server } from "./mod.ts";

function versioning(status: string): string {
  return `<VersioningConfiguration><Status>${status}</Status></VersioningConfiguration>`;
}

Deno.test("an object keeps its description, and a copy takes or replaces that", async () => {
  await using s3 = await TestS3.open();
  const described = {
    "content-type": "text/csv",
    "x-amz-meta-by": "Ada",
    "x-amz-tagging": "a=1+2",
  };
  await s3.send("PUT /box/a", "hello", described);
  const describe = async (key: string) => {
    const { headers, text } = await s3.send(`GET /box/${key}`);
    const tags = textsIn(await s3.send(`GET /box/${key}?tagging`), "Value");
    return [text, headers.get("content-type"), headers.get("x-amz-meta-by"), tags];
  };

  const source = { "x-amz-copy-source": "/box/a" };
  await s3.send("PUT /box/b", "", source);
  await s3.send("PUT /box/c", "", {
    ...source,
    "x-amz-metadata-directive": "REPLACE",
    "content-type": "a/b",
  });
  assertEquals(await s3.outcome("PUT /box/a", "", source), "InvalidRequest");
  await s3.send("DELETE /box/a");
  assertEquals(await describe("b"), ["hello", "text/csv", "Ada", ["1 2"]]);
  assertEquals(await describe("c"), ["hello", "a/b", null, ["1 2"]]);
  assertEquals(await s3.outcome("GET /box/b?response-content-type=a%0D%0Ab"), "InvalidArgument");
});

Deno.test("reads take ranges and conditions", async () => {
  await using s3 = await TestS3.open();
  const etag = (await s3.send("PUT /box/a", "0123456789")).headers.get("etag")!;
  const cases: [Record<string, string>, string | number][] = [
    [{ range: "bytes=2-4" }, "234"],
    [{ range: "bytes=8-99" }, "89"],
    [{ range: "bytes=-3" }, "789"],
    [{ range: "bytes=4-2" }, "0123456789"],
    [{ range: "bytes=10-" }, "InvalidRange"],
    [{ range: "bytes=0-0", "if-range": '"other"' }, "0123456789"],
    [{ "if-none-match": etag }, 304],
    [{ "if-match": '"other"' }, "PreconditionFailed"],
    [{ "if-unmodified-since": new Date(0).toUTCString() }, "PreconditionFailed"],
  ];
  for (const [headers, expected] of cases) {
    assertEquals(await s3.read("/box/a", headers), expected, JSON.stringify(headers));
  }
});

Deno.test("of conditional writes that race, one wins", async () => {
  await using s3 = await TestS3.open();
  const race = async (headers: Record<string, string>, round: string) => {
    const bodies = ["a", "b", "c"].map((name) => name + round);
    const outcomes = await Promise.all(
      bodies.map((body) => s3.outcome("PUT /box/lock", body, headers)),
    );
    assertEquals(outcomes.toSorted(), [200, "PreconditionFailed", "PreconditionFailed"]);
    assertEquals(await s3.read("/box/lock"), bodies[outcomes.indexOf(200)]);
  };

  await race({ "if-none-match": "*" }, "1");
  await race({ "if-match": (await s3.send("HEAD /box/lock")).headers.get("etag")! }, "2");
});

ifAllowed.test("a key is data, whatever it looks like", async () => {
  using folder = temporaryFolder();
  await using server = await S3Server.start({ port: 0, dataDir: `${folder.path}/data` });
  await exchange(server.url, "PUT /box");
  const keys = ["../../x", "/a", "a", "a/", "a/../b", "a//b", "a\\b", "b", "c+ %?#<&>", "é", "😀"];
  for (const key of keys) await exchange(server.url, `PUT /box/${encodePath(key)}`, { body: key });

  for (const key of keys) {
    assertEquals((await exchange(server.url, `GET /box/${encodePath(key)}`)).text, key);
  }
  const listing = await exchange(server.url, "GET /box?encoding-type=url");
  assertEquals(textsIn(listing, "Key").map(decodeURIComponent), keys);
  assertEquals([...Deno.readDirSync(folder.path)].map(({ name }) => name), ["data"]);
  for (
    const [key, code] of [["%00", "InvalidArgument"], ["%ff", "InvalidURI"], [
      "é".repeat(513),
      "KeyTooLongError",
    ]]
  ) {
    assertEquals(
      (await exchange(server.url, `PUT /box/${key!.replaceAll("é", "%C3%A9")}`)).outcome,
      code,
    );
  }
});

/** Reads all pages of a listing, and returns the texts of some elements. */
async function listAll(
  s3: TestS3,
  query: string,
  markers: Record<string, string>,
  element: string,
) {
  const found: string[] = [];
  for (let resume = "";;) {
    const page = await s3.send(`GET /box?${query}&${resume}`);
    found.push(...textsIn(page, element));
    for (const [, prefix] of page.text.matchAll(/<CommonPrefixes><Prefix>(.*?)</g)) {
      found.push(prefix!);
    }
    if (textsIn(page, "IsTruncated")[0] === "false") return found;

    const next = Object.entries(markers).map(([name, tag]) => [name, textsIn(page, tag)[0] ?? ""]);
    resume = String(new URLSearchParams(next));
  }
}

const VERSION_MARKERS = {
  "key-marker": "NextKeyMarker",
  "version-id-marker": "NextVersionIdMarker",
};

Deno.test("versions and listings agree with a model (seeded)", async () => {
  const keys = ["a", "a.", "a/b", "a/c/d", "a0", "b/c"];
  let mostVersions = 0;
  for (const seed of drawSeeds(3, { first: 0 })) {
    const random = new Random(seed);
    await using s3 = await TestS3.open();
    const model = new Map(keys.map((key) => [key, [] as { id: string; text?: string }[]]));
    let status = "";

    for (let step = 0; step < 60; step++) {
      const key = keys[random.below(keys.length)]!;
      const versions = model.get(key)!;
      const without = (id: string) => versions.filter((version) => version.id !== id);
      const choice = random.below(10);
      if (choice === 0) {
        status = random.below(3) === 0 ? "Suspended" : "Enabled";
        await s3.send("PUT /box?versioning", versioning(status));
      } else if (choice <= 2 && versions.length > 0) {
        const { id } = versions[random.below(versions.length)]!;
        await s3.send(`DELETE /box/${key}?versionId=${id}`);
        model.set(key, without(id));
      } else {
        const text = choice <= 4 ? undefined : `text ${step}`;
        const { headers } = await s3.send(`${text ? "PUT" : "DELETE"} /box/${key}`, text);
        const id = headers.get("x-amz-version-id") ?? "null";
        model.set(key, text || status ? [{ id, ...text && { text } }, ...without(id)] : []);
      }
      const expected = model.get(key)![0]?.text ?? "NoSuchKey";
      assertEquals(await s3.read(`/box/${key}`), expected, `seed ${seed}, step ${step}`);
      mostVersions = Math.max(mostVersions, versions.length);
    }

    const ids = [...model.values()].flat().map(({ id }) => id);
    assertEquals(await listAll(s3, "versions&max-keys=2", VERSION_MARKERS, "VersionId"), ids);
    const visible = keys.filter((key) => model.get(key)![0]?.text);
    const rolledUp = [...new Set(visible.map((key) => key.replace(/\/.*/, "/")))];
    const token = { "continuation-token": "NextContinuationToken" };
    assertEquals(await listAll(s3, "list-type=2&max-keys=2", token, "Key"), visible);
    assertEquals(
      await listAll(s3, "delimiter=/&max-keys=1", { marker: "NextMarker" }, "Key"),
      rolledUp,
    );
  }
  if (IS_SHORT_FORM) assertGreater(mostVersions, 2);
});

Deno.test("a batch deletes its keys, and a bucket goes only when it is empty", async () => {
  await using s3 = await TestS3.open();
  for (const key of ["a%26b", "c"]) await s3.send(`PUT /box/${key}`, "x");
  assertEquals(await s3.outcome("DELETE /box"), "BucketNotEmpty");

  const batch = (keys: string[]) =>
    `<Delete>${keys.map((key) => `<Object><Key>${key}</Key></Object>`).join("")}</Delete>`;
  for (
    const wrong of ["<Delete>", batch(["&x;"]), `<!DOCTYPE a>${batch(["c"])}`, "<a>".repeat(99)]
  ) {
    assertEquals(await s3.outcome("POST /box?delete", wrong), "MalformedXML");
  }
  const result = await s3.send("POST /box?delete", batch(["a&amp;b", "<![CDATA[c]]>", "&#x64;"]));
  assertEquals(textsIn(result, "Key"), ["a&amp;b", "c", "d"]);
  assertEquals(await s3.outcome("DELETE /box"), 204);
  assertEquals(await s3.read("/box/c"), "NoSuchBucket");
});

Deno.test("a multipart upload becomes one object with the checksum of its bytes", async () => {
  await using s3 = await TestS3.open();
  const bodies = ["a".repeat(5 * 2 ** 20), "unused", "end"];
  const settings = { "x-amz-checksum-algorithm": "CRC32", "x-amz-checksum-type": "FULL_OBJECT" };
  const [id] = textsIn(await s3.send("POST /box/a?uploads", "", settings), "UploadId");
  const elements: string[] = [];
  for (const [index, body] of bodies.entries()) {
    const { headers } = await s3.send(`PUT /box/a?uploadId=${id}&partNumber=${index + 1}`, body);
    elements.push(
      `<Part><PartNumber>${index + 1}</PartNumber><ETag>${headers.get("etag")}</ETag></Part>`,
    );
  }
  const complete = (...indexes: number[]) => {
    const parts = indexes.map((index) => elements[index]).join("");
    return s3.send(
      `POST /box/a?uploadId=${id}`,
      `<CompleteMultipartUpload>${parts}</CompleteMultipartUpload>`,
    );
  };

  assertEquals(await s3.read("/box/a"), "NoSuchKey");
  assertEquals((await complete(2, 0)).outcome, "InvalidPartOrder");
  assertEquals((await complete(0, 1, 2)).outcome, "EntityTooSmall");
  const completed = await complete(0, 2);
  assertEquals((await complete(0, 2)).text, completed.text);
  assertEquals(await s3.read(`/box/a?uploadId=${id}`), "NoSuchUpload");
  assertEquals(s3.store.capture().blobs.size, 2);

  assertEquals(await s3.read("/box/a", { range: "bytes=-5" }), "aaend");
  assertEquals(await s3.read("/box/a?partNumber=2"), "end");
  const copy = await s3.send("PUT /box/b", "", { "x-amz-copy-source": "box/a" });
  assertEquals(textsIn(completed, "ChecksumCRC32"), [textsIn(copy, "ChecksumCRC32")[0]!]);
});

Deno.test("anonymous clients get what a policy or an ACL grants, and no more", async () => {
  await using s3 = await TestS3.open();
  for (const key of ["open/a", "secret"]) await s3.send(`PUT /box/${key}`, "x");
  await s3.send("PUT /box/shared", "x", { "x-amz-acl": "public-read" });
  const downloads = withAnonymousLevel(undefined, "box", "open/", "download");
  await s3.send("PUT /box?policy", withAnonymousLevel(downloads, "box", "inbox/", "upload"));

  const allowed = [
    "GET /box/open/a",
    "GET /box?prefix=open/",
    "GET /box/shared",
    "PUT /box/inbox/a",
  ];
  const denied = [
    ...["GET /", "GET /box", "GET /box?prefix=s", "GET /box?versions&prefix=open/", "PUT /new"],
    ...["GET /box/secret", "GET /box/missing", "GET /box/inbox/a", "GET /box/open/a?tagging"],
    ...["PUT /box/open/a", "DELETE /box/shared", "PUT /box/inbox/a?acl", "DELETE /box?policy"],
  ];
  for (const line of [...allowed, ...denied]) {
    assertEquals((await s3.anonymous(line)).status, allowed.includes(line) ? 200 : 403, line);
  }
  const theft = await s3.anonymous("PUT /box/inbox/b", "", { "x-amz-copy-source": "box/secret" });
  assertEquals(theft.outcome, "AccessDenied");
  const batch = "<Delete><Object><Key>secret</Key></Object></Delete>";
  assertEquals(textsIn(await s3.anonymous("POST /box?delete", batch), "Code"), ["AccessDenied"]);
  assertEquals(await s3.read("/box/secret"), "x");
});

Deno.test("a bucket is also reached by its host name", async () => {
  await using s3 = await TestS3.open({ domains: ["files.test"] });
  await s3.send("PUT http://box.localhost/a/b", "hello");
  for (const url of ["/box/a/b", "http://box.files.test:9000/a/b", "http://files.test/box/a/b"]) {
    assertEquals(await s3.read(url), "hello");
  }
});

ifAllowed.test("pages of other sites get in by CORS rules, even if they know the credentials", async () => {
  await using server = await S3Server.start({ port: 0 });
  const from = (origin: string, line: string, more = {}) =>
    exchange(server.url, line, { headers: { origin, ...more } });
  const preflight = (origin: string, method: string) =>
    from(origin, "OPTIONS /box/a", { "access-control-request-method": method });
  await exchange(server.url, "PUT /box");
  assertEquals((await preflight("https://app.test", "PUT")).status, 403);
  assertEquals((await from("https://app.test", "PUT /box/a")).status, 403);
  const rebound = await exchange(server.url, "GET /box", { headers: { host: "page.example" } });
  assertEquals(rebound.status, 421);

  const rule = "<AllowedOrigin>https://*.test</AllowedOrigin><AllowedMethod>PUT</AllowedMethod>";
  const body = `<CORSConfiguration><CORSRule>${rule}</CORSRule></CORSConfiguration>`;
  await exchange(server.url, "PUT /box?cors", { body });
  const answers = [
    await preflight("https://app.test", "PUT"),
    await from("https://app.test", "PUT /box/a"),
    await preflight("https://app.test", "DELETE"),
    await from("https://page.example", "GET /box/a"),
  ];
  assertEquals(
    answers.map(({ status, headers }) => [status, headers.get("access-control-allow-origin")]),
    [[200, "https://app.test"], [200, "https://app.test"], [403, null], [200, null]],
  );
});

ifAllowed.test("a default password keeps no page out, so the guard does", async () => {
  for (
    const [secretKey, status] of [["minioadmin", 403], ["miniosecret", 403], ["own", 200]] as const
  ) {
    await using server = await S3Server.start({ port: 0, password: secretKey });
    const headers = { origin: "https://page.example" };
    assertEquals((await exchange(server.url, "PUT /box", { headers, secretKey })).status, status);
  }
});

Deno.test("a missing feature is refused by name, and changes nothing", async () => {
  const logged: string[] = [];
  await using s3 = await TestS3.open({ log: ({ message }) => logged.push(message) });
  await s3.send("PUT /box/a", "before");
  const conditional = JSON.stringify({
    Statement: {
      ...{ Effect: "Allow", Principal: "*", Action: "s3:*", Resource: "arn:aws:s3:::box/*" },
      Condition: { IpAddress: { "aws:SourceIp": "10.0.0.0/8" } },
    },
  });
  const cases: [line: string, body: string, headers: Record<string, string>, name: string][] = [
    ["PUT /box?website", "<a/>", {}, "website"],
    ["PUT /box/a?retention", "<a/>", {}, "retention"],
    ["PUT /box/a", "after", { "x-amz-server-side-encryption": "AES256" }, "encryption"],
    ["PUT /box/a", "after", { "x-amz-storage-class": "GLACIER" }, "GLACIER"],
    ["PUT /box?policy", conditional, {}, "aws:SourceIp"],
  ];

  for (const [line, body, headers, name] of cases) {
    const { outcome, text } = await s3.send(line, body, headers);
    assertEquals(outcome, "NotImplemented");
    assertStringIncludes(text, name);
    assert(logged.at(-1)!.includes(name));
  }
  assertEquals([await s3.read("/box/a"), await s3.read("/box?policy")], [
    "before",
    "NoSuchBucketPolicy",
  ]);
});
