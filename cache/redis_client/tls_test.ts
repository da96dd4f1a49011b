import { assertEquals, assertRejects } from "@std/assert";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { RedisClient, RedisConnectionError, type RedisTlsOptions, RedisUsageError } from "./mod.ts";

async function ping(server: RedisServer, tls: RedisTlsOptions): Promise<string> {
  await using redis = await RedisClient.connect({ port: server.port, tls });
  return await redis.ping();
}

/** Makes a self-signed certificate for `redis.test` that is marked as an authority, as is OpenSSL's default. */
async function selfSigned(): Promise<{ cert: string; key: string }> {
  const args = ("req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - " +
    "-subj /CN=redis.test -addext subjectAltName=DNS:redis.test").split(" ");
  const { stdout } = await new Deno.Command("openssl", { args }).output();
  const [key, cert] = new TextDecoder().decode(stdout).split(/(?=-----BEGIN CERTIFICATE)/);
  return { cert: cert!, key: key! };
}

ifAllowed.test("`tls.servername` is the name that the certificate must have", async () => {
  const authority = new TestAuthority();
  const tls = authority.issue("redis.test", ["redis.test"]);
  await using server = await RedisServer.start({ port: 0, tls, log: () => {} });
  const caCerts = [authority.cert];
  assertEquals(await ping(server, { caCerts, servername: "redis.test" }), "PONG");
  await assertRejects(() => ping(server, { caCerts }), RedisConnectionError, "certificate");
  await assertRejects(() => ping(server, { servername: "" }), RedisUsageError, "servername");
});

ifAllowed.test("`tls.caCerts` trusts a self-signed certificate, and only that one (e2e)", async () => {
  const [own, other] = [await selfSigned(), await selfSigned()];
  await using server = await RedisServer.start({ port: 0, tls: own, log: () => {} });
  const servername = "redis.test";
  assertEquals(await ping(server, { caCerts: [own.cert], servername }), "PONG");
  for (
    const tls of [
      { caCerts: [other.cert], servername },
      { caCerts: [own.cert], servername: "other.test" },
      { caCerts: [own.cert] },
      { servername },
    ]
  ) await assertRejects(() => ping(server, tls), RedisConnectionError, "cert");
});

ifAllowed.test("Only `tls.rejectUnauthorized: false` accepts an unknown certificate", async () => {
  const tls = new TestAuthority().issue("redis.test", ["redis.test"]);
  await using server = await RedisServer.start({ port: 0, tls, log: () => {} });

  assertEquals(await ping(server, { rejectUnauthorized: false }), "PONG");
  for (const strict of [{}, { rejectUnauthorized: true }]) {
    await assertRejects(() => ping(server, strict), RedisConnectionError, "cert");
  }
  await assertRejects(() => ping(server, { rejectUnauthorized: 0 as never }), RedisUsageError);
});
