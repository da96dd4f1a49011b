import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { stub } from "@std/testing/mock";
import { Buffer } from "node:buffer";
import { createHmac, createPrivateKey, generateKeyPairSync, sign } from "node:crypto";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { App } from "../app.ts";
import {
  type JwtAlgorithm,
  jwtAuth,
  type JwtClaims,
  JwtError,
  remoteKeySet,
  signJwt,
  verifyJwt,
  type VerifyJwtOptions,
} from "./jwt.ts";

const SECRET = "a secret of at least 16 bytes";
const exp = Math.floor(Date.now() / 1_000) + 600;

async function codeOf(token: string, options: Partial<VerifyJwtOptions> = {}): Promise<string> {
  const all: VerifyJwtOptions = { algorithm: "HS256", key: SECRET, ...options };
  return (await assertRejects(() => verifyJwt(token, all), JwtError)).code;
}

Deno.test("`signJwt()` and `verifyJwt()` agree on every algorithm", async () => {
  const rsa = { modulusLength: 2048, publicExponent: new Uint8Array([1, 0, 1]), hash: "SHA-256" };
  const pairs: Partial<Record<JwtAlgorithm, CryptoKeyPair>> = {
    RS256: await crypto.subtle.generateKey({ name: "RSASSA-PKCS1-v1_5", ...rsa }, true, [
      "sign",
      "verify",
    ]),
    PS256: await crypto.subtle.generateKey({ name: "RSA-PSS", ...rsa }, true, ["sign", "verify"]),
    ES256: await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, true, [
      "sign",
      "verify",
    ]),
    ES384: await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-384" }, true, [
      "sign",
      "verify",
    ]),
    EdDSA: await crypto.subtle.generateKey("Ed25519", true, ["sign", "verify"]) as CryptoKeyPair,
  };
  for (const [name, pair] of Object.entries(pairs)) {
    const algorithm = name as JwtAlgorithm;
    const jwk = await crypto.subtle.exportKey("jwk", pair.privateKey);
    const der = new Uint8Array(await crypto.subtle.exportKey("spki", pair.publicKey));
    const pem = `-----BEGIN PUBLIC KEY-----\n${der.toBase64()}\n-----END PUBLIC KEY-----\n`;
    const token = await signJwt({ sub: "ada", exp }, { algorithm, key: jwk });
    assertEquals((await verifyJwt(token, { algorithm, key: pem })).sub, "ada", name);
    assertEquals((await verifyJwt(token, { algorithm, key: pair.publicKey })).sub, "ada", name);
    const forged = token.slice(0, token.lastIndexOf(".") + 1) + "AAAA";
    assertEquals(await codeOf(forged, { algorithm, key: pem }), "bad_signature");
  }
  for (const algorithm of ["HS256", "HS384", "HS512"] as const) {
    const token = await signJwt({ exp }, { algorithm, key: SECRET });
    assertEquals(await verifyJwt(token, { algorithm, key: SECRET }), { exp });
  }
});

Deno.test("`verifyJwt()` reads the example of RFC 7515", async () => {
  const token = "eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9" +
    ".eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ" +
    ".dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
  const key = {
    kty: "oct",
    k: "AyM1SysPpbyDfgZld3umj1qzKObwVMkoqQ-EstJQLr_T-1qS0gZH75aKtMN3Yj0iPS4hcgUuTwjAzZr1Z9CAow",
  };
  const now = () => 1_300_819_000_000;
  assertEquals((await verifyJwt(token, { algorithm: "HS256", key, now })).iss, "joe");
});

