/** Each state of the folder, with an authority that works, fails or changes. */
import { assertEquals, assertNotEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { createPublicKey } from "node:crypto";
import { DER, der, derElements } from "../../_internal/der.ts";
import { formatPem, readPem } from "../../_internal/pem.ts";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "../server/http1.ts";
import { AcmeClient, AcmeError } from "./acme.ts";
import type { TlsCertificate } from "./tls_server.ts";

const NAMES = ["shop.test"];
/** Test certificates begin a day ago, so this leaves a fifth of the lifetime. */
const DUE_DAYS = 0.25;

/** A certificate for the key of a request. Its signature is void, which the client cannot know. */
function certify(names: string[], request: Uint8Array): string {
  const inside = (bytes: Uint8Array) =>
    derElements(derElements(bytes)[0]!.content).map(({ whole }) => whole);
  const [signed, ...rest] = inside(readPem(new TestAuthority().issue("", names).cert)[0]!.bytes);
  const fields = inside(signed!).with(6, inside(inside(request)[0]!)[2]!);
  return formatPem("CERTIFICATE", der(DER.sequence, der(DER.sequence, ...fields), ...rest));
}

/** An authority that needs no challenges, and a folder for its clients. */
async function setUp() {
  const folder = await Deno.makeTempDir();
  const state = { isDown: false, orders: 0, accounts: new Set<string>() };
  const orders: { names: string[]; cert?: string }[] = [];
  const server = serve({ port: 0 }, async (request): Promise<Response> => {
    if (state.isDown) return new Response("Down", { status: 503 });
    const { origin, pathname } = new URL(request.url);
    const [, step, id] = pathname.split("/");
    if (request.method !== "POST") {
      const [newNonce, newAccount, newOrder] = ["nonce", "account", "order"]
        .map((name) => `${origin}/${name}`);
      return Response.json({ newNonce, newAccount, newOrder });
    }
    const sent = await request.json();
    const [head, payload] = [sent.protected, sent.payload]
      .map((part) => JSON.parse(Buffer.from(part, "base64url").toString() || "{}"));
    const order = orders[Number(id)]!;
    if (step === "account") {
      const key = createPublicKey({ key: head.jwk, format: "jwk" });
      state.accounts.add(`${key.export({ type: "spki", format: "pem" })}`);
      return Response.json({}, { headers: { location: `${origin}/me` } });
    }
    if (step === "order") {
      orders.push({ names: payload.identifiers.map(({ value }: { value: string }) => value) });
      const location = `${origin}/status/${state.orders++}`;
      return Response.json({ authorizations: [], finalize: location }, { headers: { location } });
    }
    if (step === "cert") return new Response(order.cert);
    order.cert ??= certify(order.names, Buffer.from(payload.csr, "base64url"));
    return Response.json({ status: "valid", certificate: `${origin}/cert/${id}` });
  });
  return {
    state,
    folder,
    client: (path = "/directory") =>
      new AcmeClient({ directoryUrl: server.url + path, folder, agreesToTerms: true }),
    /** Stores a certificate without the record of its authority. */
    store(days: number): TlsCertificate {
      const made = new TestAuthority().issue("shop", NAMES, days);
      Deno.writeTextFileSync(`${folder}/shop.test.pem`, made.cert + made.key);
      return made;
    },
    async [Symbol.asyncDispose]() {
      await server[Symbol.asyncDispose]();
      await Deno.remove(folder, { recursive: true });
    },
  };
}

ifAllowed.test("AcmeClient serves a valid certificate while the authority is down", async () => {
  await using rig = await setUp();
  const stored = rig.store(DUE_DAYS);
  rig.state.isDown = true;
  const acme = rig.client();
  assertEquals(await acme.certificate(NAMES), stored);
  const failure = Promise.withResolvers<unknown>();
  using _keeping = acme.keep(NAMES, () => {}, { onError: failure.resolve });
  assertEquals(await failure.promise instanceof AcmeError, true);
  rig.state.isDown = false;
  assertNotEquals(await acme.certificate(NAMES), stored);
});

ifAllowed.test("AcmeClient serves no expired certificate, and replaces a damaged one", async () => {
  await using rig = await setUp();
  rig.store(-0.5);
  rig.state.isDown = true;
  await assertRejects(() => rig.client().certificate(NAMES), AcmeError, "503");
  rig.state.isDown = false;
  await Deno.writeTextFile(`${rig.folder}/shop.test.pem`, "-----BEGIN CERTIFICATE-----\nMII");
  assertEquals(await rig.client().certificate(NAMES), await rig.client().certificate(NAMES));
  assertEquals(rig.state.orders, 1);
});

ifAllowed.test("AcmeClient does not serve another authority's certificate", async () => {
  await using rig = await setUp();
  const stored = rig.store(30);
  assertEquals(await rig.client("/staging").certificate(NAMES), stored);
  rig.state.isDown = true;
  await assertRejects(() => rig.client().certificate(NAMES), AcmeError);
  rig.state.isDown = false;
  assertNotEquals(await rig.client().certificate(NAMES), stored);
});

ifAllowed.test("AcmeClient takes concurrent calls in a new folder", async () => {
  await using rig = await setUp();
  const acme = rig.client();
  const all = await Promise.all(
    ["a.test", "b.test", "c.test", "a.test"].map((name) => acme.certificate([name])),
  );
  assertEquals([rig.state.orders, rig.state.accounts.size, all[3]], [3, 1, all[0]]);
});

ifAllowed.test("AcmeClient.keep() reports a renewal at its start", async () => {
  await using rig = await setUp();
  rig.store(DUE_DAYS);
  const acme = rig.client();
  const renewed = Promise.withResolvers<TlsCertificate>();
  using _keeping = acme.keep(NAMES, renewed.resolve, { onError: renewed.reject });
  assertEquals(await renewed.promise, await acme.certificate(NAMES));
  assertEquals(rig.state.orders, 1);
});

ifAllowed.test("AcmeClient.keep() renews by itself once the authority is back", async () => {
  await using rig = await setUp();
  const due = rig.store(DUE_DAYS);
  rig.state.isDown = true;
  const acme = rig.client();
  assertEquals(acme.stored(NAMES)?.cert, due.cert);
  const renewed = Promise.withResolvers<TlsCertificate>();
  using _keeping = acme.keep(NAMES, renewed.resolve, { onError: () => rig.state.isDown = false });
  assertEquals([await renewed.promise, rig.state.orders], [acme.stored(NAMES), 1]);
});
