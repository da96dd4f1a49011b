import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { createHash, createHmac } from "node:crypto";
import { ALGORITHM, canonicalRequest, sign, stringToSign, timestampOf } from "./_signing.ts";
import { CREDENTIALS, TestS3 } from "./_test_client.ts";

const { accessKey, secretKey } = CREDENTIALS;
const ANYONE_UPLOADS = JSON.stringify({
  Statement: [
    { Effect: "Allow", Action: "s3:PutObject", Principal: "*", Resource: "arn:aws:s3:::box/*" },
  ],
});

function signVersion2(text: string): string {
  return createHmac("sha1", secretKey).update(text).digest("base64");
}

Deno.test("The holder of a presigned URL cannot override what it has signed", async () => {
  await using s3 = await TestS3.open();
  const Expires = String(Math.floor(Date.now() / 1_000) + 3_600);
  const Signature = signVersion2(`PUT\n\n\n${Expires}\nx-amz-acl:private\n/box/k`);
  const old = new URLSearchParams({ AWSAccessKeyId: accessKey, Expires, Signature });
  const put = async (query: string, body = "good", headers = {}) =>
    (await s3.anonymous(`PUT /box/k?${query}`, Buffer.from(body), headers)).outcome;

  assertEquals(await put(`x-amz-acl=private&${old}`), 200);
  assertEquals(await put(`X-Amz-Acl=public-read&x-amz-acl=private&${old}`), "InvalidArgument");

  const timestamp = timestampOf(Date.now());
  const scope = `${timestamp.slice(0, 8)}/us-east-1/s3/aws4_request`;
  const payloadHash = createHash("sha256").update("good").digest("hex");
  const query = Object.entries({
    "X-Amz-Algorithm": ALGORITHM,
    "X-Amz-Credential": `${accessKey}/${scope}`,
    "X-Amz-Date": timestamp,
    "X-Amz-Expires": "3600",
    "X-Amz-SignedHeaders": "host",
    "X-Amz-Content-Sha256": payloadHash,
  });
  const headers = [["host", "localhost"]] as const;
  const canonical = canonicalRequest({
    method: "PUT",
    path: "/box/k",
    query,
    headers,
    payloadHash,
  });
  const signature = sign(secretKey, scope, stringToSign(timestamp, scope, canonical));
  const signed = `${new URLSearchParams(query)}&X-Amz-Signature=${signature}`;

  assertEquals(await put(signed), 200);
  const unsigned = { "x-amz-content-sha256": "UNSIGNED-PAYLOAD" };
  assertEquals(await put(signed, "other", unsigned), "XAmzContentSHA256Mismatch");
});

Deno.test("A form's condition on Content-Type holds for each type of a list", async () => {
  await using s3 = await TestS3.open();
  const conditions = [{ bucket: "box" }, { key: "k" }, ["starts-with", "$Content-Type", "image/"]];
  const policy = btoa(JSON.stringify({ expiration: "2999-01-01T00:00:00Z", conditions }));
  const post = async (type: string) => {
    const form = new FormData();
    const signed = { AWSAccessKeyId: accessKey, policy, signature: signVersion2(policy) };
    for (const [name, value] of Object.entries({ key: "k", "Content-Type": type, ...signed })) {
      form.set(name, value);
    }
    form.set("file", new Blob(["a"]), "a");
    return (await s3.anonymous("POST /box", form)).outcome;
  };

  assertEquals(await post("image/png, image/gif"), 204);
  assertEquals(await post("image/png,text/html"), "AccessDenied");
});

Deno.test("The right to upload makes nothing public, and must last until the upload ends", async () => {
  await using s3 = await TestS3.open();
  await s3.send("PUT /box?policy", ANYONE_UPLOADS);
  const published = await s3.anonymous("PUT /box/k", "a", { "x-amz-acl": "public-read" });
  assertEquals(published.outcome, "AccessDenied");

  const { readable, writable } = new TransformStream<Uint8Array>();
  const slow = s3.anonymous("PUT /box/k", readable);
  const body = writable.getWriter();
  await body.write(Buffer.from("late"));
  await s3.send("DELETE /box");
  await s3.send("PUT /box");
  await s3.send("PUT /box/k", "the owner's");
  await body.close();
  assertEquals([(await slow).outcome, await s3.read("/box/k")], ["AccessDenied", "the owner's"]);
});
