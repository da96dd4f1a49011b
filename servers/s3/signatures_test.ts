/** The signatures with fixed values are the examples of the S3 API Reference, "Authenticating Requests". */
import { assertEquals } from "@std/assert";
import { createHmac } from "node:crypto";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { systemClock } from "../../_internal/time.ts";
import { sign, timestampOf } from "./_signing.ts";
import { CREDENTIALS, TestS3 } from "./_test_client.ts";

const SIGNED_AT = "20130524T000000Z";
const CREDENTIAL = "AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request";
const TEST_FILE = "https://examplebucket.s3.amazonaws.com/test.txt";
const CHUNKED_FILE = "https://s3.amazonaws.com/examplebucket/chunkObject.txt";

/** A handler that takes itself for Amazon's on the day of the examples. Nothing is dialled. */
async function openExample(clock = new ManualClock(Date.UTC(2013, 4, 24))): Promise<TestS3> {
  const s3 = await TestS3.open({
    clock,
    accessKey: "AKIAIOSFODNN7EXAMPLE",
    password: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY",
    domains: ["s3.amazonaws.com"],
  });
  await s3.handler.asOwner("/examplebucket", { method: "PUT" });
  await s3.handler.asOwner("/examplebucket/test.txt", { method: "PUT", body: "0123456789 more" });
  return s3;
}

function signed(fields: Record<string, string>, signature: string): Record<string, string> {
  const all = { ...fields, "x-amz-date": SIGNED_AT };
  const names = ["host", ...Object.keys(all)].sort().join(";");
  const parts = `Credential=${CREDENTIAL},SignedHeaders=${names},Signature=${signature}`;
  return { ...all, authorization: `AWS4-HMAC-SHA256 ${parts}` };
}