Deno.test("`verifyJwt()` decides by itself what is good", async () => {
  const make = (claims: JwtClaims) => signJwt(claims, { algorithm: "HS256", key: SECRET });
  const none = `${btoa('{"alg":"none"}').replaceAll("=", "")}.${btoa("{}").replaceAll("=", "")}.`;
  assertEquals(await codeOf(none), "wrong_algorithm");
  assertEquals(await codeOf("a.b"), "malformed");
  assertEquals(await codeOf("a.b.c"), "malformed");
  assertEquals(await codeOf(await make({ exp }), { algorithm: "HS512" }), "wrong_algorithm");
  assertEquals(
    await codeOf(await make({ exp }), { key: "another secret of 16 bytes" }),
    "bad_signature",
  );
  assertEquals(await codeOf(await make({})), "missing_claim");
  assertEquals(await codeOf(await make({ exp: exp - 700 })), "expired");
  assertEquals(await codeOf(await make({ exp, nbf: exp })), "not_yet_valid");
  assertEquals(await codeOf(await make({ exp, iss: "b" }), { issuer: "a" }), "wrong_issuer");
  assertEquals(await codeOf(await make({ exp, aud: ["b"] }), { audience: "a" }), "wrong_audience");
  // Clocks differ.
  const late = await make({ exp: Math.floor(Date.now() / 1_000) - 30, aud: ["a", "b"] });
  await verifyJwt(late, {
    algorithm: "HS256",
    key: SECRET,
    audience: "a",
    clockSkewSeconds: 3_600,
  });
  for (const key of ["", "short", undefined]) {
    const options = { algorithm: "HS256", key: key as string } as const;
    await assertRejects(() => verifyJwt(late, options), TypeError);
  }
  // A public key must never be taken for a secret.
  const pem = "-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----";
  await assertRejects(
    () => verifyJwt(late, { algorithm: ["HS256", "RS256"], key: pem }),
    TypeError,
    "needs a secret",
  );
});

Deno.test("a token needs `exp`, unless `allowNoExpiry` is set", async () => {
  const options = { algorithm: "HS256", key: SECRET } as const;
  const token = await signJwt({ sub: "ada" }, options);

  assertEquals(await verifyJwt(token, options).catch(({ code }) => code), "missing_claim");
  assertEquals(await verifyJwt(token, { ...options, allowNoExpiry: true }), { sub: "ada" });
});

Deno.test("`remoteKeySet()` keeps keys, and asks again for one that it does not know", async () => {
  const pair = () =>
    crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, true, ["sign", "verify"]);
  const [first, second] = [await pair(), await pair()];
  const jwk = async (key: CryptoKey, kid: string) => ({
    ...await crypto.subtle.exportKey("jwk", key),
    kid,
    use: "sig",
  });
  let keys = [await jwk(first.publicKey, "1")];
  let asked = 0;
  let isDown = false;
  let nowMs = Date.now();
  using _clock = stub(Date, "now", () => nowMs);
  const key = remoteKeySet("http://login.test/keys", {
    ttlMs: 300,
    fetch: () => {
      asked++;
      return Promise.resolve(isDown ? new Response("", { status: 500 }) : Response.json({ keys }));
    },
  });
  const options = { algorithm: "ES256", key } as const;
  const sign = (pair: CryptoKeyPair, keyId: string) =>
    signJwt({ exp }, { algorithm: "ES256", key: pair.privateKey, keyId });
  const token = await sign(first, "1");
  await Promise.all([1, 2, 3].map(() => verifyJwt(token, options)));
  assertEquals(asked, 1);
  keys = [await jwk(second.publicKey, "2")];
  nowMs += 350;
  await verifyJwt(await sign(second, "2"), options);
  assertEquals(await codeOf(await sign(first, "1"), options), "unknown_key");
  isDown = true;
  nowMs += 350;
  await verifyJwt(await sign(second, "2"), options);
});

Deno.test("`jwtAuth()` answers 401 with a challenge", async () => {
  const app = new App<{ jwt: JwtClaims }>();
  app.use(jwtAuth({ algorithm: "HS256", key: SECRET }));
  app.get("/", (c) => c.text(c.get("jwt").sub!));
  const ask = (authorization?: string) =>
    app.request("/", { headers: authorization === undefined ? {} : { authorization } });
  const token = await signJwt({ sub: "ada", exp }, { algorithm: "HS256", key: SECRET });
  assertEquals(await (await ask(`Bearer ${token}`)).text(), "ada");
  assertEquals((await ask()).headers.get("www-authenticate"), 'Bearer realm="Restricted"');
  const bad = await ask(`Bearer ${token}x`);
  assertEquals(
    [bad.status, bad.headers.get("www-authenticate")],
    [401, 'Bearer realm="Restricted", error="invalid_token"'],
  );
  for (
    const options of [{ algorithm: "HS256" }, { key: SECRET }, { algorithm: "none", key: SECRET }]
  ) {
    assertThrows(() => jwtAuth(options as VerifyJwtOptions), TypeError);
  }
});

