import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ListenError } from "../server/http1.ts";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { Http2Client } from "./client.ts";
import { http2 } from "./server.ts";
import { clientCertificateOf, serveTls } from "./tls_server.ts";

ifAllowed.test({
  name: "serveTls() shows each client the certificate of the name it asks for",
  async fn() {
    const authority = new TestAuthority();
    const [one, many] = [
      authority.issue("one", ["one.test"]),
      authority.issue("many", ["*.many.test"]),
    ];
    const caCerts = [authority.cert];
    await using server = await serveTls({ port: 0, certificates: [one] }, () => new Response(""));
    const isTrusted = async (hostname: string): Promise<boolean> => {
      const conn = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
      using secured = await Deno.startTls(conn, { hostname, caCerts });
      return await secured.handshake().then(() => true, () => false);
    };
    assertEquals([await isTrusted("one.test"), await isTrusted("a.many.test")], [true, false]);
    server.setCertificates([one, many]);
    assertEquals([await isTrusted("one.test"), await isTrusted("a.many.test")], [true, true]);
    assertThrows(() => server.setCertificates([]), TypeError);
    const mismatched = [{ ...one, key: many.key }];
    assertThrows(() => server.setCertificates(mismatched), TypeError, "not the key of");
    assertEquals(await isTrusted("one.test"), true);
    server.setCertificates([authority.issue("nameless", ["127.0.0.1"])]);
    assertEquals(await isTrusted("127.0.0.1"), true);
    const taken = () =>
      serveTls({ port: server.port, certificates: [one] }, () => new Response(""));
    assertEquals((await assertRejects(taken, ListenError)).code, "in_use");
  },
});

ifAllowed.test({
  name: "serveTls() tells who a client is, and lets in no one else",
  async fn() {
    const authority = new TestAuthority();
    const stranger = new TestAuthority();
    const certificate = authority.issue("server", ["localhost"]);
    const ada = authority.issue("ada");
    const bob = authority.issue("bob");
    const eve = stranger.issue("ada");
    const ca = authority.cert;
    const revocationLists = [authority.revocationList("bob")];
    await using server = await serveTls({
      port: 0,
      certificates: [certificate],
      clientCertificates: { authorities: [ca], revocationLists },
      http2: http2(),
    }, (_request, info) => new Response(clientCertificateOf(info)?.subject));
    const url = `https://localhost:${server.port}`;
    const ask = async (own: { cert?: string; key?: string }): Promise<string | undefined> => {
      try {
        await using client = await Http2Client.connect(url, { tls: { caCerts: [ca], ...own } });
        return await (await client.fetch("/")).text();
      } catch {
        return undefined;
      }
    };
    assertEquals(await ask(ada), "CN=ada");
    for (const other of [bob, eve, {}]) assertEquals(await ask(other), undefined);
    using client = Deno.createHttpClient({ caCerts: [ca], ...ada, http2: false });
    assertEquals(await (await fetch(url, { client })).text(), "CN=ada");
    server.setRevocationLists([authority.revocationList("ada", "bob")]);
    assertEquals(await ask(ada), undefined);
    for (
      const wrong of [{ clientCertificate: { authorities: [ca] } }, {
        clientCertificates: { authorities: [] },
      }]
    ) {
      const options = { port: 0, certificates: [certificate], ...wrong };
      await assertRejects(() => serveTls(options, () => new Response("")), TypeError);
    }
  },
});

Deno.test({
  name: "serveTls() refuses revocation lists that nobody has signed",
  async fn() {
    const authority = new TestAuthority();
    const stranger = new TestAuthority();
    const certificate = authority.issue("server", ["localhost"]);
    const authorities = [authority.cert];
    for (
      const list of [
        stranger.revocationList(),
        "",
        "-----BEGIN X509 CRL-----\nMII=\n-----END X509 CRL-----",
      ]
    ) {
      const clientCertificates = { authorities, revocationLists: [list] };
      const options = { port: 0, certificates: [certificate], clientCertificates };
      await assertRejects(() => serveTls(options, () => new Response("")), TypeError);
    }
  },
});
