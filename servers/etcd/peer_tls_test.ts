import { assertEquals } from "@std/assert";
import { TestAuthority } from "../../_internal/testing/certificates.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { fetchCluster } from "./_peer_client.ts";
import { EtcdServer } from "./server.ts";

const authority = new TestAuthority();
const tlsFor = (...hosts: string[]) => ({
  ...authority.issue("member", hosts),
  authorities: [authority.cert],
});

ifAllowed.test("EtcdServer admits a member only from a host that its certificate names", async () => {
  for (const skipClientSanVerification of [false, true]) {
    const url = `https://127.0.0.1:${freePort()}`;
    await using _server = await EtcdServer.start({
      port: 0,
      listenPeerUrls: [url],
      peerTls: { ...tlsFor("127.0.0.1"), skipClientSanVerification },
    });
    const outcomes = [];
    for (
      const hosts of [["127.0.0.1"], [], ["192.0.2.7", "localhost"], ["192.0.2.7"], ["*.test"]]
    ) {
      const asked = fetchCluster(url, { peerTls: tlsFor(...hosts) });
      outcomes.push(await asked.then(() => "admitted", ({ message }) => message));
    }
    const foreign = skipClientSanVerification
      ? "admitted"
      : "the client certificate is not valid for 127.0.0.1";
    assertEquals(outcomes, ["admitted", "admitted", "admitted", foreign, foreign]);
  }
});

ifAllowed.test("EtcdServer warns of each URL on which its TLS settings are ignored", async () => {
  const [clients, peers] = [0, 1].map(() => `http://127.0.0.1:${freePort()}`) as [string, string];
  const warnings: string[] = [];
  await using _server = await EtcdServer.start({
    listenClientUrls: [clients],
    listenPeerUrls: [peers],
    tls: authority.issue("server"),
    peerTls: tlsFor(),
    log: ({ level, message }) => level === "warn" && warnings.push(message),
  });
  assertEquals(warnings, [
    `TLS for clients is ignored on ${clients}: it is not encrypted`,
    `TLS for members is ignored on ${peers}: it is not encrypted, and no client certificate is required`,
  ]);
});