Deno.test("a signature in the header covers the path, the fields and the time", async () => {
  const clock = new ManualClock(Date.UTC(2013, 4, 24));
  await using s3 = await openExample(clock);
  const headers = signed({
    "range": "bytes=0-9",
    "x-amz-content-sha256": "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
  }, "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  const get = (changes: object, url = TEST_FILE) =>
    s3.anonymous(`GET ${url}`, undefined, { ...headers, ...changes });

  assertEquals((await get({})).text, "0123456789");
  assertEquals((await get({ range: "bytes=0-10" })).outcome, "SignatureDoesNotMatch");
  assertEquals((await get({}, `${TEST_FILE}?acl`)).outcome, "SignatureDoesNotMatch");
  assertEquals((await get({}, `${TEST_FILE}2`)).outcome, "SignatureDoesNotMatch");
  assertEquals((await get({ "x-amz-acl": "public-read" })).outcome, "AccessDenied");
  const stranger = headers["authorization"]!.replace("AKIA", "AKIB");
  assertEquals((await get({ authorization: stranger })).outcome, "InvalidAccessKeyId");
  assertEquals((await get({ authorization: "Bearer secret" })).outcome, "InvalidRequest");

  await clock.advance(16 * 60_000);
  assertEquals((await get({})).outcome, "RequestTimeTooSkewed");
});

Deno.test("a presigned URL serves its own request until it expires", async () => {
  const clock = new ManualClock(Date.UTC(2013, 4, 24));
  await using s3 = await openExample(clock);
  const url = `${TEST_FILE}?${new URLSearchParams({
    "X-Amz-Algorithm": "AWS4-HMAC-SHA256",
    "X-Amz-Credential": CREDENTIAL,
    "X-Amz-Date": SIGNED_AT,
    "X-Amz-Expires": "86400",
    "X-Amz-SignedHeaders": "host",
    "X-Amz-Signature": "aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404",
  })}`;
  const outcomeOf = async (line: string) => (await s3.anonymous(line)).outcome;

  await clock.advance(86_400_000);
  assertEquals(await outcomeOf(`GET ${url}`), 200);
  assertEquals(await outcomeOf(`DELETE ${url}`), "SignatureDoesNotMatch");
  assertEquals(await outcomeOf(`GET ${url.replace("86400", "96400")}`), "SignatureDoesNotMatch");
  assertEquals(await outcomeOf(`GET ${TEST_FILE}`), "AccessDenied");
  await clock.advance(1);
  assertEquals(await outcomeOf(`GET ${url}`), "AccessDenied");
});

Deno.test("a presigned URL of version 2 is checked too", async () => {
  await using s3 = await TestS3.open();
  await s3.send("PUT /box/a", "hello");
  const get = async (Expires: number, path: string) => {
    const text = `GET\n\n\n${Expires}\n/box/a`;
    const Signature = createHmac("sha1", CREDENTIALS.secretKey).update(text).digest("base64");
    const query = new URLSearchParams({
      AWSAccessKeyId: "tester",
      Expires: `${Expires}`,
      Signature,
    });
    return (await s3.anonymous(`GET ${path}?${query}`)).outcome;
  };

  assertEquals(await get(2 ** 32, "/box/a"), 200);
  assertEquals(await get(2 ** 32, "/box/b"), "SignatureDoesNotMatch");
  assertEquals(await get(1, "/box/a"), "AccessDenied");
});

/** The examples' 66,560 letters in two chunks and an empty one. */
function chunked(signatures: string[], trailer = ""): string {
  return [65_536, 1_024, 0].map((size, index) =>
    `${size.toString(16)};chunk-signature=${signatures[index]}\r\n` +
    `${size === 0 ? trailer : "a".repeat(size)}\r\n`
  ).join("");
}

const CHUNKED_FIELDS = {
  "content-encoding": "aws-chunked",
  "x-amz-decoded-content-length": "66560",
  "x-amz-storage-class": "REDUCED_REDUNDANCY",
};

Deno.test("each chunk of a body has its signature checked", async () => {
  await using s3 = await openExample();
  const headers = signed({
    ...CHUNKED_FIELDS,
    "content-length": "66824",
    "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD",
  }, "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9");
  const body = chunked([
    "ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
    "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
    "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9",
  ]);
  const put = async (body: string) =>
    (await s3.anonymous(`PUT ${CHUNKED_FILE}`, body, headers)).outcome;

  assertEquals(await put(body.replace("aaaaa", "aabaa")), "SignatureDoesNotMatch");
  assertEquals(await put(body.slice(0, body.lastIndexOf("0;"))), "IncompleteBody");
  assertEquals(s3.store.newest("examplebucket", "chunkObject.txt"), undefined);

  assertEquals(await put(body), 200);
  const stored = await s3.handler.asOwner("/examplebucket/chunkObject.txt");
  assertEquals([await stored.text(), stored.headers.get("content-encoding")], [
    "a".repeat(66_560),
    null,
  ]);
});

Deno.test("a signed trailer has its signature checked", async () => {
  await using s3 = await openExample();
  const headers = signed({
    ...CHUNKED_FIELDS,
    "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER",
    "x-amz-trailer": "x-amz-checksum-crc32c",
  }, "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e");
  const body = chunked(
    [
      "b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
      "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
      "2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992",
    ],
    "x-amz-checksum-crc32c:sOO8/Q==\r\nx-amz-trailer-signature:" +
      "d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n",
  );
  const put = async (body: string) =>
    (await s3.anonymous(`PUT ${CHUNKED_FILE}`, body, headers)).outcome;

  assertEquals(await put(body), 200);
  assertEquals(await put(body.replace("sOO8", "sOO9")), "SignatureDoesNotMatch");
});

Deno.test("every digest that a request states is compared with its body", async () => {
  await using s3 = await TestS3.open();
  // The check values of the algorithms' definitions.
  const digests = {
    "content-md5": "JfnnlDI7RTiF9RgfG2JNCw==",
    "x-amz-checksum-crc32": "y/Q5Jg==",
    "x-amz-checksum-crc32c": "4waSgw==",
    "x-amz-checksum-crc64nvme": "rosUhgp5mIg=",
    "x-amz-checksum-sha1": "98O8HYCOBHMq32eZZczDTKeuNEE=",
    "x-amz-checksum-sha256": "FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU=",
    "x-amz-content-sha256": "15e2b0d3c33891ebb0f1ef609ec419420c20e320ce94c65fbc8c3312448eb225",
  };
  for (const [name, value] of Object.entries(digests)) {
    const refusal = name === "x-amz-content-sha256" ? "XAmzContentSHA256Mismatch" : "BadDigest";
    assertEquals(await s3.outcome("PUT /box/a", "123456789", { [name]: value }), 200, name);
    assertEquals(await s3.outcome("PUT /box/a", "123456780", { [name]: value }), refusal, name);
  }
  assertEquals(await s3.read("/box/a"), "123456789");
});

Deno.test("an unsigned trailer is read from a body that arrives byte by byte", async () => {
  await using s3 = await TestS3.open();
  const put = (trailer: string) => {
    const bytes = new TextEncoder().encode(`4\r\n1234\r\n5\r\n56789\r\n0\r\n${trailer}\r\n`);
    return s3.outcome(
      "PUT /box/a",
      ReadableStream.from(Array.from(bytes, (byte) => Uint8Array.of(byte))),
      {
        "x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
        "x-amz-trailer": "x-amz-checksum-crc32",
      },
    );
  };

  assertEquals(await put("x-amz-checksum-crc32:AAAAAA==\r\n"), "BadDigest");
  assertEquals(await put(""), "InvalidRequest");
  assertEquals(await put("x-amz-checksum-crc32:y/Q5Jg==\r\n"), 200);
  assertEquals(await s3.read("/box/a"), "123456789");
});

Deno.test("a form is held to its signed policy", async () => {
  const clock = new ManualClock();
  await using s3 = await TestS3.open({ clock });
  const date = timestampOf(systemClock.now());
  const scope = `${date.slice(0, 8)}/us-east-1/s3/aws4_request`;
  const fixed = {
    "x-amz-algorithm": "AWS4-HMAC-SHA256",
    "x-amz-credential": `tester/${scope}`,
    "x-amz-date": date,
  };
  const policy = btoa(JSON.stringify({
    expiration: new Date(clock.now() + 60_000),
    conditions: [
      ...Object.entries({ ...fixed, bucket: "box" }).map(([name, value]) => ({ [name]: value })),
      ["starts-with", "$key", "photos/"],
      ["content-length-range", 2, 5],
    ],
  }));
  const signature = sign(CREDENTIALS.secretKey, scope, policy);
  const post = async (changes: object, text = "abc") => {
    const form = new FormData();
    const fields = { ...fixed, policy, "x-amz-signature": signature, key: "photos/${filename}" };
    for (const [name, value] of Object.entries({ ...fields, ...changes })) form.set(name, value);
    form.set("file", new Blob([text]), "a.txt");
    return (await s3.anonymous("POST /box", form)).outcome;
  };

  assertEquals(await post({}), 204);
  assertEquals(await post({ key: "other/a.txt" }), "AccessDenied");
  assertEquals(await post({ acl: "public-read" }), "AccessDenied");
  assertEquals(await post({ policy: btoa(`${atob(policy)} `) }), "SignatureDoesNotMatch");
  assertEquals(await post({}, "abcdef"), "EntityTooLarge");
  assertEquals(await post({}, "a"), "EntityTooSmall");
  await clock.advance(60_001);
  assertEquals(await post({}, "late"), "AccessDenied");
  assertEquals(await s3.read("/box/photos/a.txt"), "abc");
});
