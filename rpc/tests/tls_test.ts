import { assertEquals, assertRejects } from "@std/assert";
import { serve } from "../../web/mod.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { RpcClient, RpcError, RpcServer } from "../mod.ts";

const certificates = makeCertificates();

ifAllowed.test({
  name: `calls go over TLS, by itself and beside HTTPS, to servers with a valid certificate only`,
  async fn() {
    const { ca, cert, key } = certificates;
    const tls = { cert, key };
    await using server = await RpcServer.start({
      tls,
      services: { Echo: { same: (x: unknown) => x } },
    });
    const web = serve({ port: 0, tls, connect: server.fetch }, server.fetch);
    const place = `localhost:${web.addr.port}/_rpc_`;
    for (const url of [server.url, `https://${place}`, `wss://${place}`]) {
      await using client = await RpcClient.connect(url, { caCerts: [ca] });
      const big = new Uint8Array(500_000).fill(3);
      assertEquals(await client.call("Echo.same", [big]), big);
      const refused = await assertRejects(() => RpcClient.connect(url), RpcError);
      assertEquals(refused.code, "unavailable");
    }
    await web.close();
  },
});