Deno.test("`verifyJwt()` refuses a misspelt check, and a PEM file's bytes as a secret", async () => {
  const options = { algorithm: "HS256", key: "a secret of 16 bytes or more" } as const;
  const token = await signJwt({ exp: 2 ** 32 }, options);
  await assertRejects(() => verifyJwt(token, { ...options, aud: "a" } as never), TypeError, "aud");
  const key = new TextEncoder().encode(
    "-----BEGIN PUBLIC KEY-----\nAAAA\n-----END PUBLIC KEY-----",
  );
  await assertRejects(() => verifyJwt(token, { ...options, key }), TypeError, "key pair");
});

Deno.test("`verifyJwt()` takes ES512 keys on the curve P-521", async () => {
  const scheme = { name: "ECDSA", namedCurve: "P-521" };
  const pair = await crypto.subtle.generateKey(scheme, true, ["sign", "verify"]);
  const token = await signJwt({ exp: 2 ** 32 }, { algorithm: "ES512", key: pair.privateKey });
  const key = await crypto.subtle.exportKey("jwk", pair.publicKey);
  assertEquals(await verifyJwt(token, { algorithm: "ES512", key }), { exp: 2 ** 32 });
});

Deno.test("`verifyJwt()` refuses short RSA keys and encryption keys", async () => {
  const algorithm = "RS256";
  for (const [modulusLength, use] of [[1024, "sig"], [2048, "enc"]] as const) {
    const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength });
    const encode = (bytes: Uint8Array) =>
      bytes.toBase64({ alphabet: "base64url", omitPadding: true });
    const bytesOf = (text: string) => new TextEncoder().encode(text);
    const text = [{ alg: algorithm }, { exp }].map((part) => encode(bytesOf(JSON.stringify(part))))
      .join(".");
    const token = `${text}.${encode(sign("sha256", bytesOf(text), privateKey))}`;
    const jwk = { ...publicKey.export({ format: "jwk" }), use } as JsonWebKey;
    await assertRejects(() => verifyJwt(token, { algorithm, key: jwk }), TypeError);
    const fetch = () => Promise.resolve(Response.json({ keys: [jwk] }));
    const key = remoteKeySet("https://login.test/", { fetch });
    assertEquals(await codeOf(token, { algorithm, key }), "unknown_key");
    const options = {
      algorithm,
      key: `${publicKey.export({ type: "spki", format: "pem" })}`,
    } as const;
    if (use === "enc") assertEquals((await verifyJwt(token, options)).exp, exp);
    else {
      await assertRejects(() => verifyJwt(token, options), TypeError, "1024 bits");
      assertThrows(() => jwtAuth(options), TypeError, "1024 bits");
    }
  }
});

Deno.test("JWT keys may be in PKCS #1, SEC 1 or a certificate", async () => {
  const rsa = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const pkcs1 = { type: "pkcs1", format: "pem" } as const;
  const { cert, key } = makeCertificates();
  const cases = [
    ["RS256", rsa.privateKey.export(pkcs1), rsa.publicKey.export(pkcs1)],
    ["ES256", createPrivateKey(key).export({ type: "sec1", format: "pem" }), cert],
  ] as const;
  for (const [algorithm, signing, verifying] of cases) {
    const token = await signJwt({ exp }, { algorithm, key: `${signing}` });
    assertEquals((await verifyJwt(token, { algorithm, key: `${verifying}` })).exp, exp);
  }
  assertThrows(() => jwtAuth({ algorithm: "HS256", key: "secret" }), TypeError, "16 bytes");
  assertThrows(() => jwtAuth({ algorithm: "RS256", key: SECRET }), TypeError, "PEM");
});

