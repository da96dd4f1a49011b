/** Let's Encrypt's test authority, pebble, gives us a certificate, and `serveTls()` uses it. */
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { serve } from "../server/http1.ts";
import { AcmeClient, AcmeError } from "./acme.ts";
import { hasPebble, Pebble } from "../../_internal/testing/pebble.ts";
import { serveTls } from "./tls_server.ts";

const ignore = !await hasPebble();

Deno.test({
  name: "AcmeClient gets a certificate from pebble, and keeps it" +
    (ignore ? " (ignored: pebble is not installed)" : ""),
  ignore,
  async fn() {
    const folder = await Deno.makeTempDir();
    await using pebble = new Pebble(folder);
    const root = await pebble.start();
    const caCerts = [pebble.ca];
    const { directoryUrl, httpPort: port } = pebble;
    const options = { directoryUrl, caCerts, folder: `${folder}/acme`, agreesToTerms: true };
    using acme = new AcmeClient({ ...options, contact: "mailto:admin@example.com" });
    await using _web = serve({ port }, acme.handler(() => new Response("", { status: 404 })));

    const certificate = await acme.certificate(["www.shop.test", "shop.test"]);
    assert(certificate.cert.startsWith("-----BEGIN CERTIFICATE-----"));
    assertEquals(
      await acme.certificate(["shop.test", "www.shop.test"]),
      await acme.certificate(["shop.test"]),
    );
    using again = new AcmeClient(options);
    assertEquals((await again.certificate(["www.shop.test"])).cert, certificate.cert);

    await using server = await serveTls(
      { port: 0, certificates: [certificate] },
      () => new Response(""),
    );
    const conn = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
    using secured = await Deno.startTls(conn, { hostname: "shop.test", caCerts: [root] });
    await secured.handshake();

    const refused = new AcmeClient({ ...options, folder: `${folder}/other`, contact: "nobody" });
    using _refused = refused;
    await assertRejects(() => refused.certificate(["shop.test"]), AcmeError);
    assertThrows(() => new AcmeClient({ ...options, agreesToTerms: false }), TypeError, "consent");
    await assertRejects(() => acme.certificate(["../x"]), TypeError);
    await Deno.remove(folder, { recursive: true });
  },
});
