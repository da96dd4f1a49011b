import { assertEquals, assertRejects } from "@std/assert";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { type Item, Items } from "./_test_service.ts";
import { grpcClient, GrpcError, GrpcServer, type ServerCall, status } from "./mod.ts";

const certificates = makeCertificates();
const { ca, ...own } = certificates;
const caCerts = [ca];

ifAllowed.test({
  name: "GrpcServer knows its clients by their certificates",
  async fn() {
    await using running = await new GrpcServer().add(Items, {
      get: (call: ServerCall<Item, Item>) => ({
        text: String(call.getAuthContext().sslPeerCertificate?.subject),
      }),
    }).start({ port: 0, tls: own, clientCertificates: { authorities: caCerts } });
    const target = `localhost:${running.port}`;
    await using client = grpcClient(Items, target, { tls: { caCerts, ...own } });
    assertEquals(await client.get({ text: "" }), { text: "CN=localhost" });
    await using unknown = grpcClient(Items, target, { tls: { caCerts } });
    const error = await assertRejects(() => unknown.get({ text: "" }), GrpcError);
    assertEquals(error.code, status.UNAVAILABLE);
  },
});

ifAllowed.test({
  name: "grpcClient() calls over TLS, and trusts no one else",
  async fn() {
    await using running = await new GrpcServer().add(Items, {
      get: (call: ServerCall<Item, Item>) => ({
        text: String(call.getAuthContext().transportSecurityType),
      }),
    }).start({ port: 0, tls: own });
    await using client = grpcClient(Items, `localhost:${running.port}`, { tls: { caCerts } });
    assertEquals(await client.get({ text: "" }), { text: "ssl" });
    await using wary = grpcClient(Items, `localhost:${running.port}`, { tls: true });
    const error = await assertRejects(() => wary.get({ text: "" }), GrpcError);
    assertEquals(error.code, status.UNAVAILABLE);
  },
});