Deno.test("`verifyJwt()` takes lists of audiences and issuers", async () => {
  const options = { algorithm: "HS256", key: SECRET } as const;
  const token = await signJwt({ exp, aud: "a", iss: "i" }, options);
  const claims = await verifyJwt(token, { ...options, audience: ["a", "b"], issuer: ["h", "i"] });
  assertEquals(claims.aud, "a");
  assertEquals(await codeOf(token, { audience: ["b"] }), "wrong_audience");
  assertEquals(await codeOf(token, { issuer: [] }), "wrong_issuer");
});

Deno.test("`signJwt()` refuses a claim that JSON would empty", async () => {
  const options = { key: "k".repeat(32), algorithm: "HS256" } as const;

  await assertRejects(async () => await signJwt({ roles: new Set() }, options), TypeError, "roles");
});

Deno.test("`remoteKeySet()` tries again soon after a failure, but not for every token", async () => {
  let nowMs = Date.now();
  using _clock = stub(Date, "now", () => nowMs);
  const refuse = () => Promise.resolve(new Response(null, { status: 429 }));
  const publish = (kid: string) => Promise.resolve(Response.json({ keys: [{ kty: "EC", kid }] }));
  let respond = refuse;
  let asked = 0;
  const set = remoteKeySet("http://login.test/keys", {
    fetch() {
      asked++;
      return respond();
    },
  });
  const has = async (kid: string) => await set.find(kid, "ES256") !== undefined;

  for (let count = 0; count < 20; count++) await assertRejects(() => has("1"), Error, "429");
  assertEquals(asked, 2);

  nowMs += 30_000;
  respond = () => publish("1");
  assertEquals(await has("1"), true);

  // A token with a known key does not wait for the reload that an unknown one has caused.
  nowMs += 60_000;
  const slow = Promise.withResolvers<Response>();
  respond = () => slow.promise;
  const unknown = has("2");
  assertEquals(await has("1"), true);
  slow.resolve(publish("1"));
  assertEquals(await unknown, false);

  nowMs += 3_600_001;
  respond = refuse;
  assertEquals(await has("1"), true);
  nowMs += 30_000;
  respond = () => publish("2");
  assertEquals(await has("1"), false);
});

Deno.test("`signJwt()` refuses a time in milliseconds", async () => {
  const options = { algorithm: "HS256", key: "a secret of at least 16 bytes" } as const;
  for (const name of ["exp", "nbf", "iat"]) {
    await assertRejects(
      () => signJwt({ [name]: 1_800_000_000_000 }, options),
      TypeError,
      "seconds",
    );
  }

  const exp = Date.UTC(9999, 11, 31) / 1_000;
  assertEquals(await verifyJwt(await signJwt({ exp }, options), options), { exp });
});

Deno.test("`signJwt()` refuses a time that is not a number", async () => {
  const options = { algorithm: "HS256", key: "a secret of at least 16 bytes" } as const;
  for (const name of ["exp", "nbf", "iat"]) {
    for (const time of [new Date(), "1800000000000", "1h", null, 1n]) {
      await assertRejects(() => signJwt({ [name]: time }, options), TypeError, "seconds");
    }
  }
});

Deno.test("A 64-bit id in a token keeps its digits", async () => {
  const options = { algorithm: "HS256", key: "a secret of at least 16 bytes" } as const;
  const signed = await signJwt({ id: 9007199254740993n, exp: 1e11 }, options);
  assertEquals((await verifyJwt(signed, options)).id, "9007199254740993");

  const text = ['{"alg":"HS256"}', '{"id":9007199254740993,"exp":9223372036854775807}']
    .map((part) => Buffer.from(part).toString("base64url")).join(".");
  const token = `${text}.${createHmac("sha256", options.key).update(text).digest("base64url")}`;
  assertEquals(await verifyJwt(token, { ...options, allowNoExpiry: true }), {
    id: 9007199254740993n,
    exp: 2 ** 63,
  });
});

Deno.test("`verifyJwt()` refuses another issuer's `exp` in milliseconds", async () => {
  const options = { algorithm: "HS256", key: SECRET } as const;
  const text = [{ alg: "HS256" }, { exp: Date.UTC(2020, 0) }]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  const token = `${text}.${createHmac("sha256", SECRET).update(text).digest("base64url")}`;

  const error = await assertRejects(() => verifyJwt(token, options), JwtError, "in seconds");
  assertEquals(error.code, "never_expires");
});
